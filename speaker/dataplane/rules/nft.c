/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/rules/nft.h"

#include <assert.h>
#include <libnftnl/chain.h>
#include <libnftnl/expr.h>
#include <libnftnl/object.h>
#include <libnftnl/rule.h>
#include <libnftnl/set.h>
#include <libnftnl/table.h>
#include <linux/icmp.h>
#include <linux/netfilter/nf_conntrack_tuple_common.h>
#include <linux/netfilter/nf_nat.h>
#include <linux/netlink.h>
#include <netinet/icmp6.h>

#include "metallb/xalloc.h"

#define ELEMENTS_MAX  32 /* per message; each takes less than 200 bytes */
#define TCP_CHECKSUM  16 /* offset */
#define ICMP_CHECKSUM 2
#define IPV4_CHECKSUM 10
#define HASH_SEED     1 /* the default is random */

const struct nft_family nft_families[NFT_FAMILIES] = {
	{NFPROTO_IPV4, IP_V4, IPPROTO_ICMP, TYPE_IPV4, 4, 12, 16},
	{NFPROTO_IPV6, IP_V6, IPPROTO_ICMPV6, TYPE_IPV6, 16, 8, 24},
};

static void *allocated(void *object)
{
	if (!object)
		abort();
	return object;
}

/* ---- messages ---- */

union message {
	char bytes[8192];
	struct nlmsghdr head;
};

static struct nlmsghdr *message_begin(union message *m, uint16_t type, uint32_t family)
{
	bool deletes = type == NFT_MSG_DELTABLE || type == NFT_MSG_DELSETELEM;

	memset(m, 0, sizeof(*m)); /* libmnl 1.0.4 does not clear the padding */
	return nftnl_nlmsg_build_hdr(m->bytes, type, (uint16_t)family, deletes ? 0 : NLM_F_CREATE,
				     0);
}

static void message_end(struct nft *n, const union message *m)
{
	assert(m->head.nlmsg_len <= sizeof(*m));
	nft_flush(n);
	buf_add(n->out, m, m->head.nlmsg_len);
}

void nft_flush(struct nft *n)
{
	union message m;

	if (!n->pending)
		return;
	message_begin(&m, n->pending_type, nftnl_set_get_u32(n->pending, NFTNL_SET_FAMILY));
	nftnl_set_elems_nlmsg_build_payload(&m.head, n->pending);
	buf_add(n->out, &m, m.head.nlmsg_len);
	nftnl_set_free(n->pending);
	n->pending = NULL;
	n->n_pending = 0;
}

void nft_batch_begin(struct buf *out)
{
	union message m;
	const struct nlmsghdr *header = nftnl_batch_begin(m.bytes, 0);

	buf_add(out, header, header->nlmsg_len);
}

void nft_batch_end(struct buf *out)
{
	union message m;
	const struct nlmsghdr *header = nftnl_batch_end(m.bytes, 0);

	buf_add(out, header, header->nlmsg_len);
}

static void table_message(struct nft *n, uint16_t type)
{
	struct nftnl_table *table = allocated(nftnl_table_alloc());
	union message m;

	nftnl_table_set_str(table, NFTNL_TABLE_NAME, n->table);
	nftnl_table_nlmsg_build_payload(message_begin(&m, type, n->family), table);
	nftnl_table_free(table);
	message_end(n, &m);
}

void nft_add_table(struct nft *n)
{
	table_message(n, NFT_MSG_NEWTABLE);
}

void nft_clear_table(struct nft *n)
{
	nft_add_table(n); /* deleting a missing table would abort the transaction */
	table_message(n, NFT_MSG_DELTABLE);
}

void nft_add_counter(struct nft *n, const char *name)
{
	struct nftnl_obj *counter = allocated(nftnl_obj_alloc());
	union message m;

	nftnl_obj_set_str(counter, NFTNL_OBJ_TABLE, n->table);
	nftnl_obj_set_str(counter, NFTNL_OBJ_NAME, name);
	nftnl_obj_set_u32(counter, NFTNL_OBJ_TYPE, NFT_OBJECT_COUNTER);
	nftnl_obj_nlmsg_build_payload(message_begin(&m, NFT_MSG_NEWOBJ, n->family), counter);
	nftnl_obj_free(counter);
	message_end(n, &m);
}

