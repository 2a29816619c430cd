/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/report.h"

#include "metallb/json.h"
#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "speaker/plan/state/decision.h"

/* Converts a duration to seconds, with a resolution of 1 ms. */
static double seconds(usec_t time)
{
	usec_t ms = time / USEC_PER_MSEC;

	return (double)ms / 1e3;
}

/* ---- sessions ---- */

static struct json_object *bgp_peer_report(const struct bgp_peer_status *st, usec_t now)
{
	char ip[IP_STR_MAX];
	struct json_object *o =
		json_new("{'peer':%s, 'address':%s, 'port':%u, 'interface':%s, 'vrf':%s}", st->name,
			 ip_format(&st->address, ip), st->port, st->interface ?: "", st->vrf ?: "");

	json_set(o, "{'state':%s, 'stateSeconds':%f, 'lastError':%s, 'lastNotification':%s}",
		 bgp_state_format(st->state), seconds(now - st->since), st->last_error,
		 st->last_notification);
	json_set(o, "{'peerASN':%u, 'localAddress':%s}", st->peer_asn,
		 ip_format(&st->local_address, ip));
	json_set(o, "{'announcedPrefixes':%zu, 'pendingPrefixes':%zu, 'gracefulRestart':%p}",
		 st->announced, st->pending, json_boolean(st->graceful_restart));
	return o;
}

static struct json_object *bfd_session_report(const struct bfd_session_status *st,
					      const struct links *links, usec_t now)
{
	char ip[IP_STR_MAX];
	const char *interface = links_name(links, st->path->ifindex);
	struct json_object *o = json_new("{'address':%s, 'interface':%s, 'vrf':%s, 'multihop':%p}",
					 ip_format(&st->path->remote, ip), interface, st->path->vrf,
					 json_boolean(st->path->multihop));

	json_set(o, "{'state':%s, 'remoteState':%s, 'stateSeconds':%f, 'lastDiagnostic':%s}",
		 bfd_state_format(st->state), bfd_state_format(st->remote_state),
		 seconds(now - st->since), bfd_diag_format(st->last_diag));
	json_set(o, "{'detectionSeconds':%f, 'transmitSeconds':%f, 'timesUp':%ju, 'timesDown':%ju}",
		 seconds(st->detection_time), seconds(st->tx_interval), st->counters.up,
		 st->counters.down);
	return o;
}

static void sessions_add(const struct report *r, struct json_object *to, usec_t now)
{
	struct json_object *peers = json_new("[]"), *paths = json_new("[]");

	for (size_t i = 0; r->router && i < r->router->n_peers; i++) {
		struct bgp_peer_status st;

		bgp_peer_get_status(r->router->peers[i], &st);
		json_append(peers, "%p", bgp_peer_report(&st, now));
	}
	for (size_t i = 0; r->bfd && i < bfd_session_count(r->bfd); i++) {
		struct bfd_session_status st;

		bfd_session_status_at(r->bfd, i, &st);
		json_append(paths, "%p", bfd_session_report(&st, r->links, now));
	}
	json_set(to, "{'bgp':%p, 'bfd':%p}", peers, paths);
}

/* ---- layer 2 and services ---- */

static void interfaces_add(const struct report *r, struct json_object *to)
{
	struct json_object *all = json_new("[]");
	struct usable_link link;

	for (size_t pos = 0; links_usable_next(r->links, &pos, &link);)
		json_append(all, "{'name':%s, 'arp':%p, 'ndp':%p}", link.name,
			    json_boolean(link.arp), json_boolean(link.ndp));
	json_set(to, "{'interfaces':%p}", all);
}

static void services_add(const struct report *r, struct json_object *to)
{
	struct json_object *all = json_child(to, "services", "[]");

	table_for_each (&plan_context(r->plan)->decisions, e) {
		const struct announce_decision *d = &((const struct applied_decision *)e->value)->d;
		_cleanup_(buf_fini) struct buf layer2 = {0}, bgp = {0};
		struct json_object *ips = json_new("[]");
		char text[IP_STR_MAX];

		for (size_t i = 0; i < d->n_ips; i++)
			json_append(ips, "%s", ip_format(&d->ips[i], text));
		announce_explain(d, ANNOUNCE_LAYER2, &layer2);
		announce_explain(d, ANNOUNCE_BGP, &bgp);
		json_append(all, "{'service':%s, 'addresses':%p, 'layer2':%s, 'bgp':%s}", e->key,
			    ips, buf_str(&layer2), buf_str(&bgp));
	}
}

void report_format(const struct report *r, usec_t now, struct buf *out)
{
	struct json_object *o =
		json_new("{'node':%s, 'version':%s, 'ready':%p, 'health':%p}", r->opt->node_name,
			 metallb_version, json_boolean(plan_is_ready(r->plan)),
			 plan_health_report(r->plan, true));

	interfaces_add(r, o);
	sessions_add(r, o, now);
	services_add(r, o);
	buf_add_str(out, json_object_to_json_string_ext(o, JSON_C_TO_STRING_PRETTY));
	buf_add_str(out, "\n");
	json_object_put(o);
}
