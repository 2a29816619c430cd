/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/members_io.h"

#include <errno.h>
#include <string.h>

#include "metallb/file.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/gossip/gossip.h"
#include "speaker/gossip/settings.h"
#include "speaker/health/io.h"

#define SETTINGS_FILE        "/etc/metallb/memberlist/config.json"
#define FILE_MAX             ((size_t)1 << 20)
#define KEY_RETRY_INTERVAL_S 1. /* seconds between reads while the key is missing */

struct members_io {
	struct ev_loop *loop;
	struct members_io_options o;
	struct gossip *gossip;      /* NULL if gossip is disabled or waiting for its key */
	struct health_io *health;   /* NULL without gossip */
	struct err heartbeat_error; /* "" unless heartbeats have failed to start */
	ev_timer keys;
	struct log_limit drops;
	struct metric *gossip_dropped, *by_state, *score;
	struct metric *dropped, *peers;
};

/* ---- files ---- */

/*
 * Reads the current key and then the previous keys, which the operator retains so that a new
 * speaker can reach peers that still use them. Sets *found if any key file exists, even an empty
 * one.
 */
static bool keys_read(const struct speaker_options *opt, struct gsp_keyring *keys, bool *found,
		      struct err *err)
{
	*keys = (struct gsp_keyring){0};
	*found = false;
	for (int i = 0; i < GSP_SECRETS_MAX; i++) {
		_cleanup_free_ char *path =
			i == 0 ? xasprintf("%s/secretkey", opt->ml_secret_key_path)
			       : xasprintf("%s/key%d", opt->ml_secret_key_path, i);
		_cleanup_(buf_fini) struct buf secret = {0};
		int r = file_read(path, FILE_MAX, &secret);

		if (r < 0 && r != -ENOENT)
			return err_set(err, "%s: %s", path, strerror(-r));
		*found |= r == 0;
		const char *error = gsp_keyring_add_secret(keys, buf_str(&secret), secret.len);

		if (error)
			return err_set(err, "%s: %s", path, error);
	}
	return true;
}

static bool is_configured(const struct speaker_options *opt)
{
	return opt->ml_labels[0] && opt->ml_bind_address[0];
}

/*
 * Reports whether the gossip key file is still missing. The Secret volume is optional, so the key
 * file appears only after the Secret is created.
 */
static bool key_is_missing(const struct speaker_options *opt)
{
	struct gsp_keyring keys;
	struct err err;
	bool found;

	return opt->ml_secret_key_path[0] && keys_read(opt, &keys, &found, &err) && !found;
}

bool members_io_can_start(const struct speaker_options *opt)
{
	return is_configured(opt) && !key_is_missing(opt);
}

static bool settings_read(const struct speaker_options *o, struct swim_config *cfg, struct err *err)
{
	_cleanup_(buf_fini) struct buf settings = {0};
	int r = file_read(SETTINGS_FILE, FILE_MAX, &settings);

	if (r < 0 && r != -ENOENT)
		return err_set(err, "%s: %s", SETTINGS_FILE, strerror(-r));
	*cfg = o->ml_wan_config && r < 0 ? swim_config_wan() : swim_config_lan();
	if (r < 0)
		return true;
	if (!gossip_config_parse(buf_str(&settings), settings.len, cfg, err))
		return err_wrap(err, "%s", SETTINGS_FILE);
	log_info("gossip: loaded settings", "file", SETTINGS_FILE, NULL);
	return true;
}

static bool keys_load(const struct members_io *io, struct err *err)
{
	const char *path = io->o.opt->ml_secret_key_path;
	struct gsp_keyring keys;
	bool found;

	if (!path[0])
		return true;
	if (!keys_read(io->o.opt, &keys, &found, err))
		return false;
	members_set_keys(plan_context(io->o.plan)->members, &keys, clock_now());
	return true;
}

