/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/secrets/secret_owner.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

void secret_owner_fini(struct secret_owner *o)
{
	free(o->uid);
	o->uid = NULL;
}

bool secret_owner_fetch(const struct secret_owner *o, struct write_request *request)
{
	if (!*o->name || o->uid)
		return false;
	request->verb = WRITER_GET;
	request->ref = (struct kube_ref){&kube_clusterroles, NULL, o->name, NULL};
	return true;
}

void secret_owner_fetched(struct secret_owner *o, const struct kube_result *result)
{
	free(o->uid);
	o->uid = result->ok ? xstrdup(kube_meta_str(result->body, "uid")) : NULL;
}

void secret_owner_add(struct secret_owner *o, struct buf *body)
{
	if (!o->uid)
		return;
	json_object *secret = json_tokener_parse(buf_str(body));

	kube_set_owner(kube_json_get(secret, "metadata"), &kube_clusterroles, o->name, o->uid);
	explicit_bzero(body->data, body->len);
	buf_clear(body);
	json_write(body, "%p", secret);
	secret_owner_fini(o);
}
