/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/delivery/serving.h"

#include <stdio.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/net/timers.h"

enum { HTTP_OK = 200, HTTP_UNAVAILABLE = 503 };

/* A Local Service with a serving pod on this node. */
struct local_service {
	bool has_ready_pod, has_terminating_pod;
	/* The following members are valid only with a ready pod. */
	usec_t wait_end;   /* when the proxy counts as having the rules; 0 if there was no wait */
	usec_t wait_limit; /* the latest wait_end */
	usec_t wait_min;   /* the earliest wait_end unless the port replies with 200 */
	/* when the route that followed the wait was passed to BGP; 0 until then */
	usec_t route_sent_at;
	uint16_t port; /* the healthCheckNodePort, or 0 */
	/* This node's IP in the family of each VIP, because kube-proxy syncs them separately. */
	struct ip targets[2];
	size_t n_targets, n_confirmed;
};

struct serving {
	struct plan_context *ctx;
	struct table services;    /* Service key -> struct local_service */
	struct kube_queue *polls; /* the keys of the Services that may be waiting */
	/* the keys of the Services whose new route awaits serving_routes_sent() */
	struct kube_queue *unsent;
	usec_t next_poll_at; /* limits the request rate of all Services together */
};

enum serving_level serving_level_of(const struct health_node *node, const struct service *svc)
{
	char key[RECORD_MAX + 1];

	snprintf(key, sizeof(key), "%s/%s", svc->obj.meta.namespace, svc->obj.meta.name);
	struct rd value = health_record(node, RECORD_SERVING, key);
	uint8_t level = rd_u8(&value);

	return level == SERVING_DRAINING || level == SERVING_READY ? level : SERVING_NONE;
}

static void level_publish(const struct serving *serving, const char *key, enum serving_level level)
{
	uint8_t value = (uint8_t)level;

	health_publish(serving->ctx->health, RECORD_SERVING, key, &value,
		       level == SERVING_NONE ? 0 : sizeof(value));
}

/* ---- waiting for the proxy's rules ---- */

static bool is_waiting(const struct local_service *s, usec_t now)
{
	return s && s->has_ready_pod && now < s->wait_end;
}

/* Uses node IPs rather than loopback, on which kube-proxy's nftables mode does not listen. */
static void targets_find(const struct serving *serving, struct local_service *s,
			 const struct announce_decision *d)
{
	const struct node *node =
		cache_find(serving->ctx->cache, API_NODE, NULL, serving->ctx->opt->node_name);

	s->n_targets = s->n_confirmed = 0;
	for (size_t i = 0; node && i < d->n_ips && s->n_targets < ARRAY_SIZE(s->targets); i++) {
		int family = d->ips[i].family, other = family == IP_V4 ? IP_V6 : IP_V4;
		struct ip ip = strs_first_ip(&node->addresses, family);

		if (!ip.family)
			ip = strs_first_ip(&node->addresses, other);
		if (ip.family)
			s->targets[s->n_targets++] = ip;
	}
}

static void wait_begin(struct serving *serving, const char *key, struct local_service *s,
		       const struct announce_decision *d, usec_t now)
{
	/* A starting speaker resumes the announcements of its predecessor, whose wait is over. */
	if (!lifecycle_has_planned(&serving->ctx->lifecycle)) {
		s->wait_end = 0;
		return;
	}
	s->wait_min = now + RULES_WAIT;
	s->wait_limit = now + RULES_WAIT_MAX;
	s->route_sent_at = 0;
	targets_find(serving, s, d);
	/* A port counts as closed or silent only after a poll, which may be slow to start. */
	s->wait_end = s->port && s->n_targets > 0 ? s->wait_limit : s->wait_min;
	kube_queue_add(serving->polls, key);
}

bool serving_update(struct serving *serving, const char *key, const struct announce_service *in,
		    const struct announce_decision *d, usec_t now)
{
	const char *node = serving->ctx->opt->node_name;

	if (d->gate != ANNOUNCE_YES || !service_is_local(in->svc) ||
	    announce_host_of(d->counts, node)->best == ANNOUNCE_ENDPOINTS_NONE) {
		serving_remove(serving, key);
		return false;
	}
	struct local_service *s = table_ensure(&serving->services, key, sizeof(*s));
	const struct announce_host *host = announce_host_of(d->counts, node);
	bool had_ready_pod = s->has_ready_pod;

	s->has_ready_pod = host->best == ANNOUNCE_ENDPOINTS_READY;
	s->has_terminating_pod = host->has_terminating;
	s->port = in->svc->health_check_node_port;
	if (s->has_ready_pod && !had_ready_pod)
		wait_begin(serving, key, s, d, now);
	if (is_waiting(s, now))
		kube_queue_add_after(serving->ctx->services, key, s->wait_end);
	return s->has_ready_pod && !is_waiting(s, now);
}

