/*
 * `kubectl metallb remove`: what has to go before the Deployments do. The operator withdraws and
 * removes the speakers when the MetalLB resource is gone, and takes the webhooks' registration away
 * when no pod is to serve them. Where no operator does it in time, this does: no speaker is left
 * without an operator, and no write fails for want of a webhook.
 */
#include <json-c/json.h>
#include <stdio.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/calls.h"
#include "operator/install/install_plan.h"
#include "operator/webhook/webhook_rules.h"

#define WAIT_TIME (40 * USEC_PER_SEC) /* speakers have 20 s to withdraw */
#define LOOK_US   500000

/* Those Deployments whose pods serve the webhooks and do nothing else. */
static bool stop_webhooks(struct calls *c, const char *ns)
{
	static const struct kube_list_options servers = {
		.label_selector = "app=metallb,component=" RENDER_WEBHOOKS};
	struct json_object *found, *each;
	bool ok = calls_list(c, &kube_deployments, ns, &servers);

	found = json_object_get(c->body);
	for (size_t i = 0; ok && (each = calls_item(found, i)); i++)
		ok = calls_patch(c, &kube_deployments, ns, kube_meta_str(each, "name"),
				 "{\"spec\":{\"replicas\":0}}");
	json_object_put(found);
	return ok;
}

/* Polls until the speakers have deleted all status objects of a kind, or until the deadline. */
static bool wait_withdrawn(struct calls *c, const struct kube_resource *status, const char *ns,
			   usec_t deadline)
{
	static const struct kube_list_options first = {.limit = 1};

	while (calls_list(c, status, ns, &first)) {
		if (!calls_item(c->body, 0))
			return true;
		if (clock_now() >= deadline) {
			fprintf(stderr,
				"kubectl-metallb: timed out waiting for the speakers to withdraw: "
				"a %s remains\n",
				status->kind);
			return true;
		}
		usleep(LOOK_US);
	}
	return false;
}

/* Withdraws and deletes the speakers of the Helm chart, which the operator does not manage. */
static bool remove_chart_speakers(struct calls *c, const char *ns)
{
	static const struct kube_list_options chart = {
		.label_selector = "app=metallb,component=speaker,helm.sh/chart"};
	static const char withdraw[] =
		"{\"metadata\":{\"annotations\":{\"" INSTALL_WITHDRAW "\":\"remove\"}}}";
	usec_t deadline = clock_now() + INSTALL_WITHDRAW_TIME;

	if (!calls_list(c, &kube_daemonsets, ns, &chart))
		return false;
	if (!calls_item(c->body, 0))
		return true;
	_cleanup_free_ char *name = xstrdup(kube_meta_str(calls_item(c->body, 0), "name"));

	return calls_patch(c, &kube_daemonsets, ns, name, withdraw) &&
	       wait_withdrawn(c, &kube_servicel2statuses, ns, deadline) &&
	       wait_withdrawn(c, &kube_servicebgpstatuses, ns, deadline) &&
	       calls_delete(c, &kube_daemonsets, ns, name);
}

/* Ours, that is: a DaemonSet that the operator has applied, a registration that has an owner.
 * MetalLB's have the same names. */
static bool look(struct calls *c, const char *ns, bool *speakers, bool *webhooks)
{
	static const struct kube_list_options daemonset = {.field_selector =
								   "metadata.name=" RENDER_SPEAKER};
	static const struct kube_list_options registration = {
		.field_selector = "metadata.name=" WEBHOOK_CONFIGURATION};

	if (!calls_list(c, &kube_daemonsets, ns, &daemonset))
		return false;
	*speakers = *render_annotation(calls_item(c->body, 0), RENDER_SUM);
	if (!calls_list(c, &kube_validating_webhooks, ns, &registration))
		return false;
	*webhooks =
		kube_json_get(kube_json_get(calls_item(c->body, 0), "metadata"), "ownerReferences");
	return true;
}

static bool remove_rest(struct calls *c, const char *ns, bool speakers, bool webhooks)
{
	fprintf(stderr, "kubectl-metallb: not removed by the operator in time, deleting:%s%s\n",
		speakers ? " DaemonSet " RENDER_SPEAKER : "",
		webhooks ? " ValidatingWebhookConfiguration " WEBHOOK_CONFIGURATION : "");
	return (!speakers || calls_delete(c, &kube_daemonsets, ns, RENDER_SPEAKER)) &&
	       (!webhooks ||
		(calls_patch(c, &kube_crds, ns, WEBHOOK_CRD, webhook_conversion_none) &&
		 calls_delete(c, &kube_validating_webhooks, ns, WEBHOOK_CONFIGURATION)));
}

static bool remove_all(struct calls *c, const char *ns)
{
	usec_t end = clock_now() + WAIT_TIME;
	bool speakers, webhooks;

	if (!calls_delete(c, &kube_metallbs, ns, RENDER_NAME) || !stop_webhooks(c, ns) ||
	    !remove_chart_speakers(c, ns))
		return false;
	while (look(c, ns, &speakers, &webhooks)) {
		if (!speakers && !webhooks)
			return true;
		if (clock_now() >= end)
			return remove_rest(c, ns, speakers, webhooks);
		usleep(LOOK_US);
	}
	return false;
}

int cli_remove(const struct cli_options *opt)
{
	struct calls c;
	bool ok = calls_begin(&c, opt) && remove_all(&c, opt->ns);

	if (ok)
		printf("speakers and webhooks are removed from %s; pools and CRDs stay\n", opt->ns);
	else
		fprintf(stderr, "kubectl-metallb: %s\n", c.err.msg);
	calls_end(&c);
	return ok ? 0 : 2;
}
