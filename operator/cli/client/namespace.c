/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the namespace of the installation, or that of MetalLB before a migration. Any tenant can
 * create a Deployment that looks like ours, so sources that only an administrator can write are
 * tried first.
 */
#include "operator/cli/client/namespace.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/client/connection.h"
#include "operator/cli/client/request.h"
#include "operator/coexist/workload.h"
#include "operator/webhook/webhook_rules.h"

/*
 * Appends to `names` each namespace that contains our operator or MetalLB's controller, and returns
 * the number of such namespaces. Searches only the namespace `scope`, or all namespaces if `scope`
 * is NULL.
 */
static size_t find_controllers(struct api_client *c, const char *scope, struct buf *names)
{
	const char *last = "";
	size_t n = 0;

	if (!api_client_list(c, &kube_deployments, scope, NULL))
		return 0;
	json_for_each (c->body, o) {
		enum workload_kind kind = workload_kind_of(o);
		const char *ns = kube_meta_str(o, "namespace");

		if ((kind != WORKLOAD_OUR_OPERATOR && kind != WORKLOAD_METALLB_CONTROLLER) ||
		    strcmp(ns, last) == 0)
			continue;
		buf_printf(names, "%s%s", n++ ? ", " : "", ns);
		last = ns; /* lists are ordered by namespace */
	}
	return n;
}

const char *webhook_namespace(json_object *configuration)
{
	json_object *first = json_item(kube_json_get(configuration, "webhooks"), 0);

	return json_str_at(kube_json_get(first, "clientConfig"), "service", "namespace");
}

static bool find_webhook(struct api_client *c, struct buf *name)
{
	const struct kube_list_options ours = {.field_selector =
						       "metadata.name=" WEBHOOK_CONFIGURATION};

	if (!api_client_list(c, &kube_validating_webhooks, NULL, &ours))
		return false;
	buf_add_str(name, webhook_namespace(json_item(c->body, 0)));
	return name->len > 0;
}

static size_t find_candidates(struct api_client *c, const struct cli_options *opt,
			      struct buf *names)
{
	size_t n = find_controllers(c, opt->ns, names);

	if (n > 0 || (!c->ok && !c->forbidden))
		return n;
	if (find_webhook(c, names))
		return 1;
	n = find_controllers(c, NULL, names);
	return c->forbidden ? find_controllers(c, connection_namespace(opt->connection), names) : n;
}

char *cli_find_namespace(const struct cli_options *opt, struct err *err)
{
	_cleanup_(buf_fini) struct buf names = {0};
	struct cli_options once = *opt;
	struct api_client c;

	once.retries = false; /* Do not wait again for an unreachable server. */
	size_t n = api_client_init(&c, &once) ? find_candidates(&c, opt, &names) : 0;

	api_client_fini(&c);
	if (n <= 1)
		return xstrdup(n ? buf_str(&names) : opt->ns);
	(void)err_set(err,
		      "found installations in several namespaces (%s); select one with "
		      "--system-namespace",
		      buf_str(&names));
	return NULL;
}
