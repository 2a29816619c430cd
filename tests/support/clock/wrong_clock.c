/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets the wall clock of a process back by 400 days, which exceeds the lifetime of the webhook's
 * certificate. Time namespaces cannot do that.
 */
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define BEHIND_S (400 * 86400)

int clock_gettime(clockid_t id, struct timespec *t)
{
	if (syscall(SYS_clock_gettime, id, t) < 0)
		return -1;
	if (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)
		t->tv_sec -= BEHIND_S;
	return 0;
}

time_t time(time_t *out)
{
	struct timespec t;

	clock_gettime(CLOCK_REALTIME, &t);
	if (out)
		*out = t.tv_sec;
	return t.tv_sec;
}
