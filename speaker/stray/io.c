#include "speaker/stray/io.h"

#include <errno.h>
#include <ev.h>
#include <linux/netfilter.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/log.h"
#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/net/nfnetlink.h"
#include "speaker/net/nftable.h"
#include "speaker/stray/selftest.h"
#include "speaker/stray/tunnel.h"

#define LOOK_EACH 1.
/* For speakers that do not say whether they have the rules. */
#define WAIT_MAX (10 * USEC_PER_SEC)

/* On the speakers' DaemonSet while the feature is on. */
#define KEEP_ANNOTATION     "metallb.io/keep-connections"
#define WITHDRAW_ANNOTATION "metallb.io/withdraw"

struct stray_io {
	struct ev_loop *loop;
	struct stray_io_options o;
	struct stray_rules *rules;
	ev_timer look;
	usec_t begin_by; /* 0: the plan is not there yet */
	bool began;
	struct stray_nodes *nodes;
	struct nftable *table;
	struct selftest *selftest;
	int selftest_result; /* see selftest_poll() */
	bool bypassed;       /* Services' packets are kept from connection tracking */
	char tunnel_problem[160];
	struct metric *active;
};

/* ---- can it work here? ---- */

static bool file_has_line(const char *path, const char *line)
{
	FILE *f = fopen(path, "re");
	char text[64];
	bool found = false;

	while (f && !found && fgets(text, sizeof(text), f)) {
		text[strcspn(text, "\n")] = '\0';
		found = strcmp(text, line) == 0;
	}
	if (f)
		fclose(f);
	return found;
}

/*
 * Detects kube-proxy in iptables or nftables mode. Legacy iptables does not expose its chains here,
 * and Cilium has a legacy nat table even when it replaces kube-proxy.
 */
static bool has_kube_proxy(void)
{
	bool cilium = if_nametoindex("cilium_host") != 0;

	return nfnetlink_has_chain(NFPROTO_IPV4, "nat", "KUBE-SERVICES") ||
	       nfnetlink_has_chain(NFPROTO_IPV6, "nat", "KUBE-SERVICES") ||
	       nfnetlink_has_chain(NFPROTO_IPV4, "kube-proxy", "services") ||
	       nfnetlink_has_chain(NFPROTO_IPV6, "kube-proxy", "services") ||
	       (!cilium && (file_has_line("/proc/net/ip_tables_names", "nat") ||
			    file_has_line("/proc/net/ip6_tables_names", "nat")));
}

/* Returns why this node's service proxy rules out flow forwarding, or NULL. Cheap enough to poll.
 */
static const char *unsupported_proxy(void)
{
	/* IPVS intercepts the "mine" copy in the output hook and delivers it to the pod. */
	if (if_nametoindex("kube-ipvs0") != 0)
		return "kube-proxy's IPVS mode is not supported (interface kube-ipvs0 exists); "
		       "use iptables or nftables mode";
	if (if_nametoindex("bpfin.cali") != 0)
		return "Calico's eBPF data plane handles Services before nftables";
	return NULL;
}

static const char *obstacle_find(const struct stray_io *io)
{
	const char *proxy = unsupported_proxy();

	if (io->bypassed)
		return "packets to Services bypass connection tracking (NOTRACK); after a change "
		       "restart the speaker";
	if (proxy)
		return proxy;
	if (!has_kube_proxy())
		return "there are no rules of kube-proxy on this node (does the CNI take its "
		       "place?)";
	return NULL;
}

static const char *error_text(int error)
{
	switch (error) {
	case -EPERM:
		return "the speaker lacks the capability NET_ADMIN";
	case -EPROTONOSUPPORT:
	case -EAFNOSUPPORT:
	case -EOPNOTSUPP:
	case -EINVAL:
		return "the kernel has no nftables, or it is older than Linux 5.9";
	case -ENOENT:
		return "the kernel's nftables lack a part that is needed (dup, reject, limit, ct)";
	case -ENOMSG:
		return "the flow forwarding self-test failed: the kernel did not deliver a marked "
		       "copy of a TCP segment over the loopback interface";
	default:
		return strerror(-error);
	}
}

