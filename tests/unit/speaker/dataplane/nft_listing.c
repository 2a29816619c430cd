/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/speaker/dataplane/nft_listing.h"

#include "tests/unit/speaker/dataplane/nft_values.h"

/* ---- registers ---- */

static size_t word_of(const struct nlattr *reg)
{
	uint32_t n = number(reg);
	size_t word = n < NFT_REG32_00 ? n * 4 : n - NFT_REG32_00 + 4;

	assert(word < WORDS);
	return word;
}

static void store(struct listing *l, const struct nlattr *reg, struct value value)
{
	size_t first = word_of(reg), end = first + align(value.len) / 4;

	assert(end <= WORDS);
	for (size_t i = 0; i < end; i++)
		if (i + align(l->registers[i].len) / 4 > first)
			l->registers[i] = (struct value){0};
	l->registers[first] = value;
}

/* Describes `len` bytes of the registers, or one value if `len` is 0. */
static const char *load(struct listing *l, const struct nlattr *reg, uint32_t len)
{
	const char *text = "";

	for (size_t at = word_of(reg), left = len; at < WORDS && l->registers[at].text;) {
		const struct value *v = &l->registers[at];
		size_t padded = align(v->len);

		if (len == 0 || left == (*text ? padded : v->len))
			return format(l, "%s%s", text, v->text);
		if (left <= padded)
			break;
		text = format(l, "%s%s . ", text, v->text);
		left -= padded;
		at += padded / 4;
	}
	return format(l, "%s?", text);
}

/* Returns the constant in `a`, in the byte order of the register that it is combined with. */
static struct value operand(struct listing *l, const struct nlattr *a, const struct nlattr *reg)
{
	const struct nlattr *value = nested(a).of[NFTA_DATA_VALUE];
	bool host_order = reg && l->registers[word_of(reg)].host_order;
	uint32_t len = mnl_attr_get_payload_len(value);

	return (struct value){constant(l, mnl_attr_get_payload(value), len, host_order), len,
			      host_order};
}

/* ---- expressions: each returns a statement, or NULL if it only loads a register ---- */

/* Names the header fields of RFC 791, 792, 8200 and 9293. */
static const char *header_field(struct listing *l, uint32_t base, uint32_t offset, uint32_t len)
{
	static const char *const bases[] = {"ll", "nh", "th"};
	static const char *const names[][2] = {
		{"@ll,6,6", "ether saddr"},
		{"@nh,6,2", "ip frag-off"},
		{"@nh,8,1", "ip ttl"},
		{"@nh,8,2", "ip ttl and protocol"},
		{"@nh,7,1", "ip6 hoplimit"},
		{"@nh,12,4", "ip saddr"},
		{"@nh,16,4", "ip daddr"},
		{"@nh,6,1", "ip6 nexthdr"},
		{"@nh,8,16", "ip6 saddr"},
		{"@nh,24,16", "ip6 daddr"},
		{"@th,0,2", "sport"},
		{"@th,2,2", "dport"},
		{"@th,4,4", "tcp sequence"},
		{"@th,4,8", "tcp sequence and ackseq"},
		{"@th,13,1", "tcp flags"},
		{"@th,18,2", "tcp urgptr"},
		{"@th,0,1", "icmp type"},
		{"@th,17,1", "inner ip protocol"},
		{"@th,20,4", "inner ip saddr"},
		{"@th,24,4", "inner ip daddr"},
		{"@th,28,2", "inner ip sport"},
		{"@th,30,2", "inner ip dport"},
		{"@th,14,1", "inner ip6 nexthdr"},
		{"@th,16,16", "inner ip6 saddr"},
		{"@th,32,16", "inner ip6 daddr"},
		{"@th,48,2", "inner ip6 sport"},
		{"@th,50,2", "inner ip6 dport"},
	};
	const char *raw = format(l, "@%s,%u,%u", NAME(l, bases, base), offset, len);

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(names[i][0], raw) == 0)
			return names[i][1];
	return raw;
}

