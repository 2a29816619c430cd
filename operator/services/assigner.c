/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reconciles one Service at a time. Each reconciliation (a "pass") validates the Service's current
 * IPs, then allocates any missing IPs. Any step can end the pass early. The steps run in the same
 * order as in MetalLB, because the order affects Events and results.
 */
#include "operator/services/assigner.h"

#include <assert.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/ipam/control_plane.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner_impl.h"

struct assigner *assigner_new(const char *lb_class)
{
	struct assigner *as = xcalloc(1, sizeof(*as));

	as->lb_class = lb_class;
	as->alloc = allocator_new();
	return as;
}

struct assigner *assigner_free(struct assigner *as)
{
	if (!as)
		return NULL;
	allocator_free(as->alloc);
	table_for_each (&as->pending, e) {
		free(e->value);
	}
	table_fini(&as->pending);
	network_ips_fini(&as->usable);
	free(as);
	return NULL;
}

struct allocator *assigner_allocator(struct assigner *as)
{
	return as->alloc;
}

void assigner_set_config(struct assigner *as, const struct config *cfg)
{
	as->cfg = cfg;
	allocator_set_config(as->alloc, cfg);
	as->seen_pool |= allocator_n_pools(as->alloc) > 0;
	as->recheck = true;
}

void assigner_set_network(struct assigner *as, struct network_ips *ips)
{
	size_t n = 0;

	for (size_t i = 0; i < ips->n; i++)
		if (ips->items[i].role != NETWORK_HOST ||
		    !network_ips_find(&as->usable, &ips->items[i].ip))
			ips->items[n++] = ips->items[i];
	ips->n = n;
	as->recheck |= allocator_set_network(as->alloc, ips);
}

void assigner_set_usable(struct assigner *as, struct network_ips *ips)
{
	network_ips_fini(&as->usable);
	network_ips_sort(ips);
	as->usable = *ips;
	*ips = (struct network_ips){};
}

void assigner_expect_reports(struct assigner *as, bool expected)
{
	as->expects_reports = expected;
}

bool assigner_has_news(const struct assigner *as, const struct service *svc)
{
	const char *provisional = service_condition_message(svc, SERVICE_CONDITION_PROVISIONAL);
	const char *declined = service_condition_message(svc, SERVICE_CONDITION_DECLINED);
	struct ip ip;

	while (condition_next_ip(&provisional, &ip))
		if (network_ips_find(&as->usable, &ip) || allocator_find_network_ip(as->alloc, &ip))
			return true;
	while (condition_next_ip(&declined, &ip))
		if (network_ips_find(&as->usable, &ip))
			return true;
	return false;
}

void assigner_set_vip_pods(struct assigner *as, const struct pod *const *pods, size_t n)
{
	as->recheck |= control_plane_reserve(as->alloc, pods, n);
}

bool assigner_take_recheck(struct assigner *as)
{
	bool recheck = as->recheck;

	as->recheck = false;
	return recheck;
}

const char *assigner_next_pending(const struct assigner *as, size_t *pos)
{
	struct table_entry *e = table_next(&as->pending, pos);

	return e ? e->key : NULL;
}

static bool has_class(const struct assigner *as, const struct service *svc)
{
	if (!svc->load_balancer_class)
		return !as->lb_class[0];
	return as->lb_class[0] && strcmp(svc->load_balancer_class, as->lb_class) == 0;
}

bool assigner_manages(const struct assigner *as, const struct service *svc)
{
	return strcmp(svc->type, "LoadBalancer") == 0 && has_class(as, svc);
}

void assigner_release(struct assigner *as, const char *key)
{
	struct alloc_info b;

	for (enum alloc_claim kind = 0; kind < CLAIM_KIND_COUNT; kind++)
		as->recheck |= allocator_claim(as->alloc, &(struct alloc_service){.key = key}, kind,
					       NULL, 0);
	free(table_del(&as->pending, key));
	if (!allocator_find(as->alloc, key, &b))
		return;
	allocator_release(as->alloc, key);
	as->recheck = true;
}

