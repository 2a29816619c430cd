/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chain "sources" looks up VIP . first IP . last IP of the source's enclosing prefix, once per
 * prefix length. To need fewer lookups, ranges are split into prefixes whose length is a multiple
 * of STEP.
 */
#include "speaker/dataplane/rules/sources.h"

#include <string.h>

#include "metallb/xalloc.h"

#define STEP           4
#define REG            NFT_REG32_00
#define CHAIN          "sources"
#define SET_RESTRICTED "restricted-vips"
#define SET_RANGES     "source-ranges"

bool source_range_parse(const char *text, uint8_t family, struct prefix *range)
{
	text += strspn(text, " "); /* The API server allows spaces around a source range. */
	return prefix_parse_n(text, strcspn(text, " "), range) && range->ip.family == family;
}

static void add_lookup(struct nft *n, const struct nft_family *f, unsigned len)
{
	static const uint8_t zero[16];
	uint32_t first = REG + f->len / 4, last = first + f->len / 4;
	uint8_t network[16] = {0}, host[16];

	for (unsigned bit = 0; bit < len; bit++)
		network[bit / 8] |= (uint8_t)(0x80 >> bit % 8);
	for (size_t i = 0; i < sizeof(host); i++)
		host[i] = (uint8_t)~network[i];
	nft_rule_begin(n, CHAIN);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len, REG);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->source, f->len, first);
	nft_bitwise(n, first, network, zero, f->len);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->source, f->len, last);
	nft_bitwise(n, last, network, host, f->len);
	nft_lookup(n, SET_RANGES, true, REG, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);
}

void sources_add_rules(struct nft *n, const struct nft_family *f, const char *chain)
{
	uint32_t type = TYPE_CONCAT(TYPE_CONCAT(f->type, f->type), f->type);

	nft_add_set(n, &(struct nft_set){SET_RESTRICTED, 0, f->type, f->len});
	nft_add_set(n, &(struct nft_set){SET_RANGES, 0, type, 3 * f->len});
	nft_add_chain(n, CHAIN);
	for (unsigned len = STEP; len <= 8 * f->len; len += STEP)
		add_lookup(n, f, len);
	nft_rule_begin(n, CHAIN);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, chain);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len, REG);
	nft_lookup(n, SET_RESTRICTED, true, REG, 0);
	nft_rule_end_with(n, NFT_JUMP, CHAIN);
}

/* As in kube-proxy, ranges of the other IP family restrict nothing. */
static bool admits_everyone(const struct dataplane_vip *vip)
{
	const struct strs *ranges = &vip->service->source_ranges;
	struct prefix range;
	bool any = false;

	for (size_t i = 0; ranges->n <= SOURCE_RANGES_MAX && i < ranges->n; i++) {
		if (!source_range_parse(ranges->items[i], vip->ip.family, &range))
			continue;
		if (range.len == 0)
			return true;
		any = true;
	}
	return !any;
}

static void add_range(struct ruleset *rules, const struct ip *vip, const struct prefix *range)
{
	unsigned len = (range->len + STEP - 1u) / STEP * STEP, bytes = IP_BITS(vip->family) / 8;
	struct ip first = range->ip;

	for (unsigned i = 0; i < 1u << (len - range->len); i++) {
		struct prefix part = prefix_of(&first, len);
		struct ip last = prefix_last(&part);
		struct set_key key = key_of_ip(vip);

		key_add(&key, first.b, bytes);
		key_add(&key, last.b, bytes);
		ruleset_add_member(rules, SET_RANGES, &key);
		if (!ip_add(&last, 1, &first))
			return; /* the end of the address space */
	}
}

void sources_add_members(struct ruleset *rules, const struct nft_family *f,
			 const struct dataplane_view *v)
{
	/* set of VIPs that a Service leaves unrestricted */
	_cleanup_(table_fini) struct table open = {0};
	struct prefix range;

	for (size_t i = 0; i < v->n_vips; i++)
		if (v->vips[i].ip.family == f->ip && admits_everyone(&v->vips[i]))
			table_set_n(&open, v->vips[i].ip.b, f->len, &open);
	for (size_t i = 0; i < v->n_vips; i++) {
		const struct dataplane_vip *vip = &v->vips[i];
		struct set_key key = key_of_ip(&vip->ip);

		if (vip->ip.family != f->ip || table_find_n(&open, vip->ip.b, f->len))
			continue;
		ruleset_add_member(rules, SET_RESTRICTED, &key);
		for (size_t k = 0; k < vip->service->source_ranges.n; k++)
			if (source_range_parse(vip->service->source_ranges.items[k], f->ip, &range))
				add_range(rules, &vip->ip, &range);
	}
}
