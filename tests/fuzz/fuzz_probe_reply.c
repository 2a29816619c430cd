/*
 * Fuzzes the decoders for probe replies. A decoded TCP segment must survive re-encoding, and a
 * truncated ICMP reply must be rejected.
 */
#include <stdlib.h>

#include "speaker/health/icmp.h"
#include "speaker/health/tcp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct tcp_segment a, b;
	struct l2_frame f;

	if ((icmp_echo_is_reply(IP_V4, 1, data, len) || icmp_echo_is_reply(IP_V6, 1, data, len)) &&
	    len < ICMP_ECHO_LEN)
		abort();
	/* An IPv4-mapped address may decode as IPv4, which the prober never pairs with IPv6. */
	if (!tcp_decode(data, len, &a) || a.src.family != a.dst.family)
		return 0;
	tcp_encode(&a, &f);
	if (!tcp_decode(f.data, f.len, &b) || !ip_eq(&a.src, &b.src) || !ip_eq(&a.dst, &b.dst) ||
	    a.src_port != b.src_port || a.dst_port != b.dst_port || a.seq != b.seq ||
	    a.ack != b.ack || a.flags != b.flags || !mac_eq(&a.eth_src, &b.eth_src))
		abort();
	return 0;
}