void assigner_result_fini(struct assigner_result *r)
{
	r->arena = arena_free(r->arena);
}

/* ---- steps of reconciling one Service ---- */

static void pass_clear(struct assigner_pass *p)
{
	allocator_release(p->as->alloc, p->requester.key);
	p->current = (struct alloc_ips){0};
}

/* Ends the pass and leaves the Service without IPs. */
static void pass_end_empty(struct assigner_pass *p, enum assigner_reason reason,
			   const char *message)
{
	pass_clear(p);
	p->out->ips.n = 0;
	p->out->condition = (struct assigner_condition){
		.wanted = reason != ASSIGNER_NO_REASON,
		.reason = reason,
		.message = message,
	};
}

/* Checks MetalLB's preconditions for allocation. Returns false to end the pass. */
static bool pass_check_preconditions(struct assigner_pass *p)
{
	const struct service *svc = p->svc;

	if (strcmp(svc->type, "LoadBalancer") != 0) {
		pass_end_empty(p, ASSIGNER_NO_REASON, NULL);
		return false;
	}
	if (pass_has_invalid_pool(p)) {
		p->out->keep_ips = p->out->keep_condition = true;
		return false;
	}
	if (allocator_n_pools(p->as->alloc) == 0) {
		pass_end_empty(p, ASSIGNER_NO_POOLS, "there is no valid IPAddressPool");
		/* During an installation or migration the pools may not have been created yet. */
		if (!p->as->seen_pool && svc->ingress.n > 0)
			p->out->keep_ips = p->out->keep_condition = true;
		return false;
	}
	if (svc->cluster_ips.n == 0 && !svc->cluster_ip[0]) {
		pass_end_empty(p, ASSIGNER_NO_CLUSTER_IP, "the Service has no cluster IP");
		return false;
	}
	if (request_policy(svc) == ALLOC_REQUIRE_DUAL && svc->cluster_ips.n < 2) {
		pass_event(p, true, ASSIGNER_FEW_CLUSTER_IPS_EVENT,
			   "ipFamilyPolicy is RequireDualStack, but the Service has only the "
			   "cluster IP %s",
			   svc->cluster_ips.n ? svc->cluster_ips.items[0] : svc->cluster_ip);
		p->out->failed = true;
		pass_end_empty(p, ASSIGNER_FEW_CLUSTER_IPS,
			       "ipFamilyPolicy is RequireDualStack, but the Service has only one "
			       "cluster IP");
		return false;
	}
	return true;
}

/* Parses the IPs in the status. Fails if one is malformed or there are several of one family. */
static bool read_status(const struct service *svc, struct alloc_ips *out, struct err *err)
{
	bool fam[FAM_COUNT];

	*out = (struct alloc_ips){0};
	for (size_t i = 0; i < svc->ingress.n; i++) {
		const char *text = svc->ingress.items[i];

		if (!text[0])
			continue; /* a hostname-only entry */
		if (out->n == ALLOC_IPS_MAX)
			return err_set(err, "more than %d addresses", ALLOC_IPS_MAX);
		if (!ip_parse(text, &out->ip[out->n]))
			return err_set(err, "\"%s\" is not an IP address", text);
		out->n++;
	}
	return out->n == 0 || request_families_of(out, fam, err);
}

bool pass_fits_families(const struct assigner_pass *p, const struct alloc_ips *ips)
{
	const bool *want = p->constraints.fam;
	bool have[FAM_COUNT];

	if (!request_families_of(ips, have, NULL))
		return false;
	if (have[FAM_V4] == want[FAM_V4] && have[FAM_V6] == want[FAM_V6])
		return true;
	return want[FAM_V4] && want[FAM_V6] && request_policy(p->svc) == ALLOC_PREFER_DUAL;
}

