/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helpers for the test programs bgp_probe and bfd_probe, which read one JSON command per line from
 * stdin and write one reply line to stdout.
 */
#ifndef TESTS_SUPPORT_PROBE_H
#define TESTS_SUPPORT_PROBE_H

#include <json.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "metallb/buf.h"
#include "metallb/ip.h"

#define LINE_MAX_LEN (64u << 20)

/* Returns the member `key` of `o` as a string that `o` owns, or "" if the member is missing. */
static inline const char *str(struct json_object *o, const char *key)
{
	struct json_object *v = json_object_object_get(o, key);

	return v ? json_object_get_string(v) : "";
}

/* Returns the member `key` of `o` as an integer, or `absent` if the member is missing. */
static inline int64_t num(struct json_object *o, const char *key, int64_t absent)
{
	struct json_object *v;

	return json_object_object_get_ex(o, key, &v) ? json_object_get_int64(v) : absent;
}

/* Returns the member `key` of `o` as a boolean, or false if the member is missing. */
static inline bool flag(struct json_object *o, const char *key)
{
	return json_object_get_boolean(json_object_object_get(o, key));
}

/* Prints `o` as one line on stdout and releases `o`. */
static inline void print_json(struct json_object *o)
{
	puts(json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN));
	fflush(stdout);
	json_object_put(o);
}

/* Prints the reply to the command `cmd`. `error` is "" on success. */
static inline void reply(const char *cmd, bool ok, const char *error)
{
	struct json_object *o = json_object_new_object();

	json_object_object_add(o, "reply", json_object_new_string(cmd));
	json_object_object_add(o, "ok", json_object_new_boolean(ok));
	json_object_object_add(o, "error", json_object_new_string(error));
	print_json(o);
}

/*
 * Parses the member `key` into *ip, which is zeroed if the member is missing or empty. Returns
 * false for an invalid IP address.
 */
static inline bool get_ip(struct json_object *o, const char *key, struct ip *ip)
{
	const char *s = str(o, key);

	*ip = (struct ip){0};
	return !*s || ip_parse(s, ip);
}

static inline void put_num(struct json_object *o, const char *key, uint64_t v)
{
	json_object_object_add(o, key, json_object_new_int64((int64_t)v));
}

/* Adds the process's peak RSS (KiB) and CPU time (microseconds) to `o`. */
static inline void put_usage(struct json_object *o)
{
	struct rusage ru;

	getrusage(RUSAGE_SELF, &ru);
	put_num(o, "max_rss_kb", (uint64_t)ru.ru_maxrss);
	put_num(o, "cpu_us",
		(uint64_t)(ru.ru_utime.tv_sec + ru.ru_stime.tv_sec) * 1000000u +
			(uint64_t)(ru.ru_utime.tv_usec + ru.ru_stime.tv_usec));
}

/*
 * Reads once from stdin and appends to `in`. Returns false at EOF, on an error, or if `in` exceeds
 * LINE_MAX_LEN bytes.
 */
static inline bool lines_read(struct buf *in)
{
	char chunk[65536];
	ssize_t n = read(STDIN_FILENO, chunk, sizeof(chunk));

	if (n <= 0 || in->len > LINE_MAX_LEN)
		return false;
	buf_add(in, chunk, (size_t)n);
	return true;
}

/*
 * Removes the next line from `in` and parses it into *o, which the caller releases. Returns false
 * if there is no complete line. For invalid JSON, replies with an error and sets *o to NULL.
 */
static inline bool lines_next(struct buf *in, struct json_object **o)
{
	char *nl = in->len ? memchr(in->data, '\n', in->len) : NULL;

	if (!nl)
		return false;
	*nl = '\0';
	*o = json_tokener_parse(in->data);
	if (!*o)
		reply("", false, "invalid JSON");
	buf_consume(in, (size_t)(nl - in->data) + 1);
	return true;
}

#endif
