/*
 * Hardens the process at startup: disables core dumps, ptrace access by processes of the same user,
 * and dangerous system calls.
 */
#ifndef METALLB_SANDBOX_H
#define METALLB_SANDBOX_H

/* Applies all restrictions and logs any that fail. Must be called before creating threads. */
void sandbox_enter(void);

/*
 * Installs only the seccomp filter. Returns 0 or -errno. Denied system calls fail with an error
 * instead of killing the process.
 */
int sandbox_filter(void);

#endif
