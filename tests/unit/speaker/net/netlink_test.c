/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Feeds netlink messages captured on Linux 6 (tests/vectors/netlink) to the parser and link table.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <linux/if.h>
#include <linux/if_addr.h>
#include <linux/if_arp.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>

#include "metallb/arena.h"
#include "metallb/xalloc.h"
#include "speaker/net/links.h"

struct recording {
	FILE *f;
	char *line;
	size_t cap;
};

static struct recording recording_open(const char *name)
{
	_cleanup_free_ char *path = xasprintf("%s/tests/vectors/netlink/%s", SOURCE_DIR, name);
	struct recording r = {.f = fopen(path, "r")};

	assert_non_null(r.f);
	assert_true(getline(&r.line, &r.cap, r.f) > 0); /* Read the title of the first section. */
	return r;
}

static void recording_close(struct recording *r)
{
	fclose(r->f);
	free(r->line);
}

static size_t hex_decode(const char *hex, uint8_t *out)
{
	size_t n = 0;
	unsigned v;

	while (sscanf(hex + 2 * n, "%2x", &v) == 1)
		out[n++] = (uint8_t)v;
	return n;
}

/* Applies the next section of the capture, which must be named `title`. */
static bool section_apply(struct recording *r, const char *title, struct links *links)
{
	bool changed = false;

	r->line[strcspn(r->line, "\n")] = '\0';
	assert_string_equal(r->line + 2, title);
	while (getline(&r->line, &r->cap, r->f) > 0 && r->line[0] != '#') {
		static uint8_t data[65536];
		const uint8_t *p = data;
		size_t len = hex_decode(r->line, data);
		struct nl_event e;
		const char *reason;

		while (netlink_parse(&p, &len, &e, &reason)) {
			assert_null(reason);
			changed |= links_apply(links, &e);
		}
		assert_null(reason);
	}
	return changed;
}

/* Returns the named interface if layer 2 can use it, or a link with ifindex 0. */
static struct usable_link usable(const struct links *links, const char *name)
{
	struct usable_link link;

	for (size_t pos = 0; links_usable_next(links, &pos, &link);)
		if (strcmp(link.name, name) == 0)
			return link;
	return (struct usable_link){0};
}

static bool excluded(void *user, const char *name)
{
	return strcmp(name, user) == 0;
}

