/*
 * Gossip as MetalLB uses memberlist: every speaker pod is joined whose address is no member's.
 */
#include "speaker/plan/members.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/liveness/gather.h"
#include "speaker/plan/losses.h"

#define PODS_MAX SWIM_MEMBERS_MAX
#define REJOIN   (15 * USEC_PER_SEC)
#define SETTLE   (3 * USEC_PER_SEC)

struct members {
	const struct options *opt;
	struct members_callbacks cb;
	struct news *news;
	const struct links *links; /* as last told */
	bool able, no_network, strays;
	struct swim *swim;         /* NULL: not configured, or its key is not there yet */
	struct liveness *liveness; /* with gossip */
	bool speaks;               /* heartbeats are sent */
	struct gsp_keyring ring;
	struct ip own;
	uint16_t port;
	struct liveness_pod *pods;
	size_t n_pods, cap_pods;
	usec_t lost_at;
	struct losses losses;
	usec_t rejoin_at, settle_at;
	bool pods_known, settled;
	bool trusted; /* gossip's list, not the pods' readiness, is what counts */
};

/* ---- joining ---- */

static void settled_now(struct members *m, const char *how)
{
	if (m->trusted)
		return;
	m->settled = m->trusted = true;
	m->settle_at = USEC_NEVER;
	news_log(m->news, LOG_INFO, "gossip: members are known", "by", how, NULL);
	m->cb.on_change(m->cb.user);
}

static bool address_is_member(const struct members *m, const struct ip *ip)
{
	struct swim_member member;

	for (size_t i = 0; swim_member_at(m->swim, i, &member); i++)
		if (ip_eq(&member.addr, ip) && swim_member_is_usable(m->swim, member.name))
			return true;
	return false;
}

static void join_missing(struct members *m, usec_t now)
{
	for (size_t i = 0; i < m->n_pods; i++)
		if (!address_is_member(m, &m->pods[i].ip))
			swim_join(m->swim, now, &m->pods[i].ip, m->port);
}

/* Also when they have joined this node, and no exchange came to an end. */
static void settle_if_all_joined(struct members *m)
{
	if (m->trusted || !m->pods_known)
		return;
	for (size_t i = 0; i < m->n_pods; i++)
		if (!address_is_member(m, &m->pods[i].ip))
			return;
	settled_now(m, "no other member");
}

static void detector_feed(struct members *m, usec_t now)
{
	struct liveness_member *members;
	size_t n = liveness_gather(m->swim, m->pods, m->n_pods, &members);

	liveness_set_members(m->liveness, members, n, now);
	free(members);
}

static void pods_clear(struct members *m)
{
	while (m->n_pods > 0)
		free(m->pods[--m->n_pods].node);
}

void members_set_pods(struct members *m, const struct world *w, usec_t now)
{
	const struct kube_store *store = world_store(w, API_POD);
	const struct pod *pod;
	size_t pos = 0;

	pods_clear(m);
	while ((pod = kube_store_next(store, &pos, NULL)) && m->n_pods < PODS_MAX) {
		struct ip ip;

		if (!ip_parse(pod->pod_ip, &ip) || ip_eq(&ip, &m->own) ||
		    strcmp(pod->node_name, m->opt->node_name) == 0)
			continue;
		ARRAY_GROW(m->pods, m->n_pods, m->cap_pods);
		m->pods[m->n_pods++] = (struct liveness_pod){
			.ip = ip,
			.node = xstrdup(pod->node_name),
			.ready = pod->ready && !pod->obj.meta.deleting,
			.beats = pod->heartbeats,
		};
	}
	if (!m->pods_known && !m->settled)
		m->settle_at = now + SETTLE;
	m->pods_known = true;
	if (m->swim) {
		detector_feed(m, now);
		join_missing(m, now);
		settle_if_all_joined(m);
	}
}

/* ---- what the engines tell ---- */

