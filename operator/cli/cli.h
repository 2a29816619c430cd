/*
 * Options and entry points of the kubectl-metallb commands. Each command returns its exit status: 0
 * for success, 1 if it found a problem or a difference, and 2 if it failed to run.
 */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include "metallb/config.h"
#include "operator/cli/input/input.h"

enum output { OUTPUT_TEXT, OUTPUT_JSON, OUTPUT_YAML };

struct cli_options {
	const char *ns;             /* MetalLB's namespace */
	const char *namespace_flag; /* value of -n, or NULL */
	const char *system_ns;      /* `ns` from the command line; NULL to detect it */
	enum bgp_backend backend;
	enum output output;
	const char *before; /* plan: directory of manifests to compare with, or NULL */
	bool cluster;       /* plan: read from the API server */
	const char *bundle; /* status, plan: bundle to read instead of the cluster */
	bool mask;          /* bundle: anonymize IP and MAC addresses */
	const char *kubeconfig, *context;
	const char *lb_class;
	const char *only_service; /* plan only this Service ("namespace/name"); NULL for all */
	const char *fix;          /* doctor: the fix to apply; NULL to run the checks */
	bool all;                 /* status: list everything */
	bool watch;               /* status: refresh on every change */
	uint16_t port;            /* dashboard: 0 selects a free port */
	const char *image;        /* vip pod: the container image, or NULL */
	bool help;
	char **paths;
	size_t n_paths;
};

int cli_validate(const struct cli_options *opt);
int cli_bundle(const struct cli_options *opt);
int cli_completion(const struct cli_options *opt);
int cli_convert(const struct cli_options *opt);
int cli_dashboard(const struct cli_options *opt);
int cli_doctor(const struct cli_options *opt);
int cli_rebalance(const struct cli_options *opt);
int cli_plan(const struct cli_options *opt);
int cli_remove(const struct cli_options *opt);
int cli_status(const struct cli_options *opt);
int cli_vip(const struct cli_options *opt); /* vip/vip.c */
int cli_wait(const struct cli_options *opt);
int cli_why(const struct cli_options *opt);

/*
 * Returns the namespace of the installation in the cluster; the caller frees it. Falls back to
 * opt->ns if there is none or the cluster is unreachable, which the command then reports.
 * Returns NULL and sets `err` if several namespaces qualify.
 */
char *cli_find_namespace(const struct cli_options *opt, struct err *err);

/* Prints a JSON value to stdout as JSON or YAML. */
void cli_print(json_object *v, enum output output);

#endif
