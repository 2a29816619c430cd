/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's command-line options. Flags use Go syntax (--x=y, --x y, -x=y), and environment
 * variables supply defaults.
 */
#ifndef SPEAKER_OPTIONS_OPTIONS_H
#define SPEAKER_OPTIONS_OPTIONS_H

#include "metallb/clock.h"
#include "metallb/config.h"
#include "metallb/err.h"
#include "metallb/flags.h"
#include "metallb/log.h"
#include "metallb/speaker_settings.h"

/* Strings are borrowed from argv or the environment. */
struct speaker_options {
	bool help, version, print_status;
	const char *ns, *node_name, *pod_name, *host, *lb_class;
	const char *kubeconfig, *context;
	const char *log_level_text, *log_format;
	enum log_level log_level;
	int port, health_port, bgp_listen_port;
	const char *daemonset;      /* the name of the speaker DaemonSet */
	const char *canary_service; /* If "", nodes are not checked. */
	usec_t node_check_timeout;
	const char *passwords_secret; /* If "", read the Secrets that BGPPeers reference. */
	const char *metrics_cert_dir, *tls_min_version, *tls_cipher_suites, *tls_curves;
	const char *pprof_address;
	const char *ml_bind_address, *ml_bind_port, *ml_labels, *ml_secret_key_path;
	uint16_t gossip_port; /* 0 if `ml_bind_port` is invalid, which matters only with gossip */
	bool ml_wan_config;
	bool ignore_exclude_lb, mark_pods_not_ready;
	const char *bgp_type_text, *bgp_debounce, *frrk8s_namespace;
	bool frrk8s_passthrough;
	enum bgp_backend backend;
	const char *exclude_file;
	const char *static_config;     /* If not "", run in static mode with this file. */
	usec_t refresh_interval;       /* interval of periodic layer 2 announcements; 0 = off */
	usec_t graceful_shutdown_time; /* delay between GRACEFUL_SHUTDOWN and route withdrawal */
	int heartbeat_port;            /* 0 = off */
	usec_t heartbeat_timeout;
	bool data_plane, default_bypass, keep_connections;
	bool forward_on_demand;       /* --keep-connections is not set, to either value. */
	usec_t graceful_restart_time; /* restart grace period, during which a node keeps its VIPs; 0
					 = off */
	const char *unknown[8];       /* unknown flags that were ignored */
	size_t n_unknown;
};

/* Parses and validates the options. On failure, returns false with an error that names the flag. */
bool speaker_options_parse(struct speaker_options *o, int argc, char **argv, flags_env_fn *env,
			   struct err *err);
/* Appends the --help text to `out`. */
void speaker_options_help(struct buf *out);

#endif