/* ---- rules ---- */

static void tunnel_take_away(void)
{
	_cleanup_(buf_fini) struct buf request = {0};

	if (if_nametoindex(TUNNEL_NAME) == 0)
		return;
	tunnel_remove(&request);
	int r = rtnetlink_commit(&request);

	if (r < 0)
		log_warn("cannot remove an interface", "interface", TUNNEL_NAME, "error",
			 strerror(-r), NULL);
}

static void rules_remove(const struct stray_io *io)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	tunnel_take_away();
	stray_rules_remove(&batch);
	nftable_remove(io->table, &batch);
}

static void counters_read(struct stray_io *io)
{
	if (!stray_rules_are_made(io->rules))
		return;
	if (!nftable_count(io->table)) {
		stray_rules_lost(io->rules);
		return;
	}
	if (nftable_counted(io->table, STRAY_UNTRACKED) > 0 && !io->bypassed) {
		io->bypassed = true;
		stray_rules_lost(io->rules);
	}
}

/* All of it or nothing: where something is in the way, no rule stays. */
static const char *rules_write(struct stray_io *io, const struct buf *batch)
{
	int r = io->selftest_result;
	const char *why = r < 0 ? NULL : obstacle_find(io);

	if (r == 0 && !why)
		r = nfnetlink_commit(batch);
	return r < 0 ? error_text(r) : why;
}

static int tunnel_make(const struct stray_io *io, const struct stray_peer *peers, size_t n)
{
	_cleanup_(buf_fini) struct buf requests = {0};

	tunnel_add(&requests, io->o.opt->node_name, peers, n);
	int r = rtnetlink_commit(&requests);

	if (r < 0)
		return r;
	requests.len = 0;
	tunnel_fill(&requests, if_nametoindex(TUNNEL_NAME), peers, n);
	return rtnetlink_commit(&requests);
}

/* Made anew with the rules, which let nothing else through. */
static const char *tunnel_update(struct stray_io *io, const struct stray_peer *peers, size_t n)
{
	int r;

	tunnel_take_away();
	if (!tunnel_local(peers, n))
		return NULL;
	r = tunnel_make(io, peers, n);
	if (r == 0)
		return NULL;
	snprintf(io->tunnel_problem, sizeof(io->tunnel_problem),
		 "cannot make the VXLAN device " TUNNEL_NAME " to nodes in other subnets: %s",
		 strerror(-r));
	return io->tunnel_problem;
}

static void rules_update(struct stray_io *io, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(buf_fini) struct buf batch = {0};
	size_t n_ports, n_peers;
	const struct stray_port *ports = stray_gather_ports(io->o.plan, a, &n_ports);
	const struct stray_peer *peers;

	stray_nodes_update(io->nodes, io->o.plan, io->o.links, now);
	peers = stray_nodes_peers(io->nodes, a, &n_peers);
	stray_rules_set_peers(io->rules, peers, n_peers);
	stray_rules_set_ports(io->rules, ports, n_ports);
	if (stray_rules_are_made(io->rules) && tunnel_local(peers, n_peers) &&
	    if_nametoindex(TUNNEL_NAME) == 0)
		stray_rules_lost(io->rules);
	if (stray_rules_are_made(io->rules) && unsupported_proxy())
		stray_rules_lost(io->rules);
	if (!stray_rules_output(io->rules, now, &batch))
		return;
	bool anew = !stray_rules_are_made(io->rules);
	const char *why = rules_write(io, &batch);

	if (!why && anew)
		why = tunnel_update(io, peers, n_peers);
	if (why)
		rules_remove(io);
	stray_rules_done(io->rules, !why, now);
	if (why && !anew)
		return; /* they were changed by something else: at once again, from the start */
	if (anew)
		nftable_made(io->table);
	plan_set_flow_forwarding(io->o.plan, !why);
	nftable_set_problem(io->table, why);
	metric_set(io->active, NULL, !why);
}

