/*
 * Attributes are written as they come: a nest's length is set at its end.
 */
#include "speaker/stray/nft.h"

#include <assert.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <string.h>

#define ELEMENTS_MAX 32000 /* octets in one message: a nest has less than 65536 */
#define TCP_CHECKSUM 16    /* its offset */
#define HASH_SEED    1     /* without one the kernel draws its own */

/* ---- attributes ---- */

static void pad(struct buf *b)
{
	static const char zero[NLA_ALIGNTO];

	buf_add(b, zero, -b->len % NLA_ALIGNTO);
}

static void put(struct nft *n, uint16_t type, const void *data, size_t len)
{
	struct nlattr head = {.nla_len = (uint16_t)(sizeof(head) + len), .nla_type = type};

	assert(len < UINT16_MAX - sizeof(head));
	buf_add(n->out, &head, sizeof(head));
	buf_add(n->out, data, len);
	pad(n->out);
}

static void put_text(struct nft *n, uint16_t type, const char *s)
{
	put(n, type, s, strlen(s) + 1);
}

static void put_u32(struct nft *n, uint16_t type, uint32_t v)
{
	uint8_t b[4] = {(uint8_t)(v >> 24), (uint8_t)(v >> 16), (uint8_t)(v >> 8), (uint8_t)v};

	put(n, type, b, sizeof(b));
}

static void put_u64(struct nft *n, uint16_t type, uint64_t v)
{
	uint8_t b[8];

	for (size_t i = 0; i < sizeof(b); i++)
		b[i] = (uint8_t)(v >> (56 - 8 * i));
	put(n, type, b, sizeof(b));
}

static size_t nest(struct nft *n, uint16_t type)
{
	size_t at = n->out->len;

	put(n, type | NLA_F_NESTED, NULL, 0);
	return at;
}

static void nest_end(struct nft *n, size_t at)
{
	size_t len = n->out->len - at;
	uint16_t len16 = (uint16_t)len;

	assert(len <= UINT16_MAX);
	memcpy(n->out->data + at + offsetof(struct nlattr, nla_len), &len16, sizeof(len16));
}

/* ---- messages ---- */

static void message_raw(struct nft *n, uint16_t type, uint16_t flags, uint8_t family,
			uint16_t resource)
{
	struct nlmsghdr head = {.nlmsg_type = type,
				.nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags),
				.nlmsg_seq = n->seq++};
	struct nfgenmsg more = {.nfgen_family = family, .version = NFNETLINK_V0};
	uint8_t id[2] = {(uint8_t)(resource >> 8), (uint8_t)resource};

	memcpy(&more.res_id, id, sizeof(id));
	n->message = n->out->len;
	buf_add(n->out, &head, sizeof(head));
	buf_add(n->out, &more, sizeof(more));
}

static void message_end(struct nft *n)
{
	uint32_t len = (uint32_t)(n->out->len - n->message);

	memcpy(n->out->data + n->message + offsetof(struct nlmsghdr, nlmsg_len), &len, sizeof(len));
}

static void message(struct nft *n, uint16_t type, uint16_t flags)
{
	message_raw(n, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type), flags, n->family, 0);
}

void nft_begin(struct nft *n, struct buf *out, const char *table)
{
	*n = (struct nft){.out = out, .family = NFPROTO_IPV4, .table = table, .seq = 1};
	message_raw(n, NFNL_MSG_BATCH_BEGIN, 0, NFPROTO_UNSPEC, NFNL_SUBSYS_NFTABLES);
	message_end(n);
}

void nft_commit(struct nft *n)
{
	struct nlmsghdr last;

	/* Old kernels do not acknowledge the end itself. */
	memcpy(&last, n->out->data + n->message, sizeof(last));
	last.nlmsg_flags |= NLM_F_ACK;
	memcpy(n->out->data + n->message, &last, sizeof(last));
	message_raw(n, NFNL_MSG_BATCH_END, 0, NFPROTO_UNSPEC, NFNL_SUBSYS_NFTABLES);
	message_end(n);
}

void nft_add_table(struct nft *n)
{
	message(n, NFT_MSG_NEWTABLE, NLM_F_CREATE);
	put_text(n, NFTA_TABLE_NAME, n->table);
	message_end(n);
}

void nft_delete_table(struct nft *n)
{
	message(n, NFT_MSG_DELTABLE, 0);
	put_text(n, NFTA_TABLE_NAME, n->table);
	message_end(n);
}

void nft_add_counter(struct nft *n, const char *name)
{
	message(n, NFT_MSG_NEWOBJ, NLM_F_CREATE);
	put_text(n, NFTA_OBJ_TABLE, n->table);
	put_text(n, NFTA_OBJ_NAME, name);
	put_u32(n, NFTA_OBJ_TYPE, NFT_OBJECT_COUNTER);
	nest_end(n, nest(n, NFTA_OBJ_DATA));
	message_end(n);
}

