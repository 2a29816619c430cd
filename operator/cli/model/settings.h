/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The effective settings of an installation, whether they come from Helm values or from the MetalLB
 * resource. Every command takes them from cluster.settings. No I/O.
 */
#ifndef CLI_MODEL_SETTINGS_H
#define CLI_MODEL_SETTINGS_H

#include "operator/cli/command/cli.h"
#include "operator/cli/model/docs.h"
#include "operator/cli/model/facts.h"

struct cluster_settings {
	const char *lb_class;   /* "" selects Services without a class */
	bool lb_class_is_known; /* false if the class is "" only because of a read error */
	enum bgp_backend backend;
	/* The namespace of the frr-k8s that the running speakers use; NULL with another backend. */
	const char *frr_k8s_namespace;
	bool ignore_exclude_lb;  /* announce from nodes with ANNOUNCE_EXCLUDE_LABEL */
	bool secret_passthrough; /* frr-k8s reads the password Secrets itself */
	bool mark_pods_not_ready, node_checks;
	int gossip_port, heartbeat_port; /* of the running speakers */
	bool withdraw;                   /* the speaker DaemonSet has ANNOTATION_WITHDRAW */
	/* The operator has ANNOTATION_ALLOCATION_ONLY, and there is no speaker DaemonSet. */
	bool allocation_only;
	/* MetalLB is installed, and some or all of its speaker pods run our image. */
	bool speaker_only;
	/*
	 * The BGP backend after a migration with the manifest. It differs from `backend` only if
	 * `speaker_only` is set, because `backend` then comes from MetalLB's DaemonSet.
	 */
	enum bgp_backend migration_backend;
};

/*
 * Returns the settings that the workloads in `f` run with. The MetalLB resource in `docs` takes
 * their place if it comes from a file or has not been rolled out yet; before a migration, MetalLB's
 * flags fill its gaps. --lb-class and --backend in `opt` (may be NULL) override the result. Strings
 * are borrowed from the arguments.
 */
struct cluster_settings cluster_settings_read(const struct facts *f, const struct docs *docs,
					      const struct cli_options *opt);

/*
 * Returns whether dataPlane.enabled is false, in the MetalLB resource or else in the Helm values.
 * Returns false if it is unset, true or unknown.
 */
bool settings_disable_data_plane(const struct facts *f);

#endif
