/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Adj-RIB-Out: generates UPDATEs from the desired and advertised routes. See rib.h.
 */
#include "speaker/bgp/rib.h"

#include <assert.h>
#include <stdlib.h>

#include "metallb/xalloc.h"

static size_t family_index(const struct prefix *p)
{
	return p->ip.family == IP_V6;
}

static unsigned family_bit(const struct prefix *p)
{
	return p->ip.family == IP_V6 ? BGP_FAMILY_V6 : BGP_FAMILY_V4;
}

void bgp_rib_init(struct bgp_rib *rib)
{
	*rib = (struct bgp_rib){.next_due = USEC_NEVER};
}

/* ---- shared attributes ---- */

/* Reports whether the RIB has these attributes. Sets *at to their index or insertion point. */
static bool attr_set_find(const struct bgp_rib *rib, const struct route_attrs *attrs, size_t *at)
{
	size_t lo = 0, hi = rib->n_sets;

	while (lo < hi) {
		*at = lo + (hi - lo) / 2;
		int c = route_attrs_cmp(&rib->sets[*at]->attrs, attrs);

		if (c == 0)
			return true;
		if (c < 0)
			lo = *at + 1;
		else
			hi = *at;
	}
	*at = lo;
	return false;
}

static struct bgp_attr_set *attr_set_get(struct bgp_rib *rib, const struct route_attrs *attrs)
{
	size_t at;

	if (!attr_set_find(rib, attrs, &at)) {
		struct arena *arena =
			arena_new_sized(sizeof(struct bgp_attr_set) +
					attrs->n_communities * sizeof(*attrs->communities));
		struct bgp_attr_set *s = arena_alloc(arena, sizeof(*s));

		*s = (struct bgp_attr_set){.arena = arena, .attrs = route_attrs_copy(attrs, arena)};
		ARRAY_GROW(rib->sets, rib->n_sets, rib->cap_sets);
		memmove(&rib->sets[at + 1], &rib->sets[at],
			(rib->n_sets++ - at) * sizeof(*rib->sets));
		rib->sets[at] = s;
	}
	rib->sets[at]->refs++;
	return rib->sets[at];
}

static void attr_set_put(struct bgp_rib *rib, struct bgp_attr_set *s)
{
	size_t at;

	if (!s || --s->refs > 0)
		return;
	bool found = attr_set_find(rib, &s->attrs, &at);

	assert(found);
	memmove(&rib->sets[at], &rib->sets[at + 1], (--rib->n_sets - at) * sizeof(*rib->sets));
	arena_free(s->arena);
}

/* ---- entries ---- */

static bool is_dirty(const struct bgp_entry *e)
{
	return e->want != e->sent || (e->force && e->want);
}

/*
 * Subtracts an entry from the RIB's counters. Call entry_uncount() before changing an entry and
 * entry_count() afterward.
 */
static void entry_uncount(struct bgp_rib *rib, const struct bgp_entry *e)
{
	size_t f = family_index(&e->prefix);

	if (e->sent)
		rib->n_sent--;
	if (e->want)
		rib->n_want--;
	if (!is_dirty(e))
		return;
	rib->n_dirty[f]--;
	if (e->want)
		e->want->n_dirty[f]--;
}

static void entry_count(struct bgp_rib *rib, const struct bgp_entry *e)
{
	size_t f = family_index(&e->prefix), at = (size_t)(e - rib->entries);

	if (e->sent)
		rib->n_sent++;
	if (e->want)
		rib->n_want++;
	if (!is_dirty(e))
		return;
	rib->n_dirty[f]++;
	if (e->want)
		e->want->n_dirty[f]++;
	if (at < rib->scan_from)
		rib->scan_from = at;
	rib->next_due = 0;
}

static void entry_set_want(struct bgp_rib *rib, struct bgp_entry *e, struct bgp_attr_set *want)
{
	struct bgp_attr_set *old = e->want;

	if (old != want) {
		entry_uncount(rib, e);
		e->want = want;
		if (!want)
			e->force = false;
		entry_count(rib, e);
	}
	attr_set_put(rib, old);
}

