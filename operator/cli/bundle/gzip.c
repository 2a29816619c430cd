#include "operator/cli/bundle/gzip.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#define CHUNK_SIZE ((size_t)1 << 20)

static bool write_all(gzFile f, const char *data, size_t len)
{
	for (size_t n; len > 0; data += n, len -= n) {
		n = len < CHUNK_SIZE ? len : CHUNK_SIZE;
		if (gzwrite(f, data, (unsigned)n) != (int)n)
			return false;
	}
	return true;
}

bool gzip_write(const char *path, const void *data, size_t len, struct err *err)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		return err_set(err, "%s: %s", path, strerror(errno));
	gzFile f = gzdopen(fd, "wb");

	if (!f)
		close(fd);
	errno = 0;
	bool ok = f && write_all(f, data, len);

	if (f)
		ok = gzclose(f) == Z_OK && ok;
	if (ok)
		return true;
	int e = errno;

	unlink(path);
	return err_set(err, "%s: %s", path, e ? strerror(e) : "could not be written");
}

bool gzip_read(const char *path, struct buf *out, struct err *err)
{
	gzFile f = gzopen(path, "rb");
	char part[16384];
	int n;

	if (!f)
		return err_set(err, "%s: %s", path, strerror(errno));
	while ((n = gzread(f, part, sizeof(part))) > 0 && out->len <= GZIP_MAX)
		buf_add(out, part, (size_t)n);
	const char *problem = n < 0 ? gzerror(f, &n) : out->len > GZIP_MAX ? "too large" : NULL;
	bool ok = !problem || err_set(err, "%s: %s", path, problem);

	gzclose(f);
	return ok;
}
