/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs an arm64 binary under QEMU: invoked as /operator, it executes /operator.arm64. The binary
 * stays in the same directory, so that the speaker finds metallb-helper.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv)
{
	const char *name = strrchr(argv[0], '/');
	char *args[64] = {"/qemu"}, path[256];

	snprintf(path, sizeof(path), "%s.arm64", name ? name : "");
	args[1] = path;
	for (int i = 1; i < argc && i < 60; i++)
		args[i + 1] = argv[i];
	execv(args[0], args);
	perror(args[0]);
	return 127;
}
