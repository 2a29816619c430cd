/*
 * Data path probes. Node 0 probes node 1. Node 2, if present, is the control: the node whose
 * results node 1 is compared with.
 */
#include "metallb/xalloc.h"
#include "speaker/health/prober.h"
#include "speaker/health/tcp.h"
#include "speaker/health/timers.h"
#include "tests/sim/mesh.h"
#include "tests/unit/helpers.h"

struct lab {
	struct mesh *mesh;
	struct prober *probers[2];
	uint8_t family;
	unsigned loss[3]; /* percentage of probes lost through each node */
	unsigned broken;  /* Node 1 drops probes for VIPs with an index below this number. */
	bool rerouted;    /* Node 1 routes probes to node 2, which replies. */
	bool closed_port; /* The Service lists port 79 first, which never replies. */
	uint32_t ack_offset;
	size_t peak; /* highest number of SYNs sent in one probe round */
};

static struct lab lab_new(size_t n)
{
	struct mesh *m = mesh_new(n, n, 4);
	struct lab lab = {.mesh = m, .family = IP_V4};

	for (size_t i = 0; i < 2; i++) {
		const char *target = m->nodes[1 - i].name;

		lab.probers[i] = prober_new(m->nodes[i].health, &m->random);
		prober_set_targets(lab.probers[i], &(struct strs){&target, 1});
	}
	return lab;
}

static void lab_fini(struct lab *lab)
{
	prober_free(lab->probers[0]);
	prober_free(lab->probers[1]);
	mesh_free(lab->mesh);
}

static struct ip vip_of(const struct lab *lab, unsigned n)
{
	return (struct ip){lab->family, {32, 1, (uint8_t)(n >> 8), (uint8_t)n}};
}

static void path_set(struct lab *lab, uint8_t via, const char *tenant, unsigned vip)
{
	struct path_spec spec = {
		.vip = vip_of(lab, vip),
		.source = {lab->family, {32, 2}},
		.ports = {lab->closed_port ? 79 : 80, 80},
		.n_ports = lab->closed_port ? 2 : 1,
		.node_mac = {{2, via}},
		.controls = {{{2, 2}}},
		.n_controls = lab->mesh->n - 2,
		.in_use = via == 1,
	};

	prober_set_path(lab->probers[1 - via], lab->mesh->nodes[via].name, tenant, &spec);
}

static bool reply(struct lab *lab, struct prober *p, const struct tcp_segment *syn)
{
	struct tcp_segment s = {.eth_src = syn->eth_dst,
				.src = syn->dst,
				.dst = syn->src,
				.src_port = syn->dst_port,
				.dst_port = syn->src_port,
				.ack = syn->seq + 1,
				.flags = SEGMENT_SYN | SEGMENT_ACK};
	unsigned via = syn->eth_dst.b[1], vip = syn->dst.b[2] * 256u + syn->dst.b[3];
	struct l2_frame f;

	if (syn->dst_port != 80 || (via == 1 && vip < lab->broken) ||
	    random_below(&lab->mesh->random, 100) < lab->loss[via])
		return false;
	if (lab->rerouted)
		s.eth_src.b[1] = 2;
	s.ack += via == 1 ? lab->ack_offset : 0;
	tcp_encode(&s, &f);
	prober_recv(p, f.data, f.len);
	return s.ack == syn->seq + 1;
}

static void round_run(struct lab *lab, struct prober *p)
{
	size_t syns = 0, half_open = 0;
	struct tcp_segment s;
	struct l2_frame f;

	prober_round(p, lab->mesh->now);
	while (prober_next_frame(p, &f)) {
		assert_true(tcp_decode(f.data, f.len, &s));
		assert_true(s.src_port >= PROBER_PORT_MIN);
		assert_in_range(s.dst_port, 80 - lab->closed_port, 80);
		if (s.flags == SEGMENT_RST) {
			half_open--;
		} else {
			syns++;
			half_open += reply(lab, p, &s);
		}
	}
	assert_int_equal(half_open, 0);
	lab->peak = syns > lab->peak ? syns : lab->peak;
}

