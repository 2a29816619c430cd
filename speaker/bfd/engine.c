/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages the BFD sessions; see engine.h. A removed session stays in the tables while it sends
 * AdminDown, and is reused if its path is configured again.
 */
#include "speaker/bfd/engine.h"

#include <assert.h>

#include "metallb/xalloc.h"

/* The lookup key for packets whose Your Discriminator is 0. */
struct remote_key {
	uint8_t ip[sizeof(struct ip)];
	uint8_t multihop;
	char vrf[BFD_VRF_MAX];
};

static struct remote_key remote_key(const struct ip *remote, bool multihop, const char *vrf)
{
	struct remote_key key = {.multihop = multihop};

	memcpy(key.ip, remote, sizeof(key.ip));
	memcpy(key.vrf, vrf, strnlen(vrf, sizeof(key.vrf) - 1));
	return key;
}

static struct remote_key entry_key(const struct bfd_entry *s)
{
	return remote_key(&s->cfg.path.remote, s->cfg.path.multihop, s->cfg.path.vrf);
}

void bfd_engine_init(struct bfd_engine *e, const struct random_source *random)
{
	*e = (struct bfd_engine){.random = random};
	list_init(&e->ready);
}

/* ---- one entry ---- */

static void entry_arm(struct bfd_engine *e, struct bfd_entry *s)
{
	usec_t due = bfd_session_deadline(&s->session);

	due = due < s->echo.tx_at ? due : s->echo.tx_at;
	deadlines_set(&e->deadlines, &s->deadline, due < s->linger_until ? due : s->linger_until);
}

static void event_add(struct bfd_engine *e, const struct bfd_entry *s, bool up)
{
	ARRAY_GROW(e->events, e->n_events, e->cap_events);
	e->events[e->n_events++] = (struct bfd_event){
		.path = s->cfg.path, .up = up, .reason = s->session.reason, .diag = s->last_diag};
}

/* Reports a state change, queues output and rearms the deadline. Runs after every input. */
static void entry_sync(struct bfd_engine *e, struct bfd_entry *s, usec_t now)
{
	enum bfd_state state = s->session.state;
	bool is_up = state == BFD_UP, was_up = s->previous_state == BFD_UP;

	if (state != s->previous_state)
		s->since = now;
	s->previous_state = state;
	if (was_up && !is_up) {
		s->counters.down++;
		s->last_diag = s->session.local_diag == BFD_DIAG_NEIGHBOR_DOWN &&
					       s->session.remote_diag != BFD_DIAG_NONE
				       ? s->session.remote_diag
				       : s->session.local_diag;
	}
	if (is_up && !was_up)
		s->counters.up++;
	if (is_up != was_up && s->linger_until == USEC_NEVER)
		event_add(e, s, is_up);
	bfd_echo_sync(&s->echo, &s->session, now);
	if (list_is_empty(&s->ready))
		list_add_tail(&e->ready, &s->ready);
	entry_arm(e, s);
}

static uint32_t discr_new(const struct bfd_engine *e)
{
	uint32_t discr;

	do
		discr = random_u32(e->random);
	while (discr == 0 || table_find_n(&e->by_discr, &discr, sizeof(discr)));
	return discr;
}

/* Staggers the first packets of new sessions to avoid a burst. */
static usec_t start_time(struct bfd_engine *e, usec_t now)
{
	usec_t start = e->next_start > now ? e->next_start : now;

	e->next_start = start + BFD_START_GAP;
	return start;
}

static struct bfd_entry *entry_new(struct bfd_engine *e, const struct bfd_session_config *cfg,
				   usec_t now)
{
	struct bfd_entry *s = xcalloc(1, sizeof(*s));
	struct remote_key key;
	uint32_t discr = discr_new(e);

	s->cfg = *cfg;
	s->since = now;
	s->linger_until = USEC_NEVER;
	s->rpf_checked_at = now - BFD_RPF_INTERVAL;
	list_init(&s->ready);
	bfd_session_init(&s->session, &cfg->params, discr, start_time(e, now));
	bfd_echo_init(&s->echo, e->random);
	s->previous_state = s->session.state;
	table_set_n(&e->by_discr, &discr, sizeof(discr), s);
	key = entry_key(s);
	s->next_by_remote = table_find_n(&e->by_remote, &key, sizeof(key));
	table_set_n(&e->by_remote, &key, sizeof(key), s);
	entry_arm(e, s);
	return s;
}

static void entry_free(struct bfd_engine *e, struct bfd_entry *s)
{
	struct remote_key key = entry_key(s);
	struct bfd_entry *first = table_find_n(&e->by_remote, &key, sizeof(key)), *pos = first;

	while (pos != s && pos->next_by_remote != s)
		pos = pos->next_by_remote;
	if (pos != s)
		pos->next_by_remote = s->next_by_remote;
	else if (s->next_by_remote)
		table_set_n(&e->by_remote, &key, sizeof(key), s->next_by_remote);
	else
		table_del_n(&e->by_remote, &key, sizeof(key));
	table_del_n(&e->by_discr, &s->session.local_discr, sizeof(s->session.local_discr));
	deadlines_set(&e->deadlines, &s->deadline, USEC_NEVER);
	list_del(&s->ready);
	free(s);
}

