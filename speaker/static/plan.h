/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the static configuration and the API server's health to the node and VIP state machines,
 * and applies their states to the responder, BGP and the kernel. See docs/design/static-mode.md.
 *
 * No I/O. Call static_plan_run() after any input to the plan or its engines, and at the deadline.
 */
#ifndef SPEAKER_STATIC_PLAN_H
#define SPEAKER_STATIC_PLAN_H

#include "metallb/outbox.h"
#include "metallb/static_config.h"
#include "speaker/bgp/router.h"
#include "speaker/health/link_state.h"
#include "speaker/layer2/conflict.h"
#include "speaker/net/links.h"
#include "speaker/owner/owner.h"
#include "speaker/static/api_health.h"

#define STATIC_HEARTBEAT_TIMEOUT (600 * USEC_PER_MSEC)
#define STATIC_RENEW_INTERVAL    (1 * USEC_PER_SEC)
#define STATIC_CLIENTS_MAX       2048 /* published connections per VIP */

/* The client's end of a TCP connection to the API server. */
struct static_client {
	struct ip ip;
	uint16_t port;
};

/* Operations on this node's network stack. kernel.h and forward.h describe them. */
struct static_host {
	bool (*is_local)(void *user, const struct ip *vip);
	int (*lease)(void *user, const struct ip *vip, usec_t lifetime); /* 0 or -errno */
	void (*release)(void *user, const struct ip *vip);
	void (*forward)(void *user, const struct ip *vip, const struct ip *to, usec_t duration);
	size_t (*list_clients)(void *user, const struct ip *vip, struct static_client *out);
	void (*tickle)(void *user, const struct ip *vip, const struct static_client *client);
	void *user;
};

/* All pointers are borrowed for the life of the plan. */
struct static_engines {
	const struct links *links;
	struct responder *responder;
	struct bgp_router *router;
	const struct random_source *random;
	struct static_host host;
};

struct static_vip {
	struct vip vip;
	char text[IP_STR_MAX];
	char link[LINK_NAME_MAX]; /* "" if the VIP is only advertised in BGP */
	bool link_down, probe_wanted, advertised;
	bool leased; /* This process or its predecessor made the VIP local. */
	int lease_error;
	usec_t lease_error_until, drain_until, tickle_at;
	usec_t announce_until; /* The previous owner's kernel replies to ARP while it drains. */
	unsigned tickles, takeovers;
	struct check_history bgp;
	struct conflict conflict; /* Its host is also set in the state VIP_CONFLICT. */
};

/* The settings that all members should share. The values are positions in the wire format. */
enum shared_setting {
	SHARED_VIPS = 0,
	SHARED_MEMBERS = 1,
	SHARED_API_PORT = 2,
	SHARED_GRACE = 3,
	SHARED_COUNT
};

/* The value of RECORD_MEMBER. */
struct static_report {
	enum api_state api;
	uint64_t digests[SHARED_COUNT];
};

/*
 * Callers feed `api`, `credentials_error` and `health`, drain `log`, and only read the other
 * fields.
 */
struct static_plan {
	struct static_engines engines;
	struct static_config *cfg;
	struct health *health;
	struct api_health api;
	struct err credentials_error; /* why the health check cannot use its credentials, or "" */
	struct outbox log;

	struct static_vip vips[STATIC_LIST_MAX]; /* in the order of cfg->vips */
	usec_t bad_key_until[STATIC_LIST_MAX];   /* in the order of cfg->members */
	struct static_report report;
	struct ip watched;         /* a restarting owner whose API server to check, or IP_NONE */
	unsigned watched_failures; /* consecutive failed checks of `watched` */
	bool ready, stopping, routes_changed;
	struct link_monitor links;
	usec_t ready_since, renew_at;
};

/* Creates the plan for the member `name`. Takes ownership of `cfg`, which must list that member. */
struct static_plan *static_plan_new(const struct static_engines *engines, const char *name,
				    struct static_config *cfg, const struct static_keys *keys,
				    usec_t now);
/*
 * Frees the plan, but leaves the VIPs' local routes in the kernel for the next process. Accepts and
 * returns NULL.
 */
struct static_plan *static_plan_free(struct static_plan *p);
/*
 * Applies a new configuration and takes ownership of `cfg`. Returns false, sets `err` and changes
 * nothing if the change requires a restart.
 */
bool static_plan_reload(struct static_plan *p, struct static_config *cfg,
			const struct static_keys *keys, usec_t now, struct err *err);

/* Runs the elections and applies their results. Returns the next deadline. */
usec_t static_plan_run(struct static_plan *p, usec_t now);
/* Announces a restart to the peers and stops electing. */
void static_plan_stop(struct static_plan *p, usec_t now);

/* Publishes this node's links after a change to an interface or address. */
void static_plan_links_changed(struct static_plan *p, usec_t now);
/* Handles a /readyz result from the address in `watched`. */
void static_plan_owner_checked(struct static_plan *p, enum readyz_result result);
/* Notes the UDP source address of a heartbeat that failed authentication. */
void static_plan_bad_key(struct static_plan *p, const struct ip *from, usec_t now);
/* Handles another host's ARP or NDP announcement of a VIP. */
void static_plan_handle_address_claim(struct static_plan *p, const struct address_claim *claim,
				      usec_t now);
/* Handles the result of an address conflict probe for a VIP. */
void static_plan_probed(struct static_plan *p, const struct responder_probe *result, usec_t now);

/* Returns this node's address in the subnet of `ip`, or else its member address. */
struct ip static_address_toward(const struct static_plan *p, const struct ip *ip);

/*
 * Returns the API server state and configuration digests that a member has published, or zeros if
 * the member is not active.
 */
struct static_report static_report_of(const struct health_node *node);

#endif
