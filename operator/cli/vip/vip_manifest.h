/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generates the static Pod and the systemd unit that run the speaker for a control plane VIP,
 * configured from a file (--static-config). No I/O.
 */
#ifndef CLI_VIP_MANIFEST_H
#define CLI_VIP_MANIFEST_H

#include "metallb/buf.h"
#include "metallb/static_config.h"

/* Holds config.yaml and the key file, both on the host and in the container. */
#define VIP_DIRECTORY "/etc/metallb-vip"

/*
 * Appends the static Pod manifest to `out`. Returns false and sets `err` if the key file is outside
 * VIP_DIRECTORY, or if `image` is NULL or malformed.
 */
bool vip_manifest_pod(const struct static_config *cfg, const char *image, struct buf *out,
		      struct err *err);

/*
 * Appends the systemd unit to `out`. Returns false and sets `err` if the key file is outside
 * VIP_DIRECTORY.
 */
bool vip_manifest_systemd(const struct static_config *cfg, struct buf *out, struct err *err);

#endif
