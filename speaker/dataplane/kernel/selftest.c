/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/selftest.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/kernel/proxy.h"
#include "speaker/dataplane/protocol/expressions.h"
#include "speaker/dataplane/rules/bypass_rules.h"
#include "speaker/dataplane/rules/mark.h"
#include "speaker/dataplane/rules/tables.h"

#define TABLE      "metallb-selftest"
#define CHAIN      "prerouting"
#define PRIORITY   (-350) /* before the raw table, so that input firewalls do not interfere */
#define TIMEOUT    (5 * USEC_PER_SEC)
#define COPIES_MAX 10 /* per second; ends the loop if copies lose their mark in transit */
#define SCRATCH    NFT_REG32_00

enum { PROBE_V4, PROBE_V6, PROBES };
static const char *const counters[PROBES] = {"ipv4", "ipv6"};
static const uint8_t families[PROBES] = {NFPROTO_IPV4, NFPROTO_IPV6};

struct probe {
	int fd; /* -1 if this family is not being tested */
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} address;
};

struct selftest {
	struct nfnetlink *netlink;
	struct probe probes[PROBES];
	bool running; /* the table is loaded */
	usec_t deadline;
	struct selftest_result result;
};

/* ---- dry run ---- */

/* Has the kernel check a ruleset in a transaction that is never committed. Frees the ruleset. */
static int dry_run(struct nfnetlink *netlink, struct ruleset *rules)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	nft_batch_begin(&batch);
	ruleset_diff(NULL, rules, &batch);
	ruleset_free(rules);
	return nfnetlink_send(netlink, &batch);
}

static int check_base(struct nfnetlink *netlink)
{
	static const struct service service;
	static const struct dataplane_vip vip = {.ip = {IP_V4, {192, 0, 2, 1}},
						 .service = &service};
	int r = dry_run(netlink, vips_build(&(struct dataplane_view){.vips = &vip, .n_vips = 1}));

	if (r == 0)
		r = dry_run(netlink, bypass_sample(proxy_is_ipvs()));
	return r < 0 ? r : nfnetlink_check_conntrack(netlink);
}

/* The kernel looks up an expression before it parses the attributes, and only that gives ENOENT. */
uint32_t selftest_missing_expressions(struct nfnetlink *netlink)
{
	uint32_t missing = 0;

	for (size_t i = 0; optional_expressions[i].name; i++) {
		_cleanup_(buf_fini) struct buf batch = {0};
		struct nft n = {&batch, TABLE, optional_expressions[i].family};

		nft_batch_begin(&batch);
		nft_add_table(&n);
		nft_add_chain(&n, "expression");
		nft_rule_begin(&n, "expression");
		nft_bare_expression(&n, optional_expressions[i].name);
		nft_rule_end(&n);
		if (nfnetlink_send(netlink, &batch) == -ENOENT)
			missing |= 1u << i;
	}
	return missing;
}

/* ---- rules ---- */

/* Opens a rule that matches only the probe: on loopback, from and to the probe's own port. */
static void rule_begin(struct nft *n, const struct probe *p)
{
	static const char loopback[IFNAMSIZ] = "lo";
	in_port_t port =
		n->family == NFPROTO_IPV4 ? p->address.v4.sin_port : p->address.v6.sin6_port;
	const in_port_t ports[2] = {port, port};

	nft_rule_begin(n, CHAIN);
	nft_meta(n, NFT_META_IIFNAME, SCRATCH);
	nft_cmp(n, true, SCRATCH, loopback, sizeof(loopback));
	nft_match_protocol(n, true, IPPROTO_TCP);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 0, sizeof(ports), SCRATCH);
	nft_cmp(n, true, SCRATCH, ports, sizeof(ports));
}

static void table_add(struct nft *n, const struct probe *p, const char *counter)
{
	nft_add_table(n);
	nft_add_counter(n, counter);
	nft_add_base_chain(n, CHAIN, "filter", NF_INET_PRE_ROUTING, PRIORITY);

	rule_begin(n, p);
	mark_remove(n, MARK_QUERY);
	nft_count(n, counter);
	nft_rule_end_with(n, NF_DROP, NULL);

	rule_begin(n, p);
	nft_limit_over(n, COPIES_MAX, COPIES_MAX);
	nft_rule_end_with(n, NF_DROP, NULL);

	rule_begin(n, p);
	if (n->family == NFPROTO_IPV4)
		nft_value(n, SCRATCH, &p->address.v4.sin_addr, sizeof(struct in_addr));
	else
		nft_value(n, SCRATCH, &p->address.v6.sin6_addr, sizeof(struct in6_addr));
	mark_send_copy(n, MARK_QUERY, SCRATCH);
	nft_rule_end_with(n, NF_DROP, NULL);
}