static const char *list_payload(struct listing *l, const struct nlattr *const *a)
{
	uint32_t len = number(a[NFTA_PAYLOAD_LEN]);
	const char *field =
		header_field(l, number(a[NFTA_PAYLOAD_BASE]), number(a[NFTA_PAYLOAD_OFFSET]), len);

	if (a[NFTA_PAYLOAD_SREG])
		return format(l, "%s set %s%s", field, load(l, a[NFTA_PAYLOAD_SREG], len),
			      option(l, "checksum at",
				     number(a[NFTA_PAYLOAD_CSUM_TYPE]) ? a[NFTA_PAYLOAD_CSUM_OFFSET]
								       : NULL));
	store(l, a[NFTA_PAYLOAD_DREG], (struct value){field, len});
	return NULL;
}

static const char *list_meta(struct listing *l, const struct nlattr *const *a)
{
	static const struct value keys[] = {
		[NFT_META_PROTOCOL] = {"ether type", 2}, [NFT_META_MARK] = {"mark", 4, true},
		[NFT_META_IIFNAME] = {"iifname", 16},    [NFT_META_NFPROTO] = {"nfproto", 1},
		[NFT_META_L4PROTO] = {"l4proto", 1},
	};
	uint32_t key = number(a[NFTA_META_KEY]);

	assert(key < ARRAY_SIZE(keys) && keys[key].text);
	if (a[NFTA_META_SREG])
		return format(l, "%s set %s", keys[key].text,
			      load(l, a[NFTA_META_SREG], keys[key].len));
	store(l, a[NFTA_META_DREG], keys[key]);
	return NULL;
}

static const char *list_ct(struct listing *l, const struct nlattr *const *a)
{
	static const struct value keys[] = {
		[NFT_CT_STATE] = {"state", 4, true},   [NFT_CT_DIRECTION] = {"direction", 1},
		[NFT_CT_PROTO_DST] = {"dport", 2},     [NFT_CT_DST_IP] = {"ip daddr", 4},
		[NFT_CT_DST_IP6] = {"ip6 daddr", 16},  [NFT_CT_PROTO_SRC] = {"sport", 2},
		[NFT_CT_SRC_IP] = {"ip saddr", 4},     [NFT_CT_SRC_IP6] = {"ip6 saddr", 16},
		[NFT_CT_STATUS] = {"status", 4, true}, [NFT_CT_ZONE] = {"zone", 2},
	};
	const char *direction = number(a[NFTA_CT_DIRECTION]) ? "reply " : "original ";
	uint32_t key = number(a[NFTA_CT_KEY]);

	assert(key < ARRAY_SIZE(keys) && keys[key].text);
	struct value value = keys[key];

	value.text = format(l, "ct %s%s", a[NFTA_CT_DIRECTION] ? direction : "", value.text);
	if (a[NFTA_CT_SREG])
		return format(l, "%s set %s", value.text, load(l, a[NFTA_CT_SREG], value.len));
	store(l, a[NFTA_CT_DREG], value);
	return NULL;
}

static const char *list_fib(struct listing *l, const struct nlattr *const *a)
{
	bool type = number(a[NFTA_FIB_RESULT]) == NFT_FIB_RESULT_ADDRTYPE;

	assert(type || number(a[NFTA_FIB_RESULT]) == NFT_FIB_RESULT_OIFNAME);
	assert(number(a[NFTA_FIB_FLAGS]) == (type ? NFTA_FIB_F_DADDR : NFTA_FIB_F_SADDR));
	store(l, a[NFTA_FIB_DREG],
	      type ? (struct value){"fib daddr type", 4, true}
		   : (struct value){"fib saddr oifname", 16});
	return NULL;
}

