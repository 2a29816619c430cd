/*
 * Checks Services, BGP sessions and the configuration. Problems with the same cause become one
 * finding. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/ipam/request.h"
#include "operator/services/balancers.h"

#define MAX_NAMES 3 /* maximum number of items that a finding lists by name */

#define FIX_EXTERNAL_IPS                                                                           \
	"remove the IPs from spec.externalIPs; the DenyServiceExternalIPs admission plugin "       \
	"prevents new entries"

/* ---- grouping by cause and fix ---- */

struct group {
	char *why, *fix;
	struct buf names;
	size_t n;
};

static void groups_add(struct table *g, const char *why, const char *fix, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s\n%s", why, fix);
	struct group *group = table_find(g, key);

	if (!group) {
		group = xcalloc(1, sizeof(*group));
		group->why = xstrdup(why);
		group->fix = xstrdup(fix);
		table_set(g, key, group);
	}
	if (group->n++ < MAX_NAMES)
		buf_printf(&group->names, "%s%s", group->names.len ? ", " : "", name);
}

/*
 * Adds one finding per group, such as "a, b, c and 4 more have no external IP: CAUSE", and frees
 * the groups. Returns the total number of objects in all groups.
 */
static size_t groups_report(struct table *g, struct checker *d, enum result result,
			    const char *singular, const char *plural)
{
	size_t n = 0;

	table_for_each (g, e) {
		struct group *group = e->value;
		_cleanup_free_ char *more =
			group->n > MAX_NAMES ? xasprintf(" and %zu more", group->n - MAX_NAMES)
					     : xstrdup("");

		check_report(d, result, group->fix, "%s%s %s: %s", buf_str(&group->names), more,
			     group->n > 1 ? plural : singular, group->why);
		n += group->n;
		buf_fini(&group->names);
		free(group->why);
		free(group->fix);
		free(group);
	}
	table_fini(g);
	return n;
}

/* ---- pending Services ---- */

/*
 * Returns why the Service has no IP: its Allocated condition, or else the message of an
 * AllocationFailed Event. Before Kubernetes 1.24, only the Event is available.
 */
static struct api_condition pending_condition(const struct cluster_service *service)
{
	const struct service *svc = service->svc;
	struct api_condition c = {.reason = "", .message = ""};

	for (size_t i = 0; i < svc->n_conditions; i++)
		if (strcmp(svc->conditions[i].type, SERVICE_CONDITION_ALLOCATED) == 0)
			return svc->conditions[i];
	json_for_each (service->events, e) {
		if (*svc->obj.meta.uid && json_is(e, "reason", "AllocationFailed") &&
		    strcmp(json_str_at(e, "involvedObject", "uid"), svc->obj.meta.uid) == 0)
			c.message = kube_json_str(e, "message");
	}
	if (*c.message && (*svc->load_balancer_ip || *request_annotation(svc, ANNOTATION_IPS) ||
			   *request_annotation(svc, ANNOTATION_POOL)))
		c.reason = "AllocationFailed"; /* The Service's own request may be the cause. */
	return c;
}

/* Returns the fix for a cluster without pools. Old tutorials create a ConfigMap instead. */
static const char *no_pool_fix(const struct facts *f)
{
	if (*json_str_at(f->results[FACT_LEGACY_CONFIG].value, "data", "config"))
		return "ConfigMap config has the format of MetalLB v0.9 to v0.12 and is ignored; "
		       "save it to a file, and apply the output of kubectl metallb convert FILE";
	return "create an IPAddressPool; see kubectl explain ipaddresspool.spec";
}

static bool is_reason(const char *text, enum balancers_reason reason)
{
	return strcmp(text, balancers_reason_text(reason)) == 0;
}

