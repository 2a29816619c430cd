/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/ifindex.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

unsigned ifindex_find(const char *name)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq request = {0};

	if (fd < 0)
		return 0;
	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	/*
	 * Binding fails for a missing interface without loading a module, as the ioctl would.
	 * Before Linux 5.7, it needs NET_RAW, which the helper lacks.
	 */
	int r = setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, request.ifr_name,
			   sizeof(request.ifr_name));
	bool found = (r == 0 || errno == EPERM) && ioctl(fd, SIOCGIFINDEX, &request) == 0;

	close(fd);
	return found ? (unsigned)request.ifr_ifindex : 0;
}
