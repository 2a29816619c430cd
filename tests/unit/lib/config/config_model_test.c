/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the indexed algorithms of config_build() with their definitions on generated input, and
 * tests the lookups and the limits that the decoder would enforce first.
 */
#include "metallb/config.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

static struct arena *arena;
static struct objects objs;
static struct config *cfg;
static struct config_report *report;
static uint32_t seed;

static int reset(void **state)
{
	(void)state;
	cfg = config_free(cfg);
	report = config_report_free(report);
	arena_free(arena);
	arena = arena_new();
	objs = (struct objects){0};
	return 0;
}

static void build(void)
{
	config_free(cfg);
	config_report_free(report);
	config_build(&objs, &(struct config_options){0}, &cfg, &report);
}

static unsigned pick(unsigned n)
{
	uint16_t value;

	random_fill(&seed, &value, sizeof(value));
	return value % n;
}

/* Returns a list of `n` objects of `size` bytes. Their names and ages ascend with their indexes. */
static void *objects_new(size_t n, size_t size)
{
	struct api_object **list = arena_calloc(arena, n, sizeof(*list));

	for (size_t i = 0; i < n; i++) {
		list[i] = arena_alloc(arena, size);
		list[i]->meta =
			(struct meta){.name = arena_printf(arena, "%05zu", i), .namespace = ""};
	}
	return list;
}

