/*
 * `kubectl metallb rebalance`: rebalances layer 2 VIPs. Speakers do not preempt, so one node may
 * own most VIPs after a rolling reboot. This command annotates the Services of overloaded nodes one
 * at a time, which makes the speakers re-elect the owner.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/announce.h"
#include "metallb/cache.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/request.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/rebalance/balance.h"

#define MOVE_TIMEOUT     (5 * USEC_PER_SEC)
#define POLL_INTERVAL_US 200000

struct rebalance {
	struct api_session api_session;
	const char *ns;
	struct arena *arena;
	struct strs nodes;
	struct owned_service *services;
	size_t n;
	size_t n_moved;
};

static const char *label_of(struct json_object *obj, const char *label)
{
	return kube_json_str(json_at(obj, "metadata", "labels"), label);
}

/*
 * Returns the node of a ServiceL2Status. A node name that is too long for the label is in the
 * annotation with the same key.
 */
static const char *node_of(struct json_object *status)
{
	struct json_object *meta = kube_json_get(status, "metadata");
	const char *full = kube_json_str(kube_json_get(meta, "annotations"), CACHE_LABEL_NODE);

	return *full ? full : label_of(status, CACHE_LABEL_NODE);
}

static bool has_speaker(struct json_object *pods, const char *node)
{
	struct json_object *item;

	for (size_t i = 0; (item = json_item(pods, i)); i++)
		if (json_is(kube_json_get(item, "spec"), "nodeName", node))
			return true;
	return false;
}

/* Finds the nodes that can own VIPs: they have a speaker pod and no exclusion label. */
static bool read_nodes(struct rebalance *e)
{
	static const struct kube_list_options speakers = {.label_selector = "component=speaker"},
					      not_excluded = {.label_selector =
								      "!" ANNOUNCE_EXCLUDE_LABEL};
	struct json_object *pods, *item;
	const char **names;
	size_t n = 0;
	bool ok = api_session_list(&e->api_session, &kube_pods, e->ns, &speakers);

	pods = json_object_get(e->api_session.body);
	ok = ok && api_session_list(&e->api_session, &kube_nodes, NULL, &not_excluded);
	while (ok && json_item(e->api_session.body, n))
		n++;
	names = arena_calloc(e->arena, n, sizeof(*names));
	for (size_t i = 0; i < n; i++) {
		item = json_item(e->api_session.body, i);
		if (has_speaker(pods, kube_meta_str(item, "name")))
			names[e->nodes.n++] = arena_strdup(e->arena, kube_meta_str(item, "name"));
	}
	e->nodes.items = names;
	json_object_put(pods);
	return ok;
}

static struct json_object *service_find(struct json_object *services, const struct owned_service *h)
{
	struct json_object *item;

	for (size_t i = 0; (item = json_item(services, i)); i++)
		if (strcmp(kube_meta_str(item, "namespace"), h->ns) == 0 &&
		    strcmp(kube_meta_str(item, "name"), h->name) == 0)
			return item;
	return NULL;
}

static void read_vips(struct rebalance *e, struct json_object *service, struct owned_service *h)
{
	struct json_object *status = kube_json_get(service, "status");
	struct json_object *list = json_at(status, "loadBalancer", "ingress");
	size_t n = json_count(list);
	struct ip *ips = arena_calloc(e->arena, n, sizeof(*ips));

	for (size_t i = 0; i < n; i++)
		h->n += ip_parse(kube_json_str(json_item(list, i), "ip"), &ips[h->n]);
	h->ips = ips;
}

static bool read_owners(struct rebalance *e)
{
	struct json_object *services, *item;
	size_t n = 0;

	if (!api_session_list(&e->api_session, &kube_services, NULL, NULL))
		return false;
	services = json_object_get(e->api_session.body);
	if (!api_session_list(&e->api_session, &kube_servicel2statuses, e->ns, NULL)) {
		json_object_put(services);
		return false;
	}
	while (json_item(e->api_session.body, n))
		n++;
	e->services = arena_calloc(e->arena, n, sizeof(*e->services));
	for (size_t i = 0; (item = json_item(e->api_session.body, i)); i++) {
		struct owned_service h = {
			.ns = arena_strdup(e->arena, label_of(item, CACHE_LABEL_NAMESPACE)),
			.name = arena_strdup(e->arena, label_of(item, CACHE_LABEL_SERVICE)),
			.node = arena_strdup(e->arena, node_of(item)),
		};

		read_vips(e, service_find(services, &h), &h);
		if (h.n > 0)
			e->services[e->n++] = h;
	}
	json_object_put(services);
	return true;
}

/* Returns the Service's current owner, or "" if there is none or the request fails. */
static const char *current_owner(struct rebalance *e, const struct owned_service *h)
{
	_cleanup_free_ char *selector =
		xasprintf(CACHE_LABEL_NAMESPACE "=%s," CACHE_LABEL_SERVICE "=%s", h->ns, h->name);
	struct kube_list_options options = {.label_selector = selector};

	if (!api_session_list(&e->api_session, &kube_servicel2statuses, e->ns, &options) ||
	    !json_item(e->api_session.body, 0))
		return "";
	return arena_strdup(e->arena, node_of(json_item(e->api_session.body, 0)));
}

static bool reelect(struct rebalance *e, struct owned_service *h)
{
	usec_t end = clock_now() + MOVE_TIMEOUT;
	const char *now = h->node;
	char time[32];
	_cleanup_(buf_fini) struct buf body = {0};

	json_write(&body, "{'metadata':{'annotations':{%s:%s}}}", ANNOTATION_REELECT,
		   clock_format_rfc3339(clock_wall(), time));
	h->tried = true;
	if (!api_session_patch(&e->api_session, &kube_services, h->ns, h->name, buf_str(&body)))
		return false;
	while ((!*now || strcmp(now, h->node) == 0) && clock_now() < end) {
		usleep(POLL_INTERVAL_US);
		now = current_owner(e, h);
	}
	if (!*now || strcmp(now, h->node) == 0)
		return e->api_session.ok;
	terminal_printf(stdout, "%s/%s: %s -> %s\n", h->ns, h->name, h->node, now);
	h->node = now;
	e->n_moved++;
	return true;
}

int cli_rebalance(const struct cli_options *opt)
{
	struct rebalance e = {.ns = opt->ns, .arena = arena_new()};
	bool ok = api_session_init(&e.api_session, opt) && read_nodes(&e) && read_owners(&e);

	for (struct owned_service *next; ok && (next = rebalance_next(e.services, e.n, &e.nodes));)
		ok = reelect(&e, next);
	if (ok)
		terminal_printf(stdout, "%zu Service%s moved\n", e.n_moved,
				e.n_moved == 1 ? "" : "s");
	else
		terminal_fail(e.api_session.err.msg);
	api_session_fini(&e.api_session);
	arena_free(e.arena);
	return ok ? 0 : 2;
}
