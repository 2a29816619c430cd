/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Options and entry points of the kubectl-metallb commands. Each command returns its exit status: 0
 * for success, 1 if it found a problem or a difference, and 2 if it failed to run.
 */
#ifndef OPERATOR_CLI_COMMAND_CLI_H
#define OPERATOR_CLI_COMMAND_CLI_H

#include "metallb/config.h"
#include "operator/cli/output/print.h"

struct connection;

#define CLI_VALUE_FILE   "FILE"
#define CLI_VALUE_SECRET "SECRET"

/* A connection flag on the command line, which the plugin passes on to kubectl. */
struct cli_kubectl_flag {
	const char *name, *value;
	const char *type; /* the value's name in --help, such as CLI_VALUE_FILE; may be NULL */
};

struct cli_options {
	const char *ns;             /* MetalLB's namespace */
	const char *namespace_flag; /* value of -n, or NULL */
	/* MetalLB's namespace as given on the command line; NULL to detect the namespace. */
	const char *system_ns;
	const char *backend, *lb_class; /* override the installation's settings; may be NULL */
	enum output output;
	const char *before; /* plan: directory of manifests to compare with, or NULL */
	bool cluster;       /* plan: read from the API server */
	struct cli_kubectl_flag *kubectl_flags; /* in the order of the command line */
	size_t n_kubectl_flags;
	struct connection *connection;       /* NULL if the command needs no cluster */
	bool retries;                        /* the command outlasts an outage of the API server */
	const char *fix;                     /* doctor: the fix to apply; NULL to run the checks */
	bool all;                            /* status: list everything */
	bool probe;                          /* why: connect to the VIPs */
	bool watch;                          /* status -w, dashboard: run until interrupted */
	const char *output_text, *port_text; /* unparsed; NULL if absent */
	uint16_t port;                       /* dashboard: 0 selects a free port */
	const char *image;                   /* vip pod: the container image, or NULL */
	bool help, version;
	char **paths;
	size_t n_paths;
};

/* Validates manifests offline with the CRD schemas and the admission webhook's rules. */
int cli_validate(const struct cli_options *opt);

/* Prints a shell completion script or the man page. */
int cli_completion(const struct cli_options *opt);

/* Converts the ConfigMap of MetalLB v0.9 to v0.12 to custom resources. */
int cli_convert(const struct cli_options *opt);

/* Serves a live status page on the loopback interface until interrupted. */
int cli_dashboard(const struct cli_options *opt);

/* Runs the diagnostic checks, or applies the fix that --fix names. */
int cli_doctor(const struct cli_options *opt);

/* Moves layer 2 VIPs off the nodes that own more than an equal share. */
int cli_rebalance(const struct cli_options *opt);

/* Predicts each Service's IPs and the nodes that would announce them. */
int cli_plan(const struct cli_options *opt);

/* Removes the speakers and webhooks in preparation for uninstalling. */
int cli_remove(const struct cli_options *opt);

/* Prints problems, pool usage and the nodes that announce each Service. */
int cli_status(const struct cli_options *opt);

/* Prints the key, static Pod or systemd unit for a control plane VIP. */
int cli_vip(const struct cli_options *opt);

/* Waits until all speakers are up to date and ready, and an operator can allocate IPs. */
int cli_wait(const struct cli_options *opt);

/* Explains which nodes announce a Service and why the other nodes do not. */
int cli_why(const struct cli_options *opt);

#endif
