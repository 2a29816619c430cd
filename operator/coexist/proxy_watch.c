/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches the ConfigMap kube-system/kube-proxy and evaluates it with kube_proxy.c.
 */
#include "operator/coexist/proxy_watch.h"

#include <json-c/json.h>

#include "metallb/kube_informer.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "operator/coexist/kube_proxy.h"

const char proxy_watch_warning[] =
	"kube-proxy runs in IPVS mode without strictARP: every node replies to ARP requests for "
	"every VIP, which breaks layer 2 mode; set ipvs.strictARP in kube-proxy's configuration";

struct proxy_watch {
	struct proxy_watch_spec spec;
	struct kube_informer *informer;
	bool arp_conflict;
};

static enum kube_proxy_arp check_config(struct json_object *map)
{
	_cleanup_(buf_fini) struct buf mode = {0};

	return map ? kube_proxy_check(map, &mode) : KUBE_PROXY_UNKNOWN;
}

static void on_change(void *user, const char *key, void *before, void *after)
{
	struct proxy_watch *w = user;
	struct kube_event_object pod = {
		.resource = &kube_pods, .ns = w->spec.ns, .name = w->spec.pod_name, .uid = ""};
	bool had_conflict = w->arp_conflict;

	(void)key;
	(void)before;
	w->arp_conflict = check_config(after) == KUBE_PROXY_NO_STRICT_ARP;
	if (w->arp_conflict == had_conflict)
		return;
	if (!w->arp_conflict)
		log_info("kube-proxy ARP conflict resolved", NULL);
	else
		log_warn(proxy_watch_warning, NULL);
	if (w->arp_conflict && *pod.name)
		kube_recorder_event(w->spec.recorder, &pod, "Warning", PROXY_WATCH_REASON,
				    proxy_watch_warning);
	w->spec.on_change(w->spec.user);
}

bool proxy_watch_has_conflict(const struct proxy_watch *w)
{
	return w->arp_conflict;
}

struct proxy_watch *proxy_watch_new(const struct proxy_watch_spec *spec)
{
	struct proxy_watch *w = xcalloc(1, sizeof(*w));
	struct kube_informer_spec informer = {
		.sources = {{&kube_configmaps, kube_decode_json}},
		.n_sources = 1,
		.ns = KUBE_PROXY_NS,
		.name = KUBE_PROXY_CONFIG,
		.free_value = kube_free_json,
		.on_change = on_change,
		.user = w,
	};

	w->spec = *spec;
	w->informer = kube_informer_new(spec->client, &informer);
	return w;
}

struct proxy_watch *proxy_watch_free(struct proxy_watch *w)
{
	if (!w)
		return NULL;
	kube_informer_free(w->informer);
	free(w);
	return NULL;
}
