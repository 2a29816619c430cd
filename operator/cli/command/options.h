/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tables of commands and flags that drive argument parsing, --help, the man page and shell
 * completion. No I/O.
 */
#ifndef OPERATOR_CLI_COMMAND_OPTIONS_H
#define OPERATOR_CLI_COMMAND_OPTIONS_H

#include <stddef.h>

#include "metallb/buf.h"
#include "operator/cli/command/cli.h"

/* The argument of a flag or command, and its completions. */
struct cli_value {
	const char *name;    /* such as "FILE"; NULL if there is no argument */
	const char *choices; /* such as "json yaml"; NULL completes file names */
};

struct cli_flag {
	char letter; /* of the short option, or 0 */
	const char *name;
	size_t offset; /* in struct cli_options, of a string or, without a value, of a bool */
	struct cli_value value;
	const char *commands; /* such as "plan why"; "" for all commands */
	const char *help;
};

struct cli_command {
	const char *name;
	struct cli_value operand;
	const char *help;
	size_t min, max; /* number of operands */
	int (*run)(const struct cli_options *opt);
	bool needs_cluster;
};

#define CLI_FLAGS_MAX 40
/* The offset of a connection flag, which is appended to cli_options.kubectl_flags. */
#define CLI_FOR_KUBECTL offsetof(struct cli_options, kubectl_flags)
/* The commands that support --output. */
#define CLI_OUTPUT_COMMANDS "status validate plan why doctor convert"

extern const struct cli_flag cli_flags[];
extern const size_t cli_n_flags;

/* Returns the command with this name, or NULL. */
const struct cli_command *cli_command_find(const char *name);
/* Returns the command name that `name` is probably a typo of, or NULL. */
const char *cli_command_suggest(const char *name);

/* Appends the help text for a command, or the overview if `command` is NULL. */
void cli_help(const struct cli_command *command, struct buf *out);

/* Appends the man page in roff format. */
void cli_manual(struct buf *out);

/*
 * Appends completions for the last word, in the format that kubectl expects from
 * kubectl_complete-metallb: "word<tab>help" lines, followed by a directive that enables (":0") or
 * disables (":4") file name completion.
 */
void cli_complete(char *const *words, size_t n, struct buf *out);

#endif