void bfd_engine_fini(struct bfd_engine *e)
{
	while (e->n_desired > 0)
		entry_free(e, e->desired[--e->n_desired]);
	while (e->n_lingering > 0)
		entry_free(e, e->lingering[--e->n_lingering]);
	free(e->desired);
	free(e->lingering);
	free(e->events);
	table_fini(&e->by_discr);
	table_fini(&e->by_remote);
	deadlines_fini(&e->deadlines);
}

/* ---- configuration ---- */

static struct bfd_entry *entry_find(const struct bfd_engine *e, const struct bfd_path *path)
{
	struct remote_key key = remote_key(&path->remote, path->multihop, path->vrf);
	struct bfd_entry *s = table_find_n(&e->by_remote, &key, sizeof(key));

	while (s && !bfd_path_eq(&s->cfg.path, path))
		s = s->next_by_remote;
	return s;
}

static void lingering_remove(struct bfd_engine *e, const struct bfd_entry *s)
{
	size_t i = 0;

	while (e->lingering[i] != s)
		i++;
	e->lingering[i] = e->lingering[--e->n_lingering];
}

static void entry_update(struct bfd_engine *e, struct bfd_entry *s,
			 const struct bfd_session_config *cfg, usec_t now)
{
	bool changed = !bfd_params_eq(&s->cfg.params, &cfg->params);

	s->cfg = *cfg;
	if (s->linger_until != USEC_NEVER) {
		lingering_remove(e, s);
		s->linger_until = USEC_NEVER;
		bfd_session_set_admin(&s->session, false, now);
	}
	if (changed)
		bfd_session_set_params(&s->session, &cfg->params, now);
	entry_sync(e, s, now);
}

static void entry_shutdown(struct bfd_engine *e, struct bfd_entry *s, usec_t now)
{
	if (s->session.remote_discr == 0) { /* no peer to notify */
		entry_free(e, s);
		return;
	}
	s->linger_until = now + BFD_LINGER;
	bfd_session_set_admin(&s->session, true, now);
	ARRAY_GROW(e->lingering, e->n_lingering, e->cap_lingering);
	e->lingering[e->n_lingering++] = s;
	entry_sync(e, s, now);
}

void bfd_engine_set(struct bfd_engine *e, const struct bfd_session_config *cfgs, size_t n,
		    usec_t now)
{
	struct bfd_entry **fresh = xreallocarray(NULL, n + 1, sizeof(*fresh));
	size_t n_fresh = 0;

	for (size_t i = 0; i < n && n_fresh < BFD_SESSIONS_MAX; i++) {
		struct bfd_entry *s = entry_find(e, &cfgs[i].path);

		if (s && s->marked)
			continue;
		if (s)
			entry_update(e, s, &cfgs[i], now);
		else
			s = entry_new(e, &cfgs[i], now);
		s->marked = true;
		fresh[n_fresh++] = s;
	}
	for (size_t i = 0; i < e->n_desired; i++)
		if (!e->desired[i]->marked)
			entry_shutdown(e, e->desired[i], now);
	for (size_t i = 0; i < n_fresh; i++)
		fresh[i]->marked = false;
	free(e->desired);
	e->desired = fresh;
	e->n_desired = n_fresh;
}

/* ---- reception ---- */

static bool entry_matches(const struct bfd_entry *s, const struct bfd_datagram *d)
{
	const struct bfd_path *p = &s->cfg.path;

	return ip_eq(&p->remote, &d->from) && p->multihop == d->multihop &&
	       (p->local.family == IP_NONE || ip_eq(&p->local, &d->to)) &&
	       (p->ifindex == 0 || p->ifindex == d->ifindex) && strcmp(p->vrf, d->vrf) == 0;
}

/* Reverse path check: a packet that arrives on another interface may be spoofed. */
static bool fails_rpf(const struct bfd_entry *s, const struct bfd_datagram *d)
{
	return s->cfg.rpf_ifindex != 0 && s->cfg.rpf_ifindex != d->ifindex;
}

struct bfd_entry *bfd_engine_rpf_mismatch(struct bfd_engine *e, const struct bfd_datagram *d,
					  usec_t now)
{
	struct remote_key key = remote_key(&d->from, d->multihop, d->vrf);
	struct bfd_entry *s = table_find_n(&e->by_remote, &key, sizeof(key));

	while (s && !(entry_matches(s, d) && fails_rpf(s, d) &&
		      now >= s->rpf_checked_at + BFD_RPF_INTERVAL))
		s = s->next_by_remote;
	if (s)
		s->rpf_checked_at = now;
	return s;
}

