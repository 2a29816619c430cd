#include "speaker/spread/io.h"

#include <errno.h>
#include <ev.h>
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/log.h"
#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/net/nfnetlink.h"
#include "speaker/net/nftable.h"

#define LOOK_EACH 1.
#define SOON      0.02 /* a change of the plan comes Service by Service */

struct spread_io {
	struct ev_loop *loop;
	struct spread_io_options o;
	struct spread_rules *rules;
	ev_timer look;
	struct nftable *table; /* NULL without `strays` */
};

/* ---- problems ---- */

static const char *error_text(int error)
{
	switch (error) {
	case -EPERM:
		return "the speaker lacks the capability NET_ADMIN";
	case -ENOENT:
	case -EOPNOTSUPP:
	case -EAFNOSUPPORT:
		return "the kernel's nftables lack a part that is needed (netdev, fwd, hash)";
	default:
		return strerror(-error);
	}
}

const char *spread_io_problem(const struct spread_io *io)
{
	if (!plan_spreads(io->o.plan))
		return "";
	if (!io->o.strays)
		return CONFIG_STATE_NOT_SPREAD
			"spec.keepConnections of the MetalLB resource is not set";
	return nftable_problem(io->table);
}

/* ---- rules ---- */

static void rules_remove(struct spread_io *io)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	spread_rules_remove(&batch);
	nftable_remove(io->table, &batch);
	spread_rules_lost(io->rules);
}

static void counters_read(struct spread_io *io)
{
	if (spread_rules_are_made(io->rules) && !nftable_count(io->table))
		spread_rules_lost(io->rules);
}

static void rules_write(struct spread_io *io, const struct spread_wanted *wanted, usec_t now)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	if (!spread_rules_output(io->rules, wanted, now, &batch))
		return;
	counters_read(io); /* new rules begin at 0 */
	bool anew = !spread_rules_are_made(io->rules);
	int r = nfnetlink_commit(&batch);

	/* without nftables there is nothing to remove, either */
	spread_rules_done(io->rules, r == 0 || wanted->n_ports == 0, now);
	if (r < 0 && wanted->n_ports > 0 && !anew)
		return; /* an interface has gone meanwhile, say: the old rules stay, and the next
			   look tries again */
	if (r == 0 && spread_rules_left_out(io->rules) > 0)
		nftable_set_problem(io->table, "too many Services with pods on different nodes; "
					       "some are served by one node");
	else
		nftable_set_problem(io->table, r < 0 && wanted->n_ports > 0 ? error_text(r) : NULL);
}

/* The rules of the speaker before this one work on until it is known what has to be in ours. */
static void update(struct spread_io *io)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();

	switch (stray_io_state(io->o.strays)) {
	case STRAY_IO_STARTING:
		return;
	case STRAY_IO_OFF:
		if (spread_rules_are_made(io->rules) || !*nftable_problem(io->table))
			rules_remove(io);
		/* Spreading depends on flow forwarding, so the reason is the same. */
		nftable_set_problem(io->table,
				    stray_io_problem(io->o.strays) + strlen(CONFIG_STATE_NOT_KEPT));
		return;
	case STRAY_IO_ON:
		break;
	}
	const struct spread_wanted wanted = spread_gather(
		io->o.plan, io->o.opt->node_name, io->o.links, stray_io_nodes(io->o.strays), a);

	rules_write(io, &wanted, clock_now());
}

static void on_look(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct spread_io *io = w->data;

	(void)revents;
	counters_read(io);
	update(io);
	w->repeat = LOOK_EACH;
	ev_timer_again(loop, w);
}

void spread_io_touch(struct spread_io *io)
{
	if (!io->o.strays)
		return;
	io->look.repeat = SOON;
	ev_timer_again(io->loop, &io->look);
}

void spread_io_sync_metrics(struct spread_io *io)
{
	if (io->o.strays)
		counters_read(io);
}

/* ---- life ---- */

struct spread_io *spread_io_new(struct ev_loop *loop, const struct spread_io_options *options)
{
	const struct nftable_spec table = {
		.name = SPREAD_TABLE,
		.counters = spread_counter_names,
		.n_counters = SPREAD_COUNTERS,
		.metric = "metallb_spread_packets_total",
		.help = "Packets to Services whose connections are spread over nodes, by where "
			"they went",
		.refusal = CONFIG_STATE_NOT_SPREAD,
		.broken = "connections are not spread over nodes",
		.works = "connections are spread over nodes",
		.on_problem = options->on_problem,
		.user = options->user,
	};
	struct spread_io *io = xcalloc(1, sizeof(*io));

	io->loop = loop;
	io->o = *options;
	io->rules = spread_rules_new();
	ev_timer_init(&io->look, on_look, LOOK_EACH, LOOK_EACH);
	io->look.data = io;
	if (!options->strays)
		return io;
	io->table = nftable_new(&table);
	ev_timer_start(loop, &io->look);
	return io;
}

struct spread_io *spread_io_free(struct spread_io *io)
{
	if (!io)
		return NULL;
	ev_timer_stop(io->loop, &io->look);
	if (io->o.strays && !stray_io_leaves_rules(io->o.strays))
		rules_remove(io);
	spread_rules_free(io->rules);
	nftable_free(io->table);
	free(io);
	return NULL;
}
