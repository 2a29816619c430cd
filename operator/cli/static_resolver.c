/* SPDX-License-Identifier: Apache-2.0 */
/* Name resolution in the statically linked kubectl-metallb. */
#include <nss.h>
#include <stdio.h>
#include <stdlib.h>

/*
 * Restricts host lookups to /etc/hosts and DNS, which are built into glibc 2.34 and later. For any
 * other source in nsswitch.conf, glibc would load a module that needs the host's own C library.
 */
__attribute__((constructor)) static void use_builtin_resolver(void)
{
	if (__nss_configure_lookup("hosts", "files dns") != 0) {
		perror("kubectl-metallb: failed to configure the resolver");
		exit(2);
	}
}
