#include "speaker/health/prober.h"

#include <stdio.h>

#include "metallb/list.h"
#include "metallb/xalloc.h"
#include "speaker/health/tcp.h"
#include "speaker/health/timers.h"

#define SWEEP_MAX     32 /* routine probes per round while a failure is being confirmed */
#define FIRST_BATCH   16 /* probes per node in the first round of a comparison */
#define LOSSY_BATCH   4  /* replaces FIRST_BATCH on a path that is known to be lossy */
#define LOSSY_AFTER   2  /* passed comparisons after which a path counts as lossy */
#define BATCH         48
#define SAMPLES_MAX   256
#define SIGNIFICANCE  4 /* standard deviations */
#define CONFIRMATIONS 2 /* consecutive comparisons that change a path to or from failed */
#define GROUP_SAMPLE  3 /* failed paths after which their whole group counts as failed */

/*
 * The VIPs of one tenant (namespace) and IP family that are probed through one node. Groups take
 * turns sending routine probes.
 */
struct group {
	struct list in_rotation, paths;
	char *key, *node;
	size_t n_paths, n_failed, n_inconclusive, n_comparing;
};

struct sample {
	unsigned sent, direct, indirect, control;
};

struct path {
	struct list in_group, in_comparing;
	struct group *group;
	char *key;
	struct path_spec spec;
	enum path_result result;
	bool has_worked; /* The node itself has replied at least once. */
	bool is_control; /* The node has asked us to probe this VIP through it. */
	struct sample sample;
	unsigned streak; /* consecutive comparisons that contradict the result */
	/*
	 * `false_alarms` counts recent comparisons that found the path reachable. `clean` counts
	 * successful routine probes since the last comparison.
	 */
	unsigned false_alarms, clean;
	unsigned silent; /* consecutive inconclusive comparisons */
	unsigned control, port, next_port;
	usec_t due;
	usec_t reachable_until; /* end of the last comparison that began with PATH_REACHABLE */
};

struct probe {
	struct path *path; /* NULL once the path is removed */
	struct mac via;
	bool control, replied;
};

struct prober {
	struct health *health;
	const struct random_source *random;
	struct arena *target_names;
	struct strs targets;
	struct table paths, groups; /* by their record keys */
	struct list rotation, comparing;
	struct probe probes[PROBER_ROUND_MAX];
	size_t n_probes;
	uint32_t first_seq;
	usec_t sweep_until;
	bool changed;
	struct l2_frame *frames;
	size_t n_frames, cap_frames, next_frame;
};

static char *path_key(const char *node, const struct ip *vip)
{
	char text[IP_STR_MAX];

	return xasprintf("%s %s", node, ip_format(vip, text));
}

static char *group_key(const char *node, const char *tenant, const struct ip *vip)
{
	return xasprintf("%s %.63s/IPv%d", node, tenant, vip->family);
}

bool path_has_failed(const struct health *h, const char *node, const char *tenant,
		     const struct ip *vip)
{
	if (!health_count(h, RECORD_PATH_FAILED, node))
		return false;
	_cleanup_free_ char *path = path_key(node, vip);
	_cleanup_free_ char *group = group_key(node, tenant, vip);

	return health_count(h, RECORD_PATH_FAILED, path) ||
	       health_count(h, RECORD_PATH_FAILED, group);
}

/* ---- results ---- */

static bool group_has_failed(const struct group *g)
{
	return g->n_failed >= GROUP_SAMPLE ||
	       (g->n_failed > 0 && g->n_failed + g->n_inconclusive == g->n_paths);
}

static void failure_publish(struct prober *p, struct path *path, bool failed)
{
	struct group *g = path->group;
	bool any = false;

	g->n_failed = failed ? g->n_failed + 1 : g->n_failed - 1;
	table_for_each (&p->groups, e) {
		const struct group *other = e->value;

		any |= other->n_failed > 0 && strcmp(other->node, g->node) == 0;
	}
	health_publish_key(p->health, RECORD_PATH_FAILED, path->key, failed);
	health_publish_key(p->health, RECORD_PATH_FAILED, g->node, any);
}

static bool node_publishes(const struct prober *p, const char *name, enum record_type type,
			   const char *key)
{
	const struct health_node *node = health_find(p->health, name);
	struct rd value = node ? health_record(node, type, key) : rd_init("", 0);

	return rd_left(&value) > 0;
}

