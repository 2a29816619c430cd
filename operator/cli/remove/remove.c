/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb remove`: prepares for uninstalling the manifest. Deletes the MetalLB resource,
 * so that the operator removes the speakers, and scales the webhook server to zero, so that the
 * operator deletes the ValidatingWebhookConfiguration. After a timeout, deletes both directly. This
 * avoids orphaned speakers and writes that fail on an unreachable webhook.
 */
#include <stdio.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/client/namespace.h"
#include "operator/cli/client/request.h"
#include "operator/cli/model/workloads.h"
#include "operator/cli/output/terminal.h"
#include "operator/install/render.h"
#include "operator/webhook/webhook_rules.h"

#define REMOVE_TIMEOUT   (40 * USEC_PER_SEC) /* speakers have 20 s to withdraw their VIPs */
#define POLL_INTERVAL_US 500000

/* What the operator has created for the installation in one namespace. */
struct remaining {
	struct buf speakers; /* name of the DaemonSet, or empty */
	bool webhooks;       /* the ValidatingWebhookConfiguration */
};

static void remaining_fini(struct remaining *r)
{
	buf_fini(&r->speakers);
}

/*
 * MetalLB and the chart use the same names. Only the operator's DaemonSet has its checksum, and
 * only our webhook configuration has an owner. Fails if the namespace has other speakers.
 */
static bool find_remaining(struct api_client *c, const char *ns, struct remaining *r)
{
	static const struct kube_list_options registration = {
		.field_selector = "metadata.name=" WEBHOOK_CONFIGURATION};

	if (!api_client_list(c, &kube_daemonsets, ns, NULL))
		return false;
	buf_clear(&r->speakers);
	json_for_each (c->body, o) {
		enum workload_kind kind = workload_kind_of(o);

		if (kind == WORKLOAD_UNRELATED)
			continue;
		if (kind != WORKLOAD_OUR_SPEAKER || !*render_annotation(o, RENDER_CHECKSUM))
			return err_set(&c->err,
				       "DaemonSet %s/%s does not belong to metallb-c's manifest; "
				       "remove it with the tool that installed it",
				       ns, kube_meta_str(o, "name"));
		buf_add_str(&r->speakers, kube_meta_str(o, "name"));
	}
	if (!api_client_list(c, &kube_validating_webhooks, NULL, &registration))
		return false;
	json_object *found = json_item(c->body, 0);

	r->webhooks = json_at(found, "metadata", "ownerReferences") &&
		      str_eq(webhook_namespace(found), ns);
	return true;
}

/* Fails unless the namespace has an installation from the manifest, or what its operator left. */
static bool find_installation(struct api_client *c, const char *ns, struct remaining *r)
{
	bool has_operator = false;

	if (!*ns)
		return err_set(&c->err, "the namespace is empty");
	if (!api_client_list(c, &kube_deployments, ns, NULL))
		return false;
	json_for_each (c->body, o) {
		if (workload_kind_of(o) != WORKLOAD_OUR_OPERATOR)
			continue;
		if (!workload_flag(o, "manage-speakers", true))
			return err_set(&c->err,
				       "Deployment %s/%s does not manage the speakers; if Helm "
				       "installed it, use helm uninstall",
				       ns, kube_meta_str(o, "name"));
		has_operator = true;
	}
	return find_remaining(c, ns, r) &&
	       (has_operator || r->speakers.len > 0 || r->webhooks ||
		err_set(&c->err, "namespace %s has no installation from metallb-c's manifest", ns));
}

/* Scales the standalone webhook server Deployments to zero. */
static bool stop_webhooks(struct api_client *c, const char *ns)
{
	static const struct kube_list_options servers = {
		.label_selector = "app=metallb,component=" RENDER_WEBHOOKS};
	_cleanup_(buf_fini) struct buf patch = {0};

	if (!api_client_list(c, &kube_deployments, ns, &servers))
		return false;
	_cleanup_(json_putp) json_object *found = json_object_get(c->body);

	json_write(&patch, "{'spec':{'replicas':0}}");
	json_for_each (found, o) {
		const char *name = kube_meta_str(o, "name");

		if (json_int_at(o, "spec", "replicas") == 0)
			continue;
		if (!api_client_patch(c, &kube_deployments, ns, name, buf_str(&patch)))
			return false;
		if (c->body)
			terminal_printf(stdout, "scaled Deployment %s/%s to 0\n", ns, name);
	}
	return true;
}

static bool delete_remaining(struct api_client *c, const char *ns, const struct remaining *r)
{
	terminal_printf(stderr, "kubectl-metallb: timed out waiting for the operator to clean up; "
				"deleting the rest directly\n");
	return (r->speakers.len == 0 ||
		api_client_delete(c, &kube_daemonsets, ns, buf_str(&r->speakers))) &&
	       (!r->webhooks ||
		api_client_delete(c, &kube_validating_webhooks, ns, WEBHOOK_CONFIGURATION));
}

static bool wait_until_removed(struct api_client *c, const char *ns)
{
	usec_t end = clock_now() + REMOVE_TIMEOUT;
	_cleanup_(remaining_fini) struct remaining r = {0};

	for (; find_remaining(c, ns, &r); usleep(POLL_INTERVAL_US)) {
		if (r.speakers.len == 0 && !r.webhooks)
			return true;
		if (clock_now() >= end)
			return delete_remaining(c, ns, &r);
	}
	return false;
}

int cli_remove(const struct cli_options *opt)
{
	_cleanup_(api_client_fini) struct api_client c = {0};
	_cleanup_(remaining_fini) struct remaining before = {0};
	const char *ns = opt->ns;

	if (!api_client_init(&c, opt) || !find_installation(&c, ns, &before) ||
	    !api_client_delete(&c, &kube_metallbs, ns, RENDER_NAME))
		return terminal_fail(c.err.msg);
	if (c.body)
		terminal_printf(stdout, "deleted MetalLB %s/" RENDER_NAME "\n", ns);
	if (!stop_webhooks(&c, ns) || !wait_until_removed(&c, ns))
		return terminal_fail(c.err.msg);
	if (before.speakers.len > 0)
		terminal_printf(stdout, "deleted DaemonSet %s/%s\n", ns, buf_str(&before.speakers));
	if (before.webhooks)
		terminal_printf(stdout,
				"deleted ValidatingWebhookConfiguration " WEBHOOK_CONFIGURATION
				"\n");
	terminal_printf(stdout, "%s is ready to be uninstalled; pools and CRDs were kept\n", ns);
	return 0;
}