void members_gossiped(struct members *m, const struct swim_output *o, usec_t now)
{
	static const enum liveness_reply replies[] = {
		[SWIM_REPLY_ACK] = LIVENESS_REPLY_ANSWER,
		[SWIM_REPLY_TAKEN] = LIVENESS_REPLY_TAKEN,
		[SWIM_REPLY_REFUSED] = LIVENESS_REPLY_REFUSED,
	};
	char text[IP_STR_MAX];

	switch (o->type) {
	case SWIM_OUT_PACKET:
	case SWIM_OUT_DIAL:
	case SWIM_OUT_DROP:
		return; /* the shell's */
	case SWIM_OUT_CONFLICT:
		news_log_limited(m->news, LOG_ERROR,
				 "gossip: another address claims the name of a node", "node",
				 o->name, NULL);
		return;
	case SWIM_OUT_JOINED:
		if (o->why)
			news_log(m->news, LOG_WARN, "gossip: cannot join", "address",
				 ip_format(&o->addr, text), "error", o->why, NULL);
		else
			settled_now(m, "exchange");
		return;
	case SWIM_OUT_PINGED:
		liveness_pinged(m->liveness, o->name, replies[o->reply], now);
		return;
	case SWIM_OUT_JOIN:
		news_log(m->news, LOG_INFO, "gossip: node joined", "node", o->name, NULL);
		break;
	case SWIM_OUT_LEAVE:
		m->lost_at = now;
		losses_add(&m->losses, o->name, 0, now);
		news_log(m->news, LOG_INFO, "gossip: node left or died", "node", o->name, NULL);
		break;
	case SWIM_OUT_UPDATE:
		break;
	}
	if (m->liveness)
		detector_feed(m, now);
	if (o->type == SWIM_OUT_JOIN)
		settle_if_all_joined(m);
	m->cb.on_change(m->cb.user);
}

/* nodes "": it is open again. */
static void port_tell(struct members *m, enum liveness_port port, const char *nodes)
{
	static const char *const names[] = {
		[LIVENESS_PORT_BEATS] = "UDP port %d (heartbeats)",
		[LIVENESS_PORT_GOSSIP] = "TCP and UDP port %d (gossip)",
		[LIVENESS_PORT_GOSSIP_UDP] = "UDP port %d (gossip)",
	};
	const struct options *o = m->opt;
	_cleanup_free_ char *name =
		xasprintf(names[port], port == LIVENESS_PORT_BEATS ? o->liveness_port : m->port);
	_cleanup_free_ char *own = kube_key(o->ns, o->pod_name);
	_cleanup_free_ char *text =
		*nodes ? xasprintf("%s is closed between node %s and %s, or their gossip keys "
				   "differ",
				   name, o->node_name, nodes)
		       : xasprintf("%s is open again", name);

	if (*nodes)
		news_log(m->news, LOG_WARN, "a port is closed", "port", name, "nodes", nodes, NULL);
	else
		news_log(m->news, LOG_INFO, "a port is open again", "port", name, NULL);
	news_event(m->news, API_POD, own, *nodes, *nodes ? "portClosed" : "portOpen", text);
}

static void death_tell(struct members *m, const struct liveness_output *o, usec_t now)
{
	char ms[24];

	m->lost_at = now;
	losses_add(&m->losses, o->name, o->silence, now);
	snprintf(ms, sizeof(ms), "%lld", (long long)(o->silence / USEC_PER_MSEC));
	news_log(m->news, LOG_WARN, "liveness: node is dead", "node", o->name, "silent-ms", ms,
		 NULL);
	news_figure(m->news, NEWS_DEATHS, "", 1);
	if (o->silence > 0)
		news_figure(m->news, NEWS_FAILOVER, "detect", (double)o->silence / 1e6);
}

static void pause_tell(struct members *m, usec_t silence, usec_t now)
{
	char ms[24];

	snprintf(ms, sizeof(ms), "%lld", (long long)(silence / USEC_PER_MSEC));
	news_log(m->news, LOG_WARN, "liveness: this process did not run", "ms", ms, NULL);
	losses_add(&m->losses, m->opt->node_name, silence, now);
	m->cb.on_paused(m->cb.user, now);
}

