/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shell completion scripts. The scripts get their suggestions from `kubectl-metallb __complete`, so
 * an installed script stays correct when commands or flags change.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/command/cli.h"
#include "operator/cli/command/options.h"
#include "operator/cli/output/terminal.h"

static const char bash[] =
	"# bash completion: source <(kubectl-metallb completion bash)\n"
	"_kubectl_metallb()\n"
	"{\n"
	"    local line last=${COMP_WORDS[COMP_CWORD]} answer\n"
	"    COMPREPLY=()\n"
	"    answer=$(kubectl-metallb __complete \"${COMP_WORDS[@]:1:COMP_CWORD}\" 2>/dev/null) || "
	"return\n"
	"    while IFS= read -r line; do\n"
	"        case $line in\n"
	"        :0) COMPREPLY+=($(compgen -f -- \"${last#=}\")) && compopt -o filenames ;;\n"
	"        :*) ;;\n"
	"        *) COMPREPLY+=(\"${line%%$'\\t'*}\") ;;\n"
	"        esac\n"
	"    done <<<\"$answer\"\n"
	"}\n"
	"complete -F _kubectl_metallb kubectl-metallb\n";

static const char zsh[] = "#compdef kubectl-metallb\n"
			  "# zsh completion: as _kubectl-metallb in a directory of $fpath, or\n"
			  "# source <(kubectl-metallb completion zsh)\n"
			  "_kubectl-metallb()\n"
			  "{\n"
			  "    local line\n"
			  "    local -a found\n"
			  "    for line in \"${(@f)$(kubectl-metallb __complete "
			  "\"${(@)words[2,CURRENT]}\" 2>/dev/null)}\"; do\n"
			  "        case $line in\n"
			  "        :0) _files ;;\n"
			  "        :*) ;;\n"
			  "        *) found+=(\"${${line//:/\\\\:}/$'\\t'/:}\") ;;\n"
			  "        esac\n"
			  "    done\n"
			  "    (( $#found )) && _describe 'kubectl metallb' found\n"
			  "}\n"
			  "if [ \"$funcstack[1]\" = _kubectl-metallb ]; then _kubectl-metallb; "
			  "else compdef _kubectl-metallb "
			  "kubectl-metallb; fi\n";

static const char fish[] =
	"# fish completion: kubectl-metallb completion fish | source\n"
	"function __kubectl_metallb\n"
	"    set -l words (commandline -opc) (commandline -ct)\n"
	"    for line in (kubectl-metallb __complete $words[2..-1] 2>/dev/null)\n"
	"        switch $line\n"
	"            case :0\n"
	"                __fish_complete_path (commandline -ct)\n"
	"            case ':*'\n"
	"            case '*'\n"
	"                echo $line\n"
	"        end\n"
	"    end\n"
	"end\n"
	"complete -c kubectl-metallb -f -a '(__kubectl_metallb)'\n";

static const char kubectl[] = "#!/bin/sh\n"
			      "# kubectl runs this to complete `kubectl metallb`: as "
			      "kubectl_complete-metallb on the PATH.\n"
			      "exec kubectl-metallb __complete \"$@\"\n";

int cli_completion(const struct cli_options *opt)
{
	static const struct {
		const char *name, *text;
	} scripts[] = {{"bash", bash}, {"zsh", zsh}, {"fish", fish}, {"kubectl", kubectl}};
	const char *wanted = opt->paths[0];

	if (strcmp(wanted, "man") == 0) {
		_cleanup_(buf_fini) struct buf out = {0};

		cli_manual(&out);
		terminal_write_trusted(buf_str(&out));
		return 0;
	}
	for (size_t i = 0; i < ARRAY_SIZE(scripts); i++) {
		if (strcmp(wanted, scripts[i].name) == 0) {
			terminal_write_trusted(scripts[i].text);
			return 0;
		}
	}
	terminal_printf(
		stderr,
		"kubectl-metallb: completion: \"%s\" is not one of bash, zsh, fish, kubectl, man\n",
		wanted);
	return 2;
}
