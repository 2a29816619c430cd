/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/supervisor.h"

#include "metallb/xalloc.h"
#include "speaker/static/status.h"

/* ---- files ---- */

static struct static_config *files_read(const struct static_supervisor *s, struct static_files *out,
					struct err *err)
{
	_cleanup_(buf_fini) struct buf keys = {0};
	struct static_config *cfg = NULL;

	if (s->read(s->path, &out->text, err))
		cfg = static_config_parse(buf_str(&out->text), out->text.len, err);
	if (!cfg)
		err_wrap(err, "%s", s->path);
	else if (!s->read(cfg->key_file, &keys, err) ||
		 !static_keys_parse(buf_str(&keys), keys.len, &out->keys, err))
		err_wrap(err, "keyFile %s", cfg->key_file);
	else
		return cfg;
	out->keys.n = 0; /* A failed read must not equal a later, valid read. */
	return static_config_free(cfg);
}

bool static_files_equal(const struct static_files *a, const struct static_files *b)
{
	return strcmp(buf_str(&a->text), buf_str(&b->text)) == 0 && a->keys.n == b->keys.n &&
	       memcmp(a->keys.keys, b->keys.keys, sizeof(a->keys.keys)) == 0;
}

/*
 * Reloads the configuration. Applies a change only after two identical reads, because a partly
 * written file can be valid.
 */
static void reload(struct static_supervisor *s, usec_t now)
{
	struct static_files files = {0}, *slot = &s->pending;

	s->config_error = (struct err){0};
	struct static_config *cfg = files_read(s, &files, &s->config_error);

	if (!cfg || static_files_equal(&files, &s->applied) ||
	    !static_files_equal(&files, &s->pending)) {
		static_config_free(cfg);
	} else if (static_plan_reload(s->plan, cfg, &files.keys, now, &s->config_error)) {
		outbox_log(&s->plan->log, LOG_INFO, "configuration reloaded", "file", s->path,
			   NULL);
		slot = &s->applied;
	} else {
		err_wrap(&s->config_error, "%s", s->path);
	}
	buf_fini(&slot->text);
	*slot = files;
}

/* ---- running ---- */

static void problems_update(struct static_supervisor *s, usec_t now)
{
	struct table old = s->problems;

	table_init(&s->problems);
	static_problems(s->plan, s->config_error.msg, now, &s->problems);
	table_for_each (&s->problems, e)
		if (!table_del(&old, e->key))
			outbox_log(&s->plan->log, LOG_ERROR, "static mode check failed", "type",
				   e->value, "error", e->key, NULL);
	table_for_each (&old, e)
		outbox_log(&s->plan->log, LOG_INFO, "static mode check recovered", "type", e->value,
			   "error", e->key, NULL);
	table_fini(&old);
}

usec_t static_supervisor_run(struct static_supervisor *s, usec_t now)
{
	if (s->plan->stopping)
		return s->stop_at;
	if (now >= s->reload_at) {
		s->reload_at = now + STATIC_RELOAD_INTERVAL;
		reload(s, now);
	}
	usec_t deadline = static_plan_run(s->plan, now);

	problems_update(s, now);
	return deadline;
}

void static_supervisor_forwarding(struct static_supervisor *s, usec_t until)
{
	/* The rules of all VIPs are deleted together, and drainPeriod may have been shortened. */
	if (until > s->forward_until)
		s->forward_until = until;
}

bool static_supervisor_forwarding_ended(struct static_supervisor *s, usec_t now)
{
	if (!s->forward_until || now < s->forward_until)
		return false;
	s->forward_until = 0;
	return true;
}

bool static_supervisor_stop(struct static_supervisor *s, usec_t now)
{
	if (s->plan->stopping)
		return false;
	s->stop_at = now + STATIC_STOP_TIMEOUT;
	static_plan_stop(s->plan, now);
	return true;
}

bool static_supervisor_is_done(const struct static_supervisor *s, usec_t now)
{
	return s->plan->stopping && (health_is_flushed(s->plan->health) || now >= s->stop_at);
}

/* ---- lifecycle ---- */

struct static_config *static_supervisor_load(struct static_supervisor *s, struct err *err)
{
	return files_read(s, &s->applied, err);
}

const char *static_self_find(const struct static_config *cfg, const char *name,
			     const struct static_host *host, struct err *err)
{
	for (const struct static_member *m = cfg->members; m < cfg->members + cfg->n_members; m++)
		if (*name ? strcmp(name, m->name) == 0 : host->is_local(host->user, &m->address))
			return m->name;
	if (*name)
		err_set(err, "members: no member is named \"%s\" (--node-name)", name);
	else
		err_set(err, "members: none of the addresses belongs to this host");
	return NULL;
}

void static_supervisor_start(struct static_supervisor *s, const struct static_engines *engines,
			     const char *name, struct static_config *cfg, usec_t now)
{
	s->plan = static_plan_new(engines, name, cfg, &s->applied.keys, now);
}

void static_supervisor_fini(struct static_supervisor *s)
{
	s->plan = static_plan_free(s->plan);
	table_fini(&s->problems);
	buf_fini(&s->applied.text);
	buf_fini(&s->pending.text);
}
