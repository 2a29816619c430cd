#include "speaker/plan/holders.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/plan/claim.h"
#include "speaker/plan/record.h"

#define ELECT_AGAIN     "metallb.io/elect-again"
#define LOOK_EACH       (100 * USEC_PER_MSEC)
#define ASK_FIRST       (300 * USEC_PER_MSEC)
#define ASK_EACH        (10 * USEC_PER_SEC)
#define DENIED_FOR      (1 * USEC_PER_SEC) /* a speaker that has just started has not decided yet */
#define SHOWN_AFTER     (2 * USEC_PER_SEC)
#define CONTESTED_RETRY (1 * USEC_PER_SEC)
#define NEWS_WITHIN     (500 * USEC_PER_MSEC) /* of a node that has only just taken over */

struct holder {
	struct ip ip;
	char *node;    /* NULL: not known, or none */
	char *rival;   /* has a better claim, if it may have the address at all */
	usec_t since;  /* it has the address, as far as known */
	uint32_t turn; /* in s: when it was last elected on request */
	char *service; /* one of those with the address */
	size_t n;      /* of these */
	bool settled;  /* what is shown has been looked at since */
	bool guarded;  /* this node would have it, but for the one that keeps it */
	bool given;    /* it had it before, and the other has not said yet that it has it now */
	bool stood_in; /* by this node, as no speaker runs on the one that has it */
	usec_t ask_at; /* with one of these */
	usec_t denied; /* since then it says that it does not have it; 0: it has not said so */
	usec_t silent; /* since then it does not answer at all; 0: it does, or was not asked */
	bool shown;    /* a status object has said since that it has the address */
	char *other;   /* has it, too, and should give it up: to be asked again at ask_at */
};

struct holders {
	const struct parts *p;
	const struct statuses *statuses;
	struct table ips; /* struct ip -> struct holder */
	bool on;
	usec_t sure_at; /* before, another node may have taken over that nothing is shown of yet */
	usec_t due;
};

static struct holder *holder_find(const struct holders *h, const struct ip *ip)
{
	return table_find_n(&h->ips, ip, sizeof(*ip));
}

static bool is_own(const struct holders *h, const char *node)
{
	return node && strcmp(node, h->p->opt->node_name) == 0;
}

static bool names(const struct strs *list, const char *name)
{
	for (size_t i = 0; i < list->n; i++)
		if (strcmp(list->items[i], name) == 0)
			return true;
	return false;
}

bool holders_set_on(struct holders *h, bool on)
{
	bool changed = h->on != on;

	h->on = on;
	return changed;
}

/* ---- what is decided ---- */

/* Two objects: another node has taken over while this one was away. */
static struct strs shown_nodes(const struct holders *h, const char *key, struct arena *a)
{
	struct strs all = statuses_l2_nodes(h->statuses, key, a);
	const char **others = arena_calloc(a, all.n, sizeof(*others));
	size_t n = 0;

	for (size_t i = 0; i < all.n; i++)
		if (!is_own(h, all.items[i]))
			others[n++] = all.items[i];
	return n > 0 ? (struct strs){others, n} : all;
}

static struct strs one_name(const char *name, struct arena *a)
{
	const char **list = arena_alloc(a, sizeof(*list));

	*list = arena_strdup(a, name);
	return (struct strs){list, 1};
}

/*
 * Another node is shown to have it, for so long that the status objects would say so if it were the
 * one that this node thinks of. NULL: no.
 */
static const char *shown_instead(const struct holders *h, const struct holder *holder, usec_t now,
				 struct arena *a)
{
	struct strs shown;

	if (!holder->node || is_own(h, holder->node) || now - holder->since < SHOWN_AFTER)
		return NULL;
	shown = shown_nodes(h, holder->service, a);
	return shown.n == 1 && !is_own(h, shown.items[0]) &&
			       strcmp(shown.items[0], holder->node) != 0
		       ? shown.items[0]
		       : NULL;
}

/* When the user wants the address to go to the best node once more, in s; 0: never. */
static uint32_t turn_of(const struct service *svc)
{
	const char *text = labels_get(&svc->obj.meta.annotations, ELECT_AGAIN);
	usec_t at;

	return text && clock_parse_rfc3339(text, &at) && at > 0 ? (uint32_t)(at / USEC_PER_SEC) : 0;
}

