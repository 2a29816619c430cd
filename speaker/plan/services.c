#include "speaker/plan/services.h"

#include <string.h>

#include "metallb/share.h"
#include "metallb/xalloc.h"
#include "speaker/plan/moves.h"
#include "speaker/plan/record.h"

/* An address that moves may go on, or back, at once: the last Event names the node that keeps it.
 */
#define TELL_AFTER (500 * USEC_PER_MSEC)

struct services {
	struct parts *p;
	struct services_rules r;
	const struct announce_view *view;
	struct share_index *shares; /* services that share an address, or may */
	size_t n_won;
	bool leaving;
};

static void warn(const struct services *s, const char *key, const char *reason, const char *text)
{
	news_event(s->p->news, API_SERVICE, key, true, reason, text);
}

/* ---- what changes for each address ---- */

static const char *const protocol_names[] = {"layer2", "bgp"};

/* "a, b" of the addresses that the protocol announces here, and how many. */
static size_t announced_list(const struct announce_decision *d, enum announce_protocol protocol,
			     struct buf *out)
{
	char ip[IP_STR_MAX];
	size_t n = 0;

	for (size_t i = 0; i < d->n_ips; i++)
		if (announce_reason_of(d, protocol, i) == ANNOUNCE_YES)
			buf_printf(out, "%s%s", n++ ? ", " : "", ip_format(&d->ips[i], ip));
	return n;
}

/* why: what the Event says besides. */
static void assigned_tell(const struct services *s, const char *key,
			  const struct announce_decision *d, enum announce_protocol protocol,
			  const char *why)
{
	_cleanup_(buf_fini) struct buf ips = {0};
	bool all = announced_list(d, protocol, &ips) == d->n_ips;
	_cleanup_free_ char *text = xasprintf(
		"announcing from node \"%s\" with protocol \"%s\"%s%s%s", s->p->opt->node_name,
		protocol_names[protocol], all ? "" : ": ", all ? "" : buf_str(&ips), why);

	news_event(s->p->news, API_SERVICE, key, false, "nodeAssigned", text);
}

static void announced_log(const struct services *s, const char *key,
			  const struct announce_decision *d, enum announce_protocol protocol)
{
	_cleanup_(buf_fini) struct buf ips = {0};

	announced_list(d, protocol, &ips);
	news_log(s->p->news, LOG_INFO, "service announced", "event", "serviceAnnounced", "service",
		 key, "protocol", protocol_names[protocol], "ips", buf_str(&ips), NULL);
}

/* why: as in assigned_tell(); it is taken. */
static void assigned_tell_later(const struct services *s, const char *key, struct record *r,
				char *why, usec_t now)
{
	free(r->untold);
	r->untold = why;
	r->tell_at = now + TELL_AFTER;
	kube_queue_add_after(s->p->services, key, r->tell_at);
}

static void untold_tell(const struct services *s, const char *key, struct record *r, usec_t now)
{
	if (!r || !r->untold)
		return;
	if (now < r->tell_at) { /* it was due earlier for another reason */
		kube_queue_add_after(s->p->services, key, r->tell_at);
		return;
	}
	assigned_tell(s, key, &r->d, ANNOUNCE_LAYER2, r->untold);
	free(r->untold);
	r->untold = NULL;
}

static void withdrawn_tell(const struct services *s, const char *key,
			   enum announce_protocol protocol, const struct ip *ip, const char *reason)
{
	char text[IP_STR_MAX];

	news_log(s->p->news, LOG_INFO, "service withdrawn", "event", "serviceWithdrawn", "service",
		 key, "protocol", protocol_names[protocol], "ip", ip_format(ip, text), "reason",
		 reason, NULL);
}

static bool announces(const struct announce_decision *d, enum announce_protocol protocol,
		      const struct ip *ip)
{
	size_t i;

	return record_find_ip(d, ip, &i) && announce_reason_of(d, protocol, i) == ANNOUNCE_YES;
}

