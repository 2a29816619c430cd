/*
 * The state that the modules in speaker/plan share. struct plan owns this state and outlives the
 * modules.
 */
#ifndef SPEAKER_PLAN_CONTEXT_H
#define SPEAKER_PLAN_CONTEXT_H

#include "metallb/announce.h"
#include "metallb/cache.h"
#include "metallb/kube_queue.h"
#include "metallb/outbox.h"
#include "metallb/table.h"
#include "speaker/health/prober.h"
#include "speaker/layer2/responder.h"
#include "speaker/net/links.h"
#include "speaker/options.h"
#include "speaker/plan/members.h"

struct plan_context {
	const struct options *opt;
	const struct cache *cache;
	struct links *links;
	struct responder *responder;
	struct members *members;
	struct health *health;
	struct prober *prober;
	struct vips *vips;
	struct kube_queue *services; /* work queue of Service keys */
	struct table records;        /* Service key -> struct record: the applied decisions */
	struct outbox *outbox;
	usec_t ready_since; /* when elections began; 0 before */
	bool first_pass_done;
	bool hash_election;  /* node_health_use_hash_election(), as of the current view */
	bool labels_missing; /* The configuration was built without the labels of other Nodes. */
	bool shares_changed; /* announce_l2_ip.shares has changed for some Service. */
	bool records_changed;
};

#endif
