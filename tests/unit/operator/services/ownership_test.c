/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the status patches for Services with claimed, foreign, duplicate, shared and restored IPs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner.h"
#include "tests/unit/operator/ipam/allocator_check.h"

#define NOW      (48 * 3600 * USEC_PER_SEC)
#define RECENTLY "1970-01-02T23:00:00Z"
#define LONG_AGO "1970-01-01T23:00:00Z"

/* The Service under test is d/web. */
#define SERVICE(ns, name, annotations, spec, status)                                               \
	"{'metadata':{'namespace':'" ns "','name':'" name "','annotations':{" annotations          \
	"}},'spec':{'type':'LoadBalancer','clusterIP':'10.9.0.1'" spec "},'status':{" status "}}"
#define WEB(annotations, spec, status)   SERVICE("d", "web", annotations, spec, status)
#define OTHER(annotations, spec, status) SERVICE("e", "other", annotations, spec, status)
#define INGRESS(entry)                   "'loadBalancer':{'ingress':[{" entry "}]}"
#define HAS(n)                           INGRESS("'ip':'192.0.2." #n "'")
#define CLEARED                          "'ingress':null"
#define REQUESTS(n)                      ",'loadBalancerIP':'192.0.2." #n "'"
#define EXTERNAL(n)                      ",'externalIPs':['192.0.2." #n "']"
#define OURS                             "'" ANNOTATION_FROM_POOL "':'pool'"
#define NO_SUCH_POOL                     "'" ANNOTATION_POOL "':'none'"
#define SHARES                           "'" ANNOTATION_SHARING "':'k'"
#define LOCAL                            ",'externalTrafficPolicy':'Local'"
#define PODS                             LOCAL ",'selector':{'app':'web'}"
#define DUAL                             ",'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilyPolicy':'PreferDualStack'"
#define HISTORY(text, time)                                                                        \
	"'conditions':[{'type':'" ASSIGNER_HISTORY "','message':'" text                            \
	"','lastTransitionTime':'" time "'}]"
#define HELD        " (from 1970-01-01T01:00:00Z to 1970-01-01T02:00:00Z)"
#define BACKUP(ips) "'" ANNOTATION_LAST_IPS "':'" ips "'"
#define EXTRAS      "'ip':'192.0.2.1','hostname':'h','ipMode':'Proxy','ports':[{'port':80}]"

#define REQUIRED   ",'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilyPolicy':'RequireDualStack'"
#define PAIR(a, b) INGRESS("'ip':'" a "'},{'ip':'" b "'")
#define FIXED      "198.51.100.2"
#define OLD_V6     "2001:db8:9::1"

/*
 * The pool is 192.0.2.1-192.0.2.3 and one IPv6 address. The pool "fixed", 198.51.100.0/30, has
 * autoAssign: false.
 */