const char *checks_pending_fix(const struct facts *f, const char *reason)
{
	static const char *const fixes[BALANCERS_REASON_COUNT] = {
		[BALANCERS_NO_MATCHING_POOL] = "correct metallb.io/address-pool or the Service's "
					       "labels, or make a pool match the Service",
		[BALANCERS_POOL_EXHAUSTED] =
			"add addresses to the pool (spec.addresses), or delete unused Services",
		[BALANCERS_EXTERNAL_IPS] = FIX_EXTERNAL_IPS,
		[BALANCERS_SHARING_CONFLICT] =
			"to share an IP, use the same key and externalTrafficPolicy, different "
			"ports and, with policy Local, the same namespace and selector",
		[BALANCERS_IP_IN_USE] =
			"choose another IP, or enable IP sharing (metallb.io/allow-shared-ip)",
		[BALANCERS_INVALID_REQUEST] =
			"correct metallb.io/loadBalancerIPs or spec.loadBalancerIP",
	};

	for (enum balancers_reason r = 0; r < BALANCERS_REASON_COUNT; r++)
		if (fixes[r] && is_reason(reason, r))
			return fixes[r];
	return is_reason(reason, BALANCERS_NO_POOLS) ? no_pool_fix(f) : "";
}

/* Returns whether the Allocated condition's reason blames the Service's own spec or annotations. */
static bool is_request_error(const char *reason)
{
	return *reason && !is_reason(reason, BALANCERS_NO_POOLS) &&
	       !is_reason(reason, BALANCERS_POOL_EXHAUSTED) &&
	       !is_reason(reason, BALANCERS_EXTERNAL_IPS);
}

static bool has_pool_ip(const struct config *config, json_object *ingress)
{
	struct ip ip;

	json_for_each (ingress, entry)
		if (ip_parse(kube_json_str(entry, "ip"), &ip) && config_pool_of(config, &ip))
			return true;
	return false;
}

/*
 * Collects Services whose loadBalancerClass this installation does not manage. Services without an
 * IP go into `pending`. Services that still have a VIP from our pools, as happens when the
 * installation's class changes, go into `orphaned`.
 */
static void add_other_classes(const struct checker *d, struct table *pending,
			      struct table *orphaned)
{
	const char *class = d->cluster->settings.lb_class;
	_cleanup_free_ char *fix =
		*class ? xasprintf("recreate the Service with spec.loadBalancerClass: %s", class)
		       : xstrdup("recreate the Service without spec.loadBalancerClass, or install "
				 "the controller of that class");

	json_for_each (d->f->results[FACT_SERVICES].value, o) {
		json_object *ingress =
			kube_json_get(json_at(o, "status", "loadBalancer"), "ingress");
		const char *own = json_str_at(o, "spec", "loadBalancerClass");
		_cleanup_free_ char *key =
			kube_key(kube_meta_str(o, "namespace"), kube_meta_str(o, "name"));

		if (strcmp(json_str_at(o, "spec", "type"), "LoadBalancer") != 0 ||
		    strcmp(own, class) == 0)
			continue;
		_cleanup_free_ char *why =
			*own ? xasprintf("spec.loadBalancerClass is %s, which this installation "
					 "does not manage",
					 own)
			     : xasprintf("this installation manages only loadBalancerClass %s",
					 class);

		if (json_count(ingress) == 0)
			groups_add(pending, why, fix, key);
		else if (has_pool_ip(d->cluster->config, ingress))
			groups_add(orphaned, why, fix, key);
	}
}

/*
 * Reports Services whose load balancer IP is also in another Service's spec.externalIPs, and
 * returns their number. The finding is only a warning, because any tenant can set spec.externalIPs.
 */
static size_t report_claimants(struct checker *d)
{
	struct table g = {0};

	for (size_t i = 0; i < d->cluster->n_services; i++) {
		const struct cluster_service *service = &d->cluster->services[i];

		if (!service->claimants)
			continue;
		_cleanup_free_ char *why =
			xasprintf("the load balancer IP is also in spec.externalIPs of %s",
				  service->claimants);

		groups_add(&g, why, FIX_EXTERNAL_IPS, service->key);
	}
	return groups_report(&g, d, WARN, "has an IP conflict", "have an IP conflict");
}

