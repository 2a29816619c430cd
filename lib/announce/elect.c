/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hash election that picks the layer 2 owner of a VIP. The election is stateless, gives the
 * same result on every node, and matches MetalLB's byte for byte.
 */
#include "metallb/announce.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/*
 * Returns OpenSSL's SHA-256 algorithm. The result is cached, because fetching the algorithm takes
 * longer than hashing a node name.
 */
static const EVP_MD *sha256(void)
{
	static EVP_MD *md;

	if (!md && !(md = EVP_MD_fetch(NULL, "SHA256", NULL)))
		abort();
	return md;
}

static void hash_text(struct buf *scratch, const char *node, const char *ip,
		      uint8_t out[ANNOUNCE_HASH_SIZE])
{
	buf_clear(scratch);
	buf_add_str(scratch, node);
	buf_add_char(scratch, '#');
	buf_add_str(scratch, ip);
	if (!EVP_Digest(scratch->data, scratch->len, out, NULL, sha256(), NULL))
		abort();
}

static int candidate_cmp(const void *pa, const void *pb)
{
	const struct announce_candidate *a = pa, *b = pb;

	if (a->score != b->score)
		return a->score > b->score ? -1 : 1;
	return memcmp(a->hash, b->hash, sizeof(a->hash));
}

void announce_elect_rank(struct announce_candidate *candidates, size_t n, const struct ip *ip)
{
	struct buf scratch = {0};
	char text[IP_STR_MAX];

	ip_format(ip, text);
	for (size_t i = 0; i < n; i++)
		hash_text(&scratch, candidates[i].node, text, candidates[i].hash);
	buf_fini(&scratch);
	if (n > 1)
		qsort(candidates, n, sizeof(*candidates), candidate_cmp);
}

bool announce_endpoint_is_serving(const struct endpoint *ep)
{
	return ep->ready != TRI_FALSE || ep->serving == TRI_TRUE;
}
