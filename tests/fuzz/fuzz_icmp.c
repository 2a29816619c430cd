/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the decoder of ICMP echo replies. No packet may be a reply to two different senders.
 */
#include <stdlib.h>

#include "speaker/health/icmp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const uint8_t families[] = {IP_V4, IP_V6};

	for (size_t i = 0; i < sizeof(families); i++)
		if (icmp_echo_is_reply(families[i], 1, data, len) &&
		    icmp_echo_is_reply(families[i], 2, data, len))
			abort();
	return 0;
}
