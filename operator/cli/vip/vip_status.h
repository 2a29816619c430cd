/*
 * The control plane VIP's part of `kubectl metallb status`. No I/O.
 */
#ifndef CLI_VIP_STATUS_H
#define CLI_VIP_STATUS_H

#include "metallb/buf.h"

struct json_object;

/*
 * Evaluates a result of vip_poller.h, which may be NULL, against the "services" of `status`.
 * Appends to its "problems", "warnings" and "notChecked". If any member replied, also adds:
 *
 *   controlPlane: {vips: [{ip, owners: [NODE]}], members: [{name, address, state, apiServer}]}
 */
void vip_status_add(struct json_object *status, struct json_object *polled);
/* Appends "controlPlane" as text. The strings in `status` must already be escaped. */
void vip_status_format(struct json_object *status, struct buf *out);

#endif
