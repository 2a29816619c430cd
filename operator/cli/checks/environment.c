/* SPDX-License-Identifier: Apache-2.0 */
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

#define FIX_OTHER_PROXY   "if a proxy runs in IPVS mode, enable strictARP in its settings"
#define ENABLE_STRICT_ARP "kubectl metallb doctor --fix strict-arp -n %s"

/* ---- kube-proxy ---- */

/* Returns whether the Service has an IPv4 VIP that is, or is meant to be, announced in layer 2. */
static bool uses_arp(const struct cluster *cl, const struct cluster_service *service)
{
	bool has_owner = false;
	struct ip ip;

	for (size_t i = 0; i < service->n_announcements; i++)
		has_owner |= service->announcements[i].status->obj.kind == API_SERVICEL2STATUS;
	if (!has_owner && service->n_announcements > 0)
		return false;
	for (size_t i = 0; i < service->svc->ingress.n; i++) {
		if (!ip_parse(service->svc->ingress.items[i], &ip) || ip.family != IP_V4)
			continue;
		const struct config_pool *pool = config_pool_of_vip(cl->config, service->svc, &ip);

		if (pool && pool->n_l2advs > 0)
			return true;
		/* A speaker may use the previous version of the pool or advertisement. */
		if (has_owner && (!pool || cl->retains[API_L2ADVERTISEMENT]))
			return true;
	}
	return false;
}

static bool any_service_uses_arp(const struct cluster *cl)
{
	for (size_t i = 0; i < cl->n_services; i++)
		if (uses_arp(cl, &cl->services[i]))
			return true;
	return false;
}

/* Returns whether the Service's clients fail if the wrong node replies to their ARP requests. */
static bool depends_on_owner(const struct cluster *cl, const struct cluster_service *service)
{
	return service_is_local(service->svc) && service->n_announcements > 0 &&
	       uses_arp(cl, service);
}

/* Returns whether the node's kernel replies to ARP for the VIPs that kube-proxy has bound. */
static bool lacks_strict_arp(const struct reported_health *rh)
{
	return json_find(reported_health_get(rh, "addressesInPools"), "interface", IPVS_INTERFACE);
}

/* Returns a node that attracts the Service's clients with ARP replies and drops them, or NULL. */
static const char *find_dropping_node(const struct cluster *cl,
				      const struct cluster_service *service)
{
	if (!depends_on_owner(cl, service))
		return NULL;
	table_for_each (&cl->health.nodes, e)
		if (lacks_strict_arp(e->value) && !cluster_has_endpoint(service, e->key))
			return e->key;
	return NULL;
}

/* The ConfigMap only selects the remedy: kube-proxy may predate an edit, or use other settings. */
static void strict_arp_fix(const struct facts *f, enum kube_proxy_arp configured, const char *mode,
			   struct fix *fix)
{
	if (configured == KUBE_PROXY_NO_STRICT_ARP) {
		fix_suggest(fix, f->kubectl_flags, ENABLE_STRICT_ARP, f->ns);
	} else if (strcmp(mode, "ipvs") == 0) {
		buf_add_str(&fix->text, "restart kube-proxy to apply strictARP from its ConfigMap");
		fix_suggest(fix, f->kubectl_flags, KUBE_PROXY_RESTART);
	} else {
		buf_add_str(&fix->text,
			    "enable strictARP in kube-proxy's settings, and restart it; if it no "
			    "longer uses IPVS, delete the interface " IPVS_INTERFACE);
	}
}

static void report_replying_node(struct checker *ck, const char *node, const char *service,
				 const struct fix *fix)
{
	check_report_on(
		ck, ABOUT(.service = service, .node = node, .label = node, .layer2 = true), BAD,
		NULL,
		"IPVS without strictARP on {}: the kernel replies to ARP requests for every VIP");
	check_set_fix(ck, fix);
}

/* Reports the nodes on which strictARP is not in effect. Returns whether there are any. */
static bool report_replying_nodes(struct checker *ck, const struct fix *fix)
{
	const struct cluster *cl = ck->cluster;
	bool found = false;

	table_for_each (&cl->health.nodes, e) {
		if (!lacks_strict_arp(e->value))
			continue;
		report_replying_node(ck, e->key, NULL, fix);
		found = true;
	}
	for (size_t i = 0; found && i < cl->n_services; i++) {
		const char *node = find_dropping_node(cl, &cl->services[i]);

		if (node)
			report_replying_node(ck, node, cl->services[i].key, fix);
	}
	return found;
}

