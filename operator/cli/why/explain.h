/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Explains one Service: its IPs and announcements, the speakers' reports, its findings and Events.
 */
#ifndef CLI_WHY_EXPLAIN_H
#define CLI_WHY_EXPLAIN_H

#include "operator/cli/plan/prediction.h"

struct explanation {
	struct prediction planned; /* limited to what the speakers report */
	json_object *findings;     /* see checks/checks.h */
	json_object *reported;     /* see status/status.h */
	json_object *events;       /* the latest, newest first */
};

/* Explains a Service of the model, which must outlive `out`. Modifies it like plan_predict(). */
void explanation_init(struct explanation *out, struct cluster *cl,
		      const struct cluster_service *service);
void explanation_fini(struct explanation *e);
/* Returns the report of `why`, which the caller owns. */
json_object *explanation_json(const struct explanation *e);

/* Returns the report about the Service "namespace/name", or NULL unless we manage that Service. */
json_object *explain_service(struct cluster *cl, const char *key);

#endif