/* Appends the netlink message that adds `chain`, and frees `chain`. */
static void chain_message(struct nft *n, const char *name, struct nftnl_chain *chain)
{
	union message m;

	nftnl_chain_set_str(chain, NFTNL_CHAIN_TABLE, n->table);
	nftnl_chain_set_str(chain, NFTNL_CHAIN_NAME, name);
	nftnl_chain_nlmsg_build_payload(message_begin(&m, NFT_MSG_NEWCHAIN, n->family), chain);
	nftnl_chain_free(chain);
	message_end(n, &m);
}

static struct nftnl_chain *base_chain_new(const char *type, uint32_t hook, int32_t priority)
{
	struct nftnl_chain *chain = allocated(nftnl_chain_alloc());

	nftnl_chain_set_str(chain, NFTNL_CHAIN_TYPE, type);
	nftnl_chain_set_u32(chain, NFTNL_CHAIN_HOOKNUM, hook);
	nftnl_chain_set_s32(chain, NFTNL_CHAIN_PRIO, priority);
	return chain;
}

void nft_add_chain(struct nft *n, const char *name)
{
	chain_message(n, name, allocated(nftnl_chain_alloc()));
}

void nft_add_base_chain(struct nft *n, const char *name, const char *type, uint32_t hook,
			int32_t priority)
{
	chain_message(n, name, base_chain_new(type, hook, priority));
}

void nft_add_ingress(struct nft *n, const char *name, const char *interface)
{
	struct nftnl_chain *chain = base_chain_new("filter", NF_NETDEV_INGRESS, 0);

	nftnl_chain_set_str(chain, NFTNL_CHAIN_DEV, interface);
	chain_message(n, name, chain);
}

/* ---- sets ---- */

static struct nftnl_set *set_new(const struct nft *n, const char *name)
{
	struct nftnl_set *set = allocated(nftnl_set_alloc());

	nftnl_set_set_u32(set, NFTNL_SET_FAMILY, n->family);
	nftnl_set_set_str(set, NFTNL_SET_TABLE, n->table);
	if (nftnl_set_set_str(set, NFTNL_SET_NAME, name) < 0)
		abort();
	return set;
}

void nft_add_set(struct nft *n, const struct nft_set *set)
{
	struct nftnl_set *s = set_new(n, set->name);
	union message m;

	nftnl_set_set_u32(s, NFTNL_SET_ID, ++n->n_sets);
	nftnl_set_set_u32(s, NFTNL_SET_FLAGS, set->flags);
	nftnl_set_set_u32(s, NFTNL_SET_KEY_TYPE, set->key_type);
	nftnl_set_set_u32(s, NFTNL_SET_KEY_LEN, set->key_len);
	if (set->flags & NFT_SET_MAP) {
		nftnl_set_set_u32(s, NFTNL_SET_DATA_TYPE, set->data_type);
		nftnl_set_set_u32(s, NFTNL_SET_DATA_LEN, set->data_len);
	}
	if (set->size)
		nftnl_set_set_u32(s, NFTNL_SET_DESC_SIZE, set->size);
	nftnl_set_nlmsg_build_payload(message_begin(&m, NFT_MSG_NEWSET, n->family), s);
	nftnl_set_free(s);
	message_end(n, &m);
}

static void elements_begin(struct nft *n, uint16_t type, const char *set)
{
	nft_flush(n);
	n->pending = set_new(n, set);
	n->pending_type = type;
}

void nft_empty_set(struct nft *n, const char *name)
{
	elements_begin(n, NFT_MSG_DELSETELEM, name);
	nft_flush(n);
}

static void element_queue(struct nft *n, uint16_t type, const char *set,
			  const struct nft_element *from)
{
	struct nftnl_set_elem *e = allocated(nftnl_set_elem_alloc());

	if (!n->pending || n->n_pending == ELEMENTS_MAX || n->pending_type != type ||
	    nftnl_set_get_u32(n->pending, NFTNL_SET_FAMILY) != n->family ||
	    strcmp(nftnl_set_get_str(n->pending, NFTNL_SET_NAME), set) != 0)
		elements_begin(n, type, set);
	nftnl_set_elem_set(e, NFTNL_SET_ELEM_KEY, from->key, (uint32_t)from->key_len);
	if (from->data)
		nftnl_set_elem_set(e, NFTNL_SET_ELEM_DATA, from->data, (uint32_t)from->data_len);
	if (from->chain) {
		nftnl_set_elem_set_u32(e, NFTNL_SET_ELEM_VERDICT, (uint32_t)NFT_GOTO);
		nftnl_set_elem_set_str(e, NFTNL_SET_ELEM_CHAIN, from->chain);
	}
	if (from->timeout_ms)
		nftnl_set_elem_set_u64(e, NFTNL_SET_ELEM_TIMEOUT, from->timeout_ms);
	nftnl_set_elem_add(n->pending, e);
	n->n_pending++;
}