static uint16_t port_of(const struct path *path)
{
	return path->spec.ports[path->port % path->spec.n_ports];
}

static void result_set(struct prober *p, struct path *path, enum path_result result)
{
	bool silent = result == PATH_INCONCLUSIVE || result == PATH_FAILED;
	const uint8_t port[] = {(uint8_t)(port_of(path) >> 8), (uint8_t)port_of(path)};
	struct group *g = path->group;

	if ((result == PATH_FAILED) != (path->result == PATH_FAILED))
		failure_publish(p, path, result == PATH_FAILED);
	p->changed |= path->result != result;
	g->n_inconclusive -= path->result == PATH_INCONCLUSIVE;
	g->n_inconclusive += result == PATH_INCONCLUSIVE;
	path->result = result;
	health_publish_key(p->health, RECORD_PATH_FAILED, g->key, group_has_failed(g));
	/*
	 * To distinguish a broken node from a broken application, the VIP is also probed through a
	 * different node (the control node). If probes fail and no control node is available, as in
	 * a two-node cluster, ask the probed node to probe the VIP through this node.
	 */
	health_publish_key(p->health, RECORD_CONTROL_REQUEST, path->key,
			   silent && path->spec.n_controls == 0);
	health_publish(p->health, RECORD_CONTROL_OK, path->key, port,
		       path->is_control && result == PATH_REACHABLE ? sizeof(port) : 0);
}

/*
 * Reports whether the application behind the VIP can be assumed to work when no other node is
 * available for comparison. The usual evidence is that the probed node has reached the VIP through
 * this node.
 */
static bool has_remote_control(const struct prober *p, const struct path *path)
{
	const struct health_node *node = health_find(p->health, path->group->node);
	_cleanup_free_ char *reverse = path_key(health_self(p->health)->name, &path->spec.vip);

	if (path->spec.n_controls > 0 || !node)
		return false;
	if (path->result == PATH_FAILED)
		return true;
	/*
	 * The probed node's speaker may have died before reporting whether it reaches the VIP
	 * through this node, so rely on whether the path worked recently.
	 */
	if (node->state == NODE_RESTARTING)
		return path->result == PATH_REACHABLE ||
		       (path->reachable_until && node->since < path->reachable_until + FAULT_DELAY);
	struct rd port = health_record(node, RECORD_CONTROL_OK, reverse);

	return rd_u16(&port) == port_of(path);
}

/*
 * Returns the number of successful probes in the path's current sample. A node without proxy rules
 * routes the probe to another node, which replies. Replies from another node are also normal with
 * direct server return, so they count unless the probed node uses kube-proxy and has replied itself
 * before.
 */
static unsigned successes(const struct prober *p, const struct path *path)
{
	const struct health_node *node = health_find(p->health, path->group->node);
	bool kube_proxy = node && (node->status.flags & FLAG_KUBE_PROXY ||
				   node->status.faults & FAULT_PROXY_DOWN);

	return path->sample.direct + (kube_proxy && path->has_worked ? 0 : path->sample.indirect);
}

/*
 * Compares the probe success rates through the probed node and the control node with a
 * two-proportion z-test. Returns PATH_UNKNOWN if more samples are needed.
 */
static enum path_result compare(const struct prober *p, const struct path *path)
{
	unsigned n = path->sample.sent, node = successes(p, path), control = path->sample.control;
	bool routine = path->streak == 0 && path->result != PATH_FAILED;

	if (n == LOSSY_BATCH)
		return node > 0 ? PATH_REACHABLE : PATH_UNKNOWN;
	if (node == 0 && control == 0)
		return has_remote_control(p, path) ? PATH_FAILED : PATH_INCONCLUSIVE;
	if (node == 0 && path->result == PATH_FAILED)
		return PATH_FAILED;
	if (node == n || (routine && node >= control) || (n > BATCH && 4 * node >= 3 * control))
		return PATH_REACHABLE;
	if (3 * node <= 2 * control &&
	    2 * n * (control - node) * (control - node) >=
		    SIGNIFICANCE * SIGNIFICANCE * (node + control) * (2 * n - node - control))
		return PATH_FAILED;
	return n < SAMPLES_MAX ? PATH_UNKNOWN : PATH_REACHABLE;
}

static bool is_comparing(const struct path *path)
{
	return !list_is_empty(&path->in_comparing);
}

