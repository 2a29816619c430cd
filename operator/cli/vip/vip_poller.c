/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/vip/vip_poller.h"

#include <ev.h>

#include "metallb/json.h"
#include "metallb/static_config.h"
#include "metallb/xalloc.h"
#include "operator/ipam/control_plane.h"

#define POLL_INTERVAL 2. /* seconds between rounds of polling all Pods */
#define REPLY_TIMEOUT 3. /* seconds; the API server's proxy waits much longer for a dead node */

struct request {
	struct vip_poller *poller;
	struct kube_call *call; /* NULL unless in flight */
	json_object *report;    /* this Pod's entry in poller->round (borrowed) */
};

struct vip_poller {
	struct kube_client *client;
	json_object **result;
	json_object *round; /* results of the current polling round; NULL between rounds */
	struct kube_call *list;
	struct request requests[STATIC_LIST_MAX];
	size_t n_pending;
	bool found_pods;
	ev_timer timer; /* ends the current round or starts the next */
};

static void set_timer(struct vip_poller *p, double seconds)
{
	p->timer.repeat = seconds; /* 0 stops the timer */
	ev_timer_again(kube_client_loop(p->client), &p->timer);
}

static void cancel_requests(struct vip_poller *p)
{
	for (struct request *r = p->requests; r < p->requests + STATIC_LIST_MAX; r++) {
		if (r->call)
			json_set(r->report, "{'error':'the request timed out'}");
		r->call = kube_client_cancel(r->call);
	}
	p->n_pending = 0;
}

static void finish_round(struct vip_poller *p)
{
	cancel_requests(p);
	set_timer(p, p->found_pods || kube_json_get(p->round, "error") ? POLL_INTERVAL : 0.);
	json_object_put(*p->result);
	*p->result = p->round;
	p->round = NULL;
}

static void on_status(void *user, const struct kube_result *result)
{
	struct request *r = user;

	r->call = NULL;
	if (result->ok && kube_json_get(result->body, "members"))
		json_set(r->report, "{'status':%p}", json_object_get(result->body));
	else
		json_set(r->report, "{'error':%s}",
			 result->ok ? "malformed response" : result->message);
	if (--r->poller->n_pending == 0)
		finish_round(r->poller);
}

static void request_status(struct vip_poller *p, json_object *pod)
{
	json_object *spec = kube_json_get(pod, "spec");
	json_object *annotations = kube_json_get(kube_json_get(pod, "metadata"), "annotations");
	json_object *port = json_item(
		kube_json_get(json_item(kube_json_get(spec, "containers"), 0), "ports"), 0);
	struct kube_ref ref = {&kube_pods, CONTROL_PLANE_NAMESPACE, kube_meta_str(pod, "name"),
			       NULL};
	struct request *r = &p->requests[p->n_pending++];
	_cleanup_(buf_fini) struct buf path = {0};

	r->poller = p;
	r->report = json_append(kube_json_get(p->round, "reports"), "{'node':%s, 'reserved':%s}",
				kube_json_str(spec, "nodeName"),
				kube_json_str(annotations, CONTROL_PLANE_ANNOTATION));
	kube_path(&ref, &path);
	buf_printf(&path, ":%d/proxy/status",
		   json_object_get_int(kube_json_get(port, "containerPort")));
	r->call = kube_client_get_path(p->client, buf_str(&path), on_status, r);
}

static void on_pods(void *user, const struct kube_result *result)
{
	struct vip_poller *p = user;
	json_object *pod;

	p->list = NULL;
	p->round = json_new("{'reports':[]}");
	if (!result->ok && result->status != 403)
		json_set(p->round, "{'error':%s}", result->message);
	for (size_t i = 0; i < STATIC_LIST_MAX && (pod = json_item(result->body, i)); i++)
		request_status(p, pod);
	p->found_pods |= p->n_pending > 0;
	if (p->n_pending > 0)
		set_timer(p, REPLY_TIMEOUT);
	else
		finish_round(p);
}

static void start_round(struct vip_poller *p)
{
	const struct kube_ref ref = {.resource = &kube_pods, .ns = CONTROL_PLANE_NAMESPACE};
	const struct kube_list_options options = {.label_selector = CONTROL_PLANE_SELECTOR};

	set_timer(p, 0.);
	p->list = kube_client_list(p->client, &ref, &options, on_pods, p);
}

static void on_timer(struct ev_loop *loop, ev_timer *timer, int events)
{
	struct vip_poller *p = timer->data;

	(void)loop;
	(void)events;
	if (p->round)
		finish_round(p);
	else
		start_round(p);
}

struct vip_poller *vip_poller_new(struct kube_client *client, json_object **result)
{
	struct vip_poller *p = xcalloc(1, sizeof(*p));

	p->client = client;
	p->result = result;
	ev_timer_init(&p->timer, on_timer, 0., 0.);
	p->timer.data = p;
	start_round(p);
	return p;
}

struct vip_poller *vip_poller_free(struct vip_poller *p)
{
	if (!p)
		return NULL;
	set_timer(p, 0.);
	kube_client_cancel(p->list);
	cancel_requests(p);
	json_object_put(p->round);
	free(p);
	return NULL;
}

json_object *vip_poll_once(struct kube_client *client)
{
	json_object *result = NULL;
	struct vip_poller *p = vip_poller_new(client, &result);

	while (!result)
		ev_run(kube_client_loop(client), EVRUN_ONCE);
	vip_poller_free(p);
	return result;
}