void nft_add_element(struct nft *n, const char *set, struct nft_element element)
{
	element_queue(n, NFT_MSG_NEWSETELEM, set, &element);
}

void nft_delete_element(struct nft *n, const char *set, struct nft_element element)
{
	element_queue(n, NFT_MSG_DELSETELEM, set, &element);
}

/* ---- rules ---- */

void nft_rule_begin(struct nft *n, const char *chain)
{
	assert(!n->rule);
	n->rule = allocated(nftnl_rule_alloc());
	nftnl_rule_set_str(n->rule, NFTNL_RULE_TABLE, n->table);
	nftnl_rule_set_str(n->rule, NFTNL_RULE_CHAIN, chain);
}

void nft_rule_end(struct nft *n)
{
	union message m;

	message_begin(&m, NFT_MSG_NEWRULE, n->family)->nlmsg_flags |= NLM_F_APPEND;
	nftnl_rule_nlmsg_build_payload(&m.head, n->rule);
	nftnl_rule_free(n->rule);
	n->rule = NULL;
	message_end(n, &m);
}

/* Appends an expression to the open rule, which owns it. */
static struct nftnl_expr *expression(struct nft *n, const char *name)
{
	struct nftnl_expr *e = allocated(nftnl_expr_alloc(name));

	nftnl_rule_add_expr(n->rule, e);
	return e;
}

void nft_bare_expression(struct nft *n, const char *name)
{
	expression(n, name);
}

void nft_payload(struct nft *n, enum nft_payload_bases base, uint32_t offset, uint32_t len,
		 uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "payload");

	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_DREG, reg);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_BASE, base);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_OFFSET, offset);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_LEN, len);
}

void nft_meta(struct nft *n, enum nft_meta_keys key, uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "meta");

	nftnl_expr_set_u32(e, NFTNL_EXPR_META_KEY, key);
	nftnl_expr_set_u32(e, NFTNL_EXPR_META_DREG, reg);
}

void nft_ct(struct nft *n, enum nft_ct_keys key, uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "ct");

	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_KEY, key);
	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_DREG, reg);
}

static void ct_tuple(struct nft *n, enum ip_conntrack_dir dir, enum nft_ct_keys key, uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "ct");

	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_KEY, key);
	nftnl_expr_set_u8(e, NFTNL_EXPR_CT_DIR, (uint8_t)dir);
	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_DREG, reg);
}

void nft_ct_original_destination(struct nft *n, uint32_t reg)
{
	ct_tuple(n, IP_CT_DIR_ORIGINAL, n->family == NFPROTO_IPV4 ? NFT_CT_DST_IP : NFT_CT_DST_IP6,
		 reg);
}

void nft_ct_original_port(struct nft *n, uint32_t reg)
{
	ct_tuple(n, IP_CT_DIR_ORIGINAL, NFT_CT_PROTO_DST, reg);
}

void nft_ct_original_source(struct nft *n, uint32_t address, uint32_t port)
{
	ct_tuple(n, IP_CT_DIR_ORIGINAL, n->family == NFPROTO_IPV4 ? NFT_CT_SRC_IP : NFT_CT_SRC_IP6,
		 address);
	ct_tuple(n, IP_CT_DIR_ORIGINAL, NFT_CT_PROTO_SRC, port);
}

void nft_ct_reply_source(struct nft *n, uint32_t reg)
{
	ct_tuple(n, IP_CT_DIR_REPLY, n->family == NFPROTO_IPV4 ? NFT_CT_SRC_IP : NFT_CT_SRC_IP6,
		 reg);
}

