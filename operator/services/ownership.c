/*
 * IPs that appear in a Service, whoever put them there: claims on them, conflicts over them, and
 * whether this operator may remove them.
 */
#include <ctype.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/balancers_impl.h"

/* The API server and kube-proxy accept leading zeros in these fields (ParseIPSloppy). */
static bool parse_legacy_ip(const char *text, struct ip *ip)
{
	char plain[IP_STR_MAX];
	size_t n = 0;

	for (; *text && n < sizeof(plain); text++) {
		bool starts_number = n == 0 || plain[n - 1] == '.' || plain[n - 1] == ':';

		if (!starts_number || *text != '0' || !isxdigit((unsigned char)text[1]))
			plain[n++] = *text;
	}
	return n > 0 && ip_parse_n(plain, n, ip);
}

void pass_claim(struct pass *p, enum alloc_claim kind, const struct ip *ips, size_t n)
{
	p->s->recheck |= allocator_claim(p->s->alloc, &p->who, kind, ips, n);
}

static void claim_field(struct pass *p, enum alloc_claim kind, const struct strs *field)
{
	_cleanup_free_ struct ip *ips = xcalloc(field->n + 1, sizeof(*ips));
	size_t n = 0;

	for (size_t i = 0; i < field->n; i++)
		n += parse_legacy_ip(field->items[i], &ips[n]);
	pass_claim(p, kind, ips, n);
}

void pass_claim_fields(struct pass *p)
{
	claim_field(p, CLAIM_STATUS, &p->svc->ingress);
	claim_field(p, CLAIM_EXTERNAL, &p->svc->external_ips);
}

/* ---- who wrote the status ---- */

/* The message is that of pass_explain_allocated(). */
static bool condition_lists(const struct api_condition *c, const char *ip)
{
	_cleanup_free_ char *message = xasprintf(" %s", c->message);
	_cleanup_free_ char *item = xasprintf(" %s from pool ", ip);

	return strstr(message, item) != NULL;
}

/* Without our condition, the annotation that MetalLB also writes is the only evidence. */
static bool status_is_ours(const struct service *svc)
{
	const struct api_condition *c = balancers_find_condition(svc, BALANCERS_CONDITION);

	if (!c)
		return request_annotation(svc, ANNOTATION_FROM)[0] != '\0';
	return strcmp(c->reason, balancers_reason_text(BALANCERS_INVALID_REQUEST)) == 0 ||
	       condition_lists(c, svc->ingress.items[0]);
}

int balancers_precedence(const struct service *svc)
{
	if (svc->ingress.n == 0)
		return 2;
	return status_is_ours(svc) ? 0 : 1;
}

void pass_keep_foreign_status(struct pass *p, const struct alloc_ips *allocated)
{
	struct balancers_result *out = p->out;
	size_t n = 0;

	if (out->keep || out->ips.n > 0 || p->svc->ingress.n == 0 || p->duplicate ||
	    !balancers_serves(p->s, p->svc) || status_is_ours(p->svc) ||
	    (allocated->n > 0 && alloc_ips_equal(allocated, &p->status)))
		return;
	out->keep = true;
	for (size_t i = 0; i < out->n_events; i++)
		if (out->events[i].reason != BALANCERS_CLEARED &&
		    out->events[i].reason != BALANCERS_STATUS_FAMILY)
			out->events[n++] = out->events[i];
	out->n_events = n;
}

/* ---- conflicts ---- */

/* Reports at most one conflict per field. */
static void report_field(struct pass *p, const char *name, const struct strs *field,
			 const struct alloc_ips *allocated)
{
	for (size_t i = 0; i < field->n; i++) {
		char text[IP_STR_MAX];
		struct ip ip;

		if (!parse_legacy_ip(field->items[i], &ip) || alloc_ips_contain(allocated, &ip) ||
		    alloc_ips_contain(&p->held, &ip))
			continue;
		const char *owner = allocator_owner_of(p->s->alloc, &ip);

		if (!owner)
			continue;
		pass_event(
			p, true, BALANCERS_IP_CONFLICT,
			"%s is in %s of Service %s but is allocated to Service %s, which keeps it",
			ip_format(&ip, text), name, p->who.key, owner);
		p->out->events[p->out->n_events - 1].also_on = arena_strdup(p->out->arena, owner);
		return;
	}
}

void pass_report_conflicts(struct pass *p, const struct alloc_ips *allocated)
{
	report_field(p, "status.loadBalancer.ingress", &p->svc->ingress, allocated);
	report_field(p, "spec.externalIPs", &p->svc->external_ips, allocated);
}
