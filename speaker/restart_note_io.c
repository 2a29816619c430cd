/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The restart note is an annotation on the node's ConfigurationState. That object is normally
 * garbage-collected with the speaker pod, so the Node becomes its owner until the next speaker is
 * Ready and removes the note.
 */
#include "speaker/restart_note_io.h"

#include "metallb/json.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"

#define NOTE_ANNOTATION "metallb.io/bgp-sessions-up"
#define RETRY_MAX       (60 * USEC_PER_SEC)

enum step { STEP_NONE, STEP_READ, STEP_SAVE, STEP_CLEAR, STEP_WRITE };

struct restart_note_io {
	struct restart_note_io_options o;
	struct writer *writer;
	bool read_requested, found, saved, ready;
	enum step step; /* the next request */
	enum step sent; /* the request in flight */
	char *note;     /* the annotation value to write */
};

static const struct pod *own_pod(const struct restart_note_io *io)
{
	return cache_find(io->o.cache, API_POD, io->o.opt->ns, io->o.opt->pod_name);
}

/*
 * Builds the patch that reads, clears or writes the restart note. The ConfigurationState is read
 * with an empty patch, which needs only the RBAC permission to patch. If the new owner is not in
 * the cache, the owner reference is left unchanged so that the object is still garbage-collected.
 */
static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct restart_note_io *io = user;
	const struct pod *pod = own_pod(io);
	const struct node *node = cache_find(io->o.cache, API_NODE, NULL, io->o.opt->node_name);

	(void)now;
	if (io->step == STEP_NONE)
		return;
	io->sent = io->step;
	step->verb = WRITER_MERGE_PATCH;
	step->ref = (struct kube_ref){&kube_configurationstates, io->o.opt->ns, key, NULL};
	json_object *meta = json_new("{'annotations':{}}");

	if (io->step == STEP_CLEAR && pod)
		kube_set_owner(meta, &kube_pods, pod->obj.meta.name, pod->obj.meta.uid);
	if (io->step == STEP_WRITE && node)
		kube_set_owner(meta, &kube_nodes, node->obj.meta.name, node->obj.meta.uid);
	if (io->step != STEP_READ)
		json_set(meta, "{'annotations':{%s:%s}}", NOTE_ANNOTATION,
			 io->step == STEP_CLEAR ? NULL : io->note);
	json_write(&step->body, "{'metadata':%p}", meta);
}

static void note_read(struct restart_note_io *io, struct json_object *state)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	const char *note =
		kube_json_str(json_at(state, "metadata", "annotations"), NOTE_ANNOTATION);
	const struct pod *pod = own_pod(io);
	struct restart_note previous = restart_note_parse(note, pod ? pod->obj.meta.created : 0, a);

	io->found = *note;
	if (!io->ready)
		io->o.on_note(io->o.user, &previous);
	else if (io->found && io->step == STEP_NONE)
		io->step = STEP_CLEAR;
}

static void on_response(void *user, const char *key, enum write_verb verb,
			const struct kube_result *result)
{
	struct restart_note_io *io = user;

	(void)key;
	(void)verb;
	/* Retry on failure, except for the write during shutdown, when there is no time. */
	if (!result->ok && result->status != 404 && io->sent != STEP_WRITE)
		return;
	if (io->step == io->sent)
		io->step = STEP_NONE;
	io->saved |= io->sent == STEP_SAVE && result->ok;
	if ((io->sent == STEP_READ || io->sent == STEP_SAVE) && result->ok)
		note_read(io, result->body);
}

static void step_begin(struct restart_note_io *io, enum step step)
{
	io->step = step;
	writer_enqueue(io->writer, io->o.state_name);
}

void restart_note_io_read(struct restart_note_io *io)
{
	if (io->read_requested)
		return;
	io->read_requested = true;
	step_begin(io, STEP_READ);
}

void restart_note_io_ready(struct restart_note_io *io)
{
	if (io->ready)
		return;
	io->ready = true;
	if (io->found)
		step_begin(io, STEP_CLEAR);
}

void restart_note_io_save(struct restart_note_io *io, const char *note)
{
	if (!*note || io->saved || io->step != STEP_NONE)
		return;
	free(io->note);
	io->note = xstrdup(note);
	step_begin(io, STEP_SAVE);
}

void restart_note_io_write(struct restart_note_io *io, const char *note)
{
	/*
	 * If this speaker never requested a restart note (without gossip, for example), the next
	 * speaker will not need a note either.
	 */
	if (!*note || !io->read_requested)
		return;
	free(io->note);
	io->note = xstrdup(note);
	step_begin(io, STEP_WRITE);
}

bool restart_note_io_is_writing(const struct restart_note_io *io)
{
	return io->step == STEP_WRITE;
}

struct restart_note_io *restart_note_io_new(const struct restart_note_io_options *options)
{
	struct restart_note_io *io = xcalloc(1, sizeof(*io));
	struct writer_spec writer_spec = {
		.failure_message = "failed to sync the restart note annotation",
		.next = next_request,
		.done = on_response,
		.retry_max = RETRY_MAX,
		.user = io,
	};

	io->o = *options;
	io->writer = writer_new(options->client, &writer_spec);
	return io;
}

struct restart_note_io *restart_note_io_free(struct restart_note_io *io)
{
	if (!io)
		return NULL;
	writer_free(io->writer);
	free(io->note);
	free(io);
	return NULL;
}
