/*
 * Parses the command line and dispatches commands. kubectl runs this plugin as `kubectl metallb`.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "operator/cli/cli.h"
#include "operator/cli/options.h"
#include "operator/cli/output/terminal.h"

static int usage_error(const char *what, const char *arg)
{
	terminal_printf(stderr, "kubectl-metallb: %s%s%s\n", what, arg ? ": " : "", arg ? arg : "");
	terminal_printf(stderr, "Try kubectl metallb --help.\n");
	return 2;
}

static int unknown_command(const char *name)
{
	const char *suggestion = cli_command_suggest(name);

	if (!suggestion)
		return usage_error("unknown command", name);
	terminal_printf(stderr, "kubectl-metallb: unknown command: %s. Did you mean %s?\n", name,
			suggestion);
	return 2;
}

static bool parse_output(const char *s, enum output *out)
{
	if (strcmp(s, "json") == 0)
		*out = OUTPUT_JSON;
	else if (strcmp(s, "yaml") == 0)
		*out = OUTPUT_YAML;
	else
		return false;
	return true;
}

static bool parse_port(const char *s, uint16_t *out)
{
	char *end;
	long port = strtol(s, &end, 10);

	*out = (uint16_t)port;
	return *s && !*end && port > 0 && port <= UINT16_MAX;
}

/*
 * Applies the getopt option `c` to `opt`. Returns -1 if parsing should continue, or else the status
 * with which the program should exit.
 */
static int parse_option(struct cli_options *opt, int c)
{
	switch (c) {
	case 'n':
		opt->namespace_flag = optarg;
		return -1;
	case OPT_SYSTEM_NAMESPACE:
		opt->system_ns = optarg;
		return -1;
	case 'o':
		return parse_output(optarg, &opt->output)
			       ? -1
			       : usage_error("unknown output format", optarg);
	case OPT_BACKEND:
		opt->backend = optarg;
		return -1;
	case OPT_BEFORE:
		opt->before = optarg;
		return -1;
	case OPT_CLASS:
		opt->lb_class = optarg;
		return -1;
	case OPT_CLUSTER:
		opt->cluster = true;
		return -1;
	case OPT_KUBECONFIG:
		opt->kubeconfig = optarg;
		return -1;
	case OPT_CONTEXT:
		opt->context = optarg;
		return -1;
	case OPT_FIX:
		opt->fix = optarg;
		return -1;
	case OPT_ALL:
		opt->all = true;
		return -1;
	case 'w':
		opt->watch = true;
		return -1;
	case OPT_IMAGE:
		opt->image = optarg;
		return -1;
	case OPT_PORT:
		return parse_port(optarg, &opt->port) ? -1 : usage_error("invalid port", optarg);
	case OPT_VERSION:
		terminal_printf(stdout, "kubectl-metallb %s, commit %s\n", metallb_version,
				metallb_commit);
		return 0;
	case 'h':
		opt->help = true;
		return -1;
	default:
		return usage_error("invalid option", NULL);
	}
}

static int run_in_cluster(const struct cli_options *opt, int (*command)(const struct cli_options *))
{
	struct cli_options located = *opt;
	struct err err;

	if (opt->system_ns)
		return command(opt);
	_cleanup_free_ char *ns = cli_find_namespace(opt, &err);

	if (!ns)
		return terminal_fail(err.msg);
	located.ns = ns;
	return command(&located);
}

static int run(const struct cli_options *opt, const struct cli_command *command)
{
	static const struct {
		const char *name;
		int (*run)(const struct cli_options *opt);
		bool needs_cluster;
	} runs[] = {
		{"completion", cli_completion, false},
		{"convert", cli_convert, false},
		{"dashboard", cli_dashboard, true},
		{"doctor", cli_doctor, true},
		{"rebalance", cli_rebalance, true},
		{"plan", cli_plan, false},
		{"remove", cli_remove, true},
		{"status", cli_status, true},
		{"validate", cli_validate, false},
		{"wait", cli_wait, true},
		{"why", cli_why, true},
		{"vip", cli_vip, false},
	};

	if (opt->n_paths < command->min && !(strcmp(command->name, "plan") == 0 && opt->cluster))
		return usage_error("missing operand", command->operand.name);
	if (opt->n_paths > command->max)
		return usage_error("unexpected operand", opt->paths[command->max]);
	if (strcmp(command->name, "validate") == 0 && (opt->cluster || opt->before))
		return usage_error("validate does not support --cluster or --before", NULL);
	for (size_t i = 0; i < ARRAY_SIZE(runs); i++)
		if (strcmp(runs[i].name, command->name) == 0)
			return runs[i].needs_cluster || opt->cluster
				       ? run_in_cluster(opt, runs[i].run)
				       : runs[i].run(opt);
	return usage_error("unknown command", command->name);
}

/* Converts cli_flags to the long and short options of getopt_long(). */
static void fill_options(struct option *longs, struct buf *letters)
{
	for (size_t i = 0; i < cli_n_flags; i++) {
		const struct cli_flag *f = &cli_flags[i];

		longs[i] = (struct option){f->name, f->value.name ? required_argument : no_argument,
					   NULL, f->id};
		if (f->id < 256)
			buf_printf(letters, "%c%s", f->id, f->value.name ? ":" : "");
	}
	longs[cli_n_flags] = (struct option){0};
}

static int print(struct buf *text)
{
	terminal_write_trusted(buf_str(text));
	buf_fini(text);
	return 0;
}

static int parse_and_run(int argc, char **argv)
{
	struct cli_options opt = {.ns = "metallb-system", .backend = getenv("METALLB_BGP_TYPE")};
	struct option longs[CLI_FLAGS_MAX + 1];
	_cleanup_(buf_fini) struct buf letters = {0}, text = {0};

	if (argc > 1 && strcmp(argv[1], "__complete") == 0) {
		cli_complete(argv + 2, (size_t)argc - 2, &text);
		return print(&text);
	}
	fill_options(longs, &letters);
	for (int c; (c = getopt_long(argc, argv, buf_str(&letters), longs, NULL)) != -1;) {
		int rc = parse_option(&opt, c);

		if (rc >= 0)
			return rc;
	}
	const struct cli_command *command = optind < argc ? cli_command_find(argv[optind]) : NULL;

	if (opt.backend && !config_parse_backend(opt.backend, &(enum bgp_backend){0}))
		return usage_error("unknown backend in --backend or METALLB_BGP_TYPE", opt.backend);
	if (optind < argc && !command)
		return unknown_command(argv[optind]);
	if (opt.help) {
		cli_help(command, &text);
		return print(&text);
	}
	if (!command)
		command = cli_command_find("status");
	opt.paths = argv + optind + (optind < argc);
	opt.n_paths = (size_t)(argv + argc - opt.paths);
	if (!opt.system_ns && strcmp(command->name, "why") != 0)
		opt.system_ns = opt.namespace_flag;
	if (opt.system_ns)
		opt.ns = opt.system_ns;
	return run(&opt, command);
}

int main(int argc, char **argv)
{
	int rc = parse_and_run(argc, argv);

	/* Scripts redirect manifests and keys to files, and must notice a truncated file. */
	if (fflush(stdout) != 0 || ferror(stdout))
		return terminal_fail("failed to write to stdout");
	return rc;
}
