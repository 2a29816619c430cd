/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/command/options.h"

#include <string.h>

#include "metallb/typo.h"
#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/words.h"

static const struct cli_command commands[] = {
	{"status",
	 {0},
	 "show problems and their fixes, pool usage, and the nodes that announce each Service "
	 "(default command)",
	 0,
	 0,
	 cli_status,
	 true},
	{"dashboard",
	 {0},
	 "serve a live web dashboard of announcements, BGP sessions, pools and failovers",
	 0,
	 0,
	 cli_dashboard,
	 true},
	{"validate",
	 {"FILE"},
	 "validate manifests offline with the admission webhook's rules",
	 1,
	 1000000,
	 cli_validate,
	 false},
	{"plan",
	 {"FILE"},
	 "predict the IPs of each Service and the nodes that would announce them",
	 1,
	 1000000,
	 cli_plan,
	 false},
	{"why",
	 {"SERVICE", ""},
	 "explain a Service's IPs, which nodes announce them, and why other nodes do not",
	 1,
	 1,
	 cli_why,
	 true},
	{"doctor",
	 {0},
	 "diagnose the installation and its environment, and suggest fixes",
	 0,
	 0,
	 cli_doctor,
	 true},
	{"rebalance",
	 {0},
	 "rebalance layer 2 VIPs across nodes, one at a time; moving a VIP drops its open "
	 "connections",
	 0,
	 0,
	 cli_rebalance,
	 true},
	{"wait",
	 {0},
	 "wait until all pods are up to date and ready, and an operator can allocate IPs",
	 0,
	 0,
	 cli_wait,
	 true},
	{"remove",
	 {0},
	 "withdraw all announcements and remove the speakers and webhooks before uninstalling",
	 0,
	 0,
	 cli_remove,
	 true},
	{"convert",
	 {"FILE"},
	 "convert the ConfigMap of MetalLB v0.9 to v0.12 to custom resources",
	 1,
	 1000000,
	 cli_convert,
	 false},
	{"vip",
	 {"ARG", "key pod systemd"},
	 "generate the files for a control plane VIP, offline: vip key, vip pod FILE --image "
	 "IMAGE, or vip "
	 "systemd FILE",
	 1,
	 2,
	 cli_vip,
	 false},
	{"completion",
	 {"SHELL", "bash zsh fish kubectl man"},
	 "print a completion script for a shell or for kubectl (kubectl_complete-metallb), or the "
	 "man page",
	 1,
	 1,
	 cli_completion,
	 false},
};

#define AT(member) offsetof(struct cli_options, member)
#define KUBECTL_FLAG(letter, name, value, choices, help)                                           \
	{                                                                                          \
		letter, name, CLI_FOR_KUBECTL, {value, choices},                                   \
			"status dashboard plan why doctor rebalance wait remove", help             \
	}