/* Allocates p->current, or clears it if the pools or other Services no longer allow it. */
static void pass_confirm_current(struct assigner_pass *p)
{
	struct err err = {0};

	if (p->current.n == 0)
		return;
	if (!allocator_assign(p->as->alloc, &p->requester, &p->current, ALLOC_CURRENT, &err)) {
		for (size_t i = 0; i < p->current.n; i++)
			p->duplicate |= allocator_allows(p->as->alloc, &p->requester, "",
							 &p->current.ip[i]) &&
					allocator_owner_of(p->as->alloc, &p->current.ip[i]);
		if (p->duplicate && pass_allows(p, &p->current))
			ip_history_remove(&p->history, ip_history_find(&p->history, &p->current));
		pass_event(p, false, ASSIGNER_CLEARED,
			   "the current IP is no longer allowed, reallocating: %s", err.msg);
		pass_clear(p);
	} else if (!pass_allows(p, &p->current)) {
		pass_clear(p);
	}
}

/*
 * Sets p->current to the IPs in the Service's status if they match the Service's IP families.
 * Returns false to stop reconciling the Service.
 */
static bool pass_families(struct assigner_pass *p)
{
	p->current = p->status;
	if (!p->status_ok)
		pass_event(p, true, ASSIGNER_STATUS_FAMILY,
			   "clearing invalid IPs from the status: %s", p->status_error.msg);
	/* A tenant can add a cluster IP that does not parse, such as one with leading zeros. */
	if (!p->families_known)
		pass_confirm_current(p);
	if (!p->families_known && (!p->status_ok || p->current.n > 0)) {
		pass_event(p, true, ASSIGNER_SERVICE_FAMILY,
			   "cannot determine the Service's IP families: %s", p->families_error.msg);
		p->out->failed = p->out->keep_ips = p->out->keep_condition = true;
		return false;
	}
	if (p->current.n == 0 || !pass_fits_families(p, &p->current))
		pass_clear(p);
	return true;
}

/* Confirms or releases the Service's current IPs. Returns false to end the pass. */
static bool pass_validate_current(struct assigner_pass *p)
{
	pass_confirm_current(p);
	if (p->current.n == 0)
		return true;
	if (!p->request_ok) {
		pass_event(p, true, ASSIGNER_INVALID_REQUEST_EVENT,
			   "invalid load balancer IP request: %s", p->request_error.msg);
		p->out->failed = p->out->keep_ips = true;
		pass_explain_invalid_request(p);
		return false;
	}
	if (p->request.n > 0 && !alloc_ips_equal(&p->current, &p->request))
		pass_clear(p);
	return true;
}

/*
 * Adds the missing IP family to a PreferDualStack Service, from the pool of its existing IP.
 * Returns whether the Service got an IP.
 */
static bool pass_add_family(struct assigner_pass *p)
{
	struct alloc_ips single = p->current;
	struct err err = {0};

	if (p->current.n != 1 || p->constraints.policy != ALLOC_PREFER_DUAL || p->request.n > 0 ||
	    !p->constraints.fam[FAM_V4] || !p->constraints.fam[FAM_V6])
		return false;
	if (!allocator_add_family(p->as->alloc, &p->requester, &p->constraints, &p->current,
				  &err)) {
		pass_event(p, false, ASSIGNER_ADDITIONAL_FAILED,
			   "failed to allocate an IP of the second family: %s", err.msg);
		return false;
	}
	p->extended = single;
	return true;
}

/* Fills in the result for a Service that has IPs. */
static void pass_end_allocated(struct assigner_pass *p)
{
	bool dual = p->constraints.fam[FAM_V4] && p->constraints.fam[FAM_V6];
	struct alloc_info b;

	if (!allocator_find(p->as->alloc, p->requester.key, &b))
		assert(0 && "a Service with IPs must have an allocation");
	p->out->ips = p->current;
	if (p->request.n == 2)
		pass_sort_as_text(&p->out->ips);
	p->out->pool = strcmp(b.pool[0], b.pool[b.ips.n - 1]) == 0
			       ? arena_strdup(p->out->arena, b.pool[0])
			       : arena_printf(p->out->arena, "%s,%s", b.pool[0], b.pool[1]);
	/* A PreferDualStack Service that requests one IP has all that it asked for. */
	p->partial = dual && p->current.n == 1 && p->request.n == 0;
	pass_explain_allocated(p, &b);
}

