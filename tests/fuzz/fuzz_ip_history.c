/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the parsers of the messages in a Service's conditions. A parsed history must survive a
 * round trip.
 */
#include <assert.h>

#include "metallb/xalloc.h"
#include "operator/services/assigner_impl.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(buf_fini) struct buf input = {0}, text = {0};
	struct ip_history first, second;

	buf_add(&input, data, size);
	(void)assigner_allocated_ips(buf_str(&input));
	if (!ip_history_parse(buf_str(&input), &first))
		return 0;
	ip_history_format(&first, &text);
	bool ok = ip_history_parse(buf_str(&text), &second);

	assert(ok && first.n == second.n);
	for (size_t i = 0; i < first.n; i++)
		assert(alloc_ips_equal(&first.entries[i], &second.entries[i]));
	assert(memcmp(first.tenures, second.tenures, first.n * sizeof(*first.tenures)) == 0);
	return 0;
}
