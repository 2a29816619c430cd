/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the requests that metallb-helper accepts from the speaker, and the rule builders that
 * consume them. Every input goes to both decoders.
 */
#include <stdlib.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/dataplane/rules/bypass.h"
#include "speaker/dataplane/rules/routes.h"
#include "speaker/dataplane/rules/tables.h"
#include "speaker/helper/request.h"

static void check_call(const uint8_t *data, size_t len)
{
	_cleanup_(buf_fini) struct buf encoded = {0};
	struct helper_request q;

	if (helper_request_decode(data, len, HELPER_ROLE_SOCKETS, &q) && q.op != HELPER_OPEN_SOCKET)
		abort();
	if (!helper_request_decode(data, len, HELPER_ROLE_STATIC, &q))
		return;
	helper_request_encode(&q, &encoded);
	if (encoded.len != len || memcmp(encoded.data, data, len) != 0)
		abort();
}

static void consume(struct ruleset *rules, struct buf *out)
{
	ruleset_diff(NULL, rules, out);
	ruleset_renew(rules, out);
	ruleset_free(rules);
}

static void check_data_plane(const uint8_t *data, size_t len)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(bypass_fini) struct bypass bypass = {0};
	_cleanup_(buf_fini) struct buf messages = {0};
	struct dataplane_request q;
	const struct dataplane_view *v = &q.view;

	if (!dataplane_request_decode(data, len, a, &q) || !dataplane_request_has_view(&q))
		return;
	/* The second build reads the state of the first. */
	for (usec_t now = 0; now < 2; now++)
		consume(bypass_build(&bypass, v, now), &messages);
	consume(vips_build(v), &messages);
	consume(flows_build(v), &messages);
	consume(spread_build(v, &(size_t){0}), &messages);
	_cleanup_(routes_fini) struct routes plan = routes_plan(v, &(struct routes){0});

	consume(return_build(v, &plan), &messages);
	for (size_t i = 0; i < plan.n; i++)
		routes_encode(&plan.entries[i], true, &messages);
	if (!tunnel_local(v->peers, v->n_peers))
		return;
	tunnel_add(&messages, v->self, v->peers, v->n_peers);
	tunnel_configure(&messages, 1, v->peers, v->n_peers);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	check_call(data, len);
	check_data_plane(data, len);
	return 0;
}
