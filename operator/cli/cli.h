/*
 * kubectl-metallb: what its commands share. Exit status of every command: 0 fine, 1 the answer is
 * "no" or something differs, 2 the command could not be carried out.
 */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include "metallb/config.h"
#include "operator/cli/input.h"

enum output { OUTPUT_TEXT, OUTPUT_JSON, OUTPUT_YAML };

struct cli_options {
	const char *ns;        /* MetalLB's namespace */
	const char *given_ns;  /* -n; NULL: not given */
	const char *system_ns; /* ns as given on the command line; NULL: detect it */
	enum bgp_backend backend;
	enum output output;
	const char *before; /* plan: directory of the state to compare with; NULL: none */
	bool cluster;       /* plan: read from the API server */
	const char
		*bundle; /* status, plan: a file of `bundle` in place of the cluster; NULL: none */
	bool mask;       /* bundle: other addresses in place of the real ones */
	const char *kubeconfig, *context;
	const char *lb_class;
	const char *only; /* the plan of this Service, "namespace/name"; NULL: of all */
	const char *fix;  /* doctor: what to mend; NULL: only look */
	bool all;         /* status: list everything */
	bool watch;       /* status: again with each change */
	uint16_t port;    /* dashboard; 0: any free one */
	bool help;
	char **paths;
	size_t n_paths;
};

int cli_validate(const struct cli_options *opt);   /* validate.c */
int cli_bundle(const struct cli_options *opt);     /* bundle.c */
int cli_completion(const struct cli_options *opt); /* completion.c */
int cli_convert(const struct cli_options *opt);    /* convert.c */
int cli_dashboard(const struct cli_options *opt);  /* dashboard.c */
int cli_doctor(const struct cli_options *opt);     /* doctor.c */
int cli_even_out(const struct cli_options *opt);   /* even_out.c */
int cli_plan(const struct cli_options *opt);       /* plan.c */
int cli_remove(const struct cli_options *opt);     /* remove.c */
int cli_status(const struct cli_options *opt);     /* status.c */
int cli_wait(const struct cli_options *opt);       /* wait.c */
int cli_why(const struct cli_options *opt);        /* why.c */

/*
 * Returns the namespace of the installation in the cluster; the caller frees it. Falls back to
 * opt->ns if there is none or the cluster is unreachable, which the command then reports.
 * Returns NULL and sets `err` if several namespaces qualify.
 */
char *cli_locate(const struct cli_options *opt, struct err *err); /* locate.c */

/* Print a JSON value as JSON or YAML. */
void cli_print(json_object *v, enum output output); /* print.c */

#endif
