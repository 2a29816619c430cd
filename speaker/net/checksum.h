/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The checksums of the speaker's protocols. No I/O.
 */
#ifndef SPEAKER_NET_CHECKSUM_H
#define SPEAKER_NET_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

/* Returns the Internet checksum (RFC 1071) of `data`, starting from the partial sum `sum`. */
static inline uint16_t inet_checksum(const uint8_t *data, size_t len, uint32_t sum)
{
	for (size_t i = 0; i < len; i++)
		sum += i % 2 ? data[i] : (uint32_t)data[i] << 8;
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

static inline void crc32_table_fill(uint32_t table[256])
{
	const uint32_t polynomial = 0xedb88320; /* with the bits reversed */

	for (uint32_t i = 0; i < 256; i++) {
		uint32_t crc = i;

		for (int bit = 0; bit < 8; bit++)
			crc = crc & 1 ? (crc >> 1) ^ polynomial : crc >> 1;
		table[i] = crc;
	}
}

/* Returns the CRC-32 of IEEE 802.3. Not thread-safe: the first call builds a lookup table. */
static inline uint32_t crc32_ieee(const void *data, size_t len)
{
	static uint32_t table[256];
	static bool has_table;
	const uint8_t *p = data;
	uint32_t crc = ~0u;

	if (!has_table)
		crc32_table_fill(table);
	has_table = true;
	for (size_t i = 0; i < len; i++)
		crc = crc >> 8 ^ table[(crc ^ p[i]) & 0xff];
	return ~crc;
}

#endif
