/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's static mode: serves a VIP for the Kubernetes API server from a configuration file.
 * See docs/design/static-mode.md.
 */
#ifndef SPEAKER_STATIC_STATIC_H
#define SPEAKER_STATIC_STATIC_H

/*
 * Runs until SIGTERM or SIGINT and returns the exit status. If `node_name` is "", this node is the
 * member whose address is local. `hosts` lists further IPs for the status server, or is "".
 */
int static_main(const char *config_path, const char *node_name, const char *hosts);

#endif
