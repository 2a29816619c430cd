#include "speaker/plan/uplink.h"

#include <string.h>

#include "metallb/xalloc.h"

struct uplink {
	const struct plan_context *p;
	struct responder_gateway gateways[UPLINK_GATEWAYS_MAX];
	size_t n_gateways;
	char *down_message; /* See uplink_down_message(). */
};

/* Formats the gateway IPs of an interface. The caller frees the result. */
static char *gateways_text(const struct uplink *u, unsigned ifindex)
{
	struct buf text = {0};

	for (size_t i = 0; i < u->n_gateways; i++) {
		char ip[IP_STR_MAX];

		if (u->gateways[i].ifindex == ifindex)
			buf_printf(&text, "%s%s", text.len ? " and " : "",
				   ip_format(&u->gateways[i].ip, ip));
	}
	return buf_steal(&text);
}

static void state_report(struct uplink *u, const struct responder_link *link,
			 enum responder_uplink state)
{
	_cleanup_free_ char *gateways = gateways_text(u, link->ifindex);

	if (state == RESPONDER_UPLINK_DEAD) {
		outbox_log(u->p->outbox, LOG_WARN, "layer2: gateway is unreachable", "interface",
			   link->name, "gateway", gateways, NULL);
		free(u->down_message);
		u->down_message = xasprintf(
			"node \"%s\" released the VIP: gateway %s on interface %s is unreachable",
			u->p->opt->node_name, gateways, link->name);
	} else if (state == RESPONDER_UPLINK_ALIVE) {
		outbox_log(u->p->outbox, LOG_INFO, "layer2: gateway is reachable", "interface",
			   link->name, "gateway", gateways, NULL);
	}
}

bool uplink_update(struct uplink *u)
{
	struct responder_link link;
	bool changed = false, dead = false;

	for (size_t pos = 0; links_usable_next(u->p->links, &pos, &link);) {
		enum responder_uplink state = responder_uplink(u->p->responder, link.ifindex);

		dead |= state == RESPONDER_UPLINK_DEAD;
		if (!links_set_uplink(u->p->links, link.ifindex, state))
			continue;
		state_report(u, &link, state);
		changed = true;
	}
	if (!dead) {
		free(u->down_message);
		u->down_message = NULL;
	}
	return changed;
}

void uplink_set_gateways(struct uplink *u, const struct responder_gateway *gateways, size_t n,
			 usec_t now)
{
	u->n_gateways = n < UPLINK_GATEWAYS_MAX ? n : UPLINK_GATEWAYS_MAX;
	memcpy(u->gateways, gateways, u->n_gateways * sizeof(*gateways));
	responder_set_gateways(u->p->responder, u->gateways, u->n_gateways, now);
}

const char *uplink_down_message(const struct uplink *u)
{
	return u->down_message;
}

struct uplink *uplink_new(const struct plan_context *p)
{
	struct uplink *u = xcalloc(1, sizeof(*u));

	u->p = p;
	return u;
}

struct uplink *uplink_free(struct uplink *u)
{
	if (!u)
		return NULL;
	free(u->down_message);
	free(u);
	return NULL;
}
