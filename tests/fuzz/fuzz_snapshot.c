/*
 * Fuzzes the snapshot reader. The reader must return an error or named, serializable objects. After
 * a leading 'F' the input is a whole file; otherwise it is the plaintext of a correctly sealed
 * block.
 */
#include <stdint.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/snapshot.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void fill(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 7, n);
}

static const struct random_source fixed_random = {fill, NULL};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct snapshot_id id = {"boot", "node"};
	static const struct gsp_keyring ring = {.keys = {{.len = 16}}, .n = 1};
	struct snapshot_writer w;
	struct buf file = {0};
	struct snapshot s;
	struct err err = {.msg = ""};

	if (len == 0)
		return 0;
	snapshot_begin(&w, &id, &ring, &fixed_random, &file);
	if (data[0] == 'F') {
		buf_clear(&file);
		buf_add(&file, data + 1, len - 1);
	} else {
		buf_add(&w.block, data + 1, len - 1);
		snapshot_end(&w, &file);
	}
	bool ok = snapshot_read(file.data, file.len, &id, &ring, &s, &err);

	if (!ok && !err.msg[0])
		__builtin_trap();
	for (size_t i = 0; i < s.n; i++) {
		if (!s.objects[i]->meta.name[0])
			__builtin_trap();
		snapshot_add(&w, s.objects[i], &file);
	}
	snapshot_fini(&s);
	snapshot_writer_fini(&w);
	buf_fini(&file);
	return 0;
}