/* All addresses of the Service are at one node: who gives one up gives up the others, too. */
static void give_up(const struct holders *h, struct strs *kept, size_t n, const char *rival,
		    struct arena *a)
{
	for (size_t i = 0; i < n; i++)
		if (kept[i].n == 1 && is_own(h, kept[i].items[0]))
			kept[i] = one_name(rival, a);
}

const struct strs *holders_of(struct holders *h, const char *key, const struct service *svc,
			      bool apart, usec_t now, struct arena *a)
{
	struct strs *kept = arena_calloc(a, svc->ingress.n, sizeof(*kept));
	const char *rival = NULL;

	if (!h->on)
		return NULL;
	for (size_t i = 0; i < svc->ingress.n; i++) {
		struct ip ip;
		const struct holder *holder =
			ip_parse(svc->ingress.items[i], &ip) ? holder_find(h, &ip) : NULL;

		const char *instead = !holder         ? NULL
				      : holder->rival ? holder->rival
						      : shown_instead(h, holder, now, a);

		if (holder && holder->node && turn_of(svc) <= holder->turn)
			kept[i] = one_name(instead ? instead : holder->node, a);
		else if ((!holder || !holder->node) && now - NEWS_WITHIN < h->sure_at)
			kept[i] = shown_nodes(h, key, a);
		if (holder && holder->rival && !rival)
			rival = holder->rival;
	}
	if (rival && !apart)
		give_up(h, kept, svc->ingress.n, rival, a);
	return kept;
}

static void name_set(char **name, const char *to)
{
	char *old = *name;

	*name = to ? xstrdup(to) : NULL;
	free(old);
}

static void node_set(struct holder *holder, const char *node, usec_t now)
{
	if (node && holder->node && strcmp(node, holder->node) == 0)
		return;
	name_set(&holder->node, node);
	name_set(&holder->other, NULL);
	holder->since = now;
	holder->denied = holder->silent = 0;
	holder->shown = false;
	holder->ask_at = now + ASK_FIRST;
	holder->settled = false;
}

static void service_add(struct holders *h, const char *key, const struct ip *ip, uint32_t turn)
{
	struct holder *holder = holder_find(h, ip);

	if (!holder) {
		holder = xcalloc(1, sizeof(*holder));
		holder->ip = *ip;
		table_set_n(&h->ips, ip, sizeof(*ip), holder);
	}
	holder->n++;
	holder->turn = turn > holder->turn ? turn : holder->turn;
	free(holder->service);
	holder->service = xstrdup(key);
}

static void holder_free(struct holder *holder)
{
	free(holder->node);
	free(holder->rival);
	free(holder->other);
	free(holder->service);
	free(holder);
}

static void service_drop(struct holders *h, const struct ip *ip)
{
	struct holder *holder = holder_find(h, ip);

	if (--holder->n > 0)
		return;
	table_del_n(&h->ips, ip, sizeof(*ip));
	holder_free(holder);
}

static void services_touch(struct holders *h, const struct holder *holder)
{
	if (holder->n == 1) {
		kube_queue_add(h->p->services, holder->service);
		return;
	}
	table_for_each (&h->p->records, e) {
		size_t i;

		if (record_find_ip(&((const struct record *)e->value)->d, &holder->ip, &i))
			kube_queue_add(h->p->services, e->key);
	}
}

static void look_by(struct holders *h, usec_t when)
{
	if (when < h->due)
		h->due = when;
}

/*
 * Enqueues the Services that share an IP whose owner changed. If this Service only insists on its
 * previous node, the sharers may have no node in common and would enqueue each other in a busy
 * loop.
 */
static void sharers_enqueue(struct holders *h, const struct announce_decision *old,
			    const struct announce_l2_ip *ip, usec_t now)
{
	size_t i;
	bool contested = record_find_ip(old, &ip->ip, &i) && i < old->l2.n_ips &&
			 old->l2.ips[i].winner && strcmp(old->l2.ips[i].winner, ip->winner) == 0;

	if (!contested) {
		services_touch(h, holder_find(h, &ip->ip));
		return;
	}
	table_for_each (&h->p->records, e)
		if (record_find_ip(&((const struct record *)e->value)->d, &ip->ip, &i))
			kube_queue_add_after(h->p->services, e->key, now + CONTESTED_RETRY);
}