static void test_events(void **state)
{
	struct recording r = recording_open("events.hex");
	struct links *links = links_new(NULL, NULL);
	struct ip ip;

	(void)state;
	assert_true(section_apply(&r, "veth pair made", links));
	assert_int_equal(usable(links, "eth0").ifindex, 0); /* eth0 is not up yet. */
	assert_true(section_apply(&r, "both up", links));
	assert_true(usable(links, "eth0").arp && usable(links, "eth0").ndp);
	assert_true(ip_parse("fe80::ff:fe00:1", &ip));
	struct ip link_local = usable(links, "eth0").link_local;

	assert_true(ip_eq(&link_local, &ip));
	assert_true(section_apply(&r, "IPv4 address", links));
	assert_true(ip_parse("192.0.2.1", &ip));
	assert_true(links_has_address(links, usable(links, "eth0").ifindex, &ip));
	assert_false(links_has_address(links, 99, &ip));
	assert_true(ip_parse("192.0.2.77", &ip));
	assert_int_equal(links_find_by_subnet(links, &ip), usable(links, "eth0").ifindex);
	struct usable_link eth0 = usable(links, "eth0");

	assert_true(prefix_contains(&eth0.subnet, &ip));
	assert_true(links_has_address(links, eth0.ifindex, &eth0.ipv4));
	assert_true(ip_parse("192.0.3.1", &ip));
	assert_int_equal(links_find_by_subnet(links, &ip), 0);
	assert_true(section_apply(&r, "bridge made and up", links));
	assert_true(section_apply(&r, "eth0 becomes a port of br0", links));
	assert_int_equal(usable(links, "eth0").ifindex, 0);
	assert_true(usable(links, "br0").arp);
	assert_true(section_apply(&r, "eth0 leaves br0", links));
	assert_true(usable(links, "eth0").arp);
	assert_true(section_apply(&r, "eth0 gets another MAC address", links));
	assert_int_equal(usable(links, "eth0").mac.b[5], 0x11);
	assert_true(section_apply(&r, "eth1 down: eth0 loses its carrier", links));
	assert_int_equal(usable(links, "eth0").ifindex, 0);
	assert_true(section_apply(&r, "eth1 up again", links));
	assert_true(usable(links, "eth0").arp);
	assert_true(section_apply(&r, "eth0 renamed", links));
	assert_int_equal(usable(links, "eth0").ifindex, 0);
	assert_true(usable(links, "lan0").arp && usable(links, "lan0").ndp);
	assert_true(section_apply(&r, "NOARP", links));
	assert_int_equal(usable(links, "lan0").ifindex, 0);
	assert_true(section_apply(&r, "ARP on again", links));
	assert_true(usable(links, "lan0").arp);
	assert_true(section_apply(&r, "IPv4 address removed", links));
	assert_true(ip_parse("192.0.2.1", &ip));
	assert_false(links_has_address(links, usable(links, "lan0").ifindex, &ip));
	assert_true(usable(links, "lan0").arp); /* ARP needs no local IP. */
	assert_true(section_apply(&r, "pair deleted", links));
	assert_int_equal(usable(links, "lan0").ifindex, 0);
	links_free(links);
	recording_close(&r);
}

static void test_dump(void **state)
{
	struct recording r = recording_open("dump.hex");
	struct links *links = links_new(excluded, (void *)"eth1");
	struct arena *a = arena_new();

	(void)state;
	links_dump_begin(links);
	assert_true(section_apply(&r, "dump of links", links));
	assert_true(section_apply(&r, "dump of addresses", links));
	assert_false(links_dump_end(links));
	assert_true(usable(links, "eth0").arp && usable(links, "eth0").ndp);
	assert_int_equal(usable(links, "eth1").ifindex, 0); /* excluded */
	assert_int_equal(usable(links, "lo").ifindex, 0);
	struct strs names = links_names(links, a);

	for (size_t i = 0; i < names.n; i++)
		assert_string_not_equal(names.items[i], "eth1");
	assert_string_equal(links_name(links, usable(links, "eth0").ifindex), "eth0");
	/* An empty dump removes all links. */
	links_dump_begin(links);
	assert_true(links_dump_end(links));
	assert_int_equal(usable(links, "eth0").ifindex, 0);
	arena_free(a);
	links_free(links);
	recording_close(&r);
}

