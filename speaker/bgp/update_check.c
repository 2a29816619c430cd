/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates received UPDATEs without storing any routes, and selects the error handling action and
 * NOTIFICATION. Follows RFC 4271 section 6.3 as revised by RFC 7606, and RFC 8092 and RFC 6793 for
 * their attributes. No I/O.
 */
#include "metallb/xalloc.h"
#include "speaker/bgp/message.h"

#define ATTR_KNOWN 33 /* table size */

/*
 * Validation rules for a path attribute. If `mult` is set, the attribute length must be a nonzero
 * multiple of `mult`; otherwise the length must equal `len`.
 */
struct attr_rule {
	const char *name; /* NULL: unrecognized attribute */
	uint8_t flags;    /* optional and transitive bits */
	uint8_t len, mult;
	bool ibgp_only; /* ignored if received over eBGP (RFC 7606 section 7) */
	enum bgp_update_action on_error;
};

static const struct attr_rule rules[ATTR_KNOWN] = {
	[ATTR_ORIGIN] = {"ORIGIN", FLAG_TRANSITIVE, 1, 0, false, BGP_UPDATE_WITHDRAW},
	[ATTR_AS_PATH] = {"AS_PATH", FLAG_TRANSITIVE, 0, 0, false, BGP_UPDATE_WITHDRAW},
	[ATTR_NEXT_HOP] = {"NEXT_HOP", FLAG_TRANSITIVE, 4, 0, false, BGP_UPDATE_WITHDRAW},
	[4] = {"MULTI_EXIT_DISC", FLAG_OPTIONAL, 4, 0, false, BGP_UPDATE_WITHDRAW},
	[ATTR_LOCAL_PREF] = {"LOCAL_PREF", FLAG_TRANSITIVE, 4, 0, true, BGP_UPDATE_WITHDRAW},
	[6] = {"ATOMIC_AGGREGATE", FLAG_TRANSITIVE, 0, 0, false, BGP_UPDATE_DISCARD},
	[ATTR_AGGREGATOR] = {"AGGREGATOR", FLAG_OPTIONAL | FLAG_TRANSITIVE, 0, 0, false,
			     BGP_UPDATE_DISCARD},
	[8] = {"COMMUNITIES", FLAG_OPTIONAL | FLAG_TRANSITIVE, 0, 4, false, BGP_UPDATE_WITHDRAW},
	[9] = {"ORIGINATOR_ID", FLAG_OPTIONAL, 4, 0, true, BGP_UPDATE_WITHDRAW},
	[10] = {"CLUSTER_LIST", FLAG_OPTIONAL, 0, 4, true, BGP_UPDATE_WITHDRAW},
	[ATTR_MP_REACH] = {"MP_REACH_NLRI", FLAG_OPTIONAL, 0, 0, false, BGP_UPDATE_RESET},
	[ATTR_MP_UNREACH] = {"MP_UNREACH_NLRI", FLAG_OPTIONAL, 0, 0, false, BGP_UPDATE_RESET},
	[16] = {"EXTENDED COMMUNITIES", FLAG_OPTIONAL | FLAG_TRANSITIVE, 0, 8, false,
		BGP_UPDATE_WITHDRAW},
	[ATTR_AS4_PATH] = {"AS4_PATH", FLAG_OPTIONAL | FLAG_TRANSITIVE, 0, 0, false,
			   BGP_UPDATE_DISCARD},
	[18] = {"AS4_AGGREGATOR", FLAG_OPTIONAL | FLAG_TRANSITIVE, 8, 0, false, BGP_UPDATE_DISCARD},
	[32] = {"LARGE_COMMUNITY", FLAG_OPTIONAL | FLAG_TRANSITIVE, 0, 12, false,
		BGP_UPDATE_WITHDRAW},
};

struct update_validation {
	struct bgp_update_info *info;
	bool as4, ibgp;
	bool seen[256];
	size_t n_attrs;
};

