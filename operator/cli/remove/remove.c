/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb remove`: prepares for uninstallation. Deletes the MetalLB resource, so that the
 * operator removes the speakers, and scales the webhook server to zero, so that the operator
 * deletes the ValidatingWebhookConfiguration. After a timeout, deletes both directly. This avoids
 * orphaned speakers and writes that fail on an unreachable webhook.
 */
#include <stdio.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/client/request.h"
#include "operator/cli/output/terminal.h"
#include "operator/install/render.h"
#include "operator/webhook/webhook_rules.h"

#define REMOVE_TIMEOUT   (40 * USEC_PER_SEC) /* speakers have 20 s to withdraw their VIPs */
#define POLL_INTERVAL_US 500000

/* Scales the standalone webhook server Deployments to zero. */
static bool stop_webhooks(struct api_client *c, const char *ns)
{
	static const struct kube_list_options servers = {
		.label_selector = "app=metallb,component=" RENDER_WEBHOOKS};
	_cleanup_(buf_fini) struct buf patch = {0};
	struct json_object *found, *item;
	bool ok = api_client_list(c, &kube_deployments, ns, &servers);

	json_write(&patch, "{'spec':{'replicas':0}}");
	found = json_object_get(c->body);
	for (size_t i = 0; ok && (item = json_item(found, i)); i++)
		ok = api_client_patch(c, &kube_deployments, ns, kube_meta_str(item, "name"),
				      buf_str(&patch));
	json_object_put(found);
	return ok;
}

/*
 * Checks whether our DaemonSet and webhook configuration still exist. MetalLB uses the same object
 * names, so our DaemonSet is recognized by the operator's checksum annotation, and our webhook
 * configuration by its owner reference.
 */
static bool find_remaining(struct api_client *c, const char *ns, struct buf *speakers,
			   bool *webhooks)
{
	static const struct kube_list_options daemonset = {.label_selector = RENDER_SELECTOR};
	static const struct kube_list_options registration = {
		.field_selector = "metadata.name=" WEBHOOK_CONFIGURATION};

	if (!api_client_list(c, &kube_daemonsets, ns, &daemonset))
		return false;
	buf_clear(speakers);
	if (*render_annotation(json_item(c->body, 0), RENDER_CHECKSUM))
		buf_add_str(speakers, kube_meta_str(json_item(c->body, 0), "name"));
	if (!api_client_list(c, &kube_validating_webhooks, ns, &registration))
		return false;
	*webhooks = json_at(json_item(c->body, 0), "metadata", "ownerReferences");
	return true;
}

static bool delete_remaining(struct api_client *c, const char *ns, const char *speakers,
			     bool webhooks)
{
	terminal_printf(stderr,
			"kubectl-metallb: timed out waiting for the operator to clean up; "
			"deleting:%s%s%s\n",
			*speakers ? " DaemonSet " : "", speakers,
			webhooks ? " ValidatingWebhookConfiguration " WEBHOOK_CONFIGURATION : "");
	return (!*speakers || api_client_delete(c, &kube_daemonsets, ns, speakers)) &&
	       (!webhooks ||
		api_client_delete(c, &kube_validating_webhooks, ns, WEBHOOK_CONFIGURATION));
}

static bool remove_all(struct api_client *c, const char *ns)
{
	usec_t end = clock_now() + REMOVE_TIMEOUT;
	_cleanup_(buf_fini) struct buf speakers = {0}; /* name of the DaemonSet */
	bool webhooks;

	if (!api_client_delete(c, &kube_metallbs, ns, RENDER_NAME) || !stop_webhooks(c, ns))
		return false;
	while (find_remaining(c, ns, &speakers, &webhooks)) {
		if (speakers.len == 0 && !webhooks)
			return true;
		if (clock_now() >= end)
			return delete_remaining(c, ns, buf_str(&speakers), webhooks);
		usleep(POLL_INTERVAL_US);
	}
	return false;
}

int cli_remove(const struct cli_options *opt)
{
	struct api_client c;
	bool ok = api_client_init(&c, opt) && remove_all(&c, opt->ns);

	if (ok)
		terminal_printf(
			stdout,
			"speakers and webhooks were removed from %s; pools and CRDs were kept\n",
			opt->ns);
	else
		terminal_fail(c.err.msg);
	api_client_fini(&c);
	return ok ? 0 : 2;
}
