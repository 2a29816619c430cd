/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages the BFD sessions; see engine.h. A removed session stays in the tables while it sends
 * AdminDown, and is reused if its path is configured again.
 */
#include "speaker/bfd/engine.h"

#include <assert.h>
#include <sys/param.h>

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

static struct remote_key entry_key(const struct bfd_entry *entry)
{
	return remote_key(&entry->cfg.path.remote, entry->cfg.path.multihop, entry->cfg.path.vrf);
}

void bfd_engine_init(struct bfd_engine *e, const struct random_source *random)
{
	*e = (struct bfd_engine){.random = random};
	list_init(&e->ready);
}

/* ---- one entry ---- */

static void entry_arm(struct bfd_engine *e, struct bfd_entry *entry)
{
	usec_t due = bfd_session_deadline(&entry->session);

	due = MIN(due, entry->echo.tx_at);
	deadlines_set(&e->deadlines, &entry->deadline, MIN(due, entry->linger_until));
}

static void event_add(struct bfd_engine *e, const struct bfd_entry *entry, bool up)
{
	ARRAY_GROW(e->events, e->n_events, e->cap_events);
	e->events[e->n_events++] = (struct bfd_event){.path = entry->cfg.path,
						      .up = up,
						      .reason = entry->session.reason,
						      .diag = entry->last_diag};
}

/* Reports a state change, queues output and rearms the deadline. Runs after every input. */
static void entry_sync(struct bfd_engine *e, struct bfd_entry *entry, usec_t now)
{
	enum bfd_state state = entry->session.state;
	bool is_up = state == BFD_UP, was_up = entry->previous_state == BFD_UP;

	if (state != entry->previous_state)
		entry->since = now;
	entry->previous_state = state;
	if (was_up && !is_up) {
		entry->counters.down++;
		entry->last_diag = entry->session.local_diag == BFD_DIAG_NEIGHBOR_DOWN &&
						   entry->session.remote_diag != BFD_DIAG_NONE
					   ? entry->session.remote_diag
					   : entry->session.local_diag;
	}
	if (is_up && !was_up)
		entry->counters.up++;
	if (is_up != was_up && entry->linger_until == USEC_NEVER)
		event_add(e, entry, is_up);
	bfd_echo_sync(&entry->echo, &entry->session, now);
	if (list_is_empty(&entry->ready))
		list_add_tail(&e->ready, &entry->ready);
	entry_arm(e, entry);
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
	usec_t start = MAX(e->next_start, now);

	e->next_start = start + BFD_START_GAP;
	return start;
}

static struct bfd_entry *entry_new(struct bfd_engine *e, const struct bfd_session_config *cfg,
				   usec_t now)
{
	struct bfd_entry *entry = xcalloc(1, sizeof(*entry));
	struct remote_key key;
	uint32_t discr = discr_new(e);

	entry->cfg = *cfg;
	entry->since = now;
	entry->linger_until = USEC_NEVER;
	entry->rpf_checked_at = now - BFD_RPF_INTERVAL;
	list_init(&entry->ready);
	bfd_session_init(&entry->session, &cfg->params, discr, start_time(e, now));
	bfd_echo_init(&entry->echo, e->random);
	entry->previous_state = entry->session.state;
	table_set_n(&e->by_discr, &discr, sizeof(discr), entry);
	key = entry_key(entry);
	entry->next_by_remote = table_find_n(&e->by_remote, &key, sizeof(key));
	table_set_n(&e->by_remote, &key, sizeof(key), entry);
	entry_arm(e, entry);
	return entry;
}

