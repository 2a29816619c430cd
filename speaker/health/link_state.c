/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/link_state.h"

#include <stdio.h>

#include "speaker/net/timers.h"

struct subnet {
	char link[LINK_NAME_MAX];
	struct prefix prefix;
	struct ip ip; /* for IPv4, the node's IP in the subnet */
};

static bool link_decode(struct rd r, struct link_state *out)
{
	*out = (struct link_state){0};
	rd_copy(&r, out->mac.b, MAC_LEN);
	out->flags = rd_u8(&r);
	return !r.bad;
}

bool link_state_find(const struct health_node *node, const char *name, struct link_state *out)
{
	return link_decode(health_record(node, RECORD_LINK, name), out);
}

const char *link_state_next(const struct health_node *node, size_t *pos, struct link_state *out)
{
	const char *name;
	struct rd value;

	while ((name = health_next_record(node, RECORD_LINK, pos, &value)))
		if (link_decode(value, out))
			break;
	return name;
}

static bool subnet_next(const struct health_node *node, size_t *pos, struct subnet *out)
{
	const char *key;
	struct rd value;

	while ((key = health_next_record(node, RECORD_SUBNET, pos, &value))) {
		unsigned len = rd_u8(&value);
		struct ip ip = wire_read_ip(&value, strchr(key, ':') ? IP_V6 : IP_V4);

		if (!ip.family || len > IP_BITS(ip.family) ||
		    !wire_take_string(rd_init(key, strcspn(key, " ")), out->link, LINK_NAME_MAX))
			continue;
		out->prefix = prefix_of(&ip, len);
		out->ip = ip;
		return true;
	}
	return false;
}

bool link_state_parse_subnet_key(const char *key, char name[LINK_NAME_MAX], struct prefix *subnet)
{
	size_t len = strcspn(key, " ");

	return key[len] && wire_take_string(rd_init(key, len), name, LINK_NAME_MAX) &&
	       prefix_parse(key + len + 1, subnet);
}

bool link_state_lacks_ndp(const struct health_node *node, const char *name)
{
	struct link_state link;

	return link_state_find(node, name, &link) && link.flags & LINK_UP &&
	       link.flags & LINK_NO_NDP;
}

void link_state_explain(const struct health_node *node, const char *name, struct buf *out)
{
	buf_printf(out, "interface %s %s", name,
		   link_state_lacks_ndp(node, name) ? "has no IPv6 link-local address"
						    : "is down or has no carrier");
}

bool link_state_has_subnet(const struct health_node *node, const char *name)
{
	struct subnet subnet;

	for (size_t pos = 0; subnet_next(node, &pos, &subnet);)
		if (strcmp(subnet.link, name) == 0)
			return true;
	return false;
}

/* ---- publishing ---- */

static void condition_set(struct link_condition *c, bool holds, usec_t now)
{
	if (c->holds != holds)
		c->since = now;
	c->holds = holds;
}

/*
 * Reports whether the condition has changed within the last `period`. If so, lowers m->due to the
 * end of that period.
 */
static bool is_recent(struct link_monitor *m, const struct link_condition *c, usec_t period,
		      usec_t now)
{
	usec_t end = c->since + period;

	if (now < end && end < m->due)
		m->due = end;
	return now < end;
}

/*
 * Stores whether the condition `key` holds, and marks it as seen, so that link_monitor_publish()
 * does not withdraw the link or subnet as missing.
 */
static const struct link_condition *observe(struct link_monitor *m, const char *key, bool holds,
					    usec_t now)
{
	struct link_condition *c = table_ensure(&m->conditions, key, sizeof(*c));

	condition_set(c, holds, now);
	c->seen = true;
	return c;
}

