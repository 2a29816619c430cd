/* SPDX-License-Identifier: Apache-2.0 */
/*
 * AddressSanitizer knows the bounds of the data in arenas, buffers and growable arrays.
 */
#include <sanitizer/asan_interface.h>

#include "metallb/arena.h"
#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define SIZES 600 /* spans several blocks and capacities */

static void assert_bounds(void *p, size_t size)
{
	assert_null(__asan_region_is_poisoned(p, size));
	assert_true(__asan_address_is_poisoned((char *)p - 1));
	assert_true(__asan_address_is_poisoned((char *)p + size));
}

static void test_arena(void **state)
{
	(void)state;
	for (size_t expected = 0; expected <= 2000; expected += 500) {
		_cleanup_(arena_freep) struct arena *a = arena_new_sized(expected);
		void *aligned[SIZES], *text[SIZES];

		for (size_t size = 0; size < SIZES; size++) {
			aligned[size] = arena_alloc(a, size);
			text[size] = arena_alloc_text(a, size);
		}
		for (size_t size = 0; size < SIZES; size++) {
			assert_bounds(aligned[size], size);
			assert_bounds(text[size], size);
		}
		assert_bounds(arena_alloc(a, 100001), 100001);
		assert_bounds(arena_strdup(a, "text"), sizeof("text"));
	}
}

/* An index that is off by one can miss the array by the size of an element. */
static void test_element_after_an_arena_array(void **state)
{
	const size_t size = 200;

	(void)state;
	for (size_t n = 0; n < 4; n++) {
		_cleanup_(arena_freep) struct arena *a = arena_new_sized(10000);
		char *array = arena_calloc(a, n, size);

		assert_bounds(arena_alloc(a, size), size);
		assert_bounds(array, n * size);
		for (size_t i = 0; i < size; i++)
			assert_true(__asan_address_is_poisoned(array + n * size + i));
	}
}

static void test_buf(void **state)
{
	(void)state;
	for (int size = 0; size < SIZES; size++) {
		_cleanup_(buf_fini) struct buf b = {0};

		buf_printf(&b, "%*s", size, "");
		assert_bounds(b.data, b.len + 1);
		buf_add_char(&b, 'x');
		assert_bounds(b.data, b.len + 1);
		buf_consume(&b, b.len / 2);
		assert_bounds(b.data, b.len + 1);
		buf_clear(&b);
		assert_bounds(b.data, 1);
		buf_add_str(&b, "text");
		assert_bounds(b.data, sizeof("text"));
	}
}

static void test_growable_array(void **state)
{
	_cleanup_free_ uint16_t *items = NULL;
	size_t n = 0, cap = 0;

	(void)state;
	while (n < SIZES) {
		ARRAY_GROW(items, n, cap);
		items[n++] = 0;
		assert_bounds(items, n * sizeof(*items));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_arena),
		cmocka_unit_test(test_element_after_an_arena_array),
		cmocka_unit_test(test_buf),
		cmocka_unit_test(test_growable_array),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
