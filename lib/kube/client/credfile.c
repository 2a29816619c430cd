/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects changes to credential files. The kubelet replaces these files by renaming, so the inode
 * is compared in addition to the modification time and size. With each new token, the kubelet also
 * replaces ca.crt with an identical copy, so a file counts as changed only if the hash of its
 * content differs too.
 */
#include "lib/kube/client/credfile.h"

#include <string.h>
#include <sys/stat.h>

#include "metallb/file.h"
#include "metallb/hash.h"
#include "metallb/xalloc.h"

void credfile_init(struct credfile *f, const char *path)
{
	*f = (struct credfile){.path = path ? xstrdup(path) : NULL};
}

void credfile_fini(struct credfile *f)
{
	free(f->path);
	*f = (struct credfile){0};
}

/* Returns a hash of the file's text, or 0 if it is unreadable. */
static uint64_t hash_file(const char *path)
{
	_cleanup_(buf_fini_secret) struct buf text = {0};
	int e = file_read(path, CREDFILE_MAX, &text);

	return e < 0 ? 0 : hash_text(HASH_START, buf_str(&text));
}

bool credfile_changed(struct credfile *f, usec_t now, bool force)
{
	struct stat st;

	if (!f->path || (f->known && !force && now - f->checked < CREDFILE_RECHECK))
		return false;
	f->checked = now;
	if (stat(f->path, &st) < 0)
		return false;
	if (f->known && st.st_size == f->size && st.st_ino == f->inode &&
	    st.st_mtim.tv_sec == f->mtime.tv_sec && st.st_mtim.tv_nsec == f->mtime.tv_nsec)
		return false;
	uint64_t hash = hash_file(f->path);
	bool changed = !f->known || hash != f->hash;

	f->known = true;
	f->hash = hash;
	f->size = st.st_size;
	f->inode = st.st_ino;
	f->mtime = st.st_mtim;
	return changed;
}
