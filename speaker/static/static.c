/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Owns the sockets, timers and files of the static mode. static_core makes all decisions.
 */
#include "speaker/static/static.h"

#include <sys/stat.h>

#include "metallb/file.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"
#include "speaker/health/io.h"
#include "speaker/helper/client.h"
#include "speaker/layer2/io.h"
#include "speaker/net/netlink.h"
#include "speaker/net/netlink_request.h"
#include "speaker/static/readyz.h"
#include "speaker/static/server.h"
#include "speaker/static/supervisor.h"

struct daemon {
	struct ev_loop *loop;
	struct static_supervisor supervisor;

	struct links *links;
	struct netlink *netlink;
	struct responder *responder;
	struct l2_io *l2;
	struct health_io *health;
	struct bgp *bgp;
	struct http *http;
	struct readyz api, etcd, owner;
	struct static_server *server;
	const char *hosts; /* further addresses for the server */

	ev_prepare prepare;
	ev_timer timer;
	ev_signal signals[3];
	bool dirty; /* The plan has unprocessed input. */
};

/* ---- the kernel ---- */

static void warn_on_error(int result, const char *message)
{
	if (result < 0)
		log_limited(LOG_WARN, message, "error", strerror(-result), NULL);
}

static bool host_is_local(void *user, const struct ip *vip)
{
	(void)user;
	return netlink_is_local(vip);
}

static int host_lease(void *user, const struct ip *vip, usec_t lifetime)
{
	(void)user;
	return helper_call(
		&(struct helper_request){HELPER_LEASE, .vip = *vip, .duration = lifetime});
}

static void host_release(void *user, const struct ip *vip)
{
	(void)user;
	warn_on_error(helper_call(&(struct helper_request){HELPER_RELEASE, .vip = *vip}),
		      "failed to remove the VIP's local route");
}

/* Waits for the rules, because they must be in place before this node announces the VIP. */
static void host_forward(void *user, const struct ip *vip, const struct ip *to, usec_t duration)
{
	struct daemon *d = user;
	const struct helper_request request = {HELPER_FORWARD, .vip = *vip, .peer = *to,
					       .duration = duration};

	warn_on_error(helper_call(&request), "failed to forward connections to the previous owner");
	static_supervisor_forwarding(&d->supervisor, clock_now() + duration);
}

static size_t host_list_clients(void *user, const struct ip *vip, struct static_client *out)
{
	const struct daemon *d = user;
	const struct helper_request request = {HELPER_LIST_CLIENTS, .vip = *vip,
					       .port = d->supervisor.plan->cfg->api_port};
	int n = helper_call_list(&request, out, sizeof(*out), STATIC_CLIENTS_MAX);

	warn_on_error(n, "failed to list connections");
	return n < 0 ? 0 : (size_t)n;
}

static void host_tickle(void *user, const struct ip *vip, const struct static_client *client)
{
	const struct daemon *d = user;

	helper_post(&(struct helper_request){HELPER_TICKLE, .vip = *vip, .peer = client->ip,
					     .port = d->supervisor.plan->cfg->api_port,
					     .peer_port = client->port});
}

/* ---- files ---- */

static bool text_read(const char *path, struct buf *out, struct err *err)
{
	struct stat st;

	/* Reading a FIFO or a device could block the event loop. */
	if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
		return err_set(err, "not a regular file");
	int r = file_read(path, STATIC_FILE_MAX, out);

	return r == 0 || err_set(err, "%s", strerror(-r));
}

/* ---- the event loop ---- */