static void subnets_publish(struct link_monitor *m, const struct link_info *link, usec_t now)
{
	struct prefix subnet;
	struct ip ip;

	for (size_t pos = 0; links_address_next(m->links, link->ifindex, &pos, &ip, &subnet);) {
		char text[PREFIX_STR_MAX], key[LINK_NAME_MAX + PREFIX_STR_MAX];
		uint8_t value[1 + sizeof(ip.b)];
		struct wr w = wr_init(value, sizeof(value));

		if (subnet.len == IP_BITS(ip.family))
			continue;
		snprintf(key, sizeof(key), "%s %s", link->name, prefix_format(&subnet, text));
		wr_u8(&w, subnet.len);
		/*
		 * For IPv6, publish the prefix instead of the node's IP, because temporary
		 * addresses change often.
		 */
		wire_put_ip(&w, ip.family == IP_V4 ? &ip : &subnet.ip);
		health_publish(m->health, RECORD_SUBNET, key, value, wr_len(&w));
		observe(m, key, true, now);
	}
}

static unsigned flags_of(struct link_monitor *m, const struct link_info *link, usec_t now)
{
	const struct link_condition *up = observe(m, link->name, link->up, now);
	struct link_state old;

	if (!link_state_find(health_self(m->health), link->name, &old))
		return link->up ? LINK_UP : 0;
	if (!link->up)
		return is_recent(m, up, SUSPECT_AFTER(health_timeout(m->health)), now) ? old.flags
										       : 0;
	bool was_down = !(old.flags & LINK_UP) || old.flags & LINK_RECOVERING;

	return LINK_UP | (was_down && is_recent(m, up, LINK_SETTLE, now) ? LINK_RECOVERING : 0);
}

/*
 * Returns LINK_NO_NDP if the link has had no usable link-local address for twice LINK_SETTLE. After
 * a short interruption, the kernel repeats duplicate address detection, which alone can take
 * LINK_SETTLE. A shorter wait would let such an interruption move the IPv6 VIPs.
 */
static unsigned ndp_flag_of(struct link_monitor *m, const struct link_info *link, usec_t now)
{
	char key[LINK_NAME_MAX + sizeof(" ndp")];

	snprintf(key, sizeof(key), "%s ndp", link->name);
	const struct link_condition *ndp = observe(m, key, link->ndp, now);

	return link->ndp || is_recent(m, ndp, 2 * LINK_SETTLE, now) ? 0 : LINK_NO_NDP;
}

static bool is_used_by_neighbor(const struct health *h, const char *link)
{
	const struct health_node *peer;

	for (size_t i = 0; i < HEALTH_NEIGHBORS && (peer = health_next_peer(h, &i));)
		if (link_state_has_subnet(peer, link))
			return true;
	return false;
}

/*
 * Withdraws a link or subnet that no longer exists. A subnet stays for LINK_SETTLE, because IPv6
 * addresses take that long to return after their link was set down and up.
 *
 * A deleted link is published as down for as long as a ring neighbor has a subnet on a link with
 * the same name. Without that record, link_state_for_vip() would evaluate this node's other links
 * instead, and the node would keep the VIPs of the deleted link.
 */
static void missing_publish(struct link_monitor *m, const char *key, struct link_condition *c,
			    usec_t now)
{
	static const uint8_t down[MAC_LEN + 1];
	bool is_subnet = strchr(key, ' ');

	condition_set(c, false, now);
	if (is_recent(m, c, is_subnet ? LINK_SETTLE : SUSPECT_AFTER(health_timeout(m->health)),
		      now))
		return;
	if (!is_subnet && is_used_by_neighbor(m->health, key)) {
		health_publish(m->health, RECORD_LINK, key, down, sizeof(down));
		return;
	}
	health_publish_key(m->health, is_subnet ? RECORD_SUBNET : RECORD_LINK, key, false);
	table_del(&m->conditions, key);
}

static void node_ip_observe(struct link_monitor *m, usec_t now)
{
	const struct ip *addr = &health_self(m->health)->addr;
	bool up = !addr->family || links_address_is_up(m->links, addr);

	if (up && !m->node_ip.holds && m->node_ip.since)
		health_link_returned(m->health, now);
	condition_set(&m->node_ip, up, now);
}

