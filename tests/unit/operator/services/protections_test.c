/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks every rule that protects an IP against every way of getting an IP, for both IP families,
 * and with the protected IP alone, first and second in each list.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "operator/ipam/control_plane.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner.h"
#include "tests/unit/operator/ipam/allocator_check.h"

#define NOW (48 * 3600 * USEC_PER_SEC)

/*
 * In the JSON below, $1 and $2 are the two IPs of a list. One is the protected IP, and the other is
 * of the other family. $L is the list as text.
 */
#define INGRESS "'loadBalancer':{'ingress':[{'ip':'$1'},{'ip':'$2'}]}"
#define HISTORY(hour)                                                                              \
	"'conditions':[{'type':'" ASSIGNER_HISTORY "','message':'$L (from 1970-01-01T" hour        \
	":00:00Z to 1970-01-01T" hour ":30:00Z)','lastTransitionTime':'1970-01-02T23:00:00Z'}]"
#define DUAL(policy) ",'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilyPolicy':'" policy "'"
#define KEY(key)     "'" ANNOTATION_SHARING "':'" key "',"
#define PORTS(a, b)  ",'ports':[{'port':" #a "},{'port':" #b "}]"
#define LOCAL(app)   ",'externalTrafficPolicy':'Local','selector':{'a':'b','app':'" app "'}"

enum way { AUTOMATIC, NAMED_POOL, REQUEST, RESTORE, BACKUP, SECOND_FAMILY, STATUS, WAY_COUNT };
#define BY(way) (1u << (way))
#define ALL     (BY(WAY_COUNT) - 1)

static const struct {
	const char *name, *annotations, *status;
} ways[WAY_COUNT] = {
	{"automatic", "", ""},
	{"named pool", "'" ANNOTATION_POOL "':'pool',", ""},
	{"request", "'" ANNOTATION_IPS "':'$L',", ""},
	{"history", "", HISTORY("01")},
	{"backup", "'" ANNOTATION_LAST_IPS "':'$L',", ""},
	{"second family", "", "'loadBalancer':{'ingress':[{'ip':'$O'}]}"}, /* $O is the other IP. */
	{"status", "", INGRESS},
};

static const struct protection {
	const char *name;
	unsigned allowed; /* the ways in which the Service d/web gets the protected IP */
	const char *pool; /* additional fields of the pool's spec */
	/* Another Service, if other_spec is set. */
	const char *other_ns, *other_annotations, *other_spec, *other_status;
	const char *annotations, *spec; /* of d/web */
	enum network_role role;         /* of the protected IP; NETWORK_HOST stands for none */
	bool control_plane, only_ipv4, other_is_pending;
	bool two_pools; /* The other IP of d/web is in the unrestricted pool "open". */
} protections[] = {
	{"none", ALL},
	{"allocated", 0, "", "e", "", "", INGRESS},
	{"other class", BY(STATUS), "", "e", "", ",'loadBalancerClass':'x'", INGRESS},
	{"external IP", BY(STATUS) | BY(RESTORE), "", "e", "", ",'externalIPs':['$1','$2']", "",
	 .other_is_pending = true},
	{"external IP of the namespace", BY(STATUS) | BY(RESTORE) | BY(REQUEST), "", "d", "",
	 ",'externalIPs':['$1','$2']", "", .other_is_pending = true},
	{"external IP with another key", BY(STATUS) | BY(RESTORE), "", "e", KEY("a"),
	 ",'externalIPs':['$1','$2']", "", KEY("b"), .other_is_pending = true},
	{"reserved", BY(STATUS), "", "e", "", "", HISTORY("02"), .other_is_pending = true},
	{"reserved in the namespace", BY(STATUS), "", "d", "", "", HISTORY("02"),
	 .other_is_pending = true},
	{"control plane", BY(STATUS), .control_plane = true},
	{"gateway", BY(STATUS) | BY(REQUEST), .role = NETWORK_GATEWAY},
	{"broadcast", BY(STATUS) | BY(REQUEST), .role = NETWORK_BROADCAST, .only_ipv4 = true},
	{"avoidAddresses", BY(STATUS), ",'avoidAddresses':['$1','$2']"},
	{"avoidBuggyIPs", 0, ",'avoidBuggyIPs':true", .only_ipv4 = true},
	{"autoAssign", ALL & ~BY(AUTOMATIC) & ~BY(BACKUP), ",'autoAssign':false"},
	{"autoAssign of one pool", BY(NAMED_POOL) | BY(REQUEST) | BY(RESTORE) | BY(STATUS),
	 ",'autoAssign':false", .two_pools = true},
	{"namespaces of one pool", 0, ",'serviceAllocation':{'namespaces':['e']}",
	 .two_pools = true},
	{"another pool is requested", 0, .annotations = "'" ANNOTATION_POOL "':'open',",
	 .two_pools = true},
	{"namespaces", 0, ",'serviceAllocation':{'namespaces':['dd','e']}"},
	{"serviceSelectors", 0,
	 ",'serviceAllocation':{'serviceSelectors':[{'matchLabels':{'a':'b'}}]}"},
	{"shared", ALL, "", "e", KEY("k"), PORTS(1, 2), INGRESS, KEY("k"), PORTS(3, 4)},
	{"shared with policy Local", ALL, "", "d", KEY("k"), LOCAL("x"), INGRESS, KEY("k"),
	 LOCAL("x")},
	{"other key", 0, "", "d", KEY("k"), "", INGRESS, KEY("kk")},
	{"owner without a key", 0, "", "d", "", "", INGRESS, KEY("k")},
	{"joiner without a key", 0, "", "d", KEY("k"), "", INGRESS},
	{"first port", 0, "", "d", KEY("k"), PORTS(3, 1), INGRESS, KEY("k"), PORTS(3, 4)},
	{"second port", 0, "", "d", KEY("k"), PORTS(1, 4), INGRESS, KEY("k"), PORTS(3, 4)},
	{"other policy", 0, "", "d", KEY("k"), "", INGRESS, KEY("k"), LOCAL("x")},
	{"other selector", 0, "", "d", KEY("k"), LOCAL("y"), INGRESS, KEY("k"), LOCAL("x")},
	{"Local in another namespace", BY(STATUS), "", "dd", KEY("k"), LOCAL("x"), INGRESS,
	 KEY("k"), LOCAL("x")},
	{"Local owner without a selector", BY(STATUS), "", "e", KEY("k"),
	 ",'externalTrafficPolicy':'Local'", INGRESS, KEY("k")},
	{"Local joiner without a selector", BY(STATUS), "", "e", KEY("k"), "", INGRESS, KEY("k"),
	 ",'externalTrafficPolicy':'Local'"},
};

