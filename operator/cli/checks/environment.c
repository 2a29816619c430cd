/*
 * Checks the cluster environment: kube-proxy, MetalLB and other load balancers, VIP distribution,
 * node IPs and clock skew. No I/O.
 */
#include <string.h>

#include "metallb/api.h"
#include "metallb/clock.h"
#include "metallb/config.h"
#include "metallb/ip.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/coexist/kube_proxy.h"
#include "operator/coexist/workload.h"

/* How far a clock may be ahead of the API server's clock. */
#define AHEAD_MAX (5 * USEC_PER_SEC)
/* Maximum age of a Ready node's Lease, which the kubelet renews every 10 s. */
#define BEHIND_MAX (60 * USEC_PER_SEC)
#define EVENT_AGE  (180 * USEC_PER_SEC)

/* ---- kube-proxy ---- */

void check_kube_proxy(struct checker *d)
{
	const struct fact_result *map = &d->f->results[FACT_KUBE_PROXY];
	_cleanup_(buf_fini) struct buf mode = {0};

	/*
	 * Many CNI plugins replace kube-proxy, so only `kubectl metallb doctor` reports a missing
	 * kube-proxy ConfigMap.
	 */
	if ((d->set == CHECKS_STATUS && !map->value && !map->error) ||
	    !check_require(d, FACT_KUBE_PROXY))
		return;
	switch (kube_proxy_check(map->value, &mode)) {
	case KUBE_PROXY_OK:
		check_report(d, OK, NULL, "mode %s is compatible", buf_str(&mode));
		break;
	case KUBE_PROXY_NO_STRICT_ARP:
		check_report(d, BAD, "kubectl metallb doctor --fix strict-arp",
			     "mode ipvs without strictARP: every node replies to ARP requests for "
			     "every VIP");
		break;
	case KUBE_PROXY_UNKNOWN:
		check_report(d, UNKNOWN, NULL,
			     "not checked: ConfigMap " KUBE_PROXY_NS "/" KUBE_PROXY_CONFIG
			     " contains no KubeProxyConfiguration");
		break;
	}
}

/* ---- other load balancers ---- */

/*
 * Returns the severity for a workload that runs another load balancer: an error in the
 * administrator's namespaces, and a warning elsewhere. Any tenant can run such an image, but lacks
 * the RBAC permissions to interfere with IP allocation.
 */
static enum result workload_severity(const struct checker *d, json_object *workload)
{
	const char *ns = kube_meta_str(workload, "namespace");
	bool trusted = strcmp(ns, d->f->ns) == 0 || strcmp(ns, "kube-system") == 0 ||
		       strcmp(ns, "metallb-system") == 0;

	return trusted ? BAD : WARN;
}

static size_t report_metallb(struct checker *d, enum fact fact)
{
	const char *image;
	size_t n = 0;

	json_for_each (d->f->results[fact].value, o) {
		enum workload_kind kind = workload_classify(o, &image);

		if (kind != WORKLOAD_METALLB_CONTROLLER && kind != WORKLOAD_METALLB_SPEAKER)
			continue;
		n++;
		check_report(d, workload_severity(d, o), FIX_MIGRATE,
			     "MetalLB's %s is also running: %s/%s with image %s",
			     kind == WORKLOAD_METALLB_SPEAKER ? "speaker" : "controller",
			     kube_meta_str(o, "namespace"), kube_meta_str(o, "name"), image);
	}
	return n;
}

void check_metallb(struct checker *d)
{
	if (!check_require(d, FACT_DEPLOYMENTS) || !check_require(d, FACT_DAEMONSETS))
		return;
	if (report_metallb(d, FACT_DEPLOYMENTS) + report_metallb(d, FACT_DAEMONSETS) == 0)
		check_report(d, OK, NULL, "MetalLB is not running");
}

/*
 * Returns the product name if the workload's image is that of another load balancer that manages
 * Services without a loadBalancerClass. Otherwise, returns NULL.
 */
static const char *load_balancer_name(json_object *workload)
{
	static const struct {
		const char *image, *product;
	} known[] = {
		{"klipper-lb", "k3s ServiceLB"}, {"purelb/allocator", "PureLB"},
		{"openelb", "OpenELB"},          {"kube-vip-cloud-provider", "kube-vip"},
		{"kube-loxilb", "LoxiLB"},
	};

	json_for_each (workload_containers(workload), item)
		for (size_t i = 0; i < ARRAY_SIZE(known); i++)
			if (strstr(kube_json_str(item, "image"), known[i].image))
				return known[i].product;
	return NULL;
}

