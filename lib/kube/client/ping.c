/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/ping.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>

void ping_queue(CURLM *multi)
{
	CURL *easy = curl_easy_init(); /* Upkeep needs a handle that has no connection. */

	if (!easy || curl_multi_add_handle(multi, easy) != CURLM_OK)
		abort();
	curl_easy_setopt(easy, CURLOPT_UPKEEP_INTERVAL_MS, 1L);
	curl_easy_upkeep(easy);
	curl_multi_remove_handle(multi, easy);
	curl_easy_cleanup(easy);
}

/* If this process reads slowly, a full receive window can hold back the reply. */
static bool has_unread_data(int fd)
{
	char byte;

	return recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

bool ping_has_timed_out(struct ping_check *check, int fd)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	/* The TLS handshake has been received, so 0 means that the kernel does not count. */
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0 || info.tcpi_bytes_received == 0)
		return false;
	bool is_silent = info.tcpi_bytes_received == check->received && !has_unread_data(fd);

	check->received = info.tcpi_bytes_received;
	check->misses = is_silent ? check->misses + 1 : 0;
	return check->misses >= PING_MISSES_MAX;
}