static void comparing_set(struct prober *p, struct path *path, bool comparing)
{
	path->group->n_comparing -= is_comparing(path);
	list_del(&path->in_comparing);
	path->group->n_comparing += comparing;
	if (comparing)
		list_add_tail(&p->comparing, &path->in_comparing);
}

/*
 * Selects the next combination of control node and port after an inconclusive comparison, because
 * the control node may be broken too or the port may be closed. Returns false once all combinations
 * have been tried.
 */
static bool alternative_select(struct path *path)
{
	size_t controls = path->spec.n_controls ? path->spec.n_controls : 1;

	path->control++;
	path->port += ++path->silent % controls == 0;
	return path->silent < controls * path->spec.n_ports;
}

/*
 * Returns how many consecutive comparisons must agree to change the path's result. The number
 * doubles after an endpoint change, when kube-proxy's rules on the probed node and the control node
 * briefly differ.
 */
static unsigned confirmations(const struct path *path, usec_t now)
{
	bool recent = path->spec.changed_at && now - path->spec.changed_at < FAULT_MARGIN;

	return recent ? 2 * CONFIRMATIONS : CONFIRMATIONS;
}

static void comparison_evaluate(struct prober *p, struct path *path, usec_t now)
{
	enum path_result result = compare(p, path);

	if (result == PATH_UNKNOWN)
		return;
	path->sample = (struct sample){0};
	path->false_alarms = result == PATH_REACHABLE ? path->false_alarms + 1 : 0;
	path->clean = 0;
	if (path->result == PATH_REACHABLE)
		path->reachable_until = now;
	if (result != PATH_INCONCLUSIVE)
		path->silent = 0;
	else if (alternative_select(path))
		return;
	if ((result == PATH_FAILED) != (path->result == PATH_FAILED) &&
	    ++path->streak < confirmations(path, now)) {
		path->due = now + HOLD_DOWN;
		p->sweep_until = now + RETEST_AFTER;
		return;
	}
	path->streak = 0;
	path->control += result == PATH_REACHABLE;
	path->due = result == PATH_REACHABLE ? now : now + RETEST_AFTER;
	comparing_set(p, path, result == PATH_FAILED);
	result_set(p, path, result);
}

static void routine_evaluate(struct prober *p, struct path *path)
{
	if (successes(p, path) > 0) {
		if (++path->clean == FIRST_BATCH)
			path->false_alarms = 0;
		path->silent = 0;
		result_set(p, path, PATH_REACHABLE);
	} else if (path->group->n_comparing < GROUP_SAMPLE) {
		comparing_set(p, path, true);
		path->due = 0;
	}
	path->sample = (struct sample){0};
}

/* ---- packets ---- */

static void segment_send(struct prober *p, const struct probe *probe, uint16_t port, uint32_t seq,
			 uint8_t flags)
{
	const struct path_spec *spec = &probe->path->spec;
	struct tcp_segment segment = {
		.eth_dst = probe->via,
		.eth_src = spec->source_mac,
		.src = spec->source,
		.dst = spec->vip,
		.src_port = port,
		.dst_port = port_of(probe->path),
		.seq = seq,
		.flags = flags,
	};

	ARRAY_GROW(p->frames, p->n_frames, p->cap_frames);
	tcp_encode(&segment, &p->frames[p->n_frames]);
	p->frames[p->n_frames++].ifindex = spec->ifindex;
}

static void probe_send(struct prober *p, struct path *path, bool control)
{
	const struct path_spec *spec = &path->spec;
	unsigned port = PROBER_PORT_MIN + path->next_port++ % (UINT16_MAX + 1 - PROBER_PORT_MIN);
	struct probe *probe = &p->probes[p->n_probes];

	*probe = (struct probe){
		.path = path,
		.via = control ? spec->controls[path->control % spec->n_controls] : spec->node_mac,
		.control = control,
	};
	path->sample.sent += !control;
	segment_send(p, probe, (uint16_t)port, p->first_seq + (uint32_t)p->n_probes++, SEGMENT_SYN);
}

