/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/client/features.h"

#include <errno.h>
#include <sys/param.h>

#include "metallb/config_state.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/client/view_build.h"
#include "speaker/dataplane/protocol/expressions.h"

#define POLL_INTERVAL      USEC_PER_SEC
#define IDLE_POLL_INTERVAL (10 * USEC_PER_SEC) /* while no table is needed */
#define RETRY_INTERVAL     (5 * USEC_PER_SEC)
#define DEBOUNCE           (20 * USEC_PER_MSEC)
#define PAUSE_FACTOR       20 /* limits updates to about 5% of the time while objects keep changing */
#define REPLACED_AFTER     (14 * USEC_PER_SEC) /* outlasts a restart of kube-proxy */
#define PEERS_TIMEOUT      (10 * USEC_PER_SEC)

void features_init(struct features *f, enum dataplane_mode mode, enum flows_mode flows)
{
	*f = (struct features){mode, flows, .due = mode == DATAPLANE_OFF ? USEC_NEVER : 0,
			       .peers_deadline = USEC_NEVER, .replaced_since = USEC_NEVER};
}

void features_fini(struct features *f)
{
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		free(f->items[id].error);
}

/* ---- problems ---- */

const char *features_error_text(int error, enum feature_id id, uint32_t missing_expressions)
{
	switch (error) {
	case -EPERM:
		return "the speaker lacks the capability NET_ADMIN";
	case -EPROTONOSUPPORT:
	case -EAFNOSUPPORT:
	case -EOPNOTSUPP:
	case -EINVAL:
		return "the kernel is older than Linux 5.9, or lacks CONFIG_NF_CT_NETLINK, "
		       "CONFIG_NF_CONNTRACK_ZONES or one of CONFIG_NF_TABLES_IPV4, _IPV6 and "
		       "_NETDEV";
	case -ENOENT:
		return expressions_explain(missing_expressions, id)
			       ?: "the kernel lacks an nftables module";
	case -ENOMSG:
		return "the flow forwarding self-test failed: the kernel did not deliver a marked "
		       "copy of a TCP segment over the loopback interface";
	default:
		return strerror(-error);
	}
}

/* Returns the reason why a table cannot be installed, or NULL. */
static const char *unavailable_reason(const struct features *f, enum feature_id id)
{
	bool forwards_flows = id == FEATURE_FLOWS || id == FEATURE_SPREAD;
	bool by_default = id == FEATURE_FLOWS
				  ? f->flows == FLOWS_ON_DEMAND
				  : id == FEATURE_BYPASS && f->mode == DATAPLANE_DEFAULT;

	if (!by_default && forwards_flows && f->flows != FLOWS_ALWAYS)
		return "dataPlane.keepConnections is not true in the Helm values or the MetalLB "
		       "resource";
	if (!by_default && f->mode != DATAPLANE_FULL)
		return "dataPlane.enabled is not true in the Helm values or the MetalLB resource";
	if (f->unavailable || (by_default && f->bypassed))
		return f->unavailable ?: f->bypassed;
	if (!forwards_flows)
		return NULL;
	if (f->saw_untracked)
		return "packets to Services bypass connection tracking (NOTRACK); restart the "
		       "speaker after you change that";
	if (f->flows_unavailable)
		return f->flows_unavailable;
	const struct feature *flows = &f->items[FEATURE_FLOWS];

	return id == FEATURE_SPREAD && !flows->has_good ? flows->error : NULL;
}

static const char *problem(const struct features *f, enum feature_id id)
{
	const char *reason = unavailable_reason(f, id);

	return reason ?: f->items[id].error ?: f->bypassed;
}

static const char *base_problem(const struct features *f)
{
	return problem(f, problem(f, FEATURE_BYPASS) ? FEATURE_BYPASS : FEATURE_VIPS);
}

bool features_are_active(const struct features *f, bool vips_synced)
{
	return vips_synced && !base_problem(f);
}

bool features_can_forward_on_demand(const struct features *f)
{
	return f->flows == FLOWS_ON_DEMAND && f->flows_tested &&
	       !unavailable_reason(f, FEATURE_FLOWS);
}

