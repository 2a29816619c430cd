/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/subscriptions.h"

#include "metallb/down_report.h"
#include "metallb/name.h"
#include "metallb/xalloc.h"

void subscriptions_init(struct subscriptions *s, const struct speaker_options *opt)
{
	_cleanup_free_ char *node_label = name_format(LABEL_NAME_MAX, "%s", opt->node_name);

	s->opt = opt;
	s->own_selector = xasprintf(CACHE_LABEL_NODE "=%s", node_label);
	s->state_name = name_format(SUBDOMAIN_MAX, DOWN_REPORT_STATE_PREFIX "%s", opt->node_name);
}

void subscriptions_fini(struct subscriptions *s)
{
	free(s->own_selector);
	free(s->state_name);
}

bool subscriptions_have_bgp_sessions(const struct speaker_options *opt,
				     const struct bgp_router *router)
{
	return (router || opt->backend == BACKEND_FRR_K8S) && opt->pod_name[0];
}

bool subscriptions_have_canary(const struct speaker_options *opt)
{
	return opt->canary_service[0];
}

struct cache *subscriptions_new_cache(const struct subscriptions *s,
				      const struct bgp_router *router, struct cache_spec spec)
{
	const struct speaker_options *opt = s->opt;
	const char *ns = opt->ns;
	const struct cache_subscription kinds[] = {
		{API_SERVICE, .field_selector = "spec.type=LoadBalancer",
		 .decode = cache_decode_load_balancer, .prefilter = cache_load_balancer_prefilter},
		{API_ENDPOINTSLICE, .label_selector = "!service.kubernetes.io/headless"},
		{API_NODE, .only = opt->node_name},
		{API_NODE, .except = opt->node_name, .no_metadata = true},
		{API_POD, ns, opt->ml_labels[0] ? opt->ml_labels : "app=metallb,component=speaker"},
		{API_IPADDRESSPOOL, ns},
		{API_L2ADVERTISEMENT, ns},
		{API_BGPADVERTISEMENT, ns},
		{API_BGPPEER, ns},
		{API_BFDPROFILE, ns},
		{API_COMMUNITY, ns},
		{API_SECRET, ns, .only = *opt->passwords_secret ? opt->passwords_secret : NULL},
		{API_CONFIGMAP, ns, .only = "bgpextras"},
		/* MetalLB's manifests grant no RBAC permission to read the DaemonSet. */
		{API_DAEMONSET, ns, .only = opt->daemonset, .optional = true},
		{API_SERVICEL2STATUS, ns, .optional = true},
		{API_SERVICEBGPSTATUS, ns, s->own_selector, .optional = true},
		{API_CONFIGURATIONSTATE, ns, .only = s->state_name, .optional = true},
		/* Must be last, because n_subscriptions may omit it. */
		{API_BGPSESSION, ns, s->own_selector, .optional = true},
	};

	spec.subscriptions = kinds;
	spec.n_subscriptions = ARRAY_SIZE(kinds);
	if (!subscriptions_have_bgp_sessions(opt, router))
		spec.n_subscriptions--;
	spec.has_password_copies = *opt->passwords_secret != '\0';
	return cache_new(&spec);
}

struct cache *subscriptions_new_canary_cache(const struct subscriptions *s, struct cache_spec spec)
{
	const struct cache_subscription services = {API_SERVICE, s->opt->ns,
						    .field_selector = "spec.type=NodePort"};

	spec.subscriptions = &services;
	spec.n_subscriptions = 1;
	return cache_new(&spec);
}