static const char *list_immediate(struct listing *l, const struct nlattr *const *a)
{
	if (number(a[NFTA_IMMEDIATE_DREG]) == NFT_REG_VERDICT)
		return data(l, a[NFTA_IMMEDIATE_DATA], 0);
	struct value value = operand(l, a[NFTA_IMMEDIATE_DATA], NULL);

	if (value.len == 4 || value.len == 16)
		value.text = data(l, a[NFTA_IMMEDIATE_DATA], value.len == 4 ? 7 : 8);
	store(l, a[NFTA_IMMEDIATE_DREG], value);
	return NULL;
}

static const char *list_numgen(struct listing *l, const struct nlattr *const *a)
{
	const char *text = format(l, "numgen %s mod %u", number(a[NFTA_NG_TYPE]) ? "random" : "inc",
				  number(a[NFTA_NG_MODULUS]));

	store(l, a[NFTA_NG_DREG], (struct value){text, 4, true});
	return NULL;
}

static const char *list_hash(struct listing *l, const struct nlattr *const *a)
{
	const char *text = format(
		l, "jhash (%s) mod %u%s", load(l, a[NFTA_HASH_SREG], number(a[NFTA_HASH_LEN])),
		number(a[NFTA_HASH_MODULUS]), option(l, "seed", a[NFTA_HASH_SEED]));

	store(l, a[NFTA_HASH_DREG], (struct value){text, 4, true});
	return NULL;
}

static const char *list_bitwise(struct listing *l, const struct nlattr *const *a)
{
	const struct nlattr *from = a[NFTA_BITWISE_SREG];
	struct value value = operand(l, a[NFTA_BITWISE_MASK], from);
	const char *flip = operand(l, a[NFTA_BITWISE_XOR], from).text;

	value.text = format(l, "%s & %s", load(l, from, number(a[NFTA_BITWISE_LEN])), value.text);
	if (flip[strspn(flip, "0x")])
		value.text = format(l, "%s ^ %s", value.text, flip);
	store(l, a[NFTA_BITWISE_DREG], value);
	return NULL;
}

static const char *list_cmp(struct listing *l, const struct nlattr *const *a)
{
	static const char *const operators[] = {"==", "!="};
	struct value value = operand(l, a[NFTA_CMP_DATA], a[NFTA_CMP_SREG]);
	const char *left = load(l, a[NFTA_CMP_SREG], value.len);

	if (strcmp(left, "iifname") == 0)
		value.text = string(l, nested(a[NFTA_CMP_DATA]).of[NFTA_DATA_VALUE]);
	return format(l, "%s %s %s", left, NAME(l, operators, number(a[NFTA_CMP_OP])), value.text);
}

static const struct set *find_set(struct listing *l, const char *name)
{
	const struct set *set = table_find(&l->sets, format(l, "%s %s", l->table, name));

	assert(set);
	return set;
}

static const char *list_lookup(struct listing *l, const struct nlattr *const *a)
{
	const char *name = string(l, a[NFTA_LOOKUP_SET]);
	const struct set *set = find_set(l, name);
	const char *key = load(l, a[NFTA_LOOKUP_SREG], set->key_len);
	const char *negation = number(a[NFTA_LOOKUP_FLAGS]) ? "not " : "";

	if (!a[NFTA_LOOKUP_DREG])
		return format(l, "%s %sin @%s", key, negation, name);
	if (number(a[NFTA_LOOKUP_DREG]) == NFT_REG_VERDICT)
		return format(l, "%s %svmap @%s", key, negation, name);
	store(l, a[NFTA_LOOKUP_DREG],
	      (struct value){format(l, "(result of @%s)", name), set->data_len});
	return format(l, "%s %smap @%s", key, negation, name);
}

static const char *list_limit(struct listing *l, const struct nlattr *const *a)
{
	return format(l, "limit rate %s%u per %u s burst %u %s",
		      number(a[NFTA_LIMIT_FLAGS]) ? "over " : "", number(a[NFTA_LIMIT_RATE]),
		      number(a[NFTA_LIMIT_UNIT]), number(a[NFTA_LIMIT_BURST]),
		      number(a[NFTA_LIMIT_TYPE]) ? "bytes" : "packets");
}