static void pass_allocate(struct assigner_pass *p)
{
	struct err err = {0};

	if (p->current.n == 0 && !pass_assign_ips(p, &err)) {
		pass_explain_failure(p, &err);
		p->out->failed = true;
		return;
	}
	pass_end_allocated(p);
}

static void pass_run(struct assigner_pass *p)
{
	pass_load_declined(p);
	if (!pass_check_preconditions(p) || !pass_families(p) || !pass_validate_current(p))
		return;
	bool restored = pass_restore(p) || pass_decline(p);

	/* In a later pass, the order of the writes would decide which Service gets which IP. */
	if (pass_add_family(p) || restored)
		pass_event_allocated(p);
	pass_allocate(p);
}

/* ---- tracking pending Services ---- */

/*
 * Reports whether a pending Service may now get an IP, because the reconciled Service released an
 * IP or changed the terms on which it shares one.
 */
static bool may_unblock_pending(const struct assigner_pass *p, const struct alloc_info *before)
{
	struct alloc_info after = {0};

	(void)allocator_find(p->as->alloc, p->requester.key, &after);
	if (before->sharing_hash != after.sharing_hash)
		return true;
	for (size_t i = 0; i < before->ips.n; i++)
		if (!alloc_ips_contain(&after.ips, &before->ips.ip[i]) &&
		    allocator_pool_of(p->as->alloc, &before->ips.ip[i]))
			return true;
	return false;
}

static void update_pending(struct assigner_pass *p, bool awaits_restore)
{
	struct assigner *as = p->as;
	struct pending_events *pending = table_find(&as->pending, p->requester.key);

	if (!p->out->failed && !p->partial && !awaits_restore && !p->awaits_replacement) {
		free(table_del(&as->pending, p->requester.key));
		return;
	}
	if (!pending) {
		pending = xcalloc(1, sizeof(*pending));
		table_set(&as->pending, p->requester.key, pending);
	} else if (pending->is_unranked) {
		pending->is_unranked = false;
		table_set(&as->pending, p->requester.key,
			  table_del(&as->pending, p->requester.key));
	}
	uint64_t hashes[ASSIGNER_EVENTS_MAX] = {0};

	for (size_t i = 0; i < p->out->n_events; i++) {
		hashes[i] = pass_event_hash(&p->out->events[i]);

		for (size_t j = 0; j < ARRAY_SIZE(pending->emitted); j++)
			p->out->events[i].duplicate |= pending->emitted[j] == hashes[i];
	}
	if (p->out->n_events > 0)
		memcpy(pending->emitted, hashes, sizeof(hashes));
}

struct alloc_service assigner_requester(const struct service *svc, struct arena *a)
{
	_cleanup_free_ char *backend_key = request_backend_key(svc);

	return (struct alloc_service){
		.key = arena_printf(a, "%s/%s", svc->obj.meta.namespace, svc->obj.meta.name),
		.ns = svc->obj.meta.namespace,
		.labels = &svc->obj.meta.labels,
		.sharing_key = request_annotation(svc, ANNOTATION_SHARING),
		.backend_key = arena_strdup(a, backend_key),
		.ports = svc->ports,
		.n_ports = svc->n_ports,
		.local = service_is_local(svc),
		.since = assigner_assigned_at(svc),
	};
}

/*
 * Parses the Service's request, status and allocation history into p. The strings of p->requester
 * are allocated in `a`.
 */
static void pass_init(struct assigner_pass *p, struct arena *a)
{
	const struct service *svc = p->svc;

	p->requester = assigner_requester(svc, a);
	p->requester.history = &p->history;
	p->constraints.policy = request_policy(svc);
	p->constraints.v6_first =
		svc->ip_families.n > 0 && strcmp(svc->ip_families.items[0], "IPv6") == 0;
	p->constraints.pool = request_annotation(svc, ANNOTATION_POOL);
	p->constraints.takes_declined = true;
	p->request_ok = request_ips(svc, &p->request, &p->request_error);
	p->families_known = request_families(svc, p->constraints.fam, &p->families_error);
	p->status_ok = read_status(svc, &p->status, &p->status_error);
	if (!p->status_ok)
		p->status.n = 0;
	pass_load_history(p);
}

