/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the cases in tests/unit/lib/config/config_cases/. Each case has these keys:
 *
 *   name      describes the case
 *   options   backend, node, newest (an object's name), ignoreReferences, secretPassthrough
 *   objects   "TYPE NAME [AGE]": the spec, the labels of a node or namespace, or a Secret's fields.
 *             AGE is the creation time in seconds. A spec's key `labels` holds the object's labels.
 *   findings  all findings, in order; none if absent
 *   config    lines that describe the result. Only the types that it mentions are compared.
 */
#include <json-c/json.h>

#include "metallb/config.h"
#include "metallb/duration.h"
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "tests/unit/support/helpers.h"
#include "tests/unit/support/selector_format.h"

#define OBJECTS_MAX 16 /* per kind */

static const char *const type_names[API_KIND_COUNT] = {
	[API_IPADDRESSPOOL] = "pool", [API_L2ADVERTISEMENT] = "l2",  [API_BGPADVERTISEMENT] = "bgp",
	[API_BGPPEER] = "peer",       [API_BFDPROFILE] = "bfd",      [API_COMMUNITY] = "community",
	[API_NODE] = "node",          [API_NAMESPACE] = "namespace", [API_SECRET] = "secret",
};

struct input {
	struct api_object *items[API_KIND_COUNT][OBJECTS_MAX];
	size_t n[API_KIND_COUNT];
};

/* ---- reading a case ---- */

static json_object *get(json_object *o, const char *key)
{
	return json_object_object_get(o, key);
}

static const char *text_of(json_object *o, const char *key)
{
	return get(o, key) ? json_object_get_string(get(o, key)) : "";
}

static struct api_object *object_add(struct input *in, const char *title, json_object *value)
{
	char type[16], name[16];
	int age = 0;
	enum api_kind kind = 0;
	struct err err;

	assert_true(sscanf(title, "%15s %15s %d", type, name, &age) >= 2);
	while (!type_names[kind] || strcmp(type_names[kind], type) != 0)
		assert_true(++kind < API_KIND_COUNT);
	json_object *root = kind == API_SECRET ? json_object_get(value) : json_object_new_object();
	json_object *meta = json_object_new_object();
	json_object *labels =
		kind == API_NODE || kind == API_NAMESPACE ? value : get(value, "labels");

	json_object_object_add(meta, "name", json_object_new_string(name));
	json_object_object_add(meta, "labels", json_object_get(labels));
	json_object_object_add(root, "metadata", meta);
	if (kind != API_SECRET && labels != value)
		json_object_object_add(root, "spec", json_object_get(value));
	struct api_object *obj = api_decode(kind, root, &err);

	if (!obj)
		fail_msg("%s: %s", title, err.msg);
	json_object_put(root);
	obj->meta.created = age * USEC_PER_SEC;
	assert_true(in->n[kind] < OBJECTS_MAX);
	return in->items[kind][in->n[kind]++] = obj;
}

static void build(struct input *in, json_object *c, struct config **cfg,
		  struct config_report **report)
{
	json_object *options = get(c, "options");
	struct config_options opt = {.node = text_of(options, "node"),
				     .ignore_references = get(options, "ignoreReferences"),
				     .secret_passthrough = get(options, "secretPassthrough")};

	assert_true(config_parse_backend(text_of(options, "backend"), &opt.backend));
	json_object_object_foreach(get(c, "objects"), title, value)
	{
		const struct api_object *obj = object_add(in, title, value);

		if (strcmp(obj->meta.name, text_of(options, "newest")) == 0)
			opt.newest = obj;
	}
#define LIST(member, kind) .member = (const void *)in->items[kind], .n_##member = in->n[kind]
	struct objects objs = {
		LIST(pools, API_IPADDRESSPOOL),
		LIST(l2advs, API_L2ADVERTISEMENT),
		LIST(bgpadvs, API_BGPADVERTISEMENT),
		LIST(peers, API_BGPPEER),
		LIST(bfds, API_BFDPROFILE),
		LIST(communities, API_COMMUNITY),
		LIST(nodes, API_NODE),
		LIST(namespaces, API_NAMESPACE),
		LIST(secrets, API_SECRET),
	};

	config_build(&objs, &opt, cfg, report);
	assert_int_equal((*cfg)->backend, opt.backend);
}

/* ---- describing the result: " key=value" for each field that does not have its default ---- */

static void put_flag(struct buf *out, const char *key, bool value)
{
	if (value)
		buf_printf(out, " %s", key);
}

static void put_text(struct buf *out, const char *key, const char *value)
{
	if (*value)
		buf_printf(out, " %s=%s", key, value);
}

static void put_number(struct buf *out, const char *key, int64_t value, int64_t fallback)
{
	if (value != fallback)
		buf_printf(out, " %s=%lld", key, (long long)value);
}

static void put_duration(struct buf *out, const char *key, int64_t ns)
{
	put_text(out, key, ns == DURATION_UNSET ? "" : duration_format(ns, (char[40]){0}));
}

static void put_ip(struct buf *out, const char *key, const struct ip *ip)
{
	put_text(out, key, ip_format(ip, (char[IP_STR_MAX]){0}));
}

static void put_item(struct buf *out, const char *key, size_t i, const char *value)
{
	if (i == 0)
		buf_printf(out, " %s=%s", key, value);
	else
		buf_printf(out, ",%s", value);
}

static void put_list(struct buf *out, const char *key, const struct strs *list)
{
	for (size_t i = 0; i < list->n; i++)
		put_item(out, key, i, list->items[i]);
}

static void put_range(struct buf *out, const char *key, size_t i, const struct ip_range *r)
{
	char text[IP_STR_MAX];

	put_item(out, key, i, ip_format(&r->first, text));
	buf_printf(out, "-%s", ip_format(&r->last, text));
}

static void put_selectors(struct buf *out, const char *key, const struct selectors *s)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();

	for (size_t i = 0; i < s->n; i++)
		put_item(out, key, i, arena_printf(a, "{%s}", selector_format(&s->items[i], a)));
}

