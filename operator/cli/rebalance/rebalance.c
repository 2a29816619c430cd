/*
 * `kubectl metallb rebalance`: rebalances layer 2 VIPs. Speakers do not preempt, so one node may
 * own most VIPs after a rolling reboot. This command annotates the Services of overloaded nodes one
 * at a time, which makes the speakers re-elect the owner.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/announce.h"
#include "metallb/world.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/request.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/rebalance/balance.h"

#define MOVE_TIME (5 * USEC_PER_SEC)
#define LOOK_US   200000

struct evening {
	struct calls calls;
	const char *ns;
	struct arena *arena;
	struct strs nodes;
	struct held *held;
	size_t n;
	size_t n_moved;
};

static const char *label_of(struct json_object *obj, const char *label)
{
	return kube_json_str(json_at(obj, "metadata", "labels"), label);
}

/* A node name that is too long for the label is in the annotation with the same key. */
static const char *node_of(struct json_object *status)
{
	struct json_object *meta = kube_json_get(status, "metadata");
	const char *full = kube_json_str(kube_json_get(meta, "annotations"), WORLD_LABEL_NODE);

	return *full ? full : label_of(status, WORLD_LABEL_NODE);
}

static bool has_speaker(struct json_object *pods, const char *node)
{
	struct json_object *each;

	for (size_t i = 0; (each = doctor_item(pods, i)); i++)
		if (json_is(kube_json_get(each, "spec"), "nodeName", node))
			return true;
	return false;
}

/* Finds the nodes that can own VIPs: they have a speaker pod and no exclusion label. */
static bool nodes_read(struct evening *e)
{
	static const struct kube_list_options speakers = {.label_selector = "component=speaker"},
					      not_excluded = {.label_selector =
								      "!" ANNOUNCE_EXCLUDE_LABEL};
	struct json_object *pods, *each;
	const char **names;
	size_t n = 0;
	bool ok = calls_list(&e->calls, &kube_pods, e->ns, &speakers);

	pods = json_object_get(e->calls.body);
	ok = ok && calls_list(&e->calls, &kube_nodes, NULL, &not_excluded);
	while (ok && doctor_item(e->calls.body, n))
		n++;
	names = arena_calloc(e->arena, n, sizeof(*names));
	for (size_t i = 0; i < n; i++) {
		each = doctor_item(e->calls.body, i);
		if (has_speaker(pods, kube_meta_str(each, "name")))
			names[e->nodes.n++] = arena_strdup(e->arena, kube_meta_str(each, "name"));
	}
	e->nodes.items = names;
	json_object_put(pods);
	return ok;
}

static struct json_object *service_find(struct json_object *services, const struct held *h)
{
	struct json_object *each;

	for (size_t i = 0; (each = doctor_item(services, i)); i++)
		if (strcmp(kube_meta_str(each, "namespace"), h->ns) == 0 &&
		    strcmp(kube_meta_str(each, "name"), h->name) == 0)
			return each;
	return NULL;
}

static void addresses_read(struct evening *e, struct json_object *service, struct held *h)
{
	struct json_object *status = kube_json_get(service, "status");
	struct json_object *list = json_at(status, "loadBalancer", "ingress");
	size_t n = doctor_count(list);
	struct ip *ips = arena_calloc(e->arena, n, sizeof(*ips));

	for (size_t i = 0; i < n; i++)
		h->n += ip_parse(kube_json_str(doctor_item(list, i), "ip"), &ips[h->n]);
	h->ips = ips;
}

static bool held_read(struct evening *e)
{
	struct json_object *services, *each;
	size_t n = 0;

	if (!calls_list(&e->calls, &kube_services, NULL, NULL))
		return false;
	services = json_object_get(e->calls.body);
	if (!calls_list(&e->calls, &kube_servicel2statuses, e->ns, NULL)) {
		json_object_put(services);
		return false;
	}
	while (doctor_item(e->calls.body, n))
		n++;
	e->held = arena_calloc(e->arena, n, sizeof(*e->held));
	for (size_t i = 0; (each = doctor_item(e->calls.body, i)); i++) {
		struct held h = {
			.ns = arena_strdup(e->arena, label_of(each, WORLD_LABEL_NAMESPACE)),
			.name = arena_strdup(e->arena, label_of(each, WORLD_LABEL_SERVICE)),
			.node = arena_strdup(e->arena, node_of(each)),
		};

		addresses_read(e, service_find(services, &h), &h);
		if (h.n > 0)
			e->held[e->n++] = h;
	}
	json_object_put(services);
	return true;
}

/* Returns the Service's current owner, or "" if there is none or the request fails. */
static const char *node_now(struct evening *e, const struct held *h)
{
	_cleanup_free_ char *selector =
		xasprintf(WORLD_LABEL_NAMESPACE "=%s," WORLD_LABEL_SERVICE "=%s", h->ns, h->name);
	struct kube_list_options options = {.label_selector = selector};

	if (!calls_list(&e->calls, &kube_servicel2statuses, e->ns, &options) ||
	    !doctor_item(e->calls.body, 0))
		return "";
	return arena_strdup(e->arena, node_of(doctor_item(e->calls.body, 0)));
}

static bool elect_again(struct evening *e, struct held *h)
{
	usec_t end = clock_now() + MOVE_TIME;
	const char *now = h->node;
	char time[32];
	_cleanup_free_ char *body =
		xasprintf("{\"metadata\":{\"annotations\":{\"metallb.io/re-elect\":\"%s\"}}}",
			  clock_format_rfc3339(clock_wall(), time));

	h->tried = true;
	if (!calls_patch(&e->calls, &kube_services, h->ns, h->name, body))
		return false;
	while ((!*now || strcmp(now, h->node) == 0) && clock_now() < end) {
		usleep(LOOK_US);
		now = node_now(e, h);
	}
	if (!*now || strcmp(now, h->node) == 0)
		return true;
	terminal_printf(stdout, "%s/%s: %s -> %s\n", h->ns, h->name, h->node, now);
	h->node = now;
	e->n_moved++;
	return true;
}

int cli_even_out(const struct cli_options *opt)
{
	struct evening e = {.ns = opt->ns, .arena = arena_new()};
	bool ok = calls_begin(&e.calls, opt) && nodes_read(&e) && held_read(&e);

	for (struct held *next; ok && (next = evenness_next(e.held, e.n, &e.nodes));)
		ok = elect_again(&e, next);
	if (ok)
		terminal_printf(stdout, "%zu Service%s moved\n", e.n_moved,
				e.n_moved == 1 ? "" : "s");
	else
		terminal_fail(e.calls.err.msg);
	calls_end(&e.calls);
	arena_free(e.arena);
	return ok ? 0 : 2;
}