/* kube-proxy also binds the VIPs on nodes without a speaker, where nothing observes the kernel. */
static void report_unobserved_nodes(struct checker *ck)
{
	const struct cluster *cl = ck->cluster;

	for (size_t i = 0; cl->health.n_reports > 0 && i < cl->n_nodes; i++) {
		const char *node = cl->nodes[i]->obj.meta.name;
		const struct reported_health *rh = cluster_health_node(&cl->health, node);

		if (!rh->pod && !rh->observed)
			check_report_on(
				ck, ABOUT(.node = node, .label = node), NOTE,
				"restart kube-proxy there if it started before strictARP was set",
				"strictARP is not checked on {}: no speaker runs there");
	}
}

/* Evaluates a ConfigMap without strictARP, given that no speaker sees its kernel reply. */
static void check_without_strict_arp(struct checker *ck)
{
	const struct cluster *cl = ck->cluster;

	if (ck->lacks_data)
		return;
	if (!any_service_uses_arp(cl)) {
		check_report(ck, NOTE, NULL,
			     "mode ipvs without strictARP: harmless until an IPv4 VIP is announced "
			     "in layer 2");
		check_suggest(ck, ENABLE_STRICT_ARP, ck->f->ns);
		return;
	}
	/* Without speakers, as before a migration, assume the kernel's default. */
	if (cl->health.n_reports == 0 && !workload_find_ours(ck->f, FACT_DAEMONSETS)) {
		check_report(ck, BAD, NULL,
			     "mode ipvs without strictARP: by default, every node replies to ARP "
			     "requests for every VIP");
		check_suggest(ck, ENABLE_STRICT_ARP, ck->f->ns);
		return;
	}
	for (size_t i = 0; i < cl->n_nodes; i++) {
		const char *node = cl->nodes[i]->obj.meta.name;
		const struct reported_health *rh = cluster_health_node(&cl->health, node);

		if (rh->report || rh->replacing || rh->starting)
			continue;
		check_report_on(ck, ABOUT(.node = node, .label = node, .layer2 = true), WARN, NULL,
				"mode ipvs without strictARP: {} may reply to ARP requests for "
				"every VIP, and no speaker checks that");
		check_suggest(ck, ENABLE_STRICT_ARP, ck->f->ns);
	}
	if (ck->n_problems > 0)
		return;
	check_report(ck, NOTE, NULL,
		     "mode ipvs without strictARP: harmless while the nodes' kernels ignore ARP "
		     "requests for the VIPs");
	check_suggest(ck, ENABLE_STRICT_ARP, ck->f->ns);
}

