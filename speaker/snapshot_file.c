/*
 * Writes the snapshot in short time slices so that ARP and NDP replies are not delayed. The keys of
 * all objects are collected first. The objects are then written to a temporary file, which replaces
 * the old one. Concurrent changes trigger another snapshot.
 */
#include "speaker/snapshot_file.h"

#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/file.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/snapshot.h"

#define BOOT_ID "/proc/sys/kernel/random/boot_id"

/*
 * Seconds to wait at startup for the API server's first list response, and for all list responses,
 * before restoring the snapshot.
 */
#define FIRST_LIST_S 1.
#define ALL_LISTS_S  10.

#define WRITE_DELAY_S      2.   /* delay between the first change and the write */
#define WRITE_DELAY_FACTOR 500. /* extra delay, as a multiple of the last write's duration */
#define SLICE_TIME_MAX     (2 * USEC_PER_MSEC)
#define SLICE_OBJECTS      16 /* objects written between clock reads */

struct item {
	enum api_kind kind;
	const char *key;
};

struct snapshot_file {
	struct ev_loop *loop;
	struct cache *cache;
	struct cache_watch *watch;
	const struct members *members;
	char *path, *temporary, *boot;
	struct snapshot_id id;
	ev_tstamp started;
	ev_timer restore, write;
	bool dirty;

	/* The write in progress. `fd` is -1 if there is none. */
	int fd;
	struct arena *arena;
	struct item *items;
	size_t n_items, next, size;
	struct snapshot_writer writer;
	usec_t spent;
	bool failed; /* The last write failed, and the error has been logged. */
};

/* ---- writing ---- */

/*
 * Selects the objects to save. Of a namespace's Secrets, only basic-auth ones hold BGP passwords.
 */
static bool should_save(const struct cache *w, const struct api_object *obj)
{
	if (obj->kind == API_SECRET)
		return cache_has_password_copies(w) ||
		       strcmp(((const struct secret *)obj)->type, "kubernetes.io/basic-auth") == 0;
	return obj->kind != API_SERVICEBGPSTATUS && obj->kind != API_BGPSESSION &&
	       obj->kind != API_CONFIGURATIONSTATE && !cache_is_unused_slice(w, obj);
}

static void kind_collect(struct snapshot_file *f, enum api_kind kind)
{
	const struct kube_store *store = cache_store(f->cache, kind);
	const char *key;
	const void *obj;
	size_t pos = 0;

	while ((obj = kube_store_next(store, &pos, &key)))
		if (should_save(f->cache, obj))
			f->items[f->n_items++] = (struct item){kind, arena_strdup(f->arena, key)};
}

static void items_collect(struct snapshot_file *f)
{
	size_t max = 0;

	for (int k = 0; k < API_KIND_COUNT; k++)
		max += kube_store_count(cache_store(f->cache, (enum api_kind)k));
	f->arena = arena_new();
	f->items = arena_calloc(f->arena, max, sizeof(*f->items));
	f->n_items = f->next = 0;
	for (int k = 0; k < API_KIND_COUNT; k++)
		kind_collect(f, (enum api_kind)k);
}

static void write_stop(struct snapshot_file *f)
{
	close(f->fd);
	f->fd = -1;
	f->arena = arena_free(f->arena);
	snapshot_writer_fini(&f->writer);
}

/*
 * Handles a failed write. Also deletes the old snapshot, which would otherwise grow increasingly
 * stale.
 */
static void write_fail(struct snapshot_file *f, const char *reason)
{
	if (!f->failed)
		log_warn("snapshot: write failed", "file", f->path, "error", reason, NULL);
	f->failed = true;
	unlink(f->temporary);
	unlink(f->path);
}

static bool bytes_write(struct snapshot_file *f, const struct buf *out)
{
	f->size += out->len;
	if (f->size > SNAPSHOT_SIZE_MAX) {
		write_fail(f, "larger than 100 MiB");
		return false;
	}
	for (size_t done = 0; done < out->len;) {
		ssize_t n = write(f->fd, out->data + done, out->len - done);

		if (n < 0) {
			write_fail(f, strerror(errno));
			return false;
		}
		done += (size_t)n;
	}
	return true;
}

