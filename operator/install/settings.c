/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches MetalLB resources. An unsupported value does not affect the other fields, so the operator
 * keeps its load balancer class, for example.
 */
#include "operator/install/settings.h"

#include "metallb/json.h"
#include "metallb/kube_informer.h"
#include "metallb/xalloc.h"
#include "operator/install/render.h"

struct settings {
	struct kube_informer *informer;
	const char *ns;
	bool ignored;
};

static void *decode(struct json_object *o, struct err *err)
{
	struct api_object *decoded = api_decode_stored(API_METALLB, o, err);

	if (!decoded)
		return NULL;
	struct setting *s = xcalloc(1, sizeof(*s));

	s->metallb = (struct metallb *)(void *)decoded;
	s->has_image = *json_str_at(o, "spec", "image");
	return s;
}

static void free_value(void *value)
{
	struct setting *s = value;

	arena_free(s->metallb->obj.arena);
	free(s);
}

struct settings *settings_new(struct kube_client *client, const char *ns, bool ignored,
			      void (*changed)(void *user), void *user)
{
	struct settings *s = xcalloc(1, sizeof(*s));
	struct kube_informer_spec spec = {
		.sources = {{&kube_metallbs, decode}},
		.n_sources = 1,
		.ns = ns,
		.free_value = free_value,
		.on_any = changed,
		.user = user,
	};

	s->ns = ns;
	s->ignored = ignored;
	s->informer = kube_informer_new(client, &spec);
	return s;
}

struct settings *settings_free(struct settings *s)
{
	if (!s)
		return NULL;
	kube_informer_free(s->informer);
	free(s);
	return NULL;
}

bool settings_are_synced(const struct settings *s)
{
	return kube_informer_is_synced(s->informer);
}

bool settings_cannot_list(const struct settings *s)
{
	return kube_informer_cannot_sync(s->informer);
}

const struct kube_store *settings_store(const struct settings *s)
{
	return kube_informer_store(s->informer);
}

const struct setting *settings_find(const struct settings *s)
{
	return s->ignored ? NULL : kube_store_find_ns(settings_store(s), s->ns, RENDER_NAME);
}

const struct metallb *settings_metallb(const struct settings *s)
{
	const struct setting *found = settings_find(s);

	return found ? found->metallb : NULL;
}

enum bgp_backend settings_backend(const char *text)
{
	enum bgp_backend backend = BACKEND_NATIVE;

	return config_parse_backend(text, &backend) ? backend : BACKEND_NATIVE;
}
