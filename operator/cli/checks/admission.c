/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports before a migration that an admission policy would deny our speakers. No I/O.
 */
#include "operator/cli/model/admission.h"

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

#define FIX_ALLOW "allow the capability for the speakers, or "

static void report_denial(struct checker *ck, json_object *speaker, json_object *test)
{
	_cleanup_(fix_fini) struct fix fix = {0};
	enum severity severity = WARN;

	/* The user can only resolve a failure if the setting is stored where doctor can read it. */
	if (check_is_from_chart(speaker)) {
		buf_add_str(&fix.text, FIX_ALLOW "put dataPlane.enabled: false in the migration's "
						 "Helm values, which doctor cannot read");
	} else if (workload_is_from_operator(speaker)) {
		buf_add_str(&fix.text, FIX_ALLOW
			    "stop the MetalLB Operator, apply metallb-c-settings-crd.yaml, and set "
			    "dataPlane.enabled: false in the MetalLB resource");
	} else {
		severity = BAD;
		admission_suggest_patch(ck->f, &fix);
	}
	check_report(ck, severity, NULL,
		     "an admission policy denies the capability NET_ADMIN, so the new speakers "
		     "could not start without dataPlane.enabled: false: %s",
		     kube_json_str(test, "message"));
	check_set_fix(ck, &fix);
}

void check_migration_admission(struct checker *ck, json_object *speaker)
{
	const struct fact_result *test = &ck->f->results[FACT_ADMISSION];

	/* The chart ignores the MetalLB resource. */
	if (!speaker || (!check_is_from_chart(speaker) && settings_disable_data_plane(ck->f)))
		return;
	if (test->error)
		check_report_missing(ck, FACT_ADMISSION);
	else if (admission_result(ck->f) == ADMISSION_DENIES_NET_ADMIN)
		report_denial(ck, speaker, test->value);
	else if (admission_result(ck->f) == ADMISSION_DENIES_ANYWAY)
		check_report(
			ck, UNKNOWN, "change the quota or admission policy that the error names",
			"not checked: whether the new speakers would be admitted, because the "
			"%s of MetalLB's speaker is rejected too: %s",
			kube_json_str(test->value, "kind"), kube_json_str(test->value, "message"));
}