void members_detected(struct members *m, const struct liveness_output *o, usec_t now)
{
	switch (o->type) {
	case LIVENESS_OUT_PACKET:
	case LIVENESS_OUT_ECHO:
	case LIVENESS_OUT_DROP:
		return; /* the shell's */
	case LIVENESS_OUT_PING:
		swim_ping(m->swim, now, o->name, &o->addr, m->port, o->hard);
		return;
	case LIVENESS_OUT_SUSPECT:
		swim_suspect(m->swim, now, o->name);
		return;
	case LIVENESS_OUT_ALIVE: /* do not wait for the next round of joining */
		swim_join(m->swim, now, &o->addr, m->port);
		return;
	case LIVENESS_OUT_CLOSED:
		port_tell(m, o->port, buf_str(&o->data));
		return;
	case LIVENESS_OUT_CHANGED:
		m->cb.on_change(m->cb.user);
		return;
	case LIVENESS_OUT_DIED:
		death_tell(m, o, now);
		return;
	case LIVENESS_OUT_ANSWER:
		m->cb.on_answer(m->cb.user, &(struct members_answer){o->name, o->ip, o->answered,
								     o->announces, o->claim, now});
		return;
	case LIVENESS_OUT_ASKED:
		m->cb.on_asked(m->cb.user, o->name, &o->ip, o->announces, now);
		return;
	case LIVENESS_OUT_PAUSED:
		pause_tell(m, o->silence, now);
		return;
	}
}

/* ---- time and settings ---- */

void members_begin(struct members *m, struct swim *swim, struct liveness *liveness,
		   const struct ip *own, uint16_t port, usec_t now)
{
	m->swim = swim;
	m->liveness = liveness;
	m->own = *own;
	m->port = port;
	m->rejoin_at = now + REJOIN;
	if (m->links)
		members_set_self(m, m->links, m->able, now);
	detector_feed(m, now);
	if (!m->pods_known)
		return;
	join_missing(m, now);
	settle_if_all_joined(m);
}

bool members_set_keys(struct members *m, const struct gsp_keyring *keys)
{
	if (!gsp_keyring_renew(&m->ring, keys))
		return false;
	if (m->swim) {
		news_log(m->news, LOG_INFO, "gossip: new key", NULL);
		swim_set_keyring(m->swim, &m->ring);
		liveness_set_keyring(m->liveness, &m->ring);
	}
	return true;
}

void members_speak(struct members *m, usec_t now)
{
	m->speaks = true;
	liveness_speak(m->liveness, now);
}

void members_tick(struct members *m, usec_t now)
{
	if (m->settle_at <= now)
		settled_now(m, "timeout");
	if (m->rejoin_at > now)
		return;
	m->rejoin_at = now + REJOIN;
	join_missing(m, now);
	settle_if_all_joined(m);
}

usec_t members_woke(const struct members *m, usec_t now)
{
	return m->liveness ? liveness_woke(m->liveness, now) : 0;
}

usec_t members_deadline(const struct members *m)
{
	return m->settle_at < m->rejoin_at ? m->settle_at : m->rejoin_at;
}

void members_set_self(struct members *m, const struct links *links, bool able, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct liveness_state self;
	struct responder_link link;
	struct strs lost = links_lost(links, a);

	m->links = links;
	m->able = able;
	if (!m->liveness)
		return;
	memset(&self, 0, sizeof(self));
	self.able = able;
	self.no_network = m->no_network;
	self.strays = m->strays;
	for (size_t pos = 0;
	     self.n_macs < LIVENESS_MACS_MAX && links_usable_next(links, &pos, &link);)
		self.macs[self.n_macs++] = link.mac;
	for (size_t i = 0; i < lost.n && self.n_lost < LIVENESS_LOST_MAX; i++)
		snprintf(self.lost[self.n_lost++], sizeof(self.lost[0]), "%s", lost.items[i]);
	liveness_set_self(m->liveness, &self, now);
}

void members_set_network(struct members *m, bool available, usec_t now)
{
	if (m->no_network == !available)
		return;
	m->no_network = !available;
	if (m->links)
		members_set_self(m, m->links, m->able, now);
}

void members_set_strays(struct members *m, bool there, usec_t now)
{
	if (m->strays == there)
		return;
	m->strays = there;
	if (m->links)
		members_set_self(m, m->links, m->able, now);
}

void members_leave(struct members *m, bool stays, usec_t now)
{
	if (!m->swim)
		return;
	m->rejoin_at = USEC_NEVER;
	liveness_leave(m->liveness, stays, now);
	swim_leave(m->swim, now);
}

bool members_has_left(const struct members *m)
{
	return !m->swim || (swim_has_left(m->swim) && liveness_has_left(m->liveness));
}

