/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/ping.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>

void ping_queue(CURLM *multi)
{
	/* curl_easy_upkeep() needs an easy handle in `multi` that has no connection of its own. */
	CURL *easy = curl_easy_init();

	if (!easy || curl_multi_add_handle(multi, easy) != CURLM_OK)
		abort();
	curl_easy_setopt(easy, CURLOPT_UPKEEP_INTERVAL_MS, 1L);
	curl_easy_upkeep(easy);
	curl_multi_remove_handle(multi, easy);
	curl_easy_cleanup(easy);
}

/*
 * Reports whether received data is waiting in the socket. Such a connection does not count as
 * silent: if this process reads slowly, the receive window fills up, and the server cannot send its
 * reply to the PING.
 */
static bool has_unread_data(int fd)
{
	char byte;

	return recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

bool ping_has_timed_out(struct ping_check *check, int fd)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	/*
	 * The socket has received at least the TLS handshake, so a count of 0 means that this
	 * kernel does not provide tcpi_bytes_received.
	 */
	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0 || info.tcpi_bytes_received == 0)
		return false;
	bool is_silent = info.tcpi_bytes_received == check->received && !has_unread_data(fd);

	check->received = info.tcpi_bytes_received;
	check->misses = is_silent ? check->misses + 1 : 0;
	return check->misses >= PING_MISSES_MAX;
}
