/* SPDX-License-Identifier: Apache-2.0 */
/*
 * While this replica holds the Lease metallb-controller, it reconciles Services, the speaker
 * DaemonSet and the Secrets. A new leader lists all objects again, so that it sees its
 * predecessor's allocations. Nothing is written without the Lease.
 */
#include "operator/leader.h"

#include <ev.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/config_state.h"
#include "metallb/kube_event.h"
#include "metallb/kube_lease.h"
#include "metallb/log.h"
#include "metallb/passwords.h"
#include "metallb/xalloc.h"
#include "operator/coexist/dataplane_watch.h"
#include "operator/coexist/proxy_watch.h"
#include "operator/install/crds.h"
#include "operator/install/install_plan.h"
#include "operator/install/render.h"
#include "operator/install/settings.h"
#include "operator/install/speakers.h"
#include "operator/ipam_controller.h"
#include "operator/metrics.h"
#include "operator/secrets/gossip_secret.h"
#include "operator/secrets/passwords.h"

#define LEASE_NAME         "metallb-controller"
#define WEBHOOK_LEASE_NAME "metallb-webhook" /* with --webhook-mode=onlywebhook */

struct leader {
	struct kube_client *client;
	const struct operator_options *options;
	const char *ns;
	struct kube_recorder *recorder;
	struct kube_lease *lease; /* NULL if leader election is disabled */
	struct ipam_controller *ipam_controller;
	char *lb_class; /* the class that `ipam_controller` was created with */
	enum bgp_backend backend;
	ev_timer restart; /* restarts the reconciler with new settings */
	struct gossip_secret *secret;
	struct crds *crds;
	struct speakers *speakers;
	struct proxy_watch *proxy;
	/* Runs only while this replica manages the speakers and a MetalLB resource exists. */
	struct dataplane_watch *dataplane;
	struct password_sync *passwords;
	bool active; /* This replica is the leader. */
	void (*on_active)(void *user, bool active);
	void *active_user;
	const struct settings *settings;
	bool releasing;
	void (*done)(void *user);
	void *user;
};

static bool may_write(void *user)
{
	const struct leader *l = user;

	return !l->lease || kube_lease_is_held(l->lease, clock_now());
}

bool leader_may_write(const struct leader *l)
{
	return l->active && (!l->lease || kube_lease_is_held(l->lease, clock_now()));
}

static void add_extra_condition(struct install_extra_conditions *out, const char *type,
				const char *reason, const char *message)
{
	out->items[out->n++] = (struct install_extra_condition){type, reason, message};
}

static void collect_conditions(void *user, struct install_extra_conditions *out)
{
	static const char *const types[DATAPLANE_FEATURE_COUNT] = {
		[DATAPLANE_FEATURE_BASE] = INSTALL_NO_DATA_PLANE,
		[DATAPLANE_FEATURE_KEEP_CONNECTIONS] = INSTALL_KEEP_UNAVAILABLE,
		[DATAPLANE_FEATURE_SPREAD_CONNECTIONS] = INSTALL_SPREAD_UNAVAILABLE,
		[DATAPLANE_FEATURE_RETURN_GATEWAY] = INSTALL_RETURN_UNAVAILABLE,
	};
	const struct leader *l = user;

	if (l->proxy && proxy_watch_has_conflict(l->proxy))
		add_extra_condition(out, INSTALL_LAYER2_DEGRADED, PROXY_WATCH_REASON,
				    proxy_watch_warning);
	for (enum dataplane_feature i = 0; l->dataplane && i < DATAPLANE_FEATURE_COUNT; i++)
		if (types[i] && *dataplane_watch_message(l->dataplane, i))
			add_extra_condition(out, types[i], DATAPLANE_WATCH_REASON,
					    dataplane_watch_message(l->dataplane, i));
}

static void on_condition_change(void *user)
{
	struct leader *l = user;

	if (l->speakers)
		speakers_enqueue(l->speakers);
}

/* Passes the errors of the MetalLB resource and the password sync to the ConfigurationState. */
static void report_errors(const struct leader *l)
{
	if (!l->ipam_controller)
		return;
	const struct metallb *m = settings_metallb(l->settings);
	const char *sync_error = password_sync_error(l->passwords);
	_cleanup_free_ char *invalid = m ? install_validate(m, l->options) : NULL;
	_cleanup_(json_putp) json_object *errors = json_new("[]");

	if (invalid)
		config_state_add_error(errors, "", "", "%s", invalid);
	if (*sync_error)
		config_state_add_error(errors, "Secret", PASSWORDS_SECRET,
				       "cannot copy the BGP passwords for the speakers: %s",
				       sync_error);
	json_for_each (password_sync_orphans(l->passwords), error)
		json_append(errors, "%p", json_object_get(error));
	ipam_controller_set_extra_errors(l->ipam_controller, errors);
}