void prober_recv(struct prober *p, const void *frame, size_t len)
{
	struct tcp_segment s;

	if (!tcp_decode(frame, len, &s) || s.flags != (SEGMENT_SYN | SEGMENT_ACK) ||
	    s.ack - 1 - p->first_seq >= p->n_probes)
		return;
	struct probe *probe = &p->probes[s.ack - 1 - p->first_seq];
	struct path *path = probe->path;

	if (!path || probe->replied || !ip_eq(&s.src, &path->spec.vip) ||
	    !ip_eq(&s.dst, &path->spec.source))
		return;
	probe->replied = true;
	segment_send(p, probe, s.dst_port, s.ack, SEGMENT_RST);
	if (probe->control) {
		path->sample.control++;
	} else if (mac_eq(&s.eth_src, &probe->via)) {
		path->sample.direct++;
		path->has_worked = true;
		health_publish_key(p->health, RECORD_PATH_OK, path->group->node, true);
	} else {
		path->sample.indirect++;
	}
}

bool prober_next_frame(struct prober *p, struct l2_frame *out)
{
	if (p->next_frame == p->n_frames) {
		p->next_frame = p->n_frames = 0;
		return false;
	}
	*out = p->frames[p->next_frame++];
	return true;
}

/* ---- rounds ---- */

/* Moves the first item of a nonempty list to its end and returns it. */
static struct list *rotate(struct list *head)
{
	struct list *first = head->next;

	list_del(first);
	list_add_tail(head, first);
	return first;
}

static void routine_send(struct prober *p, usec_t now)
{
	size_t budget = now < p->sweep_until ? SWEEP_MAX : PROBER_ROUTINE_MAX;

	for (size_t i = 0; i < 8 * budget && p->n_probes < budget && !list_is_empty(&p->rotation);
	     i++) {
		struct group *g = container_of(rotate(&p->rotation), struct group, in_rotation);
		struct path *path = container_of(rotate(&g->paths), struct path, in_group);

		if (path->due > now || is_comparing(path) || group_has_failed(g))
			continue;
		path->due = now + CHECK_INTERVAL;
		probe_send(p, path, false);
	}
}

static int batch_size(const struct path *path)
{
	if (path->sample.sent > 0)
		return BATCH;
	return path->false_alarms >= LOSSY_AFTER ? LOSSY_BATCH : FIRST_BATCH;
}

static void comparisons_send(struct prober *p, usec_t now)
{
	const struct list *last = p->comparing.prev, *item = &p->comparing;

	while (item != last && p->n_probes + 2 * (size_t)BATCH <= PROBER_ROUND_MAX) {
		item = rotate(&p->comparing);
		struct path *path = container_of(item, struct path, in_comparing);

		for (int n = batch_size(path); n > 0 && path->due <= now; n--) {
			probe_send(p, path, false);
			if (path->spec.n_controls > 0)
				probe_send(p, path, true);
		}
	}
}

bool prober_round(struct prober *p, usec_t now)
{
	for (size_t i = 0; i < p->n_probes; i++) {
		struct path *path = p->probes[i].path;

		if (!path || (i > 0 && path == p->probes[i - 1].path))
			continue;
		if (is_comparing(path))
			comparison_evaluate(p, path, now);
		else
			routine_evaluate(p, path);
	}
	p->n_probes = 0;
	p->first_seq = random_u32(p->random);
	routine_send(p, now);
	comparisons_send(p, now);
	bool changed = p->changed;

	p->changed = false;
	return changed;
}

/* ---- paths ---- */

static struct path *path_new(struct prober *p, const char *key, const char *node, const char *group)
{
	struct path *path = xcalloc(1, sizeof(*path));
	struct group *g = table_find(&p->groups, group);

	if (!g) {
		g = xcalloc(1, sizeof(*g));
		g->key = xstrdup(group);
		g->node = xstrdup(node);
		list_init(&g->paths);
		list_add_tail(&p->rotation, &g->in_rotation);
		table_set(&p->groups, group, g);
	}
	g->n_paths++;
	health_publish_key(p->health, RECORD_PATH_FAILED, g->key, group_has_failed(g));
	path->group = g;
	path->key = xstrdup(key);
	path->next_port = random_u32(p->random);
	list_init(&path->in_comparing);
	list_add_head(&g->paths, &path->in_group);
	table_set(&p->paths, key, path);
	return path;
}

static void path_free(struct prober *p, struct path *path)
{
	struct group *g = path->group;

	comparing_set(p, path, false);
	list_del(&path->in_group);
	table_del(&p->paths, path->key);
	free(path->key);
	free(path);
	if (--g->n_paths > 0)
		return;
	list_del(&g->in_rotation);
	table_del(&p->groups, g->key);
	free(g->key);
	free(g->node);
	free(g);
}