static size_t report_other_load_balancers(struct checker *d, enum fact fact)
{
	size_t n = 0;

	json_for_each (d->f->results[fact].value, o) {
		const char *product = load_balancer_name(o);

		if (!product)
			continue;
		n++;
		check_report(d, workload_severity(d, o),
			     "remove the other load balancer, or set loadBalancerClass in the Helm "
			     "values or the MetalLB resource, and in your Services",
			     "%s (%s/%s) also manages Services without a loadBalancerClass",
			     product, kube_meta_str(o, "namespace"), kube_meta_str(o, "name"));
	}
	return n;
}

/* ---- pool ranges ---- */

/* Returns the name of a pool that overlaps the IP or CIDR, or NULL. */
static const char *overlapping_pool(const struct config *config, const char *text)
{
	struct prefix prefix;
	struct ip ip;

	if (ip_parse(text, &ip))
		prefix = prefix_of(&ip, IP_BITS(ip.family));
	else if (!prefix_parse(text, &prefix))
		return NULL;
	struct ip_range range = {prefix.ip, prefix_last(&prefix)};

	for (size_t i = 0; i < config->n_pools; i++)
		for (size_t k = 0; k < config->pools[i].n_ranges; k++)
			if (ranges_overlap(&config->pools[i].ranges[k].range, &range))
				return config->pools[i].name;
	return NULL;
}

/*
 * Reports each Service that this installation manages but whose IP is in no IPAddressPool. Returns
 * the number of such Services.
 */
static size_t report_foreign_ips(struct checker *d)
{
	size_t n = 0;

	for (size_t i = 0; i < d->cluster->n_services; i++) {
		const struct service *svc = d->cluster->services[i].svc;
		const char *ip = svc->ingress.n > 0 ? svc->ingress.items[0] : NULL;

		if (!ip || overlapping_pool(d->cluster->config, ip))
			continue;
		n++;
		check_report(d, BAD,
			     "restore its pool, or find the controller that assigned the IP",
			     "%s/%s has %s, which is in no IPAddressPool", svc->obj.meta.namespace,
			     svc->obj.meta.name, *ip ? ip : svc->ingress_hostnames.items[0]);
	}
	return n;
}

void check_other_controllers(struct checker *d)
{
	const char *class = d->cluster->settings.lb_class;
	size_t n = 0;

	if (!check_require(d, FACT_DEPLOYMENTS) || !check_require(d, FACT_DAEMONSETS) ||
	    !check_require(d, FACT_SERVICES) || !check_require(d, FACT_POOLS))
		return;
	if (!*class)
		n = report_other_load_balancers(d, FACT_DEPLOYMENTS) +
		    report_other_load_balancers(d, FACT_DAEMONSETS);
	n += report_foreign_ips(d);
	if (n == 0)
		check_report(d, OK, NULL, "no other controller manages Services with %s%s",
			     *class ? "class " : "no class", class);
}

/* ---- VIP distribution ---- */

void check_layer2_balance(struct checker *d)
{
	_cleanup_(table_fini) struct table latest = {0}; /* pod name -> its latest Event */
	json_object *events = check_require(d, FACT_EVENTS);
	size_t n = 0;

	json_for_each (events, e) {
		const char *pod = json_str_at(e, "involvedObject", "name");

		if ((json_is(e, "reason", "VIPsUnbalanced") ||
		     json_is(e, "reason", "VIPsBalanced")) &&
		    strcmp(kube_json_str(e, "lastTimestamp"),
			   kube_json_str(table_find(&latest, pod), "lastTimestamp")) >= 0)
			table_set(&latest, pod, e);
	}
	/* Speakers repeat the Event while the imbalance lasts. A deleted pod cannot end it. */
	table_for_each (&latest, e) {
		usec_t at;

		if (!json_is(e->value, "reason", "VIPsUnbalanced") ||
		    !json_find_named(d->f->results[FACT_PODS].value, e->key) ||
		    !clock_parse_rfc3339(kube_json_str(e->value, "lastTimestamp"), &at) ||
		    d->f->now - at > EVENT_AGE)
			continue;
		n++;
		check_report(d, WARN,
			     "kubectl metallb rebalance; moving a VIP drops its open connections",
			     "%s", kube_json_str(e->value, "message"));
	}
	if (events && n == 0)
		check_report(d, OK, NULL, "no node owns more than twice its share of the VIPs");
}

