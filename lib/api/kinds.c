/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of supported kinds, and api_decode(), which decodes each object into its own arena.
 * Metadata is decoded first so that later errors can name the object.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "lib/api/schema.h"
#include "metallb/xalloc.h"

#define METALLB_GROUP "metallb.io"

static const struct api_kind_info kinds[API_KIND_COUNT] = {
	[API_IPADDRESSPOOL] = {"IPAddressPool", "ipaddresspools", METALLB_GROUP, "v1beta1", true},
	[API_L2ADVERTISEMENT] = {"L2Advertisement", "l2advertisements", METALLB_GROUP, "v1beta1",
				 true},
	[API_BGPADVERTISEMENT] = {"BGPAdvertisement", "bgpadvertisements", METALLB_GROUP, "v1beta1",
				  true},
	[API_BGPPEER] = {"BGPPeer", "bgppeers", METALLB_GROUP, "v1beta2", true},
	[API_BFDPROFILE] = {"BFDProfile", "bfdprofiles", METALLB_GROUP, "v1beta1", true},
	[API_COMMUNITY] = {"Community", "communities", METALLB_GROUP, "v1beta1", true},
	[API_SERVICEL2STATUS] = {"ServiceL2Status", "servicel2statuses", METALLB_GROUP, "v1beta1",
				 true},
	[API_SERVICEBGPSTATUS] = {"ServiceBGPStatus", "servicebgpstatuses", METALLB_GROUP,
				  "v1beta1", true},
	[API_CONFIGURATIONSTATE] = {"ConfigurationState", "configurationstates", METALLB_GROUP,
				    "v1beta1", true},
	[API_BGPSESSION] = {"BGPSession", "bgpsessions", METALLB_GROUP, "v1beta1", true},
	[API_METALLB] = {"MetalLB", "metallbs", METALLB_GROUP, "v1beta1", true},
	[API_SERVICE] = {"Service", "services", "", "v1", true},
	[API_ENDPOINTSLICE] = {"EndpointSlice", "endpointslices", "discovery.k8s.io", "v1", true},
	[API_NODE] = {"Node", "nodes", "", "v1", false},
	[API_NAMESPACE] = {"Namespace", "namespaces", "", "v1", false},
	[API_POD] = {"Pod", "pods", "", "v1", true},
	[API_SECRET] = {"Secret", "secrets", "", "v1", true},
	[API_CONFIGMAP] = {"ConfigMap", "configmaps", "", "v1", true},
	[API_DAEMONSET] = {"DaemonSet", "daemonsets", "apps", "v1", true},
};

/* Versions and kinds accepted in addition to those in kinds[]. */
static const struct {
	const char *api_version, *kind;
	enum api_kind is;
} alternate_kinds[] = {
	{METALLB_GROUP "/v1beta1", "BGPPeer", API_BGPPEER},
	{"discovery.k8s.io/v1beta1", "EndpointSlice", API_ENDPOINTSLICE},
};

static bool meta_deleting(struct decoder *d, json_object *value, void *base)
{
	(void)d;
	(void)value;
	((struct meta *)base)->deleting = true;
	return true;
}

static const struct field meta_fields[] = {
	{"name", FT_STRING, 0, offsetof(struct meta, name)},
	{"namespace", FT_STRING, 0, offsetof(struct meta, namespace)},
	{"uid", FT_STRING, 0, offsetof(struct meta, uid)},
	{"resourceVersion", FT_STRING, 0, offsetof(struct meta, resource_version)},
	{"generation", FT_INT, 0, offsetof(struct meta, generation)},
	{"labels", FT_MAP, 0, offsetof(struct meta, labels)},
	{"annotations", FT_MAP, 0, offsetof(struct meta, annotations)},
	{"creationTimestamp", FT_TIME, 0, offsetof(struct meta, created)},
	{"deletionTimestamp", FT_CUSTOM, 0, .decode = meta_deleting},
};

const struct shape schema_metadata = SHAPE(meta_fields, struct meta);

const struct api_kind_info *api_kind_info(enum api_kind kind)
{
	assert(kind < API_KIND_COUNT);
	return &kinds[kind];
}

bool api_kind_find(const char *api_version, const char *kind, enum api_kind *out)
{
	for (unsigned k = 0; k < API_KIND_COUNT; k++) {
		char full[64];

		if (strcmp(kinds[k].kind, kind) != 0)
			continue;
		snprintf(full, sizeof(full), "%s%s%s", kinds[k].group, *kinds[k].group ? "/" : "",
			 kinds[k].version);
		if (strcmp(full, api_version) == 0) {
			*out = (enum api_kind)k;
			return true;
		}
	}
	for (size_t i = 0; i < ARRAY_SIZE(alternate_kinds); i++)
		if (strcmp(alternate_kinds[i].kind, kind) == 0 &&
		    strcmp(alternate_kinds[i].api_version, api_version) == 0) {
			*out = alternate_kinds[i].is;
			return true;
		}
	return false;
}

