/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The running speaker, shared by speaker.c and state_reports.c.
 */
#ifndef SPEAKER_SPEAKER_IMPL_H
#define SPEAKER_SPEAKER_IMPL_H

#include <ev.h>

#include "speaker/plan/subscriptions.h"
#include "speaker/speaker.h"

struct speaker {
	struct ev_loop *loop;
	struct kube_client *client;
	const struct speaker_options *opt;
	struct subscriptions watched;

	struct cache *cache;
	struct cache_watch *watch;
	/* The NodePort Services of the speaker's namespace. NULL without --canary-service. */
	struct cache *canary_cache;
	struct cache_watch *canary_watch;
	struct kube_recorder *recorder;
	struct config_state *state;
	struct buf port_errors;                /* the port settings that have failed */
	struct session_status *session_status; /* NULL without --pod-name */
	struct writer *state_writer, *status_writer, *session_writer;
	struct restart_note_io *restart_note;
	struct publisher *publisher;
	struct down_reporter *down_reporter; /* NULL without --mark-pods-not-ready */
	struct writer *down_writer;
	struct tcp_prober *prober;

	struct links *links;
	struct netlink *netlink;
	struct responder *responder;
	struct l2_io *l2;
	struct members_io *members;
	struct checks_io *checks;
	struct serving_io *serving;
	struct bgp *bgp; /* NULL with frr-k8s */
	struct bfd *bfd; /* NULL without `bgp` */
	struct frrk8s *frrk8s;
	struct dataplane *dataplane;

	struct plan *plan;
	ev_timer plan_timer, trim;
	ev_check step; /* never started; see step_request() */
	bool stepping, step_again;
};

/* Reports configuration, frr-k8s, socket, RBAC and data plane errors in the ConfigurationState. */
void speaker_state_write(struct speaker *s);
/* Logs and reports a change in the settings whose ports cannot be opened. */
void speaker_port_errors_update(struct speaker *s);
/* Reports the nodes that are Down, after probing them. Needs `down_reporter`. */
void speaker_down_report_update(struct speaker *s);
void speaker_setup_config_state(struct speaker *s);
void speaker_setup_down_reporter(struct speaker *s);

#endif
