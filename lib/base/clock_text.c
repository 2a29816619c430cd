/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats and parses RFC 3339 timestamps. No I/O.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "metallb/clock.h"

#define YEAR_0     ((usec_t)-62167219200) /* seconds since 1970 */
#define YEAR_10000 ((usec_t)253402300800)

/* Formats `wall` in UTC, with 0, 3 or 6 decimal places of the second. */
static char *format(usec_t wall, int places, char *buf, size_t size)
{
	int micro = (int)(((wall % USEC_PER_SEC) + USEC_PER_SEC) % USEC_PER_SEC);
	time_t t = (time_t)((wall - micro) / USEC_PER_SEC);
	struct tm tm;
	size_t n = strftime(buf, size, "%4Y-%m-%dT%H:%M:%S", gmtime_r(&t, &tm));

	snprintf(buf + n, size - n, places ? ".%0*dZ" : "Z", places,
		 places == 3 ? micro / 1000 : micro);
	return buf;
}

char *clock_format_rfc3339(usec_t wall, char buf[32])
{
	return format(wall, 0, buf, 32);
}

char *clock_format_rfc3339_milli(usec_t wall, char buf[40])
{
	return format(wall, 3, buf, 40);
}

char *clock_format_rfc3339_micro(usec_t wall, char buf[40])
{
	return format(wall, 6, buf, 40);
}

/* Parses exactly n decimal digits into *v and advances *s past them. */
static bool digits(const char **s, int n, int *v)
{
	*v = 0;
	for (int i = 0; i < n; i++, (*s)++) {
		if (**s < '0' || **s > '9')
			return false;
		*v = *v * 10 + (**s - '0');
	}
	return true;
}

static bool literal(const char **s, char c)
{
	return *(*s)++ == c;
}

static bool parse_offset(const char **s, int *minutes)
{
	int h, m, sign;

	if (**s == 'Z' || **s == 'z') {
		(*s)++;
		*minutes = 0;
		return true;
	}
	if (**s != '+' && **s != '-')
		return false;
	sign = *(*s)++ == '-' ? -1 : 1;
	if (!digits(s, 2, &h) || !literal(s, ':') || !digits(s, 2, &m) || h > 23 || m > 59)
		return false;
	*minutes = sign * (h * 60 + m);
	return true;
}

_Bool clock_parse_rfc3339(const char *s, usec_t *wall)
{
	struct tm tm = {0};
	usec_t frac = 0;
	int offset;

	if (!digits(&s, 4, &tm.tm_year) || !literal(&s, '-') || !digits(&s, 2, &tm.tm_mon) ||
	    !literal(&s, '-') || !digits(&s, 2, &tm.tm_mday) || (*s != 'T' && *s != 't'))
		return false;
	s++;
	if (!digits(&s, 2, &tm.tm_hour) || !literal(&s, ':') || !digits(&s, 2, &tm.tm_min) ||
	    !literal(&s, ':') || !digits(&s, 2, &tm.tm_sec))
		return false;
	if (*s == '.') {
		usec_t unit = USEC_PER_SEC / 10;

		if (s[1] < '0' || s[1] > '9')
			return false;
		for (s++; *s >= '0' && *s <= '9'; s++, unit /= 10)
			frac += unit * (*s - '0');
	}
	if (!parse_offset(&s, &offset) || *s)
		return false;
	if (tm.tm_mon < 1 || tm.tm_mon > 12 || tm.tm_mday < 1 || tm.tm_mday > 31 ||
	    tm.tm_hour > 23 || tm.tm_min > 59 || tm.tm_sec > 60)
		return false;
	tm.tm_year -= 1900;
	tm.tm_mon -= 1;
	usec_t seconds = (usec_t)timegm(&tm) - offset * 60;

	*wall = seconds * USEC_PER_SEC + frac;
	return seconds >= YEAR_0 && seconds < YEAR_10000;
}
