/*
 * Encodes and decodes a snapshot of the speaker's cache, which lets a restarted container resume
 * while the API server is unreachable. No I/O.
 *
 * The file has a text header (format version, boot ID, node name) followed by encrypted blocks,
 * each authenticated together with the header and its position. A block contains one JSON object
 * per line, and an empty block ends the file. A file that is truncated, corrupt, or from another
 * node or boot is rejected as a whole. Without a gossip key, the content is not confidential, so
 * objects with passwords are omitted.
 */
#ifndef METALLB_SPEAKER_SNAPSHOT_H
#define METALLB_SPEAKER_SNAPSHOT_H

#include "metallb/api.h"
#include "speaker/gossip/seal.h"

#define SNAPSHOT_SIZE_MAX ((size_t)100 << 20)

struct snapshot_id {
	const char *boot; /* the kernel's boot ID */
	const char *node;
};

struct snapshot_writer {
	struct gsp_key key;
	const struct random_source *random;
	struct buf aad;    /* associated data: the header, then the block number */
	size_t header_len; /* header length in bytes */
	uint32_t n_blocks;
	struct buf block; /* plaintext of the current block */
	bool has_key;
};

/*
 * Starts a snapshot and appends the file header to `out`. `ring` holds the gossip keys and may be
 * empty.
 */
void snapshot_begin(struct snapshot_writer *w, const struct snapshot_id *id,
		    const struct gsp_keyring *ring, const struct random_source *random,
		    struct buf *out);
/* Adds an object to the current block. Once full, the block is encrypted and appended to `out`. */
void snapshot_add(struct snapshot_writer *w, const struct api_object *obj, struct buf *out);
/* Appends the remaining objects and the empty block that ends the file to `out`. */
void snapshot_end(struct snapshot_writer *w, struct buf *out);
/* Frees the writer's buffers and erases its key. */
void snapshot_writer_fini(struct snapshot_writer *w);

struct snapshot {
	struct api_object **objects; /* To take ownership, set the element to NULL. */
	size_t n, cap;
	size_t n_undecodable;    /* objects that could not be decoded */
	struct err decode_error; /* the first decoding error */
};

/*
 * Decodes a snapshot. On failure, returns false and sets `err`, and none of the objects may be
 * used. Call snapshot_fini() in either case.
 */
bool snapshot_read(const void *data, size_t len, const struct snapshot_id *id,
		   const struct gsp_keyring *ring, struct snapshot *out, struct err *err);
/* Frees the decoded objects that the caller has not taken. */
void snapshot_fini(struct snapshot *s);

#endif
