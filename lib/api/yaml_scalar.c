/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves YAML scalars as kubectl's Go YAML library does: YAML 1.1 booleans, "~", floats, and
 * integers in base 2, 8, 10 or 16 with optional "_" separators. Everything else is a string,
 * including quoted scalars, timestamps and base 60 numbers. A float without a fraction becomes an
 * integer, as in kubectl's conversion to JSON. No I/O.
 */
#include "lib/api/yaml_scalar.h"

#include <ctype.h>
#include <json-c/json.h>
#include <math.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/base64.h"
#include "metallb/strs.h"
#include "metallb/xalloc.h"

#define TAG_PREFIX   "tag:yaml.org,2002:"
#define NUMBER_MAX   80                 /* longer scalars are treated as strings */
#define DOUBLE_EXACT 9007199254740992.0 /* 2^53: doubles represent all integers up to this */

enum kind { KIND_STR, KIND_NULL, KIND_BOOL, KIND_INT, KIND_UINT, KIND_FLOAT };

struct number {
	enum kind kind;
	int64_t i;
	uint64_t u;
	double d;
	bool b;
};

static bool resolve_word(const char *s, struct number *n)
{
	static const char *const nulls[] = {"", "~", "null", "Null", "NULL"};
	static const char *const trues[] = {"y",    "Y",    "yes", "Yes", "YES", "true",
					    "True", "TRUE", "on",  "On",  "ON"};
	static const char *const falses[] = {"n",     "N",     "no",  "No",  "NO", "false",
					     "False", "FALSE", "off", "Off", "OFF"};
	static const char *const infs[] = {".inf",  ".Inf",  ".INF",  "+.inf", "+.Inf",
					   "+.INF", "-.inf", "-.Inf", "-.INF"};
	static const char *const nans[] = {".nan", ".NaN", ".NAN"};

	if (strs_contains(&(struct strs){nulls, ARRAY_SIZE(nulls)}, s))
		n->kind = KIND_NULL;
	else if ((n->b = strs_contains(&(struct strs){trues, ARRAY_SIZE(trues)}, s)) ||
		 strs_contains(&(struct strs){falses, ARRAY_SIZE(falses)}, s))
		n->kind = KIND_BOOL;
	else if (strs_contains(&(struct strs){infs, ARRAY_SIZE(infs)}, s))
		*n = (struct number){.kind = KIND_FLOAT, .d = s[0] == '-' ? -INFINITY : INFINITY};
	else if (strs_contains(&(struct strs){nans, ARRAY_SIZE(nans)}, s))
		*n = (struct number){.kind = KIND_FLOAT, .d = (double)NAN};
	else
		return false;
	return true;
}

/* Parses an unsigned integer with an optional base prefix. Fails on bad digits or overflow. */
static bool parse_magnitude(const char *s, uint64_t *value)
{
	unsigned base = 10;

	if (s[0] == '0' && s[1] != '\0') {
		char c = (char)tolower((unsigned char)s[1]);

		if (c == 'x')
			base = 16;
		else if (c == 'b')
			base = 2;
		else
			base = 8;
		s += c == 'x' || c == 'b' || c == 'o' ? 2 : 1;
	}
	if (*s == '\0')
		return false;
	*value = 0;
	for (; *s; s++) {
		unsigned digit = 99;

		if (isdigit((unsigned char)*s))
			digit = (unsigned)(*s - '0');
		else if (isxdigit((unsigned char)*s))
			digit = (unsigned)((*s | 0x20) - 'a' + 10);

		if (digit >= base || ckd_mul(value, *value, base) || ckd_add(value, *value, digit))
			return false;
	}
	return true;
}

static bool resolve_int(const char *s, struct number *n)
{
	bool negative = s[0] == '-', signed_ = negative || s[0] == '+';

	if (!parse_magnitude(s + (signed_ ? 1 : 0), &n->u))
		return false;
	if (n->u <= INT64_MAX || (negative && n->u == (uint64_t)INT64_MAX + 1)) {
		n->kind = KIND_INT;
		n->i = negative ? (int64_t)(0 - n->u) : (int64_t)n->u;
		return true;
	}
	n->kind = KIND_UINT;
	return !negative && s[0] != '+';
}

/*
 * Reports whether `s` has the syntax of a YAML float:
 * [-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?
 */
static bool is_float(const char *s)
{
	size_t whole, fraction = 0;

	if (*s == '-' || *s == '+')
		s++;
	whole = strspn(s, "0123456789");
	s += whole;
	if (*s == '.') {
		s++;
		fraction = strspn(s, "0123456789");
		s += fraction;
	}
	if (whole == 0 && fraction == 0)
		return false;
	if (*s == 'e' || *s == 'E') {
		s++;
		if (*s == '-' || *s == '+')
			s++;
		if (!isdigit((unsigned char)*s))
			return false;
		s += strspn(s, "0123456789");
	}
	return *s == '\0';
}

