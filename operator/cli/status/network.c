/*
 * Builds the status of nodes, BGP peers and their sessions. No I/O.
 */
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/services.h"
#include "operator/cli/status/status_impl.h"

static void set(json_object *o, const char *key, json_object *value)
{
	json_object_object_add(o, key, value);
}

static json_object *health_json(const struct node_health *n)
{
	json_object *o = json_object_new_object();
	_cleanup_(buf_fini) struct buf cause = {0};

	if (n->failed || !node_health_is(n, "Up"))
		node_health_cause(n, &cause);
	set(o, "state", json_object_new_string(kube_json_str(n->seen, "state")));
	set(o, "since", json_object_new_string(kube_json_str(n->seen, "since")));
	set(o, "cause", json_object_new_string(buf_str(&cause)));
	set(o, "failed", json_object_new_boolean(n->failed));
	return o;
}

json_object *status_nodes(const struct served *s)
{
	json_object *from = s->d->f->known[FACT_NODES].value, *list = json_object_new_array();

	for (size_t i = 0; i < doctor_count(from); i++) {
		json_object *node = doctor_item(from, i), *o = json_object_new_object();
		const char *name = kube_meta_str(node, "name");
		const struct node_health *health = cluster_health_node(&s->health, name);

		set(o, "name", json_object_new_string(name));
		set(o, "ready", json_object_new_boolean(doctor_is_true(node, "Ready")));
		set(o, "speaker", json_object_new_boolean(served_has_speaker(s, name)));
		if (health->seen)
			set(o, "health", health_json(health));
		json_object_array_add(list, o);
	}
	return list;
}

/* Returns [{node, up, error}] for the nodes that should have a session with the peer. */
static json_object *sessions_json(const struct served *s, const struct config_peer *peer)
{
	json_object *list = json_object_new_array();

	for (size_t i = 0; i < s->n_nodes; i++) {
		const struct meta *node = &s->nodes[i]->obj.meta;
		const struct served_session *down;

		if (!served_has_speaker(s, node->name) || !announce_peer_runs(peer, &node->labels))
			continue;
		json_object *o = json_object_new_object();

		down = served_find_session(s, peer->name, node->name);
		set(o, "node", json_object_new_string(node->name));
		set(o, "up", json_object_new_boolean(!down));
		if (down)
			set(o, "error", json_object_new_string(down->error));
		json_object_array_add(list, o);
	}
	return list;
}

json_object *status_peers(const struct served *s)
{
	json_object *from = s->d->f->known[FACT_PEERS].value, *list = json_object_new_array();

	for (size_t i = 0; i < doctor_count(from); i++) {
		json_object *peer = doctor_item(from, i), *o;
		const char *name = kube_meta_str(peer, "name");
		const struct config_peer *valid = config_find_peer(s->config, name);

		if (!valid)
			continue; /* the configuration check reports invalid peers */
		o = json_object_new_object();
		set(o, "name", json_object_new_string(name));
		set(o, "address", json_object_new_string(doctor_text(peer, "spec", "peerAddress")));
		set(o, "asn", json_object_new_int64(doctor_int(peer, "spec", "peerASN")));
		set(o, "sessions", sessions_json(s, valid));
		json_object_array_add(list, o);
	}
	return list;
}