/* ---- nodes ---- */

/* Returns the name of the pool that can allocate the IP in `text`, or NULL. */
static const char *allocating_pool(const struct config *config, const char *text)
{
	struct ip ip;

	if (!ip_parse(text, &ip) || !config_can_allocate(config, &ip))
		return NULL;
	return config_pool_of(config, &ip)->name;
}

static size_t report_overlaps(struct checker *d, json_object *node)
{
	json_object *addresses = json_at(node, "status", "addresses");
	const char *name = kube_meta_str(node, "name"), *pool;
	size_t n = 0;

	json_for_each (addresses, entry) {
		const char *a = kube_json_str(entry, "address");

		if (!(pool = allocating_pool(d->cluster->config, a)))
			continue;
		n++;
		check_report(d, WARN,
			     "if Services must fail over, add the IP to spec.avoidAddresses",
			     "address %s of node %s is in pool %s", a, name, pool);
	}
	json_for_each (json_at(node, "spec", "podCIDRs"), cidr) {
		const char *c = json_object_get_string(cidr);

		if (!c || !(pool = overlapping_pool(d->cluster->config, c)))
			continue;
		n++;
		check_report(d, BAD, "choose a range outside the pod CIDRs",
			     "pool %s overlaps the pod CIDR of node %s (%s)", pool, name, c);
	}
	return n;
}

/* Repeats the admission warning, which GitOps tools do not show. */
static void report_off_link(struct checker *d)
{
	const struct config *config = d->cluster->config;

	for (size_t i = 0; i < config->n_pools; i++) {
		const struct config_pool *pool = &config->pools[i];
		int range = config_pool_off_link(pool, &d->cluster->health.subnets);

		if (pool->n_l2advs > 0 && range >= 0)
			check_report(d, WARN,
				     "use addresses from the nodes' subnet, unless the clients or "
				     "their router have an on-link route to the pool",
				     "%s of layer 2 pool %s is in no node's subnet",
				     pool->ranges[range].text, pool->name);
	}
}

void check_node_addresses(struct checker *d)
{
	json_object *nodes = check_require(d, FACT_NODES);
	size_t n = 0;

	if (!nodes || !check_require(d, FACT_POOLS))
		return;
	json_for_each (nodes, node)
		n += report_overlaps(d, node);
	if (n == 0)
		check_report(d, OK, NULL, "no pool overlaps the IPs or pod CIDRs of the %zu nodes",
			     json_count(nodes));
	report_off_link(d);
}

/* ---- clocks ---- */

/*
 * Detects clock skew from the Lease's renewTime, which the Lease holder sets from its own clock.
 * Returns true if skew was reported.
 */
static bool report_clock_skew(struct checker *d, json_object *lease, const char *subject,
			      bool alive)
{
	usec_t renewed;

	if (!clock_parse_rfc3339(json_str_at(lease, "spec", "renewTime"), &renewed))
		return false;
	int64_t ahead = renewed - d->f->now;

	if (ahead > AHEAD_MAX)
		check_report(d, BAD, "synchronize the clocks (NTP)",
			     "the clock of %s is %lld s ahead of the API server's", subject,
			     (long long)(ahead / USEC_PER_SEC));
	else if (alive && -ahead > BEHIND_MAX)
		check_report(d, BAD, "synchronize the clocks (NTP)",
			     "the clock of %s seems to be %lld s behind the API server's: the node "
			     "is Ready, but the renewTime of its Lease is that far in the past",
			     subject, (long long)(-ahead / USEC_PER_SEC));
	else
		return false;
	return true;
}

void check_clocks(struct checker *d)
{
	json_object *leases = check_require(d, FACT_NODE_LEASES);
	json_object *own = d->f->results[FACT_LEASE].value;
	size_t n = 0;

	if (!leases || d->f->now == 0) {
		if (leases)
			check_report(d, UNKNOWN, NULL,
				     "not checked: the API server sent no Date header");
		return;
	}
	json_for_each (leases, lease) {
		const char *name = kube_meta_str(lease, "name");
		_cleanup_free_ char *subject = xasprintf("node %s", name);

		n += report_clock_skew(
			d, lease, subject,
			json_true_condition(cluster_health_node(&d->cluster->health, name)->node,
					    "Ready"));
	}
	n += own && report_clock_skew(d, own, "the operator", false);
	if (n == 0)
		check_report(d, OK, NULL, "the clocks of %zu nodes agree with the API server's",
			     json_count(leases));
}