static void test_malformed(void **state)
{
	static const struct {
		uint8_t data[24];
		size_t len;
		const char *reason;
		bool continues;
	} cases[] = {
		{{0}, 0, NULL, false},
		{{20, 0, 0, 0}, 4, "short message header", false},
		{{20, 0, 0, 0}, 16, "bad message length", false},
		{{4, 0, 0, 0}, 16, "bad message length", false},
		{{16, 0, 0, 0, 16, 0}, 16, "short link message", true},
		{{16, 0, 0, 0, 20, 0}, 16, "short address message", true},
		{{16, 0, 0, 0, 2, 0}, 16, "short error message", true},
		{{16, 0, 0, 0, 3, 0}, 16, NULL, true},
		{{24, 0, 0, 0, 20, 0, [16] = 2}, 24, "address message without an address", true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const uint8_t *p = cases[i].data;
		size_t len = cases[i].len;
		struct nl_event e;
		const char *reason;

		assert_int_equal(netlink_parse(&p, &len, &e, &reason), cases[i].continues);
		if (cases[i].reason)
			assert_string_equal(reason, cases[i].reason);
		else
			assert_null(reason);
	}
}

static struct nl_event event_next(struct recording *r)
{
	static uint8_t data[65536];
	const uint8_t *p = data;
	const char *reason;
	struct nl_event e;
	size_t len;

	assert_true(getline(&r->line, &r->cap, r->f) > 0);
	len = hex_decode(r->line, data);
	assert_true(netlink_parse(&p, &len, &e, &reason));
	assert_null(reason);
	assert_int_equal(len, 0);
	/* Read the title of the next section. */
	assert_true(getline(&r->line, &r->cap, r->f) > 0 || feof(r->f));
	return e;
}

/* Kernel replies to route lookups for an off-link destination on a given interface. */
static void test_routes(void **state)
{
	static const char *const v4[] = {"192.0.2.254", "192.0.2.9"};
	static const char *const v6[] = {"fe80::fe", "2001:db8:1::9"};
	struct recording r = recording_open("routes.hex");
	struct ip gateway, own;
	struct nl_event e;

	(void)state;
	for (int i = 0; i < 2; i++) {
		assert_true(ip_parse(i ? v6[0] : v4[0], &gateway));
		assert_true(ip_parse(i ? v6[1] : v4[1], &own));
		e = event_next(&r);
		assert_int_equal(e.type, NL_ROUTE);
		assert_int_equal(e.ifindex, 3);
		assert_true(ip_eq(&e.gateway, &gateway) && ip_eq(&e.ip, &own));
	}
	e = event_next(&r); /* Without a route, IPv4 treats the destination as on-link. */
	assert_int_equal(e.type, NL_ROUTE);
	assert_int_equal(e.gateway.family, IP_NONE);
	e = event_next(&r);
	assert_int_equal(e.type, NL_ERROR);
	recording_close(&r);
}

static struct link_info info_at(const struct links *links, size_t pos)
{
	struct link_info info;

	assert_true(links_info_next(links, &pos, &info));
	return info;
}

static void test_link_without_carrier_is_down(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct nl_event e = {.type = NL_LINK_NEW,
			     .flags = IFF_UP | IFF_LOWER_UP | IFF_BROADCAST,
			     .link_type = ARPHRD_ETHER,
			     .has_mac = true};

	(void)state;
	for (unsigned i = 1; i <= 3; i++) {
		e.ifindex = i;
		snprintf(e.name, sizeof(e.name), "eth%u", i);
		links_apply(links, &e);
	}
	assert_true(info_at(links, 0).up);
	e.ifindex = 1;
	snprintf(e.name, sizeof(e.name), "eth1");
	e.flags &= ~(unsigned)IFF_LOWER_UP;
	links_apply(links, &e);
	assert_false(info_at(links, 0).up);
	links_free(links);
}

/* The parser never reads past the end of a truncated datagram. */
static void test_truncated(void **state)
{
	struct recording r = recording_open("events.hex");

	(void)state;
	while (getline(&r.line, &r.cap, r.f) > 0) {
		static uint8_t data[65536];
		size_t full = r.line[0] == '#' ? 0 : hex_decode(r.line, data);

		for (size_t cut = 0; cut < full; cut += 7) {
			uint8_t *copy = xmemdup(data, cut);
			const uint8_t *p = copy;
			size_t len = cut;
			struct nl_event e;
			const char *reason;

			while (netlink_parse(&p, &len, &e, &reason))
				assert_true(len < cut);
			free(copy);
		}
	}
	recording_close(&r);
}

/* ---- synthetic rtnetlink(7) messages for link types that the test kernel may lack ---- */

struct device {
	unsigned ifindex;
	const char *name, *kind, *slave_kind; /* `kind` and `slave_kind` may be NULL. */
	/* `lower` and `master` are ifindexes, or 0 for none. */
	unsigned flags, lower, master;
	uint16_t hardware;           /* The ARPHRD_* link type; 0 selects Ethernet. */
	uint32_t event, lower_netns; /* 0 omits the netlink attribute. */
};

static size_t attribute(uint8_t *at, uint16_t type, const void *value, size_t n)
{
	struct rtattr head = {.rta_len = (unsigned short)RTA_LENGTH(n), .rta_type = type};

	memcpy(at, &head, sizeof(head));
	memcpy(at + RTA_LENGTH(0), value, n);
	return RTA_SPACE(n);
}

/* Encodes IFLA_LINKINFO with the device's kinds and dummy data. */
static size_t link_info(uint8_t *at, const struct device *d)
{
	uint8_t nested[256] = {0};
	const uint32_t data[4] = {10, 0, 1, 2};
	size_t n = 0;

	if (d->kind) {
		n += attribute(nested + n, IFLA_INFO_KIND, d->kind, strlen(d->kind) + 1);
		n += attribute(nested + n, IFLA_INFO_DATA, data, sizeof(data));
	}
	if (d->slave_kind) {
		n += attribute(nested + n, IFLA_INFO_SLAVE_KIND, d->slave_kind,
			       strlen(d->slave_kind) + 1);
		n += attribute(nested + n, IFLA_INFO_SLAVE_DATA, data, sizeof(data));
	}
	return n ? attribute(at, IFLA_LINKINFO, nested, n) : 0;
}

static bool device_update(struct links *links, const struct device *d)
{
	uint8_t msg[1024] = {0};
	const uint8_t mac[6] = {2, 0, 0, 0, 0, (uint8_t)d->ifindex};
	struct ifinfomsg info = {.ifi_type = d->hardware ? d->hardware : ARPHRD_ETHER,
				 .ifi_index = (int)d->ifindex,
				 .ifi_flags = d->flags};
	size_t n = NLMSG_LENGTH(sizeof(info));
	const uint8_t *p = msg;
	struct nl_event e;
	const char *reason;

	memcpy(msg + NLMSG_LENGTH(0), &info, sizeof(info));
	n += attribute(msg + n, IFLA_IFNAME, d->name, strlen(d->name) + 1);
	n += attribute(msg + n, IFLA_ADDRESS, mac, sizeof(mac));
	if (d->lower)
		n += attribute(msg + n, IFLA_LINK, &d->lower, sizeof(d->lower));
	if (d->master)
		n += attribute(msg + n, IFLA_MASTER, &d->master, sizeof(d->master));
	if (d->event)
		n += attribute(msg + n, IFLA_EVENT, &d->event, sizeof(d->event));
	if (d->lower_netns)
		n += attribute(msg + n, IFLA_LINK_NETNSID, &d->lower_netns, sizeof(d->lower_netns));
	n += link_info(msg + n, d);
	struct nlmsghdr head = {.nlmsg_len = (uint32_t)n, .nlmsg_type = RTM_NEWLINK};

	memcpy(msg, &head, sizeof(head));
	assert_true(netlink_parse(&p, &n, &e, &reason));
	assert_null(reason);
	assert_int_equal(n, 0);
	return links_apply(links, &e);
}

static void device_delete(struct links *links, const char *name)
{
	struct nl_event e = {.type = NL_LINK_DEL, .ifindex = usable(links, name).ifindex};

	assert_true(links_apply(links, &e));
}

static bool ip_update(struct links *links, enum nl_type type, unsigned ifindex, const char *text)
{
	struct nl_event e = {.type = type, .ifindex = ifindex, .prefix = 24};

	assert_true(ip_parse(text, &e.ip));
	return links_apply(links, &e);
}

#define UP      (IFF_UP | IFF_BROADCAST | IFF_MULTICAST | IFF_RUNNING)
#define CARRIER IFF_LOWER_UP

static void test_pod_interfaces_cause_no_work(void **state)
{
	struct links *links = links_new(excluded, (void *)"cali1");
	struct device pod = {.ifindex = 7, .name = "cali1"};
	const struct nl_event deleted = {.type = NL_LINK_DEL, .ifindex = 7};

	(void)state;
	assert_false(device_update(links, &pod));
	pod.flags = UP | CARRIER;
	assert_false(device_update(links, &pod));
	assert_false(ip_update(links, NL_ADDR_NEW, 7, "fe80::1"));
	assert_int_equal(links_find_by_name(links, "cali1"), 7);
	assert_false(links_apply(links, &deleted));
	assert_int_equal(links_find_by_name(links, "cali1"), 0);
	links_free(links);
}

static void test_best_address(void **state)
{
	/* Each step adds or updates an address. */
	static const struct {
		const char *ip;
		unsigned prefix, flags;
		const char *best;
	} steps[] = {
		{"::1", 128, 0, ""},
		{"fe80::1", 64, 0, ""},
		{"2001:db8::1", 64, IFA_F_TENTATIVE | IFA_F_DADFAILED, ""},
		{"2001:db8::2", 64, IFA_F_DEPRECATED, "2001:db8::2"},
		{"2001:db8::3", 64, IFA_F_TEMPORARY, "2001:db8::3"},
		{"2001:db8::4", 128, 0, "2001:db8::4"},
		{"2001:db8::5", 64, IFA_F_TENTATIVE, "2001:db8::4"},
		{"2001:db8::5", 64, 0, "2001:db8::5"},
		{"2001:db8::6", 64, 0, "2001:db8::5"},
		{"2001:db8::5", 64, IFA_F_DEPRECATED, "2001:db8::6"},
	};
	struct links *links = links_new(NULL, NULL);
	char text[IP_STR_MAX];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		struct nl_event e = {.type = NL_ADDR_NEW,
				     .ifindex = 2,
				     .prefix = steps[i].prefix,
				     .addr_flags = steps[i].flags};

		assert_true(ip_parse(steps[i].ip, &e.ip));
		assert_true(links_apply(links, &e));
		struct ip best = links_best_address(links, 2, IP_V6);

		assert_string_equal(ip_format(&best, text), steps[i].best);
		assert_int_equal(links_best_address(links, 2, IP_V4).family, IP_NONE);
	}
	links_free(links);
}