bool features_is_lost(const struct features *f, enum feature_id id)
{
	return (unavailable_reason(f, id) || f->items[id].error) && !f->items[id].has_good;
}

void features_append_problems(const struct features *f, bool spreads, json_object *out)
{
	const char *spread = problem(f, FEATURE_SPREAD);

	if (!spread && f->spread_skipped > 0)
		spread = "too many Services with pods on different nodes; some are served by one "
			 "node";
	if (f->mode == DATAPLANE_DEFAULT)
		config_state_add_unavailable(out, DATAPLANE_FEATURE_DEFAULT_BYPASS,
					     problem(f, FEATURE_BYPASS));
	if (f->mode == DATAPLANE_FULL)
		config_state_add_unavailable(out, DATAPLANE_FEATURE_BASE, base_problem(f));
	if (f->flows == FLOWS_ALWAYS)
		config_state_add_unavailable(out, DATAPLANE_FEATURE_KEEP_CONNECTIONS,
					     problem(f, FEATURE_FLOWS));
	if (spreads)
		config_state_add_unavailable(out, DATAPLANE_FEATURE_SPREAD_CONNECTIONS, spread);
}

void features_append_return_problem(const struct features *f, const char *routing, json_object *out)
{
	const char *reason = problem(f, FEATURE_RETURN);

	config_state_add_unavailable(out, DATAPLANE_FEATURE_RETURN_GATEWAY,
				     reason || !*routing ? reason : routing);
}

/* ---- inputs ---- */

static bool has_flows(const struct features *f)
{
	return f->flows == FLOWS_ALWAYS || f->flows_demanded;
}

static bool depends_on(const struct features *f, enum feature_id id, enum dataplane_input input)
{
	switch (input) {
	case DATAPLANE_ENDPOINTS:
		return id == FEATURE_FLOWS ? has_flows(f) : id == FEATURE_BYPASS && f->any_dead;
	case DATAPLANE_DECISIONS:
		return id != FEATURE_SPREAD;
	case DATAPLANE_SHARES:
		return id == FEATURE_SPREAD;
	case DATAPLANE_NODES:
	case DATAPLANE_OBJECTS:
		break;
	}
	return true;
}

static void mark_dirty(struct features *f, enum dataplane_input input)
{
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		f->items[id].dirty |= depends_on(f, id, input);
}

void features_invalidate(struct features *f, enum feature_id id)
{
	f->items[id].dirty = true;
}

/* Reports whether no table is needed, whatever the Services are. */
static bool is_idle(const struct features *f)
{
	return f->mode != DATAPLANE_FULL && !f->any_dead && !f->flows_demanded;
}

void features_changed(struct features *f, enum dataplane_input input, usec_t now)
{
	usec_t at = now + DEBOUNCE;

	if (input == DATAPLANE_NODES && f->mode != DATAPLANE_OFF) {
		f->due = 0; /* features_set_nodes() finds out whether the change matters. */
		return;
	}
	if (is_idle(f) || (input == DATAPLANE_ENDPOINTS && !f->any_dead && !has_flows(f)))
		return;
	mark_dirty(f, input);
	/* A failover changes the nodes' traffic shares, so those do not wait for the pause. */
	if (input != DATAPLANE_SHARES && at < f->pause_until)
		at = f->pause_until;
	if (at < f->due)
		f->due = at;
}

bool features_input_of(enum api_kind kind, enum dataplane_input *out)
{
	*out = kind == API_ENDPOINTSLICE ? DATAPLANE_ENDPOINTS : DATAPLANE_OBJECTS;
	return kind == API_SERVICE || kind == API_NODE || kind == API_POD ||
	       kind == API_ENDPOINTSLICE;
}

static void poll_schedule(struct features *f)
{
	f->poll_at = f->polled_at + (is_idle(f) ? IDLE_POLL_INTERVAL : POLL_INTERVAL);
}

