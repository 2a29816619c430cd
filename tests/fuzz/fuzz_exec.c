/*
 * Fuzzes the parser for Pod exec frames. The output must not be larger than the input.
 */
#include <stdint.h>

#include "lib/kube/client/exec.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct exec_output o = {0};

	(void)exec_parse((const char *)data, len, &o);
	if (o.out.len + o.err.len + o.status.len > len)
		__builtin_trap();
	exec_fini(&o);
	return 0;
}