static void pool_describe(const struct config_pool *p, struct buf *out)
{
	buf_printf(out, "pool %s", p->name);
	for (size_t i = 0; i < p->n_ranges; i++)
		put_range(out, "ranges", i, &p->ranges[i].range);
	for (size_t i = 0; i < p->n_avoid; i++)
		put_range(out, "avoid", i, &p->avoid[i]);
	for (size_t i = 0; i < p->labels.n; i++)
		put_text(out, p->labels.items[i].key, p->labels.items[i].value);
	put_flag(out, "manual", !p->auto_assign);
	put_flag(out, "avoidBuggy", p->avoid_buggy_ips);
	put_flag(out, "allocation", p->has_allocation);
	put_number(out, "priority", p->priority, 0);
	put_flag(out, "restricted", p->restricts_namespaces);
	put_list(out, "namespaces", &p->namespaces);
	put_selectors(out, "services", &p->service_selectors);
	buf_printf(out, "\nadvertised %s", p->name);
	for (size_t i = 0; i < p->n_l2advs; i++)
		put_item(out, "l2", i, p->l2advs[i]->name);
	for (size_t i = 0; i < p->n_bgpadvs; i++)
		put_item(out, "bgp", i, p->bgpadvs[i]->name);
	buf_add_char(out, '\n');
}

static void l2adv_describe(const struct config_l2adv *a, struct buf *out)
{
	buf_printf(out, "l2 %s", a->name);
	assert_int_equal(a->all_interfaces, a->interfaces.n == 0);
	put_list(out, "interfaces", &a->interfaces);
	put_list(out, "nodes", &a->nodes);
	put_selectors(out, "services", &a->service_selectors);
	for (size_t i = 0; i < a->scored_nodes.n; i++)
		buf_printf(out, " %s+%lld", a->scored_nodes.items[i], (long long)a->scores[i]);
	put_flag(out, "yield", a->yield_on_conflict);
	put_flag(out, "spread", a->spread_connections);
	buf_add_char(out, '\n');
}

static void bgpadv_describe(const struct config_bgpadv *a, struct buf *out)
{
	char text[COMMUNITY_STR_MAX];

	buf_printf(out, "bgp %s", a->name);
	put_number(out, "length", a->aggregation_length, 32);
	put_number(out, "lengthV6", a->aggregation_length_v6, 128);
	put_number(out, "localPref", a->attrs.local_pref, 0);
	put_number(out, "prepend", a->attrs.as_path_prepend, 0);
	for (size_t i = 0; i < a->attrs.n_communities; i++)
		put_item(out, "communities", i, community_format(&a->attrs.communities[i], text));
	put_flag(out, "bandwidth", a->link_bandwidth);
	put_list(out, "nodes", &a->nodes);
	put_list(out, "peers", &a->peers);
	put_selectors(out, "services", &a->service_selectors);
	buf_add_char(out, '\n');
}

static void peer_describe(const struct config_peer *p, struct buf *out)
{
	buf_printf(out, "peer %s", p->name);
	put_number(out, "myASN", p->my_asn, 1);
	put_number(out, "peerASN", p->peer_asn, 2);
	put_number(out, "localASN", p->local_asn, 0);
	put_text(out, "dynamicASN", p->dynamic_asn);
	put_ip(out, "address", &p->address);
	put_text(out, "interface", p->interface);
	put_ip(out, "source", &p->source_address);
	put_ip(out, "id", &p->router_id);
	put_number(out, "port", p->port, 179);
	put_number(out, "hops", p->ttl_security_hops, 0);
	put_duration(out, "hold", p->hold_ns);
	put_duration(out, "keepalive", p->keepalive_ns);
	put_duration(out, "connect", p->connect_ns);
	put_selectors(out, "nodes", &p->node_selectors);
	if (*p->password)
		buf_printf(out, " password=<%s>", p->password);
	put_text(out, "secret", p->secret_name);
	put_text(out, "namespace", p->secret_namespace);
	put_flag(out, "fromSecret", p->password_from_secret);
	put_text(out, "bfd", p->bfd_profile);
	put_text(out, "vrf", p->vrf);
	put_flag(out, "gracefulRestart", p->graceful_restart);
	put_flag(out, "multihop", p->ebgp_multihop);
	put_flag(out, "disableMP", p->disable_mp);
	put_flag(out, "dualStack", p->dual_stack);
	buf_add_char(out, '\n');
}

