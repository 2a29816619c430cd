/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out whether admission control denies the speakers the capability NET_ADMIN. The evidence is
 * a pair of server-side dry runs whose objects differ only in that capability. No I/O;
 * model/fetch_admission.c sends the requests.
 *
 * FACT_ADMISSION is {} if the API server has admitted every object with the capability. After a
 * denial, it is {kind, message, admittedWithout}. It has no value if no test was needed.
 */
#ifndef CLI_MODEL_ADMISSION_H
#define CLI_MODEL_ADMISSION_H

#include "operator/cli/model/facts.h"
#include "operator/cli/output/fix.h"

enum admission_result {
	ADMISSION_UNTESTED,
	ADMISSION_ALLOWS, /* for the current user, whom a policy may exempt */
	ADMISSION_DENIES_NET_ADMIN,
	ADMISSION_DENIES_ANYWAY, /* The object is also denied without the capability. */
};

/*
 * Returns the speaker DaemonSet to test, owned by the caller, or NULL if no test is needed. That is
 * MetalLB's if `doctor` runs before a migration, and ours if it lacks pods or cannot be written.
 */
json_object *admission_subject(const struct facts *f);

/*
 * Returns the object for a dry run, owned by the caller: the DaemonSet or its Pod, depending on
 * `resource`, with only the speaker's container.
 */
json_object *admission_test_object(json_object *daemonset, const struct kube_resource *resource,
				   bool net_admin);

enum admission_result admission_result(const struct facts *f);

/*
 * Returns whether the workload (may be NULL) is our speakers' DaemonSet, requests NET_ADMIN and
 * lacks pods, and no dry run has shown another cause.
 */
bool admission_is_suspected(const struct facts *f, json_object *workload);

/* Sets the command of `fix` to the patch that disables the data plane in the MetalLB resource. */
void admission_suggest_patch(const struct facts *f, struct fix *fix);

/* Appends the remedy for an installation whose speakers are denied NET_ADMIN. */
void admission_suggest(const struct facts *f, struct fix *fix);

#endif