void nft_clear_table(struct nft *n)
{
	nft_add_table(n); /* to delete what is not there is an error */
	nft_delete_table(n);
}

void nft_add_chain(struct nft *n, const char *name)
{
	message(n, NFT_MSG_NEWCHAIN, NLM_F_CREATE);
	put_text(n, NFTA_CHAIN_TABLE, n->table);
	put_text(n, NFTA_CHAIN_NAME, name);
	message_end(n);
}

/* interface NULL: all. */
static void add_hooked(struct nft *n, const char *name, uint32_t hook, int32_t priority,
		       const char *interface)
{
	message(n, NFT_MSG_NEWCHAIN, NLM_F_CREATE);
	put_text(n, NFTA_CHAIN_TABLE, n->table);
	put_text(n, NFTA_CHAIN_NAME, name);
	put_text(n, NFTA_CHAIN_TYPE, "filter");
	size_t at = nest(n, NFTA_CHAIN_HOOK);

	put_u32(n, NFTA_HOOK_HOOKNUM, hook);
	put_u32(n, NFTA_HOOK_PRIORITY, (uint32_t)priority);
	if (interface)
		put_text(n, NFTA_HOOK_DEV, interface);
	nest_end(n, at);
	put_u32(n, NFTA_CHAIN_POLICY, NF_ACCEPT);
	message_end(n);
}

void nft_add_prerouting(struct nft *n, const char *name, int32_t priority)
{
	add_hooked(n, name, NF_INET_PRE_ROUTING, priority, NULL);
}

void nft_add_input(struct nft *n, const char *name, int32_t priority)
{
	add_hooked(n, name, NF_INET_LOCAL_IN, priority, NULL);
}

void nft_add_ingress(struct nft *n, const char *name, const char *interface)
{
	add_hooked(n, name, NF_NETDEV_INGRESS, 0, interface);
}

/* ---- sets ---- */

void nft_add_set(struct nft *n, const struct nft_set *set)
{
	message(n, NFT_MSG_NEWSET, NLM_F_CREATE);
	put_text(n, NFTA_SET_TABLE, n->table);
	put_text(n, NFTA_SET_NAME, set->name);
	put_u32(n, NFTA_SET_ID, n->seq);
	put_u32(n, NFTA_SET_FLAGS, set->flags);
	put_u32(n, NFTA_SET_KEY_TYPE, set->key_type);
	put_u32(n, NFTA_SET_KEY_LEN, set->key_len);
	if (set->flags & NFT_SET_MAP) {
		put_u32(n, NFTA_SET_DATA_TYPE, set->data_type);
		put_u32(n, NFTA_SET_DATA_LEN, set->data_len);
	}
	if (set->size) {
		size_t desc = nest(n, NFTA_SET_DESC);

		put_u32(n, NFTA_SET_DESC_SIZE, set->size);
		nest_end(n, desc);
	}
	message_end(n);
}

void nft_flush_set(struct nft *n, const char *name)
{
	message(n, NFT_MSG_DELSETELEM, 0);
	put_text(n, NFTA_SET_ELEM_LIST_TABLE, n->table);
	put_text(n, NFTA_SET_ELEM_LIST_SET, name);
	message_end(n);
}

void nft_elements_begin(struct nft *n, const char *set, bool add)
{
	if (add)
		message(n, NFT_MSG_NEWSETELEM, NLM_F_CREATE);
	else
		message(n, NFT_MSG_DELSETELEM, 0);
	put_text(n, NFTA_SET_ELEM_LIST_TABLE, n->table);
	put_text(n, NFTA_SET_ELEM_LIST_SET, set);
	n->list = nest(n, NFTA_SET_ELEM_LIST_ELEMENTS);
}

void nft_elements_end(struct nft *n)
{
	nest_end(n, n->list);
	message_end(n);
}

static void put_value(struct nft *n, uint16_t type, const void *value, size_t len)
{
	size_t at = nest(n, type);

	put(n, NFTA_DATA_VALUE, value, len);
	nest_end(n, at);
}

/* The message is full: another like it. */
static void elements_go_on(struct nft *n)
{
	size_t len = n->list - n->message;
	char head[256];

	assert(len <= sizeof(head));
	memcpy(head, n->out->data + n->message, len);
	nft_elements_end(n);
	n->message = n->out->len;
	n->list = n->message + len;
	buf_add(n->out, head, len);
	nest(n, NFTA_SET_ELEM_LIST_ELEMENTS);
}

