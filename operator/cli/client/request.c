#include "operator/cli/client/request.h"

#include <ev.h>
#include <json-c/json.h>

#include "operator/cli/client/credentials.h"

static void on_answer(void *user, const struct kube_result *r)
{
	struct calls *c = user;

	json_object_put(c->body);
	c->body = r->ok ? json_object_get(r->body) : NULL;
	c->ok = r->ok || r->status == 404;
	c->forbidden = r->status == 403;
	if (!c->ok)
		err_set(&c->err, "%s", r->message);
	ev_break(kube_client_loop(c->client), EVBREAK_ALL);
}

static bool answered(struct calls *c)
{
	ev_run(kube_client_loop(c->client), 0);
	return c->ok;
}

bool calls_list(struct calls *c, const struct kube_resource *resource, const char *ns,
		const struct kube_list_options *options)
{
	struct kube_ref ref = {resource, resource->namespaced ? ns : NULL, NULL, NULL};

	kube_client_list(c->client, &ref, options, on_answer, c);
	return answered(c);
}

bool calls_patch(struct calls *c, const struct kube_resource *resource, const char *ns,
		 const char *name, const char *body)
{
	struct kube_ref ref = {resource, resource->namespaced ? ns : NULL, name, NULL};

	kube_client_patch(c->client, &ref, KUBE_PATCH_MERGE, body, NULL, on_answer, c);
	return answered(c);
}

bool calls_delete(struct calls *c, const struct kube_resource *resource, const char *ns,
		  const char *name)
{
	struct kube_ref ref = {resource, resource->namespaced ? ns : NULL, name, NULL};

	kube_client_delete(c->client, &ref, NULL, on_answer, c);
	return answered(c);
}

struct json_object *calls_item(struct json_object *list, size_t i)
{
	struct json_object *items = kube_json_get(list, "items");

	return json_object_is_type(items, json_type_array) ? json_object_array_get_idx(items, i)
							   : NULL;
}

bool calls_begin(struct calls *c, const struct cli_options *opt)
{
	struct kube_config_options where = {.kubeconfig = opt->kubeconfig, .context = opt->context};

	*c = (struct calls){0};
	c->config = credentials_load(&where, &c->err);
	if (c->config)
		c->client =
			kube_client_new(ev_default_loop(0), c->config, "kubectl-metallb", &c->err);
	return c->client != NULL;
}

void calls_end(struct calls *c)
{
	json_object_put(c->body);
	kube_client_free(c->client);
	kube_config_free(c->config);
}
