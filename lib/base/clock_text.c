/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats and parses RFC 3339 timestamps. No I/O.
 */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "metallb/clock.h"

#define YEAR_0     ((usec_t)-62167219200) /* seconds since 1970 */
#define YEAR_10000 ((usec_t)253402300800)

/*
 * Formats `wall` as a UTC date and time, to whole seconds. Returns the remaining microseconds,
 * nonnegative even before 1970.
 */
static int format_date(usec_t wall, char *buf, size_t capacity)
{
	int micro = (int)(((wall % USEC_PER_SEC) + USEC_PER_SEC) % USEC_PER_SEC);
	time_t t = (time_t)((wall - micro) / USEC_PER_SEC);
	struct tm tm;

	gmtime_r(&t, &tm);
	/* The modulo operations let the compiler bound the output length. */
	snprintf(buf, capacity, "%04u-%02u-%02uT%02u:%02u:%02u",
		 (unsigned)(tm.tm_year + 1900) % 10000, (unsigned)(tm.tm_mon + 1) % 100,
		 (unsigned)tm.tm_mday % 100, (unsigned)tm.tm_hour % 100, (unsigned)tm.tm_min % 100,
		 (unsigned)tm.tm_sec % 100);
	return micro;
}

char *clock_format_rfc3339(usec_t wall, char buf[32])
{
	format_date(wall, buf, 31);
	return strcat(buf, "Z");
}

char *clock_format_rfc3339_milli(usec_t wall, char buf[40])
{
	int micro = format_date(wall, buf, 31);
	size_t n = strlen(buf);

	snprintf(buf + n, 40 - n, ".%03dZ", micro / 1000);
	return buf;
}

char *clock_format_rfc3339_micro(usec_t wall, char buf[40])
{
	int micro = format_date(wall, buf, 31);
	size_t n = strlen(buf);

	snprintf(buf + n, 40 - n, ".%06dZ", micro);
	return buf;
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
