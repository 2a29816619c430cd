/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/net/sysctl.h"

#include <errno.h>
#include <string.h>

#include "metallb/file.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"

int sysctl_read(const char *interface, const char *name)
{
	_cleanup_free_ char *path = xasprintf("/proc/sys/net/ipv4/conf/%s/%s", interface, name);
	_cleanup_(buf_fini) struct buf text = {0};
	int r = file_read(path, 32, &text);

	if (r < 0 && r != -ENOENT) /* ENOENT: the interface has just been deleted */
		log_warn("failed to read sysctl", "path", path, "error", strerror(-r), NULL);
	return r < 0 ? 0 : (int)strtol(buf_str(&text), NULL, 10);
}
