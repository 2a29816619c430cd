/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metallb-canary: the unprivileged pod on each node that the speakers check the node against.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/log.h"
#include "metallb/sandbox.h"
#include "metallb/version.h"
#include "speaker/canary/server.h"

static void on_signal(struct ev_loop *loop, ev_signal *w, int events)
{
	(void)w;
	(void)events;
	ev_break(loop, EVBREAK_ALL);
}

static int serve(void)
{
	struct ev_loop *loop = ev_default_loop(0);
	struct canary_server *server;
	ev_signal terminate, interrupt;
	const char *node = getenv("NODE_NAME");
	int fd;

	if (!node) {
		log_error("NODE_NAME is not set", NULL);
		return 1;
	}
	if (!loop) {
		log_error("failed to create the event loop", NULL);
		return 1;
	}
	fd = canary_listen(CANARY_PORT);
	if (fd < 0) {
		log_error("failed to listen", "port", log_int(CANARY_PORT), "error", strerror(-fd),
			  NULL);
		return 1;
	}
	ev_signal_init(&terminate, on_signal, SIGTERM);
	ev_signal_init(&interrupt, on_signal, SIGINT);
	ev_signal_start(loop, &terminate);
	ev_signal_start(loop, &interrupt);
	server = canary_server_new(loop, fd, node, CANARY_TIMEOUT);
	log_info("canary started", "version", metallb_version, "port", log_int(CANARY_PORT), NULL);
	ev_run(loop, 0);
	canary_server_free(server);
	ev_loop_destroy(loop);
	return 0;
}

int main(int argc, char **argv)
{
	if (argc == 1) {
		sandbox_enter();
		return serve();
	}
	if (argc == 2 && strcmp(argv[1], "--version") == 0) {
		printf("metallb-canary %s, commit %s\n", metallb_version, metallb_commit);
		return 0;
	}
	if (argc == 2 && strcmp(argv[1], "--help") == 0) {
		printf("Sends $NODE_NAME and echoes data on TCP port %d, for the node "
		       "checks.\n\n"
		       "Usage: metallb-canary [--help | --version]\n",
		       CANARY_PORT);
		return 0;
	}
	fprintf(stderr, "unknown argument \"%s\": see --help\n", argv[argc - 1]);
	return 2;
}