static struct bfd_entry *entry_of(const struct bfd_engine *e, const struct bfd_datagram *d,
				  uint32_t discr)
{
	struct remote_key key = remote_key(&d->from, d->multihop, d->vrf);
	struct bfd_entry *s;

	if (discr != 0) {
		s = table_find_n(&e->by_discr, &discr, sizeof(discr));
		return s && entry_matches(s, d) ? s : NULL;
	}
	s = table_find_n(&e->by_remote, &key, sizeof(key));
	while (s && !entry_matches(s, d))
		s = s->next_by_remote;
	return s;
}

static const char *packet_handle(struct bfd_engine *e, const struct bfd_datagram *d, usec_t now)
{
	struct bfd_packet pkt;
	struct bfd_entry *s;
	const char *reason;

	if (!d->multihop && d->ttl != BFD_TTL)
		return "hop limit is not 255";
	reason = bfd_packet_decode(d->data, d->len, &pkt);
	if (reason)
		return reason;
	s = entry_of(e, d, pkt.your_discr);
	if (!s)
		return pkt.your_discr ? "unknown discriminator" : "unknown sender";
	if (d->multihop && d->ttl < s->cfg.min_ttl)
		return "hop limit below the minimum";
	if (fails_rpf(s, d))
		return "reverse path check failed";
	reason = bfd_session_recv(&s->session, &pkt, now, e->random);
	if (reason)
		return reason;
	s->counters.received++;
	s->seen_local = d->to;
	s->seen_ifindex = d->ifindex;
	entry_sync(e, s, now);
	return NULL;
}

static const char *echo_handle(struct bfd_engine *e, const void *data, size_t len, usec_t now)
{
	struct bfd_echo_packet pkt;
	const char *reason = bfd_echo_decode(data, len, &pkt);
	struct bfd_entry *s;

	if (reason)
		return reason;
	s = table_find_n(&e->by_discr, &pkt.discr, sizeof(pkt.discr));
	if (!s || !ip_eq(&pkt.from, &s->seen_local) || !ip_eq(&pkt.to, &s->seen_local))
		return "unrecognized echo packet";
	reason = bfd_echo_recv(&s->echo, &pkt);
	if (reason)
		return reason;
	s->counters.echo_received++;
	entry_sync(e, s, now);
	return NULL;
}

/* Counts a dropped packet, unless `reason` is NULL. Returns `reason`. */
static const char *drop_count(struct bfd_engine *e, const char *reason)
{
	size_t i = 0;

	if (!reason)
		return NULL;
	while (e->drops[i].reason && strcmp(e->drops[i].reason, reason) != 0)
		i++;
	assert(i < BFD_DROPS_MAX - 1); /* The table has room for every drop reason. */
	e->drops[i].reason = reason;
	e->drops[i].n++;
	return reason;
}

const char *bfd_engine_recv(struct bfd_engine *e, const struct bfd_datagram *d, usec_t now)
{
	return drop_count(e, packet_handle(e, d, now));
}

const char *bfd_engine_recv_echo(struct bfd_engine *e, const void *data, size_t len, usec_t now)
{
	return drop_count(e, echo_handle(e, data, len, now));
}

/* ---- time and output ---- */

void bfd_engine_tick(struct bfd_engine *e, usec_t now)
{
	struct deadline *first;

	while ((first = deadlines_first(&e->deadlines)) && first->due <= now) {
		struct bfd_entry *s = container_of(first, struct bfd_entry, deadline);

		if (now >= s->linger_until) {
			lingering_remove(e, s);
			entry_free(e, s);
			continue;
		}
		bfd_session_tick(&s->session, now, e->random);
		bfd_echo_sync(&s->echo, &s->session, now);
		if (bfd_echo_tick(&s->echo, &s->session, now, e->random))
			bfd_session_echo_failed(&s->session, now);
		entry_sync(e, s, now);
	}
}

usec_t bfd_engine_deadline(const struct bfd_engine *e)
{
	const struct deadline *first = deadlines_first(&e->deadlines);

	return first ? first->due : USEC_NEVER;
}

bool bfd_engine_output(struct bfd_engine *e, usec_t now, struct bfd_send *out)
{
	struct bfd_packet pkt;

	while (!list_is_empty(&e->ready)) {
		struct bfd_entry *s = container_of(e->ready.next, struct bfd_entry, ready);

		if (bfd_session_output(&s->session, now, &pkt)) {
			bfd_packet_encode(&pkt, out->data);
			out->len = BFD_PACKET_LEN;
			out->path = &s->cfg.path;
			out->echo = false;
			s->counters.sent++;
			return true;
		}
		out->len = bfd_echo_output(&s->echo, &s->session, &s->seen_local, out->data);
		if (out->len > 0) {
			out->path = &s->cfg.path;
			out->ifindex = s->seen_ifindex;
			out->echo = true;
			s->counters.echo_sent++;
			return true;
		}
		list_del(&s->ready);
		entry_arm(e, s);
	}
	return false;
}