static const char *list_dynset(struct listing *l, const struct nlattr *const *a)
{
	static const char *const operations[] = {"add", "update", "delete"};
	const char *name = string(l, a[NFTA_DYNSET_SET_NAME]);
	const struct set *set = find_set(l, name);
	const struct nlattr *value = a[NFTA_DYNSET_SREG_DATA];
	const char *limit = "";

	if (a[NFTA_DYNSET_EXPR]) {
		struct attrs e = nested(a[NFTA_DYNSET_EXPR]), data = nested(e.of[NFTA_EXPR_DATA]);

		limit = format(l, " %s", list_limit(l, data.of));
	}
	return format(l, "%s @%s { %s%s%s%s%s }", NAME(l, operations, number(a[NFTA_DYNSET_OP])),
		      name, load(l, a[NFTA_DYNSET_SREG_KEY], set->key_len), value ? " : " : "",
		      value ? load(l, value, set->data_len) : "",
		      option(l, "timeout_ms", a[NFTA_DYNSET_TIMEOUT]), limit);
}

static const char *list_objref(struct listing *l, const struct nlattr *const *a)
{
	assert(number(a[NFTA_OBJREF_IMM_TYPE]) == NFT_OBJECT_COUNTER);
	return format(l, "counter %s", string(l, a[NFTA_OBJREF_IMM_NAME]));
}

static const char *list_dup(struct listing *l, const struct nlattr *const *a)
{
	return format(l, "dup to %s", load(l, a[NFTA_DUP_SREG_ADDR], 0));
}

static const char *list_fwd(struct listing *l, const struct nlattr *const *a)
{
	struct in_addr bytes = {0}; /* list_immediate() has formatted the index as an address. */

	inet_pton(AF_INET, load(l, a[NFTA_FWD_SREG_DEV], 4), &bytes);
	return format(l, "fwd to %s device %u",
		      load(l, a[NFTA_FWD_SREG_ADDR],
			   number(a[NFTA_FWD_NFPROTO]) == NFPROTO_IPV4 ? 4 : 16),
		      bytes.s_addr);
}

static const char *list_nat(struct listing *l, const struct nlattr *const *a)
{
	const struct nlattr *address = a[NFTA_NAT_REG_ADDR_MIN], *port = a[NFTA_NAT_REG_PROTO_MIN];
	uint32_t len = number(a[NFTA_NAT_FAMILY]) == NFPROTO_IPV4 ? 4 : 16;

	assert(number(a[NFTA_NAT_TYPE]) == NFT_NAT_DNAT);
	if (!port)
		return format(l, "dnat to %s", load(l, address, len));
	return format(l, "dnat ip . port to %s",
		      word_of(port) == word_of(address) + len / 4 ? load(l, address, len + 4)
								  : "?");
}

static const char *list_redir(struct listing *l, const struct nlattr *const *a)
{
	return format(l, "redirect%s", option(l, "flags", a[NFTA_REDIR_FLAGS]));
}

static const char *list_masq(struct listing *l, const struct nlattr *const *a)
{
	return format(l, "masquerade%s", option(l, "flags", a[NFTA_MASQ_FLAGS]));
}

static const char *list_reject(struct listing *l, const struct nlattr *const *a)
{
	static const char *const replies[] = {"icmp unreachable", "tcp reset"};

	return format(l, "reject with %s%s", NAME(l, replies, number(a[NFTA_REJECT_TYPE])),
		      option(l, "code", a[NFTA_REJECT_ICMP_CODE]));
}

