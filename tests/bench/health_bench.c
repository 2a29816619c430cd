/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures the packets and the CPU time of one node's health engine, when idle and when a node
 * loses power. System calls are not included. Prints one JSON object per metric.
 */
#include <stdio.h>

#include "tests/sim/mesh.h"

#define ACTIVE       9 /* the measured nodes and their ring neighbors */
#define IDLE_SECONDS 60

enum { FAILING = 2, NEIGHBOR = 3, DISTANT = 6 };

static void print(const struct mesh *m, const char *what, const char *metric, const char *unit,
		  double value)
{
	printf("{\"bench\": \"health\", \"metric\": \"%zu nodes, %s: %s\", \"unit\": \"%s\", "
	       "\"value\": %.4f, \"runs\": 1, \"min\": %.4f, \"max\": %.4f}\n",
	       m->n, what, metric, unit, value, value, value);
}

static void report(const struct mesh *m, size_t node, const char *what, double divisor)
{
	print(m, what, "sent", "packets", (double)m->nodes[node].sent / divisor);
	print(m, what, "CPU", "ms", 1000 * m->nodes[node].cpu_seconds / divisor);
}

static bool measure(size_t n)
{
	struct mesh *m = mesh_new(n, n < ACTIVE ? n : ACTIVE, 12);

	for (size_t i = 0; i < m->n_active; i++)
		m->nodes[i].timed = true;
	mesh_run(m, IDLE_SECONDS * SEC);
	report(m, NEIGHBOR, "idle, per second", IDLE_SECONDS);
	mesh_reset_counters(m);
	m->nodes[FAILING].off = true;
	mesh_run(m, SEC);
	report(m, NEIGHBOR, "failure, ring neighbor", 1);
	if (n > DISTANT)
		report(m, DISTANT, "failure, other node", 1);
	bool detected = m->entered[NODE_DOWN] == m->n_active - 1;

	mesh_free(m);
	return detected;
}

int main(void)
{
	if (measure(5) && measure(5000))
		return 0;
	fputs("health_bench: not every node detected exactly one failure\n", stderr);
	return 1;
}
