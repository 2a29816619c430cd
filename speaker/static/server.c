/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/server.h"

#include "metallb/metrics.h"
#include "metallb/serve.h"
#include "metallb/xalloc.h"
#include "speaker/status/speaker_metrics.h"

/* In the order of enum static_metric. */
static const struct {
	enum metric_type type;
	const char *name, *help, *labels[3];
} families[STATIC_METRIC_COUNT] = {
	{METRIC_GAUGE, "metallb_static_vip_owner", "The member that owns the VIP", {"ip", "node"}},
	{METRIC_COUNTER,
	 "metallb_static_vip_takeovers_total",
	 "Times that this member took the VIP over from another",
	 {"ip"}},
	{METRIC_GAUGE,
	 "metallb_static_member_state",
	 "The state of each member",
	 {"node", "state"}},
	{METRIC_GAUGE,
	 "metallb_static_api_server_state",
	 "The state of each member's API server",
	 {"node", "state"}},
	{METRIC_GAUGE, "metallb_static_problems", "Problems that /status lists", {"type"}},
};

struct static_server {
	const struct static_plan *plan;
	const struct table *problems;
	struct serve *serve;
	struct serve_route routes[4];
	struct metric *metrics[STATIC_METRIC_COUNT];
};

static void on_healthz(struct serve_request *r, void *user)
{
	(void)user;
	serve_reply_text(r, 200, "ok");
}

static void on_readyz(struct serve_request *r, void *user)
{
	const struct static_server *s = user;

	serve_reply_text(r, s->plan->ready ? 200 : 503, s->plan->ready ? "ok" : "not ready");
}

static void on_status(struct serve_request *r, void *user)
{
	const struct static_server *s = user;
	struct buf body = {0};

	static_status_format(s->plan, s->problems, &body);
	serve_reply(r, 200, "application/json", &body);
}

static void on_sample(void *user, enum static_metric metric, const char *first, const char *second,
		      unsigned value)
{
	const struct static_server *s = user;

	metric_add(s->metrics[metric], METRIC_VALUES(first, second), value);
}

static void on_metrics(struct serve_request *r, void *user)
{
	const struct static_server *s = user;
	struct buf body = {0};

	for (size_t i = 0; i < STATIC_METRIC_COUNT; i++)
		metric_clear(s->metrics[i]);
	static_samples(s->plan, s->problems, on_sample, user);
	bgp_metrics_sync(s->plan->engines.router);
	metrics_format(&body);
	serve_reply(r, 200, "text/plain; version=0.0.4; charset=utf-8", &body);
}

struct static_server *static_server_new(struct ev_loop *loop, const struct static_plan *plan,
					const struct table *problems, const char *hosts,
					struct err *err)
{
	char own[IP_STR_MAX];
	_cleanup_free_ char *addresses =
		xasprintf("%s,127.0.0.1%s%s", ip_format(&health_self(plan->health)->addr, own),
			  *hosts ? "," : "", hosts);
	struct static_server *s = xcalloc(1, sizeof(*s));
	struct serve_options options = {.name = "status",
					.addresses = addresses,
					.port = plan->cfg->port,
					.routes = s->routes,
					.n_routes = ARRAY_SIZE(s->routes),
					.max_connections = 16,
					.max_body = 1024};

	s->plan = plan;
	s->problems = problems;
	s->routes[0] = (struct serve_route){SERVE_GET, "/healthz", NULL, on_healthz, s};
	s->routes[1] = (struct serve_route){SERVE_GET, "/readyz", NULL, on_readyz, s};
	s->routes[2] = (struct serve_route){SERVE_GET, "/status", NULL, on_status, s};
	s->routes[3] = (struct serve_route){SERVE_GET, "/metrics", NULL, on_metrics, s};
	for (size_t i = 0; i < STATIC_METRIC_COUNT; i++)
		s->metrics[i] = metric_new(families[i].type, families[i].name, families[i].help,
					   families[i].labels, NULL, 0);
	int r = serve_new(loop, &options, &s->serve);

	if (r == 0)
		return s;
	err_set(err, "port: failed to listen on TCP port %u of %s: %s", options.port, addresses,
		strerror(-r));
	return static_server_free(s);
}

struct static_server *static_server_free(struct static_server *s)
{
	if (s)
		serve_free(s->serve);
	free(s);
	return NULL;
}
