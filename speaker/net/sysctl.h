/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the IPv4 settings of interfaces.
 */
#ifndef SPEAKER_NET_SYSCTL_H
#define SPEAKER_NET_SYSCTL_H

/* Returns net.ipv4.conf.INTERFACE.NAME, or 0 if it cannot be read. `interface` may be "all". */
int sysctl_read(const char *interface, const char *name);

#endif
