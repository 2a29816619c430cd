/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the configuration file and the key file of the speaker's static mode. No I/O.
 * See docs/design/static-mode.md.
 */
#ifndef METALLB_STATIC_CONFIG_H
#define METALLB_STATIC_CONFIG_H

#include "metallb/clock.h"
#include "metallb/config.h"

#define STATIC_PORT_DEFAULT 7950
/* The maximum size in bytes of the configuration file and of the key file. */
#define STATIC_FILE_MAX ((size_t)64 << 10)
/* The maximum length of each list: VIPs, members and BGP peers. */
#define STATIC_LIST_MAX 16
#define STATIC_KEYS_MAX 4
#define STATIC_KEY_LEN  32 /* bytes */

struct static_member {
	const char *name;
	struct ip address;
	struct ip bgp_source; /* IP_NONE: chosen by the kernel */
};

/* The files with which the health check authenticates: absolute paths, or NULL if unset. */
struct static_credentials {
	const char *cert_file, *key_file; /* both or neither */
	const char *token_file;           /* requires ca_file */
	const char *ca_file;
};

struct static_config {
	struct arena *arena;
	struct ip vips[STATIC_LIST_MAX];
	struct static_member members[STATIC_LIST_MAX];
	struct config_peer bgp_peers[STATIC_LIST_MAX];
	size_t n_vips, n_members, n_bgp_peers;
	const char *key_file;
	struct static_credentials credentials;
	const char *interface; /* "": chosen by subnet */
	uint16_t port;         /* UDP for heartbeats, TCP for status and metrics */
	uint16_t api_port;
	usec_t restart_grace; /* a whole number of seconds */
	/* The time allowed for in-flight requests to finish when an API server shuts down. */
	usec_t drain;
};

/*
 * Parses and validates a configuration, which the caller frees. Returns NULL on failure, with an
 * error of the form "line 3: members[0].address: ...".
 */
struct static_config *static_config_parse(const char *text, size_t len, struct err *err);
struct static_config *static_config_free(struct static_config *cfg); /* Accepts and returns NULL. */
/* Returns the member with this name, borrowed from `cfg`, or NULL. */
const struct static_member *static_config_member(const struct static_config *cfg, const char *name);

struct static_keys {
	uint8_t keys[STATIC_KEYS_MAX][STATIC_KEY_LEN]; /* the preferred key first */
	size_t n;
};

/* Parses one base64-encoded key per line. Errors name the line and never contain key material. */
bool static_keys_parse(const char *text, size_t len, struct static_keys *out, struct err *err);

#endif
