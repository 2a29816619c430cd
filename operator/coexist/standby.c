/*
 * Polls the Deployments in the operator's namespace and evaluates them with workload.c. If RBAC
 * denies the list, the operator logs a warning and assumes that there is no foreign controller.
 */
#include "operator/coexist/standby.h"

#include <ev.h>
#include <string.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "operator/coexist/workload.h"

#define POLL_INTERVAL_S 5.
#define RETRY_S         0.5 /* poll interval until the first result */
#define EVENT_INTERVAL  (300 * USEC_PER_SEC)

struct standby {
	struct standby_spec spec;
	ev_timer timer;
	struct kube_call *call;
	struct foreign_controller watch;
	bool synced, foreign_active; /* foreign_active: MetalLB's controller is active */
	bool error_logged;
	usec_t reported_at;
	char *message; /* NULL unless on standby */
};

static void emit_event(const struct standby *s, const char *type, const char *reason,
		       const char *message)
{
	struct kube_event_object pod = {
		.resource = &kube_pods, .ns = s->spec.ns, .name = s->spec.pod_name, .uid = ""};

	if (*pod.name)
		kube_recorder_event(s->spec.recorder, &pod, type, reason, message);
}

static void report_standby(struct standby *s, usec_t now)
{
	if (s->foreign_active && now - s->reported_at < EVENT_INTERVAL)
		return;
	s->reported_at = now;
	log_warn("operator is on standby", "reason", s->message, NULL);
	emit_event(s, "Warning", STANDBY_REASON, s->message);
}

static void report_takeover(const struct standby *s)
{
	if (!s->foreign_active)
		return;
	log_info("MetalLB's controller has stopped, taking over", NULL);
	emit_event(s, "Normal", "TakingOver",
		   "MetalLB's controller has stopped: taking over IP allocation");
}

/*
 * Sets the standby message for MetalLB's controller Deployment `name`, or clears the message if
 * `name` is NULL. Returns whether the message changed.
 */
static bool set_message(struct standby *s, const char *name)
{
	char *message = name ? xasprintf("MetalLB's controller %s/%s is running: until it stops, "
					 "this operator allocates no IPs and does not modify "
					 "webhooks, CRDs or the gossip Secret",
					 s->spec.ns, name)
			     : NULL;
	bool same =
		message && s->message ? strcmp(message, s->message) == 0 : message == s->message;

	free(s->message);
	s->message = message;
	return !same;
}

static void on_list(void *user, const struct kube_result *r)
{
	struct standby *s = user;
	const char *name = NULL;
	usec_t now = clock_now();

	s->call = NULL;
	if (r->ok)
		name = foreign_controller_active(&s->watch, r->body, now);
	else if (r->status != 403 && r->status != 401)
		return; /* Keep the previous state after a transient error. */
	else if (!s->error_logged)
		log_warn("failed to check for a running MetalLB controller", "error", r->message,
			 NULL);
	s->error_logged = !r->ok;
	bool changed = set_message(s, name) || !s->synced;

	if (name)
		report_standby(s, now);
	else
		report_takeover(s);
	s->synced = true;
	s->foreign_active = name != NULL;
	s->timer.repeat = POLL_INTERVAL_S;
	if (changed)
		s->spec.on_change(s->spec.user);
}

static void poll_deployments(struct standby *s)
{
	struct kube_ref ref = {.resource = &kube_deployments, .ns = s->spec.ns};

	if (!s->call)
		s->call = kube_client_list(s->spec.client, &ref, NULL, on_list, s);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int events)
{
	(void)loop;
	(void)events;
	poll_deployments(w->data);
}

struct standby *standby_new(const struct standby_spec *spec)
{
	struct standby *s = xcalloc(1, sizeof(*s));

	s->spec = *spec;
	ev_timer_init(&s->timer, on_timer, RETRY_S, RETRY_S);
	s->timer.data = s;
	ev_timer_start(kube_client_loop(spec->client), &s->timer);
	poll_deployments(s);
	return s;
}

struct standby *standby_free(struct standby *s)
{
	if (!s)
		return NULL;
	ev_timer_stop(kube_client_loop(s->spec.client), &s->timer);
	kube_client_cancel(s->call);
	free(s->message);
	free(s);
	return NULL;
}

bool standby_may_reconcile(const struct standby *s)
{
	return s->synced && !s->foreign_active;
}

const char *standby_message(const struct standby *s)
{
	return s->message ? s->message : "";
}
