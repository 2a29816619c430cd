/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides how to register the webhooks with the API server. No I/O.
 *
 * Registration has stages so that it never breaks an installation: it waits until the Service has
 * a ready endpoint, uses failurePolicy Ignore while the endpoint propagates to the nodes, and then
 * switches to Fail. A registration that already uses Fail skips the stages.
 *
 * An uninstallation can revoke the operator's RBAC permissions before the operator unregisters. The
 * ValidatingWebhookConfiguration is therefore owned by a cluster-scoped object that every
 * uninstallation deletes, and is garbage collected with it: the Namespace in the manifests, and the
 * operator's ClusterRole in the Helm chart, which contains no Namespace.
 */
#ifndef OPERATOR_WEBHOOK_REGISTRATION_H
#define OPERATOR_WEBHOOK_REGISTRATION_H

#include "metallb/writer.h"
#include "operator/webhook/webhook.h"

/* The cached objects and the state of this replica. Everything is borrowed. */
struct registration_input {
	const struct webhook_options *options;
	/* Each object is NULL if it does not exist. */
	struct json_object *configuration; /* WEBHOOK_CONFIGURATION */
	struct json_object *crd;           /* WEBHOOK_CRD */
	struct json_object *server;        /* the Deployment options->server */
	const char *ca_bundle;  /* PEM, "" if it is injected externally, or NULL if not ready */
	bool has_endpoint;      /* The webhook Service has a ready endpoint. */
	bool lacks_certificate; /* see webhook_certs_are_missing() */
	bool is_leader;
	usec_t now;
};

/* The progress of the registration. A zeroed struct is the initial state. */
struct registration {
	char *owner_uid;             /* NULL until the owner has been fetched */
	bool is_helm_release;        /* Helm has created the ClusterRole options->owner. */
	bool conditions_unsupported; /* The API server drops matchConditions. */
	/* The webhook has been served long enough for failurePolicy Fail. */
	bool established;
	bool server_was_ready;    /* the webhook Deployment has had a ready pod since startup */
	bool lacks_issuer;        /* This standby has waited in vain for a certificate. */
	bool configuration_seen;  /* the configuration has existed since startup */
	usec_t started_at;        /* time of the first observation */
	usec_t owner_poll_at;     /* earliest time to fetch the owner again */
	usec_t scaled_down_since; /* when the webhook Deployment lost its replicas, or 0 */
	usec_t restore_at;        /* when to restore a deleted registration, or USEC_NEVER */
	usec_t established_at;    /* when to switch from Ignore to Fail; 0 if not scheduled */
	/* The CA bundle that is registered, and since when. */
	char *candidate;
	usec_t candidate_since;
	char *trusted; /* the last candidate that has had time to take effect, or NULL */
	const struct kube_resource *last_fetched; /* the resource of the last GET */
	/*
	 * Shutdown progress: the caller has set `stopping`; this pod's Deployment has been fetched;
	 * that Deployment is deleted or scaled to 0.
	 */
	bool stopping, deployment_fetched, uninstalling;
};

void registration_fini(struct registration *r);
/*
 * Updates `trusted` and the other observations, on the leader and on standby replicas alike. Call
 * it before registration_next(). Returns true if `trusted` changed.
 */
bool registration_observe(struct registration *r, const struct registration_input *in);
/*
 * Fills in the next request for the ValidatingWebhookConfiguration, if any, and the time to call
 * again. Pass the result of a GET to registration_fetched(), and that of a JSON patch to
 * registration_patched().
 */
void registration_next(struct registration *r, const struct registration_input *in,
		       struct write_request *request);
/*
 * Fills in a request that removes the conversion webhook from the BGPPeer CRD, if it has one.
 * MetalLB registers that webhook, and nothing serves it after a migration, so every request for a
 * v1beta1 BGPPeer would fail. Both versions of our CRD have the same fields, and need no webhook.
 */
void registration_next_crd(const struct registration_input *in, struct write_request *request);
/* Handles the result of the GET that registration_next() requested last. */
void registration_fetched(struct registration *r, const struct kube_result *result);
/* Handles the result of the JSON patch that adds matchConditions. */
void registration_patched(struct registration *r, const struct kube_result *result);

#endif