/*
 * The addresses that this node begins to announce; false: none. In layer 2 an Event has yet to say
 * it, and why.
 */
static bool gained_tell(const struct services *s, const char *key,
			const struct announce_decision *old, const struct announce_decision *d,
			enum announce_protocol protocol, usec_t now, struct buf *why)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct move move = {key, old, d, statuses_l2_nodes(s->r.statuses, key, a)};
	bool any = false;

	for (size_t i = 0; i < d->n_ips; i++) {
		if (announce_reason_of(d, protocol, i) != ANNOUNCE_YES ||
		    announces(old, protocol, &d->ips[i]))
			continue;
		if (protocol == ANNOUNCE_LAYER2)
			claims_forget(s->r.claims, &d->ips[i]);
		any = true;
	}
	if (!any)
		return false;
	if (protocol == ANNOUNCE_LAYER2)
		moves_explain(s->p, &move, now, why);
	else
		assigned_tell(s, key, d, protocol, "");
	announced_log(s, key, d, protocol);
	return true;
}

/* Why the address is not announced any more; d NULL: the service is gone. */
static const char *lost_reason(const struct announce_decision *d, enum announce_protocol protocol,
			       const struct ip *ip)
{
	size_t i;

	if (!d)
		return "serviceDeleted";
	if (d->gate != ANNOUNCE_YES)
		return announce_reason_text(d->gate);
	return record_find_ip(d, ip, &i) ? announce_reason_text(announce_reason_of(d, protocol, i))
					 : "loadBalancerIPChanged";
}

/* The addresses that it does not announce any more; false: none. */
static bool lost_tell(const struct services *s, const char *key,
		      const struct announce_decision *old, const struct announce_decision *d,
		      enum announce_protocol protocol)
{
	bool any = false;

	for (size_t i = 0; old && i < old->n_ips; i++) {
		const struct ip *ip = &old->ips[i];

		if (announce_reason_of(old, protocol, i) != ANNOUNCE_YES ||
		    announces(d, protocol, ip))
			continue;
		withdrawn_tell(s, key, protocol, ip, lost_reason(d, protocol, ip));
		any = true;
	}
	return any;
}

static bool lacks_interface(const struct announce_decision *d, const struct ip *ip)
{
	size_t i;

	return d && d->gate == ANNOUNCE_YES && record_find_ip(d, ip, &i) &&
	       d->l2.ips[i].detail == ANNOUNCE_DETAIL_NO_INTERFACE;
}

/* Elected, but there is nothing to announce it on. */
static void interfaces_missing_tell(const struct services *s, const char *key,
				    const struct announce_decision *old,
				    const struct announce_decision *d)
{
	for (size_t i = 0; i < d->n_ips; i++) {
		char ip[IP_STR_MAX];

		if (!lacks_interface(d, &d->ips[i]) || lacks_interface(old, &d->ips[i]))
			continue;
		_cleanup_free_ char *text = xasprintf(
			"the interfaces specified by LB IP \"%s\" doesn't exist in assigned node "
			"\"%s\" with protocol \"layer2\"",
			ip_format(&d->ips[i], ip), s->p->opt->node_name);

		warn(s, key, "announceFailed", text);
	}
}

/* Another node has it now, since no way leads out of this one. */
static void uplink_tell(const struct services *s, const char *key,
			const struct announce_decision *d)
{
	const char *why = uplink_why(s->r.uplink);

	for (size_t i = 0; why && i < d->l2.n_ips; i++) {
		if (d->l2.ips[i].detail != ANNOUNCE_DETAIL_LOST)
			continue;
		warn(s, key, "uplinkDead", why);
		return;
	}
}

/* ---- what was decided comes into force ---- */