/* Replaces the tables with one for each open probe. Returns 0 or -errno. */
static int tables_sync(const struct selftest *t)
{
	_cleanup_(buf_fini) struct buf batch = {0};
	struct nft n = {&batch, TABLE};

	nft_batch_begin(&batch);
	for (size_t i = 0; i < PROBES; i++) {
		n.family = families[i];
		nft_clear_table(&n);
		if (t->probes[i].fd >= 0)
			table_add(&n, &t->probes[i], counters[i]);
	}
	nft_batch_end(&batch);
	return nfnetlink_send(t->netlink, &batch);
}

/* ---- probes ---- */

static void probe_close(struct probe *p)
{
	if (p->fd >= 0)
		close(p->fd);
	p->fd = -1;
}

/* Binds to a free port of the loopback address. Returns 0 or -errno. */
static int probe_open(struct probe *p, sa_family_t family)
{
	socklen_t len = sizeof(p->address);

	memset(&p->address, 0, len);
	p->address.any.sa_family = family;
	if (family == AF_INET)
		p->address.v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	else
		p->address.v6.sin6_addr = in6addr_loopback;
	p->fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (p->fd >= 0 && bind(p->fd, &p->address.any, len) == 0 &&
	    getsockname(p->fd, &p->address.any, &len) == 0)
		return 0;
	int r = -errno;

	probe_close(p);
	return r;
}

/* ---- one run ---- */

static int run_start(struct selftest *t)
{
	int r = dry_run(t->netlink, flows_build(&(struct dataplane_view){.ipvs = proxy_is_ipvs()}));

	if (r == 0)
		r = probe_open(&t->probes[PROBE_V4], AF_INET);
	if (r < 0)
		return r;
	r = probe_open(&t->probes[PROBE_V6], AF_INET6);
	if (r < 0 && r != -EAFNOSUPPORT && r != -EADDRNOTAVAIL) /* IPv6 may be disabled */
		return r;
	r = tables_sync(t);
	if (r < 0)
		return r;
	t->running = true;
	for (const struct probe *p = t->probes; p < t->probes + PROBES; p++)
		if (p->fd >= 0 && connect(p->fd, &p->address.any, sizeof(p->address)) < 0 &&
		    errno != EINPROGRESS)
			return -errno;
	return 0;
}

static int run_check(const struct selftest *t)
{
	uint64_t copies[PROBES];
	struct nfnetlink_totals totals = {counters, PROBES, copies, 0};
	int r = nfnetlink_counters(t->netlink, TABLE, &totals);

	for (size_t i = 0; r == 0 && i < PROBES; i++)
		if (t->probes[i].fd >= 0 && copies[i] == 0)
			r = -ENOMSG;
	return r;
}

static void run_finish(struct selftest *t, int result)
{
	for (size_t i = 0; i < PROBES; i++)
		probe_close(&t->probes[i]);
	int r = t->running ? tables_sync(t) : 0;

	if (r < 0)
		log_warn("failed to delete nftables table", "table", TABLE, "error", strerror(-r),
			 NULL);
	t->running = false;
	t->result.flows = result;
}

struct selftest_result selftest_poll(struct selftest *t, usec_t now)
{
	if (!t->running && now >= t->deadline) {
		t->deadline = now + TIMEOUT;
		if (t->result.base < 0)
			t->result.base = check_base(t->netlink);
		int r = t->result.base == 0 && t->result.flows < 0 ? run_start(t) : 0;

		if (r < 0)
			run_finish(t, r);
	}
	if (t->running) {
		int r = run_check(t);

		if (r == 0 || now >= t->deadline)
			run_finish(t, r);
	}
	return t->result;
}

struct selftest *selftest_new(struct nfnetlink *netlink, bool flows, usec_t now)
{
	struct selftest *t = xmalloc(sizeof(*t));

	*t = (struct selftest){
		.netlink = netlink,
		.probes = {{.fd = -1}, {.fd = -1}},
		.result = {-EINPROGRESS, flows ? -EINPROGRESS : 0},
	};
	selftest_poll(t, now);
	return t;
}

struct selftest *selftest_free(struct selftest *t)
{
	if (t)
		run_finish(t, -ECANCELED);
	free(t);
	return NULL;
}
