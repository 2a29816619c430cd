/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What code that has taken over a confined process would try. The attacks do no harm if they
 * succeed, except that "execute a program" replaces the process with `/proc/self/exe --version`.
 */
#ifndef TESTS_SUPPORT_SANDBOX_ATTACKS_H
#define TESTS_SUPPORT_SANDBOX_ATTACKS_H

#include <stddef.h>

struct attack {
	const char *name;
	bool (*succeeds)(void);
	bool needs_packet_socket; /* one that the process already has */
};

extern const struct attack attacks[];
extern const size_t n_attacks;

/* Returns an open packet socket of this process, or -1. */
int attack_find_packet_socket(void);

#endif
