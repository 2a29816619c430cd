/*
 * `kubectl metallb dashboard`: serves a live status page on the loopback interface.
 *
 * The page receives the full status (status/status.h) as JSON, followed by deltas. A delta contains
 * each changed top-level member in full, except that "services" lists only changed Services and
 * "deleted" names the removed ones.
 */
#include <ev.h>
#include <stdio.h>
#include <string.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/dashboard/access.h"
#include "operator/cli/model/watch.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/status/history.h"
#include "operator/cli/status/status.h"
#include "operator/cli/why/explain.h"
#include "operator/install/manifests/embed.h"

struct dashboard {
	const struct cli_options *opt;
	struct watched *watched;
	struct serve *server;
	char token[DASHBOARD_TOKEN_LEN + 1];
	struct moves *moves;
	json_object *shown; /* the last status sent; NULL before the first */
};

/* ---- deltas ---- */

static char *service_key(json_object *service)
{
	return kube_key(kube_json_str(service, "namespace"), kube_json_str(service, "name"));
}

static void index_services(json_object *list, struct table *out)
{
	table_init(out);
	json_for_each (list, service) {
		_cleanup_free_ char *key = service_key(service);

		table_set(out, key, service);
	}
}

static void compare_services(json_object *before, json_object *after, json_object *out)
{
	json_object *changed = json_object_new_array(), *gone = json_object_new_array();
	struct table old;

	index_services(before, &old);
	json_for_each (after, service) {
		_cleanup_free_ char *key = service_key(service);

		if (!json_object_equal(table_del(&old, key), service))
			json_object_array_add(changed, json_object_get(service));
	}
	table_for_each (&old, e)
		json_append_str(gone, e->key);
	table_fini(&old);
	json_object_object_add(out, "services", changed);
	json_object_object_add(out, "deleted", gone);
}

/* Returns the delta, or NULL if nothing changed. */
static json_object *changes(json_object *before, json_object *after)
{
	json_object *out = json_object_new_object();

	json_object_object_foreach(after, key, value)
	{
		json_object *old = kube_json_get(before, key);

		if (json_object_equal(old, value))
			continue;
		if (strcmp(key, "services") == 0)
			compare_services(old, value, out);
		else
			json_object_object_add(out, key, json_object_get(value));
	}
	if (json_object_object_length(out) > 0)
		return out;
	json_object_put(out);
	return NULL;
}

/* ---- the page ---- */

static const char *plain(json_object *o)
{
	return json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN);
}

static json_object *model(struct dashboard *d)
{
	const char *problem = watched_problem(d->watched);
	json_object *out = status_model(watched_facts(d->watched), d->moves);

	json_set_str(out, "server", watched_server(d->watched));
	json_object_object_add(out, "problem", problem ? json_object_new_string(problem) : NULL);
	return out;
}

static void on_change(void *user)
{
	struct dashboard *d = user;
	json_object *now = model(d);
	json_object *news = d->shown ? changes(d->shown, now) : json_object_get(now);

	if (news)
		serve_broadcast(d->server, plain(news));
	json_object_put(news);
	json_object_put(d->shown);
	d->shown = now;
}

static const char *type_of(const char *file)
{
	const char *dot = strrchr(file, '.');

	return strcmp(dot, ".css") == 0  ? "text/css; charset=utf-8"
	       : strcmp(dot, ".js") == 0 ? "text/javascript; charset=utf-8"
					 : "text/html; charset=utf-8";
}

static void reply_explained(struct dashboard *d, struct serve_request *r)
{
	_cleanup_free_ char *service = serve_request_header(r, SERVE_QUERY);
	json_object *o = strchr(service, '/')
				 ? explain_service(d->opt, watched_facts(d->watched), service)
				 : NULL;
	struct buf body = {0};

	buf_add_str(&body, o ? plain(o) : "null");
	serve_reply(r, 200, "application/json", &body);
	json_object_put(o);
}

static void on_request(struct serve_request *r, void *user)
{
	struct dashboard *d = user;
	const char *path = dashboard_authorize(r, d->token);
	struct buf body = {0};

	if (!path)
		return;
	if (strcmp(path, "events") == 0) {
		serve_reply_stream(r, d->shown ? plain(d->shown) : "{}");
		return;
	}
	if (strcmp(path, "why") == 0) {
		reply_explained(d, r);
		return;
	}
	for (size_t i = 0; i < embedded_page_n; i++) {
		const struct embedded *f = &embedded_page[i];

		if (strcmp(*path ? path : "page.html", f->name) != 0)
			continue;
		buf_add(&body, f->text, f->len);
		serve_reply(r, 200, type_of(f->name), &body);
		return;
	}
	serve_reply_text(r, 404, "not found\n");
}

int cli_dashboard(const struct cli_options *opt)
{
	struct dashboard d = {.opt = opt, .moves = moves_new()};
	struct serve_route route = {.method = SERVE_GET, .handle = on_request, .user = &d};
	struct ev_loop *loop = ev_default_loop(0);
	struct err err;
	int rc = 0;

	dashboard_generate_token(d.token);
	d.server = dashboard_listen(loop, opt->port, &route, &err);
	d.watched = d.server ? watched_new(opt, on_change, &d, &err) : NULL;
	if (d.watched) {
		terminal_printf(stdout, "http://127.0.0.1:%u/%s/\n", serve_port(d.server), d.token);
		terminal_printf(
			stdout,
			"Open this URL in a browser on this machine. Press Ctrl-C to stop.\n");
		fflush(stdout);
		ev_run(loop, 0);
	} else {
		rc = terminal_fail(err.msg);
	}
	watched_free(d.watched);
	serve_free(d.server);
	moves_free(d.moves);
	json_object_put(d.shown);
	return rc;
}