static void ip_decided(struct holders *h, const struct announce_decision *old,
		       const struct announce_l2_ip *ip, usec_t now)
{
	struct holder *holder = holder_find(h, &ip->ip);

	bool moves = ip->winner && holder->node && strcmp(ip->winner, holder->node) != 0;

	name_set(&holder->rival, NULL);
	if (moves)
		holder->given = is_own(h, holder->node);
	if (ip->winner || holder->n == 1)
		node_set(holder, ip->winner, now);
	if (moves && holder->n > 1)
		sharers_enqueue(h, old, ip, now);
	holder->guarded =
		ip->best && is_own(h, ip->best) && !is_own(h, ip->winner) && !ip->stand_in;
	holder->stood_in = is_own(h, ip->stand_in);
	if (holder->guarded || holder->given || holder->stood_in || !holder->settled)
		look_by(h, now + LOOK_EACH);
}

/* Not to be answered for yet. */
static void hold_back(struct announce_l2_ip *ip)
{
	*ip = (struct announce_l2_ip){
		.ip = ip->ip,
		.reason = ANNOUNCE_NOT_OWNER,
		.detail = ANNOUNCE_DETAIL_NO_CANDIDATES,
		.refuse_conflict = ip->refuse_conflict,
		.shares = ip->shares,
		.n_shares = ip->n_shares,
	};
}

usec_t holders_doubt(const struct holders *h, const struct strs *kept, struct announce_decision *d,
		     usec_t now, struct arena *a)
{
	struct announce_l2_ip *ips;
	bool any = false;

	if (!kept || now >= h->sure_at || d->l2.n_ips == 0)
		return USEC_NEVER;
	ips = arena_memdup(a, d->l2.ips, d->l2.n_ips * sizeof(*ips));
	for (size_t i = 0; i < d->l2.n_ips; i++) {
		if (kept[i].n > 0 || !is_own(h, ips[i].winner))
			continue;
		hold_back(&ips[i]);
		any = true;
	}
	d->l2.ips = ips;
	d->l2.reason = announce_l2_sum(&d->l2);
	return any ? h->sure_at : USEC_NEVER;
}

void holders_started(struct holders *h, usec_t now)
{
	h->sure_at = now + NEWS_WITHIN;
	table_for_each (&h->p->records, e) {
		const struct announce_l2 *l2 = &((const struct record *)e->value)->d.l2;

		for (size_t i = 0; h->on && i < l2->n_ips; i++)
			if (!l2->ips[i].winner)
				kube_queue_add_after(h->p->services, e->key, h->sure_at);
	}
}

void holders_decided(struct holders *h, const char *key, const struct announce_decision *old,
		     const struct announce_decision *d, const struct service *svc, usec_t now)
{
	for (size_t i = 0; d && i < d->n_ips; i++)
		service_add(h, key, &d->ips[i], turn_of(svc));
	for (size_t i = 0; old && i < old->n_ips; i++)
		service_drop(h, &old->ips[i]);
	for (size_t i = 0; d && i < d->n_ips; i++)
		ip_decided(h, old,
			   i < d->l2.n_ips ? &d->l2.ips[i] : &(struct announce_l2_ip){d->ips[i]},
			   now);
}

/* ---- claims ---- */

uint64_t holders_claim(const struct holders *h, const struct ip *ip, usec_t now)
{
	const struct holder *holder = holder_find(h, ip);
	_cleanup_(arena_freep) struct arena *a = NULL;
	struct strs shown;

	if (!responder_keeps_ip(h->p->responder, ip))
		return 0;
	if (!holder || !is_own(h, holder->node))
		return claim_make(0, false, 0);
	a = arena_new();
	shown = statuses_l2_nodes(h->statuses, holder->service, a);
	return claim_make(holder->turn, names(&shown, h->p->opt->node_name), now - holder->since);
}

static bool ask(struct holders *h, const struct holder *holder, const char *node, usec_t now)
{
	struct ip own, other;

	return members_ask(h->p->members, node, &holder->ip, &own, &other, now);
}

/* All addresses of a Service are decided by its first one, so that they stay together. */
static const struct ip *key_of(const struct holders *h, const struct holder *holder)
{
	const struct record *r = table_find(&h->p->records, holder->service);

	return r && r->d.n_ips > 0 ? &r->d.ips[0] : &holder->ip;
}