/* Allocates the IPs in the status to svc if they are allowed and svc has no allocation yet. */
static void adopt(struct assigner *as, const struct service *svc)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct assigner_pass p = {.as = as, .svc = svc};
	struct alloc_info b;

	pass_init(&p, a);
	if (allocator_find(as->alloc, p.requester.key, &b) || !assigner_manages(as, svc) ||
	    p.status.n == 0)
		return;
	/* A failure is reported when the Service is reconciled. */
	(void)allocator_assign(as->alloc, &p.requester, &p.status, ALLOC_ADOPTED, NULL);
}

void assigner_observe(struct assigner *as, const struct service *svc, usec_t wall)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct assigner_pass p = {.as = as, .svc = svc, .wall = wall};

	pass_init(&p, a);
	pass_claim_fields(&p);
	(void)pass_claim_history(&p, &p.status);
}

void assigner_resync(struct assigner *as, const struct service **services, size_t n, usec_t wall)
{
	assigner_sort(services, n);
	assigner_recall_pending(as, services, n);
	for (size_t i = 0; i < n; i++) {
		adopt(as, services[i]);
		assigner_observe(as, services[i], wall);
	}
}

/*
 * Keeps another controller's status, reports IP conflicts, and updates the Service's claims and
 * history. Returns true if the Service is waiting to get a previous IP back.
 */
static bool pass_protect(struct assigner_pass *p, const struct alloc_info *before)
{
	struct assigner_result *out = p->out;

	pass_keep_foreign_status(p, before);
	pass_report_conflicts(p, &before->ips);
	pass_store_sharing(p);
	bool unchanged = !out->managed || out->keep_ips || alloc_ips_equal(&out->ips, &p->status);

	pass_claim(p, CLAIM_UNCONFIRMED, out->ips.ip, unchanged ? 0 : out->ips.n);
	if (unchanged)
		p->as->recheck |= allocator_settle(p->as->alloc, p->requester.key);
	/* A reservation expires even if the status is left as it is. */
	if (out->keep_ips)
		return pass_claim_history(p, &p->status);
	pass_note_chosen(p);
	pass_store_since(p);
	pass_store_history(p);
	return pass_claim_history(p, &out->ips);
}

void assigner_reconcile(struct assigner *as, const struct service *svc, usec_t wall,
			struct assigner_result *out)
{
	struct assigner_pass p = {.as = as, .svc = svc, .out = out, .wall = wall};
	struct alloc_info before = {0};

	*out = (struct assigner_result){.arena = arena_new()};
	pass_init(&p, out->arena);
	bool had_allocation = allocator_find(as->alloc, p.requester.key, &before);

	/* Kubernetes clears loadBalancerClass when the type is no longer LoadBalancer. */
	out->managed =
		has_class(as, svc) || (had_allocation && strcmp(svc->type, "LoadBalancer") != 0);
	if (out->managed) {
		allocator_suspend_claims(as->alloc, p.requester.key, true);
		pass_run(&p);
		allocator_suspend_claims(as->alloc, p.requester.key, false);
	} else {
		pass_clear(&p);
	}
	bool awaits_restore = pass_protect(&p, &before);

	pass_store_provisional(&p);
	pass_store_backup(&p);
	if (request_has_deprecated(svc) && assigner_patch(svc, out, false, wall, NULL))
		pass_event(&p, true, ASSIGNER_DEPRECATED,
			   "annotations that start with " DEPRECATED_PREFIX
			   " are deprecated, use metallb.io/");
	if (awaits_restore && p.final_at > wall && (!out->expires || p.final_at < out->expires))
		out->expires = p.final_at;
	update_pending(&p, awaits_restore);
	as->recheck |= may_unblock_pending(&p, &before);
}
