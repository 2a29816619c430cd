/*
 * Requests to the dashboard's server: what is answered, and what is refused.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "operator/cli/dashboard/page_request.h"

#define SECRET "0123456789abcdef"
#define HOST   "Host: 127.0.0.1:8080\r\n"
#define GET    "GET /" SECRET "/ HTTP/1.1\r\n"

static int parse(const char *text, size_t len, const char *path, const char *query)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct page_request r = {"", ""};
	int status = page_request_parse(text, len, SECRET, a, &r);

	assert_string_equal(r.path, path);
	assert_string_equal(r.query, query);
	return status;
}

static void test_answered(void **state)
{
	static const struct {
		const char *text, *path, *query;
	} cases[] = {
		{GET HOST "\r\n", "", ""},
		{"GET /" SECRET "/page.css HTTP/1.0\r\nhost:localhost\r\n\r\n", "page.css", ""},
		{"GET /" SECRET "/why?a%2Fb%3C HTTP/1.1\r\n" HOST "\r\n", "why", "a/b<"},
		{GET HOST "Origin: http://127.0.0.1:8080\r\nSec-Fetch-Site: same-origin\r\n\r\n",
		 "", ""},
		{GET "Host: [::1]:9\r\nSec-Fetch-Site: none\r\n\r\n", "", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		size_t len = strlen(cases[i].text);

		assert_int_equal(parse(cases[i].text, len, cases[i].path, cases[i].query), 200);
		for (size_t n = 0; n < len; n++)
			assert_int_equal(parse(cases[i].text, n, "", ""), 0);
	}
}

static void test_refused(void **state)
{
	static const struct {
		const char *text;
		int status;
	} cases[] = {
		{"GET / HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /" SECRET " HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /" SECRET "0/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /0123456789abcde/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET /0123456789abcdeg/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{"GET http://127.0.0.1/" SECRET "/ HTTP/1.1\r\n" HOST "\r\n", 403},
		{GET "\r\n", 403},
		{GET "Host: example.org\r\n\r\n", 403},
		{GET "Host: localhost.example.org\r\n\r\n", 403},
		{GET "Host: 127.0.0.1.example.org:80\r\n\r\n", 403},
		{GET HOST HOST "\r\n", 403},
		{GET HOST "Origin: http://example.org\r\n\r\n", 403},
		{GET HOST "Origin: null\r\n\r\n", 403},
		{GET HOST "Origin: https://127.0.0.1:8080\r\n\r\n", 403},
		{GET HOST "Origin: http://127.0.0.1:80\r\n\r\n", 403},
		{GET HOST "sec-fetch-site: same-site\r\n\r\n", 403},
		{"POST /" SECRET "/ HTTP/1.1\r\n" HOST "\r\n", 405},
		{"GET /" SECRET "/why?%0 HTTP/1.1\r\n" HOST "\r\n", 400},
		{"GET /" SECRET "/why?%00 HTTP/1.1\r\n" HOST "\r\n", 400},
		{"GET /" SECRET "/\r\n" HOST "\r\n", 400},
		{"GET /" SECRET "/ HTTP/2\r\n" HOST "\r\n", 400},
		{GET "no header\r\n\r\n", 400},
		{"\r\n\r\n", 400},
	};
	_cleanup_(buf_fini) struct buf longest = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		if (parse(cases[i].text, strlen(cases[i].text), "", "") != cases[i].status)
			fail_msg("not %d: %s", cases[i].status, cases[i].text);
	assert_int_equal(
		parse(GET HOST "a: \0\r\n\r\n", sizeof(GET HOST "a: \0\r\n\r\n") - 1, "", ""), 400);
	while (longest.len < PAGE_HEAD_MAX)
		buf_add_char(&longest, 'x');
	assert_int_equal(parse(buf_str(&longest), longest.len, "", ""), 431);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_answered),
		cmocka_unit_test(test_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