static void entry_free(struct bfd_engine *e, struct bfd_entry *entry)
{
	struct remote_key key = entry_key(entry);
	struct bfd_entry *first = table_find_n(&e->by_remote, &key, sizeof(key)), *pos = first;

	while (pos != entry && pos->next_by_remote != entry)
		pos = pos->next_by_remote;
	if (pos != entry)
		pos->next_by_remote = entry->next_by_remote;
	else if (entry->next_by_remote)
		table_set_n(&e->by_remote, &key, sizeof(key), entry->next_by_remote);
	else
		table_del_n(&e->by_remote, &key, sizeof(key));
	table_del_n(&e->by_discr, &entry->session.local_discr, sizeof(entry->session.local_discr));
	deadlines_set(&e->deadlines, &entry->deadline, USEC_NEVER);
	list_del(&entry->ready);
	free(entry);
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
	struct bfd_entry *entry = table_find_n(&e->by_remote, &key, sizeof(key));

	while (entry && !bfd_path_eq(&entry->cfg.path, path))
		entry = entry->next_by_remote;
	return entry;
}

static void lingering_remove(struct bfd_engine *e, const struct bfd_entry *entry)
{
	size_t i = 0;

	while (e->lingering[i] != entry)
		i++;
	e->lingering[i] = e->lingering[--e->n_lingering];
}

static void entry_update(struct bfd_engine *e, struct bfd_entry *entry,
			 const struct bfd_session_config *cfg, usec_t now)
{
	bool changed = !bfd_params_eq(&entry->cfg.params, &cfg->params);

	entry->cfg = *cfg;
	if (entry->linger_until != USEC_NEVER) {
		lingering_remove(e, entry);
		entry->linger_until = USEC_NEVER;
		bfd_session_set_admin(&entry->session, false, now);
	}
	if (changed)
		bfd_session_set_params(&entry->session, &cfg->params, now);
	entry_sync(e, entry, now);
}

static void entry_shutdown(struct bfd_engine *e, struct bfd_entry *entry, usec_t now)
{
	if (entry->session.remote_discr == 0) { /* no peer to notify */
		entry_free(e, entry);
		return;
	}
	entry->linger_until = now + BFD_LINGER;
	bfd_session_set_admin(&entry->session, true, now);
	ARRAY_GROW(e->lingering, e->n_lingering, e->cap_lingering);
	e->lingering[e->n_lingering++] = entry;
	entry_sync(e, entry, now);
}