static void on_passwords_change(void *user)
{
	on_condition_change(user);
	report_errors(user);
}

static void start_passwords(struct leader *l)
{
	struct password_sync_spec spec = {
		.client = l->client,
		.ns = l->ns,
		.owner = l->options->owner,
		.may_write = may_write,
		.on_change = on_passwords_change,
		.user = l,
	};

	l->passwords = password_sync_new(&spec);
}

static void start_proxy(struct leader *l)
{
	struct proxy_watch_spec spec = {
		.client = l->client,
		.recorder = l->recorder,
		.ns = l->ns,
		.pod_name = l->options->pod_name,
		.on_change = on_condition_change,
		.user = l,
	};

	l->proxy = proxy_watch_new(&spec);
}

static void update_dataplane_watch(struct leader *l)
{
	bool wanted = l->speakers && settings_metallb(l->settings);

	if (!wanted)
		l->dataplane = dataplane_watch_free(l->dataplane);
	else if (!l->dataplane)
		l->dataplane = dataplane_watch_new(l->client, l->ns, on_condition_change, l);
}

static enum bgp_backend desired_backend(const struct leader *l)
{
	return settings_backend(
		render_backend(settings_metallb(l->settings), l->options->bgp_type));
}

static const char *desired_class(const struct leader *l)
{
	return render_lb_class(settings_metallb(l->settings), l->options->lb_class);
}

static void start_ipam_controller(struct leader *l)
{
	const struct operator_options *o = l->options;

	free(l->lb_class);
	l->lb_class = xstrdup(desired_class(l));
	l->backend = desired_backend(l);
	struct ipam_controller_spec spec = {
		.client = l->client,
		.recorder = l->recorder,
		.ns = l->ns,
		.backend = l->backend,
		.pod_name = o->pod_name,
		.lb_class = l->lb_class,
		.may_write = may_write,
		.user = l,
	};

	l->ipam_controller = ipam_controller_new(&spec);
	report_errors(l);
}

static void start_crds(struct leader *l)
{
	struct crds_spec spec = {
		.client = l->client,
		.may_write = may_write,
		.on_change = on_condition_change,
		.user = l,
	};

	l->crds = crds_new(&spec);
}

static void start_speakers(struct leader *l)
{
	struct speakers_spec spec = {
		.client = l->client,
		.recorder = l->recorder,
		.options = l->options,
		.ns = l->ns,
		.settings = l->settings,
		.passwords = l->passwords,
		.crds = l->crds,
		.may_write = may_write,
		.extra_conditions = collect_conditions,
		.user = l,
	};

	l->speakers = speakers_new(&spec);
	update_dataplane_watch(l);
}

static void start_secret(struct leader *l)
{
	const struct operator_options *o = l->options;
	struct gossip_secret_spec spec = {
		.client = l->client,
		.ns = l->ns,
		.name = o->ml_secret_name,
		.deployment = o->deployment,
		.keys_owner = o->owner,
		.may_write = may_write,
		.user = l,
	};

	if (o->ml_secret_name[0])
		l->secret = gossip_secret_new(&spec);
}

static void on_started_leading(void *user)
{
	struct leader *l = user;
	const struct operator_options *o = l->options;

	log_info("started leading", NULL);
	metric_set(operator_metrics.leader, NULL, 1);
	l->active = true;
	l->on_active(l->active_user, true);
	if (o->webhook_mode == WEBHOOK_ONLY)
		return;
	start_passwords(l);
	start_secret(l);
	start_ipam_controller(l);
	start_proxy(l);
	if (*o->deployment)
		start_crds(l);
	if (*o->deployment && o->manage_speakers && (*o->pod_name || *o->speaker_image))
		start_speakers(l);
	on_condition_change(l);
}

static void on_stopped_leading(void *user)
{
	struct leader *l = user;

	log_info("stopped leading", NULL);
	metric_set(operator_metrics.leader, NULL, 0);
	l->active = false;
	l->on_active(l->active_user, false);
	ev_timer_stop(kube_client_loop(l->client), &l->restart);
	l->ipam_controller = ipam_controller_free(l->ipam_controller);
	l->speakers = speakers_free(l->speakers);
	l->crds = crds_free(l->crds);
	update_dataplane_watch(l);
	l->proxy = proxy_watch_free(l->proxy);
	l->passwords = password_sync_free(l->passwords);
	l->secret = gossip_secret_free(l->secret);
	/* The Lease expired during shutdown, so there is nothing left to flush or release. */
	if (l->done && !l->releasing) {
		l->releasing = true;
		l->done(l->user);
	}
}

/* ---- settings changes ---- */

static bool is_outdated(const struct leader *l)
{
	return l->ipam_controller &&
	       (l->backend != desired_backend(l) || strcmp(l->lb_class, desired_class(l)) != 0);
}

