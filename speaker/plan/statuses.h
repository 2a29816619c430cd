/*
 * ServiceL2Status and ServiceBGPStatus: for each service and protocol that this node announces, one
 * object in the own namespace, owned by the speaker's pod. While no speaker runs on a node that
 * keeps its addresses, the one that stands in for it writes in its name. A node that announces in
 * layer 2 removes what others left behind, but for those that are elected for another address of
 * the service or announce it all the same; one that does not removes only its own. Pure; a keeper
 * (keep.h) sends the requests.
 */
#ifndef SPEAKER_PLAN_STATUSES_H
#define SPEAKER_PLAN_STATUSES_H

#include "metallb/keep.h"
#include "speaker/plan/parts.h"
#include "speaker/plan/sessions.h"

struct statuses;

struct statuses *statuses_new(const struct parts *p, const struct sessions *sessions);
struct statuses *statuses_free(struct statuses *st); /* returns NULL; NULL is fine */

/* How to keep the objects, and where to tell of the keys that are to be looked at: set before
 * anything is touched. */
struct keep_spec statuses_keep_spec(struct statuses *st);
typedef void statuses_touch_fn(void *user, const char *key);
void statuses_set_touch(struct statuses *st, statuses_touch_fn *touch, void *user);

/* What is in force for a Service has changed, or one of its objects. */
void statuses_touch(struct statuses *st, const char *service);
/* All Services have been planned once. Until then the objects of the speaker before stay. */
void statuses_begin(struct statuses *st);
/* The same for all Services that have objects. */
void statuses_touch_all(struct statuses *st);

/* The nodes that the service's layer 2 objects name. In `a`, until the next change of one. */
struct strs statuses_l2_nodes(const struct statuses *st, const char *service, struct arena *a);

/*
 * Returns the node of a ServiceL2Status or ServiceBGPStatus (borrowed), or NULL. It reads the
 * metadata because a new object has no status yet: the node label or, for a name that is too long
 * for a label, the annotation with the same key.
 */
const char *statuses_node_of(const struct api_object *status);

#endif
