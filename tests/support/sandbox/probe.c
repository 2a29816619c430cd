/* SPDX-License-Identifier: Apache-2.0 */
/*
 * With LD_PRELOAD, runs the attacks inside a real program when it enters its event loop, and
 * prints one line for each. The program then continues.
 */
#include <dlfcn.h>
#include <errno.h>
#include <ev.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/support/sandbox/attacks.h"

static void attack(void)
{
	bool has_packet_socket = attack_find_packet_socket() >= 0;

	for (const struct attack *a = attacks; a < attacks + n_attacks; a++)
		if (has_packet_socket || !a->needs_packet_socket)
			dprintf(STDOUT_FILENO, "sandbox probe: %s: %s\n", a->name,
				a->succeeds() ? "ALLOWED" : "denied");
	dprintf(STDOUT_FILENO, "sandbox probe: finished\n");
}

int ev_run(struct ev_loop *loop, int flags)
{
	static bool done;
	typeof(ev_run) *real;

	*(void **)&real = dlsym(RTLD_NEXT, "ev_run");
	/* The speaker's helpers inherit LD_PRELOAD. */
	if (!done && strcmp(program_invocation_short_name, "metallb-helper") != 0)
		attack();
	done = true;
	return real(loop, flags);
}
