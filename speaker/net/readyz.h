/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The endpoint /readyz of kube-apiserver, which every client may read.
 */
#ifndef SPEAKER_NET_READYZ_H
#define SPEAKER_NET_READYZ_H

#include <string.h>

/* This request completes even while etcd is unavailable. */
#define READYZ_WITHOUT_ETCD "/readyz?exclude=etcd&exclude=etcd-readiness"

/* Reports whether a response, which may be NULL, says that the API server has got SIGTERM. */
static inline bool readyz_reports_shutdown(const char *body)
{
	return body && strstr(body, "[-]shutdown");
}

#endif
