/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Looks up an interface in the kernel, for code that cannot wait for the link table to be updated.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_IFINDEX_H
#define SPEAKER_DATAPLANE_KERNEL_IFINDEX_H

/*
 * Returns the index of the interface, or 0 if it does not exist or the lookup fails. Does not
 * block, unlike if_nametoindex(): for a process with NET_ADMIN, that function makes the kernel run
 * modprobe whenever the interface is missing.
 */
unsigned ifindex_find(const char *name);

#endif