/* ---- answers ---- */

bool members_is_settled(const struct members *m)
{
	return m->settled;
}

/* Nodes with a Ready speaker pod that is not going away, and this one. */
static struct strs ready_list(const struct members *m, const struct world *w, struct arena *a)
{
	const struct kube_store *store = world_store(w, API_POD);
	const char **names = arena_calloc(a, kube_store_count(store) + 1, sizeof(*names));
	const struct pod *pod;
	size_t pos = 0, n = 0;

	names[n++] = m->opt->node_name;
	while ((pod = kube_store_next(store, &pos, NULL)))
		if (pod->ready && !pod->obj.meta.deleting &&
		    strcmp(pod->node_name, m->opt->node_name) != 0)
			names[n++] = arena_strdup(a, pod->node_name);
	return (struct strs){names, n};
}

/* By its speaker, when the Node is not read in full. */
static bool has_network(const struct members *m, const char *node)
{
	const struct liveness_state *s = liveness_state_of(m->liveness, node);

	return !s || !s->no_network;
}

/* Who is not heard by heartbeats could not tell of a change, either. */
const char *members_untold(const struct members *m)
{
	const char *name;

	if (!m->trusted || !m->speaks)
		return m->opt->node_name;
	for (size_t pos = 0; (name = liveness_next(m->liveness, &pos));) {
		const struct liveness_state *s = liveness_state_of(m->liveness, name);
		enum liveness_verdict v = liveness_verdict(m->liveness, name);

		if (liveness_counts(v) &&
		    (v != LIVENESS_UP || !s || !liveness_answers(m->liveness, name)))
			return name;
	}
	return NULL;
}

struct strs members_list(const struct members *m, const struct world *w, struct arena *a)
{
	const char **names, *name;
	size_t max = 1, n = 0;

	if (!m->trusted)
		return ready_list(m, w, a);
	for (size_t pos = 0; liveness_next(m->liveness, &pos);)
		max++;
	names = arena_calloc(a, max, sizeof(*names));
	names[n++] = m->opt->node_name;
	for (size_t pos = 0; (name = liveness_next(m->liveness, &pos));)
		if (liveness_counts(liveness_verdict(m->liveness, name)) && has_network(m, name))
			names[n++] = arena_strdup(a, name);
	return (struct strs){names, n};
}

bool members_leave_addresses(const struct members *m, usec_t now)
{
	return m->speaks && m->trusted && liveness_lets_stay(m->liveness, now);
}

bool members_keep_addresses(const struct members *m)
{
	return m->speaks && m->trusted && liveness_all_keep(m->liveness);
}

uint64_t members_claim(void *members, const struct ip *ip, usec_t now)
{
	const struct members *m = members;

	return m->cb.claim(m->cb.user, ip, now);
}

struct strs members_away(const struct members *m, struct arena *a, usec_t now)
{
	const char **names, *name;
	size_t max = 0, n = 0;

	if (!members_leave_addresses(m, now))
		return (struct strs){0};
	for (size_t pos = 0; liveness_next(m->liveness, &pos);)
		max++;
	names = arena_calloc(a, max, sizeof(*names));
	for (size_t pos = 0; (name = liveness_next(m->liveness, &pos));)
		if (liveness_verdict(m->liveness, name) == LIVENESS_AWAY && has_network(m, name))
			names[n++] = arena_strdup(a, name);
	return (struct strs){names, n};
}

const struct losses *members_losses(const struct members *m)
{
	return &m->losses;
}

usec_t members_take_loss(struct members *m)
{
	usec_t at = m->lost_at;

	m->lost_at = 0;
	return at;
}

static struct strs names_copy(const struct liveness_state *s, struct arena *a)
{
	const char **names = arena_calloc(a, s->n_lost, sizeof(*names));

	for (size_t i = 0; i < s->n_lost; i++)
		names[i] = arena_strdup(a, s->lost[i]);
	return (struct strs){names, s->n_lost};
}

const struct announce_lost *members_lost(const struct members *m, const struct links *links,
					 struct arena *a, size_t *n)
{
	struct announce_lost *all;
	size_t max = 1;
	const char *name;