void nft_element(struct nft *n, const void *key, size_t key_len, const void *data, size_t data_len,
		 uint64_t timeout_ms)
{
	if (n->out->len - n->list > ELEMENTS_MAX)
		elements_go_on(n);
	size_t item = nest(n, NFTA_LIST_ELEM);

	put_value(n, NFTA_SET_ELEM_KEY, key, key_len);
	if (data)
		put_value(n, NFTA_SET_ELEM_DATA, data, data_len);
	if (timeout_ms)
		put_u64(n, NFTA_SET_ELEM_TIMEOUT, timeout_ms);
	nest_end(n, item);
}

static void put_verdict(struct nft *n, uint16_t type, int32_t code, const char *chain)
{
	size_t data = nest(n, type), verdict = nest(n, NFTA_DATA_VERDICT);

	put_u32(n, NFTA_VERDICT_CODE, (uint32_t)code);
	if (chain)
		put_text(n, NFTA_VERDICT_CHAIN, chain);
	nest_end(n, verdict);
	nest_end(n, data);
}

void nft_element_goto(struct nft *n, const void *key, size_t key_len, const char *chain)
{
	if (n->out->len - n->list > ELEMENTS_MAX)
		elements_go_on(n);
	size_t item = nest(n, NFTA_LIST_ELEM);

	put_value(n, NFTA_SET_ELEM_KEY, key, key_len);
	put_verdict(n, NFTA_SET_ELEM_DATA, NFT_GOTO, chain);
	nest_end(n, item);
}

/* ---- rules ---- */

void nft_rule_begin(struct nft *n, const char *chain)
{
	message(n, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND);
	put_text(n, NFTA_RULE_TABLE, n->table);
	put_text(n, NFTA_RULE_CHAIN, chain);
	n->list = nest(n, NFTA_RULE_EXPRESSIONS);
}

void nft_rule_end(struct nft *n)
{
	nest_end(n, n->list);
	message_end(n);
}

/* Its attributes follow. */
static size_t expression(struct nft *n, const char *name)
{
	n->item = nest(n, NFTA_LIST_ELEM);
	put_text(n, NFTA_EXPR_NAME, name);
	return nest(n, NFTA_EXPR_DATA);
}

static void expression_end(struct nft *n, size_t data)
{
	nest_end(n, data);
	nest_end(n, n->item);
}

void nft_payload(struct nft *n, enum nft_payload_bases base, uint32_t offset, uint32_t len,
		 uint32_t reg)
{
	size_t e = expression(n, "payload");

	put_u32(n, NFTA_PAYLOAD_DREG, reg);
	put_u32(n, NFTA_PAYLOAD_BASE, base);
	put_u32(n, NFTA_PAYLOAD_OFFSET, offset);
	put_u32(n, NFTA_PAYLOAD_LEN, len);
	expression_end(n, e);
}

void nft_payload_set(struct nft *n, uint32_t offset, uint32_t len, uint32_t reg)
{
	size_t e = expression(n, "payload");

	put_u32(n, NFTA_PAYLOAD_SREG, reg);
	put_u32(n, NFTA_PAYLOAD_BASE, NFT_PAYLOAD_TRANSPORT_HEADER);
	put_u32(n, NFTA_PAYLOAD_OFFSET, offset);
	put_u32(n, NFTA_PAYLOAD_LEN, len);
	put_u32(n, NFTA_PAYLOAD_CSUM_TYPE, NFT_PAYLOAD_CSUM_INET);
	put_u32(n, NFTA_PAYLOAD_CSUM_OFFSET, TCP_CHECKSUM);
	expression_end(n, e);
}

void nft_meta(struct nft *n, enum nft_meta_keys key, uint32_t reg)
{
	size_t e = expression(n, "meta");

	put_u32(n, NFTA_META_KEY, key);
	put_u32(n, NFTA_META_DREG, reg);
	expression_end(n, e);
}

void nft_ct_state(struct nft *n, uint32_t reg)
{
	size_t e = expression(n, "ct");

	put_u32(n, NFTA_CT_KEY, NFT_CT_STATE);
	put_u32(n, NFTA_CT_DREG, reg);
	expression_end(n, e);
}

void nft_bitwise(struct nft *n, uint32_t reg, const void *mask, const void *flip, uint32_t len)
{
	size_t e = expression(n, "bitwise");

	put_u32(n, NFTA_BITWISE_SREG, reg);
	put_u32(n, NFTA_BITWISE_DREG, reg);
	put_u32(n, NFTA_BITWISE_LEN, len);
	put_value(n, NFTA_BITWISE_MASK, mask, len);
	put_value(n, NFTA_BITWISE_XOR, flip, len);
	expression_end(n, e);
}

