/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maintains a ServiceL2Status or ServiceBGPStatus for each Service that this node announces. The
 * objects are in the speaker's namespace and are owned by its pod. During a graceful restart, the
 * node that acts as ARP and NDP proxy writes the object on behalf of the VIP's owner.
 *
 * A layer 2 owner also deletes other nodes' objects, unless those nodes own another VIP of the
 * Service or are conflicting owners. Other nodes delete only their own objects. No I/O; an API
 * writer (writer.h) sends the requests.
 */
#ifndef SPEAKER_PLAN_REPORTS_STATUSES_H
#define SPEAKER_PLAN_REPORTS_STATUSES_H

#include "metallb/writer.h"
#include "speaker/plan/bgp/sessions.h"
#include "speaker/plan/state/context.h"

struct statuses;

typedef void statuses_enqueue_fn(void *user, const char *key);
/* `enqueue` enqueues a key in the API writer. */
struct statuses *statuses_new(const struct plan_context *ctx, statuses_enqueue_fn *enqueue,
			      void *user);
struct statuses *statuses_free(struct statuses *st); /* Accepts and returns NULL. */

/* Returns the callbacks and settings for the API writer that writes the status objects. */
struct writer_spec statuses_writer_spec(struct statuses *st);

/*
 * Enqueues a Service after a change to its announcement decision or to one of its status objects.
 */
void statuses_enqueue(struct statuses *st, const char *service);
/*
 * Enqueues all Services that have a decision or a status object. Writes need the first pass, the
 * list of their kind and this speaker's Pod, so call this function when one of these arrives.
 */
void statuses_enqueue_all(struct statuses *st);

/*
 * Returns the nodes that have a ServiceL2Status for the Service. The array is allocated in `a`, and
 * the names are borrowed until the cache changes.
 */
struct strs statuses_l2_nodes(const struct statuses *st, const char *service, struct arena *a);

/*
 * Returns the node of a ServiceL2Status or ServiceBGPStatus (borrowed), or NULL. A new object has
 * no status yet, so the name comes from the node label or, for a name that is too long for a label,
 * the annotation with the same key.
 */
const char *statuses_node_of(const struct api_object *status);

#endif
