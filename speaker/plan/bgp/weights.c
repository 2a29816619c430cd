/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/bgp/weights.h"

#include <sys/param.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"

#define MIN_CHANGE_INTERVAL (5 * USEC_PER_SEC)
/*
 * The bandwidth advertised per pod, in bytes per second (1 Mbit/s). Large enough that routers with
 * coarse units do not round the value to 0.
 */
#define BANDWIDTH_PER_POD 125000u
#define PODS_MAX          (UINT32_MAX / BANDWIDTH_PER_POD)

struct weight {
	uint32_t pods;
	usec_t changed;
	bool used;
};

struct weights {
	struct table paths; /* peer and prefix -> struct weight */
	usec_t due;
};

struct weights *weights_new(void)
{
	struct weights *w = xcalloc(1, sizeof(*w));

	w->due = USEC_NEVER;
	return w;
}

struct weights *weights_free(struct weights *w)
{
	if (!w)
		return NULL;
	table_fini(&w->paths);
	free(w);
	return NULL;
}

void weights_begin(struct weights *w)
{
	w->due = USEC_NEVER;
	table_for_each (&w->paths, e)
		((struct weight *)e->value)->used = false;
}

uint32_t weights_get(struct weights *w, const char *peer, const struct announce_path *path,
		     usec_t now)
{
	char prefix[PREFIX_STR_MAX];
	struct weight *weight;

	if (path->pods == 0)
		return 0;
	_cleanup_free_ char *key = xasprintf("%s %s", prefix_format(&path->prefix, prefix), peer);

	weight = table_ensure(&w->paths, key, sizeof(*weight));
	weight->used = true;
	if (weight->pods != path->pods && weight->pods &&
	    now - weight->changed < MIN_CHANGE_INTERVAL) {
		if (weight->changed + MIN_CHANGE_INTERVAL < w->due)
			w->due = weight->changed + MIN_CHANGE_INTERVAL;
	} else if (weight->pods != path->pods) {
		weight->pods = path->pods;
		weight->changed = now;
	}
	return MIN(weight->pods, PODS_MAX) * BANDWIDTH_PER_POD;
}

void weights_end(struct weights *w)
{
	table_for_each (&w->paths, e)
		if (!((struct weight *)e->value)->used)
			table_del(&w->paths, e->key);
}

usec_t weights_deadline(const struct weights *w)
{
	return w->due;
}