/* The pool "pool" has one IP of each family. The other Service can also use the pool "spare". */
static const char *const pool_ips[] = {"192.0.2.0", "2001:db8::1"};
static const char *const spare_ips[] = {"198.51.100.1", "2001:db8:1::1"};

enum position { ALONE, FIRST, SECOND, POSITION_COUNT };

struct layout {
	const char *ip, *other; /* the protected IP, and the other IP in its list */
	enum position position;
};

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

static void *decode(enum api_kind kind, const struct layout *l, char *template)
{
	const char *first = l->position == SECOND ? l->other : l->ip;
	const char *second = l->position == FIRST ? l->other : l->position == SECOND ? l->ip : "";
	_cleanup_(buf_fini) struct buf text = {0};
	struct err err = {0};

	for (const char *c = template; *c; c++) {
		if (*c != '$')
			buf_add(&text, c, 1);
		else if (*++c == 'L')
			buf_printf(&text, "%s%s%s", first, *second ? ", " : "", second);
		else
			buf_add_str(&text, *c == '1' ? first : *c == '2' ? second : l->other);
	}
	free(template);
	struct json_object *json = json_tokener_parse(buf_str(&text));
	void *obj = json ? api_decode(kind, json, &err) : NULL;

	json_object_put(json);
	if (!obj)
		fail_msg("%s: %s", buf_str(&text), err.msg);
	return obj;
}

static struct service *service_new(const struct layout *l, const char *ns, const char *name,
				   const char *annotations, const char *spec, const char *status)
{
	return decode(
		API_SERVICE, l,
		xasprintf("{'metadata':{'namespace':'%s','name':'%s','annotations':{%s'a':'b'}},"
			  "'spec':{'type':'LoadBalancer','clusterIP':'%s'%s},'status':{%s}}",
			  ns, name, annotations, strchr(l->ip, ':') ? "fd00::1" : "10.9.0.1", spec,
			  status));
}

static void load(struct assigner *as, struct service *svc, bool reconcile)
{
	struct assigner_result result;

	assigner_resync(as, (const struct service *[]){svc}, 1, NOW);
	if (reconcile) {
		assigner_reconcile(as, svc, NOW, &result);
		assigner_result_fini(&result);
	}
	api_object_free(&svc->obj);
}

static struct ipaddresspool *pool_new(const struct layout *l, const char *name, const char *first,
				      const char *second, const char *spec)
{
	return decode(API_IPADDRESSPOOL, l,
		      xasprintf("{'metadata':{'namespace':'n','name':'%s'},'spec':{'addresses':['%"
				"s-%s','%s-%s']%s}}",
				name, first, first, second, second, spec));
}

