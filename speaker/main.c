/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's entry point: parses flags, starts the components, and runs the event loop.
 */
#include <ev.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "metallb/http.h"
#include "metallb/kube_client.h"
#include "metallb/kube_config.h"
#include "metallb/log.h"
#include "metallb/sandbox.h"
#include "metallb/table.h"
#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "speaker/helper/client.h"
#include "speaker/net/exclude.h"
#include "speaker/options/options.h"
#include "speaker/ports.h"
#include "speaker/servers.h"
#include "speaker/speaker.h"
#include "speaker/static/static.h"
#include "speaker/status/print_status.h"

#define PORTS_WAIT (5 * USEC_PER_SEC) /* shorter than the liveness probe's initial delay */

struct process {
	struct ev_loop *loop;
	struct speaker_options opt;
	struct kube_config *kube_config;
	struct kube_client *client;
	struct exclude *exclude;
	struct speaker *speaker;
	struct servers *servers;
	ev_signal term, interrupt;
	ev_timer ports_poll, shutdown_poll;
	usec_t ports_deadline;
	bool stopping; /* a signal has arrived */
};

static bool client_start(struct process *p, struct err *err)
{
	struct kube_config_options options = {.kubeconfig = p->opt.kubeconfig,
					      .context = p->opt.context};

	p->kube_config = kube_config_load(&options, err);
	if (!p->kube_config)
		return false;
	if (!p->opt.ns[0])
		p->opt.ns = p->kube_config->ns;
	p->client = kube_client_new(p->loop, p->kube_config, "speaker", err);
	if (p->client)
		http_fail_fast(kube_client_http(p->client));
	return p->client != NULL;
}

static bool components_start(struct process *p, struct err *err)
{
	p->exclude = exclude_load(p->opt.exclude_file, err);
	return p->exclude && client_start(p, err) &&
	       speaker_new(p->loop, p->client, &p->opt, p->exclude, &p->speaker, err) &&
	       servers_new(p->loop, p->client, &p->opt, p->speaker, &p->servers, err);
}

static void components_stop(struct process *p)
{
	servers_free(p->servers);
	speaker_free(p->speaker);
	kube_client_free(p->client);
	kube_config_free(p->kube_config);
	exclude_free(p->exclude);
}

static void on_ports_poll(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct process *p = w->data;

	(void)revents;
	if (!ports_find_in_use(&p->opt) || clock_now() >= p->ports_deadline)
		ev_break(loop, EVBREAK_ALL);
}

/* Runs the loop until the host ports are free, PORTS_WAIT has passed, or a signal arrives. */
static void wait_for_ports(struct process *p)
{
	long port = ports_find_in_use(&p->opt);

	if (!port)
		return;
	log_info("waiting for a port that is in use", "port", log_int(port), NULL);
	p->ports_deadline = clock_now() + PORTS_WAIT;
	ev_timer_init(&p->ports_poll, on_ports_poll, .02, .02);
	p->ports_poll.data = p;
	ev_timer_start(p->loop, &p->ports_poll);
	ev_run(p->loop, 0);
	ev_timer_stop(p->loop, &p->ports_poll);
}

/* Exits when the handover to peers completes or times out. */
static void on_shutdown_poll(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct process *p = w->data;

	(void)revents;
	if (speaker_can_exit(p->speaker))
		ev_break(loop, EVBREAK_ALL);
}

static void on_signal(struct ev_loop *loop, ev_signal *w, int revents)
{
	struct process *p = w->data;

	(void)revents;
	log_info("stopping", "op", "shutdown", "signal", strsignal(w->signum), NULL);
	/* A second signal exits immediately. Before the start, there is nothing to hand over. */
	bool immediately = p->stopping || !p->speaker;

	p->stopping = true;
	if (immediately) {
		ev_break(loop, EVBREAK_ALL);
		return;
	}
	speaker_shutdown(p->speaker);
	ev_timer_start(loop, &p->shutdown_poll);
}

static const char *env_get(const char *name)
{
	return getenv(name);
}

/* Starts the helpers while this process still has the capabilities that they inherit. */
static bool helpers_start(const struct speaker_options *o, struct err *err)
{
	if (*o->static_config)
		return helper_start(HELPER_ROLE_STATIC, o->log_level_text, o->log_format, err);
	if (!helper_start(HELPER_ROLE_SOCKETS, o->log_level_text, o->log_format, err))
		return false;
	if (!o->data_plane && !o->default_bypass)
		return true;
	return helper_start(o->data_plane ? HELPER_ROLE_DATA_PLANE : HELPER_ROLE_BYPASS,
			    o->log_level_text, o->log_format, err);
}

static bool process_prepare(const struct speaker_options *o, struct err *err)
{
	uint64_t seed[2];

	log_set_level(o->log_level);
	log_set_text(strcmp(o->log_format, "text") == 0);
	if (!helpers_start(o, err))
		return false;
	sandbox_enter();
	log_writer_start();
	random_system.fill(random_system.user, seed, sizeof(seed));
	table_seed(seed[0], seed[1]);
	signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < o->n_unknown; i++)
		log_error("ignoring unknown flag", "flag", o->unknown[i], NULL);
	if (o->pprof_address[0])
		log_warn("--pprof-bind-address has no effect: there is no profiler", NULL);
	return true;
}

static void print_help(void)
{
	_cleanup_(buf_fini) struct buf text = {0};

	speaker_options_help(&text);
	fputs(buf_str(&text), stdout);
}

int main(int argc, char **argv)
{
	struct process p = {0};
	struct err err = {0};

	if (!speaker_options_parse(&p.opt, argc, argv, env_get, &err)) {
		fprintf(stderr, "speaker: %s\n", err.msg);
		return 1;
	}
	if (p.opt.help) {
		print_help();
		return 0;
	}
	if (p.opt.print_status) {
		if (print_status(p.opt.health_port, &err))
			return 0;
		fprintf(stderr, "speaker: %s\n", err.msg);
		return 1;
	}
	if (p.opt.version) {
		printf("speaker %s, commit %s\n", metallb_version, metallb_commit);
		return 0;
	}
	if (!process_prepare(&p.opt, &err)) {
		log_error("failed to start", "error", err.msg, NULL);
		return 1;
	}
	log_info("speaker starting", "version", metallb_version, "commit", metallb_commit, "node",
		 p.opt.node_name, NULL);
	if (*p.opt.static_config)
		return static_main(p.opt.static_config, p.opt.node_name, p.opt.host);
	p.loop = ev_default_loop(EVFLAG_AUTO);
	ev_timer_init(&p.shutdown_poll, on_shutdown_poll, .02, .02);
	ev_signal_init(&p.term, on_signal, SIGTERM);
	ev_signal_init(&p.interrupt, on_signal, SIGINT);
	p.term.data = p.interrupt.data = p.shutdown_poll.data = &p;
	ev_signal_start(p.loop, &p.term);
	ev_signal_start(p.loop, &p.interrupt);
	helper_watch(p.loop);
	wait_for_ports(&p);
	ev_now_update(p.loop);
	bool ok = p.stopping || components_start(&p, &err);

	if (!ok)
		log_error("failed to start", "error", err.msg, NULL);
	else if (!p.stopping)
		ev_run(p.loop, 0);
	components_stop(&p);
	ok = helper_stop(p.loop) && ok;
	ev_timer_stop(p.loop, &p.shutdown_poll);
	ev_signal_stop(p.loop, &p.term);
	ev_signal_stop(p.loop, &p.interrupt);
	ev_loop_destroy(p.loop);
	return ok ? 0 : 1;
}
