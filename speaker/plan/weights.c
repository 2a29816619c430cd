#include "speaker/plan/weights.h"

#include "metallb/table.h"
#include "metallb/xalloc.h"

#define CHANGE_EACH (5 * USEC_PER_SEC)
#define PER_POD     125000u /* 1 Mbit/s, so that routers with coarse units do not round to 0 */
#define PODS_MAX    (UINT32_MAX / PER_POD)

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

	table_init(&w->paths);
	w->due = USEC_NEVER;
	return w;
}

struct weights *weights_free(struct weights *w)
{
	if (!w)
		return NULL;
	table_for_each (&w->paths, e)
		free(e->value);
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
	struct weight *known;

	if (path->pods == 0)
		return 0;
	_cleanup_free_ char *key = xasprintf("%s %s", prefix_format(&path->prefix, prefix), peer);

	known = table_find(&w->paths, key);
	if (!known) {
		known = xcalloc(1, sizeof(*known));
		table_set(&w->paths, key, known);
	}
	known->used = true;
	if (known->pods != path->pods && known->pods && now - known->changed < CHANGE_EACH) {
		if (known->changed + CHANGE_EACH < w->due)
			w->due = known->changed + CHANGE_EACH;
	} else if (known->pods != path->pods) {
		known->pods = path->pods;
		known->changed = now;
	}
	return (known->pods < PODS_MAX ? known->pods : PODS_MAX) * PER_POD;
}

void weights_end(struct weights *w)
{
	table_for_each (&w->paths, e)
		if (!((struct weight *)e->value)->used)
			free(table_del(&w->paths, e->key));
}

usec_t weights_deadline(const struct weights *w)
{
	return w->due;
}