/* To the responder; while this process leaves, as if the others had won. */
static void l2_announce(const struct services *s, const char *key, const struct announce_l2 *l2,
			usec_t now)
{
	struct announce_l2_ip *ips = xcalloc(l2->n_ips + 1, sizeof(*ips));

	for (size_t i = 0; i < l2->n_ips; i++) {
		ips[i] = l2->ips[i];
		if (!s->leaving || !announce_l2_answers(&ips[i]) || ips[i].n_candidates < 2)
			continue;
		ips[i].reason = ANNOUNCE_NOT_OWNER;
		ips[i].detail = ANNOUNCE_DETAIL_LOST;
		ips[i].is_candidate = false;
	}
	responder_announce(s->p->responder, key, ips, l2->n_ips, now);
	free(ips);
}

/* true: this node has begun to announce. */
static bool l2_apply(struct services *s, const char *key, const struct announce_decision *old,
		     const struct announce_decision *d, usec_t now, struct buf *why)
{
	l2_announce(s, key, &d->l2, now);
	bool gained = gained_tell(s, key, old, d, ANNOUNCE_LAYER2, now, why);

	s->n_won += gained;
	interfaces_missing_tell(s, key, old, d);
	if (lost_tell(s, key, old, d, ANNOUNCE_LAYER2))
		uplink_tell(s, key, d);
	return gained;
}

static void bgp_apply(struct services *s, const char *key, const struct announce_decision *old,
		      const struct announce_decision *d, usec_t now)
{
	struct buf none = {0};

	gained_tell(s, key, old, d, ANNOUNCE_BGP, now, &none);
	lost_tell(s, key, old, d, ANNOUNCE_BGP);
	if (d->bgp.n_routes > 0 || (old && old->bgp.n_routes > 0))
		sessions_touch_routes(s->r.sessions);
}

static bool says(const struct announce_decision *d, enum announce_reason reason)
{
	for (size_t i = 0; d && i < d->n_ips; i++)
		if (announce_reason_of(d, ANNOUNCE_LAYER2, i) == reason)
			return true;
	return d && d->gate == reason;
}

/* What a person would otherwise have to guess: said once, when it changes. */
static void refusal_tell(const struct services *s, const char *key,
			 const struct announce_decision *old, const struct announce_decision *d)
{
	static const enum announce_reason bad[] = {ANNOUNCE_INVALID_IP, ANNOUNCE_IP_NOT_ALLOWED};

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		if (says(d, bad[i]) && !says(old, bad[i]))
			news_log(s->p->news, LOG_ERROR, "service cannot be announced", "service",
				 key, "reason", announce_reason_text(bad[i]), NULL);
}

/*
 * Another node's status object has come up for what this one announces all the time: it took the
 * address over while this process hung, or the nodes do not hear each other. Once the other one has
 * given it back, its Event must not be the last.
 */
void services_rival(struct services *s, const char *key, const char *node)
{
	struct record *r = table_find(&s->p->records, key);

	if (!record_announces_l2(r) || strcmp(node, s->p->opt->node_name) == 0)
		return;
	for (size_t i = 0; i < r->d.l2.n_ips; i++)
		if (r->d.l2.ips[i].winner && strcmp(r->d.l2.ips[i].winner, node) == 0)
			return; /* it has another address of the Service */
	free(r->rival);
	r->rival = xstrdup(node);
}

void services_rival_gone(struct services *s, const char *key, const char *node, usec_t now)
{
	struct record *r = table_find(&s->p->records, key);
	struct buf why = {0};

	if (!r || !r->rival || strcmp(r->rival, node) != 0)
		return;
	free(r->rival);
	r->rival = NULL;
	if (r->untold) /* this node's own Event is yet to come */
		return;
	moves_explain_return(s->p, node, now, &why);
	assigned_tell_later(s, key, r, buf_steal(&why), now);
}

static void untold_keep(struct record *new, struct record *old)
{
	new->untold = old->untold;
	new->tell_at = old->tell_at;
	old->untold = NULL;
}