/* An excluded interface can still carry the node IP or a BFD session. */
static void test_relevant_excluded_interfaces(void **state)
{
	struct links *links = links_new(excluded, (void *)"eth1");
	struct device d = {.ifindex = 7, .name = "eth0"};

	(void)state;
	assert_true(device_update(links, &d));
	d.name = "eth1";
	assert_true(device_update(links, &d));
	assert_true(ip_update(links, NL_ADDR_NEW, 7, "192.0.2.1"));
	assert_true(
		links_find_subnet(links, &(struct ip){IP_V4, {192, 0, 2, 9}}, &(struct prefix){0}));
	assert_false(
		links_find_subnet(links, &(struct ip){IP_V4, {192, 0, 3, 9}}, &(struct prefix){0}));
	d.flags = UP;
	assert_true(device_update(links, &d));
	assert_true(ip_update(links, NL_ADDR_DEL, 7, "192.0.2.1"));
	d.event = IFLA_EVENT_BONDING_FAILOVER;
	assert_true(device_update(links, &d));
	d = (struct device){.ifindex = 7, .name = "eth1"};
	assert_false(device_update(links, &d));
	links_follow(links, "eth1");
	assert_true(links_apply(links, &(struct nl_event){.type = NL_LINK_DEL, .ifindex = 7}));
	assert_true(device_update(links, &d));
	links_free(links);
}