static const struct test_case {
	const char *name, *other, *web;
	/* A substring of the expected patch, or NULL if the ingress list must not be written. */
	const char *patch;
	bool conflict;     /* whether both Services must report a conflict */
	const char *first; /* a third Service, which the operator sees before the others */
} cases[] = {
	{"NUL in an annotation", OTHER("'a':'\\u0000'", "", HAS(1)), WEB("", "", ""), HAS(2)},
	{"external IP", OTHER("", EXTERNAL(1), ""), WEB("", "", ""), HAS(2)},
	{"leading zeros", OTHER("", EXTERNAL(001), ""), WEB("", "", ""), HAS(2)},
	{"other class", OTHER("", ",'loadBalancerClass':'x'", HAS(1)), WEB("", "", ""), HAS(2)},
	{"request for an external IP", OTHER("", EXTERNAL(1), ""), WEB("", REQUESTS(1), ""),
	 "192.0.2.1 is in spec.externalIPs of e/other"},
	{"request for an external IP of the namespace", SERVICE("d", "other", "", EXTERNAL(2), ""),
	 WEB("", REQUESTS(2), ""), HAS(2)},
	{"external IP of the namespace", SERVICE("d", "other", "", EXTERNAL(1), ""),
	 WEB(BACKUP("192.0.2.1"), "", ""), HAS(2)},
	{"external IP of a similar namespace", SERVICE("dd", "other", "", EXTERNAL(2), ""),
	 WEB("", REQUESTS(2), ""), "192.0.2.2 is in spec.externalIPs of dd/other"},
	/* A message that depended on the order would be rewritten whenever the order changed. */
	{"two claims of one kind", OTHER("", EXTERNAL(1), ""), WEB("", REQUESTS(1), ""),
	 "is in spec.externalIPs of e/other", false, SERVICE("f", "first", "", EXTERNAL(1), "")},
	{"claims of two kinds", OTHER("", ",'loadBalancerClass':'x'", HAS(1)),
	 WEB("", REQUESTS(1), ""), "is in status.loadBalancer.ingress of e/other", false,
	 SERVICE("a", "first", "", "", HISTORY("192.0.2.1" HELD, RECENTLY))},
	{"two owners", OTHER(SHARES, "", HAS(1)), WEB("", REQUESTS(1), ""), "is in use by e/other",
	 false, SERVICE("f", "first", SHARES, "", HAS(1))},
	{"own external IP", NULL, WEB("", EXTERNAL(2) REQUESTS(2), ""), HAS(2)},
	{"shared external IP", OTHER(SHARES, EXTERNAL(2), ""), WEB(SHARES, REQUESTS(2), ""),
	 HAS(2)},
	{"external IP does not evict", OTHER("", EXTERNAL(1), ""), WEB("", "", HAS(1)), NULL},
	{"external IP conflict", OTHER("", "", HAS(1)), WEB("", EXTERNAL(1), HAS(2)), NULL, true},
	{"duplicate", OTHER("", "", HAS(1)), WEB("", "", HAS(1)), HAS(2), true},
	{"pinned duplicate", OTHER("", "", HAS(1)), WEB("", REQUESTS(1), HAS(1)), CLEARED, true},
	{"foreign IP", NULL, WEB(NO_SUCH_POOL, "", HAS(9)), NULL},
	{"foreign hostname", NULL, WEB(NO_SUCH_POOL, "", INGRESS("'hostname':'h'")), NULL},
	{"our IP", NULL, WEB(OURS, REQUESTS(9), HAS(9)), CLEARED},
	{"foreign fields", NULL, WEB("", "", INGRESS(EXTRAS)), NULL},
	{"foreign fields in a write", NULL, WEB("", DUAL, INGRESS(EXTRAS)), EXTRAS},
	{"PreferDualStack requests IPv4", NULL, WEB("", DUAL REQUESTS(2), ""), HAS(2)},
	{"PreferDualStack requests IPv6", NULL, WEB("'" ANNOTATION_IPS "':'2001:db8::1'", DUAL, ""),
	 INGRESS("'ip':'2001:db8::1'")},
	{"one requested IP is not partial", NULL, WEB("", DUAL REQUESTS(2), ""),
	 "'192.0.2.2 from pool pool'"},
	{"one requested IP gets no second IP", NULL, WEB("", DUAL REQUESTS(2), HAS(2)), NULL},
	{"a request for one of two IPs", NULL,
	 WEB("", DUAL REQUESTS(2), INGRESS("'ip':'192.0.2.2'},{'ip':'2001:db8::1'")), HAS(2)},
	{"one requested IP is in use", OTHER("", "", HAS(2)), WEB("", DUAL REQUESTS(2), ""),
	 "'IPInUse'"},
	{"RequireDualStack requests one IP", NULL,
	 WEB("",
	     ",'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilyPolicy':'RequireDualStack'" REQUESTS(2),
	     ""),
	 "the requested IPs are IPv4, but the Service is IPv4 and IPv6"},
	{"PreferDualStack without an IPv6 cluster IP", NULL,
	 WEB("'" ANNOTATION_IPS "':'2001:db8::1'", ",'ipFamilyPolicy':'PreferDualStack'", ""),
	 "the requested IPs are IPv6, but the Service is IPv4"},
	{"sharing, Cluster", OTHER(SHARES, "", HAS(1)), WEB(SHARES, "", ""), HAS(1)},
	{"sharing, same pods", SERVICE("d", "other", SHARES, PODS, HAS(1)), WEB(SHARES, PODS, ""),
	 HAS(1)},
	{"sharing, other namespace", OTHER(SHARES, PODS, HAS(1)), WEB(SHARES, PODS, ""), HAS(2)},
	{"sharing, no selector", OTHER(SHARES, "", HAS(1)), WEB(SHARES, LOCAL, ""), HAS(2)},
	{"sharing, no selector, same namespace", SERVICE("d", "other", SHARES, LOCAL, HAS(1)),
	 WEB(SHARES, LOCAL, ""), HAS(1)},
	{"existing sharing", OTHER(SHARES, PODS, HAS(1)), WEB(SHARES, PODS, HAS(1)), NULL},
	{"loss enters the history", NULL, WEB(OURS, "", HAS(9)),
	 "'IPs in order of preference: "
	 "192.0.2.9 (from 1970-01-03T00:00:00Z to 1970-01-03T00:00:00Z); 192.0.2.1'"},
	{"pending", NULL, WEB("", "", HISTORY("192.0.2.3" HELD, LONG_AGO)), HAS(3)},
	{"recent replacement", NULL,
	 WEB("", "", HAS(1) "," HISTORY("192.0.2.3" HELD "; 192.0.2.1", RECENTLY)), HAS(3)},
	{"final replacement", NULL,
	 WEB("", "", HAS(1) "," HISTORY("192.0.2.3" HELD "; 192.0.2.1", LONG_AGO)), NULL},
	{"pinned replacement", NULL,
	 WEB("", REQUESTS(1), HAS(1) "," HISTORY("192.0.2.3" HELD "; 192.0.2.1", RECENTLY)), NULL},
	{"stale history", NULL, WEB("", "", HAS(1) "," HISTORY("192.0.2.3" HELD, RECENTLY)), NULL},
	{"reservation", OTHER("", "", HISTORY("192.0.2.1" HELD, RECENTLY)),
	 WEB("", REQUESTS(1), ""), "reserved for its previous owner e/other"},
	{"former IP goes last", OTHER(NO_SUCH_POOL, "", HISTORY("192.0.2.1" HELD, RECENTLY)),
	 WEB("", "", ""), HAS(2)},
	{"former IP is available",
	 OTHER(NO_SUCH_POOL, "",
	       HISTORY("192.0.2.1" HELD "; 192.0.2.2" HELD "; 192.0.2.3" HELD, RECENTLY)),
	 WEB("", "", ""), HAS(1)},
	{"IPs are annotated for a backup", NULL, WEB("", DUAL, ""),
	 BACKUP("192.0.2.1, 2001:db8::1")},
	{"forged annotation is overwritten", NULL, WEB(BACKUP("192.0.2.3"), "", HAS(1)),
	 BACKUP("192.0.2.1")},
	{"backup", NULL, WEB(BACKUP("192.0.2.3"), "", ""), HAS(3)},
	{"backup, one family left", NULL, WEB(BACKUP("192.0.2.3, 2001:db8::9"), DUAL, ""),
	 PAIR("192.0.2.3", "2001:db8::1")},
	{"one restored IP gets the second family at once", NULL,
	 WEB("", DUAL, HISTORY("192.0.2.3" HELD, RECENTLY)), PAIR("192.0.2.3", "2001:db8::1")},
	{"that pair ranks ahead of the restored IP", NULL,
	 WEB("", DUAL, HISTORY("192.0.2.3" HELD, RECENTLY)),
	 "preference: 192.0.2.3, 2001:db8::1; 192.0.2.3 (from"},
	{"backup, wrong family", NULL, WEB(BACKUP("2001:db8::1"), "", ""), HAS(1)},
	{"backup, malformed", NULL, WEB(BACKUP("192.0.2.3" HELD), "", ""), HAS(1)},
	{"backup, Service has an IP", NULL, WEB(BACKUP("192.0.2.3"), "", HAS(1)), NULL},
	{"backup, request wins", NULL, WEB(BACKUP("192.0.2.3"), REQUESTS(2), ""), HAS(2)},
	{"backup, history wins", NULL,
	 WEB(BACKUP("192.0.2.2"), "", HISTORY("192.0.2.3" HELD, RECENTLY)), HAS(3)},
	{"backup, allocated", OTHER("", "", HAS(3)), WEB(BACKUP("192.0.2.3"), "", ""), HAS(1)},
	{"backup, external IP", OTHER("", EXTERNAL(3), ""), WEB(BACKUP("192.0.2.3"), "", ""),
	 HAS(1)},
	{"backup, reserved", OTHER("", "", HISTORY("192.0.2.3" HELD, RECENTLY)),
	 WEB(BACKUP("192.0.2.3"), "", ""), HAS(1)},
	{"backup, in another history", OTHER(NO_SUCH_POOL, "", HISTORY("192.0.2.3" HELD, RECENTLY)),
	 WEB(BACKUP("192.0.2.3"), "", ""), HAS(1)},
	{"backup, in another backup", OTHER(BACKUP("192.0.2.3"), "", ""),
	 WEB(BACKUP("192.0.2.3"), "", ""), HAS(3)},
	{"backup, shared", OTHER(SHARES, "", HAS(3)), WEB(SHARES "," BACKUP("192.0.2.3"), "", ""),
	 HAS(3)},
	{"backup, shared with other pods", OTHER(SHARES, PODS, HAS(3)),
	 WEB(SHARES "," BACKUP("192.0.2.3"), PODS, ""), HAS(1)},
	{"backup reserves nothing", OTHER(BACKUP("192.0.2.3"), "", ""), WEB("", REQUESTS(3), ""),
	 HAS(3)},
	{"backup does not delay an undo", OTHER(BACKUP("192.0.2.3"), "", ""),
	 WEB("", "", HISTORY("192.0.2.3" HELD, RECENTLY)), HAS(3)},
	{"IP in a backup goes last", OTHER(BACKUP("192.0.2.1"), "", ""), WEB("", "", ""), HAS(2)},
	{"taken IP leaves the backup", OTHER("", "", HAS(3)),
	 WEB(NO_SUCH_POOL "," BACKUP("192.0.2.3"), "", ""), "'" ANNOTATION_LAST_IPS "':null"},
	{"taken IP in the history stays out of the backup", OTHER("", "", HAS(3)),
	 WEB(NO_SUCH_POOL, "", HISTORY("192.0.2.3" HELD "; 192.0.2.2" HELD, RECENTLY)),
	 BACKUP("192.0.2.2")},
	{"former IP in a pool on request", NULL,
	 WEB("", "", HAS(1) "," HISTORY(FIXED HELD "; 192.0.2.1", RECENTLY)), NULL},
	{"former IP in a pool on request is not reserved",
	 OTHER("", "", HAS(1) "," HISTORY(FIXED HELD "; 192.0.2.1", RECENTLY)),
	 WEB("", ",'loadBalancerIP':'" FIXED "'", ""), INGRESS("'ip':'" FIXED "'")},
	{"former IP in a pool on request, after a second edit", NULL,
	 WEB("", "", HAS(9) "," HISTORY(FIXED HELD "; 192.0.2.9", RECENTLY)), HAS(1)},
	{"former IP in a pool on request, while pending", NULL,
	 WEB("", "", HISTORY(FIXED HELD, RECENTLY)), INGRESS("'ip':'" FIXED "'")},
	{"former IP in the requested pool", NULL,
	 WEB("'" ANNOTATION_POOL "':'fixed'", "",
	     INGRESS("'ip':'198.51.100.0'") "," HISTORY(FIXED HELD "; 198.51.100.0", RECENTLY)),
	 INGRESS("'ip':'" FIXED "'")},
	{"edit of a pool on request", NULL, WEB("'" ANNOTATION_FROM_POOL "':'fixed'", "", HAS(9)),
	 "00Z) in pool fixed; 192.0.2.1'"},
	{"undone edit of a pool on request", NULL,
	 WEB("", "", HAS(1) "," HISTORY(FIXED HELD " in pool fixed; 192.0.2.1", RECENTLY)),
	 INGRESS("'ip':'" FIXED "'")},
	{"former IP in another pool on request", NULL,
	 WEB("", "", HAS(1) "," HISTORY(FIXED HELD " in pool fix; 192.0.2.1", RECENTLY)), NULL},
	{"new prefix, PreferDualStack", NULL, WEB(OURS, DUAL, PAIR("192.0.2.3", OLD_V6)),
	 PAIR("192.0.2.3", "2001:db8::1")},
	{"new prefix, RequireDualStack", NULL, WEB(OURS, REQUIRED, PAIR("192.0.2.3", OLD_V6)),
	 PAIR("192.0.2.3", "2001:db8::1")},
	{"new prefix in another pool", NULL, WEB(OURS, REQUIRED, PAIR(FIXED, OLD_V6)),
	 PAIR(FIXED, "2001:db8::1")},
	{"new prefix, shared", OTHER(OURS "," SHARES, REQUIRED, PAIR("192.0.2.3", OLD_V6)),
	 WEB(OURS "," SHARES, REQUIRED, PAIR("192.0.2.3", OLD_V6)),
	 PAIR("192.0.2.3", "2001:db8::1")},
	{"new prefix, while pending", NULL,
	 WEB("", REQUIRED, HISTORY("192.0.2.3, " OLD_V6 HELD, RECENTLY)),
	 PAIR("192.0.2.3", "2001:db8::1")},
	{"new prefix, with an older IPv4 address", NULL,
	 WEB(OURS, REQUIRED,
	     PAIR("192.0.2.3", OLD_V6) "," HISTORY(
		     "192.0.2.2, 2001:db8:8::1" HELD "; 192.0.2.3, " OLD_V6, RECENTLY)),
	 PAIR("192.0.2.3", "2001:db8::1")},
	{"new prefix, with a less preferred pair", NULL,
	 WEB(OURS, REQUIRED,
	     PAIR("192.0.2.3", OLD_V6) "," HISTORY(
		     "192.0.2.3, " OLD_V6 "; 192.0.2.2, 2001:db8::1" HELD, RECENTLY)),
	 PAIR("192.0.2.3", "2001:db8::1")},
	{"new prefix is exhausted", OTHER("", DUAL, PAIR("192.0.2.1", "2001:db8::1")),
	 WEB(OURS, REQUIRED, PAIR("192.0.2.3", OLD_V6)), CLEARED},
	{"Unicode spaces in a request", NULL,
	 WEB("'" ANNOTATION_IPS "':'\\u00a0192.0.2.2\\u3000,\\u20092001:db8::1\\u0085'", DUAL, ""),
	 PAIR("192.0.2.2", "2001:db8::1")},
	{"invisible character in a request", NULL,
	 WEB("'" ANNOTATION_IPS "':'192.0.2.2\\u200b'", "", ""), "192.0.2.2\\\\u200b"},
	{"invisible character in a new request", NULL,
	 WEB("", ",'loadBalancerIP':'192.0.2.2\\u00a0'", HAS(1)), "192.0.2.2\\\\u00a0"},
	{"invisible character in a pool name", NULL,
	 WEB("'" ANNOTATION_POOL "':'pool\\u00a0'", "", ""), "pool\\\\u00a0"},
};