static void apply(struct services *s, const char *key, const struct service *svc,
		  const struct announce_decision *d, usec_t now)
{
	struct record *record = table_find(&s->p->records, key);
	const struct announce_decision *old = record ? &record->d : NULL;

	holders_decided(s->r.holders, key, old, d, svc, now);
	bool same_ips = old && record_same_ips(old, d);
	bool l2 = !same_ips || !record_same_l2(old, d);
	bool bgp = !same_ips || !record_same_bgp(old, d);

	if (!l2 && !bgp && old->gate == d->gate)
		return;
	refusal_tell(s, key, old, d);
	s->p->shares_changed |= record_has_shares(old) || record_has_shares(d);
	struct buf why = {0};
	bool gained = l2 && l2_apply(s, key, old, d, now, &why);

	if (bgp)
		bgp_apply(s, key, old, d, now);
	struct record *new = record_new(d);

	if (record && record_announces_l2(new)) {
		new->rival = record->rival;
		record->rival = NULL;
	}
	if (gained)
		assigned_tell_later(s, key, new, buf_steal(&why), now);
	else if (record && record_announces_l2(new))
		untold_keep(new, record);
	table_set(&s->p->records, key, new);
	record_free(record);
	statuses_touch(s->r.statuses, key);
}

static void apply_gone(struct services *s, const char *key, usec_t now)
{
	struct record *old = table_del(&s->p->records, key);

	if (!old)
		return;
	first_use_forget(s->r.first_use, key);
	s->p->shares_changed |= record_has_shares(&old->d);
	responder_withdraw(s->p->responder, key);
	lost_tell(s, key, &old->d, NULL, ANNOUNCE_LAYER2);
	if (lost_tell(s, key, &old->d, NULL, ANNOUNCE_BGP))
		sessions_touch_routes(s->r.sessions);
	statuses_touch(s->r.statuses, key);
	holders_decided(s->r.holders, key, &old->d, NULL, NULL, now);
	record_free(old);
}

/* ---- deciding ---- */

/* By the status objects, and by what this node has planned last. */
static struct strs holders_find(const struct services *s, const char *key, struct arena *a)
{
	struct strs said = statuses_l2_nodes(s->r.statuses, key, a);
	const struct record *r = table_find(&s->p->records, key);
	size_t max = said.n + (r ? r->d.l2.n_ips : 0), n = said.n;
	const char **names = arena_calloc(a, max, sizeof(*names));

	for (size_t i = 0; i < said.n; i++)
		names[i] = said.items[i];
	for (size_t i = 0; r && i < r->d.l2.n_ips; i++)
		if (r->d.l2.ips[i].winner)
			names[n++] = r->d.l2.ips[i].winner;
	return (struct strs){names, n};
}

/* The service and its slices as the policy takes them; false when it is gone. */
static bool gather(const struct services *s, const char *key, usec_t now, struct arena *a,
		   struct announce_service *in)
{
	struct multimap_list slices = world_of_service(s->p->world, API_ENDPOINTSLICE, key);

	*in = (struct announce_service){
		.svc = kube_store_find(world_store(s->p->world, API_SERVICE), key),
		.slices = (const void *)slices.items,
		.n_slices = slices.n,
	};
	if (!in->svc)
		return false;
	in->holders = holders_find(s, key, a);
	in->apart = !share_index_is_alike(s->shares, key);
	in->kept = holders_of(s->r.holders, key, in->svc, in->apart, now, a);
	return true;
}

/* Those that share an address with it decide by who else has their addresses, too. */
static void sharers_touch(const struct services *s, const char *key, struct arena *a)
{
	struct ip shared;
	struct strs group = share_index_group(s->shares, key, a, &shared);

	for (size_t i = 1; i < group.n; i++) /* itself comes first */
		kube_queue_add(s->p->services, group.items[i]);
}

/* svc NULL: it is gone. */
static void shares_update(const struct services *s, const char *key, const struct service *svc,
			  const struct announce_decision *d, struct arena *a)
{
	bool counts = svc && d->gate == ANNOUNCE_YES &&
		      (s->p->opt->group_shared || announce_service_may_share(svc));
	size_t n = counts ? d->n_ips : 0;

	if (share_index_has(s->shares, key, d->ips, n))
		return;
	sharers_touch(s, key, a);
	share_index_set(s->shares, key, d->ips, n);
	sharers_touch(s, key, a);
}

