/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/print_status.h"

#include <ev.h>
#include <stdio.h>

#include "metallb/http.h"
#include "metallb/xalloc.h"

struct fetch {
	struct ev_loop *loop;
	bool ok;
	struct err err;
};

static void on_done(void *user, const struct http_result *end)
{
	struct fetch *a = user;

	if (end->error)
		a->ok = err_set(&a->err, "%s", end->error);
	else if (end->status != 200)
		a->ok = err_set(&a->err, "status %d", end->status);
	else
		a->ok = (fwrite(end->body, 1, end->body_len, stdout) == end->body_len &&
			 fflush(stdout) == 0) ||
			err_set(&a->err, "failed to write to stdout");
	ev_break(a->loop, EVBREAK_ALL);
}

bool print_status(int health_port, struct err *err)
{
	struct fetch a = {.loop = ev_default_loop(0)};
	_cleanup_free_ char *url = xasprintf("http://127.0.0.1:%d/status", health_port);
	struct http *http = http_new(a.loop, &(struct http_options){0}, err);

	if (!http)
		return false;
	http_start(http, &(struct http_request){.method = "GET",
						.url = url,
						.total_timeout = 10 * USEC_PER_SEC,
						.on_done = on_done,
						.user = &a});
	ev_run(a.loop, 0);
	http_free(http);
	return a.ok || err_set(err, "%s: %s", url, a.err.msg);
}