const struct shape *schema_shape(enum api_kind kind, const char *api_version)
{
	if (kind >= API_SERVICE)
		return schema_core_shape(kind);
	return schema_metallb_shape(kind, api_version);
}

/* Decodes apiVersion and metadata. The name remains available if a later field is invalid. */
static bool decode_head(struct decoder *d, json_object *json, struct api_object *obj)
{
	json_object *version = kube_json_get(json, "apiVersion");
	json_object *meta = kube_json_get(json, "metadata");
	const struct shape *meta_shape = schema_shape(obj->kind, "")->metadata;

	obj->meta.name = obj->meta.namespace = "";
	if (!json_object_is_type(json, json_type_object))
		return decode_fail_type(d, json, "an object");
	obj->api_version = version ? decode_string(d, version) : "";
	if (!obj->api_version)
		return false;

	size_t mark = decode_enter(d, "metadata");

	if (meta && !json_object_is_type(meta, json_type_object))
		return decode_fail_type(d, meta, "an object");
	if (!decode_shape(d, meta_shape ? meta_shape : &schema_metadata, meta, &obj->meta))
		return false;
	if (!*obj->meta.name)
		return decode_fail(d, "name is required");
	decode_leave(d, mark);
	return true;
}

static bool decode_all(struct decoder *d, enum api_kind kind, json_object *json, bool stored,
		       struct api_object **out)
{
	struct api_object head = {.kind = kind, .arena = d->arena};
	bool ok = decode_head(d, json, &head);
	const struct shape *shape = schema_shape(kind, ok ? head.api_version : "");
	struct api_object *obj = arena_alloc(d->arena, shape->size);

	*obj = head;
	*out = obj;
	d->lenient = kind >= API_SERVICE && kind != API_SECRET;
	d->stored = stored && kind <= API_METALLB;
	ok = ok && decode_shape(d, shape, json, obj);
	obj->unsupported = d->unsupported;
	return ok;
}

/*
 * Initial arena size per kind, in bytes. Objects of a kind have similar sizes within a cluster. The
 * estimate favors larger objects, because an object grows when its status is written.
 */
static size_t expected_size[API_KIND_COUNT];

static void update_size_estimate(enum api_kind kind, size_t used)
{
	size_t before = expected_size[kind];

	expected_size[kind] = used > before ? used : (7 * before + used) / 8;
}

static struct api_object *decode(enum api_kind kind, json_object *json, bool stored,
				 struct err *err)
{
	struct arena *arena = arena_new_sized(expected_size[kind]);
	struct decoder d = {.arena = arena, .err = err, .lenient = true};
	struct api_object *obj = NULL;
	bool ok = decode_all(&d, kind, json, stored, &obj);

	update_size_estimate(kind, ok ? arena_used(arena) : 0);
	if (!ok) {
		err_wrap(err, "%s %s%s%s", kinds[kind].kind, obj->meta.namespace ?: "",
			 obj->meta.namespace && *obj->meta.namespace ? "/" : "",
			 obj->meta.name && *obj->meta.name ? obj->meta.name : "(no name)");
		arena_free(arena);
		obj = NULL;
	}
	buf_fini(&d.path);
	return obj;
}

struct api_object *api_decode(enum api_kind kind, struct json_object *json, struct err *err)
{
	return decode(kind, json, false, err);
}

struct api_object *api_decode_stored(enum api_kind kind, struct json_object *json, struct err *err)
{
	return decode(kind, json, true, err);
}

bool api_is_usable(const struct api_object *obj)
{
	for (const struct api_unsupported *u = obj->unsupported; u; u = u->next)
		if (!u->fallback)
			return false;
	return true;
}

bool api_spec_changed(const struct api_object *before, const struct api_object *after)
{
	return !before || !after || after->meta.generation == 0 ||
	       before->meta.generation != after->meta.generation ||
	       strcmp(before->meta.uid, after->meta.uid) != 0 ||
	       !labels_equal(&before->meta.labels, &after->meta.labels);
}

int api_object_name_cmp(const void *a, const void *b)
{
	const struct api_object *const *x = a, *const *y = b;

	return strcmp((*x)->meta.name, (*y)->meta.name);
}

struct api_object *api_object_free(struct api_object *obj)
{
	if (obj)
		arena_free(obj->arena);
	return NULL;
}