static void run(struct daemon *d, usec_t now)
{
	static const struct ip localhost = {IP_V4, {127, 0, 0, 1}};
	struct static_supervisor *s = &d->supervisor;
	struct static_plan *p = s->plan;
	usec_t deadline = static_supervisor_run(s, now);

	l2_io_flush(d->l2);
	health_io_flush(d->health);
	bgp_flush(d->bgp);
	readyz_set_target(&d->api, &localhost, p->cfg->api_port);
	readyz_set_target(&d->etcd, &localhost, p->cfg->api_port);
	readyz_set_target(&d->owner, &p->watched, p->cfg->api_port);
	if (static_supervisor_forwarding_ended(s, now))
		helper_post(&(struct helper_request){HELPER_FORWARD_CLEAR});
	outbox_flush(&p->log, &(struct outbox_sink){0});
	loop_timer_at(d->loop, &d->timer, deadline);
	if (static_supervisor_is_done(s, now))
		ev_break(d->loop, EVBREAK_ALL);
}

static void on_prepare(struct ev_loop *loop, ev_prepare *w, int revents)
{
	struct daemon *d = w->data;

	(void)loop;
	(void)revents;
	while (d->dirty) {
		d->dirty = false;
		run(d, clock_now());
	}
}

static void on_input(void *user)
{
	((struct daemon *)user)->dirty = true;
}

/* Returns the plan, and schedules it to process the input that the caller passes to it. */
static struct static_plan *plan_for_input(void *user)
{
	on_input(user);
	return ((struct daemon *)user)->supervisor.plan;
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)revents;
	on_input(w->data);
}

static void on_signal(struct ev_loop *loop, ev_signal *w, int revents)
{
	struct daemon *d = w->data;

	(void)loop;
	(void)revents;
	on_input(d);
	if (w->signum == SIGHUP)
		d->supervisor.reload_at = 0;
	else if (static_supervisor_stop(&d->supervisor, clock_now()))
		log_info("stopping", "signal", strsignal(w->signum), NULL);
}

static void on_links(void *user)
{
	struct daemon *d = user;

	l2_io_set_links(d->l2, d->links);
	static_plan_links_changed(plan_for_input(d), clock_now());
}

static void on_address_claim(void *user, const struct address_claim *claim)
{
	static_plan_handle_address_claim(plan_for_input(user), claim, clock_now());
}

static void on_probe(void *user, const struct responder_probe *result)
{
	static_plan_probed(plan_for_input(user), result, clock_now());
}

static void on_bad_key(void *user, const struct ip *from)
{
	static_plan_bad_key(plan_for_input(user), from, clock_now());
}

static const struct static_credentials *credentials(void *user)
{
	return &((struct daemon *)user)->supervisor.plan->cfg->credentials;
}

static void on_api_result(void *user, enum readyz_result result)
{
	struct daemon *d = user;
	struct static_plan *p = plan_for_input(d);

	p->credentials_error = d->api.error;
	api_health_add(&p->api, result, clock_now());
}

static void on_etcd_result(void *user, enum readyz_result result)
{
	api_health_add_etcd(&plan_for_input(user)->api, result, clock_now());
}

static void on_owner_result(void *user, enum readyz_result result)
{
	static_plan_owner_checked(plan_for_input(user), result);
}

/*
 * Logs dropped heartbeats. Ignores the health engine's requests for a gossip ping, because the
 * static mode has no gossip.
 */
static void on_health_output(void *user, const struct health_output *o)
{
	(void)user;
	if (o->type == HEALTH_OUT_DROP)
		log_limited(LOG_DEBUG, "heartbeat dropped", "reason", o->reason, NULL);
}

static void on_bgp(void *user, const struct bgp_event *ev)
{
	if (ev->type == BGP_EVENT_UP)
		log_info("BGP session established", "peer", ev->peer, NULL);
	else
		log_warn("BGP session error", "peer", ev->peer, "error", ev->text, NULL);
	on_input(user);
}

/* ---- lifecycle ---- */

