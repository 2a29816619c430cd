/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/vxlan.h"

#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/ifindex.h"
#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/protocol/tunnel.h"

void vxlan_fini(struct vxlan *x)
{
	buf_fini(&x->applied);
}

bool vxlan_is_missing(const struct vxlan *x)
{
	return x->applied.len && !ifindex_find(TUNNEL_NAME);
}

int vxlan_delete(struct vxlan *x)
{
	_cleanup_(buf_fini) struct buf request = {0};

	buf_clear(&x->applied);
	if (!ifindex_find(TUNNEL_NAME))
		return 0;
	tunnel_remove(&request);
	return rtnetlink_send(&request);
}

/* Appends all requests for the interface, with its current index. */
static void describe(struct buf *out, const struct dataplane_view *v)
{
	tunnel_add(out, v->self, v->peers, v->n_peers);
	tunnel_configure(out, ifindex_find(TUNNEL_NAME), v->peers, v->n_peers);
}

static int create(const struct dataplane_view *v)
{
	_cleanup_(buf_fini) struct buf requests = {0};

	tunnel_add(&requests, v->self, v->peers, v->n_peers);
	int r = rtnetlink_send(&requests);

	if (r < 0)
		return r;
	buf_clear(&requests);
	tunnel_configure(&requests, ifindex_find(TUNNEL_NAME), v->peers, v->n_peers);
	return rtnetlink_send(&requests);
}

int vxlan_apply(struct vxlan *x, const struct dataplane_view *v)
{
	_cleanup_(buf_fini) struct buf wanted = {0};

	if (!tunnel_local(v->peers, v->n_peers))
		return vxlan_delete(x);
	describe(&wanted, v);
	if (wanted.len == x->applied.len && memcmp(wanted.data, x->applied.data, wanted.len) == 0)
		return 0;
	int r = vxlan_delete(x);

	if (r == 0)
		r = create(v);
	if (r == 0)
		describe(&x->applied, v);
	return r;
}