static char *double_quoted(const char *text)
{
	char *copy = xstrdup(text);

	for (char *p = copy; *p; p++)
		*p = *p == '\'' ? '"' : *p;
	return copy;
}

static void *decode(enum api_kind kind, const char *text)
{
	_cleanup_free_ char *quoted = double_quoted(text);
	struct json_object *json = json_tokener_parse(quoted);
	struct err err = {0};
	struct api_object *obj = api_decode(kind, json, &err);

	json_object_put(json);
	if (!obj)
		fail_msg("%s", err.msg);
	return obj;
}

static struct service *adopt(struct assigner *as, const char *text)
{
	struct service *svc = decode(API_SERVICE, text);

	assigner_resync(as, (const struct service *[]){svc}, 1, NOW);
	return svc;
}

static void check(const struct config *cfg, const struct test_case *c)
{
	_cleanup_free_ char *part = double_quoted(c->patch ? c->patch : "'ingress'");
	_cleanup_(buf_fini) struct buf patch = {0};
	struct assigner *as = assigner_new("");
	struct assigner_result result;
	bool conflict = false;

	assigner_set_config(as, cfg);
	if (c->first)
		api_object_free(&adopt(as, c->first)->obj);
	if (c->other)
		api_object_free(&adopt(as, c->other)->obj);
	struct service *web = adopt(as, c->web);

	assigner_reconcile(as, web, NOW, &result);
	(void)assigner_patch(web, &result, true, NOW, &patch);
	for (size_t i = 0; i < result.n_events; i++)
		conflict |= result.events[i].related != NULL;
	if (!strstr(buf_str(&patch), part) != !c->patch || conflict != c->conflict)
		fail_msg("%s: conflict %d, patch %s", c->name, conflict, buf_str(&patch));
	assert_true(allocator_is_consistent(assigner_allocator(as)));
	assigner_result_fini(&result);
	api_object_free(&web->obj);
	assigner_free(as);
}