static void run(struct lab *lab, usec_t duration)
{
	for (; duration > 0; duration -= PROBE_ROUND) {
		/*
		 * With two nodes, set the probed paths again in every round. The real speaker does
		 * so whenever a record for control (comparison) probes changes.
		 */
		for (uint8_t via = 0; lab->mesh->n == 2 && via < 2; via++)
			path_set(lab, via, "a", 0);
		round_run(lab, lab->probers[0]);
		round_run(lab, lab->probers[1]);
		mesh_run(lab->mesh, 10 * MS);
		lab->mesh->now += PROBE_ROUND - 10 * MS;
	}
}

/* Returns whether the probed node has received a report that its data path failed. */
static bool has_failed(const struct lab *lab, const char *tenant, unsigned n)
{
	const struct mesh_node *node = &lab->mesh->nodes[1];
	struct ip vip = vip_of(lab, n);

	return path_has_failed(node->health, node->name, tenant, &vip);
}

static void test_failure_and_recovery(void **state)
{
	(void)state;
	for (size_t i = 0; i < 4; i++) {
		struct lab lab = lab_new(2 + i / 2);

		lab.family = i % 2 ? IP_V6 : IP_V4;
		path_set(&lab, 1, "a", 0);
		run(&lab, 3 * SEC);
		assert_false(has_failed(&lab, "a", 0));
		lab.broken = 1;
		run(&lab, 8 * SEC);
		assert_true(has_failed(&lab, "a", 0));
		assert_int_equal(mesh_view(lab.mesh, 0, 1)->state, NODE_DEGRADED);
		lab.broken = 0;
		run(&lab, 15 * SEC);
		assert_false(has_failed(&lab, "a", 0));
		assert_int_equal(mesh_view(lab.mesh, 0, 1)->state, NODE_UP);
		lab_fini(&lab);
	}
}

static void test_loss_on_all_nodes_is_no_failure(void **state)
{
	static const unsigned losses[] = {5, 50, 90, 100};

	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_SIZE(losses); i++) {
		struct lab lab = lab_new(3 - i % 2);

		path_set(&lab, 1, "a", 0);
		run(&lab, 2 * SEC);
		lab.loss[0] = lab.loss[1] = lab.loss[2] = losses[i / 2];
		run(&lab, 60 * SEC);
		lab.loss[0] = lab.loss[1] = lab.loss[2] = 0;
		run(&lab, 10 * SEC);
		if (lab.mesh->entered[NODE_DEGRADED] > 0)
			fail_msg("%zu nodes, %u%% loss", lab.mesh->n, losses[i / 2]);
		lab_fini(&lab);
	}
}

static void test_brief_outage_is_ignored_but_partial_loss_is_not(void **state)
{
	struct lab lab = lab_new(3);

	(void)state;
	path_set(&lab, 1, "a", 0);
	lab.loss[1] = 100;
	run(&lab, 2 * SEC);
	lab.loss[1] = 0;
	run(&lab, 10 * SEC);
	assert_int_equal(lab.mesh->entered[NODE_DEGRADED], 0);
	lab.loss[1] = 60;
	run(&lab, 20 * SEC);
	assert_true(has_failed(&lab, "a", 0));
	lab_fini(&lab);
}

static void test_failure_is_confined_to_vip_then_tenant_and_family(void **state)
{
	struct lab lab = lab_new(3);

	(void)state;
	for (unsigned i = 0; i < 6; i++)
		path_set(&lab, 1, i < 5 ? "a" : "b", i);
	lab.broken = 1;
	run(&lab, 10 * SEC);
	assert_true(has_failed(&lab, "a", 0));
	assert_false(has_failed(&lab, "a", 4));
	lab.broken = 3;
	run(&lab, 10 * SEC);
	assert_true(has_failed(&lab, "a", 4));
	assert_false(has_failed(&lab, "b", 5));
	lab.family = IP_V6;
	assert_false(has_failed(&lab, "a", 4));
	prober_set_targets(lab.probers[0], &(struct strs){0});
	run(&lab, SEC);
	assert_int_equal(mesh_view(lab.mesh, 2, 1)->state, NODE_UP);
	lab_fini(&lab);
}