/* Discards the probes in flight and the running comparison. */
static void path_restart(struct prober *p, struct path *path)
{
	for (size_t i = 0; i < p->n_probes; i++)
		if (p->probes[i].path == path)
			p->probes[i].path = NULL;
	path->sample = (struct sample){0};
	path->streak = path->silent = 0;
	path->due = 0;
}

static void path_remove(struct prober *p, struct path *path)
{
	const struct group *g = path->group;
	bool last = g->n_paths == 1;

	path_restart(p, path);
	result_set(p, path, PATH_UNKNOWN);
	path_free(p, path);
	if (!last)
		health_publish_key(p->health, RECORD_PATH_FAILED, g->key, group_has_failed(g));
}

void prober_set_path(struct prober *p, const char *node, const char *tenant,
		     const struct path_spec *spec)
{
	_cleanup_free_ char *key = path_key(node, &spec->vip);
	_cleanup_free_ char *group = group_key(node, tenant, &spec->vip);
	_cleanup_free_ char *reverse = path_key(health_self(p->health)->name, &spec->vip);
	struct path *path = table_find(&p->paths, key);
	bool is_control = node_publishes(p, node, RECORD_CONTROL_REQUEST, reverse);
	bool desired = spec->in_use || is_control;

	if (path && (strcmp(path->group->key, group) != 0 || (!desired && !is_comparing(path)))) {
		path_remove(p, path);
		path = NULL;
	}
	if (!path && !desired)
		return;
	path = path ? path : path_new(p, key, node, group);
	path->spec = *spec;
	if (!is_comparing(path) &&
	    ((is_control && !path->is_control) ||
	     (path->result == PATH_INCONCLUSIVE && has_remote_control(p, path)))) {
		path_restart(p, path);
		comparing_set(p, path, true);
	}
	path->is_control = is_control;
	if (!is_control)
		health_publish_key(p->health, RECORD_CONTROL_OK, key, false);
}

void prober_remove(struct prober *p, const char *node, const struct ip *vip)
{
	_cleanup_free_ char *key = path_key(node, vip);
	struct path *path = table_find(&p->paths, key);

	if (path)
		path_remove(p, path);
}

static void target_remove(struct prober *p, const char *node, const struct strs *remaining)
{
	if (strs_contains(remaining, node))
		return;
	table_for_each (&p->paths, e)
		if (strcmp(((struct path *)e->value)->group->node, node) == 0)
			path_remove(p, e->value);
	health_publish_key(p->health, RECORD_PATH_OK, node, false);
}

void prober_set_targets(struct prober *p, const struct strs *nodes)
{
	struct arena *a = arena_new();
	const char **names = arena_calloc(a, nodes->n, sizeof(*names));

	for (size_t i = 0; i < p->targets.n; i++)
		target_remove(p, p->targets.items[i], nodes);
	for (size_t i = 0; i < nodes->n; i++)
		names[i] = arena_strdup(a, nodes->items[i]);
	arena_free(p->target_names);
	p->target_names = a;
	p->targets = (struct strs){names, nodes->n};
}

struct strs prober_targets(const struct prober *p)
{
	return p->targets;
}

const struct ip *prober_next_result(const struct prober *p, const char *node, size_t *pos,
				    enum path_result *result)
{
	for (struct table_entry *e; (e = table_next(&p->paths, pos));) {
		const struct path *path = e->value;

		if (strcmp(path->group->node, node) != 0)
			continue;
		*result = group_has_failed(path->group) ? PATH_FAILED : path->result;
		return &path->spec.vip;
	}
	return NULL;
}

struct prober *prober_new(struct health *health, const struct random_source *random)
{
	struct prober *p = xcalloc(1, sizeof(*p));

	p->health = health;
	p->random = random;
	table_init(&p->paths);
	table_init(&p->groups);
	list_init(&p->rotation);
	list_init(&p->comparing);
	return p;
}

struct prober *prober_free(struct prober *p)
{
	if (!p)
		return NULL;
	table_for_each (&p->paths, e)
		path_free(p, e->value);
	table_fini(&p->paths);
	table_fini(&p->groups);
	arena_free(p->target_names);
	free(p->frames);
	free(p);
	return NULL;
}