/* The other one has it, too, or had it until now. */
static void contest(struct holders *h, struct holder *holder, const struct members_answer *answer,
		    bool heard)
{
	usec_t now = answer->now;
	struct claimant own = {h->p->opt->node_name, holders_claim(h, &holder->ip, now)};
	struct claimant other = {answer->node, answer->claim};
	char text[IP_STR_MAX];

	if (own.claim == 0)
		return;
	if (other.claim == 0) {
		if (heard || holder->other) /* neighbours may have believed it */
			responder_burst(h->p->responder, &holder->ip, now);
		name_set(&holder->other, NULL);
	} else if (claim_is_better(&own, &other, key_of(h, holder))) {
		news_log_limited(h->p->news, LOG_INFO,
				 "layer2: another node has the address, too, and keeps it", "ip",
				 ip_format(&holder->ip, text), "node", other.node, NULL);
		name_set(&holder->rival, other.node);
		services_touch(h, holder);
	} else { /* it finds the same, or will when it has heard the news */
		name_set(&holder->other, other.node);
		holder->ask_at = now + LOOK_EACH;
		look_by(h, holder->ask_at);
	}
}

/*
 * The node has none of these addresses of the Service. They are forgotten together: since all are
 * at one node, one that is still believed to be there would take the others along again.
 */
static void node_forget(struct holders *h, const struct holder *lost, usec_t now)
{
	const struct record *r = table_find(&h->p->records, lost->service);
	_cleanup_free_ char *node = xstrdup(lost->node);

	for (size_t i = 0; r && i < r->d.n_ips; i++) {
		struct holder *holder = holder_find(h, &r->d.ips[i]);

		if ((holder->denied || holder->silent) && strcmp(holder->node, node) == 0)
			node_set(holder, NULL, now);
	}
	services_touch(h, lost);
}

/* The node that is believed to have the address. */
static void holder_answered(struct holders *h, struct holder *holder, uint64_t claim, usec_t now)
{
	holder->silent = 0;
	if (claim) {
		holder->given = false;
		holder->denied = 0;
		holder->ask_at = now + ASK_EACH;
		return;
	}
	if (holder->denied == 0)
		holder->denied = now;
	holder->ask_at = now + ASK_FIRST;
	look_by(h, holder->ask_at);
	if (holder->guarded && now - holder->denied >= DENIED_FOR)
		node_forget(h, holder, now);
}

void holders_answered(struct holders *h, const struct members_answer *answer, bool heard)
{
	struct holder *holder = holder_find(h, &answer->ip);

	if (!h->on || !holder || !holder->node)
		return;
	if (strcmp(holder->node, answer->node) == 0)
		holder_answered(h, holder, answer->claim, answer->now);
	else if (is_own(h, holder->node))
		contest(h, holder, answer, heard);
	else if (holder->stood_in && answer->claim) { /* it can speak for itself */
		node_set(holder, answer->node, answer->now);
		services_touch(h, holder);
	}
}

void holders_asked(struct holders *h, const char *node, const struct ip *ip, bool has, usec_t now)
{
	struct holder *holder = holder_find(h, ip);

	if (!h->on || !holder || !holder->node)
		return;
	if (has && is_own(h, holder->node))
		ask(h, holder, node, now);
	else if (!has && holder->guarded && strcmp(holder->node, node) == 0 &&
		 holder->ask_at > now + ASK_FIRST) {
		holder->ask_at = now;
		look_by(h, now);
	}
}

/* ---- what is shown ---- */

void holders_shown(struct holders *h, const char *key, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	const struct record *r = table_find(&h->p->records, key);
	struct strs shown = shown_nodes(h, key, a);

	for (size_t i = 0; h->on && r && i < r->d.l2.n_ips; i++) {
		struct holder *holder = holder_find(h, &r->d.l2.ips[i].ip);

		if (!holder->node || names(&shown, holder->node))
			continue;
		if (is_own(h, holder->node)) {
			for (size_t j = 0; j < shown.n; j++)
				ask(h, holder, shown.items[j], now);
		} else if (shown.n == 1 && !is_own(h, shown.items[0])) {
			node_set(holder, shown.items[0], now);
			services_touch(h, holder);
		}
	}
}

