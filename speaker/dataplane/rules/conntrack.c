/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/rules/conntrack.h"

#include "speaker/dataplane/rules/attributes.h"
#include "speaker/dataplane/rules/ruleset.h"

#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

static bool add_field(struct set_key *key, struct span field, size_t len)
{
	if (!field.data || field.len != len)
		return false;
	key_add(key, field.data, len);
	return true;
}

static bool is_stale(struct span attributes, bool v4, const struct table *stale, usec_t now)
{
	struct span original = span_find(attributes, CTA_TUPLE_ORIG);
	struct span reply_ips = span_find(span_find(attributes, CTA_TUPLE_REPLY), CTA_TUPLE_IP);
	struct span ips = span_find(original, CTA_TUPLE_IP),
		    ports = span_find(original, CTA_TUPLE_PROTO);
	struct span protocol = span_find(ports, CTA_PROTO_NUM),
		    status = span_find(attributes, CTA_STATUS);
	struct set_key key = {0};
	size_t len = v4 ? 4 : 16;

	if (!add_field(&key, span_find(ips, v4 ? CTA_IP_V4_DST : CTA_IP_V6_DST), len) ||
	    !add_field(&key, protocol, 1) ||
	    !add_field(&key, span_find(ports, CTA_PROTO_DST_PORT), 2) ||
	    !add_field(&key, span_find(reply_ips, v4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC), len) ||
	    status.len != 4)
		return false;
	const usec_t *udp_moves_at = table_find_n(stale, key.b, key.len);

	if (!udp_moves_at)
		return false;
	return protocol.data[0] == IPPROTO_UDP ? now >= *udp_moves_at
					       : !(status.data[3] & IPS_SEEN_REPLY);
}

bool conntrack_select(const struct nlmsghdr *entry, const struct table *stale, usec_t now,
		      struct buf *out)
{
	const struct nlmsghdr request = {
		entry->nlmsg_len, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, NLM_F_REQUEST};
	const struct nfgenmsg *payload = mnl_nlmsg_get_payload(entry);

	if (entry->nlmsg_len < HEADERS_LEN || entry->nlmsg_len % 4 != 0)
		return false;
	struct span attributes = {(const void *)(payload + 1), entry->nlmsg_len - HEADERS_LEN};

	if (!is_stale(attributes, payload->nfgen_family == NFPROTO_IPV4, stale, now))
		return false;
	/* The dumped attributes identify the entry by tuple, zone and ID. */
	buf_add(out, &request, sizeof(request));
	buf_add(out, payload, entry->nlmsg_len - sizeof(request));
	return true;
}
