/*
 * The command line of kubectl-metallb as a table: what parses it, --help, the manual page and the
 * shells' completion are made from the same lines. Pure.
 */
#ifndef CLI_OPTIONS_H
#define CLI_OPTIONS_H

#include <stddef.h>

#include "metallb/buf.h"

/* What stands behind an option or a command; it is also what completion offers. */
struct cli_value {
	const char *name;    /* "FILE"; NULL: nothing */
	const char *choices; /* "json yaml"; NULL: files, when the name says FILE or DIR */
};

struct cli_flag {
	int id; /* a letter that is an option, too, or above 255 */
	const char *name;
	struct cli_value value;
	const char *commands; /* "plan why"; "": all */
	const char *help;
};

struct cli_command {
	const char *name;
	struct cli_value operand;
	const char *help;
	size_t min, max; /* operands */
};

enum {
	OPT_BACKEND = 256,
	OPT_BEFORE,
	OPT_CLASS,
	OPT_CLUSTER,
	OPT_KUBECONFIG,
	OPT_CONTEXT,
	OPT_FIX,
	OPT_SYSTEM_NAMESPACE,
	OPT_ALL,
	OPT_PORT,
	OPT_BUNDLE,
	OPT_MASK,
	OPT_VERSION
};

#define CLI_FLAGS_MAX 32

extern const struct cli_flag cli_flags[];
extern const size_t cli_n_flags;

/* NULL: none of that name. */
const struct cli_command *cli_command_find(const char *name);
/* The command that `name` may be a typing error of, or NULL. */
const char *cli_command_meant(const char *name);

/* `command`: what help is asked for; NULL: all. */
void cli_help(const struct cli_command *command, struct buf *out);

/* A manual page, in roff. */
void cli_manual(struct buf *out);

/*
 * What may take the place of the last of the words, in the form that kubectl wants of
 * kubectl_complete-metallb: lines of "word<tab>help", and a last one that says whether files may
 * come, too (":0") or not (":4").
 */
void cli_complete(char *const *words, size_t n, struct buf *out);

#endif