void holders_heard(struct holders *h, const char *node, const struct ip *ip, usec_t now)
{
	const struct holder *holder = holder_find(h, ip);

	if (h->on && holder && holder->stood_in && holder->node && strcmp(holder->node, node) != 0)
		ask(h, holder, node, now);
}

void holders_nodes_changed(struct holders *h, usec_t now)
{
	if (h->on)
		table_for_each (&h->ips, e) {
			struct holder *holder = e->value;

			if (holder->guarded && holder->ask_at > now + ASK_FIRST)
				holder->ask_at = now + ASK_FIRST;
		}
	look_by(h, now + ASK_FIRST);
}

/* ---- time ---- */

static void settle(struct holders *h, struct holder *holder, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = NULL;

	if (holder->settled || now - holder->since < SHOWN_AFTER)
		return;
	a = arena_new();
	holder->settled = true;
	if (shown_instead(h, holder, now, a))
		services_touch(h, holder);
}

/* Whom to ask now; NULL: nobody, ever. */
static const char *to_be_asked(const struct holder *holder)
{
	return holder->other                      ? holder->other
	       : holder->guarded || holder->given ? holder->node
						  : NULL;
}

/*
 * Behind a cut link another node may have taken over from one that has lost its speaker only since:
 * it finds that one dead, and this node does not.
 */
static void takers_ask(struct holders *h, struct holder *holder, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct strs shown = shown_nodes(h, holder->service, a);

	for (size_t i = 0; i < shown.n; i++)
		if (!holder->node || strcmp(shown.items[i], holder->node) != 0)
			ask(h, holder, shown.items[i], now);
	holder->ask_at = now + ASK_FIRST;
}

/*
 * It cannot be asked since a port is closed, and the object that said that it has the address is
 * gone.
 */
static bool has_vanished(const struct holders *h, struct holder *holder, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = NULL;
	struct strs shown;

	if (!holder->guarded || !holder->silent || now - holder->silent < DENIED_FOR)
		return false;
	a = arena_new();
	shown = statuses_l2_nodes(h->statuses, holder->service, a);
	if (!names(&shown, holder->node))
		return holder->shown;
	holder->shown = true;
	return false;
}

static void holder_ask(struct holders *h, struct holder *holder, const char *node, usec_t now)
{
	if (!holder->silent && !holder->other)
		holder->silent = now;
	holder->ask_at =
		now + (ask(h, holder, node, now) && !holder->other ? ASK_FIRST : LOOK_EACH);
}

/* When to look again. */
static usec_t holder_look(struct holders *h, struct holder *holder, usec_t now)
{
	const char *node = to_be_asked(holder);
	usec_t due;

	settle(h, holder, now);
	due = holder->settled ? USEC_NEVER : holder->since + SHOWN_AFTER;
	if (!node && !holder->stood_in)
		return due;
	if (holder->ask_at <= now && holder->stood_in)
		takers_ask(h, holder, now);
	else if (holder->ask_at <= now && has_vanished(h, holder, now))
		node_forget(h, holder, now);
	else if (holder->ask_at <= now)
		holder_ask(h, holder, node, now);
	return holder->ask_at < due ? holder->ask_at : due;
}

void holders_tick(struct holders *h, usec_t now)
{
	usec_t first = USEC_NEVER;

	if (now < h->due)
		return;
	if (h->on)
		table_for_each (&h->ips, e) {
			usec_t due = holder_look(h, e->value, now);

			first = due < first ? due : first;
		}
	/* not for each of thousands of addresses alone */
	h->due = first < now + LOOK_EACH ? now + LOOK_EACH : first;
}

usec_t holders_deadline(const struct holders *h)
{
	return h->due;
}

/* ---- life ---- */

struct holders *holders_new(const struct parts *p, const struct statuses *statuses)
{
	struct holders *h = xcalloc(1, sizeof(*h));

	h->p = p;
	h->statuses = statuses;
	h->due = h->sure_at = USEC_NEVER;
	table_init(&h->ips);
	return h;
}

struct holders *holders_free(struct holders *h)
{
	if (!h)
		return NULL;
	table_for_each (&h->ips, e)
		holder_free(e->value);
	table_fini(&h->ips);
	free(h);
	return NULL;
}