void link_monitor_publish(struct link_monitor *m, usec_t now)
{
	struct link_info link;

	m->due = USEC_NEVER;
	node_ip_observe(m, now);
	for (size_t pos = 0; links_info_next(m->links, &pos, &link);) {
		uint8_t value[MAC_LEN + 1];

		memcpy(value, link.mac.b, MAC_LEN);
		value[MAC_LEN] = (uint8_t)(flags_of(m, &link, now) | ndp_flag_of(m, &link, now));
		health_publish(m->health, RECORD_LINK, link.name, value, sizeof(value));
		subnets_publish(m, &link, now);
	}
	table_for_each (&m->conditions, e) {
		struct link_condition *c = e->value;

		if (c->seen)
			c->seen = false;
		else
			missing_publish(m, e->key, c, now);
	}
}

unsigned link_monitor_faults(struct link_monitor *m, usec_t now)
{
	unsigned faults = health_is_isolated(m->health) ? FAULT_ISOLATED : 0;

	node_ip_observe(m, now);
	if (!m->node_ip.holds &&
	    !is_recent(m, &m->node_ip, SUSPECT_AFTER(health_timeout(m->health)), now))
		faults |= FAULT_NODE_IP;
	return faults;
}

void link_monitor_check_reception(const struct link_monitor *m, const struct responder *r)
{
	if (health_state_count(m->health, NODE_DOWN) == 0)
		return;
	const struct ip *addr = &health_self(m->health)->addr;
	bool muted = responder_is_muted(r, links_find_by_address(m->links, addr));

	health_set_link_failed(m->health, muted || !links_address_is_up(m->links, addr));
}

void link_monitor_fini(struct link_monitor *m)
{
	table_fini(&m->conditions);
}

/* ---- evaluating ---- */

static bool is_allowed(const struct strs *allowed, const char *name)
{
	return !allowed || strs_contains(allowed, name);
}

static enum vip_link state_of(unsigned flags, enum ip_family family)
{
	if (!(flags & LINK_UP) || (flags & LINK_NO_NDP && family == IP_V6))
		return VIP_LINK_DOWN;
	return flags & LINK_RECOVERING ? VIP_LINK_UNCERTAIN : VIP_LINK_UP;
}

/* Returns the best state among the node's links that are named in `names` (NULL: all links). */
static enum vip_link best_of(const struct health_node *node, const struct ip *vip,
			     const struct strs *names, const char **best_name)
{
	enum vip_link best = VIP_LINK_MISSING;
	struct link_state link;
	const char *name;

	for (size_t pos = 0; (name = link_state_next(node, &pos, &link));) {
		if (state_of(link.flags, vip->family) >= best || !is_allowed(names, name))
			continue;
		best = state_of(link.flags, vip->family);
		*best_name = name;
		if (best == VIP_LINK_UP)
			break;
	}
	return best;
}

/*
 * Finds the links that the node `reference` has in the VIP's subnet, and returns the best state
 * among the links with the same names on `node`.
 */
static enum vip_link best_in_subnet(const struct health_node *node,
				    const struct health_node *reference, const struct ip *vip,
				    const struct strs *allowed, const char **best_name)
{
	enum vip_link best = VIP_LINK_MISSING;
	struct subnet subnet;

	for (size_t pos = 0; subnet_next(reference, &pos, &subnet);) {
		const char *link = subnet.link, *name = NULL;

		if (!prefix_contains(&subnet.prefix, vip) || !is_allowed(allowed, link))
			continue;
		enum vip_link state = best_of(node, vip, &(struct strs){&link, 1}, &name);

		if (state < best) {
			best = state;
			*best_name = name;
		}
	}
	return best;
}

bool link_state_has_other_up(const struct health_node *node, const char *name,
			     enum ip_family family)
{
	struct link_state link;
	const char *other;

	for (size_t pos = 0; (other = link_state_next(node, &pos, &link));)
		if (state_of(link.flags, family) == VIP_LINK_UP && strcmp(other, name) != 0)
			return true;
	return false;
}

bool link_state_in_subnet(const struct health_node *node, const struct ip *vip)
{
	return link_state_link_in_subnet(node, NULL, vip);
}

bool link_state_link_in_subnet(const struct health_node *node, const char *name,
			       const struct ip *ip)
{
	struct subnet subnet;

	for (size_t pos = 0; subnet_next(node, &pos, &subnet);)
		if (prefix_contains(&subnet.prefix, ip) &&
		    (!name || strcmp(subnet.link, name) == 0))
			return true;
	return false;
}