const struct cli_flag cli_flags[] = {
	{'n',
	 "namespace",
	 AT(namespace_flag),
	 {"NAME", ""},
	 "",
	 "the installation's namespace (default: detected, or metallb-system); with the why "
	 "command, the Service's namespace"},
	{0,
	 "system-namespace",
	 AT(system_ns),
	 {"NAME", ""},
	 "",
	 "the installation's namespace, for any command"},
	{0,
	 "backend",
	 AT(backend),
	 {"NAME", "native frr frr-k8s"},
	 "validate plan why",
	 "BGP backend to validate against (default: $METALLB_BGP_TYPE, or the installation's)"},
	{'o',
	 "output",
	 AT(output_text),
	 {"FORMAT", "json yaml"},
	 CLI_OUTPUT_COMMANDS,
	 "print json or yaml instead of text"},
	{0,
	 "before",
	 AT(before),
	 {"DIR"},
	 "plan",
	 "show the differences from the manifests in DIR"},
	{0,
	 "lb-class",
	 AT(lb_class),
	 {"NAME", ""},
	 "plan why",
	 "the loadBalancerClass to manage (default: the installation's)"},
	{0, "cluster", AT(cluster), {0}, "plan", "read from the API server, not from files"},
	{0,
	 "fix",
	 AT(fix),
	 {"NAME", "strict-arp"},
	 "doctor",
	 "apply a fix; strict-arp sets strictARP in kube-proxy's configuration"},
	{0,
	 "probe",
	 AT(probe),
	 {0},
	 "why",
	 "also connect to the Service's TCP ports from this machine"},
	{0, "all", AT(all), {0}, "status", "list every Service, pool and BGP session"},
	{'w', "watch", AT(watch), {0}, "status", "watch for changes"},
	{0,
	 "port",
	 AT(port_text),
	 {"PORT", ""},
	 "dashboard",
	 "local port to listen on (default: any free port)"},
	{0, "image", AT(image), {"IMAGE", ""}, "vip", "container image of the static Pod"},
	KUBECTL_FLAG(0, "kubeconfig", CLI_VALUE_FILE, NULL, "path to the kubeconfig file"),
	KUBECTL_FLAG(0, "context", "NAME", "", "kubeconfig context to use"),
	KUBECTL_FLAG(0, "user", "NAME", "", "kubeconfig user to use"),
	KUBECTL_FLAG('s', "server", "URL", "", "address of the API server"),
	KUBECTL_FLAG(0, "proxy-url", "URL", "", "proxy for the requests to the API server"),
	KUBECTL_FLAG(0, "tls-server-name", "NAME", "", "name in the API server's certificate"),
	KUBECTL_FLAG(0, "certificate-authority", CLI_VALUE_FILE, NULL, "CA of the API server"),
	KUBECTL_FLAG(0, "insecure-skip-tls-verify", NULL, NULL, "do not verify the API server"),
	KUBECTL_FLAG(0, "client-certificate", CLI_VALUE_FILE, NULL, "TLS client certificate"),
	KUBECTL_FLAG(0, "client-key", CLI_VALUE_FILE, NULL, "key of the client certificate"),
	KUBECTL_FLAG(0, "token", CLI_VALUE_SECRET, "", "bearer token"),
	KUBECTL_FLAG(0, "username", "NAME", "", "user for basic authentication"),
	KUBECTL_FLAG(0, "password", CLI_VALUE_SECRET, "", "password for basic authentication"),
	KUBECTL_FLAG(0, "as", "USER", "", "user to impersonate"),
	KUBECTL_FLAG(0, "as-group", "GROUP", "", "group to impersonate; can be repeated"),
	KUBECTL_FLAG(0, "as-uid", "UID", "", "UID to impersonate"),
	KUBECTL_FLAG(0, "as-user-extra", "KEY=VALUE", "", "extra to impersonate; can be repeated"),
	KUBECTL_FLAG(0, "kuberc", CLI_VALUE_FILE, NULL, "path to kubectl's preferences"),
	{0, "version", AT(version), {0}, "", "print version and commit"},
	{'h', "help", AT(help), {0}, "", "show help, in general or for one command"},
};
const size_t cli_n_flags = ARRAY_SIZE(cli_flags);
static_assert(ARRAY_SIZE(cli_flags) <= CLI_FLAGS_MAX, "raise CLI_FLAGS_MAX");

static const char exit_status[] =
	"0: success. 1: validate or plan found errors, plan --before found changes, convert found "
	"invalid input, status, why or doctor found a problem, "
	"or wait timed out. 2: the command failed, or status, why or doctor could not read the "
	"required "
	"resources.";

const struct cli_command *cli_command_find(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
	return NULL;
}

const char *cli_command_suggest(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		if (typo_of(name, strlen(name), commands[i].name))
			return commands[i].name;
	return NULL;
}

static bool accepts_flag(const struct cli_command *command, const struct cli_flag *flag)
{
	return !command || !*flag->commands || words_contain(flag->commands, command->name);
}

/* ---- help ---- */

static void add_usage(const struct cli_command *c, struct buf *out)
{
	buf_add_str(out, c->name);
	if (c->operand.name)
		buf_printf(out, c->min > 0 ? " %s%s" : " [%s%s]", c->operand.name,
			   c->max > 1 ? "..." : "");
}

static void add_flag(const struct cli_flag *f, struct buf *out)
{
	if (f->letter)
		buf_printf(out, "-%c, ", f->letter);
	buf_printf(out, "--%s", f->name);
	if (f->value.name)
		buf_printf(out, " %s", f->value.name);
}

static void add_entry(struct buf *entry, const char *help, size_t indent, struct buf *out)
{
	buf_printf(out, "  %-*s", (int)(entry->len + 4 > indent ? 0 : indent - 2), buf_str(entry));
	if (entry->len + 4 > indent)
		buf_printf(out, "\n%*s", (int)indent, "");
	words_wrap(help, indent, out);
}

void cli_help(const struct cli_command *command, struct buf *out)
{
	buf_add_str(out, "usage: kubectl metallb ");
	if (command) {
		add_usage(command, out);
		buf_add_str(out, " [OPTION...]\n\n");
		words_wrap(command->help, 0, out);
	} else {
		buf_add_str(out, "[COMMAND] [OPTION...] [FILE|DIRECTORY|-]...\n\ncommands:\n");
	}
	for (size_t i = 0; i < ARRAY_SIZE(commands) && !command; i++) {
		_cleanup_(buf_fini) struct buf entry = {0};

		add_usage(&commands[i], &entry);
		add_entry(&entry, commands[i].help, 24, out);
	}
	buf_add_str(out, "\noptions:\n");
	for (size_t i = 0; i < cli_n_flags; i++) {
		_cleanup_(buf_fini) struct buf entry = {0};

		if (!accepts_flag(command, &cli_flags[i]))
			continue;
		add_flag(&cli_flags[i], &entry);
		add_entry(&entry, cli_flags[i].help, 26, out);
	}
	buf_add_str(out, "\nexit status\n  ");
	words_wrap(exit_status, 2, out);
}