static void test_addresses_keep_their_order(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct prefix subnet;
	struct ip ip;
	size_t pos = 0;

	(void)state;
	ip_update(links, NL_ADDR_NEW, 7, "192.0.2.1");
	ip_update(links, NL_ADDR_NEW, 7, "192.0.2.2");
	ip_update(links, NL_ADDR_NEW, 7, "192.0.2.3");
	ip_update(links, NL_ADDR_DEL, 7, "192.0.2.1");
	assert_true(links_address_next(links, 7, &pos, &ip, &subnet));
	assert_int_equal(ip.b[3], 2);
	assert_int_equal(links_find_by_address(links, &ip), 7);
	assert_int_equal(links_find_by_address(links, &(struct ip){IP_V4, {192, 0, 2, 1}}), 0);
	links_free(links);
}

/* A VLAN interface is usable and has its own carrier state. */
static void test_vlan(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct device eth = {2, "eth0", .flags = UP | CARRIER};
	struct device vlan = {5, "eth0.100", "vlan", .flags = UP | CARRIER, .lower = 2};

	(void)state;
	assert_true(device_update(links, &eth));
	assert_true(device_update(links, &vlan));
	assert_false(device_update(links, &vlan)); /* unchanged */
	assert_true(usable(links, "eth0").arp && usable(links, "eth0.100").arp);
	assert_int_equal(usable(links, "eth0.100").mac.b[5], 5);
	vlan.flags &= ~(unsigned)CARRIER;
	assert_true(device_update(links, &vlan));
	assert_int_equal(usable(links, "eth0.100").ifindex, 0);
	assert_true(usable(links, "eth0").arp);
	vlan.flags |= CARRIER;
	vlan.name = "storage"; /* Rename the VLAN, whose carrier is back. */
	assert_true(device_update(links, &vlan));
	assert_int_equal(usable(links, "eth0.100").ifindex, 0);
	assert_int_equal(usable(links, "storage").ifindex, 5);
	device_delete(links, "storage");
	assert_true(usable(links, "eth0").arp);
	links_free(links);
}