/* Records an error if it is more severe than all previous errors. */
#define UPDATE_ERROR(c, v, subcode, data, len, ...)                                                \
	do {                                                                                       \
		if ((v) > (c)->info->action) {                                                     \
			(c)->info->action = (v);                                                   \
			bgp_error_set(&(c)->info->error, BGP_ERR_UPDATE, (subcode), (data), (len), \
				      __VA_ARGS__);                                                \
		}                                                                                  \
	} while (0)

/* Counts prefixes. Returns false if a prefix is truncated or too long for its family. */
static bool count_nlri(struct rd r, unsigned bits, uint32_t *n)
{
	while (rd_left(&r) > 0) {
		uint8_t len = rd_u8(&r);

		rd_take(&r, (len + 7u) / 8u);
		if (r.bad || len > bits)
			return false;
		(*n)++;
	}
	return true;
}

/*
 * Validates an AS path. Each segment must have a type from 1 to 4 (RFC 5065 defines 3 and 4) and 1
 * to 255 AS numbers of `size` octets each.
 */
static bool as_path_is_valid(struct rd v, size_t size)
{
	while (rd_left(&v) > 0) {
		uint8_t type = rd_u8(&v), n = rd_u8(&v);

		rd_take(&v, n * size);
		if (v.bad || n == 0 || type < 1 || type > 4)
			return false;
	}
	return !v.bad;
}

/* Validates MP_REACH_NLRI (RFC 7606 sections 5.3 and 7.11). Skips unsupported AFIs and SAFIs. */
static bool mp_reach_is_valid(struct update_validation *uv, struct rd v)
{
	uint16_t afi = rd_u16(&v);
	uint8_t safi = rd_u8(&v), nh_len = rd_u8(&v);

	rd_take(&v, nh_len);
	rd_u8(&v);
	if (v.bad)
		return false;
	if (safi != 1 || (afi != 1 && afi != 2))
		return true;
	if (nh_len != 16 && nh_len != 32 && !(afi == 1 && nh_len == 4))
		return false;
	return count_nlri(v, afi == 1 ? 32 : 128, &uv->info->n_reach);
}

static bool mp_unreach_is_valid(struct update_validation *uv, struct rd v)
{
	uint16_t afi = rd_u16(&v);
	uint8_t safi = rd_u8(&v);

	if (v.bad)
		return false;
	if (safi != 1 || (afi != 1 && afi != 2))
		return true;
	if (rd_left(&v) == 0)
		uv->info->eor = afi == 1 ? BGP_FAMILY_V4 : BGP_FAMILY_V6;
	return count_nlri(v, afi == 1 ? 32 : 128, &uv->info->n_withdrawn);
}

static bool value_is_valid(struct update_validation *uv, uint8_t type, const struct attr_rule *rule,
			   struct rd v)
{
	size_t n = rd_left(&v);

	switch (type) {
	case ATTR_ORIGIN:
		return n == 1 && v.p[0] <= 2;
	case ATTR_AS_PATH:
		return as_path_is_valid(v, uv->as4 ? 4 : 2);
	case ATTR_AS4_PATH:
		return as_path_is_valid(v, 4);
	case ATTR_AGGREGATOR:
		return n == (uv->as4 ? 8u : 6u);
	case ATTR_MP_REACH:
		return mp_reach_is_valid(uv, v);
	case ATTR_MP_UNREACH:
		return mp_unreach_is_valid(uv, v);
	default:
		return rule->mult ? n > 0 && n % rule->mult == 0 : n == rule->len;
	}
}

static void check_unknown(struct update_validation *uv, uint8_t flags, uint8_t type,
			  const uint8_t *at, size_t n)
{
	if (!(flags & FLAG_OPTIONAL))
		UPDATE_ERROR(uv, BGP_UPDATE_RESET, BGP_UPD_WELL_KNOWN, at, n,
			     "UPDATE: unrecognized well-known attribute %u", type);
}

