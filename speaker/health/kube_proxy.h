/*
 * Polls the health endpoint of this node's kube-proxy.
 */
#ifndef SPEAKER_HEALTH_KUBE_PROXY_H
#define SPEAKER_HEALTH_KUBE_PROXY_H

#include "metallb/err.h"
#include "speaker/health/local.h"

struct ev_loop;
struct kube_proxy_check;

/*
 * Starts periodic health checks of kube-proxy and calls `on_result` after each check. Returns NULL
 * and sets `err` if libcurl fails to start.
 */
struct kube_proxy_check *kube_proxy_check_new(struct ev_loop *loop,
					      void (*on_result)(void *user, enum kube_proxy_state),
					      void *user, struct err *err);
struct kube_proxy_check *kube_proxy_check_free(struct kube_proxy_check *c); /* Accepts NULL. */

#endif