enum vip_link link_state_for_vip(const struct health *h, const struct health_node *node,
				 const struct ip *vip, const struct strs *allowed,
				 const char **name)
{
	enum vip_link state = best_in_subnet(node, node, vip, allowed, name);
	const struct health_node *reference = health_self(h);
	bool on_link_elsewhere = false;

	/*
	 * A carrier loss can remove a link's IPs, so `node` may no longer publish the VIP's subnet.
	 * Look up the name of the link that has this subnet on this node or on the next peers in
	 * the ring, and use the link with the same name on `node`.
	 */
	for (size_t pos = 0; state == VIP_LINK_MISSING && reference && pos <= HEALTH_NEIGHBORS;
	     reference = health_next_peer(h, &pos)) {
		state = best_in_subnet(node, reference, vip, allowed, name);
		on_link_elsewhere |= !allowed && link_state_in_subnet(reference, vip);
	}
	if (state != VIP_LINK_MISSING)
		return state;
	state = best_of(node, vip, allowed, name);
	/*
	 * If only other nodes have an IP in the VIP's subnet, `node` is probably not on that
	 * network and should not be preferred as the owner.
	 */
	return state == VIP_LINK_UP && on_link_elsewhere ? VIP_LINK_UNCERTAIN : state;
}

bool link_state_peer_mac(const struct health *h, const struct health_node *peer,
			 const char *local_link, struct mac *out)
{
	struct subnet own, theirs;
	struct link_state link;
	bool found = false;

	for (size_t i = 0; !found && subnet_next(health_self(h), &i, &own);) {
		if (strcmp(own.link, local_link) != 0)
			continue;
		for (size_t j = 0; !found && subnet_next(peer, &j, &theirs);)
			found = prefix_overlaps(&own.prefix, &theirs.prefix) &&
				link_state_find(peer, theirs.link, &link) && link.flags & LINK_UP;
	}
	found = found || (link_state_find(peer, local_link, &link) && link.flags & LINK_UP);
	if (found)
		*out = link.mac;
	return found;
}

bool link_state_has_mac(const struct health_node *node, const struct mac *mac)
{
	struct link_state link;

	for (size_t pos = 0; link_state_next(node, &pos, &link);)
		if (mac_eq(&link.mac, mac))
			return true;
	return false;
}

const struct health_node *link_state_find_mac(const struct health *h, const struct mac *mac)
{
	const struct health_node *peer;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (link_state_has_mac(peer, mac))
			return peer;
	return NULL;
}

static bool is_peer_mac(const void *h, const struct mac *mac)
{
	return link_state_find_mac(h, mac) != NULL;
}

static bool find_ipv4(const void *h, const struct mac *mac, struct ip *out)
{
	const struct health_node *peer = link_state_find_mac(h, mac);
	struct link_state link;
	struct subnet subnet;

	for (size_t pos = 0; peer && subnet_next(peer, &pos, &subnet);) {
		if (subnet.ip.family != IP_V4 || !link_state_find(peer, subnet.link, &link) ||
		    !mac_eq(&link.mac, mac))
			continue;
		*out = subnet.ip;
		return true;
	}
	return false;
}

static bool is_resyncing(const void *user, usec_t now)
{
	return health_is_resyncing(user, now);
}

static bool is_busy(const void *user, const struct mac *mac)
{
	const struct health_node *peer = link_state_find_mac(user, mac);

	return peer && peer->busy && node_is_active(peer->state);
}

void link_state_update_responder(const struct health *h, struct responder *r, struct outbox *log,
				 usec_t now)
{
	struct responder_peers peers = {
		.lost = health_is_cut_off(h),
		.one_way = health_is_unheard(h),
		.timeout = health_timeout(h),
		.is_peer = is_peer_mac,
		.find_ipv4 = find_ipv4,
		.is_resyncing = is_resyncing,
		.is_busy = is_busy,
		.user = h,
		.log = log,
	};

	responder_set_peers(r, &peers, now);
}