/* Validates an attribute with value `v`. `at` and `n` span the attribute including its header. */
static void check_attr(struct update_validation *uv, uint8_t flags, uint8_t type, struct rd v,
		       const uint8_t *at, size_t n)
{
	const struct attr_rule *rule = type < ATTR_KNOWN ? &rules[type] : &rules[0];

	if (!rule->name) {
		check_unknown(uv, flags, type, at, n);
		return;
	}
	if (uv->seen[type]) {
		bool mp = type == ATTR_MP_REACH || type == ATTR_MP_UNREACH;

		UPDATE_ERROR(uv, mp ? BGP_UPDATE_RESET : BGP_UPDATE_DISCARD, BGP_UPD_ATTR_LIST,
			     NULL, 0, "UPDATE: %s appears twice", rule->name);
		return;
	}
	uv->seen[type] = true;
	if (rule->ibgp_only && !uv->ibgp)
		return;
	if ((flags & (FLAG_OPTIONAL | FLAG_TRANSITIVE)) != rule->flags)
		UPDATE_ERROR(uv, BGP_UPDATE_WITHDRAW, BGP_UPD_FLAGS, at, n,
			     "UPDATE: %s has flags 0x%02x", rule->name, flags);
	else if (!value_is_valid(uv, type, rule, v))
		UPDATE_ERROR(uv, rule->on_error, BGP_UPD_OPTIONAL, at, n,
			     "UPDATE: %s is malformed (%zu octets)", rule->name, n);
}

/* Validates all attributes, stopping at one that overruns the list (RFC 7606 section 4). */
static void check_attrs(struct update_validation *uv, struct rd r)
{
	while (rd_left(&r) > 0) {
		const uint8_t *at = r.p;
		uint8_t flags = rd_u8(&r), type = rd_u8(&r);
		size_t len = flags & FLAG_EXTENDED ? rd_u16(&r) : rd_u8(&r);
		struct rd v = rd_sub(&r, len);

		if (r.bad) {
			UPDATE_ERROR(uv, BGP_UPDATE_WITHDRAW, BGP_UPD_ATTR_LIST, NULL, 0,
				     "UPDATE: attribute %u is truncated", type);
			return;
		}
		uv->n_attrs++;
		check_attr(uv, flags, type, v, at, (size_t)(r.p - at));
	}
}

static void check_missing(struct update_validation *uv, bool classic)
{
	static const uint8_t needed[] = {ATTR_ORIGIN, ATTR_AS_PATH, ATTR_NEXT_HOP, ATTR_LOCAL_PREF};

	for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
		uint8_t type = needed[i];

		if (uv->seen[type] || (type == ATTR_NEXT_HOP && !classic) ||
		    (type == ATTR_LOCAL_PREF && !uv->ibgp))
			continue;
		UPDATE_ERROR(uv, BGP_UPDATE_WITHDRAW, BGP_UPD_MISSING, &type, 1,
			     "UPDATE: %s is missing", rules[type].name);
	}
}

void bgp_update_check(const uint8_t *body, size_t len, bool as4, bool ibgp,
		      struct bgp_update_info *info)
{
	struct update_validation uv = {.info = info, .as4 = as4, .ibgp = ibgp};
	struct rd r = rd_init(body, len);

	*info = (struct bgp_update_info){.action = BGP_UPDATE_OK};
	struct rd withdrawn = rd_sub(&r, rd_u16(&r));
	struct rd attrs = rd_sub(&r, rd_u16(&r));

	if (r.bad) {
		UPDATE_ERROR(
			&uv, BGP_UPDATE_RESET, BGP_UPD_ATTR_LIST, NULL, 0,
			"UPDATE: invalid withdrawn routes length or total path attribute length");
		return;
	}
	if (rd_left(&withdrawn) == 0 && rd_left(&attrs) == 0 && rd_left(&r) == 0)
		info->eor = BGP_FAMILY_V4;
	bool classic = rd_left(&r) > 0;

	if (!count_nlri(withdrawn, 32, &info->n_withdrawn) || !count_nlri(r, 32, &info->n_reach))
		UPDATE_ERROR(&uv, BGP_UPDATE_RESET, BGP_UPD_NETWORK, NULL, 0,
			     "UPDATE: a prefix is malformed");
	check_attrs(&uv, attrs);
	if (info->n_withdrawn > 0 || uv.n_attrs > 1)
		info->eor &= rd_left(&attrs) == 0 ? BGP_FAMILY_V4 : 0;
	if (classic || uv.seen[ATTR_MP_REACH])
		check_missing(&uv, classic);
}