/* Records that the prefix was advertised with the attributes `sent`, or withdrawn if NULL. */
static void entry_set_sent(struct bgp_rib *rib, struct bgp_entry *e, struct bgp_attr_set *sent)
{
	struct bgp_attr_set *old = e->sent;

	entry_uncount(rib, e);
	e->sent = sent;
	e->force = false;
	if (e->sent)
		e->sent->refs++;
	entry_count(rib, e);
	attr_set_put(rib, old);
}

static void refill(struct bgp_entry *e, usec_t now)
{
	usec_t n = (now - e->refilled) / BGP_PACE_INTERVAL;

	if (e->tokens >= BGP_PACE_BURST || n <= 0)
		return;
	if (n >= BGP_PACE_BURST - e->tokens)
		e->tokens = BGP_PACE_BURST;
	else
		e->tokens = (uint8_t)(e->tokens + n);
	e->refilled += n * BGP_PACE_INTERVAL;
}

/* Removes entries that are neither desired nor advertised. */
static void compact(struct bgp_rib *rib)
{
	size_t n = 0;

	for (size_t i = 0; i < rib->n; i++)
		if (rib->entries[i].want || rib->entries[i].sent)
			rib->entries[n++] = rib->entries[i];
	if (n != rib->n)
		rib->scan_from = 0;
	rib->n = n;
}

static struct bgp_entry entry_make(const struct prefix *p)
{
	return (struct bgp_entry){.prefix = *p, .tokens = BGP_PACE_BURST};
}

/* ---- desired routes ---- */

const char *bgp_route_check(const struct bgp_route *r)
{
	if (r->prefix.ip.family != IP_V4 && r->prefix.ip.family != IP_V6)
		return "no address family";
	if (r->prefix.len > IP_BITS(r->prefix.ip.family))
		return "prefix length too large";
	if (r->attrs.n_communities > BGP_COMMUNITIES_MAX)
		return "more than 256 communities";
	return NULL;
}

void bgp_rib_clear(struct bgp_rib *rib)
{
	for (size_t i = 0; i < rib->n; i++)
		entry_set_want(rib, &rib->entries[i], NULL);
}

static int route_ptr_cmp(const void *a, const void *b)
{
	const struct bgp_route *x = *(const struct bgp_route *const *)a;
	const struct bgp_route *y = *(const struct bgp_route *const *)b;
	int c = prefix_cmp(&x->prefix, &y->prefix);

	if (c != 0 || x == y)
		return c;
	return x < y ? -1 : 1;
}

/* Adds an entry for every new prefix in `sorted` by merging into a new array. */
static void merge_entries(struct bgp_rib *rib, const struct bgp_route *const *sorted, size_t n)
{
	struct bgp_entry *out = xreallocarray(NULL, rib->n + n ? rib->n + n : 1, sizeof(*out));
	size_t i = 0, k = 0, m = 0;

	while (i < rib->n || k < n) {
		int c;

		if (i == rib->n)
			c = 1;
		else if (k == n)
			c = -1;
		else
			c = prefix_cmp(&rib->entries[i].prefix, &sorted[k]->prefix);

		out[m++] = c <= 0 ? rib->entries[i] : entry_make(&sorted[k]->prefix);
		if (c <= 0)
			i++;
		while (c >= 0 && k < n && prefix_cmp(&out[m - 1].prefix, &sorted[k]->prefix) == 0)
			k++;
	}
	free(rib->entries);
	rib->entries = out;
	rib->n = m;
	rib->scan_from = 0;
}

