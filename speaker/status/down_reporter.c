/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/down_reporter.h"

#include <sys/param.h>

#include "metallb/down_report.h"
#include "metallb/json.h"
#include "metallb/strs.h"
#include "metallb/xalloc.h"
#include "speaker/net/timers.h"

/*
 * Nodes that fail together sent their last heartbeats up to one interval apart. This long after the
 * first of them is Down, all speakers suspect the others, and can count them. The
 * delay also leaves time for a reply to the TCP probes.
 */
#define REPORT_DELAY(timeout)                                                                      \
	(HEARTBEAT_INTERVAL(timeout) + SUSPECT_AFTER(timeout) + POLL_INTERVAL(timeout) - (timeout))

/* One uninterrupted period in which a peer is Down. */
struct outage {
	usec_t since;  /* monotonic */
	char time[40]; /* `since` on the wall clock, or "" if the outage is not reported */
	struct ip addr;
	bool probed;
};

struct down_reporter {
	const struct health *health;
	const struct cache *cache;
	const char *ns;
	struct table outages; /* node name -> struct outage */
	char *report;         /* "" if no node is reported */
	usec_t delay, publish_at;
};

/*
 * Reports whether the silent IP belongs to the peer's speaker pod. Anyone with the gossip key can
 * announce another IP for a peer.
 */
static bool is_pod_ip(const struct cache *cache, const struct health_node *peer)
{
	const struct pod *pod;
	char ip[IP_STR_MAX];

	ip_format(&peer->addr, ip);
	for (size_t pos = 0; (pod = kube_store_next(cache_store(cache, API_POD), &pos, NULL));)
		if (strcmp(pod->node_name, peer->name) == 0 && strs_contains(&pod->pod_ips, ip))
			return true;
	return false;
}

/*
 * Evaluates a peer once per outage. Only a speaker that fell silent while it was ready, or while
 * its node was stopping, is evidence of a dead node: where ICMP is blocked, a peer is also Down
 * while its pod is replaced, and if its ports have never been open.
 */
static const struct outage *outage_of(struct down_reporter *r, const struct health_node *peer,
				      usec_t wall_offset)
{
	struct outage *o = table_ensure(&r->outages, peer->name, sizeof(*o));

	if (o->since == peer->since)
		return o;
	*o = (struct outage){.since = peer->since, .addr = peer->addr};
	if ((peer->status.phase == PHASE_READY || peer->status.flags & FLAG_NODE_STOPPING) &&
	    is_pod_ip(r->cache, peer))
		clock_format_rfc3339_micro(peer->since + wall_offset, o->time);
	return o;
}

/*
 * With too many silent peers, the network or this node is the likelier cause. A vote shows that a
 * peer is silent before this node's own poll does.
 */
static bool has_too_many_silent_peers(const struct health *h)
{
	const struct health_node *peer;
	size_t n = 0;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (peer->state == NODE_DOWN || peer->state == NODE_SUSPECT ||
		    (node_is_active(peer->state) && health_count(h, RECORD_VOTE, peer->name) > 0))
			n++;
	return n > down_nodes_max(health_peer_count(h) + 1);
}

bool down_reporter_update(struct down_reporter *r, usec_t now, usec_t wall)
{
	_cleanup_(json_putp) json_object *nodes = json_new("{}");
	_cleanup_(buf_fini) struct buf text = {0};
	const struct health_node *peer;
	usec_t publish_at = now + r->delay;

	if (health_state_count(r->health, NODE_DOWN) == 0)
		table_fini(&r->outages);
	/* A node's reporters are its predecessors in the heartbeat ring. */
	for (size_t pos = 0;
	     pos < DOWN_REPORTERS_MAX && (peer = health_next_peer(r->health, &pos));) {
		const char *time =
			peer->state == NODE_DOWN ? outage_of(r, peer, wall - now)->time : "";

		if (!*time)
			continue;
		json_set(nodes, "{%s:%s}", peer->name, time);
		/* Other controllers act irreversibly on a mark, so a pause must cause none. */
		publish_at = MAX(publish_at, node_paused_until(peer));
	}
	if (json_object_object_length(nodes) > 0 && !has_too_many_silent_peers(r->health))
		json_write(&text, "%p", json_object_get(nodes));
	if (strcmp(buf_str(&text), r->report) == 0)
		return false;
	free(r->report);
	r->report = xstrdup(buf_str(&text));
	r->publish_at = publish_at;
	return true;
}

bool down_reporter_next_probe(struct down_reporter *r, struct ip *out)
{
	table_for_each (&r->outages, e) {
		struct outage *o = e->value;

		if (*o->time && !o->probed) {
			o->probed = true;
			*out = o->addr;
			return true;
		}
	}
	return false;
}

void down_reporter_veto(struct down_reporter *r, const struct ip *ip)
{
	table_for_each (&r->outages, e) {
		struct outage *o = e->value;

		if (ip_eq(&o->addr, ip))
			o->time[0] = '\0';
	}
}

static void next(void *user, const char *key, usec_t now, struct write_request *request)
{
	const struct down_reporter *r = user;
	const struct api_object *state = cache_find(r->cache, API_CONFIGURATIONSTATE, r->ns, key);
	const char *published =
		state ? labels_get(&state->meta.annotations, DOWN_REPORT_ANNOTATION) : NULL;

	if (!state || str_eq(published, r->report))
		return;
	/* Votes arrive and disappear without a change of any node's state, so poll them. */
	if (*r->report && (now < r->publish_at || has_too_many_silent_peers(r->health))) {
		request->requeue_at = now < r->publish_at ? r->publish_at : now + r->delay;
		return;
	}
	request->verb = WRITER_MERGE_PATCH;
	request->ref = (struct kube_ref){&kube_configurationstates, r->ns, key, NULL};
	json_write(&request->body, "{'metadata':{'annotations':{%s:%s}}}", DOWN_REPORT_ANNOTATION,
		   *r->report ? r->report : NULL);
}

static const char *version(void *user, const char *key)
{
	const struct down_reporter *r = user;
	const struct api_object *state = cache_find(r->cache, API_CONFIGURATIONSTATE, r->ns, key);

	return state ? state->meta.resource_version : "";
}

struct writer_spec down_reporter_writer_spec(struct down_reporter *r)
{
	return (struct writer_spec){
		.failure_message = "failed to report the nodes that are down",
		.next = next,
		.version = version,
		.user = r,
	};
}

struct down_reporter *down_reporter_new(const struct health *health, const struct cache *cache,
					const char *ns, usec_t timeout)
{
	struct down_reporter *r = xcalloc(1, sizeof(*r));

	*r = (struct down_reporter){
		.health = health, .cache = cache, .ns = ns, .report = xstrdup("")};
	r->delay = REPORT_DELAY(timeout);
	return r;
}

struct down_reporter *down_reporter_free(struct down_reporter *r)
{
	if (!r)
		return NULL;
	table_fini(&r->outages);
	free(r->report);
	free(r);
	return NULL;
}