void check_kube_proxy(struct checker *ck)
{
	const struct cluster *cl = ck->cluster;
	const struct fact_result *map = &ck->f->results[FACT_KUBE_PROXY];
	_cleanup_(buf_fini) struct buf mode = {0};
	_cleanup_(fix_fini) struct fix fix = {0};
	enum kube_proxy_arp configured = kube_proxy_check(map->value, &mode);

	strict_arp_fix(ck->f, configured, buf_str(&mode), &fix);
	if ((any_service_uses_arp(cl) && report_replying_nodes(ck, &fix)) || map->error)
		return;
	if (!map->value) {
		check_report(
			ck, NOTE, FIX_OTHER_PROXY,
			"there is no kube-proxy ConfigMap, as is normal with k3s or an eBPF proxy");
		return;
	}
	switch (configured) {
	case KUBE_PROXY_OK:
		if (strcmp(buf_str(&mode), "ipvs") == 0)
			report_unobserved_nodes(ck);
		check_pass(ck, "%s%s is compatible", mode.len ? "mode " : "the default mode",
			   buf_str(&mode));
		break;
	case KUBE_PROXY_NO_STRICT_ARP:
		check_without_strict_arp(ck);
		break;
	/* kube-proxy is configured elsewhere, which no permission changes. */
	case KUBE_PROXY_UNKNOWN:
		check_report(ck, NOTE, FIX_OTHER_PROXY,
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
static enum severity workload_severity(const struct checker *ck, json_object *workload)
{
	const char *ns = kube_meta_str(workload, "namespace");
	bool trusted = strcmp(ns, ck->f->ns) == 0 || strcmp(ns, "kube-system") == 0 ||
		       strcmp(ns, "metallb-system") == 0;

	return trusted ? BAD : WARN;
}

static void report_metallb(struct checker *ck, enum fact fact)
{
	const char *image;

	json_for_each (ck->f->results[fact].value, o) {
		enum workload_kind kind = workload_classify(o, &image);

		if (kind != WORKLOAD_METALLB_CONTROLLER && kind != WORKLOAD_METALLB_SPEAKER)
			continue;
		check_report(ck, workload_severity(ck, o), FIX_MIGRATE,
			     "MetalLB's %s is also running: %s/%s with image %s",
			     kind == WORKLOAD_METALLB_SPEAKER ? "speaker" : "controller",
			     kube_meta_str(o, "namespace"), kube_meta_str(o, "name"), image);
	}
}

void check_metallb(struct checker *ck)
{
	/* The Operator would recreate MetalLB's workloads, so deleting them is no fix. */
	if (check_has_two_operators(ck->f)) {
		check_metallb_operator(ck);
		return;
	}
	report_metallb(ck, FACT_DEPLOYMENTS);
	report_metallb(ck, FACT_DAEMONSETS);
	table_for_each (&ck->cluster->foreign, e)
		if (cluster_has_old_speaker(ck->cluster, e->key))
			check_report_on(ck, ABOUT(.label = e->key), WARN,
					"finish the speakers' rollout, or roll back",
					"MetalLB's speaker still runs on {}");
	check_pass(ck, "MetalLB is not running");
}

static bool runs_image(json_object *workload, const char *name)
{
	json_for_each (workload_containers(workload), item)
		if (strstr(kube_json_str(item, "image"), name))
			return true;
	return false;
}

/* ServiceLB is part of the k3s server, and creates a DaemonSet for each of its Services. */
static void report_servicelb(struct checker *ck)
{
	json_object *found = NULL;

	json_for_each (ck->f->results[FACT_DAEMONSETS].value, o)
		if (runs_image(o, "klipper-lb") &&
		    (!found || workload_severity(ck, o) < workload_severity(ck, found)))
			found = o;
	if (found)
		check_report(ck, workload_severity(ck, found),
			     "set disable: [servicelb] in /etc/rancher/k3s/config.yaml on each "
			     "server, and restart k3s",
			     "k3s ServiceLB (%s/%s) overwrites the status of LoadBalancer Services "
			     "of any class",
			     kube_meta_str(found, "namespace"), kube_meta_str(found, "name"));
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
		{"purelb/allocator", "PureLB"},
		{"openelb", "OpenELB"},
		{"kube-vip-cloud-provider", "kube-vip"},
		{"kube-loxilb", "LoxiLB"},
	};

	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (runs_image(workload, known[i].image))
			return known[i].product;
	return NULL;
}

static void report_other_load_balancers(struct checker *ck, enum fact fact)
{
	json_for_each (ck->f->results[fact].value, o) {
		const char *product = load_balancer_name(o);

		if (!product)
			continue;
		check_report(ck, workload_severity(ck, o),
			     "remove the other load balancer, or set loadBalancerClass in the Helm "
			     "values or the MetalLB resource, and in your Services",
			     "%s (%s/%s) also manages Services without a loadBalancerClass",
			     product, kube_meta_str(o, "namespace"), kube_meta_str(o, "name"));
	}
}

/* ---- pool ranges ---- */

/* Also returns true for an invalid pool, which check_config() reports. */
static bool is_from_pool(const struct config *config, const struct service *svc, const char *text)
{
	const char *pools = labels_get(&svc->obj.meta.annotations, ANNOTATION_FROM_POOL);
	struct ip ip;

	return ip_parse(text, &ip) && (config_pool_of_vip(config, svc, &ip) ||
				       (pools && config_is_from_invalid_pool(config, &ip, pools)));
}

/* Reports the IPs outside all pools that check_announced() does not cover. */
static void report_foreign_ips(struct checker *ck)
{
	for (size_t i = 0; i < ck->cluster->n_services; i++) {
		const struct cluster_service *service = &ck->cluster->services[i];
		const struct service *svc = service->svc;
		const char *ip = svc->ingress.n > 0 ? svc->ingress.items[0] : NULL;

		if (ip && !is_from_pool(ck->cluster->config, svc, ip) &&
		    (!*ip || service->state != SERVICE_STATE_UNANNOUNCED))
			check_report_on(
				ck, ABOUT(.service = service->key), BAD,
				"restore its pool, or find the controller that assigned the IP",
				"%s has %s, which is in no valid IPAddressPool", service->key,
				*ip ? ip : svc->ingress_hostnames.items[0]);
	}
}

static void report_write_conflicts(struct checker *ck)
{
	for (size_t i = 0; i < ck->cluster->n_services; i++) {
		const char *key = ck->cluster->services[i].key;

		if (ck->cluster->services[i].has_write_conflict)
			check_report_on(ck, ABOUT(.service = key, .label = key), BAD,
					"stop that controller from managing these Services; for "
					"Cilium, set its Helm value defaultLBServiceIPAM=none",
					"{} has a write conflict: another controller keeps "
					"removing the load balancer IP");
	}
}

void check_other_controllers(struct checker *ck)
{
	const char *class = ck->cluster->settings.lb_class;

	report_servicelb(ck);
	if (!*class) {
		report_other_load_balancers(ck, FACT_DEPLOYMENTS);
		report_other_load_balancers(ck, FACT_DAEMONSETS);
	}
	report_write_conflicts(ck);
	report_foreign_ips(ck);
	check_pass(ck, "no other controller manages Services with %s%s",
		   *class ? "class " : "no class", class);
}

/* ---- VIP distribution ---- */

void check_layer2_balance(struct checker *ck)
{
	if (check_has_split_brain(ck)) /* Our speakers then own every VIP. */
		return;
	table_for_each (&ck->cluster->health.nodes, e) {
		const struct reported_health *rh = e->value;

		if (!reported_health_get(rh, "imbalance"))
			continue;
		check_report_on(ck, ABOUT(.node = rh->name, .layer2 = true), WARN,
				"rebalance the VIPs; moving a VIP drops its open connections",
				"node %s has %lld layer 2 VIPs, but its fair share is %lld",
				rh->name, (long long)json_int_at(rh->report, "imbalance", "vips"),
				(long long)json_int_at(rh->report, "imbalance", "fairShare"));
		check_suggest(ck, "kubectl metallb rebalance -n %s", ck->f->ns);
	}
	check_pass(ck, "no node owns more than twice its share of the VIPs");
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

static void report_overlaps(struct checker *ck, json_object *node)
{
	json_object *addresses = json_at(node, "status", "addresses");
	const char *name = kube_meta_str(node, "name"), *pool;

	json_for_each (addresses, entry) {
		const char *a = kube_json_str(entry, "address");

		if (!(pool = allocating_pool(ck->cluster->config, a)))
			continue;
		check_report_on(ck, ABOUT(.pool = pool), ck->cluster->n_nodes > 1 ? WARN : NOTE,
				"if Services must fail over or kube-proxy uses IPVS, remove the IP "
				"from the pool or add it to spec.avoidAddresses",
				"address %s of node %s is in pool %s", a, name, pool);
	}
}

/*
 * Returns whether clients seem to have a route to the pool: its L2Advertisements name interfaces,
 * BGP announces it too, or the probe has reached one of its VIPs.
 */
static bool is_routed(const struct checker *ck, const struct config_pool *pool)
{
	bool names_interfaces = true;
	struct ip ip;

	json_for_each (kube_json_get(ck->f->results[FACT_PROBE].value, "ports"), port) {
		const char *vip = kube_json_str(port, "address");

		if (ip_parse(vip, &ip) && config_pool_of(ck->cluster->config, &ip) == pool &&
		    check_probe_reached(ck, vip))
			return true;
	}
	for (size_t i = 0; i < pool->n_l2advs; i++)
		names_interfaces &= !pool->l2advs[i]->all_interfaces;
	return names_interfaces || pool->n_bgpadvs > 0;
}

/* Repeats the admission warning, which GitOps tools do not show. */
static void report_off_link(struct checker *ck)
{
	const struct config *config = ck->cluster->config;

	for (size_t i = 0; i < config->n_pools; i++) {
		const struct config_pool *pool = &config->pools[i];
		int range = config_pool_off_link(pool, &ck->cluster->health.subnets);

		if (pool->n_l2advs > 0 && range >= 0 && !is_routed(ck, pool))
			check_report_on(ck, ABOUT(.pool = pool->name), WARN, FIX_OFF_LINK,
					"%s of layer 2 pool %s is in no node's subnet",
					pool->ranges[range].text, pool->name);
	}
}

/* Speakers with the same IP can exchange neither gossip nor UDP heartbeats. */
static void report_shared_ips(struct checker *ck, json_object *nodes)
{
	_cleanup_(table_fini) struct table first = {0};

	json_for_each (nodes, node) {
		const char *name = kube_meta_str(node, "name");
		const char *ip = kube_json_str(
			json_find(json_at(node, "status", "addresses"), "type", "InternalIP"),
			"address");
		json_object *other = table_find(&first, ip);

		/* A replacement can have the IP of a Node that has not been deleted yet. */
		if (!*ip || !json_true_condition(node, "Ready"))
			continue;
		if (other)
			check_report_on(
				ck, ABOUT(.node = name, .label = name), BAD,
				"give each kubelet a unique --node-ip",
				"the node IP of %s, %s, is also that of {}, so their speakers "
				"cannot reach each other over IP",
				kube_meta_str(other, "name"), ip);
		else
			table_set(&first, ip, node);
	}
}

void check_node_addresses(struct checker *ck)
{
	json_object *nodes = ck->f->results[FACT_NODES].value;

	json_for_each (nodes, node)
		report_overlaps(ck, node);
	check_pod_range(ck);
	report_shared_ips(ck, nodes);
	check_pass(ck, "no pool overlaps a node's IPs or pod CIDRs (nodes: %zu)",
		   json_count(nodes));
	report_off_link(ck);
}

/* ---- clocks ---- */

/* Detects clock skew from the Lease's renewTime, which the Lease holder sets from its own clock. */
static void report_clock_skew(struct checker *ck, enum fact fact, json_object *lease,
			      const char *node)
{
	_cleanup_free_ char *subject = node ? xasprintf("node %s", node) : xstrdup("the operator");
	bool alive =
		node &&
		json_true_condition(cluster_health_node(&ck->cluster->health, node)->node, "Ready");
	usec_t renewed;

	if (!clock_parse_rfc3339(json_str_at(lease, "spec", "renewTime"), &renewed))
		return;
	int64_t ahead = renewed - facts_read_at(ck->f, fact);

	if (ahead > AHEAD_MAX)
		check_report_on(ck, ABOUT(.node = node), BAD, "synchronize the clocks (NTP)",
				"the clock of %s is %lld s ahead of the API server's", subject,
				(long long)(ahead / USEC_PER_SEC));
	else if (alive && -ahead > BEHIND_MAX)
		check_report_on(
			ck, ABOUT(.node = node), BAD, "synchronize the clocks (NTP)",
			"the clock of %s seems to be %lld s behind the API server's: the node "
			"is Ready, but the renewTime of its Lease is that far in the past",
			subject, (long long)(-ahead / USEC_PER_SEC));
}

void check_clocks(struct checker *ck)
{
	json_object *leases = ck->f->results[FACT_NODE_LEASES].value;

	if (ck->f->now == 0) {
		check_report(ck, UNKNOWN, NULL, "not checked: the API server sent no Date header");
		return;
	}
	json_for_each (leases, lease)
		report_clock_skew(ck, FACT_NODE_LEASES, lease, kube_meta_str(lease, "name"));
	report_clock_skew(ck, FACT_LEASE, ck->f->results[FACT_LEASE].value, NULL);
	check_pass(ck, "the nodes' clocks agree with the API server's (nodes: %zu)",
		   json_count(leases));
}
