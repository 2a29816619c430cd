/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses BGP communities (RFC 1997) and large communities (RFC 8092), and resolves the aliases that
 * Community objects define.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"

/* Parses n decimal digits. Fails if the value exceeds `max`. */
static bool parse_part(const char *s, size_t n, uint64_t max, uint32_t *out)
{
	uint64_t v = 0;

	if (n == 0)
		return false;
	for (size_t i = 0; i < n; i++) {
		if (s[i] < '0' || s[i] > '9')
			return false;
		v = v * 10 + (uint64_t)(s[i] - '0');
		if (v > max)
			return false;
	}
	*out = (uint32_t)v;
	return true;
}

static size_t count_parts(const char *s)
{
	size_t n = 1;

	for (; *s; s++)
		if (*s == ':')
			n++;
	return n;
}

bool config_parse_community(const char *s, struct community_value *out)
{
	size_t parts = count_parts(s);
	struct community_value v = {.large = parts == 4};
	uint64_t max = v.large ? UINT32_MAX : UINT16_MAX;

	if (parts != 2 && parts != 4)
		return false;
	if (v.large) {
		if (strncmp(s, "large:", 6) != 0)
			return false;
		s += 6;
	}
	for (size_t i = 0; i < (v.large ? 3 : 2); i++) {
		size_t n = strcspn(s, ":");

		if (!parse_part(s, n, max, &v.v[i]))
			return false;
		s += n;
		if (*s == ':')
			s++;
	}
	*out = v;
	return true;
}

/*
 * Validates all aliases of a Community. Runs before any of them is registered, so that one invalid
 * alias rejects the whole object.
 */
static bool check_aliases(struct build *b, const struct community *c)
{
	struct table seen = {0};
	bool ok = true;

	for (size_t i = 0; i < c->n_aliases && ok; i++) {
		const struct community_alias *a = &c->aliases[i];
		const char *field = arena_printf(b->scratch, "spec.communities[%zu]", i);
		struct community_value v;

		if (table_find(&b->aliases, a->name) || table_set(&seen, a->name, b)) {
			ok = build_reject(b, &c->obj, field, "the name \"%s\" is already defined",
					  a->name);
		} else if (!config_parse_community(a->value, &v)) {
			ok = build_reject(b, &c->obj, field,
					  "\"%s\" is not a community (a:b or large:a:b:c)",
					  a->value);
		}
	}
	table_fini(&seen);
	return ok;
}

void build_communities(struct build *b)
{
	size_t n = b->objs->n_communities;
	const struct api_object **order = build_sort_by_precedence(b, b->objs->communities, n);

	for (size_t i = 0; i < n; i++) {
		const struct community *c = (const void *)order[i];

		if (!check_aliases(b, c))
			continue;
		build_accept(b, &c->obj);
		for (size_t j = 0; j < c->n_aliases; j++) {
			struct community_value *v = arena_alloc(b->scratch, sizeof(*v));
			bool ok = config_parse_community(c->aliases[j].value, v);

			if (ok)
				table_set(&b->aliases, c->aliases[j].name, v);
		}
	}
}

/*
 * Rejects an advertisement because spec.communities[i] cannot be resolved. Returns false. If the
 * entry could be an alias that is not defined yet, the error is marked as transient.
 */
static bool reject_community(struct build *b, const struct bgpadvertisement *in, size_t i)
{
	const char *text = in->communities.items[i];
	const char *field = arena_printf(b->scratch, "spec.communities[%zu]", i);
	size_t parts = count_parts(text);

	if (parts == 2 || parts == 4 || b->opt->ignore_references)
		return build_reject(b, &in->obj, field,
				    "\"%s\" is not a community (a:b or large:a:b:c)", text);
	return build_reject_transient(
		b, &in->obj, field,
		"\"%s\" is neither a community nor an alias defined in a Community resource", text);
}

/* Gives a retained advertisement the communities that it last had. Returns false for others. */
static bool retain_communities(struct build *b, const struct bgpadvertisement *in,
			       struct route_attrs *out)
{
	const struct config *old =
		rounds_is_retained(b->rounds, &in->obj) ? b->opt->history->cfg : NULL;

	for (size_t i = 0; old && i < old->n_bgpadvs; i++) {
		const struct route_attrs *attrs = &old->bgpadvs[i]->attrs;

		if (strcmp(old->bgpadvs[i]->name, in->obj.meta.name) != 0)
			continue;
		out->n_communities = attrs->n_communities;
		out->communities = arena_memdup(b->arena, attrs->communities,
						attrs->n_communities * sizeof(*attrs->communities));
		return true;
	}
	return false;
}

bool build_communities_of(struct build *b, const struct bgpadvertisement *in,
			  struct config_bgpadv *out)
{
	struct community_value *values = arena_calloc(b->arena, in->communities.n, sizeof(*values));
	size_t n = 0;

	for (size_t i = 0; i < in->communities.n; i++) {
		const char *text = in->communities.items[i];
		const struct community_value *alias = table_find(&b->aliases, text);

		if (alias)
			values[n++] = *alias;
		else if (config_parse_community(text, &values[n]))
			n++;
		else if (b->opt->ignore_references && !strchr(text, ':'))
			continue; /* MetalLB's webhook also accepts such an undefined alias. */
		else
			return retain_communities(b, in, &out->attrs) || reject_community(b, in, i);
	}
	out->attrs.communities = values;
	out->attrs.n_communities = communities_sort_unique(values, n);
	return true;
}
