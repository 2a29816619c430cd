/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces an IP that automatic allocation chose and that turns out to be unusable, as a DHCP
 * server does after a decline (RFC 2131, section 4.3.3).
 *
 * The write that assigns such an IP lists it in the Provisional condition, and a speaker's report
 * that the IP is usable removes it from there. Only the operator writes that condition, so no
 * report can take away an IP that was requested, adopted, restored or settled.
 *
 * A Service that lacks an IP can get a declined one, but no Service moves from one declined IP to
 * another, so IPs never circulate. It lists them in its Declined condition instead, which the
 * speakers probe for as long as the Service has a provisional IP.
 */
#include "metallb/xalloc.h"
#include "operator/services/assigner_impl.h"

#define DECLINED_TTL (2 * 3600 * USEC_PER_SEC)
#define DECLINED_MAX 64                 /* ends a search, such as behind an undetected proxy */
#define AWAITED_MAX  (DECLINED_MAX / 2) /* leaves room for a later search */

/* A node IP is in use on purpose. */
static bool is_provisional(const struct assigner_pass *p, const struct ip *ip)
{
	return p->request.n == 0 && service_is_provisional(p->svc, ip) &&
	       !network_ips_find(&p->as->usable, ip) && !allocator_node_of(p->as->alloc, ip);
}

static void declined_add(struct assigner_pass *p, const struct ip *ip)
{
	const char *list = p->out->declined;
	char text[IP_STR_MAX];

	if (list && condition_lists_ip(list, ip))
		return;
	p->out->declined = arena_printf(p->out->arena, "%s%s%s", list ?: "", list ? ", " : "",
					ip_format(ip, text));
	p->n_declined++;
}

void pass_load_declined(struct assigner_pass *p)
{
	const struct api_condition *c = service_find_condition(p->svc, SERVICE_CONDITION_DECLINED);
	bool is_searching = false;
	struct ip ip;

	for (size_t i = 0; i < p->status.n; i++)
		is_searching |= is_provisional(p, &p->status.ip[i]);
	if (!c || (!is_searching && p->wall >= c->last_transition + DECLINED_TTL))
		return;
	for (const char *rest = c->message; condition_next_ip(&rest, &ip);)
		if (!network_ips_find(&p->as->usable, &ip) && p->n_declined < DECLINED_MAX)
			declined_add(p, &ip);
	if (!is_searching)
		p->out->expires = c->last_transition + DECLINED_TTL;
}

/* Allocates `ips` instead of p->current, of which they are all or part. */
static void keep(struct assigner_pass *p, const struct alloc_ips *ips)
{
	if (ips->n > 0)
		allocator_commit(p->as->alloc, &p->requester, ips);
	else
		allocator_release(p->as->alloc, p->requester.key);
	p->current = *ips;
}

/*
 * Replaces one IP of p->current. Without a replacement, the Service keeps a host's IP, which that
 * host may release. It gives up any other, which kube-proxy in IPVS mode would bind on every node.
 */
static bool replace(struct assigner_pass *p, const struct network_ip *bad)
{
	struct allocator *a = p->as->alloc;
	struct alloc_constraints constraints = p->constraints;
	const struct alloc_ips before = p->current;
	const struct alloc_ips rest = {{before.ip[ip_eq(&before.ip[0], &bad->ip) ? 1 : 0]},
				       before.n - 1};

	constraints.takes_declined = bad->role != NETWORK_HOST;
	keep(p, &rest);
	if ((rest.n > 0 ? allocator_add_family : allocator_allocate)(a, &p->requester, &constraints,
								     &p->current, NULL))
		return true;
	if (bad->role != NETWORK_HOST && (rest.n == 0 || pass_fits_families(p, &rest)))
		return true;
	keep(p, &before);
	return false;
}

/* Has the speakers probe the declined IPs that could replace `bad`. */
static void await_replacement(struct assigner_pass *p, const struct ip *bad)
{
	const struct ip *ip;

	p->awaits_replacement = true;
	for (size_t pos = 0;
	     p->n_declined < AWAITED_MAX &&
	     (ip = allocator_next_declined(p->as->alloc, &p->requester, &p->constraints, &pos));)
		if (ip->family == bad->family && !ip_eq(ip, bad))
			declined_add(p, ip);
}

static void report(struct assigner_pass *p, const struct network_ip *bad)
{
	_cleanup_(buf_fini) struct buf text = {};

	network_ip_describe(bad, &text);
	buf_add_str(&text, p->current.n ? "; the Service now has " : "; no other IP is free");
	alloc_ips_format(&p->current, &text);
	pass_event(p, true, ASSIGNER_IP_DECLINED, "%s", buf_str(&text));
	/* The speakers keep reporting the other roles. */
	if (bad->role == NETWORK_HOST)
		declined_add(p, &bad->ip);
}

bool pass_decline(struct assigner_pass *p)
{
	const struct alloc_ips before = p->current;
	size_t entry = ip_history_find(&p->history, &before);

	for (const struct ip *ip = before.ip; ip < before.ip + before.n; ip++) {
		const struct network_ip *bad = allocator_find_network_ip(p->as->alloc, ip);

		if (!bad || !is_provisional(p, ip) || p->n_declined == DECLINED_MAX)
			continue;
		if (!replace(p, bad)) {
			await_replacement(p, ip);
			continue;
		}
		report(p, bad);
		/* The replacement inherits the rank, and the declined IP is never restored. */
		if (entry < p->history.n && p->current.n > 0)
			p->history.entries[entry] = p->current;
		else
			ip_history_remove(&p->history, entry);
		p->replaced = true;
		return p->current.n == before.n;
	}
	return false;
}

static bool is_in_history(const struct assigner_pass *p, const struct ip *ip)
{
	for (size_t i = 0; i < p->history.n; i++)
		if (alloc_ips_contain(&p->history.entries[i], ip))
			return true;
	return false;
}

void pass_note_chosen(struct assigner_pass *p)
{
	for (const struct ip *ip = p->out->ips.ip; ip < p->out->ips.ip + p->out->ips.n; ip++)
		if (p->request.n == 0 && !alloc_ips_contain(&p->status, ip) &&
		    !allocator_node_of(p->as->alloc, ip) && (p->replaced || !is_in_history(p, ip)))
			p->chosen.ip[p->chosen.n++] = *ip;
}

void pass_store_provisional(struct assigner_pass *p)
{
	const char *rest = service_condition_message(p->svc, SERVICE_CONDITION_PROVISIONAL);
	const struct alloc_ips *ips = p->out->keep_ips ? &p->status : &p->out->ips;
	_cleanup_(buf_fini) struct buf text = {};
	char item[IP_STR_MAX];

	/* An IP that an edit has taken away is still provisional when an undo restores it. */
	for (struct ip ip; condition_next_ip(&rest, &ip);)
		if (!alloc_ips_contain(&p->chosen, &ip) &&
		    (alloc_ips_contain(ips, &ip) ? is_provisional(p, &ip) : is_in_history(p, &ip)))
			buf_printf(&text, "%s%s", text.len ? ", " : "", ip_format(&ip, item));
	if (text.len > 0 && p->chosen.n > 0)
		buf_add_str(&text, ", ");
	alloc_ips_format(&p->chosen, &text);
	p->out->provisional = text.len ? arena_strdup(p->out->arena, buf_str(&text)) : NULL;
}