void nft_fib(struct nft *n, uint32_t flags, enum nft_fib_result result, uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "fib");

	nftnl_expr_set_u32(e, NFTNL_EXPR_FIB_FLAGS, flags);
	nftnl_expr_set_u32(e, NFTNL_EXPR_FIB_RESULT, result);
	nftnl_expr_set_u32(e, NFTNL_EXPR_FIB_DREG, reg);
}

void nft_value(struct nft *n, uint32_t reg, const void *value, size_t len)
{
	struct nftnl_expr *e = expression(n, "immediate");

	nftnl_expr_set_u32(e, NFTNL_EXPR_IMM_DREG, reg);
	nftnl_expr_set(e, NFTNL_EXPR_IMM_DATA, value, (uint32_t)len);
}

void nft_random(struct nft *n, uint32_t modulus, uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "numgen");

	nftnl_expr_set_u32(e, NFTNL_EXPR_NG_TYPE, NFT_NG_RANDOM);
	nftnl_expr_set_u32(e, NFTNL_EXPR_NG_MODULUS, modulus);
	nftnl_expr_set_u32(e, NFTNL_EXPR_NG_DREG, reg);
}

void nft_jhash(struct nft *n, uint32_t from, uint32_t len, uint32_t modulus, uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "hash");

	nftnl_expr_set_u32(e, NFTNL_EXPR_HASH_SREG, from);
	nftnl_expr_set_u32(e, NFTNL_EXPR_HASH_DREG, reg);
	nftnl_expr_set_u32(e, NFTNL_EXPR_HASH_LEN, len);
	nftnl_expr_set_u32(e, NFTNL_EXPR_HASH_MODULUS, modulus);
	nftnl_expr_set_u32(e, NFTNL_EXPR_HASH_SEED, HASH_SEED);
}

void nft_bitwise(struct nft *n, uint32_t reg, const void *mask, const void *flip, uint32_t len)
{
	struct nftnl_expr *e = expression(n, "bitwise");

	nftnl_expr_set_u32(e, NFTNL_EXPR_BITWISE_SREG, reg);
	nftnl_expr_set_u32(e, NFTNL_EXPR_BITWISE_DREG, reg);
	nftnl_expr_set_u32(e, NFTNL_EXPR_BITWISE_LEN, len);
	nftnl_expr_set(e, NFTNL_EXPR_BITWISE_MASK, mask, len);
	nftnl_expr_set(e, NFTNL_EXPR_BITWISE_XOR, flip, len);
}

void nft_cmp(struct nft *n, bool equal, uint32_t reg, const void *value, size_t len)
{
	struct nftnl_expr *e = expression(n, "cmp");

	nftnl_expr_set_u32(e, NFTNL_EXPR_CMP_SREG, reg);
	nftnl_expr_set_u32(e, NFTNL_EXPR_CMP_OP, equal ? NFT_CMP_EQ : NFT_CMP_NEQ);
	nftnl_expr_set(e, NFTNL_EXPR_CMP_DATA, value, (uint32_t)len);
}

void nft_match_protocol(struct nft *n, bool equal, uint8_t protocol)
{
	nft_meta(n, NFT_META_L4PROTO, NFT_REG32_14);
	nft_cmp(n, equal, NFT_REG32_14, &protocol, sizeof(protocol));
}

void nft_lookup(struct nft *n, const char *set, bool in, uint32_t key, uint32_t data)
{
	struct nftnl_expr *e = expression(n, "lookup");

	nftnl_expr_set_str(e, NFTNL_EXPR_LOOKUP_SET, set);
	nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_SREG, key);
	if (data)
		nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_DREG, data);
	if (!in)
		nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_FLAGS, NFT_LOOKUP_F_INV);
}

static void limit_set(struct nftnl_expr *e, uint64_t rate, uint32_t burst)
{
	nftnl_expr_set_u64(e, NFTNL_EXPR_LIMIT_RATE, rate);
	nftnl_expr_set_u64(e, NFTNL_EXPR_LIMIT_UNIT, 1);
	nftnl_expr_set_u32(e, NFTNL_EXPR_LIMIT_BURST, burst);
	nftnl_expr_set_u32(e, NFTNL_EXPR_LIMIT_TYPE, NFT_LIMIT_PKTS);
	nftnl_expr_set_u32(e, NFTNL_EXPR_LIMIT_FLAGS, NFT_LIMIT_F_INV);
}