static bool engines_start(struct daemon *d, const char *name, struct err *err)
{
	d->links = links_new(NULL, NULL);
	d->bgp = bgp_new(
		d->loop,
		&(struct bgp_options){.node_name = name, .restarted = true, .links = d->links},
		on_bgp, d);
	d->responder =
		responder_new(&(struct responder_options){RESPONDER_REFRESH, &random_system});
	d->l2 = l2_io_new(d->loop, d->responder,
			  &(struct l2_callbacks){on_address_claim, on_probe, d});
	int r = netlink_new(d->loop, d->links, on_links, d, &d->netlink);
	if (r < 0)
		return err_set(err, "failed to watch network interfaces: %s", strerror(-r));
	l2_io_set_links(d->l2, d->links);
	/* The cluster CA does not exist before kubeadm init, and these requests carry no secret. */
	struct http_options http = {.user_agent = "metallb-speaker", .insecure = true};

	d->http = http_new(d->loop, &http, err);
	d->api = (struct readyz){d->loop, d->http, credentials, on_api_result, d};
	d->etcd = (struct readyz){d->loop,        d->http, credentials,
				  on_etcd_result, d,       {.with_etcd = true}};
	d->owner = (struct readyz){d->loop, d->http, credentials, on_owner_result, d};
	return d->http != NULL;
}

static bool daemon_start(struct daemon *d, const char *node_name, struct err *err)
{
	struct static_host host = {
		host_is_local, host_lease, host_release, host_forward, host_list_clients,
		host_tickle,   d};
	struct static_supervisor *s = &d->supervisor;
	struct static_config *cfg = static_supervisor_load(s, err);
	const char *name = cfg ? static_self_find(cfg, node_name, &host, err) : NULL;

	if (!name || !engines_start(d, name, err)) {
		static_config_free(cfg);
		return false;
	}
	struct static_engines engines = {
		.links = d->links,
		.responder = d->responder,
		.router = bgp_router(d->bgp),
		.random = &random_system,
		.host = host,
	};

	static_supervisor_start(s, &engines, name, cfg, clock_now());
	struct health_io_config health = {
		.health = s->plan->health,
		.links = d->links,
		.addr = health_self(s->plan->health)->addr,
		.ethertype = STATIC_ETHERTYPE,
		.on_output = on_health_output,
		.on_input = on_input,
		.on_bad_key = on_bad_key,
		.user = d,
	};

	d->health = health_io_new(d->loop, &health);
	if (health_io_listen(d->health, cfg->port, err))
		d->server = static_server_new(d->loop, s->plan, &s->problems, d->hosts, err);
	return d->server != NULL;
}

static void daemon_fini(struct daemon *d)
{
	static_server_free(d->server);
	readyz_fini(&d->api);
	readyz_fini(&d->etcd);
	readyz_fini(&d->owner);
	http_free(d->http);
	health_io_free(d->health);
	netlink_free(d->netlink);
	l2_io_free(d->l2);
	bgp_free(d->bgp);
	static_supervisor_fini(&d->supervisor);
	responder_free(d->responder);
	links_free(d->links);
	for (size_t i = 0; i < ARRAY_SIZE(d->signals); i++)
		ev_signal_stop(d->loop, &d->signals[i]);
}

int static_main(const char *config_path, const char *node_name, const char *hosts)
{
	static const int signals[] = {SIGTERM, SIGINT, SIGHUP};
	struct daemon d = {.loop = ev_default_loop(EVFLAG_AUTO),
			   .supervisor = {.path = config_path, .read = text_read},
			   .hosts = hosts,
			   .dirty = true};
	struct err err = {0};

	for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
		ev_signal_init(&d.signals[i], on_signal, signals[i]);
		d.signals[i].data = &d;
		ev_signal_start(d.loop, &d.signals[i]);
	}
	ev_init(&d.timer, on_timer);
	ev_prepare_init(&d.prepare, on_prepare);
	d.timer.data = d.prepare.data = &d;
	helper_watch(d.loop);
	bool ok = daemon_start(&d, node_name, &err);

	if (ok) {
		ev_prepare_start(d.loop, &d.prepare);
		ev_run(d.loop, 0);
		ev_prepare_stop(d.loop, &d.prepare);
	} else {
		log_error("failed to start", "error", err.msg, NULL);
	}
	daemon_fini(&d);
	ok = helper_stop(d.loop) && ok;
	ev_loop_destroy(d.loop);
	return ok ? 0 : 1;
}
