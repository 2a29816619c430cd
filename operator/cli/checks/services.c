/*
 * Checks Services and BGP sessions. Problems with the same cause become one finding. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/ipam/request.h"

#define NAMED 3 /* items that a finding lists by name */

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
	if (group->n++ < NAMED)
		buf_printf(&group->names, "%s%s", group->names.len ? ", " : "", name);
}

/*
 * Adds one finding per group, such as "a, b, c and 4 more have no address: why", and frees the
 * groups. Returns the total number of members.
 */
static size_t groups_say(struct table *g, struct doctor *d, enum verdict verdict, const char *one,
			 const char *many)
{
	size_t n = 0;

	table_for_each (g, e) {
		struct group *group = e->value;
		_cleanup_free_ char *more = group->n > NAMED
						    ? xasprintf(" and %zu more", group->n - NAMED)
						    : xstrdup("");

		doctor_say(d, verdict, group->fix, "%s%s %s: %s", buf_str(&group->names), more,
			   group->n > 1 ? many : one, group->why);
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

/* Prefers the Service's condition. Before Kubernetes 1.24, only the Event is available. */
static const char *pending_reason(const struct served_service *service)
{
	const struct service *svc = service->svc;
	const char *reason = "";

	for (size_t i = 0; i < svc->n_conditions; i++)
		if (strcmp(svc->conditions[i].type, SERVICE_CONDITION_ALLOCATED) == 0)
			return svc->conditions[i].message;
	json_for_each (service->events, e) {
		if (*svc->obj.meta.uid && json_is(e, "reason", "AllocationFailed") &&
		    strcmp(doctor_text(e, "involvedObject", "uid"), svc->obj.meta.uid) == 0)
			reason = kube_json_str(e, "message");
	}
	return reason;
}

/* Selects a fix by matching substrings of the operator's message, most specific first. */
static const char *pending_fix(const char *reason)
{
	static const struct {
		const char *words, *fix;
	} known[] = {
		{"there is no valid IPAddressPool", FIX_POOL},
		{"there is no pool", FIX_POOL},
		{" in spec.externalIPs of ", FIX_EXTERNAL_IPS},
		{"already in use by",
		 "choose another IP or port, or enable IP sharing (metallb.io/allow-shared-ip)"},
		{"is in use by",
		 "choose another IP, or enable IP sharing (metallb.io/allow-shared-ip)"},
		{" in use",
		 "add addresses to the pool (spec.addresses), or delete unused Services"},
		{"autoAssign is false", "annotate the Service with metallb.io/address-pool: POOL"},
		{"not selected",
		 "correct the pool's spec.serviceAllocation, or the Service's labels"},
		{" does not exist", "correct metallb.io/address-pool, or create that pool"},
		{"does not contain", "request an IP that is in an IPAddressPool"},
		{"is not an IP address",
		 "correct metallb.io/loadBalancerIPs or spec.loadBalancerIP"},
		{"no IPv", "add addresses of this family to a pool"},
	};

	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (strstr(reason, known[i].words))
			return known[i].fix;
	return "";
}

/*
 * Returns whether a Service is pending because of its own spec or annotations, as opposed to a
 * silent operator or missing or exhausted pools. The reason quotes an invalid request, so it is
 * only searched once the request is known to be valid.
 */
static bool is_request_error(const struct served *s, const struct service *svc, const char *reason)
{
	const char *pool = request_annotation(svc, ANNOTATION_POOL);

	if (!*reason || s->config->n_pools == 0)
		return false;
	if (*svc->load_balancer_ip || *request_annotation(svc, ANNOTATION_IPS) ||
	    (*pool && !config_find_pool(s->config, pool)))
		return true;
	return !strstr(reason, " in use");
}

/* Adds the pending Services of other load balancer classes. */
static void foreign_add(const struct doctor *d, struct table *g)
{
	const char *class = doctor_class(d->f);
	_cleanup_free_ char *fix =
		*class ? xasprintf("recreate the Service with spec.loadBalancerClass: %s", class)
		       : xstrdup("recreate the Service without spec.loadBalancerClass, or install "
				 "the controller of that class");

	json_for_each (d->f->known[FACT_SERVICES].value, o) {
		json_object *status = json_at(o, "status", "loadBalancer");
		const char *own = doctor_text(o, "spec", "loadBalancerClass");
		_cleanup_free_ char *key =
			kube_key(kube_meta_str(o, "namespace"), kube_meta_str(o, "name"));

		if (strcmp(doctor_text(o, "spec", "type"), "LoadBalancer") != 0 ||
		    strcmp(own, class) == 0 || doctor_count(kube_json_get(status, "ingress")) > 0)
			continue;
		_cleanup_free_ char *why =
			*own ? xasprintf("spec.loadBalancerClass is %s, which this installation "
					 "does not manage",
					 own)
			     : xasprintf("this installation manages only loadBalancerClass %s",
					 class);

		groups_add(g, why, fix, key);
	}
}

/* Only a warning, because any tenant can cause it. Returns the number of affected Services. */
static size_t report_claimants(struct doctor *d)
{
	struct table g = {0};

	for (size_t i = 0; i < d->served->n_services; i++) {
		const struct served_service *service = &d->served->services[i];

		if (!service->claimants)
			continue;
		_cleanup_free_ char *why =
			xasprintf("the load balancer IP is also in spec.externalIPs of %s",
				  service->claimants);

		groups_add(&g, why, FIX_EXTERNAL_IPS, service->key);
	}
	return groups_say(&g, d, WARN, "has an IP conflict", "have an IP conflict");
}

void doctor_check_services(struct doctor *d)
{
	const struct served *s = d->served;
	_cleanup_free_ char *logs = xasprintf("kubectl -n %s get pods,lease", d->f->ns);
	struct table g = {0}, requests = {0};

	if (!doctor_need(d, FACT_SERVICES))
		return;
	for (size_t i = 0; i < s->n_services; i++) {
		const struct service *svc = s->services[i].svc;
		const char *reason = pending_reason(&s->services[i]);

		if (s->services[i].state == SERVED_PENDING)
			groups_add(is_request_error(s, svc, reason) ? &requests : &g,
				   *reason ? reason : "the operator has reported no reason",
				   *reason ? pending_fix(reason) : logs, s->services[i].key);
	}
	foreign_add(d, &requests);
	size_t n = groups_say(&g, d, BAD, "has no external IP", "have no external IP");

	n += report_claimants(d);
	if (n + groups_say(&requests, d, WARN, "has no external IP", "have no external IP") == 0)
		doctor_say(d, OK, NULL, "all %zu LoadBalancer Services have an external IP",
			   s->n_services);
}

/* ---- announcements ---- */

#define TAKE_AWAY "remove the IP from the conflicting host or from the pool"

struct announce_findings {
	struct table silent, unreported, duplicates, conflicts, past_conflicts;
};

static void check_announcement(struct served *s, const struct served_service *service,
			       struct announce_findings *f)
{
	_cleanup_(buf_fini) struct buf why = {0}, fix = {0};
	const char *unsent = service->state == SERVED_ANNOUNCED
				     ? served_unsent_ip(s, service, &why, &fix)
				     : NULL;
	_cleanup_free_ char *name = xasprintf("%s (%s)", service->key,
					      unsent ? unsent : service->svc->ingress.items[0]);

	if (service->state == SERVED_UNANNOUNCED) {
		bool failure = served_explain(s, service, &why, &fix);

		groups_add(failure ? &f->silent : &f->unreported, buf_str(&why), buf_str(&fix),
			   name);
	} else if (unsent) {
		groups_add(&f->silent, buf_str(&why), buf_str(&fix), name);
	} else if (served_has_duplicate_owner(s, service, &why)) {
		groups_add(&f->duplicates, buf_str(&why),
			   "check that these nodes reach each other and the API server", name);
	} else {
		enum served_conflict conflict = served_conflict(s, service, &why);

		if (conflict == CONFLICT_ACTIVE)
			groups_add(&f->conflicts, buf_str(&why), TAKE_AWAY, name);
		else if (conflict == CONFLICT_PAST)
			groups_add(&f->past_conflicts, buf_str(&why), "", name);
	}
}

void doctor_check_announced(struct doctor *d)
{
	struct served *s = d->served;
	struct announce_findings f = {0};
	size_t n = 0, reachable = 0, bad_before = d->n_bad;

	if (!doctor_need(d, FACT_SERVICES) || !doctor_need(d, FACT_SLICES) ||
	    !doctor_need(d, FACT_L2STATUSES) || !doctor_need(d, FACT_BGPSTATUSES))
		return;
	for (size_t i = 0; i < s->n_services; i++) {
		const struct served_service *service = &s->services[i];

		if (service->state != SERVED_UNANNOUNCED && service->state != SERVED_ANNOUNCED)
			continue;
		check_announcement(s, service, &f);
		n += service->state == SERVED_ANNOUNCED;
		reachable += served_probe(s, service, NULL) == PROBE_REACHABLE;
	}
	groups_say(&f.silent, d, BAD, "is not announced", "are not announced");
	groups_say(&f.duplicates, d, BAD, "has duplicate owners", "have duplicate owners");
	groups_say(&f.conflicts, d, BAD, "has an address conflict", "have an address conflict");
	groups_say(&f.unreported, d, WARN, "has no reported owner", "have no reported owner");
	if (d->n_bad == bad_before)
		doctor_say(d, OK, NULL, "%zu Services are announced, %zu probed and reachable", n,
			   reachable);
	groups_say(&f.past_conflicts, d, NOTE, "had an address conflict",
		   "had an address conflict");
}

/* ---- BGP sessions ---- */

/* Selects a fix by matching substrings of the speaker's error message. */
static const char *session_fix(const char *error)
{
	static const struct {
		const char *words, *fix;
	} known[] = {
		{"does not expect AS", "set spec.myASN to the AS that the router expects"},
		{"wrong AS", "set spec.peerASN to the router's AS number"},
		{"Bad Peer AS", "set spec.myASN to the AS that the router expects"},
		{"refused",
		 "start BGP on the router, allow TCP port 179 from the nodes, or correct "
		 "spec.peerAddress"},
		{"contains a newline",
		 "remove the newline from the password (echo adds one; use printf)"},
		{"the TTL is 1",
		 "set spec.ebgpMultiHop if the peer is not directly connected; otherwise check "
		 "spec.peerAddress, the link, firewalls and the password"},
		{"no answer",
		 "check the link, firewalls, and that both sides use the same password"},
		{"no route", "correct spec.peerAddress, or the nodes' route to it"},
		{"closed the connection",
		 "configure the nodes as neighbors on the router, with the AS "
		 "of spec.myASN"},
		{"is not on this node", "correct spec.sourceAddress, spec.interface or spec.vrf, "
					"or exclude the node with spec.nodeSelectors"},
		{"timer expired", "check the link and the router, which stopped responding"},
	};

	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (strstr(error, known[i].words))
			return known[i].fix;
	return "compare the BGPPeer with the router's configuration and log";
}

/* Lists BGPPeers without graceful restart, because every upgrade restarts the speakers. */
static void restarts_note(struct doctor *d)
{
	_cleanup_(buf_fini) struct buf names = {0};
	size_t n = 0;

	json_for_each (d->f->known[FACT_PEERS].value, peer) {
		json_object *spec = kube_json_get(peer, "spec");

		if (json_flag(spec, "enableGracefulRestart"))
			continue;
		if (n++ < NAMED)
			buf_printf(&names, "%s%s", n > 1 ? ", " : "", kube_meta_str(peer, "name"));
	}
	if (n > NAMED)
		buf_printf(&names, " and %zu more", n - NAMED);
	if (n > 0)
		doctor_say(d, NOTE,
			   "recreate the BGPPeer with enableGracefulRestart: true, and add a "
			   "bfdProfile so that node failures are still detected quickly",
			   "BGPPeer %s: open connections may be dropped when a speaker restarts",
			   buf_str(&names));
}

void doctor_check_sessions(struct doctor *d)
{
	const struct served *s = d->served;

	if (!doctor_need(d, FACT_PEERS) || !doctor_need(d, FACT_EVENTS))
		return;
	for (size_t i = 0, n; i < s->n_sessions; i += n) {
		const struct served_session *first = &s->sessions[i];
		_cleanup_(buf_fini) struct buf nodes = {0};

		for (n = 0; i + n < s->n_sessions; n++) {
			const struct served_session *next = &s->sessions[i + n];

			if (strcmp(next->peer, first->peer) != 0 ||
			    strcmp(next->error, first->error) != 0)
				break;
			if (n < NAMED)
				buf_printf(&nodes, "%s%s", n ? ", " : "", next->node);
		}
		if (n > NAMED)
			buf_printf(&nodes, " and %zu more", n - NAMED);
		doctor_say(d, BAD, session_fix(first->error), "BGPPeer %s: session down on %s: %s",
			   first->peer, buf_str(&nodes), first->error);
	}
	restarts_note(d);
	if (s->n_sessions == 0 && s->n_up > 0)
		doctor_say(d, OK, NULL, "all %zu sessions are up", s->n_up);
	else if (s->n_sessions == 0)
		doctor_say(d, OK, NULL, "%zu BGPPeers, no speaker reports a session that is down",
			   doctor_count(d->f->known[FACT_PEERS].value));
}
