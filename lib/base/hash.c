/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/hash.h"

uint64_t hash_text(uint64_t hash, const char *text)
{
	for (; *text; text++)
		hash = (hash ^ (uint8_t)*text) * 0x100000001b3u;
	return hash;
}
