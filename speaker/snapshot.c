/*
 * The file header and block number are the AES-GCM associated data, so the authentication tag also
 * detects reordered blocks and blocks from another node or boot.
 */
#include "speaker/snapshot.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"

#define BLOCK_SIZE   ((size_t)64 << 10) /* plaintext bytes; the last object may exceed it */
#define MAGIC        "metallb-c snapshot 1"
#define SEAL_VERSION 1 /* without padding */

/* Formats the file header. head_reasons has the error for a mismatch in each line. */
static void head_format(const struct snapshot_id *id, struct buf *out)
{
	buf_printf(out, MAGIC "\nboot %s\nnode %s\n", id->boot, id->node);
}

static const char *const head_reasons[] = {
	"unsupported format version",
	"written before the last boot",
	"written on another node",
};

/* Used without a gossip key. This key is public, so it only detects corruption. */
static const struct gsp_key open_key = {.len = GSP_KEY_MAX};

static void bind_block(struct buf *bound, size_t n_head, uint32_t n)
{
	const uint8_t number[4] = {(uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8),
				   (uint8_t)n};

	bound->len = n_head;
	buf_add(bound, number, sizeof(number));
}

/* ---- writing ---- */

void snapshot_begin(struct snapshot_writer *w, const struct snapshot_id *id,
		    const struct gsp_keyring *ring, const struct random_source *random,
		    struct buf *out)
{
	*w = (struct snapshot_writer){.random = random, .has_key = ring->n > 0};
	w->key = w->has_key ? ring->keys[0] : open_key;
	head_format(id, &w->bound);
	w->n_head = w->bound.len;
	buf_add(out, w->bound.data, w->n_head);
}

static void block_flush(struct snapshot_writer *w, struct buf *out)
{
	size_t n = w->block.len + GSP_SEAL_OVERHEAD_V1;
	const uint8_t len[4] = {(uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8),
				(uint8_t)n};

	bind_block(&w->bound, w->n_head, w->n_blocks++);
	buf_add(out, len, sizeof(len));
	/* Fails only if memory runs out. The file is then incomplete, and the reader rejects it. */
	(void)gsp_seal(&w->key, SEAL_VERSION, w->random, buf_str(&w->block), w->block.len,
		       w->bound.data, w->bound.len, out);
	if (w->block.data)
		explicit_bzero(w->block.data, w->block.len);
	buf_clear(&w->block);
}

static bool holds_password(const struct api_object *obj)
{
	return obj->kind == API_SECRET ||
	       (obj->kind == API_BGPPEER &&
		((const struct bgppeer *)(const void *)obj)->password[0]);
}

void snapshot_add(struct snapshot_writer *w, const struct api_object *obj, struct buf *out)
{
	if (!w->has_key && holds_password(obj))
		return;
	api_encode(obj, &w->block);
	buf_add_char(&w->block, '\n');
	if (w->block.len >= BLOCK_SIZE)
		block_flush(w, out);
}

void snapshot_end(struct snapshot_writer *w, struct buf *out)
{
	if (w->block.len > 0)
		block_flush(w, out);
	block_flush(w, out);
}

void snapshot_writer_fini(struct snapshot_writer *w)
{
	if (w->block.data)
		explicit_bzero(w->block.data, w->block.len);
	buf_fini(&w->block);
	buf_fini(&w->bound);
	explicit_bzero(&w->key, sizeof(w->key));
}

/* ---- reading ---- */

static struct api_object *object_parse(const char *text, size_t len, struct err *err)
{
	json_tokener *tokener = json_tokener_new_ex(API_DEPTH_MAX);
	json_object *json = tokener ? json_tokener_parse_ex(tokener, text, (int)len) : NULL;
	json_object *version = NULL, *name = NULL;
	struct api_object *obj = NULL;
	enum api_kind kind;

	json_tokener_free(tokener);
	if (json_object_is_type(json, json_type_object)) {
		json_object_object_get_ex(json, "apiVersion", &version);
		json_object_object_get_ex(json, "kind", &name);
	}
	if (!json_object_is_type(version, json_type_string) ||
	    !json_object_is_type(name, json_type_string))
		(void)err_set(err, "missing apiVersion or kind");
	else if (!api_kind_find(json_object_get_string(version), json_object_get_string(name),
				&kind))
		(void)err_set(err, "unknown kind %.80s of %.80s", json_object_get_string(name),
			      json_object_get_string(version));
	else
		obj = api_decode(kind, json, err);
	json_object_put(json);
	return obj;
}

static void lines_read(const char *text, size_t len, struct snapshot *out)
{
	while (len > 0) {
		const char *end = memchr(text, '\n', len);
		size_t n = end ? (size_t)(end - text) : len;
		struct err err = {.msg = ""};
		struct api_object *obj = object_parse(text, n, &err);

		if (obj) {
			ARRAY_GROW(out->objects, out->n, out->cap);
			out->objects[out->n++] = obj;
		} else if (out->n_unread++ == 0) {
			out->unread = err;
		}
		n += end != NULL;
		text += n;
		len -= n;
	}
}

/* Checks the header against `head` and reports the first line that differs. */
static bool head_read(struct rd *r, const struct buf *head, struct err *err)
{
	const char *line = buf_str(head);

	for (size_t i = 0; i < ARRAY_SIZE(head_reasons); i++) {
		size_t n = strcspn(line, "\n") + 1;
		const uint8_t *got = rd_take(r, n);

		if (!got || memcmp(got, line, n) != 0)
			return err_set(err, "%s", head_reasons[i]);
		line += n;
	}
	return true;
}

/* Decrypts the next block into `plain`. Returns NULL or an error message. */
static const char *block_open(struct rd *r, const struct gsp_keyring *ring, const struct buf *bound,
			      struct buf *plain)
{
	struct rd block = rd_sub(r, rd_u32(r));

	/* The version byte is not authenticated. */
	if (rd_left(&block) == 0 || *block.p != SEAL_VERSION)
		return "truncated block";
	return gsp_open(ring, block.p, rd_left(&block), bound->data, bound->len, plain, NULL);
}

static bool blocks_read(struct rd *r, const struct gsp_keyring *ring, struct buf *bound,
			struct snapshot *out, struct err *err)
{
	size_t n_head = bound->len;
	struct buf plain = {0};
	const char *why;
	uint32_t n = 0;

	do {
		buf_clear(&plain);
		bind_block(bound, n_head, n++);
		why = block_open(r, ring, bound, &plain);
		lines_read(buf_str(&plain), plain.len, out);
		if (plain.data)
			explicit_bzero(plain.data, plain.len);
	} while (!why && plain.len > 0);
	buf_fini(&plain);
	return !why || err_set(err, "corrupt, or encrypted with another gossip key: %s", why);
}

bool snapshot_read(const void *data, size_t len, const struct snapshot_id *id,
		   const struct gsp_keyring *ring, struct snapshot *out, struct err *err)
{
	struct gsp_keyring keys = *ring;
	struct rd r = rd_init(data, len);
	struct buf head = {0};
	bool ok;

	*out = (struct snapshot){0};
	/* The snapshot may predate the gossip key. */
	if (keys.n < GSP_KEYS_MAX)
		keys.keys[keys.n++] = open_key;
	head_format(id, &head);
	ok = head_read(&r, &head, err) && blocks_read(&r, &keys, &head, out, err);
	buf_fini(&head);
	explicit_bzero(&keys, sizeof(keys));
	return ok;
}

void snapshot_fini(struct snapshot *s)
{
	for (size_t i = 0; i < s->n; i++)
		api_object_free(s->objects[i]);
	free(s->objects);
	*s = (struct snapshot){0};
}
