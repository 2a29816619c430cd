#include "operator/cli/bundle/tar.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK 512

/* The ustar header that precedes each file. Numeric fields are octal ASCII. */
struct header {
	char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
	char type; /* '0' or '\0' for a regular file */
	char link[100], magic[6], version[2], user[32], group[32], device[16], prefix[155],
		rest[12];
};
_Static_assert(sizeof(struct header) == BLOCK, "a ustar header is one block");

/* Sums all header bytes, counting the checksum field as spaces. */
static unsigned header_checksum(const struct header *h)
{
	const unsigned char *p = (const unsigned char *)h;
	unsigned sum = 0;

	for (size_t i = 0; i < sizeof(*h); i++)
		sum += i >= offsetof(struct header, checksum) && i < offsetof(struct header, type)
			       ? ' '
			       : p[i];
	return sum;
}

static void pad(struct buf *out, size_t len)
{
	static const char zeros[BLOCK];

	buf_add(out, zeros, (BLOCK - len % BLOCK) % BLOCK);
}

void tar_add(struct buf *out, const char *name, const void *data, size_t len, usec_t at)
{
	struct header h = {.type = '0', .magic = "ustar", .version = {'0', '0'}};

	snprintf(h.name, sizeof(h.name), "%s", name);
	memcpy(h.mode, "0000644", sizeof(h.mode));
	memcpy(h.uid, "0000000", sizeof(h.uid));
	memcpy(h.gid, "0000000", sizeof(h.gid));
	snprintf(h.size, sizeof(h.size), "%011llo", (unsigned long long)len & 077777777777ULL);
	snprintf(h.mtime, sizeof(h.mtime), "%011llo",
		 (unsigned long long)(at / USEC_PER_SEC) & 077777777777ULL);
	snprintf(h.checksum, sizeof(h.checksum), "%06o", header_checksum(&h) & 0777777U);
	h.checksum[7] = ' ';
	buf_add(out, &h, sizeof(h));
	buf_add(out, data, len);
	pad(out, len);
}

void tar_end(struct buf *out)
{
	static const char zeros[2 * BLOCK];

	buf_add(out, zeros, sizeof(zeros));
}

static bool read_octal(const char *field, size_t size, size_t *out)
{
	size_t i = strspn(field, " ");

	*out = 0;
	for (; i < size && field[i] >= '0' && field[i] <= '7'; i++)
		*out = *out * 8 + (size_t)(field[i] - '0');
	return i == size || field[i] == '\0' || field[i] == ' ';
}

static bool is_empty(const struct header *h)
{
	static const struct header none;

	return memcmp(h, &none, sizeof(none)) == 0;
}

int tar_next(const char *data, size_t len, size_t *pos, struct tar_file *out)
{
	while (*pos < len) {
		struct header h;
		size_t size, sum;

		if (len - *pos < BLOCK)
			return -1;
		memcpy(&h, data + *pos, BLOCK);
		if (is_empty(&h))
			return 0;
		h.name[sizeof(h.name) - 1] = h.size[sizeof(h.size) - 1] = '\0';
		h.checksum[sizeof(h.checksum) - 1] = '\0';
		if (!read_octal(h.size, sizeof(h.size), &size) ||
		    !read_octal(h.checksum, sizeof(h.checksum), &sum))
			return -1;
		memcpy(&h, data + *pos, BLOCK);
		*pos += BLOCK;
		if (sum != header_checksum(&h) || size > len - *pos)
			return -1;
		out->data = data + *pos;
		out->len = size;
		memcpy(out->name, h.name, TAR_NAME_MAX);
		out->name[TAR_NAME_MAX] = '\0';
		*pos += size;
		*pos += (BLOCK - size % BLOCK) % BLOCK;
		if (h.type == '0' || h.type == '\0')
			return 1;
	}
	return 0;
}