/* Elected together: decide all of the group, and look again at those it changes. */
static void group_decide(const struct services *s, const char *key, struct arena *a,
			 struct announce_decision *d, usec_t now)
{
	struct ip shared;
	struct strs group = share_index_group(s->shares, key, a, &shared);
	struct announce_service *in = arena_calloc(a, group.n, sizeof(*in));
	struct announce_decision *all = arena_calloc(a, group.n, sizeof(*all));
	size_t n = 0;

	if (group.n < 2)
		return;
	for (size_t i = 0; i < group.n; i++) {
		if (!gather(s, group.items[i], now, a, &in[n]))
			continue;
		announce_decide(s->view, &in[n], a, &all[n]);
		n++;
	}
	if (!announce_decide_group(s->view, in, n, &shared, a, all)) {
		warn(s, key, "sharedAddressSplit",
		     "the Services that share its address have no node in common that could "
		     "announce them all: each is announced from a node of its own");
		return;
	}
	*d = all[0]; /* the service itself comes first; its caller judges it */
	for (size_t i = 1; i < n; i++) {
		_cleanup_free_ char *other =
			kube_key(in[i].svc->obj.meta.namespace, in[i].svc->obj.meta.name);
		const struct record *r = table_find(&s->p->records, other);

		first_use_judge(s->r.first_use, other, a, &all[i], now);
		if (r && !record_same_l2(&r->d, &all[i]))
			kube_queue_add(s->p->services, other);
	}
}

void services_plan(struct services *s, const char *key, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_decision d = {0};
	struct announce_service in;

	if (!gather(s, key, now, a, &in)) {
		shares_update(s, key, NULL, &d, a);
		apply_gone(s, key, now);
		return;
	}
	announce_decide(s->view, &in, a, &d);
	shares_update(s, key, in.svc, &d, a);
	if (in.apart != !share_index_is_alike(s->shares, key)) { /* it was not known yet */
		in.apart = !in.apart;
		announce_decide(s->view, &in, a, &d);
	}
	if (s->p->opt->group_shared)
		group_decide(s, key, a, &d, now);
	usec_t again = holders_doubt(s->r.holders, in.kept, &d, now, a);

	if (again != USEC_NEVER)
		kube_queue_add_after(s->p->services, key, again);
	first_use_judge(s->r.first_use, key, a, &d, now);
	apply(s, key, in.svc, &d, now);
	untold_tell(s, key, table_find(&s->p->records, key), now);
}

void services_touch_all(struct services *s)
{
	const struct kube_store *store = world_store(s->p->world, API_SERVICE);
	const char *key;
	size_t pos = 0;

	while (kube_store_next(store, &pos, &key))
		kube_queue_add(s->p->services, key);
	table_for_each (&s->p->records, e)
		kube_queue_add(s->p->services, e->key);
}

void services_set_view(struct services *s, const struct announce_view *view)
{
	s->view = view;
}

size_t services_take_won(struct services *s)
{
	size_t n = s->n_won;

	s->n_won = 0;
	return n;
}

void services_leave(struct services *s, usec_t now)
{
	s->leaving = true;
	table_for_each (&s->p->records, e)
		l2_announce(s, e->key, &((const struct record *)e->value)->d.l2, now);
}

void services_stay(struct services *s)
{
	table_for_each (&s->p->records, e)
		untold_tell(s, e->key, e->value, USEC_NEVER);
}

/* ---- life ---- */

struct services *services_new(struct parts *p, const struct services_rules *rules)
{
	struct services *s = xcalloc(1, sizeof(*s));

	s->p = p;
	s->r = *rules;
	s->shares = share_index_new();
	return s;
}

struct services *services_free(struct services *s)
{
	if (!s)
		return NULL;
	share_index_free(s->shares);
	table_for_each (&s->p->records, e)
		record_free(e->value);
	table_fini(&s->p->records);
	free(s);
	return NULL;
}