static void bfd_describe(const struct config_bfd *p, struct buf *out)
{
	buf_printf(out, "bfd %s", p->name);
	put_number(out, "receive", p->receive_interval, BFD_UNSET);
	put_number(out, "transmit", p->transmit_interval, BFD_UNSET);
	put_number(out, "multiplier", p->detect_multiplier, BFD_UNSET);
	put_number(out, "echoInterval", p->echo_interval, BFD_UNSET);
	put_number(out, "ttl", p->minimum_ttl, BFD_UNSET);
	put_flag(out, "echo", p->echo_mode);
	put_flag(out, "passive", p->passive_mode);
	buf_add_char(out, '\n');
}

static void config_describe(const struct config *cfg, struct buf *out)
{
	for (size_t i = 0; i < cfg->n_pools; i++) {
		assert_ptr_equal(config_find_pool(cfg, cfg->pools[i].name), &cfg->pools[i]);
		if (!cfg->pools[i].rejected)
			pool_describe(&cfg->pools[i], out);
	}
	for (size_t i = 0; i < cfg->n_l2advs; i++)
		l2adv_describe(cfg->l2advs[i], out);
	for (size_t i = 0; i < cfg->n_bgpadvs; i++)
		bgpadv_describe(cfg->bgpadvs[i], out);
	for (size_t i = 0; i < cfg->n_peers; i++) {
		assert_ptr_equal(config_find_peer(cfg, cfg->peers[i].name), &cfg->peers[i]);
		peer_describe(&cfg->peers[i], out);
	}
	for (size_t i = 0; i < cfg->n_bfds; i++) {
		assert_ptr_equal(config_find_bfd(cfg, cfg->bfds[i].name), &cfg->bfds[i]);
		bfd_describe(&cfg->bfds[i], out);
	}
}

/* "strict" is an error that MetalLB does not report. */
static void report_describe(const struct config_report *report, struct buf *out)
{
	static const char *const severities[][2] = {[FINDING_ERROR] = {"strict", "error"},
						    [FINDING_TRANSIENT] = {"?", "transient"},
						    [FINDING_WARNING] = {"warning", "?"}};
	size_t counts[ARRAY_SIZE(severities)] = {0};

	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		counts[f->severity]++;
		buf_printf(out, "%s %s %s %s %s\n", severities[f->severity][f->metallb],
			   type_names[f->obj->kind], f->obj->meta.name, f->field, f->message);
	}
	assert_int_equal(report->n_errors, counts[FINDING_ERROR]);
}

/* ---- running ---- */

/* Appends the lines of `all` that begin with the same word as a line of `want`. */
static void lines_select(char *all, const char *want, struct buf *out)
{
	_cleanup_free_ char *lines = xasprintf("\n%s", want);

	for (char *line; (line = strsep(&all, "\n"));) {
		_cleanup_free_ char *start = xasprintf("\n%.*s ", (int)strcspn(line, " "), line);

		if (strstr(lines, start))
			buf_printf(out, "%s\n", line);
	}
}

static bool case_run(void *failures, json_object *c, size_t line, struct err *err)
{
	struct buf all = {0}, got = {0}, want = {0};
	struct config_report *report;
	struct input in = {0};
	struct config *cfg;

	(void)err;
	build(&in, c, &cfg, &report);
	report_describe(report, &got);
	/* The configuration must outlive its input. */
	for (size_t kind = 0; kind < API_KIND_COUNT; kind++)
		for (size_t i = 0; i < in.n[kind]; i++)
			api_object_free(in.items[kind][i]);
	config_describe(cfg, &all);
	lines_select(all.data, text_of(c, "config"), &got);
	buf_printf(&want, "%s%s", text_of(c, "findings"), text_of(c, "config"));
	if (strcmp(buf_str(&got), buf_str(&want)) != 0) {
		print_error("line %zu: %s\nwant:\n%sgot:\n%s\n", line, text_of(c, "name"),
			    buf_str(&want), buf_str(&got));
		++*(int *)failures;
	}
	config_free(cfg);
	config_report_free(report);
	buf_fini(&all);
	buf_fini(&got);
	buf_fini(&want);
	return true;
}

static void test_file(void **state)
{
	_cleanup_free_ char *path =
		xasprintf(SOURCE_DIR "/tests/unit/lib/config/config_cases/%s", (char *)*state);
	_cleanup_(buf_fini) struct buf text = {0};
	struct err err;
	int failures = 0;

	assert_int_equal(file_read(path, YAML_TEXT_MAX, &text), 0);
	if (!yaml_parse_stream(text.data, text.len, case_run, &failures, &err))
		fail_msg("%s: %s", path, err.msg);
	assert_int_equal(failures, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		{"pools", test_file, .initial_state = "pools.yaml"},
		{"advertisements", test_file, .initial_state = "advertisements.yaml"},
		{"peers", test_file, .initial_state = "peers.yaml"},
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
