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
	struct fetch *fetch = user;

	if (end->error)
		fetch->ok = err_set(&fetch->err, "%s", end->error);
	else if (end->status != 200)
		fetch->ok = err_set(&fetch->err, "status %d", end->status);
	else
		fetch->ok = (fwrite(end->body, 1, end->body_len, stdout) == end->body_len &&
			     fflush(stdout) == 0) ||
			    err_set(&fetch->err, "failed to write to stdout");
	ev_break(fetch->loop, EVBREAK_ALL);
}

bool print_status(int health_port, struct err *err)
{
	struct fetch fetch = {.loop = ev_default_loop(0)};
	_cleanup_free_ char *url = xasprintf("http://127.0.0.1:%d/status", health_port);
	struct http *http = http_new(fetch.loop, &(struct http_options){0}, err);

	if (!http)
		return false;
	http_start(http, &(struct http_request){.method = "GET",
						.url = url,
						.total_timeout = 10 * USEC_PER_SEC,
						.on_done = on_done,
						.user = &fetch});
	ev_run(fetch.loop, 0);
	http_free(http);
	return fetch.ok || err_set(err, "%s: %s", url, fetch.err.msg);
}