/* The bond is used instead of its members, whichever member is active. */
static void test_bond(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct device bond = {7, "bond0", "bond", .flags = UP | IFF_MASTER | CARRIER};
	struct device one = {2, "eth0", NULL, "bond", UP | IFF_SLAVE | CARRIER, .master = 7};
	struct device two = {3, "eth1", NULL, "bond", UP | IFF_SLAVE | CARRIER, .master = 7};

	(void)state;
	/* The kernel may report a member before its bond. */
	assert_true(device_update(links, &one));
	assert_true(device_update(links, &bond));
	assert_true(device_update(links, &two));
	assert_true(usable(links, "bond0").arp);
	assert_int_equal(usable(links, "eth0").ifindex + usable(links, "eth1").ifindex, 0);
	one.flags &= ~(unsigned)CARRIER; /* one member loses carrier; the bond is unaffected */
	device_update(links, &one);
	assert_true(usable(links, "bond0").arp);
	two.flags &= ~(unsigned)CARRIER;
	bond.flags &= ~(unsigned)CARRIER;
	device_update(links, &two);
	assert_true(device_update(links, &bond));
	assert_int_equal(usable(links, "bond0").ifindex, 0);
	two.flags |= CARRIER;
	two.master = 0; /* released from the bond */
	two.slave_kind = NULL;
	assert_true(device_update(links, &two));
	assert_true(usable(links, "eth1").arp);
	links_free(links);
}

static void test_bond_failover(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct device devices[] = {
		{7, "bond0", "bond", .flags = UP | CARRIER},
		{3, "br0", "bridge", .flags = UP | CARRIER},
		{8, "bond0.1", "vlan", .flags = UP | CARRIER, .lower = 7},
		{9, "bond0.2", "vlan", "bridge", UP | CARRIER, .lower = 7, .master = 3},
		{4, "veth", "veth", .flags = UP | CARRIER, .lower = 7, .lower_netns = 1},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(devices); i++)
		device_update(links, &devices[i]);
	devices[0].event = IFLA_EVENT_FEATURES;
	assert_false(device_update(links, &devices[0]));
	for (unsigned n = 1; n <= 2; n++) {
		devices[0].event = n == 1 ? IFLA_EVENT_BONDING_FAILOVER : IFLA_EVENT_NOTIFY_PEERS;
		assert_true(device_update(links, &devices[0]));
		assert_int_equal(usable(links, "bond0").failover, n);
		assert_int_equal(usable(links, "bond0.1").failover, n);
		assert_int_equal(usable(links, "br0").failover, n);
		assert_int_equal(usable(links, "veth").failover, 0);
	}
	links_free(links);
}

