/*
 * While this replica holds the Lease metallb-controller, it reconciles Services, the speaker
 * DaemonSet and the Secrets. A new leader lists all objects again, so that it sees its
 * predecessor's allocations. Nothing is written without the Lease.
 */
#include "operator/lead.h"

#include <ev.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/kube_event.h"
#include "metallb/kube_lease.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "operator/addresses.h"
#include "operator/coexist/keep_watch.h"
#include "operator/coexist/proxy_watch.h"
#include "operator/coexist/stand_back.h"
#include "operator/install/notice.h"
#include "operator/install/render.h"
#include "operator/install/secrets/passwords.h"
#include "operator/install/secrets/secret.h"
#include "operator/install/speakers.h"
#include "operator/metrics.h"
#include "operator/settings.h"

#define LEASE_NAME         "metallb-controller"
#define FLUSH_S            0.25 /* handover waits this long for writes other than Service status */
#define WEBHOOK_LEASE_NAME "metallb-webhook" /* with --webhook-mode=onlywebhook */

struct lead {
	struct kube_client *client;
	const struct options *options;
	const char *ns;
	struct kube_recorder *recorder;
	struct kube_lease *lease; /* NULL if leader election is disabled */
	struct addresses *addresses;
	char *lb_class; /* the class that `ipam_controller` was created with */
	enum bgp_backend backend;
	ev_timer restart;            /* restarts the reconciler with new settings */
	struct secret_maker *secret; /* also runs on standby */
	struct speakers *speakers;
	struct stand_back *stand_back;
	struct proxy_watch *proxy;
	struct keep_watch *keep;           /* only with `speakers` and a MetalLB resource */
	struct password_keeper *passwords; /* also runs on standby */
	struct notice *notice;             /* only while `speakers` is NULL */
	bool works;                        /* leader, and not on standby for MetalLB */
	void (*on_works)(void *user, bool works);
	void *works_user;
	const struct settings *settings;
	ev_timer flush;
	bool releasing;
	void (*done)(void *user);
	void *user;
};

static bool may_write(void *user)
{
	const struct lead *l = user;

	return !l->lease || kube_lease_is_held(l->lease, clock_now());
}

bool lead_may_write(const struct lead *l)
{
	return l->works && (!l->lease || kube_lease_is_held(l->lease, clock_now()));
}

static void add_notice(struct install_notices *out, const char *type, const char *reason,
		       const char *message)
{
	out->items[out->n++] = (struct install_notice){type, reason, message};
}

static void gather_notices(void *user, struct install_notices *out)
{
	static const char *const types[KEEP_WATCH_COUNT] = {
		[KEEP_WATCH_DATA_PLANE] = INSTALL_NO_DATA_PLANE,
		[KEEP_WATCH_KEPT] = INSTALL_NOT_KEPT,
		[KEEP_WATCH_SPREAD] = INSTALL_NOT_SPREAD,
	};
	const struct lead *l = user;

	if (l->stand_back && *stand_back_message(l->stand_back))
		add_notice(out, INSTALL_STANDING_BACK, STAND_BACK_REASON,
			   stand_back_message(l->stand_back));
	if (l->proxy && proxy_watch_is_loose(l->proxy))
		add_notice(out, INSTALL_LAYER2, PROXY_WATCH_REASON, proxy_watch_loose);
	for (enum keep_watch_what i = 0; l->keep && i < KEEP_WATCH_COUNT; i++)
		if (*keep_watch_message(l->keep, i))
			add_notice(out, types[i], KEEP_WATCH_REASON,
				   keep_watch_message(l->keep, i));
}

static void on_notice(void *user)
{
	struct lead *l = user;

	if (l->speakers)
		speakers_touch(l->speakers);
	else if (l->notice)
		notice_touch(l->notice);
}

static void start_notice(struct lead *l)
{
	struct notice_spec spec = {
		.client = l->client,
		.ns = l->ns,
		.settings = l->settings,
		.may_write = may_write,
		.gather = gather_notices,
		.user = l,
	};

	l->notice = notice_new(&spec);
}

static void start_passwords(struct lead *l)
{
	struct password_keeper_spec spec = {
		.client = l->client,
		.ns = l->ns,
		.may_write = may_write,
		.on_change = on_notice,
		.user = l,
	};

	l->passwords = password_keeper_new(&spec);
}

static void start_proxy(struct lead *l)
{
	struct proxy_watch_spec spec = {
		.client = l->client,
		.recorder = l->recorder,
		.ns = l->ns,
		.pod_name = l->options->pod_name,
		.on_change = on_notice,
		.user = l,
	};

	l->proxy = proxy_watch_new(&spec);
}

static void keep_update(struct lead *l)
{
	bool wanted = l->speakers && settings_metallb(l->settings);

	if (!wanted)
		l->keep = keep_watch_free(l->keep);
	else if (!l->keep)
		l->keep = keep_watch_new(l->client, l->ns, on_notice, l);
}

