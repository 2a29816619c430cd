/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/helper/channel.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#define CHUNK 16384

union control {
	struct cmsghdr head;
	char bytes[CMSG_SPACE(sizeof(int))];
};

void channel_request_begin(struct buf *out)
{
	buf_add(out, &(uint32_t){0}, sizeof(uint32_t));
}

void channel_request_end(struct buf *out)
{
	uint32_t len = (uint32_t)(out->len - sizeof(len));

	memcpy(out->data, &len, sizeof(len));
}

bool channel_send(int channel, const void *data, size_t len, int fd)
{
	union control control;
	struct iovec rest = {(void *)data, len};
	struct msghdr m = {.msg_iov = &rest, .msg_iovlen = 1};

	if (fd >= 0) {
		memset(&control, 0, sizeof(control));
		m.msg_control = &control;
		m.msg_controllen = sizeof(control);
		control.head.cmsg_len = CMSG_LEN(sizeof(fd));
		control.head.cmsg_level = SOL_SOCKET;
		control.head.cmsg_type = SCM_RIGHTS;
		memcpy(control.bytes + CMSG_LEN(0), &fd, sizeof(fd));
	}
	while (rest.iov_len > 0) {
		ssize_t n = sendmsg(channel, &m, MSG_NOSIGNAL);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return false;
		rest = (struct iovec){(char *)rest.iov_base + n, rest.iov_len - (size_t)n};
		m.msg_controllen = 0;
	}
	return true;
}

bool channel_receive(int channel, void *data, size_t len, int *fd)
{
	struct iovec rest = {data, len};

	if (fd)
		*fd = -1;
	while (rest.iov_len > 0) {
		union control control;
		struct msghdr m = {.msg_iov = &rest, .msg_iovlen = 1};

		/* Without a control buffer, the kernel discards file descriptors. */
		if (fd && *fd < 0) {
			m.msg_control = &control;
			m.msg_controllen = CMSG_LEN(sizeof(*fd));
		}
		ssize_t n = recvmsg(channel, &m, MSG_CMSG_CLOEXEC);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return false;
		if (fd && m.msg_controllen >= CMSG_LEN(sizeof(*fd)))
			memcpy(fd, control.bytes + CMSG_LEN(0), sizeof(*fd));
		rest = (struct iovec){(char *)rest.iov_base + n, rest.iov_len - (size_t)n};
	}
	return true;
}

bool channel_receive_request(int channel, size_t max, struct buf *out)
{
	char chunk[CHUNK];
	uint32_t len;

	if (!channel_receive(channel, &len, sizeof(len), NULL) || len > max)
		return false;
	for (size_t left = len, n; left > 0; left -= n) {
		n = MIN(left, sizeof(chunk));
		if (!channel_receive(channel, chunk, n, NULL))
			return false;
		buf_add(out, chunk, n);
	}
	return true;
}