	*n = 0;
	if (!m->speaks)
		return NULL; /* the others know nothing of it, either */
	for (size_t pos = 0; liveness_next(m->liveness, &pos);)
		max++;
	all = arena_calloc(a, max, sizeof(*all));
	for (size_t pos = 0; (name = liveness_next(m->liveness, &pos));) {
		const struct liveness_state *s = liveness_state_of(m->liveness, name);

		if (s && s->n_lost > 0)
			all[(*n)++] =
				(struct announce_lost){arena_strdup(a, name), names_copy(s, a)};
	}
	struct strs own = links_lost(links, a);

	if (own.n > 0)
		all[(*n)++] = (struct announce_lost){m->opt->node_name, own};
	return all;
}

const char *members_node_of_mac(const struct members *m, const struct mac *mac)
{
	return m->liveness ? liveness_node_of_mac(m->liveness, mac) : NULL;
}

const char *members_next(const struct members *m, size_t *pos, enum liveness_verdict *verdict,
			 const struct liveness_state **state)
{
	const char *name = m->liveness ? liveness_next(m->liveness, pos) : NULL;

	if (!name)
		return NULL;
	*verdict = liveness_verdict(m->liveness, name);
	*state = liveness_state_of(m->liveness, name);
	return name;
}

bool members_are_told(const struct members *m)
{
	const struct liveness_state *state;
	enum liveness_verdict verdict;

	for (size_t pos = 0; members_next(m, &pos, &verdict, &state);)
		if (liveness_counts(verdict) && !state)
			return false;
	return true;
}

bool members_ask(struct members *m, const char *node, const struct ip *ip, struct ip *own,
		 struct ip *other, usec_t now)
{
	struct swim_member member;

	if (!m->liveness || !liveness_ask(m->liveness, node, ip, now) ||
	    !swim_member_find(m->swim, node, &member))
		return false;
	*own = m->own;
	*other = member.addr;
	return true;
}

uint16_t members_port(const struct members *m)
{
	return m->port;
}

const struct gsp_keyring *members_keyring(const struct members *m)
{
	return &m->ring;
}

static void address_of(const struct members *m, const char *name, char text[IP_STR_MAX])
{
	struct swim_member member;

	text[0] = '\0';
	if (swim_member_find(m->swim, name, &member)) {
		ip_format(&member.addr, text);
		return;
	}
	for (size_t i = 0; i < m->n_pods; i++)
		if (strcmp(m->pods[i].node, name) == 0)
			ip_format(&m->pods[i].ip, text);
}

static const char *gossip_text(const struct members *m, const char *name)
{
	static const char *const states[] = {
		[GSP_ST_ALIVE] = "alive",
		[GSP_ST_SUSPECT] = "suspect",
		[GSP_ST_DEAD] = "dead",
		[GSP_ST_LEFT] = "left",
	};
	struct swim_member member;

	return swim_member_find(m->swim, name, &member) ? states[member.state] : "none";
}

/* Also those that are no members of the gossip: they may count all the same. */
void members_report(const struct members *m, struct json_object *to)
{
	struct json_object *all = json_object_new_array();
	const char *name;

	for (size_t pos = 0; m->liveness && (name = liveness_next(m->liveness, &pos));) {
		struct json_object *o = json_object_new_object();
		enum liveness_verdict v = liveness_verdict(m->liveness, name);
		char address[IP_STR_MAX];

		address_of(m, name, address);
		json_object_object_add(o, "node", json_object_new_string(name));
		json_object_object_add(o, "address", json_object_new_string(address));
		json_object_object_add(o, "gossip", json_object_new_string(gossip_text(m, name)));
		json_object_object_add(o, "verdict",
				       json_object_new_string(liveness_verdict_text(v)));
		json_object_array_add(all, o);
	}
	json_object_object_add(to, "speakers", all);
}

/* ---- life ---- */

struct members *members_new(const struct options *opt, bool waits, struct news *news,
			    const struct members_callbacks *cb)
{
	struct members *m = xcalloc(1, sizeof(*m));

	m->opt = opt;
	m->cb = *cb;
	m->news = news;
	m->settled = !waits;
	m->rejoin_at = m->settle_at = USEC_NEVER;
	return m;
}

struct members *members_free(struct members *m)
{
	if (!m)
		return NULL;
	pods_clear(m);
	free(m->pods);
	free(m);
	return NULL;
}