void check_services(struct checker *d)
{
	const struct cluster *s = d->cluster;
	_cleanup_free_ char *logs = xasprintf("kubectl -n %s get pods,lease", d->f->ns);
	struct table g = {0}, requests = {0}, orphaned = {0}, reverted = {0};

	if (!check_require(d, FACT_SERVICES))
		return;
	for (size_t i = 0; i < s->n_services; i++) {
		struct api_condition c = pending_condition(&s->services[i]);
		const char *conflict = cluster_reverted(s, &s->services[i]);

		if (conflict)
			groups_add(&reverted, conflict,
				   "make that client ignore the status and the "
				   "annotation " ANNOTATION_FROM_POOL,
				   s->services[i].key);
		if (s->services[i].state == SERVICE_STATE_PENDING)
			groups_add(is_request_error(c.reason) ? &requests : &g,
				   *c.message ? c.message : "the operator has reported no reason",
				   *c.message ? checks_pending_fix(d->f, c.reason) : logs,
				   s->services[i].key);
	}
	add_other_classes(d, &requests, &orphaned);
	size_t n = groups_report(&g, d, BAD, "has no external IP", "have no external IP");

	n += report_claimants(d);
	n += groups_report(&reverted, d, WARN, "has a write conflict", "have a write conflict");
	n += groups_report(&orphaned, d, WARN, "has an unmanaged VIP", "have unmanaged VIPs");
	if (n + groups_report(&requests, d, WARN, "has no external IP", "have no external IP") == 0)
		check_report(d, OK, NULL, "all %zu LoadBalancer Services have an external IP",
			     s->n_services);
}

/* ---- announcements ---- */

#define FIX_ADDRESS_CONFLICT "remove the IP from the conflicting host or from the pool"

struct announce_findings {
	struct table unannounced, unreported, duplicates, conflicts, past_conflicts;
	struct table unreachable, doubtful;
};

static void check_reach(const struct cluster *s, const struct cluster_service *service,
			struct announce_findings *f)
{
	_cleanup_(buf_fini) struct buf why = {0}, fix = {0}, name = {0};
	const char *vip;
	enum reach reach = cluster_check_reach(s, service, &vip, &why, &fix);

	if (reach == REACH_NO_DOUBT)
		return;
	buf_printf(&name, "%s (%s)", service->key, vip);
	groups_add(reach == REACH_NONE ? &f->unreachable : &f->doubtful, buf_str(&why),
		   buf_str(&fix), buf_str(&name));
}

static void check_announcement(struct cluster *s, const struct cluster_service *service,
			       struct announce_findings *f)
{
	_cleanup_(buf_fini) struct buf why = {0}, fix = {0};
	const char *unsent = service->state == SERVICE_STATE_ANNOUNCED
				     ? cluster_unsent_ip(s, service, &why, &fix)
				     : NULL;
	_cleanup_free_ char *name = xasprintf("%s (%s)", service->key,
					      unsent ? unsent : service->svc->ingress.items[0]);

	if (service->state == SERVICE_STATE_UNANNOUNCED) {
		bool failure = cluster_explain_unannounced(s, service, &why, &fix);

		groups_add(failure ? &f->unannounced : &f->unreported, buf_str(&why), buf_str(&fix),
			   name);
	} else if (unsent) {
		groups_add(&f->unannounced, buf_str(&why), buf_str(&fix), name);
	} else if (cluster_has_duplicate_owner(s, service, &why)) {
		groups_add(&f->duplicates, buf_str(&why),
			   "check that these nodes reach each other and the API server", name);
	} else {
		enum cluster_conflict conflict = cluster_conflict(s, service, &why);

		if (conflict == CONFLICT_ACTIVE)
			groups_add(&f->conflicts, buf_str(&why), FIX_ADDRESS_CONFLICT, name);
		else if (conflict == CONFLICT_PAST)
			groups_add(&f->past_conflicts, buf_str(&why), "", name);
	}
}

void check_announced(struct checker *d)
{
	struct cluster *s = d->cluster;
	struct announce_findings f = {0};
	size_t n = 0, bad_before = d->n_bad;

	if (!check_require(d, FACT_SERVICES) || !check_require(d, FACT_SLICES) ||
	    !check_require(d, FACT_L2STATUSES) || !check_require(d, FACT_BGPSTATUSES))
		return;
	for (size_t i = 0; i < s->n_services; i++) {
		const struct cluster_service *service = &s->services[i];

		if (service->state != SERVICE_STATE_UNANNOUNCED &&
		    service->state != SERVICE_STATE_ANNOUNCED)
			continue;
		check_announcement(s, service, &f);
		check_reach(s, service, &f);
		n += service->state == SERVICE_STATE_ANNOUNCED;
	}
	groups_report(&f.unannounced, d, BAD, "is not announced", "are not announced");
	groups_report(&f.duplicates, d, BAD, "has duplicate owners", "have duplicate owners");
	groups_report(&f.conflicts, d, BAD, "has an address conflict", "have an address conflict");
	groups_report(&f.unreachable, d, BAD, "is announced on another subnet",
		      "are announced on another subnet");
	groups_report(&f.doubtful, d, WARN, "may be unreachable from its subnet",
		      "may be unreachable from their subnet");
	groups_report(&f.unreported, d, WARN, "has no reported owner", "have no reported owner");
	if (d->n_bad == bad_before)
		check_report(d, OK, NULL, "%zu Services are announced", n);
	groups_report(&f.past_conflicts, d, NOTE, "had an address conflict",
		      "had an address conflict");
}

