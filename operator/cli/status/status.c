/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb status`: prints an overview of the cluster for triage, once or continuously.
 */
#include "operator/cli/status/status.h"

#include <ev.h>
#include <json-c/json.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/model/fetch.h"
#include "operator/cli/model/watch.h"
#include "operator/cli/output/escape.h"
#include "operator/cli/output/terminal.h"

static struct status_style style_of(const struct cli_options *opt, const struct facts *facts)
{
	return (struct status_style){
		.now = facts->now,
		.all = opt->all,
		.colored = terminal_has_color(),
	};
}

static int show(const struct cli_options *opt, const struct facts *facts)
{
	struct status_style style = style_of(opt, facts);
	json_object *status = status_build(facts, NULL);
	_cleanup_(buf_fini) struct buf text = {0};
	int rc = checks_exit(kube_json_get(status, "findings"));

	if (opt->output == OUTPUT_TEXT) {
		status_format(status, &style, &text);
		terminal_write_trusted(buf_str(&text));
	} else {
		cli_print(status, opt->output);
	}
	json_object_put(status);
	return rc;
}

/* ---- status -w ---- */

struct screen {
	const struct cli_options *opt;
	struct fact_watch *fact_watch;
	struct buf last_output;
};

/* On a terminal, overwrites the previous output in place to avoid flicker. */
static void screen_draw(const struct buf *text)
{
	if (!isatty(STDOUT_FILENO)) {
		terminal_write_trusted(buf_str(text));
		terminal_printf(stdout, "\n");
		fflush(stdout);
		return;
	}
	terminal_write_trusted("\033[H");
	for (const char *line = buf_str(text); *line;) {
		size_t len = strcspn(line, "\n");
		_cleanup_free_ char *cleared = xasprintf("%.*s\033[K\n", (int)len, line);

		terminal_write_trusted(cleared);
		line += len;
		if (*line == '\n')
			line++;
	}
	terminal_write_trusted("\033[J");
	fflush(stdout);
}

static void screen_update(void *user)
{
	struct screen *s = user;
	const struct facts *facts = fact_watch_facts(s->fact_watch);
	const char *problem = fact_watch_error(s->fact_watch);
	struct status_style style = style_of(s->opt, facts);
	json_object *status = status_build(facts, NULL);
	struct buf text = {0};

	if (s->opt->output != OUTPUT_TEXT) { /* one JSON document per line */
		const char *json = json_object_to_json_string_ext(status, JSON_C_TO_STRING_PLAIN);

		if (s->opt->output == OUTPUT_YAML) /* JSON is valid YAML. */
			buf_add_str(&text, "--- ");
		escape_text(json, strlen(json), &text);
	} else {
		if (problem) {
			buf_add_str(&text, "NOT UP TO DATE: ");
			escape_prose(problem, strlen(problem), &text);
			buf_add_str(&text, "\n\n");
		}
		if (!isatty(STDOUT_FILENO))
			style.now = 0; /* omit ages, which would cause constant reprinting */
		status_format(status, &style, &text);
	}
	json_object_put(status);
	if (strcmp(buf_str(&text), buf_str(&s->last_output)) != 0)
		screen_draw(&text);
	buf_fini(&s->last_output);
	s->last_output = text;
}

static int watch(const struct cli_options *opt)
{
	struct screen s = {.opt = opt};
	struct err err;

	s.fact_watch = fact_watch_new(opt, screen_update, &s, &err);
	if (!s.fact_watch)
		return terminal_fail(err.msg);
	if (isatty(STDOUT_FILENO))
		terminal_write_trusted("\033[2J");
	ev_run(ev_default_loop(0), 0);
	fact_watch_free(s.fact_watch);
	buf_fini(&s.last_output);
	return 0;
}

int cli_status(const struct cli_options *opt)
{
	if (opt->watch)
		return watch(opt);
	/*
	 * `facts` is deliberately not freed: freeing a large cluster's objects is slow, and the
	 * process is about to exit.
	 */
	static struct facts facts;
	struct err err;
	int rc = 2;

	if (facts_load(opt, FACTS_STATUS | FACTS_ALLOW_STALE, &facts, &err)) {
		rc = show(opt, &facts);
	} else {
		terminal_fail(err.msg);
		terminal_printf(stderr,
				"Fix: check that the API server is running and that any proxy "
				"(HTTPS_PROXY) can reach it, or select another cluster with "
				"--kubeconfig or --context\n");
	}
	return rc;
}