static enum bgp_backend wanted_backend(const struct lead *l)
{
	return settings_backend(
		render_backend(settings_metallb(l->settings), l->options->bgp_type));
}

static const char *wanted_class(const struct lead *l)
{
	return render_lb_class(settings_metallb(l->settings), l->options->lb_class);
}

static void start_addresses(struct lead *l)
{
	const struct options *o = l->options;

	free(l->lb_class);
	l->lb_class = xstrdup(wanted_class(l));
	l->backend = wanted_backend(l);
	struct addresses_spec spec = {
		.client = l->client,
		.recorder = l->recorder,
		.ns = l->ns,
		.backend = l->backend,
		.pod_name = o->pod_name,
		.services =
			{
				.alloc = {.two_pools = true,
					  .avoid_addresses = true,
					  .avoid_nodes = o->avoid_node_addresses},
				.remember = true,
				.explain = true,
				.lb_class = l->lb_class,
			},
		.may_write = may_write,
		.user = l,
	};

	l->addresses = addresses_new(&spec);
}

static void start_speakers(struct lead *l)
{
	struct speakers_spec spec = {
		.client = l->client,
		.recorder = l->recorder,
		.options = l->options,
		.ns = l->ns,
		.settings = l->settings,
		.passwords = l->passwords,
		.may_write = may_write,
		.notices = gather_notices,
		.user = l,
	};

	l->notice = notice_free(l->notice); /* speakers.c writes the entire status. */
	l->speakers = speakers_new(&spec);
	keep_update(l);
}

static bool works(void *user)
{
	const struct lead *l = user;

	return l->works;
}

static void start_secret(struct lead *l)
{
	const struct options *o = l->options;
	struct secret_maker_spec spec = {
		.client = l->client,
		.ns = l->ns,
		.name = o->ml_secret_name,
		.deployment = o->deployment,
		.may_write = may_write,
		.may_create = works,
		.user = l,
	};

	if (o->ml_secret_name[0])
		l->secret = secret_maker_new(&spec);
}

static void begin(struct lead *l)
{
	const struct options *o = l->options;

	l->works = true;
	l->on_works(l->works_user, true);
	if (o->webhook_mode == WEBHOOK_ONLY)
		return;
	start_addresses(l);
	start_proxy(l);
	if (l->secret)
		secret_maker_look(l->secret);
	if (o->manage_speakers && *o->deployment && (*o->pod_name || *o->speaker_image))
		start_speakers(l);
}

static void end(struct lead *l)
{
	l->works = false;
	l->on_works(l->works_user, false);
	ev_timer_stop(kube_client_loop(l->client), &l->restart);
	l->addresses = addresses_free(l->addresses);
	l->speakers = speakers_free(l->speakers);
	keep_update(l);
	l->proxy = proxy_watch_free(l->proxy);
}

static void on_in_charge(void *user)
{
	struct lead *l = user;
	bool may = stand_back_may_work(l->stand_back);

	if (l->done)
		return; /* stepping down */
	if (may && !l->works)
		begin(l);
	else if (!may && l->works)
		end(l);
	if (!l->speakers && !l->notice)
		start_notice(l);
	on_notice(l);
}

static void start(void *user)
{
	struct lead *l = user;
	struct stand_back_spec spec = {
		.client = l->client,
		.recorder = l->recorder,
		.ns = l->ns,
		.pod_name = l->options->pod_name,
		.on_change = on_in_charge,
		.user = l,
	};

	log_info("started leading", NULL);
	metric_set(operator_metrics.leader, NULL, 1);
	if (l->options->webhook_mode == WEBHOOK_ONLY) {
		begin(l);
		return;
	}
	start_passwords(l);
	start_secret(l);
	l->stand_back = stand_back_new(&spec);
}

static void stop(void *user)
{
	struct lead *l = user;

	log_info("stopped leading", NULL);
	metric_set(operator_metrics.leader, NULL, 0);
	l->stand_back = stand_back_free(l->stand_back);
	l->notice = notice_free(l->notice);
	end(l);
	l->passwords = password_keeper_free(l->passwords);
	l->secret = secret_maker_free(l->secret);
}

/* ---- settings changes ---- */

static bool is_outdated(const struct lead *l)
{
	return l->addresses &&
	       (l->backend != wanted_backend(l) || strcmp(l->lb_class, wanted_class(l)) != 0);
}

static void on_restart(struct ev_loop *loop, ev_timer *w, int events)
{
	struct lead *l = w->data;

	(void)loop;
	(void)events;
	if (!l->addresses || l->done)
		return;
	log_info("settings changed, restarting Service reconciler", "loadBalancerClass",
		 wanted_class(l), NULL);
	l->addresses = addresses_free(l->addresses);
	start_addresses(l);
}

