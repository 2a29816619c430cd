/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the parser of sock_diag messages.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/bgp/diag.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	void *aligned = xmalloc(len ? len : 1);
	struct diag_list list = {0};

	if (len > 0)
		memcpy(aligned, data, len);
	diag_parse(aligned, len, &list);
	for (size_t i = 0; i < list.n; i++)
		if (list.items[i].local.family == IP_NONE || list.items[i].remote.family == IP_NONE)
			abort();
	free(list.items);
	free(aligned);
	return 0;
}
