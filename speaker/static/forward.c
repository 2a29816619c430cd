/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/forward.h"

#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/nft.h"
#include "speaker/health/tcp.h"

#define TABLE       "metallb-static"
#define CHAIN       "prerouting"
#define SET_OWNERS  "previous_owners"
#define SET_CLIENTS "new_clients"
#define PRIORITY    (-350) /* before conntrack */
#define CLIENTS_MAX 65536

enum { REG_SCRATCH = NFT_REG32_00, REG_OWNER = NFT_REG32_04, REG_CLIENT = NFT_REG32_08 };
enum { TCP_SOURCE_OFFSET = 0, TCP_FLAGS_OFFSET = 13 };

/* Matches TCP to a VIP in SET_OWNERS, and loads REG_OWNER and REG_CLIENT. */
static void rule_begin(struct nft *n, const struct nft_family *f, bool is_syn)
{
	static const uint8_t syn = SEGMENT_SYN, zero;

	nft_rule_begin(n, CHAIN);
	nft_match_protocol(n, true, IPPROTO_TCP);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len, REG_SCRATCH);
	nft_lookup(n, SET_OWNERS, true, REG_SCRATCH, REG_OWNER);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, TCP_FLAGS_OFFSET, 1, REG_SCRATCH);
	nft_bitwise(n, REG_SCRATCH, &syn, &zero, 1);
	nft_cmp(n, is_syn, REG_SCRATCH, &syn, 1);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->source, f->len, REG_CLIENT);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, TCP_SOURCE_OFFSET, 2, REG_CLIENT + f->len / 4);
}

static void table_add(struct nft *n, const struct nft_family *f, uint64_t timeout_ms)
{
	nft_add_table(n);
	nft_add_set(n, &(struct nft_set){SET_OWNERS, NFT_SET_MAP | NFT_SET_TIMEOUT, f->type, f->len,
					 f->type, f->len, 0});
	nft_add_set(n, &(struct nft_set){SET_CLIENTS, NFT_SET_EVAL | NFT_SET_TIMEOUT,
					 TYPE_CONCAT(f->type, TYPE_PORT), f->len + 4, 0, 0,
					 CLIENTS_MAX});
	nft_add_base_chain(n, CHAIN, "filter", NF_INET_PRE_ROUTING, PRIORITY);

	rule_begin(n, f, true);
	nft_dynset(n, SET_CLIENTS, NFT_DYNSET_OP_UPDATE, REG_CLIENT, 0, timeout_ms);
	nft_rule_end(n);

	rule_begin(n, f, false);
	nft_lookup(n, SET_CLIENTS, false, REG_CLIENT, 0);
	nft_dup(n, REG_OWNER);
	nft_rule_end_with(n, NF_DROP, NULL);
}

int forward_start(struct nfnetlink *nl, const struct ip *vip, const struct ip *to, usec_t duration)
{
	const struct nft_family *f = &nft_families[ip_family_index(vip->family)];
	_cleanup_(buf_fini) struct buf batch = {0};
	struct nft n = {&batch, TABLE, f->nfproto};
	uint64_t ms = (uint64_t)(duration / USEC_PER_MSEC);

	nft_batch_begin(&batch);
	if (!nfnetlink_exists(nl, f->nfproto, TABLE, NULL))
		table_add(&n, f, ms);
	nft_add_element(&n, SET_OWNERS,
			(struct nft_element){vip->b, f->len, to->b, f->len, NULL, ms});
	nft_flush(&n);
	nft_batch_end(&batch);
	return nfnetlink_send(nl, &batch);
}

int forward_clear(struct nfnetlink *nl)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	nft_batch_begin(&batch);
	for (size_t i = 0; i < NFT_FAMILIES; i++)
		nft_clear_table(&(struct nft){&batch, TABLE, nft_families[i].nfproto});
	nft_batch_end(&batch);
	return nfnetlink_send(nl, &batch);
}
