/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the CIDRs and IP ranges in spec.addresses and spec.avoidAddresses, and
 * spec.returnGateways.
 */
#include <stdio.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/utf8.h"

/* Maximum number of input bytes quoted in an error message. */
#define QUOTE_MAX 100

/* Parses an IP address, ignoring surrounding whitespace. */
static bool parse_bound(const char *s, size_t n, struct ip *out)
{
	n = utf8_trim(&s, n);
	return ip_parse_n(s, n, out);
}

static bool parse_range(const char *text, struct ip_range *r, struct err *err)
{
	const char *dash = strchr(text, '-');

	if (!parse_bound(text, (size_t)(dash - text), &r->first))
		return err_set(err, "\"%.*s\" has an invalid start IP", QUOTE_MAX, text);
	if (!parse_bound(dash + 1, strlen(dash + 1), &r->last))
		return err_set(err, "\"%.*s\" has an invalid end IP; write both IPs in full",
			       QUOTE_MAX, text);
	if (r->first.family != r->last.family)
		return err_set(err, "\"%.*s\" mixes IPv4 and IPv6", QUOTE_MAX, text);
	if (ip_cmp(&r->first, &r->last) > 0)
		return err_set(err, "\"%.*s\" has a start IP greater than its end IP", QUOTE_MAX,
			       text);
	return true;
}

/*
 * Parses a CIDR into an IP range. Like Go's net.ParseCIDR, accepts leading zeros in the prefix
 * length and clears host bits.
 */
static bool parse_cidr(const char *text, struct ip_range *r, struct err *err)
{
	const char *slash = strchr(text, '/');
	char plain[PREFIX_STR_MAX + 1];
	struct prefix p;

	if (!slash && ip_parse(text, &r->first))
		return err_set(err, "\"%s\" has no prefix length; write %s/%u for one address",
			       text, text, IP_BITS(r->first.family));
	if (slash) {
		const char *len = slash + 1;

		while (len[0] == '0' && len[1])
			len++;
		int n = snprintf(plain, sizeof(plain), "%.*s/%s", (int)(slash - text), text, len);

		if (n > 0 && (size_t)n < sizeof(plain) && prefix_parse(plain, &p)) {
			*r = (struct ip_range){p.ip, prefix_last(&p)};
			return true;
		}
		if (ip_parse_n(text, (size_t)(slash - text), &r->first) &&
		    r->first.family == IP_V4 && strchr(text, ':'))
			return err_set(err, "\"%.*s\" is an IPv4-mapped prefix; write it as IPv4",
				       QUOTE_MAX, text);
	}
	return err_set(err, "\"%.*s\" is neither a CIDR nor an IP range", QUOTE_MAX, text);
}

bool config_parse_range(const char *text, struct ip_range *r, struct err *err)
{
	return strchr(text, '-') ? parse_range(text, r, err) : parse_cidr(text, r, err);
}

/* Parses spec.avoidAddresses, which accepts single IPs as well as CIDRs and ranges. */
static bool build_avoid(struct build *b, struct pool_build *p)
{
	const struct strs *in = &p->in->avoid_addresses;
	struct ip_range *out = arena_calloc(b->arena, in->n, sizeof(*out));
	struct err err;

	for (size_t i = 0; i < in->n; i++) {
		const char *field = arena_printf(b->scratch, "spec.avoidAddresses[%zu]", i);

		if (ip_parse(in->items[i], &out[i].first))
			out[i].last = out[i].first;
		else if (!config_parse_range(in->items[i], &out[i], &err))
			return build_reject_strict(b, &p->in->obj, field, "%s", err.msg);
	}
	p->out->avoid = out;
	p->out->n_avoid = in->n;
	return true;
}

static bool can_allocate(const struct config_pool *pool, const struct ip *ip)
{
	const struct ip_range one = {*ip, *ip};
	bool found = false;

	for (size_t i = 0; i < pool->n_ranges; i++)
		found |= ranges_overlap(&pool->ranges[i].range, &one);
	for (size_t i = 0; i < pool->n_avoid; i++)
		found &= !ranges_overlap(&pool->avoid[i], &one);
	return found;
}

/* Parses an entry of spec.returnGateways. Returns NULL, or what is wrong with the entry. */
static const char *gateway_parse(const struct pool_build *p, const char *text, struct ip *ip)
{
	if (!ip_parse(text, ip))
		return "is not an IP address";
	if (!ip_is_global_unicast(ip))
		return "is a link-local, loopback or non-unicast address; use the gateway's IP in "
		       "the nodes' subnet";
	if (!(ip->family == IP_V4 ? p->has_v4 : p->has_v6))
		return "is of an IP family that spec.addresses lacks";
	if (can_allocate(p->out, ip))
		return "could be allocated to a Service; add it to spec.avoidAddresses";
	return NULL;
}