/* ---- the manual page ---- */

static void add_roff(const char *text, struct buf *out)
{
	for (; *text; text++)
		buf_printf(out, "%s%c", *text == '-' || *text == '\\' ? "\\" : "", *text);
}

static void add_term(struct buf *term, const char *help, const char *more, struct buf *out)
{
	buf_add_str(out, ".TP\n.B ");
	add_roff(buf_str(term), out);
	buf_add_char(out, '\n');
	add_roff(help, out);
	if (*more)
		buf_printf(out, " (%s)", more);
	buf_add_char(out, '\n');
}

void cli_manual(struct buf *out)
{
	buf_printf(out, ".TH KUBECTL\\-METALLB 1 \"\" \"metallb\\-c %s\"\n", metallb_version);
	buf_add_str(
		out,
		".SH NAME\nkubectl\\-metallb \\- inspect metallb\\-c and validate its "
		"configuration\n"
		".SH SYNOPSIS\n.B kubectl metallb\nCOMMAND [OPTION...] [FILE|DIRECTORY|\\-]...\n"
		".SH COMMANDS\n");
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		_cleanup_(buf_fini) struct buf term = {0};

		add_usage(&commands[i], &term);
		add_term(&term, commands[i].help, "", out);
	}
	buf_add_str(out, ".SH OPTIONS\n");
	for (size_t i = 0; i < cli_n_flags; i++) {
		_cleanup_(buf_fini) struct buf term = {0};

		add_flag(&cli_flags[i], &term);
		add_term(&term, cli_flags[i].help, cli_flags[i].commands, out);
	}
	buf_add_str(out, ".SH EXIT STATUS\n");
	add_roff(exit_status, out);
	buf_add_str(out, "\n.SH SEE ALSO\n.BR kubectl (1)\n");
}

/* ---- completion ---- */

static void add_completion(const char *start, const char *prefix, const char *word, size_t len,
			   const char *help, struct buf *out)
{
	size_t typed = strlen(start), before = strlen(prefix);

	if (typed < before || typed - before > len ||
	    strncmp(start + before, word, typed - before) != 0)
		return;
	buf_add_str(out, prefix);
	buf_add(out, word, len);
	if (help)
		buf_printf(out, "\t%s", help);
	buf_add_char(out, '\n');
}

/* Appends the matching choices. Returns whether file names should be completed. */
static bool complete_value(const char *start, const struct cli_value *value, struct buf *out)
{
	for (const char *at = value->choices; at && *at;) {
		size_t len = strcspn(at, " ");

		add_completion(start, "", at, len, NULL, out);
		at += len + strspn(at + len, " ");
	}
	return value->name && !value->choices;
}

static const struct cli_flag *find_flag(const char *word)
{
	for (size_t i = 0; i < cli_n_flags; i++) {
		const struct cli_flag *f = &cli_flags[i];

		if ((strncmp(word, "--", 2) == 0 && strcmp(word + 2, f->name) == 0) ||
		    (f->letter && word[0] == '-' && word[1] == f->letter && word[2] == '\0'))
			return f;
	}
	return NULL;
}

void cli_complete(char *const *words, size_t n, struct buf *out)
{
	const struct cli_command *command = NULL;
	const struct cli_flag *pending_flag = NULL; /* the flag whose value comes next */
	const char *last = n > 0 ? words[n - 1] : "";
	bool files = false;

	for (size_t i = 0; i + 1 < n; i++) {
		if (strcmp(words[i], "=") == 0) /* bash splits --output=json into three words */
			continue;
		const struct cli_flag *flag = pending_flag ? NULL : find_flag(words[i]);

		if (!pending_flag && !command && words[i][0] != '-')
			command = cli_command_find(words[i]);
		pending_flag = flag && flag->value.name ? flag : NULL;
	}
	if (pending_flag) {
		files = complete_value(strcmp(last, "=") == 0 ? "" : last, &pending_flag->value,
				       out);
	} else if (last[0] == '-') {
		for (size_t i = 0; i < cli_n_flags; i++)
			if (accepts_flag(command, &cli_flags[i]))
				add_completion(last, "--", cli_flags[i].name,
					       strlen(cli_flags[i].name), cli_flags[i].help, out);
	} else if (command) {
		files = complete_value(last, &command->operand, out);
	} else {
		for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
			add_completion(last, "", commands[i].name, strlen(commands[i].name),
				       commands[i].help, out);
	}
	buf_add_str(out, files ? ":0\n" : ":4\n");
}