/* Sets a list of `objs` to `n` new objects, and returns that list. */
#define OBJECTS(member, type, n)                                                                   \
	(objs.n_##member = (n), (type **)(objs.member = objects_new(objs.n_##member, sizeof(type))))

static struct strs one(const char *text)
{
	return strs_copy(arena, &(struct strs){&text, 1});
}

static struct ip ip_at(unsigned i)
{
	return (struct ip){IP_V4, {10, (uint8_t)(i >> 16), (uint8_t)(i >> 8), (uint8_t)i}};
}

static const char *range_text(unsigned first, unsigned last)
{
	struct ip a = ip_at(first), b = ip_at(last);
	char x[IP_STR_MAX], y[IP_STR_MAX];

	return arena_printf(arena, "%s-%s", ip_format(&a, x), ip_format(&b, y));
}

/* ---- selectors ---- */

static const char *const words[] = {"a", "ab", "b", "rare"};

static struct labels random_labels(void)
{
	struct kv *items = arena_calloc(arena, ARRAY_SIZE(words), sizeof(*items));
	size_t n = 0;

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (pick(i == 3 ? 40 : 2) == 0)
			items[n++] = (struct kv){words[i], words[pick(40) ? pick(3) : 3]};
	return (struct labels){items, n};
}

static struct selector random_selector(void)
{
	static const char *const ops[] = {"In", "NotIn", "Exists", "DoesNotExist"};
	struct selector_expr *exprs = arena_calloc(arena, 2, sizeof(*exprs));
	unsigned key = pick(3);

	for (size_t i = 0; i < 2; i++) {
		enum selector_op op = pick(4);
		struct strs values = {&words[pick(3)], op <= SEL_NOT_IN ? 1 + pick(2) : 0};

		exprs[i] = (struct selector_expr){words[key + i], ops[op], op, values};
	}
	return (struct selector){pick(2) ? random_labels() : (struct labels){0}, exprs, pick(3)};
}

/* Returns one or two different selectors. */
static struct selectors random_selectors(void)
{
	struct selector *s = arena_calloc(arena, 2, sizeof(*s));

	s[0] = random_selector();
	s[1] = random_selector();
	return (struct selectors){s, s[0].n_exprs == s[1].n_exprs ? 1 : 2};
}

/* Checks that `got` names exactly the objects that the selectors match, in order. */
static void expect_selected(const struct strs *got, const struct selectors *s, const void *list,
			    size_t n)
{
	const struct api_object *const *objects = list;
	size_t m = 0;

	for (size_t i = 0; i < n; i++)
		if (selectors_match_any(s, &objects[i]->meta.labels)) {
			assert_true(m < got->n);
			assert_string_equal(got->items[m++], objects[i]->meta.name);
		}
	assert_int_equal(got->n, m);
}

static void expect_scores(const struct l2advertisement *in, const struct config_l2adv *out)
{
	expect_selected(&out->scored_nodes, &(struct selectors){&in->preferred->preference, 1},
			objs.nodes, objs.n_nodes);
	for (size_t i = 0; i < out->scored_nodes.n; i++)
		assert_int_equal(out->scores[i], in->preferred->weight);
}

/* The sizes surround the word boundaries of the bitmaps. */
static void test_selectors_of_many_objects(void **state)
{
	static const unsigned sizes[] = {0, 1, 2, 63, 64, 65, 127, 128, 200};

	for (size_t k = 0; k < ARRAY_SIZE(sizes) * 4; k++, reset(state)) {
		unsigned n = sizes[k / 4];
		struct node **nodes = OBJECTS(nodes, struct node, n);
		struct namespace_ **namespaces = OBJECTS(namespaces, struct namespace_, n);
		struct ipaddresspool **pools = OBJECTS(pools, struct ipaddresspool, n);
		struct l2advertisement **advs = OBJECTS(l2advs, struct l2advertisement, 20);
		struct preferred_node preferred = {7, random_selector()};

		for (unsigned i = 0; i < n; i++) {
			nodes[i]->obj.meta.labels = random_labels();
			namespaces[i]->obj.meta.labels = random_labels();
			pools[i]->obj.meta.labels = random_labels();
			pools[i]->addresses = one(range_text(i, i));
			pools[i]->has_allocation = true;
			pools[i]->namespace_selectors = random_selectors();
		}
		for (size_t i = 0; i < objs.n_l2advs; i++) {
			advs[i]->conflict_policy = "Warn";
			advs[i]->interfaces = one(advs[i]->obj.meta.name);
			advs[i]->node_selectors = i ? random_selectors() : (struct selectors){0};
			advs[i]->pool_selectors = random_selectors();
		}
		advs[0]->preferred = &preferred;
		advs[0]->n_preferred = 1;
		build();
		assert_int_equal(report->n_findings, 0);
		assert_int_equal(cfg->l2advs[0]->nodes.n, n);
		expect_scores(advs[0], cfg->l2advs[0]);
		for (size_t i = 1; i < objs.n_l2advs; i++)
			expect_selected(&cfg->l2advs[i]->nodes, &advs[i]->node_selectors, nodes, n);
		for (size_t i = 0; i < n; i++) {
			size_t m = 0;

			expect_selected(&cfg->pools[i].namespaces, &pools[i]->namespace_selectors,
					namespaces, n);
			for (size_t j = 0; j < objs.n_l2advs; j++)
				if (selectors_match_any(&advs[j]->pool_selectors,
							&pools[i]->obj.meta.labels))
					assert_ptr_equal(cfg->pools[i].l2advs[m++], cfg->l2advs[j]);
			assert_int_equal(cfg->pools[i].n_l2advs, m);
		}
	}
}

/* ---- overlaps ---- */

/* Checks the lookups by IP. `owners` has the pool name of each IP, or NULL. */
static void expect_owners(const char *const *owners, unsigned n)
{
	for (unsigned i = 0; i + 1 < n; i++) {
		struct ip_range pair = {ip_at(i), ip_at(i + 1)};
		const struct config_pool *pool = config_pool_of(cfg, &pair.first);
		const char *last = owners[i + 1];
		const struct config_span *other = config_find_overlap(cfg, &pair, last ? last : "");

		assert_string_equal(pool ? pool->name : "", owners[i] ? owners[i] : "");
		assert_int_equal(other != NULL, owners[i] && owners[i] != last);
		if (other)
			assert_ptr_equal(other->pool, pool);
	}
}

/* Gives a pool two random ranges, and assigns their IPs to it unless one of them is taken. */
static void ranges_assign(struct ipaddresspool *pool, const char **owners, unsigned n,
			  unsigned width)
{
	const char **texts = arena_calloc(arena, 2, sizeof(*texts));
	unsigned first[2], last[2];
	bool taken = false;

	for (size_t i = 0; i < 2; i++) {
		first[i] = pick(n - width);
		last[i] = first[i] + pick(width);
		texts[i] = range_text(first[i], last[i]);
		for (unsigned j = first[i]; j <= last[i]; j++)
			taken |= owners[j] != NULL;
	}
	pool->addresses = (struct strs){texts, 2};
	if (taken || (first[0] <= last[1] && first[1] <= last[0]))
		return;
	for (size_t i = 0; i < 2; i++)
		for (unsigned j = first[i]; j <= last[i]; j++)
			owners[j] = pool->obj.meta.name;
}

/* More than 64 and 4,096 ranges need two and three levels of the bitmap. */
static void test_overlaps_of_many_pools(void **state)
{
	static const struct {
		unsigned rounds, pools, ips, width;
	} cases[] = {{50, 1, 8, 3},     {50, 4, 30, 3},     {20, 32, 200, 20},
		     {5, 300, 900, 90}, {1, 2500, 9000, 4}, {3, 2500, 9000, 1500}};

	for (size_t k = 0; k < ARRAY_SIZE(cases); k++)
		for (unsigned round = 0; round < cases[k].rounds; round++, reset(state)) {
			struct ipaddresspool **pools =
				OBJECTS(pools, struct ipaddresspool, cases[k].pools);
			const char **owners = arena_calloc(arena, cases[k].ips, sizeof(*owners));

			for (size_t i = 0; i < objs.n_pools; i++)
				ranges_assign(pools[i], owners, cases[k].ips, cases[k].width);
			build();
			assert_int_equal(cfg->n_spans / 2 + report->n_errors, objs.n_pools);
			expect_owners(owners, cases[k].ips);
		}
}

/* ---- localPref ---- */

static bool lists_intersect(const struct strs *a, const struct strs *b)
{
	bool any = a->n == 0 || b->n == 0;

	for (size_t i = 0; i < a->n; i++)
		any |= strs_contains(b, a->items[i]);
	return any;
}

static bool have_common_node(const struct selectors *a, const struct selectors *b)
{
	bool any = objs.n_nodes == 0 && (a->n == 0 || b->n == 0);

	for (size_t i = 0; i < objs.n_nodes; i++)
		any |= (!a->n || selectors_match_any(a, &objs.nodes[i]->obj.meta.labels)) &&
		       (!b->n || selectors_match_any(b, &objs.nodes[i]->obj.meta.labels));
	return any;
}

/* Pool 0 has IPv4 addresses, pool 1 has both families, and pool 2 has IPv6 addresses. */
static bool conflict(const struct bgpadvertisement *a, const struct bgpadvertisement *b,
		     size_t pool)
{
	struct strs name = {&objs.pools[pool]->obj.meta.name, 1};

	return lists_intersect(&a->pools, &name) && lists_intersect(&b->pools, &name) &&
	       a->local_pref != b->local_pref && !a->service_selectors.n &&
	       !b->service_selectors.n &&
	       ((pool < 2 && a->aggregation_length == b->aggregation_length) ||
		(pool > 0 && a->aggregation_length_v6 == b->aggregation_length_v6)) &&
	       lists_intersect(&a->peers, &b->peers) &&
	       have_common_node(&a->node_selectors, &b->node_selectors);
}

static void adv_randomize(struct bgpadvertisement *a)
{
	static const struct kv zones[] = {{"zone", "a"}, {"zone", "b"}};
	static const struct selector selectors[] = {{{&zones[0], 1}}, {{&zones[1], 1}}};

	a->link_bandwidth = "";
	a->local_pref = pick(2);
	a->service_selectors = (struct selectors){selectors, pick(8) == 0};
	a->aggregation_length = 32 - (a->service_selectors.n ? 0 : pick(2));
	a->aggregation_length_v6 = 128 - (a->service_selectors.n ? 0 : pick(2));
	a->node_selectors = (struct selectors){&selectors[pick(2)], pick(2)};
	a->peers = (struct strs){&words[pick(3)], pick(3)};
	a->pools = (struct strs){&objs.pools[pick(3)]->obj.meta.name, pick(2)};
}

static void test_local_pref_conflicts(void **state)
{
	static const char *const ranges[] = {"10.0.0.0/24", "10.0.1.0/24", "fd00::/64",
					     "fd01::/64"};
	static const struct kv zones[] = {{"zone", "a"}, {"zone", "b"}};

	for (unsigned round = 0; round < 1500; round++, reset(state)) {
		struct ipaddresspool **pools = OBJECTS(pools, struct ipaddresspool, 3);
		struct node **nodes = OBJECTS(nodes, struct node, round % 4 == 3 ? 70 : round % 4);
		struct bgpadvertisement **advs =
			OBJECTS(bgpadvs, struct bgpadvertisement, 2 + pick(11));
		bool rejected[12] = {0};
		size_t m = 0;

		pools[0]->addresses = (struct strs){&ranges[0], 1};
		pools[1]->addresses = (struct strs){&ranges[1], 2};
		pools[2]->addresses = (struct strs){&ranges[3], 1};
		for (size_t i = 0; i < objs.n_nodes; i++)
			nodes[i]->obj.meta.labels =
				(struct labels){&zones[i + 1 == objs.n_nodes], 1};
		for (size_t i = 0; i < objs.n_bgpadvs; i++)
			adv_randomize(advs[i]);
		build();
		for (size_t pool = 0; pool < 3; pool++)
			for (size_t i = 0; i < objs.n_bgpadvs; i++)
				for (size_t j = 0; j < i; j++)
					rejected[i] |=
						!rejected[j] && conflict(advs[j], advs[i], pool);
		assert_int_equal(cfg->n_bgpadvs + report->n_errors, objs.n_bgpadvs);
		for (size_t i = 0; i < objs.n_bgpadvs; i++)
			if (!rejected[i])
				assert_string_equal(cfg->bgpadvs[m++]->name,
						    advs[i]->obj.meta.name);
		assert_int_equal(cfg->n_bgpadvs, m);
	}
}

/* ---- limits ---- */

static void test_bfd_limits(void **state)
{
	struct bfdprofile *p = *OBJECTS(bfds, struct bfdprofile, 1);
	const struct {
		int64_t *value, min, max;
	} limits[] = {{&p->receive_interval, 10, 60000},
		      {&p->transmit_interval, 10, 60000},
		      {&p->echo_interval, 10, 60000},
		      {&p->detect_multiplier, 2, 255},
		      {&p->minimum_ttl, 1, 254}};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(limits); i++)
		*limits[i].value = BFD_UNSET;
	for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
		const int64_t values[] = {limits[i].min - 1, limits[i].max + 1, limits[i].min,
					  limits[i].max};

		for (size_t j = 0; j < ARRAY_SIZE(values); j++) {
			*limits[i].value = values[j];
			build();
			assert_int_equal(cfg->n_bfds, j >= 2);
			assert_int_equal(report->n_errors, j < 2);
		}
	}
}