void features_set_kernel(struct features *f, const struct kernel_status *status, usec_t now)
{
	f->unavailable = status->base ? features_error_text(status->base, FEATURE_VIPS,
							    status->missing_expressions)
				      : status->proxy_problem;
	f->flows_tested = status->flows != -EINPROGRESS;
	f->flows_unavailable = f->flows_tested && status->flows
				       ? features_error_text(status->flows, FEATURE_FLOWS,
							     status->missing_expressions)
				       : NULL;
	f->saw_untracked |= status->untracked;
	f->replaced_since = status->proxy_replaced ? MIN(f->replaced_since, now) : USEC_NEVER;
	f->bypassed = NULL;
	if (f->replaced_since <= now - REPLACED_AFTER)
		f->bypassed = "Cilium's eBPF proxy seems to handle Services before nftables: the "
			      "node has kube-proxy's rules, but no kube-proxy listens on TCP port "
			      "10249 or 10256";
	else if (status->translates)
		f->bypassed = "an eBPF proxy seems to handle Services before nftables: the node "
			      "checks found that NodePorts are translated before sending, which "
			      "kube-proxy does not do";
	f->polled_at = now;
	poll_schedule(f);
}

void features_set_nodes(struct features *f, const struct dataplane_view *v, bool complete,
			usec_t now)
{
	uint64_t hash = view_hash_nodes(v);

	if (f->peers_deadline == USEC_NEVER)
		f->peers_deadline = now + PEERS_TIMEOUT;
	f->peers_known |= complete || now >= f->peers_deadline;
	if (hash != f->nodes_hash)
		mark_dirty(f, DATAPLANE_NODES);
	f->nodes_hash = hash;
	f->any_dead = v->dead.n > 0;
	f->flows_demanded = f->flows == FLOWS_ON_DEMAND && (v->n_peers > 0 || v->peer_paused);
	poll_schedule(f);
}

/* ---- decisions ---- */

/*
 * Reports whether this speaker knows enough to build the table. Until then, the previous speaker's
 * rules stay in effect.
 */
static bool has_inputs(const struct features *f, enum feature_id id, bool synced)
{
	if (id == FEATURE_VIPS || id == FEATURE_RETURN || (id == FEATURE_BYPASS && f->any_dead))
		return true;
	return (id == FEATURE_BYPASS || f->flows_tested) && (f->peers_known || synced);
}

enum feature_action features_next(struct features *f, enum feature_id id, bool synced, usec_t now)
{
	struct feature *item = &f->items[id];

	/* After an idle period, what is known about the service proxy may be out of date. */
	if (f->mode == DATAPLANE_DEFAULT && !is_idle(f) && now >= f->poll_at)
		return FEATURE_KEEP;
	if (unavailable_reason(f, id) ||
	    (id == FEATURE_FLOWS && f->flows == FLOWS_ON_DEMAND && !f->flows_demanded)) {
		item->dirty = true;
		item->has_good = false;
		return FEATURE_REMOVE;
	}
	if (item->error && item->has_good &&
	    (item->good_nodes_hash != f->nodes_hash || now >= item->good_until))
		item->has_good = false;
	if (now < item->retry_at)
		return item->has_good ? FEATURE_KEEP : FEATURE_REMOVE;
	if ((synced && !item->dirty) || !has_inputs(f, id, synced))
		return FEATURE_KEEP;
	return FEATURE_UPDATE;
}

void features_updated(struct features *f, enum feature_id id, char *error, usec_t now)
{
	struct feature *item = &f->items[id];

	free(item->error);
	if (!error) {
		*item = (struct feature){.has_good = true,
					 .good_nodes_hash = f->nodes_hash,
					 .good_until = USEC_NEVER};
		return;
	}
	item->error = error;
	item->dirty = true;
	item->retry_at = now + RETRY_INTERVAL;
	if (item->good_until == USEC_NEVER)
		item->good_until = now + feature_tables[id]->lease;
}

void features_end_pass(struct features *f, usec_t start, usec_t end)
{
	f->pause_until = start + PAUSE_FACTOR * (end - start);
	f->due = f->paused_until ? MIN(f->paused_until, f->poll_at) : f->poll_at;
}

bool features_have_successor(const struct api_object *daemonset)
{
	return daemonset && !daemonset->meta.deleting &&
	       labels_get(&daemonset->meta.annotations, ANNOTATION_DATA_PLANE) &&
	       !labels_get(&daemonset->meta.annotations, ANNOTATION_WITHDRAW);
}
