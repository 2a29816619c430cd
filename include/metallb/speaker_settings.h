/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker settings in the MetalLB resource. This table defines the speaker's flags and help,
 * the resource fields, admission validation, and the values that the operator passes to speakers.
 * Tests check the CRD and the configuration docs against the table.
 */
#ifndef METALLB_SPEAKER_SETTINGS_H
#define METALLB_SPEAKER_SETTINGS_H

#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/err.h"

#define PORT_BGP              179
#define PORT_UNPRIVILEGED_MIN 1024 /* Binding a lower port needs NET_BIND_SERVICE. */

#define GOSSIP_DEFAULT_PORT      7946
#define HEARTBEAT_DEFAULT_PORT   7947
#define HEARTBEAT_ALTERNATE_PORT 7949 /* 7948 is used by flow forwarding */

/*
 * Returns the port that heartbeats use, given the setting and gossip's port. MetalLB's chart can
 * move gossip to our default port, and does not know about heartbeats.
 */
static inline int speaker_heartbeat_port(int setting, int gossip)
{
	return setting == HEARTBEAT_DEFAULT_PORT && gossip == setting ? HEARTBEAT_ALTERNATE_PORT
								      : setting;
}

enum setting_type {
	SETTING_BOOL,
	SETTING_PORT,         /* 0, an unprivileged port or, for the BGP listener, PORT_BGP */
	SETTING_TIME,         /* a duration such as "1m30s": 0, or from `min` to `max` ms */
	SETTING_NONZERO_TIME, /* like SETTING_TIME, but 0 is not allowed */
};

/*
 * Columns: ID, resource field, flag, environment variable, default, type, minimum and maximum,
 * member of the speaker's options, help text.
 */
/* clang-format off */
#define SPEAKER_SETTINGS_OF_SPEC(X)                                                                \
	X(REFRESH, "speakerGratuitousARPInterval", "gratuitous-arp-interval", NULL, "180s", TIME, 1000, 86400000, \
	  refresh_interval, "longest interval between periodic gratuitous ARP and NDP announcements; 0 announces a VIP only when it moves") \
	X(MARK_PODS, "markPodsNotReady", "mark-pods-not-ready", NULL, "false", BOOL, 0, 0,             \
	  mark_pods_not_ready, "report dead nodes to the operator, which marks their pods as not ready")

#define SPEAKER_SETTINGS_OF_CONFIG(X)                                                              \
	X(GRACEFUL_SHUTDOWN, "bgpGracefulShutdownTime", "bgp-graceful-shutdown-time", NULL, "5s", TIME, 1, 20000, \
	  graceful_shutdown_time, "how long routes are advertised with the GRACEFUL_SHUTDOWN community (RFC 8326) before a node withdraws them") \
	X(BGP_PORT, "bgpListenPort", "bgp-listen-port", NULL, "0", PORT, 0, 0,                         \
	  bgp_listen_port, "TCP port for incoming BGP connections; 0 disables listening")                     \
	X(IGNORE_EXCLUDE, "ignoreExcludeLB", "ignore-exclude-lb", NULL, "false", BOOL, 0, 0,           \
	  ignore_exclude_lb, "announce even from nodes with the label node.kubernetes.io/exclude-from-external-load-balancers") \
	X(GRACEFUL_RESTART, "l2GracefulRestartTime", "l2-graceful-restart-time", NULL, "120s", TIME, 1000, 600000,                    \
	  graceful_restart_time, "maximum time that a node retains its layer 2 VIPs, by proxy ARP from a peer, while its speaker restarts; a crashed speaker must also be running again within 5 s; 0 fails over immediately") \
	X(HEARTBEAT_PORT, "heartbeatPort", "heartbeat-port", "METALLB_HEARTBEAT_PORT", "7947", PORT, 0, 0,     \
	  heartbeat_port, "UDP port for heartbeats, which must be the same on all nodes; 0 leaves failure detection to gossip") \
	X(HEARTBEAT_TIMEOUT, "heartbeatTimeout", "heartbeat-timeout", NULL, "600ms", NONZERO_TIME, 60, 100000, \
	  heartbeat_timeout, "time without a heartbeat before a speaker is declared dead")     \
	X(WAN, "wanConfig", "ml-wan-config", NULL, "false", BOOL, 0, 0,                            \
	  ml_wan_config, "use gossip timers suited to high-latency networks")

#define SPEAKER_SETTINGS_OF_CHECKS(X)                                                              \
	X(CHECK_TIMEOUT, "timeout", "node-check-timeout", NULL, "3s", NONZERO_TIME, 2000, 60000,       \
	  node_check_timeout, "how long a node check must fail before the node loses its traffic")
/* clang-format on */

#define SPEAKER_SETTINGS(X)                                                                        \
	SPEAKER_SETTINGS_OF_SPEC(X) SPEAKER_SETTINGS_OF_CONFIG(X) SPEAKER_SETTINGS_OF_CHECKS(X)

enum speaker_setting_id {
#define X(id, ...) SETTING_##id,
	SPEAKER_SETTINGS(X)
#undef X
		SPEAKER_SETTINGS_N
};

struct speaker_setting {
	const char *field; /* path under spec, such as "speakerConfig.heartbeatPort" */
	const char *flag, *env, *default_value, *help;
	enum setting_type type;
	int64_t min, max; /* bounds of a duration in ms */
};
extern const struct speaker_setting speaker_settings[SPEAKER_SETTINGS_N];

/*
 * Parses `text` into *value: 0 or 1 for a boolean, the port, or microseconds for a
 * duration. The error does not name the setting.
 */
bool speaker_setting_parse(const struct speaker_setting *s, const char *text, int64_t *value,
			   struct err *err);
/* Converts a JSON value from the resource to flag syntax. The caller frees the result. */
char *speaker_setting_text(const char *json);
/* Appends the allowed values, such as "0, 200ms to 1m0s". */
void speaker_setting_range(const struct speaker_setting *s, struct buf *out);

#endif