void nft_limit_over(struct nft *n, uint64_t rate, uint32_t burst)
{
	limit_set(expression(n, "limit"), rate, burst);
}

void nft_meter_over(struct nft *n, const char *set, uint32_t key, uint32_t rate,
		    uint64_t timeout_ms)
{
	struct nftnl_expr *e = expression(n, "dynset"),
			  *limit = allocated(nftnl_expr_alloc("limit"));

	limit_set(limit, rate, rate);
	nftnl_expr_set_str(e, NFTNL_EXPR_DYNSET_SET_NAME, set);
	nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_OP, NFT_DYNSET_OP_UPDATE);
	nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_SREG_KEY, key);
	nftnl_expr_set_u64(e, NFTNL_EXPR_DYNSET_TIMEOUT, timeout_ms);
	nftnl_expr_set(e, NFTNL_EXPR_DYNSET_EXPR, limit, 0); /* takes ownership */
}

/* `checksum` is the offset of the header's checksum, or 0 if the header has none. */
static struct nftnl_expr *payload_set(struct nft *n, enum nft_payload_bases base, uint32_t offset,
				      uint32_t len, uint32_t reg, uint32_t checksum)
{
	struct nftnl_expr *e = expression(n, "payload");

	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_SREG, reg);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_BASE, base);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_OFFSET, offset);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_LEN, len);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_CSUM_TYPE,
			   checksum ? NFT_PAYLOAD_CSUM_INET : NFT_PAYLOAD_CSUM_NONE);
	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_CSUM_OFFSET, checksum);
	return e;
}

void nft_payload_set(struct nft *n, uint32_t offset, uint32_t len, uint32_t reg)
{
	payload_set(n, NFT_PAYLOAD_TRANSPORT_HEADER, offset, len, reg, TCP_CHECKSUM);
}

void nft_icmp_set(struct nft *n, uint32_t offset, uint32_t len, uint32_t reg)
{
	payload_set(n, NFT_PAYLOAD_TRANSPORT_HEADER, offset, len, reg, ICMP_CHECKSUM);
}

void nft_destination_set(struct nft *n, uint32_t reg)
{
	bool v4 = n->family == NFPROTO_IPV4;
	const struct nft_family *f = &nft_families[v4 ? 0 : 1];
	struct nftnl_expr *e = payload_set(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len,
					   reg, v4 ? IPV4_CHECKSUM : 0);

	nftnl_expr_set_u32(e, NFTNL_EXPR_PAYLOAD_FLAGS, NFT_PAYLOAD_L4CSUM_PSEUDOHDR);
}

void nft_ttl_set(struct nft *n, uint32_t reg)
{
	bool v4 = n->family == NFPROTO_IPV4;

	payload_set(n, NFT_PAYLOAD_NETWORK_HEADER, NFT_TTL_OFFSET(n), v4 ? 2 : 1, reg,
		    v4 ? IPV4_CHECKSUM : 0);
}

void nft_set_mark(struct nft *n, uint32_t mask, uint32_t mark)
{
	nft_meta(n, NFT_META_MARK, NFT_REG32_00);
	nft_bitwise(n, NFT_REG32_00, &(uint32_t){~mask}, &mark, sizeof(mark));
	struct nftnl_expr *e = expression(n, "meta");

	nftnl_expr_set_u32(e, NFTNL_EXPR_META_KEY, NFT_META_MARK);
	nftnl_expr_set_u32(e, NFTNL_EXPR_META_SREG, NFT_REG32_00);
}

void nft_ct_set(struct nft *n, enum nft_ct_keys key, uint32_t reg)
{
	struct nftnl_expr *e = expression(n, "ct");

	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_KEY, key);
	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_SREG, reg);
}

void nft_ct_set_original_zone(struct nft *n, uint16_t zone)
{
	nft_value(n, NFT_REG32_00, &zone, sizeof(zone));
	struct nftnl_expr *e = expression(n, "ct");

	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_KEY, NFT_CT_ZONE);
	nftnl_expr_set_u8(e, NFTNL_EXPR_CT_DIR, IP_CT_DIR_ORIGINAL);
	nftnl_expr_set_u32(e, NFTNL_EXPR_CT_SREG, NFT_REG32_00);
}

