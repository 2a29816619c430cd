/*
 * Finds the namespace of the installation, or that of MetalLB before a migration. Any tenant can
 * create a Deployment that looks like ours, so sources that only an administrator can write are
 * tried first.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/client/credentials.h"
#include "operator/cli/client/request.h"
#include "operator/coexist/rival.h"
#include "operator/webhook/webhook_rules.h"

/* Appends the namespaces within `scope` (NULL: all) that have a controller. Returns their number.
 */
static size_t find_controllers(struct calls *c, const char *scope, struct buf *names)
{
	const char *image, *last = "";
	json_object *o;
	size_t n = 0;

	if (!calls_list(c, &kube_deployments, scope, NULL))
		return 0;
	for (size_t i = 0; (o = doctor_item(c->body, i)); i++) {
		enum rival_kind kind = rival_of(o, &image);
		const char *ns = kube_meta_str(o, "namespace");

		if ((kind != RIVAL_OUR_OPERATOR && kind != RIVAL_METALLB_CONTROLLER) ||
		    strcmp(ns, last) == 0)
			continue;
		buf_printf(names, "%s%s", n++ ? ", " : "", ns);
		last = ns; /* lists are ordered by namespace */
	}
	return n;
}

static bool find_webhook(struct calls *c, struct buf *name)
{
	const struct kube_list_options ours = {.field_selector =
						       "metadata.name=" WEBHOOK_CONFIGURATION};

	if (!calls_list(c, &kube_validating_webhooks, NULL, &ours))
		return false;
	json_object *hooks = kube_json_get(doctor_item(c->body, 0), "webhooks");

	if (doctor_count(hooks) > 0)
		buf_add_str(name, doctor_text(kube_json_get(doctor_item(hooks, 0), "clientConfig"),
					      "service", "namespace"));
	return name->len > 0;
}

static size_t find_candidates(struct calls *c, const struct cli_options *opt, struct buf *names)
{
	size_t n = find_controllers(c, opt->ns, names);

	if (n > 0 || (!c->ok && !c->forbidden))
		return n;
	if (find_webhook(c, names))
		return 1;
	n = find_controllers(c, NULL, names);
	_cleanup_free_ char *context_ns = c->forbidden ? cli_context_namespace(opt, &c->err) : NULL;

	return context_ns ? find_controllers(c, context_ns, names) : n;
}

char *cli_locate(const struct cli_options *opt, struct err *err)
{
	_cleanup_(buf_fini) struct buf names = {0};
	struct calls c;
	size_t n = calls_begin(&c, opt) ? find_candidates(&c, opt, &names) : 0;

	calls_end(&c);
	if (n <= 1)
		return xstrdup(n ? buf_str(&names) : opt->ns);
	(void)err_set(err,
		      "found installations in several namespaces (%s); select one with "
		      "--system-namespace",
		      buf_str(&names));
	return NULL;
}
