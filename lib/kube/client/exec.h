/*
 * Demultiplexes pod exec output. The API server sends WebSocket frames (RFC 6455, section 5.2), and
 * the first byte of each message is its channel (v4.channel.k8s.io). No I/O. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_EXEC_H
#define LIB_KUBE_CLIENT_EXEC_H

#include <stdbool.h>
#include <stddef.h>

#include "metallb/buf.h"

struct exec_output {
	struct buf out, err; /* stdout and stderr */
	struct buf status;   /* the final Status as JSON; empty while running */
};

/* Appends the payloads of all complete frames to `o`. Returns false on an invalid frame. */
bool exec_parse(const char *data, size_t len, struct exec_output *o);
void exec_fini(struct exec_output *o);

#endif
