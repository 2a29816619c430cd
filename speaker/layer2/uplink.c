#include "speaker/layer2/uplink.h"

#include "metallb/xalloc.h"
#include "speaker/layer2/request.h"

#define UNICAST_TRIES 2 /* unicast requests before broadcasting, in case the MAC changed (VRRP) */

struct gateway {
	struct responder_gateway cfg;
	usec_t next_at;
	bool ever_replied, alive; /* has ever replied; is not considered dead */
	bool suspect;
	struct mac mac;      /* valid if `ever_replied` is set */
	unsigned unanswered; /* requests since the last reply */
	unsigned successes;  /* consecutive replies while suspect or dead */
};

struct uplinks {
	usec_t interval;
	const struct random_source *random;
	struct gateway *gateways;
	size_t n;
	bool changed;
};

struct uplinks *uplinks_new(usec_t timeout, const struct random_source *random)
{
	struct uplinks *u = xcalloc(1, sizeof(*u));

	u->interval = timeout / UPLINK_FALL;
	u->random = random;
	return u;
}

struct uplinks *uplinks_free(struct uplinks *u)
{
	if (!u)
		return NULL;
	free(u->gateways);
	free(u);
	return NULL;
}

static struct gateway *gateway_find(const struct uplinks *u, unsigned ifindex, const struct ip *ip)
{
	for (size_t i = 0; i < u->n; i++)
		if (u->gateways[i].cfg.ifindex == ifindex && ip_eq(&u->gateways[i].cfg.ip, ip))
			return &u->gateways[i];
	return NULL;
}

void uplinks_set(struct uplinks *u, const struct responder_gateway *gateways, size_t n, usec_t now)
{
	struct gateway *fresh = xcalloc(n + 1, sizeof(*fresh));
	size_t kept = 0;

	for (size_t i = 0; i < n; i++) {
		const struct gateway *old = gateway_find(u, gateways[i].ifindex, &gateways[i].ip);

		fresh[i] = old ? *old : (struct gateway){.next_at = now, .alive = true};
		fresh[i].cfg = gateways[i];
		kept += old != NULL;
	}
	u->changed |= kept < u->n;
	free(u->gateways);
	u->gateways = fresh;
	u->n = n;
}

void uplinks_observe(struct uplinks *u, const struct ip *ip, const struct mac *mac,
		     unsigned ifindex)
{
	struct gateway *g = u->n > 0 ? gateway_find(u, ifindex, ip) : NULL;

	if (!g || g->unanswered == 0) /* Count at most one reply per request. */
		return;
	u->changed |= !g->ever_replied;
	g->unanswered = 0;
	g->ever_replied = true;
	g->mac = *mac;
	if (!g->suspect)
		return;
	g->successes++;
	if (g->successes == UPLINK_RISE && !g->alive)
		g->alive = u->changed = true;
	/*
	 * Nodes poll at different times, so keep the gateway suspect for another UPLINK_RISE
	 * replies, until all nodes have seen the recovery.
	 */
	if (g->successes == 2 * UPLINK_RISE) {
		g->suspect = false;
		u->changed = true;
	}
}

/* Updates the gateway's state from its unanswered requests, before the next one is sent. */
static void gateway_evaluate(struct uplinks *u, struct gateway *g)
{
	if (g->unanswered > 0)
		g->successes = 0;
	if (g->ever_replied && !g->suspect && g->unanswered >= UPLINK_FALL / 2)
		g->suspect = u->changed = true;
	if (!g->ever_replied || !g->alive || g->unanswered < UPLINK_FALL)
		return;
	g->alive = false;
	u->changed = true;
}

bool uplinks_output(struct uplinks *u, const struct responder_link *links, size_t n_links,
		    usec_t now, struct l2_frame *out)
{
	for (size_t i = 0; i < u->n; i++) {
		struct gateway *g = &u->gateways[i];
		const struct responder_link *link;

		if (g->next_at > now)
			continue;
		gateway_evaluate(u, g);
		g->next_at = now + u->interval -
			     (usec_t)random_below(u->random, (uint32_t)(u->interval / 4) + 1);
		link = l2_request_link(links, n_links, g->cfg.ifindex, &g->cfg.ip);
		if (!link)
			continue;
		g->unanswered += g->unanswered < UPLINK_FALL;
		l2_request_build(link,
				 ip_is_link_local(&g->cfg.ip) && g->cfg.ip.family == IP_V6
					 ? &link->link_local
					 : &g->cfg.from,
				 &g->cfg.ip,
				 g->ever_replied && g->unanswered <= UNICAST_TRIES ? &g->mac : NULL,
				 out);
		return true;
	}
	return false;
}

usec_t uplinks_deadline(const struct uplinks *u)
{
	usec_t due = u->changed ? 0 : USEC_NEVER;

	for (size_t i = 0; i < u->n; i++)
		due = u->gateways[i].next_at < due ? u->gateways[i].next_at : due;
	return due;
}

enum responder_uplink uplinks_state(const struct uplinks *u, unsigned ifindex)
{
	enum responder_uplink state = RESPONDER_UPLINK_UNKNOWN;

	for (size_t i = 0; i < u->n; i++) {
		const struct gateway *g = &u->gateways[i];

		if (g->cfg.ifindex != ifindex || !g->ever_replied)
			continue;
		if (!g->suspect)
			return RESPONDER_UPLINK_ALIVE;
		if (state != RESPONDER_UPLINK_SUSPECT)
			state = g->alive ? RESPONDER_UPLINK_SUSPECT : RESPONDER_UPLINK_DEAD;
	}
	return state;
}

bool uplinks_take_change(struct uplinks *u)
{
	bool changed = u->changed;

	u->changed = false;
	return changed;
}
