/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests for comparison and copy functions that change each field of a struct in turn.
 *
 *	struct point a = {.x = 1, .name = "a"}, b = a;
 *	const struct field fields[] = {
 *		FIELD(struct point, x),
 *		FIELD_TO(struct point, name, "b"),
 *		FIELD_TO(struct point, name, NULL),
 *		FIELD_IGNORED(struct point, hits, "a statistic"),
 *	};
 *
 *	FIELDS_CHECK(&b, fields, point_equal(&a, &b));
 *
 * The test fails if the table omits a field, so whoever adds a field must decide whether the
 * function should handle it. A member may be listed more than once, and a nested struct may be
 * listed member by member (`spec.port`). To test a copy function, compare a copy of the changed
 * object with a copy of the original.
 */
#ifndef TESTS_UNIT_SUPPORT_FIELDS_H
#define TESTS_UNIT_SUPPORT_FIELDS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum field_role {
	FIELD_ROLE_COMPARED, /* A change must be detected. */
	FIELD_ROLE_IGNORED,  /* A change must not be detected. */
	FIELD_ROLE_SKIPPED,  /* The test does not change the field. */
};

struct field {
	const char *name;
	size_t offset, size;
	enum field_role role;
	const void *value; /* the changed value; NULL flips the lowest bit of the first byte */
};

#define FIELD_MEMBER(type, member) typeof(((type *)0)->member)
#define FIELD_ENTRY(type, member, role, value)                                                     \
	{                                                                                          \
#member, offsetof(type, member), sizeof(FIELD_MEMBER(type, member)), role, value   \
	}

/* A compared number, bool, enum or array. The test flips one bit. Not for pointers. */
#define FIELD(type, member) FIELD_ENTRY(type, member, FIELD_ROLE_COMPARED, NULL)

/* A compared field of any type. The test sets it to the initializer, such as "b" or {v, 2}. */
/* clang-format off */
#define FIELD_TO(type, member, ...)                                                                \
	FIELD_ENTRY(type, member, FIELD_ROLE_COMPARED,                                             \
		    (&(const struct { FIELD_MEMBER(type, member) v; }){__VA_ARGS__}))
/* clang-format on */

/* A field that is deliberately not compared. The test flips one bit and expects no effect. */
#define FIELD_IGNORED(type, member, reason) FIELD_ENTRY(type, member, FIELD_ROLE_IGNORED, NULL)

/* A field that cannot be changed on its own, or that another table covers. */
#define FIELD_SKIPPED(type, member, reason) FIELD_ENTRY(type, member, FIELD_ROLE_SKIPPED, NULL)

/*
 * Zeroes the padding of `*object`. Without the builtin (clang), FIELDS_COMPLETE() infers the
 * padding from alignment, and cannot see a new field that fits into it.
 */
#if __has_builtin(__builtin_clear_padding)
#define FIELDS_CLEAR_PADDING(object) (__builtin_clear_padding(object), true)
#else
#define FIELDS_CLEAR_PADDING(object) false
#endif

/* Fails the test unless the array `fields` lists every field of `type`. */
#define FIELDS_COMPLETE(type, fields)                                                              \
	do {                                                                                       \
		type mask_;                                                                        \
		memset(&mask_, 0xff, sizeof(mask_));                                               \
		bool exact_ = FIELDS_CLEAR_PADDING(&mask_);                                        \
		fields_check_complete(#fields, fields, sizeof(fields) / sizeof((fields)[0]),       \
				      exact_ ? (const uint8_t *)&mask_ : NULL, sizeof(mask_));     \
	} while (0)

/*
 * Changes each field of `*object` in place, evaluates `unchanged`, and restores the field.
 * `unchanged` is an expression that calls the function under test. It must be true for the
 * original object and for ignored fields, and false for compared fields.
 */
#define FIELDS_CHECK(object, fields, unchanged)                                                    \
	do {                                                                                       \
		FIELDS_COMPLETE(typeof(*(object)), fields);                                        \
		uint8_t *bytes_ = (uint8_t *)(object), saved_[sizeof(*(object))];                  \
		memcpy(saved_, bytes_, sizeof(saved_));                                            \
		assert_true(unchanged);                                                            \
		for (size_t i_ = 0; i_ < sizeof(fields) / sizeof((fields)[0]); i_++) {             \
			if (!field_change(&(fields)[i_], bytes_))                                  \
				continue;                                                          \
			bool unchanged_ = (unchanged);                                             \
			memcpy(bytes_, saved_, sizeof(saved_));                                    \
			field_check_result(&(fields)[i_], unchanged_, #unchanged);                 \
		}                                                                                  \
	} while (0)

/* Returns whether byte `at` can be the padding that aligns the next field or ends the struct. */
static inline bool fields_may_be_padding(const struct field *fields, size_t n, size_t at,
					 size_t size)
{
	size_t next = size;

	for (size_t i = 0; i < n; i++)
		if (fields[i].offset > at && fields[i].offset < next)
			next = fields[i].offset;
	/* The next field may start a nested struct with a stricter alignment than its own. */
	return next - at < sizeof(uint64_t) && next - at < (next & -next);
}

/* `mask` is nonzero for each byte of the struct that is not padding, or NULL if unknown. */
static inline void fields_check_complete(const char *table, const struct field *fields, size_t n,
					 const uint8_t *mask, size_t size)
{
	for (size_t at = 0; at < size; at++) {
		bool listed = false;

		for (size_t i = 0; i < n; i++)
			listed |= at >= fields[i].offset && at - fields[i].offset < fields[i].size;
		if (!listed && (mask ? mask[at] != 0 : !fields_may_be_padding(fields, n, at, size)))
			fail_msg("table \"%s\" does not list the field at offset %zu", table, at);
	}
}

/* Changes the field in `object`. Returns false if the field is skipped. */
static inline bool field_change(const struct field *f, uint8_t *object)
{
	if (f->role == FIELD_ROLE_SKIPPED)
		return false;
	if (f->value)
		memcpy(object + f->offset, f->value, f->size);
	else
		object[f->offset] ^= 1;
	return true;
}

static inline void field_check_result(const struct field *f, bool unchanged, const char *expression)
{
	if (unchanged != (f->role == FIELD_ROLE_IGNORED))
		fail_msg("%s %s a change of %s", expression, unchanged ? "misses" : "detects",
			 f->name);
}

#endif
