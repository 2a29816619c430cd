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

/* Returns the CRC-32 of IEEE 802.3. Not thread-safe: the first call builds a lookup table. */
static inline uint32_t crc32_ieee(const void *data, size_t len)
{
	static uint32_t table[256];
	const uint8_t *p = data;
	uint32_t crc = ~0u;

	for (uint32_t i = 0; !table[255]; i++) {
		table[i] = i;
		for (int bit = 0; bit < 8; bit++)
			table[i] = table[i] >> 1 ^ (table[i] & 1 ? 0xedb88320 : 0);
	}
	for (size_t i = 0; i < len; i++)
		crc = crc >> 8 ^ table[(crc ^ p[i]) & 0xff];
	return ~crc;
}

#endif
