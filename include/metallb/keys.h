/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The labels, annotations and other names that more than one module uses. A key that belongs to one
 * module is defined in that module.
 */
#ifndef METALLB_KEYS_H
#define METALLB_KEYS_H

/* On the speaker DaemonSet: any nonempty value makes the speakers withdraw all announcements. */
#define ANNOTATION_WITHDRAW "metallb.io/withdraw"
/* On the speaker DaemonSet: "true" if the data plane is enabled. */
#define ANNOTATION_DATA_PLANE "metallb.io/data-plane"
/* On a Service: the IPs that it requests. MetalLB also accepts DEPRECATED_PREFIX. */
#define ANNOTATION_IPS    "metallb.io/loadBalancerIPs"
#define DEPRECATED_PREFIX "metallb.universe.tf"
/* On a Service: a new value triggers a re-election of the layer 2 owner. */
#define ANNOTATION_REELECT "metallb.io/re-elect"
/*
 * On a speaker's ConfigurationState: the image of its pod. Only our speakers set it. An image can
 * have any name, so in MetalLB's DaemonSet, only this annotation shows that an image is ours.
 */
#define ANNOTATION_SPEAKER_IMAGE "metallb.io/speaker-image"

/* The pod templates of our operator and chart set this variable, and MetalLB's do not. */
#define ENV_PASSWORDS_SECRET "METALLB_PASSWORDS_SECRET"

/* Tells whose speaker pod this is, whichever image it runs, by that variable's value or NULL. */
static inline bool pod_template_is_metallbs(const char *passwords_secret)
{
	return !passwords_secret || !*passwords_secret;
}

/* The release's manifest for running our speaker in MetalLB's DaemonSet. */
#define SPEAKER_ONLY_MANIFEST "metallb-c-speaker-only.yaml"

/* Marks the FRRConfigurations that metallb-c wrote, as opposed to those of MetalLB's speakers. */
#define FRR_WRITER_ANNOTATION "metallb.io/written-by"
#define FRR_WRITER            "metallb-c"

#define LABEL_HOSTNAME "kubernetes.io/hostname"
/* On the operator's copies of Secrets, which a rollback to MetalLB deletes by this label. */
#define LABEL_MANAGED_BY "app.kubernetes.io/managed-by"
#define MANAGED_BY_US    "metallb-c"

/* The operator's field manager for server-side apply, and its user agent. */
#define OPERATOR_MANAGER "metallb-operator"

#endif
