/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists nf_tables messages as text, in a notation close to that of nft(8). The output of nft itself
 * differs between versions, and getting it requires privileges.
 *
 * Registers do not appear. An expression that reads registers shows what was loaded into them, and
 * "?" for bytes that were not loaded. Constants without a known type are hexadecimal.
 */
#ifndef TESTS_UNIT_SPEAKER_DATAPLANE_NFT_LISTING_H
#define TESTS_UNIT_SPEAKER_DATAPLANE_NFT_LISTING_H

#include "metallb/buf.h"

/* Appends a listing of `messages` to `out`. A rule's sets must be defined by earlier messages. */
void nft_list(const struct buf *messages, struct buf *out);

#endif