static void test_advertisement_limits(void **state)
{
	static const int64_t weights[] = {0, 101, 1, 100}, lengths[] = {-1, 33, 0, 32};
	struct l2advertisement *l2 = *OBJECTS(l2advs, struct l2advertisement, 1);
	struct bgpadvertisement *bgp = *OBJECTS(bgpadvs, struct bgpadvertisement, 1);

	(void)state;
	l2->conflict_policy = bgp->link_bandwidth = "";
	l2->n_preferred = 1;
	for (size_t i = 0; i < ARRAY_SIZE(weights); i++) {
		l2->preferred = &(struct preferred_node){weights[i]};
		bgp->aggregation_length = lengths[i];
		build();
		assert_int_equal(cfg->n_l2advs, i >= 2);
		assert_int_equal(cfg->n_bgpadvs, i >= 2);
	}
}

static void test_warnings_are_limited_per_object(void **state)
{
	struct l2advertisement **advs = OBJECTS(l2advs, struct l2advertisement, 2);
	const char *names[101];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		names[i] = arena_printf(arena, "p%zu", i);
	advs[0]->conflict_policy = advs[1]->conflict_policy = "";
	advs[0]->pools = advs[1]->pools = (struct strs){names, ARRAY_SIZE(names)};
	build();
	assert_int_equal(report->n_findings, 200);
	assert_ptr_equal(report->findings[100].obj, advs[1]);
}

