/*
 * The speaker's command line and environment. Flags are written as Go programs take them (--x=y,
 * --x y, -x=y); the environment gives defaults.
 */
#ifndef METALLB_SPEAKER_OPTIONS_H
#define METALLB_SPEAKER_OPTIONS_H

#include <stdbool.h>

#include "metallb/clock.h"
#include "metallb/config.h"
#include "metallb/err.h"
#include "metallb/flags.h"
#include "metallb/log.h"
#include "metallb/speaker_settings.h"

/* Strings belong to argv or the environment. */
struct options {
	bool help, version, print_status;
	const char *ns, *node_name, *pod_name, *host, *lb_class;
	const char *kubeconfig, *context;
	const char *log_level_text, *log_format;
	enum log_level log_level;
	int port, health_port, bgp_listen_port;
	const char *daemonset;        /* of the speakers */
	const char *passwords_secret; /* "": BGPPeers' own Secrets are read */
	const char *metrics_cert_dir, *tls_min_version, *tls_cipher_suites, *tls_curves;
	const char *pprof_address;
	const char *ml_bind_address, *ml_bind_port, *ml_labels, *ml_secret_key_path;
	bool ml_wan_config;
	bool ignore_exclude_lb;
	const char *bgp_type_text, *bgp_debounce, *frrk8s_namespace;
	bool frrk8s_passthrough;
	enum bgp_backend backend;
	const char *exclude_file;
	const char *state_dir;
	const char *garp_text;
	usec_t refresh;    /* of layer 2 announcements; 0 = off */
	usec_t uplink;     /* a gateway that does not answer for so long is dead; 0 = off */
	usec_t drain_wait; /* between GRACEFUL_SHUTDOWN and the withdrawal */
	int liveness_port; /* 0 = off */
	usec_t liveness_timeout;
	bool data_plane, keep_connections;
	usec_t away_max; /* a node keeps its addresses without a speaker for so long; 0: not */
	int64_t settings[SPEAKER_SETTINGS_N];
	const char *unknown[8]; /* flags that mean nothing to us */
	size_t n_unknown;
};

/* false with a reason that names the flag. */
bool speaker_options_parse(struct options *o, int argc, char **argv, flags_env_fn *env,
			   struct err *err);
void speaker_options_help(struct buf *out);

#endif
