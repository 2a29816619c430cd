/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the dry runs of model/admission.h. Only status codes and reasons decide the result, because
 * every policy engine has its own messages.
 */
#include <ev.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/admission.h"
#include "operator/cli/model/fetch_impl.h"
#include "operator/cli/model/workloads.h"
#include "operator/install/render.h"

enum outcome { ADMITTED, DENIED, FAILED };

struct reply {
	struct ev_loop *loop;
	enum outcome outcome;
	bool allowed; /* the result of an access review */
	char *message;
};

static void reply_fini(struct reply *reply)
{
	free(reply->message);
}

static enum outcome outcome_of(const struct kube_result *r)
{
	/* The API server looks for an object of the same name only after admission. */
	if (r->ok || (r->status == 409 && strcmp(r->reason, "AlreadyExists") == 0))
		return ADMITTED;
	/* A policy chooses its status code, but these mean that it may not have been evaluated. */
	if (r->status < 400 || r->status >= 500 || r->status == 408 || r->status == 429)
		return FAILED;
	return DENIED;
}

static void on_reply(void *user, const struct kube_result *r)
{
	struct reply *reply = user;

	reply->outcome = outcome_of(r);
	reply->allowed = r->ok && json_flag(kube_json_get(r->body, "status"), "allowed");
	reply->message = xstrdup(r->ok ? "" : r->message);
	ev_break(reply->loop, EVBREAK_ALL);
}

static struct reply dry_run(struct fetch *fetch, json_object *daemonset,
			    const struct kube_resource *resource, bool net_admin)
{
	_cleanup_(json_putp) json_object *o = admission_test_object(daemonset, resource, net_admin);
	struct kube_ref ref = {.resource = resource, .ns = fetch->facts->ns};
	struct reply reply = {.loop = fetch->loop};

	kube_client_create_dry_run(fetch->client, &ref, render_text(o), on_reply, &reply);
	ev_run(fetch->loop, 0);
	return reply;
}

/* Authorization and admission can both reply with the status 403. */
static bool may_create(struct fetch *fetch, const struct kube_resource *resource)
{
	_cleanup_(reply_fini) struct reply reply = {.loop = fetch->loop};
	_cleanup_(buf_fini) struct buf body = {0};
	struct kube_ref ref = {.resource = &fetch_self_reviews};

	json_write(&body,
		   "{'apiVersion':'authorization.k8s.io/v1', 'kind':%s, 'spec':{"
		   "'resourceAttributes':{'verb':'create', 'group':%s, 'resource':%s, "
		   "'namespace':%s}}}",
		   ref.resource->kind, resource->group, resource->plural, fetch->facts->ns);
	kube_client_create(fetch->client, &ref, buf_str(&body), on_reply, &reply);
	ev_run(fetch->loop, 0);
	return reply.allowed;
}

/* Returns true if the object is admitted with NET_ADMIN. Otherwise, sets the fact. */
static bool test_kind(struct fetch *fetch, json_object *daemonset,
		      const struct kube_resource *resource)
{
	struct fact_result *res = &fetch->facts->results[FACT_ADMISSION];
	_cleanup_(reply_fini) struct reply with = dry_run(fetch, daemonset, resource, true);

	if (with.outcome == ADMITTED)
		return true;
	if (with.outcome == FAILED || !may_create(fetch, resource)) {
		res->error = xasprintf("a dry run of the speaker's %s failed: %s", resource->kind,
				       with.message);
		return false;
	}
	_cleanup_(reply_fini) struct reply without = dry_run(fetch, daemonset, resource, false);

	if (without.outcome == FAILED)
		res->error = xasprintf("a dry run of the speaker's %s failed: %s", resource->kind,
				       without.message);
	else
		res->value =
			json_new("{'kind':%s, 'message':%s, 'admittedWithout':%p}", resource->kind,
				 without.outcome == ADMITTED ? with.message : without.message,
				 json_boolean(without.outcome == ADMITTED));
	return false;
}

void fetch_admission(struct fetch *fetch)
{
	_cleanup_(json_putp) json_object *daemonset = admission_subject(fetch->facts);

	if (json_count(workload_containers(daemonset)) > 0 &&
	    test_kind(fetch, daemonset, &kube_pods) &&
	    test_kind(fetch, daemonset, &kube_daemonsets))
		fetch->facts->results[FACT_ADMISSION].value = json_new("{}");
}