static void test_pool_needs_a_name(void **state)
{
	struct ipaddresspool *pool = *OBJECTS(pools, struct ipaddresspool, 1);

	(void)state;
	pool->obj.meta.name = "";
	pool->addresses = one("10.0.0.0/24");
	objs.bgp_extras = "extra";
	build();
	assert_int_equal(cfg->n_pools, 0);
	assert_string_equal(report->findings[0].field, "metadata.name");
	assert_string_equal(cfg->bgp_extras, "extra");
}

/* ---- lookups and parsers ---- */

static void test_pool_selects(void **state)
{
	static const char *const namespaces[] = {"shop", "web"};
	static const struct kv label = {"app", "a"};
	static const struct selector selector = {{&label, 1}};
	static const struct {
		size_t n_namespaces, n_selectors;
		const char *ns;
		bool labeled, selected;
	} cases[] = {
		{0, 0, "shop", true, false}, /* The namespace selectors match nothing. */
		{1, 0, "shop", false, true},  {1, 0, "shop-prod", true, false},
		{1, 0, "sho", true, false},   {1, 0, "web", true, false},
		{2, 0, "web", false, true},   {0, 1, "any", true, true},
		{0, 1, "any", false, false},  {1, 1, "shop", true, true},
		{1, 1, "shop", false, false}, {1, 1, "web", true, false},
	};

	(void)state;
	assert_true(config_pool_selects(&(struct config_pool){0}, "any", &(struct labels){0}));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct config_pool pool = {.has_allocation = true,
					   .namespaces = {namespaces, cases[i].n_namespaces},
					   .service_selectors = {&selector, cases[i].n_selectors}};

		assert_int_equal(config_pool_selects(&pool, cases[i].ns,
						     &(struct labels){&label, cases[i].labeled}),
				 cases[i].selected);
	}
}

