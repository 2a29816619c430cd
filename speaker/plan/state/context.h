/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state that the modules in speaker/plan share. struct plan owns this state and outlives the
 * modules. The rest of the speaker reads it through plan_context().
 */
#ifndef SPEAKER_PLAN_STATE_CONTEXT_H
#define SPEAKER_PLAN_STATE_CONTEXT_H

#include "metallb/announce.h"
#include "metallb/cache.h"
#include "metallb/kube_queue.h"
#include "metallb/outbox.h"
#include "metallb/table.h"
#include "speaker/health/checks.h"
#include "speaker/layer2/responder.h"
#include "speaker/net/links.h"
#include "speaker/options/options.h"
#include "speaker/plan/state/label_keys.h"
#include "speaker/plan/state/lifecycle.h"
#include "speaker/plan/state/node_detail.h"
#include "speaker/plan/state/vip_faults.h"

enum plan_change {
	PLAN_PEERS = 1,        /* The BGP peers or plan_bfd_sessions() may have changed. */
	PLAN_ROUTES = 2,       /* The peers or routes for frr-k8s may have changed. */
	PLAN_ERRORS = 4,       /* `config_errors` may have changed. */
	PLAN_NODES = 8,        /* Other Nodes must be listed again. */
	PLAN_LABELS = 16,      /* `label_keys` changed. */
	PLAN_SHARES = 32,      /* The nodes used by spreadConnections may have changed. */
	PLAN_HEALTH = 64,      /* plan_health_report() or a node's state may have changed. */
	PLAN_DECISIONS = 128,  /* `decisions` changed. */
	PLAN_READ_POD = 256,   /* Send the requests that termination_tick() describes. */
	PLAN_FAULTS = 512,     /* plan_health_report() changed, but no node's state did. */
	PLAN_STATUSES = 1024,  /* Any ServiceBGPStatus may be outdated. Handled within the plan. */
	PLAN_LIFECYCLE = 2048, /* The state changed, or the speaker is still not ready. */
};

struct plan_context {
	const struct speaker_options *opt;
	const struct cache *cache;
	const struct config *cfg; /* NULL until a configuration has been built */
	struct links *links;
	struct responder *responder;
	struct members *members;
	struct health *health;
	struct checks *checks;
	struct vips *vips;
	struct forwarding *forwarding;
	struct serving *serving; /* Send its polls after each plan_tick(). */
	struct sessions *sessions;
	struct statuses *statuses;
	const struct config_errors *config_errors;
	const struct return_paths *return_paths;
	struct kube_queue *services; /* work queue of Service keys */
	struct table decisions;      /* Service key -> struct applied_decision */
	struct table provisional;    /* Service key -> see provisional.h */
	struct vip_faults vip_faults;
	struct label_keys label_keys;
	struct node_detail detail;
	size_t n_nodes; /* cached Nodes, as of the last computation of the eligible nodes */
	struct outbox *outbox;
	struct lifecycle lifecycle;
	usec_t ready_since; /* when this speaker began to elect VIP owners; 0 until then */
	bool just_booted;   /* See vip_input. */
	/*
	 * VIP owners are chosen with MetalLB's hash election; see node_health_use_hash_election().
	 */
	bool hash_election;
	bool labels_missing; /* The configuration was built without the labels of other Nodes. */
	unsigned changes;    /* pending enum plan_change bits; see plan_take_changes() */
};

/* Returns this speaker's Pod, or NULL if it is not cached. */
static inline const struct pod *plan_own_pod(const struct plan_context *ctx)
{
	return cache_find(ctx->cache, API_POD, ctx->opt->ns, ctx->opt->pod_name);
}

#endif
