/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb dashboard`: serves a live status page on the loopback interface.
 *
 * The page receives the full status (status/status.h) as JSON, followed by deltas. A delta contains
 * each changed top-level member in full, except that "services" lists only changed Services and
 * "deleted" names the removed ones. A removed member is null. The status has these further members:
 *
 *   server   the URL of the API server
 *   problem  why the status is not current, or null
 *   unread   {label of a fact (model/facts.h): the read error}
 *   ageMs    the time since the status was last known to be current, or null if it never was
 *
 * Every update sends a delta, even an empty one, so the page can detect that this command stalls.
 */
#include <ev.h>
#include <stdio.h>
#include <string.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/dashboard/access.h"
#include "operator/cli/model/watch.h"
#include "operator/cli/output/escape.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/status/status.h"
#include "operator/cli/why/explain.h"
#include "operator/install/manifests/embed.h"

struct dashboard {
	struct fact_watch *fact_watch;
	struct serve *server;
	char token[DASHBOARD_TOKEN_LEN + 1];
	json_object *last_sent; /* the status last sent to browsers; initially NULL */
	usec_t lease_read_at;   /* API server time of the last poll of the Lease */
	usec_t current_at;      /* local wall-clock time at which that reply was seen, or 0 */
};

/* ---- computing status changes ---- */

static char *service_key(json_object *service)
{
	return kube_key(kube_json_str(service, "namespace"), kube_json_str(service, "name"));
}

static void compare_services(json_object *before, json_object *after, json_object *out)
{
	json_object *changed = json_new("[]"), *deleted = json_new("[]");
	struct table old = {0};

	json_for_each (before, service) {
		_cleanup_free_ char *key = service_key(service);

		table_set(&old, key, service);
	}
	json_for_each (after, service) {
		_cleanup_free_ char *key = service_key(service);

		if (!json_object_equal(table_del(&old, key), service))
			json_append(changed, "%p", json_object_get(service));
	}
	table_for_each (&old, e)
		json_append(deleted, "%s", e->key);
	table_fini(&old);
	json_set(out, "{'services':%p, 'deleted':%p}", changed, deleted);
}

/* Returns the parts of the status `after` that differ from `before`. */
static json_object *compute_delta(json_object *before, json_object *after)
{
	json_object *out = json_new("{}");

	json_object_object_foreach(after, key, value)
	{
		json_object *old = kube_json_get(before, key);

		if (json_object_equal(old, value))
			continue;
		if (strcmp(key, "services") == 0)
			compare_services(old, value, out);
		else
			json_set(out, "{%s:%p}", key, json_object_get(value));
	}
	json_object_object_foreach(before, old_key, old_value)
	{
		if (old_value && !kube_json_get(after, old_key))
			json_set(out, "{%s:%p}", old_key, NULL);
	}
	return out;
}

/* ---- serving the page ---- */

/* Appends `o` as JSON, with its strings escaped for display. Returns the contents of `out`. */
static const char *to_json(json_object *o, struct buf *out)
{
	_cleanup_(json_putp) json_object *safe = escape_values(o);

	buf_add_str(out, json_object_to_json_string_ext(safe, JSON_C_TO_STRING_PLAIN));
	return buf_str(out);
}

static json_object *unread_json(const struct facts *f)
{
	json_object *out = json_new("{}");

	for (enum fact fact = 0; fact < FACT_COUNT; fact++)
		json_set(out, "{%s?:%s}", fact_sources[fact].label, f->results[fact].error);
	return out;
}

static json_object *build_status(struct dashboard *d)
{
	const char *problem = fact_watch_error(d->fact_watch);
	const struct facts *f = fact_watch_facts(d->fact_watch);
	usec_t now = clock_wall(), read_at = f->results[FACT_LEASE].read_at;

	/*
	 * A quiet watch proves nothing, so only a reply to a poll renews the status. The wall clock
	 * also advances while the machine is suspended.
	 */
	if (!problem && read_at != d->lease_read_at) {
		d->lease_read_at = read_at;
		d->current_at = now;
	}
	_cleanup_(json_putp) json_object *none = json_new("[]");
	json_object *out = status_build(f, kube_json_get(d->last_sent, "moves") ?: none);

	json_set(out, "{'server':%s, 'problem':%s, 'unread':%p, 'ageMs':%p}",
		 fact_watch_server(d->fact_watch), problem, unread_json(f),
		 d->current_at ? json_new("%jd", (now - d->current_at) / USEC_PER_MSEC) : NULL);
	return out;
}

static void on_change(void *user)
{
	struct dashboard *d = user;
	json_object *now = build_status(d);
	json_object *delta = d->last_sent ? compute_delta(d->last_sent, now) : json_object_get(now);
	_cleanup_(buf_fini) struct buf text = {0};

	serve_broadcast(d->server, to_json(delta, &text));
	json_object_put(delta);
	json_object_put(d->last_sent);
	d->last_sent = now;
}

static const char *content_type(const char *file)
{
	const char *dot = strrchr(file, '.');

	if (strcmp(dot, ".css") == 0)
		return "text/css; charset=utf-8";
	if (strcmp(dot, ".js") == 0)
		return "text/javascript; charset=utf-8";
	return "text/html; charset=utf-8";
}

static void reply_why(struct dashboard *d, struct serve_request *r)
{
	_cleanup_free_ char *service = serve_request_header(r, SERVE_QUERY);
	struct cluster *cl = cluster_new(fact_watch_facts(d->fact_watch));
	json_object *o = explain_service(cl, service);
	struct buf body = {0};

	to_json(o, &body);
	serve_reply(r, 200, "application/json", &body);
	json_object_put(o);
	cluster_free(cl);
}

static void on_request(struct serve_request *r, void *user)
{
	struct dashboard *d = user;
	const char *path = dashboard_authorize(r, d->token);
	struct buf body = {0};

	if (!path)
		return;
	if (strcmp(path, "events") == 0) {
		serve_reply_stream(r, d->last_sent ? to_json(d->last_sent, &body) : "{}");
		buf_fini(&body);
		return;
	}
	if (strcmp(path, "why") == 0) {
		reply_why(d, r);
		return;
	}
	for (size_t i = 0; i < embedded_page_n; i++) {
		const struct embedded_file *f = &embedded_page[i];

		if (strcmp(*path ? path : "page.html", f->name) != 0)
			continue;
		buf_add(&body, f->text, f->len);
		serve_reply(r, 200, content_type(f->name), &body);
		return;
	}
	serve_reply_text(r, 404, "not found\n");
}

int cli_dashboard(const struct cli_options *opt)
{
	struct dashboard d = {0};
	struct serve_route route = {.method = SERVE_GET, .handle = on_request, .user = &d};
	struct ev_loop *loop = ev_default_loop(0);
	struct err err;
	int rc = 0;

	dashboard_generate_token(d.token);
	d.server = dashboard_listen(loop, opt->port, &route, &err);
	d.fact_watch = d.server ? fact_watch_new(opt, on_change, &d, &err) : NULL;
	if (d.fact_watch) {
		terminal_printf(stdout, "http://127.0.0.1:%u/%s/\n", serve_port(d.server), d.token);
		terminal_printf(
			stdout,
			"Open this URL in a browser on this machine. Press Ctrl-C to stop.\n");
		fflush(stdout);
		ev_run(loop, 0);
	} else {
		rc = terminal_fail(err.msg);
	}
	fact_watch_free(d.fact_watch);
	serve_free(d.server);
	json_object_put(d.last_sent);
	return rc;
}
