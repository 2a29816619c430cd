/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/services/write_conflicts.h"

#include "metallb/config_state.h"

struct removals {
	uint64_t count;
	usec_t expires;
};

void write_conflicts_fini(struct write_conflicts *w)
{
	table_fini(&w->services);
}

void write_conflicts_add(struct write_conflicts *w, const char *key, usec_t now)
{
	struct removals *r = table_ensure(&w->services, key, sizeof(*r));

	r->count = now < r->expires ? r->count + 1 : 1;
	r->expires = now + WRITE_CONFLICT_QUIET;
	if (r->count == WRITE_CONFLICT_REMOVALS)
		w->due = 0;
}

void write_conflicts_forget(struct write_conflicts *w, const char *key)
{
	if (table_del(&w->services, key))
		w->due = 0;
}

void write_conflicts_report(struct write_conflicts *w, json_object *errors, usec_t now)
{
	w->due = USEC_NEVER;
	table_for_each (&w->services, e) {
		const struct removals *r = e->value;

		if (now >= r->expires || r->count < WRITE_CONFLICT_REMOVALS)
			continue;
		config_state_add_error(errors, CONFIG_STATE_WRITE_CONFLICT, e->key,
				       "another controller keeps removing its load balancer IP");
		if (r->expires < w->due)
			w->due = r->expires;
	}
}