static struct config *config_new(const struct protection *p, const struct layout *ours,
				 const struct layout *theirs)
{
	const char *filler = strchr(ours->ip, ':') ? "2001:db8:2::1" : "203.0.113.2";
	struct ipaddresspool *pools[] = {
		pool_new(theirs, "pool", ours->ip, p->two_pools ? filler : ours->other,
			 or_empty(p->pool)),
		pool_new(theirs, "spare", spare_ips[0], spare_ips[1], ",'autoAssign':false"),
		pool_new(theirs, "open", ours->other,
			 strchr(ours->ip, ':') ? "203.0.113.2" : "2001:db8:2::1", ""),
	};
	struct objects objs = {
		.pools = (const void *)pools, .n_pools = p->two_pools ? 3 : 2, .bgp_extras = ""};
	struct config_report *report;
	struct config *cfg;

	config_build(&objs, &(struct config_options){0}, &cfg, &report);
	assert_int_equal(cfg->n_pools, objs.n_pools);
	config_report_free(report);
	for (size_t i = 0; i < ARRAY_SIZE(pools); i++)
		api_object_free(&pools[i]->obj);
	return cfg;
}

static void protect(struct assigner *as, const struct protection *p, const struct layout *theirs)
{
	if (p->other_spec) {
		_cleanup_free_ char *spec = xasprintf("%s" DUAL("RequireDualStack"), p->other_spec);

		load(as,
		     service_new(theirs, p->other_ns, "other", p->other_annotations, spec,
				 p->other_status),
		     !p->other_is_pending);
	}
	if (p->role != NETWORK_HOST) {
		struct network_ips network = {0};
		struct ip ip;

		assert_true(ip_parse(theirs->ip, &ip));
		network_ips_add(&network, &ip, p->role, NULL);
		assigner_set_network(as, &network);
	}
	if (!p->control_plane)
		return;
	struct pod *pods[2];

	for (size_t i = 0; i < 2; i++)
		pods[i] = decode(
			API_POD, theirs,
			xasprintf("{'metadata':{'namespace':'" CONTROL_PLANE_NAMESPACE
				  "','name':'p',"
				  "'annotations':{'" CONTROL_PLANE_ANNOTATION "':'%s'}}}",
				  (i == 0) == (theirs->position == FIRST) ? "$L" : "203.0.113.1"));
	assigner_set_vip_pods(as, (const void *)pods, 2);
	api_object_free(&pods[0]->obj);
	api_object_free(&pods[1]->obj);
}

static bool gets_ip(const struct protection *p, enum way way, unsigned fam, enum position position)
{
	const struct layout ours = {pool_ips[fam], pool_ips[!fam], position};
	const struct layout theirs = {pool_ips[fam], spare_ips[!fam],
				      position == FIRST ? FIRST : SECOND};
	_cleanup_free_ char *annotations =
		xasprintf("%s%s", ways[way].annotations, or_empty(p->annotations));
	_cleanup_free_ char *spec = xasprintf("%s%s", or_empty(p->spec),
					      position == ALONE ? "" : DUAL("PreferDualStack"));
	struct config *cfg = config_new(p, &ours, &theirs);
	struct assigner *as = assigner_new("");
	struct alloc_info info = {0};
	struct ip ip;

	assigner_set_config(as, cfg);
	protect(as, p, &theirs);
	load(as, service_new(&ours, "d", "web", annotations, spec, ways[way].status), true);
	(void)allocator_find(assigner_allocator(as), "d/web", &info);
	assert_true(allocator_is_consistent(assigner_allocator(as)));
	assigner_free(as);
	config_free(cfg);
	assert_true(ip_parse(ours.ip, &ip));
	return alloc_ips_contain(&info.ips, &ip);
}

static void test_protections(void **state)
{
	unsigned wrong = 0;

	(void)state;
	for (const struct protection *p = protections; p < protections + ARRAY_SIZE(protections);
	     p++) {
		for (unsigned i = 0;
		     i < (unsigned)WAY_COUNT * POSITION_COUNT * (p->only_ipv4 ? 1 : 2); i++) {
			enum way way = i % WAY_COUNT;
			enum position position = i / WAY_COUNT % POSITION_COUNT;
			unsigned fam = i / WAY_COUNT / POSITION_COUNT;

			if ((way == SECOND_FAMILY && position == ALONE) ||
			    gets_ip(p, way, fam, position) == !!(p->allowed & BY(way)))
				continue;
			print_error("%s, %s, %s, position %u\n", p->name, ways[way].name,
				    fam_name(fam), position);
			wrong++;
		}
	}
	assert_int_equal(wrong, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_protections)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
