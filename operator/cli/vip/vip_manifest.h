/*
 * Generates the static Pod and the systemd unit that run the speaker in static mode. No I/O.
 */
#ifndef CLI_VIP_MANIFEST_H
#define CLI_VIP_MANIFEST_H

#include "metallb/buf.h"
#include "metallb/static_config.h"

/* Holds config.yaml and the key file, both on the host and in the container. */
#define VIP_DIRECTORY "/etc/metallb-vip"

/*
 * These append the file's text to `out`. They return false and set `err` if the key file is outside
 * VIP_DIRECTORY, or if `image` is NULL or malformed.
 */
bool vip_manifest_pod(const struct static_config *cfg, const char *image, struct buf *out,
		      struct err *err);
bool vip_manifest_systemd(const struct static_config *cfg, struct buf *out, struct err *err);

#endif