static int on_expression(const struct nlattr *expression, void *user)
{
	static const struct {
		const char *name;
		const char *(*list)(struct listing *l, const struct nlattr *const *a);
	} kinds[] = {
		{"payload", list_payload}, {"meta", list_meta},     {"ct", list_ct},
		{"fib", list_fib},         {"numgen", list_numgen}, {"immediate", list_immediate},
		{"hash", list_hash},       {"cmp", list_cmp},       {"bitwise", list_bitwise},
		{"lookup", list_lookup},   {"dynset", list_dynset}, {"limit", list_limit},
		{"objref", list_objref},   {"dup", list_dup},       {"fwd", list_fwd},
		{"nat", list_nat},         {"redir", list_redir},   {"masq", list_masq},
		{"reject", list_reject},
	};
	struct listing *l = user;
	struct attrs e = nested(expression), a = nested(e.of[NFTA_EXPR_DATA]);
	const char *statement = string(l, e.of[NFTA_EXPR_NAME]);

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (strcmp(kinds[i].name, string(l, e.of[NFTA_EXPR_NAME])) == 0)
			statement = kinds[i].list(l, a.of);
	if (statement) {
		buf_printf(l->out, "%s%s", l->separator, statement);
		l->separator = ", ";
	}
	return MNL_CB_OK;
}

/* ---- messages ---- */

/* Starts a group of indented lines, unless the previous line belongs to the same group. */
static void heading(struct listing *l, const char *text)
{
	if (strcmp(l->heading, text) != 0)
		buf_printf(l->out, "%s\n", text);
	l->heading = text;
}

static void list_chain(struct listing *l, const struct nlattr *const *a)
{
	static const char *const hooks[] = {"prerouting", "input", "forward", "output",
					    "postrouting"};
	struct attrs hook = nested(a[NFTA_CHAIN_HOOK]);
	const struct nlattr *device = hook.of[NFTA_HOOK_DEV];
	uint32_t n = number(hook.of[NFTA_HOOK_HOOKNUM]);

	heading(l, format(l, "chain %s", string(l, a[NFTA_CHAIN_NAME])));
	if (a[NFTA_CHAIN_HOOK])
		buf_printf(l->out, "\ttype %s hook %s%s priority %d\n",
			   string(l, a[NFTA_CHAIN_TYPE]),
			   device && n == NF_NETDEV_INGRESS ? "ingress of " : NAME(l, hooks, n),
			   string(l, device), (int32_t)number(hook.of[NFTA_HOOK_PRIORITY]));
}

static void list_rule(struct listing *l, const struct nlattr *const *a, uint16_t flags)
{
	heading(l, format(l, "chain %s", string(l, a[NFTA_RULE_CHAIN])));
	memset(l->registers, 0, sizeof(l->registers));
	l->separator = flags & NLM_F_APPEND ? "\t" : "\tinsert ";
	mnl_attr_parse_nested(a[NFTA_RULE_EXPRESSIONS], on_expression, l);
	buf_add_str(l->out, "\n");
}

static void list_set(struct listing *l, const struct nlattr *const *a)
{
	const struct set set = {number(a[NFTA_SET_KEY_TYPE]), number(a[NFTA_SET_KEY_LEN]),
				number(a[NFTA_SET_DATA_TYPE]), number(a[NFTA_SET_DATA_LEN])};
	const char *name = string(l, a[NFTA_SET_NAME]), *value = "";
	uint32_t flags = number(a[NFTA_SET_FLAGS]);

	table_set(&l->sets, format(l, "%s %s", l->table, name),
		  arena_memdup(l->arena, &set, sizeof(set)));
	if (set.data_type == NFT_DATA_VERDICT)
		value = " : verdict";
	else if (a[NFTA_SET_DATA_TYPE])
		value = format(l, " : %s (%u bytes)", type_name(l, set.data_type), set.data_len);
	heading(l, format(l, "%s %s", flags & NFT_SET_MAP ? "map" : "set", name));
	buf_printf(l->out, "\ttype %s (%u bytes)%s%s%s%s", type_name(l, set.key_type), set.key_len,
		   value, flags & NFT_SET_EVAL ? " dynamic" : "",
		   flags & NFT_SET_TIMEOUT ? " timeout" : "",
		   option(l, "size", nested(a[NFTA_SET_DESC]).of[NFTA_SET_DESC_SIZE]));
	flags &= ~(uint32_t)(NFT_SET_MAP | NFT_SET_EVAL | NFT_SET_TIMEOUT);
	buf_printf(l->out, "%s\n", flags ? format(l, " flags %#x", flags) : "");
}

