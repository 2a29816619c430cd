/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts the IP allocations and announcements for the cluster model. No I/O.
 */
#ifndef CLI_PLAN_PREDICT_H
#define CLI_PLAN_PREDICT_H

#include "operator/cli/plan/prediction.h"

/*
 * Predicts the allocations, and returns a prediction without announcements for each of
 * cl->services, in the model's arena. Call prediction_announce() and then prediction_fini() for
 * those that you need. `wall` is the current wall-clock time. Adds to the findings of cl->docs.
 * Gives the model's Services their predicted IPs, so read their actual state first.
 */
struct prediction *plan_predict(struct cluster *cl, usec_t wall);

#endif