static void on_restart(struct ev_loop *loop, ev_timer *w, int events)
{
	struct leader *l = w->data;

	(void)loop;
	(void)events;
	if (!l->ipam_controller || l->done)
		return;
	log_info("settings changed, restarting Service reconciler", "loadBalancerClass",
		 desired_class(l), NULL);
	l->ipam_controller = ipam_controller_free(l->ipam_controller);
	start_ipam_controller(l);
}

/*
 * Schedules the restart of the Service reconciler. Restarting directly would free the API writer
 * that is calling this function.
 */
static void on_flushed_for_restart(void *user)
{
	struct leader *l = user;

	ev_timer_stop(kube_client_loop(l->client), &l->restart);
	ev_timer_set(&l->restart, 0., 0.);
	ev_timer_start(kube_client_loop(l->client), &l->restart);
}

void leader_settings_changed(struct leader *l)
{
	update_dataplane_watch(l);
	on_condition_change(l);
	report_errors(l);
	if (is_outdated(l) && !l->done)
		ipam_controller_drain(l->ipam_controller, on_flushed_for_restart, l);
}

/* ---- shutdown ---- */

static void on_flushed(void *user)
{
	struct leader *l = user;

	if (l->releasing)
		return;
	l->releasing = true;
	if (l->lease)
		kube_lease_release(l->lease, l->done, l->user);
	else
		l->done(l->user);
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
static char *make_pod_identity(const struct operator_options *o)
{
	if (!o->pod_name[0] || !o->pod_uid[0])
		return xstrdup("");
	return xasprintf("%s_%s_", o->pod_name, o->pod_uid);
}

/* Returns a Lease holder identity that is unique even if two processes share a hostname. */
static char *make_identity(const struct operator_options *o, const char *pod)
{
	uint32_t a = random_u32(&random_system), b = random_u32(&random_system);
	char host[256] = "";

	if (*pod)
		return xasprintf("%s%08x%08x", pod, a, b);
	if (!o->pod_name[0] && gethostname(host, sizeof(host) - 1) < 0)
		snprintf(host, sizeof(host), "operator");
	return xasprintf("%s_%08x%08x", o->pod_name[0] ? o->pod_name : host, a, b);
}

struct leader *leader_new(const struct leader_spec *leader, struct err *err)
{
	struct leader *l = xcalloc(1, sizeof(*l));
	const struct operator_options *options = leader->options;
	_cleanup_free_ char *pod = make_pod_identity(options);
	_cleanup_free_ char *identity = make_identity(options, pod);
	struct kube_lease_spec spec = {
		.ns = leader->ns,
		.name = options->webhook_mode == WEBHOOK_ONLY ? WEBHOOK_LEASE_NAME : LEASE_NAME,
		.identity = identity,
		.predecessor_prefix = pod,
		.owner = options->owner,
		.watch = true,
		.on_started = on_started_leading,
		.on_stopped = on_stopped_leading,
		.on_leader = on_leader,
		.user = l,
	};

	l->client = leader->client;
	l->options = options;
	l->ns = leader->ns;
	l->on_active = leader->on_active;
	l->active_user = leader->user;
	l->settings = leader->settings;
	ev_init(&l->restart, on_restart);
	l->restart.data = l;
	l->recorder = kube_recorder_new(l->client, "metallb-controller", NULL);
	if (!options->leader_elect) {
		on_started_leading(l);
		return l;
	}
	l->lease = kube_lease_new(l->client, &spec, err);
	return l->lease ? l : leader_free(l);
}

struct leader *leader_free(struct leader *l)
{
	if (!l)
		return NULL;
	ev_timer_stop(kube_client_loop(l->client), &l->restart);
	ipam_controller_free(l->ipam_controller);
	gossip_secret_free(l->secret);
	speakers_free(l->speakers);
	crds_free(l->crds);
	password_sync_free(l->passwords);
	proxy_watch_free(l->proxy);
	dataplane_watch_free(l->dataplane);
	free(l->lb_class);
	kube_lease_free(l->lease);
	kube_recorder_free(l->recorder);
	free(l);
	return NULL;
}

void leader_stop(struct leader *l, void (*done)(void *user), void *user)
{
	l->done = done;
	l->user = user;
	if (l->ipam_controller)
		ipam_controller_drain(l->ipam_controller, on_flushed, l);
	else
		on_flushed(l);
}

const char *leader_list_error(const struct leader *l)
{
	return l->ipam_controller ? ipam_controller_list_error(l->ipam_controller) : NULL;
}

bool leader_cannot_install(const struct leader *l)
{
	return l->speakers && speakers_cannot_list(l->speakers);
}

void leader_sync_metrics(const struct leader *l)
{
	if (l->ipam_controller)
		ipam_controller_sync_metrics(l->ipam_controller);
}
