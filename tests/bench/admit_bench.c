/*
 * Measures the CPU time of the worst-case admission reviews (tests/probe/worst_reviews.h) with
 * 1,000 pools, and of the longest step of a maximum-size BGPPeer conversion. Prints one JSON object
 * per metric. An optional argument selects reviews by a substring of their name.
 */
#include <time.h>

#include "metallb/serve.h"
#include "operator/webhook/convert.h"
#include "tests/probe/worst_reviews.h"

#define RUNS 5

struct figure {
	double min, max, sum;
	int runs;
};

static double cpu_ms(void)
{
	struct timespec t;

	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
	return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void figure_add(struct figure *f, double took)
{
	f->min = f->runs == 0 || took < f->min ? took : f->min;
	f->max = took > f->max ? took : f->max;
	f->sum += took;
	f->runs++;
}

static void figure_print(const struct figure *f, const char *name, const char *more, size_t bytes)
{
	printf("{\"bench\":\"admit\",\"metric\":\"%s%s, %.2f MB\",\"unit\":\"ms\",\"value\":%.1f,"
	       "\"runs\":%d,\"min\":%.1f,\"max\":%.1f}\n",
	       name, more, (double)bytes / 1e6, f->sum / f->runs, f->runs, f->min, f->max);
	fflush(stdout);
}

static void measure(const struct world *world, enum api_kind kind, const char *name,
		    const char *more, struct buf *body)
{
	struct figure f = {0};

	for (int i = 0; i < RUNS; i++) {
		struct admit_outcome outcome;
		struct buf out = {0};
		double since = cpu_ms();

		if (admit_review(&world->snapshot, kind, buf_str(body), body->len, &out,
				 &outcome) != 200)
			abort();
		figure_add(&f, cpu_ms() - since);
		buf_fini(&out);
	}
	figure_print(&f, name, more, body->len);
	buf_fini(body);
}

static void measure_conversion(void)
{
	struct figure f = {0};
	struct buf body = {0};

	worst_format_conversion(SERVE_BODY_MAX, &body);
	for (int i = 0; i < RUNS; i++) {
		struct conversion c;
		struct buf out = {0};
		double since = cpu_ms(), now, longest = 0;
		int status = conversion_init(&c, buf_str(&body), body.len, &out);

		while (!status) {
			status = conversion_step(&c, &out);
			now = cpu_ms();
			longest = now - since > longest ? now - since : longest;
			since = now;
		}
		if (status != 200)
			abort();
		conversion_fini(&c);
		buf_fini(&out);
		figure_add(&f, longest);
	}
	figure_print(&f, "BGPPeers converted", ", longest step", body.len);
	buf_fini(&body);
}

int main(int argc, char **argv)
{
	const char *only = argc > 1 ? argv[1] : "";
	struct buf body = {0};
	struct world world;

	world_init(&world, 1000);
	for (size_t i = 0; i < ARRAY_SIZE(worst_reviews); i++)
		for (int update = 0; update < 2 && strstr(worst_reviews[i].name, only); update++) {
			const struct worst *w = &worst_reviews[i];

			worst_format(w, worst_count(w, update), update, &body);
			measure(&world, w->kind, w->name, update ? ", updated" : "", &body);
		}
	worst_format(&worst_reviews[0], 180000, true, &body);
	measure(&world, API_IPADDRESSPOOL, "IPAddressPool", ", rejected before parsing", &body);
	worst_format_delete(&body);
	measure(&world, API_IPADDRESSPOOL, "IPAddressPool deleted", ", 2,000 Services use it",
		&body);
	measure_conversion();
	world_fini(&world);
	return 0;
}