void bfd_engine_set(struct bfd_engine *e, const struct bfd_session_config *cfgs, size_t n,
		    usec_t now)
{
	struct bfd_entry **fresh = xreallocarray(NULL, n + 1, sizeof(*fresh));
	size_t n_fresh = 0;

	for (size_t i = 0; i < n && n_fresh < BFD_SESSIONS_MAX; i++) {
		struct bfd_entry *entry = entry_find(e, &cfgs[i].path);

		if (entry && entry->marked)
			continue;
		if (entry)
			entry_update(e, entry, &cfgs[i], now);
		else
			entry = entry_new(e, &cfgs[i], now);
		entry->marked = true;
		fresh[n_fresh++] = entry;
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

static bool entry_matches(const struct bfd_entry *entry, const struct bfd_datagram *d)
{
	const struct bfd_path *p = &entry->cfg.path;

	return ip_eq(&p->remote, &d->from) && p->multihop == d->multihop &&
	       (p->local.family == IP_NONE || ip_eq(&p->local, &d->to)) &&
	       (p->ifindex == 0 || p->ifindex == d->ifindex) && strcmp(p->vrf, d->vrf) == 0;
}

/* Reverse path check: a packet that arrives on another interface may be spoofed. */
static bool fails_rpf(const struct bfd_entry *entry, const struct bfd_datagram *d)
{
	return entry->cfg.rpf_ifindex != 0 && entry->cfg.rpf_ifindex != d->ifindex;
}

struct bfd_entry *bfd_engine_rpf_mismatch(struct bfd_engine *e, const struct bfd_datagram *d,
					  usec_t now)
{
	struct remote_key key = remote_key(&d->from, d->multihop, d->vrf);
	struct bfd_entry *entry = table_find_n(&e->by_remote, &key, sizeof(key));

	while (entry && !(entry_matches(entry, d) && fails_rpf(entry, d) &&
			  now >= entry->rpf_checked_at + BFD_RPF_INTERVAL))
		entry = entry->next_by_remote;
	if (entry)
		entry->rpf_checked_at = now;
	return entry;
}

static struct bfd_entry *entry_of(const struct bfd_engine *e, const struct bfd_datagram *d,
				  uint32_t discr)
{
	struct remote_key key = remote_key(&d->from, d->multihop, d->vrf);
	struct bfd_entry *entry;

	if (discr != 0) {
		entry = table_find_n(&e->by_discr, &discr, sizeof(discr));
		return entry && entry_matches(entry, d) ? entry : NULL;
	}
	entry = table_find_n(&e->by_remote, &key, sizeof(key));
	while (entry && !entry_matches(entry, d))
		entry = entry->next_by_remote;
	return entry;
}

static const char *packet_handle(struct bfd_engine *e, const struct bfd_datagram *d, usec_t now)
{
	struct bfd_packet pkt;
	struct bfd_entry *entry;
	const char *reason;

	if (!d->multihop && d->ttl != BFD_TTL)
		return "hop limit is not 255";
	reason = bfd_packet_decode(d->data, d->len, &pkt);
	if (reason)
		return reason;
	entry = entry_of(e, d, pkt.your_discr);
	if (!entry)
		return pkt.your_discr ? "unknown discriminator" : "unknown sender";
	if (d->multihop && d->ttl < entry->cfg.min_ttl)
		return "hop limit below the minimum";
	if (fails_rpf(entry, d))
		return "reverse path check failed";
	reason = bfd_session_recv(&entry->session, &pkt, now, e->random);
	if (reason)
		return reason;
	entry->counters.received++;
	entry->seen_local = d->to;
	entry->seen_ifindex = d->ifindex;
	entry_sync(e, entry, now);
	return NULL;
}

static const char *echo_handle(struct bfd_engine *e, const void *data, size_t len, usec_t now)
{
	struct bfd_echo_packet pkt;
	const char *reason = bfd_echo_decode(data, len, &pkt);
	struct bfd_entry *entry;

	if (reason)
		return reason;
	entry = table_find_n(&e->by_discr, &pkt.discr, sizeof(pkt.discr));
	if (!entry || !ip_eq(&pkt.from, &entry->seen_local) || !ip_eq(&pkt.to, &entry->seen_local))
		return "unrecognized echo packet";
	reason = bfd_echo_recv(&entry->echo, &pkt);
	if (reason)
		return reason;
	entry->counters.echo_received++;
	entry_sync(e, entry, now);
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
		struct bfd_entry *entry = container_of(first, struct bfd_entry, deadline);

		if (now >= entry->linger_until) {
			lingering_remove(e, entry);
			entry_free(e, entry);
			continue;
		}
		bfd_session_tick(&entry->session, now, e->random);
		bfd_echo_sync(&entry->echo, &entry->session, now);
		if (bfd_echo_tick(&entry->echo, &entry->session, now, e->random))
			bfd_session_echo_failed(&entry->session, now);
		entry_sync(e, entry, now);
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
		struct bfd_entry *entry = container_of(e->ready.next, struct bfd_entry, ready);

		if (bfd_session_output(&entry->session, now, &pkt)) {
			bfd_packet_encode(&pkt, out->data);
			out->len = BFD_PACKET_LEN;
			out->path = &entry->cfg.path;
			out->echo = false;
			entry->counters.sent++;
			return true;
		}
		out->len = bfd_echo_output(&entry->echo, &entry->session, &entry->seen_local,
					   out->data);
		if (out->len > 0) {
			out->path = &entry->cfg.path;
			out->ifindex = entry->seen_ifindex;
			out->echo = true;
			entry->counters.echo_sent++;
			return true;
		}
		list_del(&entry->ready);
		entry_arm(e, entry);
	}
	return false;
}