static bool gossip_config_build(struct members_io *io, struct swim_config *cfg, struct err *err)
{
	const struct speaker_options *o = io->o.opt;

	if (!settings_read(o, cfg, err) || !keys_load(io, err))
		return false;
	memcpy(cfg->name, o->node_name, strlen(o->node_name) + 1);
	if (!ip_parse(o->ml_bind_address, &cfg->addr))
		return err_set(err, "--ml-bindaddr: \"%s\" is not an IP address",
			       o->ml_bind_address);
	cfg->port = o->gossip_port;
	if (!cfg->port)
		return err_set(err, "--ml-bindport: \"%s\" is not a port", o->ml_bind_port);
	cfg->keyring = *members_keyring(plan_context(io->o.plan)->members);
	if (!o->ml_secret_key_path[0])
		log_warn("no --ml-secret-key-path: gossip is not encrypted", NULL);
	else if (cfg->keyring.n == 0)
		log_warn("gossip: secretkey in the gossip Secret is empty, so gossip is not "
			 "encrypted and heartbeats are disabled; delete the Secret and the "
			 "operator will recreate it",
			 "path", o->ml_secret_key_path, NULL);
	return true;
}

/* ---- engine outputs ---- */

static void on_gossip(void *user, const struct swim_output *o)
{
	struct members_io *io = user;

	if (o->type == SWIM_OUT_DROP) {
		metric_add(io->gossip_dropped, METRIC_VALUES(o->reason), 1);
		return;
	}
	members_gossip_output(plan_context(io->o.plan)->members, o, clock_now());
	io->o.on_output(io->o.user);
}

static void drop_count(struct members_io *io, const char *reason)
{
	unsigned suppressed;

	metric_add(io->dropped, METRIC_VALUES(reason), 1);
	if (log_limit_ok(&io->drops, clock_now(), 60 * USEC_PER_SEC, 5, &suppressed))
		log_debug("heartbeat: packet dropped", "reason", reason, "suppressed",
			  log_int(suppressed), NULL);
}

static void on_health_output(void *user, const struct health_output *o)
{
	struct members_io *io = user;

	if (o->type == HEALTH_OUT_DROP)
		drop_count(io, o->reason);
	else
		members_ping(plan_context(io->o.plan)->members, o, clock_now());
}

static void on_health_input(void *user)
{
	const struct members_io *io = user;

	io->o.on_output(io->o.user);
}

const char *members_io_heartbeat_error(const struct members_io *io)
{
	return io->heartbeat_error.msg;
}

void members_io_flush(struct members_io *io)
{
	if (!io->gossip)
		return;
	health_io_flush(io->health);
	gossip_flush(io->gossip);
}

/* ---- startup ---- */

/* Heartbeats require a key, because anyone could forge an unauthenticated datagram. */
static void heartbeats_start(struct members_io *io, uint16_t gossip_port)
{
	const struct speaker_options *opt = io->o.opt;
	struct err *err = &io->heartbeat_error;

	err->msg[0] = '\0';
	if (opt->heartbeat_port == 0 || members_keyring(plan_context(io->o.plan)->members)->n == 0)
		return;
	if (opt->heartbeat_port == gossip_port)
		(void)err_set(err, "%u is the gossip port; use another port", gossip_port);
	else if (health_io_listen(io->health, (uint16_t)opt->heartbeat_port, err))
		members_enable_heartbeats(plan_context(io->o.plan)->members, clock_now());
}

static bool gossip_start(struct members_io *io, struct err *err)
{
	struct swim_config cfg;
	struct swim_member self;

	if (!gossip_config_build(io, &cfg, err) ||
	    gossip_new(io->loop, &cfg, on_gossip, io, &io->gossip, err) < 0)
		return false;
	/* When bound to the wildcard address, gossip chooses the IP to advertise. */
	if (swim_member_find(gossip_swim(io->gossip), cfg.name, &self))
		cfg.addr = self.addr;
	io->health = health_io_new(io->loop, &(struct health_io_config){
						     .health = plan_context(io->o.plan)->health,
						     .links = io->o.links,
						     .addr = cfg.addr,
						     .on_output = on_health_output,
						     .on_input = on_health_input,
						     .user = io,
					     });
	members_start(plan_context(io->o.plan)->members, gossip_swim(io->gossip), &cfg.addr,
		      cfg.port, clock_now());
	heartbeats_start(io, cfg.port);
	return true;
}

static void key_reload_schedule(struct members_io *io, double seconds)
{
	io->keys.repeat = seconds;
	ev_timer_again(io->loop, &io->keys);
}

