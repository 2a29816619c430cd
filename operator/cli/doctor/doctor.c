/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb doctor`: diagnoses problems in a cluster and suggests fixes.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/kube_client.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/client/request.h"
#include "operator/cli/command/cli.h"
#include "operator/cli/model/fetch.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/status/status.h"
#include "operator/coexist/kube_proxy.h"

static void print_remedy(const char *label, const char *text)
{
	terminal_printf_verbatim(stdout, "%25s", "");
	terminal_printf(stdout, "%s: %s\n", label, text);
}

static void print_finding(json_object *f, bool colored)
{
	const char *fix = kube_json_str(f, "fix"), *command = kube_json_str(f, "command");
	_cleanup_(buf_fini) struct buf tag = {0};

	status_format_tag(f, colored, &tag);
	terminal_write_trusted(buf_str(&tag));
	terminal_printf_verbatim(stdout, " %-17s  ", kube_json_str(f, "check"));
	terminal_printf(stdout, "%s\n", kube_json_str(f, "message"));
	if (*fix)
		print_remedy("Fix", fix);
	if (*command && strcmp(command, fix) != 0)
		print_remedy("Run", command);
}

static void print_findings(json_object *findings, bool has_only_metallb)
{
	bool needs_heading = has_only_metallb;

	json_for_each (findings, finding) {
		if (needs_heading && json_is(finding, "check", "migration")) {
			terminal_write_trusted("\nOnly for a full migration, not for the "
					       "speaker-only installation:\n");
			needs_heading = false;
		}
		print_finding(finding, terminal_has_color());
	}
}

/*
 * Returns the exit status for the findings. In a speaker-only installation, findings of the
 * migration check do not count: the installation can be healthy even though a full migration needs
 * preparation.
 */
static int exit_status(const struct cluster *cluster, json_object *findings)
{
	_cleanup_(json_putp) json_object *relevant = json_new("[]");

	json_for_each (findings, finding)
		if (!cluster->settings.speaker_only || !json_is(finding, "check", "migration"))
			json_append(relevant, "%p", json_object_get(finding));
	return checks_exit(relevant);
}

static int run_checks(const struct cli_options *opt)
{
	_cleanup_(facts_fini) struct facts facts = {0};
	struct err err;

	if (!facts_load(opt, FACTS_STATUS | FACTS_PLAN | FACTS_CLOCKS | FACTS_DOCTOR, &facts, &err))
		return terminal_fail(err.msg);
	struct cluster *cluster = cluster_new(&facts);
	json_object *findings = checks_run(cluster, NULL);
	int rc = exit_status(cluster, findings);

	if (opt->output != OUTPUT_TEXT)
		cli_print(findings, opt->output);
	else
		print_findings(findings, facts_have_only_metallb(&facts));
	json_object_put(findings);
	cluster_free(cluster);
	return rc;
}

/* ---- --fix ---- */

static int fix_strict_arp(struct api_client *c)
{
	_cleanup_(buf_fini) struct buf mode = {0}, text = {0}, patch = {0};
	_cleanup_(fix_fini) struct fix restart = {0};
	const char *key;

	if (!api_client_get(c, &kube_configmaps, KUBE_PROXY_NS, KUBE_PROXY_CONFIG))
		return terminal_fail(c->err.msg);
	fix_suggest(&restart, c->kubectl_flags, KUBE_PROXY_RESTART);
	if (kube_proxy_check(c->body, &mode) == KUBE_PROXY_OK) {
		terminal_printf(stdout, "nothing to do in the ConfigMap: it has strictARP or does "
					"not select IPVS mode\n");
		terminal_printf(stdout,
				"If kube-proxy started before the last edit, restart it:\n");
		terminal_printf(stdout, "  %s\n", buf_str(&restart.command));
		return 0;
	}
	if (!kube_proxy_set_strict_arp(c->body, &key, &text, &c->err))
		return terminal_fail(c->err.msg);
	/* The resourceVersion prevents overwriting a concurrent update. */
	json_write(&patch, "{'data':{%s:%s}, 'metadata':{'resourceVersion':%s}}", key,
		   buf_str(&text), kube_meta_str(c->body, "resourceVersion"));
	if (!api_client_patch(c, &kube_configmaps, KUBE_PROXY_NS, KUBE_PROXY_CONFIG,
			      buf_str(&patch)) ||
	    !c->body)
		return terminal_fail(c->err.msg);
	terminal_printf(stdout, "strictARP is set. Restart kube-proxy to apply it:\n");
	terminal_printf(stdout, "  %s\n", buf_str(&restart.command));
	return 0;
}

int cli_doctor(const struct cli_options *opt)
{
	_cleanup_(api_client_fini) struct api_client c = {0};

	if (!opt->fix)
		return run_checks(opt);
	if (!api_client_init(&c, opt))
		return terminal_fail(c.err.msg);
	if (strcmp(opt->fix, "strict-arp") == 0)
		return fix_strict_arp(&c);
	terminal_printf(stderr, "kubectl-metallb: unknown fix: %s (supported: strict-arp)\n",
			opt->fix);
	return 2;
}