static void test_one_link_per_segment(void **state)
{
	static const struct device devices[] = {
		{5, "eth0", .flags = UP | CARRIER},
		{3, "mac0", "macvlan", .flags = UP | CARRIER, .lower = 5},
		{4, "ip0", "ipvlan", .flags = UP | CARRIER, .lower = 5},
		{6, "eth0.1", "vlan", .flags = UP | CARRIER, .lower = 5},
		{7, "guest", "macvlan", .flags = UP | CARRIER, .lower = 5, .lower_netns = 1},
	};
	/*
	 * The links with these ifindexes get an IP in this order. Each in turn becomes the link
	 * that replies to ARP.
	 */
	static const unsigned order[] = {4, 3, 5};
	struct links *links = links_new(NULL, NULL);
	struct nl_event address = {.type = NL_ADDR_NEW, .prefix = 24};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(devices); i++)
		device_update(links, &devices[i]);
	assert_false(usable(links, "eth0").named_only);
	assert_true(ip_parse("192.0.2.1", &address.ip));
	for (size_t k = 0; k < ARRAY_SIZE(order); k++) {
		address.ifindex = order[k];
		links_apply(links, &address);
		for (size_t i = 0; i < ARRAY_SIZE(devices); i++)
			assert_int_equal(usable(links, devices[i].name).named_only,
					 devices[i].ifindex <= 5 && devices[i].ifindex != order[k]);
	}
	links_free(links);
}

/* A VRF device does no ARP; its members do. */
static void test_vrf(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct device vrf = {8, "red", "vrf", .flags = UP | IFF_MASTER | IFF_NOARP | CARRIER};
	struct device eth = {2, "eth0", .flags = UP | CARRIER};
	struct arena *a = arena_new();

	(void)state;
	device_update(links, &vrf);
	device_update(links, &eth);
	assert_int_equal(usable(links, "red").ifindex, 0);
	assert_true(usable(links, "eth0").arp);
	eth.master = 8;
	eth.slave_kind = "vrf";
	assert_true(device_update(links, &eth));
	assert_true(usable(links, "eth0").arp);
	assert_int_equal(links_names(links, a).n, 2);
	eth.master = 0;
	eth.slave_kind = NULL;
	assert_true(device_update(links, &eth));
	assert_true(usable(links, "eth0").arp);
	arena_free(a);
	links_free(links);
}

/* Non-Ethernet and NOARP interfaces are not used. */
static void test_non_ethernet_links(void **state)
{
	static const struct device others[] = {
		{2, "wg0", "wireguard", .flags = UP | CARRIER, .hardware = ARPHRD_NONE},
		{3, "tunl0", "ipip", .flags = UP | CARRIER, .hardware = ARPHRD_TUNNEL},
		{4, "ib0", "ipoib", .flags = UP | CARRIER, .hardware = ARPHRD_INFINIBAND},
		{5, "kube-ipvs0", "dummy", .flags = IFF_BROADCAST | IFF_NOARP},
	};
	struct links *links = links_new(NULL, NULL);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		assert_true(device_update(links, &others[i]));
		assert_int_equal(usable(links, others[i].name).ifindex, 0);
	}
	links_free(links);
}

