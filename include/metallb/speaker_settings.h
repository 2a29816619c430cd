/*
 * The speaker settings in the MetalLB resource. This table defines the speaker's flags and help,
 * the resource fields, admission validation, and the values that the operator passes to speakers.
 * Tests check the CRD and the configuration docs against it.
 */
#ifndef METALLB_SPEAKER_SETTINGS_H
#define METALLB_SPEAKER_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/err.h"

enum setting_type {
	SETTING_BOOL,
	SETTING_PORT,  /* 0 to 65535 */
	SETTING_TIME,  /* a duration such as "1m30s": 0, or from `least` to `most` */
	SETTING_ALONG, /* like SETTING_TIME, but 0 is not allowed */
};

/*
 * Columns: ID, resource field, flag, environment variable, default, type, minimum and maximum in
 * ms, member of the speaker's options, help text.
 */
/* clang-format off */
#define SPEAKER_SETTINGS_OF_SPEC(X)                                                                \
	X(REFRESH, "speakerGratuitousARPInterval", "l2-refresh", NULL, "180s", TIME, 1000, 86400000, \
	  refresh, "announce layer 2 addresses again about this often; 0: only when they move")

#define SPEAKER_SETTINGS_OF_CONFIG(X)                                                              \
	X(DRAIN_WAIT, "bgpDrainWait", "bgp-drain-wait", "METALLB_BGP_DRAIN_WAIT", "5s", TIME, 1, 20000, \
	  drain_wait, "when a node stops announcing, routers are told by the community GRACEFUL_SHUTDOWN, and the routes are withdrawn so much later") \
	X(BGP_PORT, "bgpListenPort", "bgp-listen-port", NULL, "0", PORT, 0, 0,                         \
	  bgp_listen_port, "TCP port for BGP sessions that routers open; 0: none")                     \
	X(IGNORE_EXCLUDE, "ignoreExcludeLB", "ignore-exclude-lb", NULL, "false", BOOL, 0, 0,           \
	  ignore_exclude_lb, "announce from nodes with the label node.kubernetes.io/exclude-from-external-load-balancers, too") \
	X(AWAY, "l2Away", "l2-away", "METALLB_L2_AWAY", "120s", TIME, 1000, 600000,                    \
	  away_max, "a node whose speaker restarts keeps its layer 2 addresses for so long at most, and another speaker answers with its hardware address; 0: they move at once") \
	X(UPLINK, "l2UplinkCheck", "l2-uplink-check", "METALLB_L2_UPLINK_CHECK", "0", TIME, 200, 60000, \
	  uplink, "hand layer 2 addresses over when the default gateway has not answered for about so long; 0: it is not asked") \
	X(BEAT_PORT, "livenessPort", "liveness-port", "METALLB_LIVENESS_PORT", "7947", PORT, 0, 0,     \
	  liveness_port, "UDP port of the heartbeats, the same on all nodes; 0: gossip alone finds dead nodes") \
	X(BEAT_TIMEOUT, "livenessTimeout", "liveness-timeout", "METALLB_LIVENESS_TIMEOUT", "600ms", ALONG, 60, 100000, \
	  liveness_timeout, "time without a heartbeat before a speaker is declared dead")     \
	X(WAN, "memberlistWAN", "ml-wan-config", NULL, "false", BOOL, 0, 0,                            \
	  ml_wan_config, "gossip with timings for slow networks")
/* clang-format on */

#define SPEAKER_SETTINGS(X) SPEAKER_SETTINGS_OF_SPEC(X) SPEAKER_SETTINGS_OF_CONFIG(X)

enum speaker_setting_id {
#define X(id, ...) SETTING_##id,
	SPEAKER_SETTINGS(X)
#undef X
		SPEAKER_SETTINGS_N
};

struct speaker_setting {
	const char *field; /* path under spec, such as "speakerConfig.livenessPort" */
	const char *flag, *env, *fallback, *help;
	enum setting_type type;
	int64_t least, most; /* ms */
};
extern const struct speaker_setting speaker_settings[SPEAKER_SETTINGS_N];

/* Parses a value into 0 or 1, a port, or microseconds. The error does not name the setting. */
bool speaker_setting_parse(const struct speaker_setting *s, const char *text, int64_t *value,
			   struct err *err);
/* Converts a JSON value from the resource to flag syntax. The caller frees the result. */
char *speaker_setting_text(const char *json);
/* Validates constraints between settings. On failure, *bad is the offending setting. */
bool speaker_settings_check(const int64_t values[SPEAKER_SETTINGS_N], enum speaker_setting_id *bad,
			    struct err *err);
/* Appends the allowed values, such as "0, 200ms to 1m0s". */
void speaker_setting_range(const struct speaker_setting *s, struct buf *out);

#endif