void bgp_rib_set(struct bgp_rib *rib, const struct bgp_route *routes, size_t n)
{
	_cleanup_free_ const struct bgp_route **sorted =
		xreallocarray(NULL, n ? n : 1, sizeof(*sorted));
	size_t k = 0;
	bool grow = false;

	for (size_t i = 0; i < n; i++)
		sorted[i] = &routes[i];
	qsort(sorted, n, sizeof(*sorted), route_ptr_cmp);
	for (size_t i = 0, j = 0; i < n && !grow; i++) {
		while (j < rib->n && prefix_cmp(&rib->entries[j].prefix, &sorted[i]->prefix) < 0)
			j++;
		grow = j == rib->n || prefix_cmp(&rib->entries[j].prefix, &sorted[i]->prefix) != 0;
	}
	if (grow)
		merge_entries(rib, sorted, n);
	for (size_t i = 0; i < rib->n; i++) {
		struct bgp_entry *e = &rib->entries[i];
		const struct bgp_route *r = NULL;

		for (; k < n && prefix_cmp(&sorted[k]->prefix, &e->prefix) == 0; k++)
			r = sorted[k];
		entry_set_want(rib, e, r ? attr_set_get(rib, &r->attrs) : NULL);
	}
	assert(k == n);
	rib->complete = true;
	rib->next_due = 0;
	if (rib->families == 0)
		compact(rib);
}

/* ---- the session ---- */

void bgp_rib_start(struct bgp_rib *rib, unsigned families)
{
	bgp_rib_stop(rib);
	rib->families = families;
	rib->eor = families;
	rib->next_due = 0;
	rib->scan_from = 0;
}

void bgp_rib_stop(struct bgp_rib *rib)
{
	rib->families = rib->eor = 0;
	for (size_t i = 0; i < rib->n; i++) {
		entry_set_sent(rib, &rib->entries[i], NULL);
		rib->entries[i].tokens = BGP_PACE_BURST;
	}
	compact(rib);
}

void bgp_rib_resend(struct bgp_rib *rib, unsigned families)
{
	for (size_t i = 0; i < rib->n; i++) {
		struct bgp_entry *e = &rib->entries[i];

		if (!e->want || !(family_bit(&e->prefix) & families))
			continue;
		entry_uncount(rib, e);
		e->force = true;
		entry_count(rib, e);
	}
}

/*
 * Reports whether the entry's pending change is subject to the rate limit. Only attribute changes
 * to an advertised route are rate-limited. Delaying a new route or a withdrawal would drop traffic.
 */
static bool is_paced(const struct bgp_entry *e)
{
	return e->want && e->sent && !e->force;
}

/*
 * Reports whether the entry has a change to send now. If the rate limit delays the change, lowers
 * *due to the time at which the change may be sent.
 */
static bool is_sendable(const struct bgp_rib *rib, struct bgp_entry *e, usec_t now, usec_t *due)
{
	if (!is_dirty(e) || !(family_bit(&e->prefix) & rib->families))
		return false;
	if (!is_paced(e))
		return true;
	refill(e, now);
	if (e->tokens > 0)
		return true;
	if (e->refilled + BGP_PACE_INTERVAL < *due)
		*due = e->refilled + BGP_PACE_INTERVAL;
	return false;
}

static void consume_token(struct bgp_rib *rib, struct bgp_entry *e, usec_t now)
{
	if (is_paced(e)) {
		if (e->tokens == BGP_PACE_BURST)
			e->refilled = now;
		if (e->tokens > 0)
			e->tokens--;
	}
	entry_set_sent(rib, e, e->want);
}

/* Reports whether the route is no longer desired, or is advertised but has lost its next hop. */
static bool needs_withdrawal(const struct bgp_entry *e, const struct bgp_encoding *enc)
{
	return !e->want || (e->sent && enc->next_hop[family_index(&e->prefix)].family == IP_NONE);
}

/*
 * Writes an UPDATE for entry `first` and later entries with the same attributes. Returns the
 * message length in bytes, or 0 if the address family has no next hop.
 */
static size_t put_announcements(struct bgp_rib *rib, size_t first, const struct bgp_encoding *enc,
				usec_t now, uint8_t *out)
{
	struct bgp_attr_set *want = rib->entries[first].want;
	size_t f = family_index(&rib->entries[first].prefix);
	usec_t due = USEC_NEVER;
	struct bgp_update u;

	if (!bgp_update_begin(&u, out, enc, &want->attrs,
			      (enum ip_family)rib->entries[first].prefix.ip.family))
		return 0;
	for (size_t i = first; i < rib->n && want->n_dirty[f] > 0; i++) {
		struct bgp_entry *e = &rib->entries[i];

		if (e->want != want || family_index(&e->prefix) != f ||
		    !is_sendable(rib, e, now, &due))
			continue;
		if (!bgp_update_add(&u, &e->prefix))
			break;
		consume_token(rib, e, now);
	}
	return bgp_update_end(&u);
}