/* While its prefix length is being changed, an address briefly exists twice. */
static void test_prefix_changed(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct nl_event e = {.type = NL_ADDR_NEW, .ifindex = 2, .prefix = 24};
	struct ip on_link;

	(void)state;
	assert_true(ip_parse("192.0.2.1", &e.ip) && ip_parse("192.0.2.9", &on_link));
	assert_true(links_apply(links, &e));
	assert_int_equal(links_find_by_subnet(links, &on_link), 2);
	for (unsigned next = 32; next >= 24; next -= 8) {
		struct nl_event deleted = e;

		deleted.type = NL_ADDR_DEL;
		e.prefix = next;
		assert_true(links_apply(links, &e));
		assert_true(links_apply(links, &deleted));
		assert_true(links_has_address(links, 2, &e.ip));
		assert_int_equal(links_find_by_subnet(links, &on_link), next == 32 ? 0 : 2);
	}
	links_free(links);
}

/* Adds an IPv4 address to link 2. For an ordinary address, the kernel repeats `local` as `peer`. */
static void address_add(struct links *links, const char *local, const char *peer, uint8_t prefix)
{
	uint8_t msg[128] = {0};
	struct ifaddrmsg info = {.ifa_family = AF_INET, .ifa_prefixlen = prefix, .ifa_index = 2};
	size_t n = NLMSG_LENGTH(sizeof(info));
	const uint8_t *p = msg;
	struct ip local_ip, peer_ip;
	struct nl_event e;
	const char *reason;

	assert_true(ip_parse(local, &local_ip) && ip_parse(peer, &peer_ip));
	memcpy(msg + NLMSG_LENGTH(0), &info, sizeof(info));
	n += attribute(msg + n, IFA_ADDRESS, peer_ip.b, 4);
	n += attribute(msg + n, IFA_LOCAL, local_ip.b, 4);
	struct nlmsghdr head = {.nlmsg_len = (uint32_t)n, .nlmsg_type = RTM_NEWADDR};

	memcpy(msg, &head, sizeof(head));
	assert_true(netlink_parse(&p, &n, &e, &reason));
	assert_null(reason);
	assert_true(links_apply(links, &e));
}

static void test_on_link(void **state)
{
	static const struct {
		const char *ip;
		bool is_on_link;
	} cases[] = {
		{"192.0.2.9", true},     {"169.254.7.1", true}, {"198.51.100.1", true},
		{"198.51.100.2", false}, {"203.0.113.9", true}, {"10.0.1.9", false},
	};
	struct links *links = links_new(NULL, NULL);
	struct ip ip;

	(void)state;
	address_add(links, "192.0.2.1", "192.0.2.1", 24);
	address_add(links, "169.254.7.2", "169.254.7.2", 30);
	address_add(links, "10.0.0.1", "198.51.100.1", 32);
	address_add(links, "10.0.1.1", "203.0.113.0", 24);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_true(ip_parse(cases[i].ip, &ip));
		assert_int_equal(links_is_on_link(links, 2, &ip), cases[i].is_on_link);
		assert_false(links_is_on_link(links, 3, &ip));
	}
	links_free(links);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_on_link),
		cmocka_unit_test(test_prefix_changed),
		cmocka_unit_test(test_events),
		cmocka_unit_test(test_dump),
		cmocka_unit_test(test_malformed),
		cmocka_unit_test(test_routes),
		cmocka_unit_test(test_link_without_carrier_is_down),
		cmocka_unit_test(test_truncated),
		cmocka_unit_test(test_pod_interfaces_cause_no_work),
		cmocka_unit_test(test_relevant_excluded_interfaces),
		cmocka_unit_test(test_addresses_keep_their_order),
		cmocka_unit_test(test_best_address),
		cmocka_unit_test(test_vlan),
		cmocka_unit_test(test_bond),
		cmocka_unit_test(test_bond_failover),
		cmocka_unit_test(test_one_link_per_segment),
		cmocka_unit_test(test_vrf),
		cmocka_unit_test(test_non_ethernet_links),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
