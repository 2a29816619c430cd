/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the command line and dispatches commands. kubectl runs this plugin as `kubectl metallb`.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/connection.h"
#include "operator/cli/client/namespace.h"
#include "operator/cli/command/cli.h"
#include "operator/cli/command/options.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/output/words.h"

static int usage_error(const char *what, const char *arg)
{
	terminal_printf(stderr, "kubectl-metallb: %s%s%s\n", what, arg ? ": " : "", arg ? arg : "");
	terminal_printf(stderr, "For usage, run: kubectl metallb --help\n");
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

/* Validates and converts the flags' values. Returns 0, or the exit status of a usage error. */
static int parse_values(struct cli_options *opt)
{
	const char *output = opt->output_text;
	char *end = NULL;
	long port = opt->port_text ? strtol(opt->port_text, &end, 10) : 0;

	opt->port = (uint16_t)port;
	if (end && (*end || port <= 0 || port > UINT16_MAX))
		return usage_error("invalid port", opt->port_text);
	if (output && strcmp(output, "json") != 0 && strcmp(output, "yaml") != 0)
		return usage_error("unknown output format", output);
	if (output)
		opt->output = *output == 'j' ? OUTPUT_JSON : OUTPUT_YAML;
	else
		opt->output = OUTPUT_TEXT;
	if (opt->backend && !config_parse_backend(opt->backend, &(enum bgp_backend){0}))
		return usage_error("unknown backend in --backend or METALLB_BGP_TYPE",
				   opt->backend);
	return 0;
}

static int run_in_cluster(struct cli_options opt, const struct cli_command *command)
{
	struct err err;

	opt.watch = command->run == cli_dashboard || (command->run == cli_status && opt.watch);
	opt.retries = opt.watch || command->run == cli_wait;
	opt.connection = connection_new(&opt, &err);
	if (!opt.connection)
		return terminal_fail(err.msg);
	_cleanup_free_ char *ns = opt.system_ns ? xstrdup(opt.ns) : cli_find_namespace(&opt, &err);

	opt.ns = ns;
	int rc = ns ? command->run(&opt) : terminal_fail(err.msg);

	connection_free(opt.connection);
	return rc;
}

static int run(const struct cli_options *opt, const struct cli_command *command)
{
	bool plans_cluster = command->run == cli_plan && opt->cluster;

	if (opt->n_paths < command->min && !plans_cluster)
		return usage_error("missing operand", command->operand.name);
	if (opt->n_paths > command->max)
		return usage_error("unexpected operand", opt->paths[command->max]);
	if (strcmp(command->name, "validate") == 0 && (opt->cluster || opt->before))
		return usage_error("validate does not support --cluster or --before", NULL);
	if (opt->output != OUTPUT_TEXT && !words_contain(CLI_OUTPUT_COMMANDS, command->name))
		return usage_error("this command does not support --output", command->name);
	if (opt->output != OUTPUT_TEXT && opt->fix)
		return usage_error("--fix does not support --output", NULL);
	return command->needs_cluster || plans_cluster ? run_in_cluster(*opt, command)
						       : command->run(opt);
}

static void store_flag(struct cli_options *opt, const struct cli_flag *f, const char *value)
{
	if (f->offset == CLI_FOR_KUBECTL)
		opt->kubectl_flags[opt->n_kubectl_flags++] =
			(struct cli_kubectl_flag){f->name, value ? value : "true", f->value.name};
	else if (f->value.name)
		memcpy((char *)opt + f->offset, &value, sizeof(value));
	else
		*(bool *)((char *)opt + f->offset) = true;
}

/*
 * Stores the flags in `opt`, and leaves optind at the command. Returns false for an unknown flag.
 */
static bool parse_flags(struct cli_options *opt, int argc, char **argv)
{
	struct option longs[CLI_FLAGS_MAX + 1] = {0};
	_cleanup_(buf_fini) struct buf letters = {0};

	for (size_t i = 0; i < cli_n_flags; i++) {
		const struct cli_flag *f = &cli_flags[i];
		int boolean = f->offset == CLI_FOR_KUBECTL ? optional_argument : no_argument;

		longs[i] = (struct option){f->name, f->value.name ? required_argument : boolean,
					   NULL, f->letter ? f->letter : 256 + (int)i};
		if (f->letter)
			buf_printf(&letters, "%c%s", f->letter, f->value.name ? ":" : "");
	}
	for (int c; (c = getopt_long(argc, argv, buf_str(&letters), longs, NULL)) != -1;) {
		size_t i = 0;

		while (i < cli_n_flags && longs[i].val != c)
			i++;
		if (i == cli_n_flags)
			return false;
		store_flag(opt, &cli_flags[i], optarg);
	}
	return true;
}

static int print(struct buf *text)
{
	terminal_write_trusted(buf_str(text));
	buf_fini(text);
	return 0;
}

static int parse_and_run(int argc, char **argv)
{
	_cleanup_free_ struct cli_kubectl_flag *flags = xcalloc((size_t)argc, sizeof(*flags));
	struct cli_options opt = {.ns = "metallb-system",
				  .backend = getenv("METALLB_BGP_TYPE"),
				  .kubectl_flags = flags};
	_cleanup_(buf_fini) struct buf text = {0};

	if (argc > 1 && strcmp(argv[1], "__complete") == 0) {
		cli_complete(argv + 2, (size_t)argc - 2, &text);
		return print(&text);
	}
	if (!parse_flags(&opt, argc, argv))
		return usage_error("invalid option", NULL);
	if (opt.version) {
		buf_printf(&text, "kubectl-metallb %s, commit %s\n", metallb_version,
			   metallb_commit);
		return print(&text);
	}
	const struct cli_command *command = optind < argc ? cli_command_find(argv[optind]) : NULL;

	if (parse_values(&opt) != 0)
		return 2;
	if (optind < argc && !command)
		return unknown_command(argv[optind]);
	if (opt.help) {
		cli_help(command, &text);
		return print(&text);
	}
	if (!command)
		command = cli_command_find("status");
	opt.paths = optind < argc ? argv + optind + 1 : argv + optind;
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