static void test_working_vip_ends_the_failure_of_its_tenant(void **state)
{
	struct lab lab = lab_new(3);

	(void)state;
	path_set(&lab, 1, "a", 0);
	lab.broken = 1;
	run(&lab, 10 * SEC);
	assert_true(has_failed(&lab, "a", 1));
	path_set(&lab, 1, "a", 1);
	run(&lab, 10 * SEC);
	assert_true(has_failed(&lab, "a", 0));
	assert_false(has_failed(&lab, "a", 1));
	struct ip working = vip_of(&lab, 1);

	prober_remove(lab.probers[0], lab.mesh->nodes[1].name, &working);
	run(&lab, SEC);
	assert_true(has_failed(&lab, "a", 1));
	lab_fini(&lab);
}

static void test_traffic_is_bounded_with_10000_vips(void **state)
{
	struct lab lab = lab_new(3);
	char tenants[10][2] = {0};

	(void)state;
	for (unsigned i = 0; i < 10000; i++) {
		tenants[i % 10][0] = (char)('a' + i % 10);
		path_set(&lab, 1, tenants[i % 10], i);
	}
	run(&lab, 10 * SEC);
	assert_int_equal(lab.peak, PROBER_ROUTINE_MAX);
	lab.loss[1] = 100;
	run(&lab, 9 * SEC);
	for (unsigned i = 0; i < 10; i++)
		assert_true(has_failed(&lab, tenants[i], i));
	assert_in_range(lab.peak, 1, PROBER_ROUND_MAX);
	lab_fini(&lab);
}

static void test_reply_from_another_node_counts_only_without_kube_proxy(void **state)
{
	struct lab lab = lab_new(3);

	(void)state;
	path_set(&lab, 1, "a", 0);
	run(&lab, 2 * SEC);
	lab.rerouted = true;
	run(&lab, 10 * SEC);
	assert_false(has_failed(&lab, "a", 0));
	health_set_status(lab.mesh->nodes[1].health,
			  (struct node_status){PHASE_READY, 0, FLAG_KUBE_PROXY}, lab.mesh->now);
	run(&lab, 10 * SEC);
	assert_true(has_failed(&lab, "a", 0));
	lab_fini(&lab);
}

static void test_forged_reply_is_ignored(void **state)
{
	struct lab lab = lab_new(3);

	(void)state;
	path_set(&lab, 1, "a", 0);
	lab.ack_offset = PROBER_ROUND_MAX;
	run(&lab, 10 * SEC);
	assert_true(has_failed(&lab, "a", 0));
	lab_fini(&lab);
}

static void test_closed_port_is_skipped(void **state)
{
	struct lab lab = lab_new(3);

	(void)state;
	lab.closed_port = true;
	path_set(&lab, 1, "a", 0);
	run(&lab, 10 * SEC);
	assert_false(has_failed(&lab, "a", 0));
	lab.broken = 1;
	run(&lab, 10 * SEC);
	assert_true(has_failed(&lab, "a", 0));
	lab_fini(&lab);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failure_and_recovery),
		cmocka_unit_test(test_loss_on_all_nodes_is_no_failure),
		cmocka_unit_test(test_brief_outage_is_ignored_but_partial_loss_is_not),
		cmocka_unit_test(test_failure_is_confined_to_vip_then_tenant_and_family),
		cmocka_unit_test(test_working_vip_ends_the_failure_of_its_tenant),
		cmocka_unit_test(test_traffic_is_bounded_with_10000_vips),
		cmocka_unit_test(test_reply_from_another_node_counts_only_without_kube_proxy),
		cmocka_unit_test(test_closed_port_is_skipped),
		cmocka_unit_test(test_forged_reply_is_ignored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
