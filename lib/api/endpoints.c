/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decodes EndpointSlices of discovery.k8s.io/v1 and v1beta1, which has the node name in topology.
 *
 * List items have no apiVersion, so the version is detected from the fields.
 */
#include <string.h>

#include "lib/api/core.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"

#define SERVICE_LABEL "kubernetes.io/service-name"

static const char *node_name_of(struct decoder *d, json_object *value)
{
	return value ? decode_borrow(d, value, NULL) : "";
}

static bool store_packed(const struct decoder *d, struct endpointslice *slice, struct buf *packed,
			 size_t n)
{
	slice_pack_end(packed);
	slice->endpoints =
		memcpy(arena_alloc_text(d->arena, packed->len), packed->data, packed->len);
	slice->n_endpoints = n;
	return true;
}

static uint8_t tristate_of(json_object *conditions, const char *name)
{
	json_object *v = kube_json_get(conditions, name);

	if (!json_object_is_type(v, json_type_boolean))
		return TRI_UNSET;
	return json_object_get_boolean(v) ? TRI_TRUE : TRI_FALSE;
}

static struct ip address_of(json_object *value)
{
	struct ip ip;

	if (json_object_is_type(value, json_type_string) &&
	    ip_parse(json_object_get_string(value), &ip))
		return ip;
	return (struct ip){0};
}

static bool slice_endpoint(struct decoder *d, json_object *json, struct buf *packed)
{
	struct endpoint ep = {0};
	json_object *conditions = kube_json_get(json, "conditions");
	json_object *addresses = kube_json_get(json, "addresses");
	json_object *node = kube_json_get(json, "nodeName");
	const char *target = json_str_at(json, "targetRef", "name");

	if (!json_object_is_type(json, json_type_object))
		return decode_fail_type(d, json, "an object");
	if (!node)
		node = json_at(json, "topology", LABEL_HOSTNAME);
	ep.node_name = node_name_of(d, node);
	if (!ep.node_name)
		return false;
	ep.ready = tristate_of(conditions, "ready");
	ep.serving = tristate_of(conditions, "serving");
	ep.terminating = tristate_of(conditions, "terminating");
	ep.has_address = json_length(addresses) > 0;
	if (ep.has_address)
		ep.address = address_of(json_object_array_get_idx(addresses, 0));
	ep.target = *target ? endpoint_target(target) : 0;
	slice_pack(packed, &ep);
	return true;
}

static bool slice_endpoints(struct decoder *d, json_object *value, void *base)
{
	_cleanup_(buf_fini) struct buf packed = {0};
	size_t n;

	if (!decode_list_size(d, value, &n))
		return false;
	for (size_t i = 0; i < n; i++) {
		size_t mark = decode_enter_index(d, i);

		if (!slice_endpoint(d, json_object_array_get_idx(value, i), &packed))
			return false;
		decode_leave(d, mark);
	}
	return store_packed(d, base, &packed, n);
}

/* To save memory, a decoded EndpointSlice keeps only the label that names its Service. */
static bool slice_labels(struct decoder *d, json_object *value, void *base)
{
	json_object *name = kube_json_get(value, SERVICE_LABEL);
	struct kv *label;

	if (!json_object_is_type(value, json_type_object))
		return decode_fail_type(d, value, "an object");
	if (!name)
		return true;
	label = arena_alloc(d->arena, sizeof(*label));
	*label = (struct kv){SERVICE_LABEL, decode_string(d, name)};
	((struct meta *)base)->labels = (struct labels){label, 1};
	return label->value != NULL;
}

static bool slice_metadata_finish(struct decoder *d, void *base)
{
	struct meta *meta = base;

	(void)d;
	meta->uid = "";
	return true;
}

static const struct field slice_metadata_fields[] = {
	{"name", FT_STRING, 0, offsetof(struct meta, name)},
	{"namespace", FT_STRING, 0, offsetof(struct meta, namespace)},
	{"resourceVersion", FT_STRING, 0, offsetof(struct meta, resource_version)},
	{"labels", FT_CUSTOM, .decode = slice_labels},
};
static const struct shape slice_metadata =
	SHAPE(slice_metadata_fields, struct meta, .finish = slice_metadata_finish);

static bool slice_finish(struct decoder *d, void *base)
{
	struct endpointslice *slice = base;
	const char *name = labels_get(&slice->obj.meta.labels, SERVICE_LABEL);

	(void)d;
	slice->service_name = name ? name : "";
	return true;
}

static const struct field slice_fields[] = {
	{"addressType", FT_STRING, 0, offsetof(struct endpointslice, address_type)},
	{"endpoints", FT_CUSTOM, .decode = slice_endpoints},
	{"ports", FT_LIST, 0, offsetof(struct endpointslice, ports), .shape = &slice_port_shape},
};

const struct shape endpointslice_shape = SHAPE(slice_fields, struct endpointslice,
					       .metadata = &slice_metadata, .finish = slice_finish);
