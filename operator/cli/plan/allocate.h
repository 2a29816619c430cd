/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts the IPs that the operator ends with, by reconciling the model's Services until nothing
 * is left to write. No I/O.
 */
#ifndef OPERATOR_CLI_PLAN_ALLOCATE_H
#define OPERATOR_CLI_PLAN_ALLOCATE_H

#include "operator/cli/model/cluster.h"

struct plan_allocation {
	const struct service *svc; /* with the IPs, conditions and annotations that it ends with */
	const char *pool;          /* NULL without IPs, or if the operator leaves them alone */
	const char *reason;        /* why allocation fails, or a lasting warning, or "" */
};

/*
 * Returns an array in cl->arena whose item i is the allocation of cl->services[i]. `wall` is the
 * current wall-clock time. Services that do not exist yet count as created last, in input order.
 */
const struct plan_allocation *plan_allocate(const struct cluster *cl, usec_t wall);

#endif
