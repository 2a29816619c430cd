/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports this speaker's errors, and the nodes that it sees Down, in its ConfigurationState.
 */
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/bgp/bgp.h"
#include "speaker/dataplane/client/dataplane.h"
#include "speaker/frrk8s/frrk8s.h"
#include "speaker/layer2/io.h"
#include "speaker/members_io.h"
#include "speaker/plan/bgp/sessions.h"
#include "speaker/plan/plan.h"
#include "speaker/speaker_impl.h"
#include "speaker/status/down_reporter.h"
#include "speaker/status/tcp_probe.h"

#define KUBELET_PORT 10250

void speaker_state_write(struct speaker *s)
{
	_cleanup_(json_putp) json_object *errors = json_new("[]");
	_cleanup_(json_putp) json_object *unavailable = dataplane_problems(s->dataplane);
	const char *unwritten = frrk8s_problem(s->frrk8s);
	size_t n_peers;
	const struct config_peer *const *peers =
		sessions_peers(plan_context(s->plan)->sessions, &n_peers);

	json_for_each (plan_context(s->plan)->config_errors->errors, error)
		json_append(errors, "%p", json_object_get(error));
	if (plan_stats(s->plan).stops_rollout)
		config_state_add_error(errors, CONFIG_STATE_STOPS_ROLLOUT,
				       plan_context(s->plan)->opt->pod_name,
				       "staying unready to stop the rollout until the invalid "
				       "objects are corrected or deleted");
	if (unwritten && !frrk8s_is_blocked(s->frrk8s))
		config_state_add_error(errors, "", "", "a BGPPeer change is not applied: %s",
				       unwritten);
	for (size_t i = 0; frrk8s_is_blocked(s->frrk8s) && i < n_peers; i++)
		config_state_add_error(errors, "BGPPeer", peers[i]->name,
				       "cannot write the FRRConfiguration: %s", unwritten);
	if (s->port_errors.len)
		config_state_add_error(errors, "", "", "%s", buf_str(&s->port_errors));
	if (plan_stats(s->plan).reports_pods_forbidden)
		config_state_add_error(errors, "", "", PLAN_PODS_FORBIDDEN);
	if (s->l2 && *l2_io_error(s->l2))
		config_state_add_error(errors, CONFIG_STATE_LAYER2,
				       plan_context(s->plan)->opt->node_name, "%s",
				       l2_io_error(s->l2));
	if (config_state_set(s->state, errors, unavailable, clock_wall()))
		writer_enqueue(s->state_writer, s->watched.state_name);
}

void speaker_port_errors_update(struct speaker *s)
{
	const char *const errors[][2] = {
		{"bgpListenPort", bgp_listen_error(s->bgp)},
		{"heartbeatPort", members_io_heartbeat_error(s->members)},
	};
	_cleanup_(buf_fini) struct buf text = {0};

	for (size_t i = 0; i < ARRAY_SIZE(errors); i++)
		if (*errors[i][1])
			buf_printf(&text, "%s%s: %s", text.len ? "; " : "", errors[i][0],
				   errors[i][1]);
	if (strcmp(buf_str(&text), buf_str(&s->port_errors)) == 0)
		return;
	if (text.len)
		log_error("failed to open a port, retrying", "error", buf_str(&text), NULL);
	buf_clear(&s->port_errors);
	buf_add_str(&s->port_errors, buf_str(&text));
	speaker_state_write(s);
}

/* A firewall between working nodes is likely to allow the gossip port or the kubelet's port. */
void speaker_down_report_update(struct speaker *s)
{
	const uint16_t ports[] = {s->opt->gossip_port, KUBELET_PORT};
	struct ip ip;

	if (down_reporter_update(s->down_reporter, clock_now(), clock_wall()))
		writer_enqueue(s->down_writer, s->watched.state_name);
	while (down_reporter_next_probe(s->down_reporter, &ip))
		for (size_t i = 0; i < ARRAY_SIZE(ports); i++) {
			int r = tcp_prober_start(s->prober, &ip, ports[i]);

			if (r < 0)
				log_warn("failed to probe a node that is Down", "error",
					 strerror(-r), NULL);
		}
}

static void on_tcp_reply(void *user, const struct ip *ip)
{
	struct speaker *s = user;
	char text[IP_STR_MAX];

	log_info("not reporting a node as down: it replies to TCP", "ip", ip_format(ip, text),
		 NULL);
	down_reporter_veto(s->down_reporter, ip);
	speaker_down_report_update(s);
}

void speaker_setup_config_state(struct speaker *s)
{
	struct config_state_spec spec = {
		.ns = s->opt->ns,
		.name = s->watched.state_name,
		.pod_name = s->opt->pod_name,
		.component = "speaker",
		.node = s->opt->node_name,
		.field_manager = "metallb-speaker",
		.condition = "configReconcilerValid",
		.valid_text = "the configuration was applied",
	};

	s->state = config_state_new(&spec);
	struct writer_spec writer_spec = config_state_writer_spec(s->state);

	s->state_writer = writer_new(s->client, &writer_spec);
}

void speaker_setup_down_reporter(struct speaker *s)
{
	if (!s->opt->mark_pods_not_ready)
		return;
	s->down_reporter = down_reporter_new(plan_context(s->plan)->health, s->cache, s->opt->ns,
					     s->opt->heartbeat_timeout);
	struct writer_spec writer_spec = down_reporter_writer_spec(s->down_reporter);

	s->down_writer = writer_new(s->client, &writer_spec);
	s->prober = tcp_prober_new(s->loop, on_tcp_reply, s);
}