void nft_cmp(struct nft *n, bool equal, uint32_t reg, const void *value, size_t len)
{
	size_t e = expression(n, "cmp");

	put_u32(n, NFTA_CMP_SREG, reg);
	put_u32(n, NFTA_CMP_OP, equal ? NFT_CMP_EQ : NFT_CMP_NEQ);
	put_value(n, NFTA_CMP_DATA, value, len);
	expression_end(n, e);
}

void nft_lookup(struct nft *n, const char *set, bool in, uint32_t key, uint32_t data)
{
	size_t e = expression(n, "lookup");

	put_text(n, NFTA_LOOKUP_SET, set);
	put_u32(n, NFTA_LOOKUP_SREG, key);
	if (data)
		put_u32(n, NFTA_LOOKUP_DREG, data);
	if (!in)
		put_u32(n, NFTA_LOOKUP_FLAGS, NFT_LOOKUP_F_INV);
	expression_end(n, e);
}

void nft_lookup_goto(struct nft *n, const char *map, uint32_t key)
{
	size_t e = expression(n, "lookup");

	put_text(n, NFTA_LOOKUP_SET, map);
	put_u32(n, NFTA_LOOKUP_SREG, key);
	put_u32(n, NFTA_LOOKUP_DREG, NFT_REG_VERDICT);
	expression_end(n, e);
}

void nft_dynset(struct nft *n, const char *set, enum nft_dynset_ops op, uint32_t key, uint32_t data,
		uint64_t timeout_ms)
{
	size_t e = expression(n, "dynset");

	put_text(n, NFTA_DYNSET_SET_NAME, set);
	put_u32(n, NFTA_DYNSET_OP, op);
	put_u32(n, NFTA_DYNSET_SREG_KEY, key);
	if (data)
		put_u32(n, NFTA_DYNSET_SREG_DATA, data);
	if (timeout_ms)
		put_u64(n, NFTA_DYNSET_TIMEOUT, timeout_ms);
	expression_end(n, e);
}

void nft_value(struct nft *n, uint32_t reg, const void *value, size_t len)
{
	size_t e = expression(n, "immediate");

	put_u32(n, NFTA_IMMEDIATE_DREG, reg);
	put_value(n, NFTA_IMMEDIATE_DATA, value, len);
	expression_end(n, e);
}

void nft_dup(struct nft *n, uint32_t address)
{
	size_t e = expression(n, "dup");

	put_u32(n, NFTA_DUP_SREG_ADDR, address);
	expression_end(n, e);
}

void nft_jhash(struct nft *n, uint32_t from, uint32_t len, uint32_t modulus, uint32_t to)
{
	size_t e = expression(n, "hash");

	put_u32(n, NFTA_HASH_SREG, from);
	put_u32(n, NFTA_HASH_DREG, to);
	put_u32(n, NFTA_HASH_LEN, len);
	put_u32(n, NFTA_HASH_MODULUS, modulus);
	put_u32(n, NFTA_HASH_SEED, HASH_SEED);
	expression_end(n, e);
}

void nft_fwd(struct nft *n, uint32_t way, uint32_t address, uint8_t family)
{
	size_t e = expression(n, "fwd");

	put_u32(n, NFTA_FWD_SREG_DEV, way);
	put_u32(n, NFTA_FWD_SREG_ADDR, address);
	put_u32(n, NFTA_FWD_NFPROTO, family);
	expression_end(n, e);
}

void nft_count(struct nft *n, const char *counter)
{
	size_t e = expression(n, "objref");

	put_u32(n, NFTA_OBJREF_IMM_TYPE, NFT_OBJECT_COUNTER);
	put_text(n, NFTA_OBJREF_IMM_NAME, counter);
	expression_end(n, e);
}

void nft_limit_over(struct nft *n, uint64_t rate, uint32_t burst)
{
	size_t e = expression(n, "limit");

	put_u64(n, NFTA_LIMIT_RATE, rate);
	put_u64(n, NFTA_LIMIT_UNIT, 1);
	put_u32(n, NFTA_LIMIT_BURST, burst);
	put_u32(n, NFTA_LIMIT_TYPE, NFT_LIMIT_PKTS);
	put_u32(n, NFTA_LIMIT_FLAGS, NFT_LIMIT_F_INV);
	expression_end(n, e);
}

void nft_tcp_reset(struct nft *n)
{
	size_t e = expression(n, "reject");

	put_u32(n, NFTA_REJECT_TYPE, NFT_REJECT_TCP_RST);
	expression_end(n, e);
}

void nft_verdict(struct nft *n, int32_t code, const char *chain)
{
	size_t e = expression(n, "immediate");

	put_u32(n, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
	put_verdict(n, NFTA_IMMEDIATE_DATA, code, chain);
	expression_end(n, e);
}