static void test_find_by_name(void **state)
{
	static const struct config_pool pools[] = {{"b"}, {"bbb"}, {"d"}, {"f"}, {"h"}};
	static const char *const missing[] = {"", "a", "bb", "bbbb", "e", "z"};

	(void)state;
	for (size_t n = 0; n <= ARRAY_SIZE(pools); n++) {
		struct config c = {.pools = pools, .n_pools = n};

		for (size_t i = 0; i < ARRAY_SIZE(pools); i++)
			assert_ptr_equal(config_find_pool(&c, pools[i].name),
					 i < n ? &pools[i] : NULL);
		for (size_t i = 0; i < ARRAY_SIZE(missing); i++)
			assert_null(config_find_pool(&c, missing[i]));
	}
}

static void test_address_properties(void **state)
{
	struct ip v4 = ip_of("10.0.255.1"), v6 = ip_of("2001:db00::");

	(void)state;
	for (unsigned i = 0; i < 256; i++) {
		v4.b[3] = (uint8_t)i;
		assert_int_equal(config_ip_is_buggy(&v4), i == 0 || i == 255);
	}
	assert_false(config_ip_is_buggy(&v6));
	assert_true(config_peer_has_family(&(struct config_peer){.address = v4}, &v4));
	assert_false(config_peer_has_family(&(struct config_peer){.address = v4}, &v6));
	assert_true(config_peer_has_family(&(struct config_peer){.address = v4, .dual_stack = true},
					   &v6));
	assert_true(config_peer_has_family(&(struct config_peer){.interface = "eth0"}, &v6));
}

static void test_communities(void **state)
{
	static const char *const valid[] = {"0:0", "65535:19", "90:65535", "large:0:9:4294967295",
					    "large:4294967295:1:0"};
	static const char *const invalid[] = {"",
					      "1",
					      ":",
					      "1:",
					      ":1",
					      "65536:1",
					      "1:65536",
					      "1:/",
					      "1:a",
					      "-1:1",
					      "1:2:3",
					      "1:2:3:4",
					      "large:1",
					      "large:1:2",
					      "large:1:2:",
					      "large:1:2:3:4",
					      "large:1:2:4294967296",
					      "largex1:2:3:4",
					      "larger:1:2:3",
					      "LARGE:1:2:3"};
	char text[COMMUNITY_STR_MAX];
	struct community_value c;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(valid); i++) {
		assert_true(config_parse_community(valid[i], &c));
		assert_string_equal(community_format(&c, text), valid[i]);
	}
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		if (config_parse_community(invalid[i], &c))
			fail_msg("%s was accepted", invalid[i]);
}

static void test_unknown_names(void **state)
{
	struct config_peer peer = {.my_asn = 1, .dynamic_asn = "inter", .interface = "eth0"};
	struct config_peer_error error;
	enum bgp_backend backend;

	(void)state;
	assert_false(config_parse_backend("fr", &backend) ||
		     config_parse_backend("frr-k8s-", &backend));
	assert_false(config_peer_check(&peer, &error));
	assert_string_equal(error.message, "must be internal or external");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_selectors_of_many_objects, reset),
		cmocka_unit_test_setup(test_overlaps_of_many_pools, reset),
		cmocka_unit_test_setup(test_local_pref_conflicts, reset),
		cmocka_unit_test_setup(test_bfd_limits, reset),
		cmocka_unit_test_setup(test_advertisement_limits, reset),
		cmocka_unit_test_setup(test_warnings_are_limited_per_object, reset),
		cmocka_unit_test_setup(test_pool_needs_a_name, reset),
		cmocka_unit_test(test_pool_selects),
		cmocka_unit_test(test_find_by_name),
		cmocka_unit_test(test_address_properties),
		cmocka_unit_test(test_communities),
		cmocka_unit_test(test_unknown_names),
	};

	return cmocka_run_group_tests(tests, NULL, reset);
}