static bool build_gateways(struct build *b, struct pool_build *p)
{
	const struct strs *texts = &p->in->return_gateways;
	struct ip *ips[2] = {0}, ip;

	for (size_t i = 0; i < texts->n; i++) {
		const char *problem = gateway_parse(p, texts->items[i], &ip);

		if (problem)
			return build_reject_strict(
				b, &p->in->obj,
				arena_printf(b->scratch, "spec.returnGateways[%zu]", i),
				"\"%.*s\" %s", QUOTE_MAX, texts->items[i], problem);
		bool v6 = ip.family == IP_V6;
		struct config_gateways *out = &p->out->return_gateways[v6];

		if (!ips[v6])
			out->ips = ips[v6] = arena_calloc(b->arena, texts->n, sizeof(ip));
		ips[v6][out->n++] = ip;
	}
	return true;
}

/* Compares two IP addresses as MetalLB does, treating IPv4 as IPv4-mapped IPv6. */
static int mapped_cmp(const struct ip *a, const struct ip *b)
{
	static const uint8_t head[12] = {[10] = 0xff, [11] = 0xff};
	uint8_t x[16], y[16];

	memcpy(x, a->b, 16);
	memcpy(y, b->b, 16);
	if (a->family == IP_V4) {
		memcpy(x, head, 12);
		memcpy(x + 12, a->b, 4);
	}
	if (b->family == IP_V4) {
		memcpy(y, head, 12);
		memcpy(y + 12, b->b, 4);
	}
	return memcmp(x, y, 16);
}

/* Detects the invalid entries that MetalLB accepts: mixed-family ranges and IPv4-mapped CIDRs. */
static bool is_accepted_by_metallb(const char *text)
{
	struct ip first, last;
	const char *dash = strchr(text, '-');

	if (dash)
		return parse_bound(text, (size_t)(dash - text), &first) &&
		       parse_bound(dash + 1, strlen(dash + 1), &last) &&
		       first.family != last.family && mapped_cmp(&first, &last) <= 0;
	return strchr(text, ':') && strchr(text, '.') && strchr(text, '/') &&
	       ip_parse_n(text, (size_t)(strchr(text, '/') - text), &first);
}

static bool build_range(struct build *b, struct pool_build *p, const char *text,
			struct config_range *out, struct err *err)
{
	if (!config_parse_range(text, &out->range, err))
		return false;
	out->text = copy_str(b->arena, text);

	unsigned min_len = range_min_prefix_len(&out->range);
	bool v4 = out->range.first.family == IP_V4;
	unsigned *pool_min_len = v4 ? &p->min_len_v4 : &p->min_len_v6;

	*(v4 ? &p->has_v4 : &p->has_v6) = true;
	if (min_len >= *pool_min_len) {
		*pool_min_len = min_len;
		*(v4 ? &p->min_len_v4_entry : &p->min_len_v6_entry) = out->text;
	}
	return true;
}

/* Warns about valid entries that are probably mistakes: a /0, or a CIDR with host bits set. */
static void warn_range(struct build *b, const struct pool_build *p, const char *field,
		       const struct config_range *r)
{
	const char *slash = strchr(r->text, '/');
	struct prefix widest = {r->range.first, (uint8_t)range_min_prefix_len(&r->range)};
	char buf[PREFIX_STR_MAX];
	struct ip ip;

	if (widest.len == 0)
		build_warn(b, &p->in->obj, field, "\"%s\" covers the entire address space",
			   r->text);
	else if (slash && ip_parse_n(r->text, (size_t)(slash - r->text), &ip) &&
		 !ip_eq(&ip, &r->range.first))
		build_warn(b, &p->in->obj, field, "\"%s\" has host bits set and is treated as %s",
			   r->text, prefix_format(&widest, buf));
}

bool build_ranges(struct build *b, struct pool_build *p)
{
	const struct strs *in = &p->in->addresses;
	struct config_range *out = arena_calloc(b->arena, in->n, sizeof(*out));
	struct err err;

	if (in->n == 0)
		return build_reject(b, &p->in->obj, "spec.addresses", "the pool has no addresses");
	for (size_t i = 0; i < in->n; i++) {
		const char *field = arena_printf(b->scratch, "spec.addresses[%zu]", i);

		if (build_range(b, p, in->items[i], &out[i], &err)) {
			warn_range(b, p, field, &out[i]);
			continue;
		}
		if (is_accepted_by_metallb(in->items[i]))
			return build_reject_strict(b, &p->in->obj, field, "%s", err.msg);
		return build_reject(b, &p->in->obj, field, "%s", err.msg);
	}
	p->out->ranges = out;
	p->out->n_ranges = in->n;
	return build_avoid(b, p) && build_gateways(b, p);
}