static bool has_table(void)
{
	return nfnetlink_has_chain(NFPROTO_IPV4, STRAY_TABLE, "prerouting");
}

/* The rules of the speaker before this one work on until it is known what has to be in ours. */
static bool may_begin(struct stray_io *io, usec_t now)
{
	if (io->begin_by == 0 && plan_figures(io->o.plan).passed)
		io->begin_by = has_table() ? now + WAIT_MAX : now;
	if (io->begin_by > 0 && !io->began)
		io->began = now >= io->begin_by || members_is_settled(plan_members(io->o.plan));
	return io->began;
}

static void on_look(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct stray_io *io = w->data;
	usec_t now = clock_now();

	(void)loop;
	(void)revents;
	io->selftest_result = selftest_poll(io->selftest, now);
	if (!may_begin(io, now) || io->selftest_result == -EINPROGRESS)
		return;
	counters_read(io);
	rules_update(io, now);
}

/* ---- answers ---- */

const char *stray_io_problem(const struct stray_io *io)
{
	return io ? nftable_problem(io->table) : "";
}

enum stray_io_state stray_io_state(const struct stray_io *io)
{
	if (*nftable_problem(io->table))
		return STRAY_IO_OFF;
	return stray_rules_are_made(io->rules) ? STRAY_IO_ON : STRAY_IO_STARTING;
}

const struct stray_nodes *stray_io_nodes(const struct stray_io *io)
{
	return io->nodes;
}

void stray_io_sync_metrics(struct stray_io *io)
{
	if (io)
		counters_read(io);
}

/* ---- life ---- */

struct stray_io *stray_io_new(struct ev_loop *loop, const struct stray_io_options *options)
{
	const struct nftable_spec table = {
		.name = STRAY_TABLE,
		.counters = stray_counter_names,
		.n_counters = STRAY_COUNTERS,
		.metric = "metallb_stray_packets_total",
		.help = "Packets of connections that entered by another node, by what was done "
			"with them",
		.refusal = CONFIG_STATE_NOT_KEPT,
		.broken = "connections are not kept when an address moves",
		.works = "connections are kept when an address moves",
		.on_problem = options->on_problem,
		.user = options->user,
	};
	struct stray_io *io;

	if (!options->opt->keep_connections)
		return NULL;
	io = xcalloc(1, sizeof(*io));
	io->loop = loop;
	io->o = *options;
	io->rules = stray_rules_new();
	io->nodes = stray_nodes_new(options->opt->node_name);
	io->table = nftable_new(&table);
	io->selftest = selftest_new(clock_now());
	io->active =
		metric_new(METRIC_GAUGE, "metallb_keeps_connections",
			   "1 while this node takes part in keeping connections", NULL, NULL, 0);
	metric_set(io->active, NULL, 0);
	ev_timer_init(&io->look, on_look, LOOK_EACH, LOOK_EACH);
	io->look.data = io;
	ev_timer_start(loop, &io->look);
	plan_set_flow_forwarding(options->plan, has_table());
	return io;
}

/* The DaemonSet says so as long as the MetalLB resource does. */
bool stray_io_leaves_rules(const struct stray_io *io)
{
	const struct options *opt = io->o.opt;
	const struct api_object *set =
		world_find(plan_world(io->o.plan), API_DAEMONSET, opt->ns, opt->daemonset);

	return set && !set->meta.deleting && labels_get(&set->meta.annotations, KEEP_ANNOTATION) &&
	       !labels_get(&set->meta.annotations, WITHDRAW_ANNOTATION);
}

struct stray_io *stray_io_free(struct stray_io *io)
{
	if (!io)
		return NULL;
	ev_timer_stop(io->loop, &io->look);
	if (!stray_io_leaves_rules(io))
		rules_remove(io);
	selftest_free(io->selftest);
	stray_rules_free(io->rules);
	stray_nodes_free(io->nodes);
	nftable_free(io->table);
	free(io);
	return NULL;
}