/* ---- BGP sessions ---- */

/*
 * Reports BGPPeers without graceful restart. Connections routed through such a peer may be dropped
 * whenever an upgrade restarts the speakers.
 */
static void report_graceful_restart(struct checker *d)
{
	_cleanup_(buf_fini) struct buf names = {0};
	size_t n = 0;

	json_for_each (d->f->results[FACT_PEERS].value, peer) {
		json_object *spec = kube_json_get(peer, "spec");

		if (json_flag(spec, "enableGracefulRestart"))
			continue;
		if (n++ < MAX_NAMES)
			buf_printf(&names, "%s%s", n > 1 ? ", " : "", kube_meta_str(peer, "name"));
	}
	if (n > MAX_NAMES)
		buf_printf(&names, " and %zu more", n - MAX_NAMES);
	if (n > 0)
		check_report(d, NOTE,
			     "recreate the BGPPeer with enableGracefulRestart: true, and add a "
			     "bfdProfile so that node failures are still detected quickly",
			     "BGPPeer %s: open connections may be dropped when a speaker restarts",
			     buf_str(&names));
}

void check_sessions(struct checker *d)
{
	const struct cluster *s = d->cluster;

	if (!check_require(d, FACT_PEERS) || !check_require(d, FACT_SESSIONS))
		return;
	for (size_t i = 0, n; i < s->n_sessions; i += n) {
		const struct down_session *first = &s->sessions[i];
		_cleanup_(buf_fini) struct buf nodes = {0};

		for (n = 0; i + n < s->n_sessions; n++) {
			const struct down_session *next = &s->sessions[i + n];

			if (strcmp(next->peer, first->peer) != 0 ||
			    strcmp(next->error, first->error) != 0)
				break;
			if (n < MAX_NAMES)
				buf_printf(&nodes, "%s%s", n ? ", " : "", next->node);
		}
		if (n > MAX_NAMES)
			buf_printf(&nodes, " and %zu more", n - MAX_NAMES);
		check_report(
			d, BAD,
			first->unresolved
				? "correct the node, or exclude it with spec.nodeSelectors"
				: "compare the BGPPeer with the router's configuration and log",
			"BGPPeer %s: session down on %s: %s", first->peer, buf_str(&nodes),
			first->error);
	}
	report_graceful_restart(d);
	if (s->n_sessions == 0 && s->n_up > 0)
		check_report(d, OK, NULL, "all %zu sessions are up", s->n_up);
	else if (s->n_sessions == 0)
		check_report(d, OK, NULL,
			     "no speaker reports a session that is down (BGPPeers: %zu)",
			     json_count(d->f->results[FACT_PEERS].value));
}

/* ---- configuration ---- */

void check_config(struct checker *d)
{
	json_object *states = check_require(d, FACT_CONFIG_STATES);
	struct table g = {0};

	json_for_each (states, o) {
		if (strcmp(json_str_at(o, "status", "result"), "Invalid") != 0)
			continue;
		_cleanup_free_ char *errors = xstrdup(json_str_at(o, "status", "errorSummary"));
		char *rest = errors;

		do
			groups_add(&g, strsep(&rest, "\n"),
				   "correct the resource, or provide the prerequisite, that the "
				   "error names",
				   kube_meta_str(o, "name"));
		while (rest && *rest);
	}
	if (states && groups_report(&g, d, BAD, "reports", "report") == 0)
		check_report(d, OK, NULL, "no configuration errors are reported");
	if (d->f->results[FACT_POOLS].value && json_count(d->f->results[FACT_POOLS].value) == 0)
		check_report(d, NOTE, no_pool_fix(d->f),
			     "there is no IPAddressPool: no IPs can be allocated");
}