static void keys_refresh(struct members_io *io)
{
	struct err err;

	if (!keys_load(io, &err))
		log_error("gossip: failed to read the key", "error", err.msg, NULL);
	heartbeats_start(io, members_port(plan_context(io->o.plan)->members));
}

static void on_keys(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct members_io *io = w->data;
	struct err err;

	(void)loop;
	(void)revents;
	if (io->gossip) {
		keys_refresh(io);
	} else if (!key_is_missing(io->o.opt)) {
		if (gossip_start(io, &err)) {
			log_info("gossip: started", NULL);
			key_reload_schedule(io, KEY_RELOAD_INTERVAL_S);
		} else {
			log_error("gossip: failed to start", "error", err.msg, NULL);
		}
	}
	io->o.on_output(io->o.user);
}

/* ---- metrics ---- */

static void metrics_init(struct members_io *io)
{
	static const char *const reason[] = {"reason", NULL}, *const state[] = {"state", NULL};

	io->gossip_dropped = metric_new(METRIC_COUNTER, "metallb_memberlist_dropped_total",
					"Gossip messages that were dropped", reason, NULL, 0);
	io->by_state = metric_new(METRIC_GAUGE, "metallb_memberlist_members",
				  "Gossip members, by state", state, NULL, 0);
	io->score = metric_new(METRIC_GAUGE, "metallb_memberlist_health_score",
			       "Memberlist local health score; 0 is healthy, higher is worse", NULL,
			       NULL, 0);
	io->dropped = metric_new(METRIC_COUNTER, "metallb_heartbeat_dropped_total",
				 "Heartbeat packets dropped, by reason", reason, NULL, 0);
	io->peers = metric_new(METRIC_GAUGE, "metallb_heartbeat_peers",
			       "Peers monitored with heartbeats, by state", state, NULL, 0);
}

void members_io_sync_metrics(const struct members_io *io)
{
	static const char *const names[] = {
		[GSP_ST_ALIVE] = "alive",
		[GSP_ST_SUSPECT] = "suspect",
		[GSP_ST_DEAD] = "dead",
		[GSP_ST_LEFT] = "left",
	};
	double n[ARRAY_SIZE(names)] = {0};
	struct swim_member member;
	const struct health_node *peer;
	size_t up = 0, all = 0;

	if (!io->gossip)
		return;
	const struct swim *s = gossip_swim(io->gossip);

	for (size_t i = 0; swim_member_at(s, i, &member); i++)
		n[member.state]++;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		metric_set(io->by_state, METRIC_VALUES(names[i]), n[i]);
	metric_set(io->score, NULL, swim_health_score(s));
	for (size_t pos = 0; (peer = health_next_peer(plan_context(io->o.plan)->health, &pos));) {
		if (peer->watched)
			all++;
		if (peer->watched && node_is_active(peer->state))
			up++;
	}
	metric_set(io->peers, METRIC_VALUES("up"), (double)up);
	metric_set(io->peers, METRIC_VALUES("down"), (double)(all - up));
}

/* ---- lifecycle ---- */

bool members_io_new(struct ev_loop *loop, const struct members_io_options *options,
		    struct members_io **out, struct err *err)
{
	struct members_io *io = xcalloc(1, sizeof(*io));

	io->loop = loop;
	io->o = *options;
	ev_timer_init(&io->keys, on_keys, KEY_RELOAD_INTERVAL_S, KEY_RELOAD_INTERVAL_S);
	io->keys.data = io;
	*out = io;
	if (!is_configured(options->opt))
		return true;
	metrics_init(io);
	if (key_is_missing(options->opt)) {
		log_warn("gossip: no key yet, falling back to speaker pod readiness", NULL);
		key_reload_schedule(io, KEY_RETRY_INTERVAL_S);
		return true;
	}
	key_reload_schedule(io, KEY_RELOAD_INTERVAL_S);
	return gossip_start(io, err);
}

struct members_io *members_io_free(struct members_io *io)
{
	if (!io)
		return NULL;
	ev_timer_stop(io->loop, &io->keys);
	health_io_free(io->health);
	gossip_free(io->gossip);
	free(io);
	return NULL;
}