void nft_dynset(struct nft *n, const char *set, enum nft_dynset_ops op, uint32_t key, uint32_t data,
		uint64_t timeout_ms)
{
	struct nftnl_expr *e = expression(n, "dynset");

	nftnl_expr_set_str(e, NFTNL_EXPR_DYNSET_SET_NAME, set);
	nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_OP, op);
	nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_SREG_KEY, key);
	if (data)
		nftnl_expr_set_u32(e, NFTNL_EXPR_DYNSET_SREG_DATA, data);
	if (timeout_ms)
		nftnl_expr_set_u64(e, NFTNL_EXPR_DYNSET_TIMEOUT, timeout_ms);
}

void nft_count(struct nft *n, const char *counter)
{
	struct nftnl_expr *e = expression(n, "objref");

	nftnl_expr_set_u32(e, NFTNL_EXPR_OBJREF_IMM_TYPE, NFT_OBJECT_COUNTER);
	nftnl_expr_set_str(e, NFTNL_EXPR_OBJREF_IMM_NAME, counter);
}

void nft_dup(struct nft *n, uint32_t address)
{
	struct nftnl_expr *e = expression(n, "dup");

	nftnl_expr_set_u32(e, NFTNL_EXPR_DUP_SREG_ADDR, address);
}

void nft_fwd(struct nft *n, uint32_t ifindex, uint32_t address, uint8_t family)
{
	struct nftnl_expr *e = expression(n, "fwd");

	nftnl_expr_set_u32(e, NFTNL_EXPR_FWD_SREG_DEV, ifindex);
	nftnl_expr_set_u32(e, NFTNL_EXPR_FWD_SREG_ADDR, address);
	nftnl_expr_set_u32(e, NFTNL_EXPR_FWD_NFPROTO, family);
}

void nft_dnat(struct nft *n, uint32_t address, uint32_t port)
{
	struct nftnl_expr *e = expression(n, "nat");

	nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_TYPE, NFT_NAT_DNAT);
	nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_FAMILY, n->family);
	nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_REG_ADDR_MIN, address);
	if (port)
		nftnl_expr_set_u32(e, NFTNL_EXPR_NAT_REG_PROTO_MIN, port);
}

void nft_redirect(struct nft *n)
{
	expression(n, "redir");
}

void nft_masquerade(struct nft *n)
{
	struct nftnl_expr *e = expression(n, "masq");

	nftnl_expr_set_u32(e, NFTNL_EXPR_MASQ_FLAGS, NF_NAT_RANGE_PROTO_RANDOM_FULLY);
}

void nft_tcp_reset(struct nft *n)
{
	struct nftnl_expr *e = expression(n, "reject");

	nftnl_expr_set_u32(e, NFTNL_EXPR_REJECT_TYPE, NFT_REJECT_TCP_RST);
}

void nft_port_unreachable(struct nft *n)
{
	struct nftnl_expr *e = expression(n, "reject");

	nftnl_expr_set_u32(e, NFTNL_EXPR_REJECT_TYPE, NFT_REJECT_ICMP_UNREACH);
	nftnl_expr_set_u8(e, NFTNL_EXPR_REJECT_CODE,
			  n->family == NFPROTO_IPV4 ? ICMP_PORT_UNREACH : ICMP6_DST_UNREACH_NOPORT);
}

void nft_lookup_goto(struct nft *n, const char *map, uint32_t key)
{
	struct nftnl_expr *e = expression(n, "lookup");

	nftnl_expr_set_str(e, NFTNL_EXPR_LOOKUP_SET, map);
	nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_SREG, key);
	nftnl_expr_set_u32(e, NFTNL_EXPR_LOOKUP_DREG, NFT_REG_VERDICT);
}

void nft_rule_end_with(struct nft *n, int32_t code, const char *chain)
{
	struct nftnl_expr *e = expression(n, "immediate");

	nftnl_expr_set_u32(e, NFTNL_EXPR_IMM_DREG, NFT_REG_VERDICT);
	nftnl_expr_set_u32(e, NFTNL_EXPR_IMM_VERDICT, (uint32_t)code);
	if (chain)
		nftnl_expr_set_str(e, NFTNL_EXPR_IMM_CHAIN, chain);
	nft_rule_end(n);
}
