/* SPDX-License-Identifier: Apache-2.0 */
/*
 * operator/cli/model/rollouts.c: when `wait` expects the operator to start another rollout.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/rollouts.h"

#define CONDITION(type, reason)                                                                    \
	"{'status':{'conditions':[{'type':'" type "', 'status':'True', 'reason':'" reason "'}]}}"
#define DEGRADED(reason) CONDITION("Degraded", reason)

/* The DaemonSet has the image "old", which an admission policy has substituted for "asked". */
static void test_daemonset_awaits_operator(void **state)
{
	static const struct {
		bool awaits;
		const char *container, *metallb, *unmanaged;
	} cases[] = {
		{false, "{'image':'old'}", "{}"},
		{false, "{'image':'asked'}", "{}"},
		{true, "{'image':'new'}", "{}"},
		{false, "{'image':'new'}", "null"},
		{false, "{'image':'new'}", "{}", "true"},
		{false, "{'image':'new', 'args':['--manage-speakers=false']}", "{}"},
		{false, "{'image':'new', 'args':['--speaker-image=old']}", "{}"},
		{true, "{'image':'old', 'env':[{'name':'SPEAKER_IMAGE', 'value':'new'}]}", "{}"},
		{false, "{'image':'new', 'env':[{'name':'SPEAKER_IMAGE', 'valueFrom':{}}]}", "{}"},
		{false, "{'image':'new', 'envFrom':[{}]}", "{}"},
		{true, "{'image':'old'}", "{'metadata':{'generation':2}}"},
		{true, "{'image':'old'}", DEGRADED("InvalidSpec")},
		{false, "{'image':'old'}", DEGRADED("FRRConfigurationMissing")},
		{true, "{'image':'old'}", DEGRADED("Forbidden"), "true"},
		{true, "{'image':'old'}", CONDITION("Progressing", "Progressing")},
		{true, "{'image':'old'}", CONDITION("Available", "FailedToSyncCanary")},
		{false, "{'image':'old'}", CONDITION("Available", "Available")},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		json_object *container = json_tokener_parse(cases[i].container);
		_cleanup_(json_putp) json_object *leader =
			json_new("{'spec':{'containers':[%p]}}", container);
		_cleanup_(json_putp) json_object *metallb = json_tokener_parse(cases[i].metallb);
		_cleanup_(json_putp) json_object *daemonset =
			json_new("{'metadata':{'annotations':{'metallb.io/unmanaged'?:%s, "
				 "'metallb.io/applied-image':'asked'}}, "
				 "'spec':{'template':{'spec':{'containers':[{'image':'old'}]}}}}",
				 cases[i].unmanaged);

		json_set(container, "{'name':'controller'}");
		assert_false(daemonset_awaits_operator(NULL, metallb, leader));
		if (daemonset_awaits_operator(daemonset, metallb, leader) != cases[i].awaits)
			fail_msg("%s with %s", cases[i].container, cases[i].metallb);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_daemonset_awaits_operator)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
