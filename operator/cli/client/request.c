/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/client/request.h"

#include <ev.h>
#include <json-c/json.h>
#include <stdlib.h>

#include "operator/cli/client/connection.h"

static void on_response(void *user, const struct kube_result *r)
{
	struct api_client *c = user;

	json_object_put(c->body);
	c->body = r->ok ? json_object_get(r->body) : NULL;
	c->ok = r->ok || r->status == 404;
	c->forbidden = r->status == 403;
	if (!r->ok)
		err_set(&c->err, "%s", r->message);
	ev_break(kube_client_loop(c->client), EVBREAK_ALL);
}

static bool wait_for_response(struct api_client *c)
{
	ev_run(kube_client_loop(c->client), 0);
	return c->ok;
}

bool api_client_list(struct api_client *c, const struct kube_resource *resource, const char *ns,
		     const struct kube_list_options *options)
{
	struct kube_ref ref = {resource, resource->namespaced ? ns : NULL, NULL, NULL};

	kube_client_list(c->client, &ref, options, on_response, c);
	return wait_for_response(c);
}

bool api_client_get(struct api_client *c, const struct kube_resource *resource, const char *ns,
		    const char *name)
{
	kube_client_get(c->client, &(struct kube_ref){resource, ns, name, NULL}, on_response, c);
	return wait_for_response(c) && c->body;
}

bool api_client_patch(struct api_client *c, const struct kube_resource *resource, const char *ns,
		      const char *name, const char *body)
{
	struct kube_ref ref = {resource, resource->namespaced ? ns : NULL, name, NULL};

	kube_client_patch(c->client, &ref, KUBE_PATCH_MERGE, body, NULL, on_response, c);
	return wait_for_response(c);
}

bool api_client_delete(struct api_client *c, const struct kube_resource *resource, const char *ns,
		       const char *name)
{
	struct kube_ref ref = {resource, resource->namespaced ? ns : NULL, name, NULL};

	kube_client_delete(c->client, &ref, NULL, on_response, c);
	return wait_for_response(c);
}

bool api_client_init(struct api_client *c, const struct cli_options *opt)
{
	*c = (struct api_client){0};
	c->client = cli_connect(opt, &c->kubectl_flags, &c->err);
	return c->client != NULL;
}

void api_client_fini(struct api_client *c)
{
	json_object_put(c->body);
	kube_client_free(c->client);
	free(c->kubectl_flags);
}