static int setup(void **state)
{
	struct ipaddresspool *pool =
		decode(API_IPADDRESSPOOL,
		       "{'metadata':{'namespace':'n','name':'pool','annotations':{'a':'\\u0000'}},"
		       "'spec':{'addresses':['192.0.2.1-192.0.2.3','2001:db8::1/128']}}");
	struct ipaddresspool *fixed = decode(
		API_IPADDRESSPOOL, "{'metadata':{'namespace':'n','name':'fixed'},"
				   "'spec':{'addresses':['198.51.100.0/30'],'autoAssign':false}}");
	const struct ipaddresspool *pools[] = {pool, fixed};
	struct objects objs = {.pools = pools, .n_pools = 2, .bgp_extras = ""};
	struct config_report *report;
	struct config *cfg;

	config_build(&objs, &(struct config_options){0}, &cfg, &report);
	config_report_free(report);
	api_object_free(&pool->obj);
	api_object_free(&fixed->obj);
	*state = cfg;
	return 0;
}

static int teardown(void **state)
{
	config_free(*state);
	return 0;
}

static void test_cases(void **state)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check(*state, &cases[i]);
}

/* An invalid request freezes a Service's status, but not the reservation of its previous IP. */
static void test_reservation_of_a_frozen_service_expires(void **state)
{
	struct assigner *as = assigner_new("");
	struct assigner_result result;

	assigner_set_config(as, *state);
	struct service *other =
		adopt(as, OTHER("'" ANNOTATION_IPS "':'nonsense'", "",
				HAS(1) "," HISTORY("192.0.2.3" HELD "; 192.0.2.1", RECENTLY)));
	struct service *web = adopt(as, WEB("", REQUESTS(3), ""));

	assigner_reconcile(as, web, NOW, &result);
	assert_int_equal(result.ips.n, 0);
	assigner_result_fini(&result);

	assigner_reconcile(as, other, NOW, &result);
	usec_t expires = result.expires;

	assert_true(result.keep_ips && expires > NOW);
	assigner_result_fini(&result);

	(void)assigner_take_recheck(as);
	assigner_reconcile(as, other, expires, &result);
	assert_true(assigner_take_recheck(as));
	assigner_result_fini(&result);

	assigner_reconcile(as, web, expires, &result);
	assert_int_equal(result.ips.n, 1);
	assigner_result_fini(&result);
	api_object_free(&web->obj);
	api_object_free(&other->obj);
	assigner_free(as);
}

static void test_nothing_is_cleared_before_the_first_pool(void **state)
{
	(void)state;
	check(NULL, &(struct test_case){"no pool yet", NULL, WEB(OURS, "", HAS(1)), NULL});
}

static void test_services_have_no_size_limit(void **state)
{
	_cleanup_(buf_fini) struct buf text = {0};

	(void)state;
	buf_printf(&text,
		   "{'metadata':{'name':'big'},'spec':{'loadBalancerIP':'%*s','externalIPs':[",
		   (int)API_STRING_MAX + 1, "");
	for (size_t i = 0; i < API_LIST_MAX; i++)
		buf_add_str(&text, "'1::',");
	buf_add_str(&text, "'1::']}}");
	struct service *svc = decode(API_SERVICE, buf_str(&text));

	assert_int_equal(svc->external_ips.n, API_LIST_MAX + 1);
	api_object_free(&svc->obj);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cases),
		cmocka_unit_test(test_reservation_of_a_frozen_service_expires),
		cmocka_unit_test(test_nothing_is_cleared_before_the_first_pool),
		cmocka_unit_test(test_services_have_no_size_limit),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
