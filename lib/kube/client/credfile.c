/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects changes to credential files. The kubelet replaces these files by renaming, so the inode
 * is compared in addition to the modification time and size.
 */
#include "lib/kube/client/credfile.h"

#include <sys/stat.h>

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
	f->known = true;
	f->size = st.st_size;
	f->inode = st.st_ino;
	f->mtime = st.st_mtim;
	return true;
}