struct elements {
	struct listing *l;
	const struct set *set;
};

static int on_element(const struct nlattr *element, void *user)
{
	const struct elements *list = user;
	struct listing *l = list->l;
	struct attrs e = nested(element);
	const struct nlattr *value = e.of[NFTA_SET_ELEM_DATA];

	buf_printf(l->out, "\t%s%s%s%s\n", data(l, e.of[NFTA_SET_ELEM_KEY], list->set->key_type),
		   value ? " : " : "", value ? data(l, value, list->set->data_type) : "",
		   option(l, "timeout_ms", e.of[NFTA_SET_ELEM_TIMEOUT]));
	return MNL_CB_OK;
}

static void list_elements(struct listing *l, const struct nlattr *const *a, const char *verb)
{
	const char *name = string(l, a[NFTA_SET_ELEM_LIST_SET]);
	const struct nlattr *elements = a[NFTA_SET_ELEM_LIST_ELEMENTS];

	heading(l, format(l, "%s @%s", elements ? verb : "flush", name));
	if (elements)
		mnl_attr_parse_nested(elements, on_element,
				      &(struct elements){l, find_set(l, name)});
}

static void list_message(struct listing *l, const struct nlmsghdr *head)
{
	static const char *const families[] = {
		[NFPROTO_IPV4] = "ip", [NFPROTO_IPV6] = "ip6", [NFPROTO_NETDEV] = "netdev"};
	const struct nfgenmsg *message = mnl_nlmsg_get_payload(head);
	uint32_t family = message->nfgen_family, type = NFNL_MSG_TYPE(head->nlmsg_type);
	struct attrs a = {0};

	mnl_attr_parse(head, sizeof(*message), on_attr, &a);
	/* Every type of message has the table's name in the same attribute. */
	const char *table =
		format(l, "%s %s", NAME(l, families, family), string(l, a.of[NFTA_TABLE_NAME]));

	if (strcmp(table, l->table) != 0) {
		buf_printf(l->out, "%s# %s\n", *l->table ? "\n" : "", table);
		l->heading = "";
	}
	l->table = table;
	if (type == NFT_MSG_NEWTABLE || type == NFT_MSG_DELTABLE)
		heading(l, type == NFT_MSG_NEWTABLE ? "add table" : "delete table");
	else if (type == NFT_MSG_NEWOBJ)
		heading(l, format(l, "counter %s", string(l, a.of[NFTA_OBJ_NAME])));
	else if (type == NFT_MSG_NEWCHAIN)
		list_chain(l, a.of);
	else if (type == NFT_MSG_NEWRULE)
		list_rule(l, a.of, head->nlmsg_flags);
	else if (type == NFT_MSG_NEWSET)
		list_set(l, a.of);
	else if (type == NFT_MSG_NEWSETELEM || type == NFT_MSG_DELSETELEM)
		list_elements(l, a.of, type == NFT_MSG_NEWSETELEM ? "add to" : "delete from");
	else
		heading(l, format(l, "message %u", type));
}

void nft_list(const struct buf *messages, struct buf *out)
{
	struct listing l = {out, arena_new(), .heading = "", .table = ""};
	int left = (int)messages->len;

	table_init(&l.sets);
	for (const struct nlmsghdr *head = (const void *)messages->data; mnl_nlmsg_ok(head, left);
	     head = mnl_nlmsg_next(head, &left))
		list_message(&l, head);
	assert(left == 0);
	table_fini(&l.sets);
	arena_free(l.arena);
}