/* Returns the time that this node's route gets to reach the routers before another one leaves. */
static usec_t route_overlap(const struct serving *serving)
{
	return serving->ctx->opt->backend == BACKEND_FRR_K8S ? ROUTE_OVERLAP_FRR_K8S
							     : ROUTE_OVERLAP;
}

/* Returns when the peers may learn that this node is ready, or USEC_NEVER if that is still open. */
static usec_t ready_time(const struct serving *serving, const struct local_service *s,
			 bool advertised)
{
	if (!advertised || !s->wait_end)
		return s->wait_end;
	return s->route_sent_at ? s->route_sent_at + route_overlap(serving) : USEC_NEVER;
}

void serving_publish(struct serving *serving, const char *key, bool advertised, usec_t now)
{
	const struct local_service *s = table_find(&serving->services, key);
	enum serving_level level = SERVING_NONE;

	if (!s)
		return;
	if (advertised && s->has_terminating_pod)
		level = SERVING_DRAINING;
	if (s->has_ready_pod) {
		usec_t due = ready_time(serving, s, advertised);

		if (now >= due)
			level = SERVING_READY;
		else if (due != USEC_NEVER)
			kube_queue_add_after(serving->ctx->services, key, due);
		else if (!is_waiting(s, now))
			kube_queue_add(serving->unsent, key);
	}
	level_publish(serving, key, level);
}

void serving_routes_sent(struct serving *serving, usec_t now)
{
	const char *key;

	while (kube_queue_pop(serving->unsent, now, &key)) {
		struct local_service *s = table_find(&serving->services, key);

		if (s && !is_waiting(s, now)) {
			s->route_sent_at = now;
			kube_queue_add_after(serving->ctx->services, key,
					     now + route_overlap(serving));
		}
		kube_queue_done(serving->unsent, key);
	}
}

void serving_remove(struct serving *serving, const char *key)
{
	if (table_del(&serving->services, key))
		level_publish(serving, key, SERVING_NONE);
}

/* ---- polling the healthCheckNodePort ---- */

usec_t serving_poll_deadline(const struct serving *serving)
{
	usec_t due = kube_queue_deadline(serving->polls);

	return MAX(due, serving->next_poll_at);
}

bool serving_next_poll(struct serving *serving, usec_t now, struct serving_poll *out)
{
	const char *key;

	while (now >= serving->next_poll_at && kube_queue_pop(serving->polls, now, &key)) {
		const struct local_service *s = table_find(&serving->services, key);

		if (is_waiting(s, now) && s->port && s->n_confirmed < s->n_targets) {
			*out = (struct serving_poll){key, s->targets[s->n_confirmed], s->port};
			serving->next_poll_at = now + PROXY_POLL_SPACING;
			return true;
		}
		kube_queue_done(serving->polls, key);
	}
	return false;
}

/*
 * Extends the wait for a proxy that runs but is behind. If it stops replying, RULES_WAIT follows.
 */
static void wait_extend(struct serving *serving, const char *key, struct local_service *s,
			usec_t now)
{
	s->wait_end = s->wait_limit;
	if (s->wait_min == s->wait_limit)
		return;
	s->wait_min = now + RULES_WAIT;
	if (s->wait_min < s->wait_limit)
		return;
	s->wait_min = s->wait_limit;
	outbox_log_limited(
		serving->ctx->outbox, LOG_WARN,
		"healthCheckNodePort keeps returning 503 despite a ready pod, ending the wait",
		"service", key, NULL);
}

void serving_poll_finished(struct serving *serving, const char *key, int status, usec_t now)
{
	struct local_service *s = table_find(&serving->services, key);

	if (is_waiting(s, now)) {
		if (status == HTTP_UNAVAILABLE) {
			wait_extend(serving, key, s, now);
		} else if (status != HTTP_OK) {
			s->wait_end = s->wait_min;
			kube_queue_add_after(serving->ctx->services, key, s->wait_end);
		}
		if (status != HTTP_OK) {
			kube_queue_add_after(serving->polls, key, now + PROXY_POLL_INTERVAL);
		} else if (++s->n_confirmed < s->n_targets) {
			kube_queue_add(serving->polls, key);
		} else {
			s->wait_end = now;
			kube_queue_add(serving->ctx->services, key);
		}
	}
	kube_queue_done(serving->polls, key);
}

/* ---- lifecycle ---- */

struct serving *serving_new(struct plan_context *ctx)
{
	struct serving *serving = xcalloc(1, sizeof(*serving));

	serving->ctx = ctx;
	serving->polls = kube_queue_new(0, 0, NULL);
	serving->unsent = kube_queue_new(0, 0, NULL);
	return serving;
}

struct serving *serving_free(struct serving *serving)
{
	if (!serving)
		return NULL;
	kube_queue_free(serving->polls);
	kube_queue_free(serving->unsent);
	table_fini(&serving->services);
	free(serving);
	return NULL;
}
