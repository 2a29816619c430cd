/*
 * What a browser, or something else on this machine, sends to the dashboard. Promise: without the
 * secret there is no answer.
 */
#include <stdint.h>
#include <string.h>

#include "operator/cli/dashboard/page_request.h"

#define SECRET "s3cret"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct arena *a = arena_new();
	struct page_request r = {0};
	int status = page_request_parse((const char *)data, len, SECRET, a, &r);

	if (status == 200 &&
	    (!memmem(data, len, "/" SECRET "/", strlen(SECRET) + 2) || !r.path || !r.query))
		__builtin_trap();
	if (status == 0 && len >= PAGE_HEAD_MAX)
		__builtin_trap();
	arena_free(a);
	return 0;
}