static size_t put_withdrawals(struct bgp_rib *rib, size_t first, const struct bgp_encoding *enc,
			      usec_t now, uint8_t *out)
{
	size_t f = family_index(&rib->entries[first].prefix);
	usec_t due = USEC_NEVER;
	struct bgp_update u;

	bgp_update_begin_withdraw(&u, out, (enum ip_family)rib->entries[first].prefix.ip.family);
	for (size_t i = first; i < rib->n && rib->n_dirty[f] > 0; i++) {
		struct bgp_entry *e = &rib->entries[i];

		if (!needs_withdrawal(e, enc) || family_index(&e->prefix) != f ||
		    !is_sendable(rib, e, now, &due))
			continue;
		if (!bgp_update_add(&u, &e->prefix))
			break;
		entry_set_sent(rib, e, NULL);
	}
	return bgp_update_end(&u);
}

static size_t put_eor(struct bgp_rib *rib, uint8_t *out)
{
	unsigned family = rib->eor & BGP_FAMILY_V4 ? BGP_FAMILY_V4 : BGP_FAMILY_V6;

	rib->eor &= ~family;
	return bgp_update_encode_eor(out, family == BGP_FAMILY_V4 ? IP_V4 : IP_V6);
}

size_t bgp_rib_output(struct bgp_rib *rib, const struct bgp_encoding *enc, usec_t now,
		      uint8_t out[BGP_MSG_MAX])
{
	size_t first_withdraw = SIZE_MAX, len = 0;
	usec_t due = USEC_NEVER;

	if (rib->families == 0 || now < rib->next_due)
		return 0;
	for (size_t i = rib->scan_from; i < rib->n && len == 0; i++) {
		struct bgp_entry *e = &rib->entries[i];

		if (!is_sendable(rib, e, now, &due))
			continue;
		if (needs_withdrawal(e, enc)) {
			if (first_withdraw == SIZE_MAX)
				first_withdraw = i;
			continue;
		}
		len = put_announcements(rib, i, enc, now, out);
		if (len && first_withdraw == SIZE_MAX && due == USEC_NEVER)
			rib->scan_from = i;
	}
	if (len)
		return len;
	if (first_withdraw != SIZE_MAX)
		return put_withdrawals(rib, first_withdraw, enc, now, out);
	rib->scan_from = due == USEC_NEVER ? rib->n : 0;
	if (rib->n > 2 * rib->n_want + 64)
		compact(rib);
	if (rib->eor && rib->complete)
		return put_eor(rib, out);
	rib->next_due = due;
	return 0;
}

usec_t bgp_rib_deadline(const struct bgp_rib *rib)
{
	return rib->families ? rib->next_due : USEC_NEVER;
}

static size_t dirty_of_session(const struct bgp_rib *rib)
{
	return (rib->families & BGP_FAMILY_V4 ? rib->n_dirty[0] : 0) +
	       (rib->families & BGP_FAMILY_V6 ? rib->n_dirty[1] : 0);
}

bool bgp_rib_is_synced(const struct bgp_rib *rib)
{
	return dirty_of_session(rib) == 0;
}

size_t bgp_rib_pending(const struct bgp_rib *rib)
{
	return rib->families ? dirty_of_session(rib) : rib->n_want;
}

void bgp_rib_fini(struct bgp_rib *rib)
{
	bgp_rib_clear(rib);
	bgp_rib_stop(rib);
	assert(rib->n_sets == 0);
	free(rib->sets);
	free(rib->entries);
	*rib = (struct bgp_rib){0};
}

void bgp_rib_move(struct bgp_rib *to, struct bgp_rib *from)
{
	bgp_rib_stop(from);
	*to = *from;
	bgp_rib_init(from);
}
