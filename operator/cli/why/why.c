/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb why`: explains one Service by showing its IPs and predicted announcements next
 * to the state that the speakers report.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/client/connection.h"
#include "operator/cli/model/fetch.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/output/words.h"
#include "operator/cli/plan/text.h"
#include "operator/cli/status/status.h"
#include "operator/cli/why/explain.h"
#include "operator/cli/why/probe.h"

static void print_statuses(const char *protocol, json_object *list, const char *field)
{
	json_for_each (list, o) {
		if (!kube_json_get(o, field) ||
		    (strcmp(field, "peers") == 0 && json_count(kube_json_get(o, field)) == 0))
			continue;
		_cleanup_free_ char *names = json_join(kube_json_get(o, field));

		const char *preposition = strcmp(field, "peers") == 0 ? " to " : " on ";

		terminal_printf(stdout, "    %s: node %s reports announcing%s%s\n", protocol,
				kube_json_str(o, "node"), *names ? preposition : "", names);
		if (kube_json_get(o, "from"))
			terminal_printf(stdout, "    %s: moved from node %s at %s: %s\n", protocol,
					kube_json_str(o, "from"), kube_json_str(o, "movedAt"),
					kube_json_str(o, "why"));
	}
}

/* Prints the findings of the given severities, if there are any, between two texts. */
static void print_findings(const char *before, json_object *findings, const char *severities,
			   const char *after)
{
	struct status_style style = {
		.now = clock_wall(), .all = true, .colored = terminal_has_color()};
	_cleanup_(buf_fini) struct buf text = {0};

	buf_add_str(&text, before);
	if (!status_format_findings(findings, severities, &style, &text))
		return;
	buf_add_str(&text, after);
	terminal_write_trusted(buf_str(&text));
}

static const char *summary(enum service_state state, json_object *findings)
{
	if (state == SERVICE_STATE_PENDING)
		return "has no external IP";
	if (state == SERVICE_STATE_UNKNOWN)
		return "has an unknown state: the speakers' reports are unavailable";
	if (state == SERVICE_STATE_ALLOCATED)
		return "has a VIP that another program must announce: the speakers are disabled";
	if (state != SERVICE_STATE_ANNOUNCED)
		return checks_passed(findings) ? "is not announced yet" : "is not announced";
	if (!checks_passed(findings))
		return "is announced, but has a problem";
	if (json_find(findings, "severity", "warning"))
		return "is announced, but may have a problem";
	return checks_are_complete(findings) ? "is announced"
					     : "is announced, but was not fully checked";
}

/* Prints the announcements. Omits a protocol that the cluster does not use, unless `verbose`. */
static void print_announcements(const struct facts *f, const struct explanation *e, bool verbose)
{
	const struct prediction *p = &e->planned;
	_cleanup_free_ char *layer2 = plan_layer2_text(p);
	json_object *by = kube_json_get(e->reported, "announcedBy");

	plan_print_partial(p);
	if (*layer2)
		terminal_printf(stdout, "    layer 2: %s\n", layer2);
	plan_print_group(p);
	print_statuses("layer 2", by, "interfaces");
	if (verbose || json_count(f->results[FACT_L2ADVS].value) > 0)
		plan_print_reasons(*layer2 ? "no layer 2 on other nodes" : "no layer 2",
				   &p->layer2_reasons);
	plan_print_routes(p);
	print_statuses("bgp", by, "peers");
	if (verbose || json_count(f->results[FACT_BGPADVS].value) > 0)
		plan_print_reasons(p->n_routes == 0 ? "no bgp" : "no bgp on other nodes",
				   &p->bgp_reasons);
	plan_print_return_paths(p);
}

/* The Events are all that a user without access to the installation's namespace learns from it. */
static void print_events(json_object *events)
{
	if (json_count(events) > 0)
		terminal_write_trusted("\nRecent Events, newest first:\n");
	/* The time is the only field that the API server validates, so it must start the line. */
	json_for_each (events, e)
		terminal_printf(stdout, "    %s %s %s: %s\n",
				*kube_json_str(e, "at") ? kube_json_str(e, "at") : "(no time)",
				kube_json_str(e, "type"), kube_json_str(e, "reason"),
				kube_json_str(e, "message"));
}

static void print_explanation(const struct facts *f, const struct explanation *e)
{
	const struct prediction *p = &e->planned;
	_cleanup_free_ char *addresses = words_join(p->addresses.items, p->addresses.n);
	json_object *findings = e->findings;
	const char *pool = p->pool ?: "";

	terminal_printf(stdout, "%s %s\n", p->service->key, summary(p->service->state, findings));
	print_findings("", findings, "bad warning waiting unknown ok", "\n");
	terminal_printf(stdout, "    address: %s%s%s\n", *addresses ? addresses : "none",
			*pool ? " from pool " : "", pool);
	if (p->reason && !p->reason_is_reported)
		terminal_printf(stdout, "    pending: %s\n", p->reason);
	if (*addresses)
		print_announcements(f, e, p->service->state != SERVICE_STATE_ANNOUNCED);
	print_findings("\n", findings, "note", "");
	if (!checks_are_complete(findings))
		print_events(e->events);
	if (checks_passed(findings) && !f->results[FACT_PROBE].value)
		terminal_write_trusted("\nThe network and the pods were not tested. Add --probe to "
				       "connect from here.\n");
}

/* Prints the report about a Service that we manage, and returns the exit status. */
static int explain(struct cluster *cl, const struct cluster_service *service, enum output output)
{
	_cleanup_(explanation_fini) struct explanation e = {0};

	explanation_init(&e, cl, service);
	if (output == OUTPUT_TEXT) {
		print_explanation(cl->f, &e);
	} else {
		_cleanup_(json_putp) json_object *report = explanation_json(&e);

		cli_print(report, output);
	}
	return checks_exit(e.findings);
}

/* Returns the Service that facts_load_service() was asked for. */
static json_object *requested_service(const struct facts *f)
{
	json_object *services = f->results[FACT_SERVICES].value;

	return json_item(services, json_count(services) - 1);
}

/* Returns why this installation does not manage the Service. The caller frees the text. */
static char *unmanaged_reason(const struct cluster *cl, const char *key)
{
	const char *class = cl->settings.lb_class;
	const char *type = json_str_at(requested_service(cl->f), "spec", "type");

	if (strcmp(type, "LoadBalancer") != 0)
		return xasprintf(
			"%s is of type %s: only Services of type LoadBalancer get an external IP",
			key, type);
	return xasprintf("%s is ignored: this installation manages only Services %s%s", key,
			 *class ? "with loadBalancerClass " : "without a loadBalancerClass", class);
}

/* Prints the report about an unmanaged Service, and returns the exit status. */
static int explain_unmanaged(struct cluster *cl, const char *key, enum output output)
{
	json_object *service = requested_service(cl->f), *findings = checks_run(cl, key);
	_cleanup_free_ char *reason = unmanaged_reason(cl, key);
	_cleanup_(json_putp) json_object *report =
		json_new("{'namespace':%s, 'name':%s, 'ignored':true, 'reason':%s, 'findings':%p}",
			 kube_meta_str(service, "namespace"), kube_meta_str(service, "name"),
			 reason, findings);

	if (output == OUTPUT_TEXT) {
		terminal_printf(stdout, "%s\n", reason);
		print_findings("", findings, "bad", "");
	} else {
		cli_print(report, output);
	}
	return 1;
}

/* Builds the model. If the installation's class cannot be read, assumes that of the Service. */
static struct cluster *build_model(const struct cli_options *opt, const struct facts *f)
{
	struct cli_options assumed = *opt;
	struct docs docs;

	docs_init(&docs, f);
	if (!cluster_settings_read(f, &docs, opt).lb_class_is_known)
		assumed.lb_class = json_str_at(requested_service(f), "spec", "loadBalancerClass");
	return cluster_build(f, &docs, &assumed);
}

/* Returns "namespace/name" for the operand, which the caller frees. */
static char *service_key(const struct cli_options *opt)
{
	if (strchr(opt->paths[0], '/'))
		return xstrdup(opt->paths[0]);
	return kube_key(opt->namespace_flag ? opt->namespace_flag
					    : connection_namespace(opt->connection),
			opt->paths[0]);
}

int cli_why(const struct cli_options *opt)
{
	_cleanup_(facts_fini) struct facts facts = {0};
	struct err err;
	_cleanup_free_ char *key = service_key(opt);

	if (!facts_load_service(opt, key, &facts, &err))
		return terminal_fail(err.msg);
	struct cluster *cl = build_model(opt, &facts);
	const struct cluster_service *service = table_find(&cl->by_key, key);

	if (opt->probe && service)
		facts.results[FACT_PROBE].value = probe_service(cl, service);
	int rc = service ? explain(cl, service, opt->output)
			 : explain_unmanaged(cl, key, opt->output);

	cluster_free(cl);
	return rc;
}
