/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/rules/ruleset.h"

#include <assert.h>

#include "metallb/xalloc.h"

/*
 * The set that implements the lease (see struct table_spec). The set's only element is the table's
 * family, with a timeout.
 */
#define SET_LEASE "lease"

struct member {
	char set[SET_NAME_MAX];
	uint8_t family;
	struct set_key key;
};

struct ruleset {
	const struct table_spec *spec;
	uint8_t families[NFT_FAMILIES];
	size_t n_families;
	struct buf program;
	struct nft builder;
	struct member *members; /* sorted and unique when finished */
	size_t n_members, members_cap;
};

/* ---- keys ---- */

void key_add(struct set_key *key, const void *field, size_t len)
{
	assert(key->len + len <= sizeof(key->b));
	memcpy(key->b + key->len, field, len);
	key->len = (uint8_t)(key->len + (len + 3) / 4 * 4);
}

void key_add_port(struct set_key *key, uint16_t port)
{
	const uint8_t bytes[] = {(uint8_t)(port >> 8), (uint8_t)port};

	key_add(key, bytes, sizeof(bytes));
}

int key_cmp(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct set_key));
}

struct set_key key_of_ip(const struct ip *ip)
{
	struct set_key key = {0};

	key_add(&key, ip->b, IP_BITS(ip->family) / 8);
	return key;
}

struct set_key key_of_port(const struct ip *ip, const struct service_port *port)
{
	static const uint8_t protocols[] = {
		[SVC_TCP] = IPPROTO_TCP, [SVC_UDP] = IPPROTO_UDP, [SVC_SCTP] = IPPROTO_SCTP};
	struct set_key key = key_of_ip(ip);

	key_add(&key, &protocols[port->protocol], 1);
	key_add_port(&key, port->port);
	return key;
}

void key_load_port(struct nft *n, const struct nft_family *f)
{
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len, NFT_REG32_00);
	nft_meta(n, NFT_META_L4PROTO, NFT_REG32_00 + f->len / 4);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, NFT_REG32_01 + f->len / 4);
}

/* ---- building ---- */

struct ruleset *ruleset_new(const struct table_spec *spec)
{
	struct ruleset *r = xcalloc(1, sizeof(*r));

	assert(spec->n_counters > 0 && spec->n_counters <= TABLE_COUNTERS_MAX);
	r->spec = spec;
	r->builder = (struct nft){&r->program, spec->name};
	return r;
}

struct ruleset *ruleset_free(struct ruleset *r)
{
	if (!r)
		return NULL;
	buf_fini(&r->program);
	free(r->members);
	free(r);
	return NULL;
}

struct nft *ruleset_add_family(struct ruleset *r, uint8_t family)
{
	struct nft *n = &r->builder;

	assert(r->n_families < ARRAY_SIZE(r->families));
	r->families[r->n_families++] = n->family = family;
	nft_clear_table(n);
	nft_add_table(n);
	nft_add_set(n, &(struct nft_set){SET_LEASE, NFT_SET_TIMEOUT, TYPE_NFPROTO, 1});
	for (size_t i = 0; i < r->spec->n_counters; i++)
		nft_add_counter(n, r->spec->counters[i]);
	return n;
}

void ruleset_add_member(struct ruleset *r, const char *set, const struct set_key *key)
{
	ARRAY_GROW(r->members, r->n_members, r->members_cap);
	assert(strlen(set) < SET_NAME_MAX);
	r->members[r->n_members] = (struct member){.family = r->builder.family, .key = *key};
	memcpy(r->members[r->n_members++].set, set, strlen(set));
}

void ruleset_match_lease(struct nft *n, bool valid)
{
	nft_meta(n, NFT_META_NFPROTO, NFT_REG32_14);
	nft_lookup(n, SET_LEASE, valid, NFT_REG32_14, 0);
}

static int member_cmp(const void *a, const void *b)
{
	const struct member *x = a, *y = b;
	int order = x->family != y->family ? x->family - y->family : strcmp(x->set, y->set);

	return order ? order : memcmp(x->key.b, y->key.b, sizeof(x->key.b));
}

struct ruleset *ruleset_finish(struct ruleset *r)
{
	size_t unique = 0;

	if (r->n_families == 0)
		return ruleset_free(r);
	nft_flush(&r->builder);
	if (r->n_members > 1)
		qsort(r->members, r->n_members, sizeof(*r->members), member_cmp);
	for (size_t i = 0; i < r->n_members; i++)
		if (i == 0 || member_cmp(&r->members[i], &r->members[unique - 1]) != 0)
			r->members[unique++] = r->members[i];
	r->n_members = unique;
	return r;
}

/* ---- applying ---- */

size_t ruleset_family_count(const struct ruleset *r)
{
	return r ? r->n_families : 0;
}

/* Calls `emit` for each member of `a` that `b` lacks. */
static void members_subtract(const struct ruleset *a, const struct ruleset *b, struct buf *out,
			     void (*emit)(struct nft *, const char *, struct nft_element))
{
	struct nft n = {out, a->spec->name};
	size_t k = 0, end = b ? b->n_members : 0;

	for (size_t i = 0; i < a->n_members; i++) {
		const struct member *m = &a->members[i];

		while (k < end && member_cmp(&b->members[k], m) < 0)
			k++;
		n.family = m->family;
		if (k == end || member_cmp(&b->members[k], m) != 0)
			emit(&n, m->set, (struct nft_element){m->key.b, m->key.len});
	}
	nft_flush(&n);
}

bool ruleset_same_program(const struct ruleset *a, const struct ruleset *b)
{
	return a && b && a->program.len == b->program.len &&
	       memcmp(a->program.data, b->program.data, b->program.len) == 0;
}

bool ruleset_diff(const struct ruleset *from, const struct ruleset *to, struct buf *out)
{
	if (from == to)
		return false;
	if (ruleset_same_program(from, to)) {
		members_subtract(from, to, out, nft_delete_element);
		members_subtract(to, from, out, nft_add_element);
		return false;
	}
	for (size_t i = 0; from && i < from->n_families; i++)
		nft_clear_table(&(struct nft){out, from->spec->name, from->families[i]});
	if (to) {
		buf_add(out, to->program.data, to->program.len);
		members_subtract(to, NULL, out, nft_add_element);
	}
	return true;
}

/* Older kernels cannot update the timeout of an element, so it is replaced. */
void ruleset_renew(const struct ruleset *r, struct buf *out)
{
	for (size_t i = 0; r && i < r->n_families; i++) {
		struct nft n = {out, r->spec->name, r->families[i]};
		uint64_t timeout_ms = (uint64_t)r->spec->lease / 1000;

		nft_empty_set(&n, SET_LEASE);
		nft_add_element(&n, SET_LEASE,
				(struct nft_element){&n.family, 1, .timeout_ms = timeout_ms});
		nft_flush(&n);
	}
}
