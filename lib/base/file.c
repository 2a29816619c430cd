/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

int file_read(const char *path, size_t max, struct buf *out)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), result = 0;
	char chunk[16384];
	ssize_t n;

	buf_clear(out);
	if (fd < 0)
		return -errno;
	while ((n = read(fd, chunk, sizeof(chunk))) > 0 && result == 0) {
		buf_add(out, chunk, (size_t)n);
		if (out->len > max)
			result = -EFBIG;
	}
	if (n < 0)
		result = -errno;
	explicit_bzero(chunk, sizeof(chunk)); /* the file may contain private keys */
	close(fd);
	return result;
}