static bool write_begin(struct snapshot_file *f)
{
	const struct gsp_keyring *ring = members_keyring(f->members);
	struct buf out = {0};
	bool ok;

	f->dirty = false;
	f->size = 0;
	f->spent = 0;
	f->fd = open(f->temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (f->fd < 0) {
		write_fail(f, strerror(errno));
		return false;
	}
	items_collect(f);
	snapshot_begin(&f->writer, &f->id, ring, &random_system, &out);
	ok = bytes_write(f, &out);
	buf_fini(&out);
	return ok;
}

/* Writes objects until the deadline, and the end marker after the last. Returns false on error. */
static bool write_objects(struct snapshot_file *f, usec_t until)
{
	struct buf out = {0};
	bool ok;

	for (size_t i = 1; f->next < f->n_items; i++) {
		const struct item *item = &f->items[f->next++];
		const void *obj = kube_store_find(cache_store(f->cache, item->kind), item->key);

		if (obj)
			snapshot_add(&f->writer, obj, &out);
		if (i % SLICE_OBJECTS == 0 && clock_now() >= until)
			break;
	}
	if (f->next == f->n_items)
		snapshot_end(&f->writer, &out);
	ok = bytes_write(f, &out);
	buf_fini(&out);
	return ok;
}

static void write_end(struct snapshot_file *f)
{
	if (rename(f->temporary, f->path) < 0) {
		write_fail(f, strerror(errno));
		return;
	}
	f->failed = false;
	log_debug("snapshot: written", "file", f->path, "objects", log_int((long long)f->n_items),
		  "bytes", log_int((long long)f->size), "us", log_int(f->spent), NULL);
}

/* Writes for one time slice. Returns true if the write has completed or failed. */
static bool write_slice(struct snapshot_file *f, usec_t time_max)
{
	usec_t started = clock_now();
	bool ok = f->fd >= 0 || write_begin(f);

	ok = ok && write_objects(f, started + time_max);
	f->spent += clock_now() - started;
	if (ok && f->next < f->n_items)
		return false;
	if (ok)
		write_end(f);
	if (f->fd >= 0)
		write_stop(f);
	return true;
}

static void schedule(struct snapshot_file *f, double seconds)
{
	ev_timer_stop(f->loop, &f->write);
	ev_timer_set(&f->write, seconds, 0.);
	ev_timer_start(f->loop, &f->write);
}

static void schedule_next(struct snapshot_file *f)
{
	schedule(f, WRITE_DELAY_S + WRITE_DELAY_FACTOR * (double)f->spent / 1e6);
}

static void on_write(struct ev_loop *loop, ev_timer *t, int revents)
{
	struct snapshot_file *f = t->data;

	(void)loop;
	(void)revents;
	bool done = !cache_is_synced(f->cache) || write_slice(f, SLICE_TIME_MAX);

	if (!done)
		schedule(f, 0.);
	else if (f->dirty)
		schedule_next(f);
}

void snapshot_file_mark_dirty(struct snapshot_file *f)
{
	if (!f || f->dirty)
		return;
	f->dirty = true;
	if (f->fd < 0)
		schedule_next(f);
}

/* ---- reading ---- */

static void objects_restore(struct snapshot_file *f, struct snapshot *s)
{
	if (s->n_undecodable > 0)
		log_warn("snapshot: skipping objects that cannot be decoded", "objects",
			 log_int((long long)s->n_undecodable), "first", s->decode_error.msg, NULL);
	log_warn("timed out syncing with the API server, restoring the cache from the snapshot",
		 "objects", log_int((long long)s->n), NULL);
	for (size_t i = 0; i < s->n; i++) {
		cache_watch_restore(f->watch, s->objects[i]);
		s->objects[i] = NULL;
	}
	cache_set_restored(f->cache);
}

static void restore(struct snapshot_file *f)
{
	const struct gsp_keyring *ring = members_keyring(f->members);
	struct buf data = {0};
	struct snapshot s = {0};
	struct err err;

	int r = file_read(f->path, SNAPSHOT_SIZE_MAX, &data);

	if (r < 0)
		log_info("timed out syncing with the API server, and no snapshot is available",
			 "file", f->path, "error", strerror(-r), NULL);
	else if (!snapshot_read(data.data, data.len, &f->id, ring, &s, &err))
		log_warn("snapshot: rejected", "file", f->path, "reason", err.msg, NULL);
	else
		objects_restore(f, &s);
	snapshot_fini(&s);
	buf_fini(&data);
}

/*
 * Restores the snapshot after FIRST_LIST_S if the API server has not responded. If lists are
 * arriving, waits up to ALL_LISTS_S for the cache to sync.
 */
static void on_restore(struct ev_loop *loop, ev_timer *t, int revents)
{
	struct snapshot_file *f = t->data;
	bool synced = cache_is_synced(f->cache);

	(void)revents;
	if (!synced && cache_watch_has_connected(f->watch) &&
	    ev_now(loop) - f->started < ALL_LISTS_S)
		return;
	ev_timer_stop(loop, t);
	if (!synced)
		restore(f);
}

/* ---- lifecycle ---- */

/* Returns the boot ID, which the caller frees, or logs a warning and returns NULL. */
static char *boot_id_read(void)
{
	struct buf text = {0};

	if (file_read(BOOT_ID, SNAPSHOT_SIZE_MAX, &text) == 0 && text.len > 1) {
		text.data[text.len - 1] = '\0'; /* Strip the newline. */
		return buf_steal(&text);
	}
	log_warn("snapshot: disabled, failed to read the boot ID", "file", BOOT_ID, NULL);
	buf_fini(&text);
	return NULL;
}

struct snapshot_file *snapshot_file_new(struct ev_loop *loop, const struct options *opt,
					struct cache *cache, struct cache_watch *watch,
					const struct members *members)
{
	struct snapshot_file *f;
	char *boot;

	if (!opt->state_dir[0] || access(opt->state_dir, W_OK) < 0 || !(boot = boot_id_read()))
		return NULL;
	f = xcalloc(1, sizeof(*f));
	f->loop = loop;
	f->cache = cache;
	f->watch = watch;
	f->members = members;
	f->path = xasprintf("%s/snapshot", opt->state_dir);
	f->temporary = xasprintf("%s/snapshot.new", opt->state_dir);
	f->boot = boot;
	f->id = (struct snapshot_id){boot, opt->node_name};
	f->fd = -1;
	f->started = ev_now(loop);
	ev_timer_init(&f->write, on_write, 0., 0.);
	ev_timer_init(&f->restore, on_restore, FIRST_LIST_S, FIRST_LIST_S);
	f->write.data = f->restore.data = f;
	ev_timer_start(loop, &f->restore);
	return f;
}

struct snapshot_file *snapshot_file_free(struct snapshot_file *f)
{
	if (!f)
		return NULL;
	ev_timer_stop(f->loop, &f->restore);
	ev_timer_stop(f->loop, &f->write);
	while ((f->dirty || f->fd >= 0) && cache_is_synced(f->cache))
		write_slice(f, USEC_PER_SEC);
	free(f->path);
	free(f->temporary);
	free(f->boot);
	free(f);
	return NULL;
}