static void resolve(const struct yaml_scalar *s, struct number *n)
{
	char text[NUMBER_MAX + 1];
	size_t len = 0;

	*n = (struct number){.kind = KIND_STR};
	if (s->len > NUMBER_MAX || strlen(s->text) != s->len || resolve_word(s->text, n))
		return;
	if (!strchr("+-.0123456789", s->text[0]))
		return;
	for (size_t i = 0; i < s->len; i++)
		if (s->text[i] != '_')
			text[len++] = s->text[i];
	text[len] = '\0';
	if (resolve_int(text, n))
		return;
	n->kind = KIND_STR;
	if (!is_float(text))
		return;
	n->d = strtod(text, NULL);
	n->kind = isfinite(n->d) ? KIND_FLOAT : KIND_STR;
}

/* Returns a JSON number with the shortest representation that round-trips. */
static struct json_object *json_double(double d)
{
	char text[32];

	if (fabs(d) < DOUBLE_EXACT && d == floor(d))
		return json_object_new_int64((int64_t)d);
	for (int digits = 15; digits <= 17; digits++) {
		snprintf(text, sizeof(text), "%.*g", digits, d);
		if (strtod(text, NULL) == d)
			break;
	}
	return json_object_new_double_s(d, text);
}

static bool number_json(const struct number *n, const struct yaml_scalar *s,
			struct json_object **out, struct err *err)
{
	switch (n->kind) {
	case KIND_STR:
		*out = json_object_new_string_len(s->text, (int)s->len);
		return *out || err_set(err, "out of memory");
	case KIND_NULL:
		*out = NULL;
		return true;
	case KIND_BOOL:
		*out = json_object_new_boolean(n->b);
		return true;
	case KIND_INT:
		*out = json_object_new_int64(n->i);
		return true;
	case KIND_UINT:
		*out = json_object_new_uint64(n->u);
		return true;
	case KIND_FLOAT:
		if (!isfinite(n->d))
			return err_set(err, "%s cannot be represented as a JSON number", s->text);
		*out = json_double(n->d);
		return true;
	}
	return err_set(err, "unknown scalar kind");
}

static bool decode_binary(const struct yaml_scalar *s, struct json_object **out, struct err *err)
{
	_cleanup_free_ char *data = xmalloc(BASE64_DECODED_SIZE(s->len));
	size_t len;

	if (strlen(s->text) != s->len || !base64_decode(s->text, " \t\r\n", data, &len))
		return err_set(err, "!!binary value contains invalid base64 data");
	*out = json_object_new_string_len(data, (int)len);
	return true;
}

static bool decode_tagged(const struct yaml_scalar *s, const char *type, struct json_object **out,
			  struct err *err)
{
	static const struct {
		const char *type;
		enum kind kinds[3];
	} types[] = {
		{"null", {KIND_NULL, KIND_NULL, KIND_NULL}},
		{"bool", {KIND_BOOL, KIND_BOOL, KIND_BOOL}},
		{"int", {KIND_INT, KIND_UINT, KIND_INT}},
		{"float", {KIND_FLOAT, KIND_INT, KIND_UINT}},
	};
	struct number n;

	if (strcmp(type, "binary") == 0)
		return decode_binary(s, out, err);
	resolve(s, &n);
	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		if (strcmp(type, types[i].type) != 0)
			continue;
		for (size_t k = 0; k < ARRAY_SIZE(types[i].kinds); k++)
			if (n.kind == types[i].kinds[k])
				return number_json(&n, s, out, err);
		return err_set(err, "cannot read \"%.60s\" as !!%s", s->text, type);
	}
	*out = json_object_new_string_len(s->text, (int)s->len);
	return true;
}

bool yaml_scalar_is_merge(const struct yaml_scalar *s)
{
	if (s->tag)
		return strcmp(s->tag, TAG_PREFIX "merge") == 0;
	return s->plain && strcmp(s->text, "<<") == 0;
}

bool yaml_scalar_decode(const struct yaml_scalar *s, struct json_object **out, struct err *err)
{
	struct number n = {.kind = KIND_STR};

	if (s->tag) {
		size_t prefix = strlen(TAG_PREFIX);
		bool core = strncmp(s->tag, TAG_PREFIX, prefix) == 0;

		return decode_tagged(s, core ? s->tag + prefix : "str", out, err);
	}
	if (s->plain)
		resolve(s, &n);
	return number_json(&n, s, out, err);
}