/* Defers the restart to the event loop, because the flushed writer is still on the stack. */
static void on_flushed_for_restart(void *user)
{
	struct lead *l = user;

	ev_timer_stop(kube_client_loop(l->client), &l->restart);
	ev_timer_set(&l->restart, 0., 0.);
	ev_timer_start(kube_client_loop(l->client), &l->restart);
}

void lead_touch(struct lead *l)
{
	keep_update(l);
	on_notice(l);
	if (is_outdated(l) && !l->done)
		addresses_leave(l->addresses, on_flushed_for_restart, l);
}

/* ---- shutdown ---- */

static void on_flushed(void *user)
{
	struct lead *l = user;

	if (l->releasing)
		return;
	l->releasing = true;
	ev_timer_stop(kube_client_loop(l->client), &l->flush);
	if (l->lease)
		kube_lease_release(l->lease, l->done, l->user);
	else
		l->done(l->user);
}

static void on_flush_timer(struct ev_loop *loop, ev_timer *w, int events)
{
	const struct lead *l = w->data;

	(void)loop;
	(void)events;
	if (!l->addresses || addresses_have_left(l->addresses))
		on_flushed(w->data);
}

/* ---- leader election ---- */

static void on_leader(void *user, const char *identity)
{
	(void)user;
	log_info("new leader elected", "identity", identity, NULL);
}

/*
 * Returns the holder identity prefix that is stable across container restarts, or "" if the pod's
 * name or UID is unknown. The name alone could also belong to a pod on an unreachable node.
 */
static char *make_pod_identity(const struct options *o)
{
	if (!o->pod_name[0] || !o->pod_uid[0])
		return xstrdup("");
	return xasprintf("%s_%s_", o->pod_name, o->pod_uid);
}

/* Returns a Lease holder identity that is unique even if two processes share a hostname. */
static char *make_identity(const struct options *o, const char *pod)
{
	uint32_t a = random_u32(&random_system), b = random_u32(&random_system);
	char host[256] = "";

	if (*pod)
		return xasprintf("%s%08x%08x", pod, a, b);
	if (!o->pod_name[0] && gethostname(host, sizeof(host) - 1) < 0)
		snprintf(host, sizeof(host), "operator");
	return xasprintf("%s_%08x%08x", o->pod_name[0] ? o->pod_name : host, a, b);
}

struct lead *lead_new(const struct lead_spec *lead, struct err *err)
{
	struct lead *l = xcalloc(1, sizeof(*l));
	const struct options *options = lead->options;
	_cleanup_free_ char *pod = make_pod_identity(options);
	_cleanup_free_ char *identity = make_identity(options, pod);
	struct kube_lease_spec spec = {
		.ns = lead->ns,
		.name = options->webhook_mode == WEBHOOK_ONLY ? WEBHOOK_LEASE_NAME : LEASE_NAME,
		.identity = identity,
		.former = pod,
		.watch = true,
		.on_started = start,
		.on_stopped = stop,
		.on_leader = on_leader,
		.user = l,
	};

	l->client = lead->client;
	l->options = options;
	l->ns = lead->ns;
	l->on_works = lead->on_works;
	l->works_user = lead->user;
	l->settings = lead->settings;
	ev_init(&l->restart, on_restart);
	ev_timer_init(&l->flush, on_flush_timer, FLUSH_S, FLUSH_S);
	l->restart.data = l->flush.data = l;
	l->recorder = kube_recorder_new(l->client, "metallb-controller", NULL);
	if (!options->leader_elect) {
		start(l);
		return l;
	}
	l->lease = kube_lease_new(l->client, &spec, err);
	return l->lease ? l : lead_free(l);
}

struct lead *lead_free(struct lead *l)
{
	if (!l)
		return NULL;
	ev_timer_stop(kube_client_loop(l->client), &l->restart);
	ev_timer_stop(kube_client_loop(l->client), &l->flush);
	stand_back_free(l->stand_back);
	addresses_free(l->addresses);
	secret_maker_free(l->secret);
	speakers_free(l->speakers);
	password_keeper_free(l->passwords);
	proxy_watch_free(l->proxy);
	keep_watch_free(l->keep);
	notice_free(l->notice);
	free(l->lb_class);
	kube_lease_free(l->lease);
	kube_recorder_free(l->recorder);
	free(l);
	return NULL;
}

void lead_stop(struct lead *l, void (*done)(void *user), void *user)
{
	l->done = done;
	l->user = user;
	ev_timer_start(kube_client_loop(l->client), &l->flush);
	if (l->addresses)
		addresses_leave(l->addresses, on_flushed, l);
	else
		on_flushed(l);
}

void lead_sync_metrics(const struct lead *l)
{
	if (l->addresses)
		addresses_sync_metrics(l->addresses);
}
