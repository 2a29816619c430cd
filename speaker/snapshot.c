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

/* Formats the file header. header_errors has the error for a mismatch in each line. */
static void header_format(const struct snapshot_id *id, struct buf *out)
{
	buf_printf(out, MAGIC "\nboot %s\nnode %s\n", id->boot, id->node);
}

static const char *const header_errors[] = {
	"unsupported format version",
	"written before the last boot",
	"written on another node",
};

/*
 * The all-zero key that encrypts the snapshot if there is no gossip key. Anyone can decrypt such a
 * snapshot, so the encryption serves only to detect corruption.
 */
static const struct gsp_key fallback_key = {.len = GSP_KEY_MAX};

static void aad_set_block(struct buf *aad, size_t header_len, uint32_t n)
{
	const uint8_t number[4] = {(uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8),
				   (uint8_t)n};

	aad->len = header_len;
	buf_add(aad, number, sizeof(number));
}

/* ---- writing ---- */

void snapshot_begin(struct snapshot_writer *w, const struct snapshot_id *id,
		    const struct gsp_keyring *ring, const struct random_source *random,
		    struct buf *out)
{
	*w = (struct snapshot_writer){.random = random, .has_key = ring->n > 0};
	w->key = w->has_key ? ring->keys[0] : fallback_key;
	header_format(id, &w->aad);
	w->header_len = w->aad.len;
	buf_add(out, w->aad.data, w->header_len);
}

static void block_flush(struct snapshot_writer *w, struct buf *out)
{
	size_t n = w->block.len + GSP_SEAL_OVERHEAD_V1;
	const uint8_t len[4] = {(uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8),
				(uint8_t)n};

	aad_set_block(&w->aad, w->header_len, w->n_blocks++);
	buf_add(out, len, sizeof(len));
	/* Fails only if memory runs out. The file is then incomplete, and the reader rejects it. */
	(void)gsp_seal(&w->key, SEAL_VERSION, w->random, buf_str(&w->block), w->block.len,
		       w->aad.data, w->aad.len, out);
	if (w->block.data)
		explicit_bzero(w->block.data, w->block.len);
	buf_clear(&w->block);
}

static bool has_password(const struct api_object *obj)
{
	return obj->kind == API_SECRET ||
	       (obj->kind == API_BGPPEER &&
		((const struct bgppeer *)(const void *)obj)->password[0]);
}

void snapshot_add(struct snapshot_writer *w, const struct api_object *obj, struct buf *out)
{
	if (!w->has_key && has_password(obj))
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
	buf_fini(&w->aad);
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
		(void)err_set(err, "unknown kind %.80s in apiVersion %.80s",
			      json_object_get_string(name), json_object_get_string(version));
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
		} else if (out->n_undecodable++ == 0) {
			out->decode_error = err;
		}
		n += end != NULL;
		text += n;
		len -= n;
	}
}

/* Checks the header against `header` and reports the first line that differs. */
static bool header_read(struct rd *r, const struct buf *header, struct err *err)
{
	const char *line = buf_str(header);

	for (size_t i = 0; i < ARRAY_SIZE(header_errors); i++) {
		size_t n = strcspn(line, "\n") + 1;
		const uint8_t *got = rd_take(r, n);

		if (!got || memcmp(got, line, n) != 0)
			return err_set(err, "%s", header_errors[i]);
		line += n;
	}
	return true;
}

/* Decrypts the next block into `plain`. Returns NULL or an error message. */
static const char *block_decrypt(struct rd *r, const struct gsp_keyring *ring,
				 const struct buf *aad, struct buf *plain)
{
	struct rd block = rd_sub(r, rd_u32(r));

	/* The version byte is not authenticated. */
	if (rd_left(&block) == 0 || *block.p != SEAL_VERSION)
		return "truncated block";
	return gsp_open(ring, block.p, rd_left(&block), aad->data, aad->len, plain, NULL);
}

static bool blocks_read(struct rd *r, const struct gsp_keyring *ring, struct buf *aad,
			struct snapshot *out, struct err *err)
{
	size_t header_len = aad->len;
	struct buf plain = {0};
	const char *reason;
	uint32_t n = 0;

	do {
		buf_clear(&plain);
		aad_set_block(aad, header_len, n++);
		reason = block_decrypt(r, ring, aad, &plain);
		lines_read(buf_str(&plain), plain.len, out);
		if (plain.data)
			explicit_bzero(plain.data, plain.len);
	} while (!reason && plain.len > 0);
	buf_fini(&plain);
	return !reason || err_set(err, "corrupt, or encrypted with another gossip key: %s", reason);
}

bool snapshot_read(const void *data, size_t len, const struct snapshot_id *id,
		   const struct gsp_keyring *ring, struct snapshot *out, struct err *err)
{
	struct gsp_keyring keys = *ring;
	struct rd r = rd_init(data, len);
	struct buf header = {0};
	bool ok;

	*out = (struct snapshot){0};
	/* The snapshot may predate the gossip key. */
	if (keys.n < GSP_KEYS_MAX)
		keys.keys[keys.n++] = fallback_key;
	header_format(id, &header);
	ok = header_read(&r, &header, err) && blocks_read(&r, &keys, &header, out, err);
	buf_fini(&header);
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
