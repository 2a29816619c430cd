/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/protobuf.h"

#include <json-c/json.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/clock.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"

#define RETAINED_CAPACITY ((size_t)64 << 10) /* buffer capacity retained between chunks */

/* Objects and lists start with this prefix, followed by apimachinery's runtime.Unknown. */
static const uint8_t magic[PB_MAGIC_LEN] = {'k', '8', 's', '\0'};

/* ---- schemas (from generated.proto in the Kubernetes API) ---- */

enum kind {
	PB_STRING,
	PB_INT,
	PB_BOOL,
	PB_TIME,
	PB_MAP, /* a map from strings to strings */
	PB_MESSAGE,
};

struct member {
	uint8_t number;
	enum kind kind;
	bool is_list;
	const char *name;
	const struct pb_message *message;
};

struct pb_message {
	const struct member *members;
	size_t n;
};

#define MESSAGE(m)                                                                                 \
	{                                                                                          \
		(m), ARRAY_SIZE(m)                                                                 \
	}

static const struct member list_meta[] = {
	{2, PB_STRING, .name = "resourceVersion"},
	{3, PB_STRING, .name = "continue"},
};
const struct pb_message pb_list_meta = MESSAGE(list_meta);

static const struct member status[] = {
	{2, PB_STRING, .name = "status"},
	{3, PB_STRING, .name = "message"},
	{4, PB_STRING, .name = "reason"},
	{6, PB_INT, .name = "code"},
};
static const struct pb_message status_message = MESSAGE(status);

static const struct member metadata[] = {
	{1, PB_STRING, .name = "name"},
	{3, PB_STRING, .name = "namespace"},
	{5, PB_STRING, .name = "uid"},
	{6, PB_STRING, .name = "resourceVersion"},
	{7, PB_INT, .name = "generation"},
	{8, PB_TIME, .name = "creationTimestamp"},
	{9, PB_TIME, .name = "deletionTimestamp"},
	{11, PB_MAP, .name = "labels"},
	{12, PB_MAP, .name = "annotations"},
};
static const struct pb_message metadata_message = MESSAGE(metadata);

static const struct member condition[] = {
	{1, PB_STRING, .name = "type"},
	{2, PB_STRING, .name = "status"},
	{3, PB_INT, .name = "observedGeneration"},
	{4, PB_TIME, .name = "lastTransitionTime"},
	{5, PB_STRING, .name = "reason"},
	{6, PB_STRING, .name = "message"},
};
static const struct pb_message condition_message = MESSAGE(condition);

static const struct member port[] = {
	{1, PB_STRING, .name = "name"},
	{2, PB_STRING, .name = "protocol"},
	{3, PB_INT, .name = "port"},
	{5, PB_INT, .name = "nodePort"},
};
static const struct pb_message port_message = MESSAGE(port);

static const struct member service_spec[] = {
	{1, PB_MESSAGE, true, "ports", &port_message},
	{2, PB_MAP, .name = "selector"},
	{3, PB_STRING, .name = "clusterIP"},
	{4, PB_STRING, .name = "type"},
	{5, PB_STRING, true, "externalIPs"},
	{7, PB_STRING, .name = "sessionAffinity"},
	{8, PB_STRING, .name = "loadBalancerIP"},
	{9, PB_STRING, true, "loadBalancerSourceRanges"},
	{11, PB_STRING, .name = "externalTrafficPolicy"},
	{12, PB_INT, .name = "healthCheckNodePort"},
	{17, PB_STRING, .name = "ipFamilyPolicy"},
	{18, PB_STRING, true, "clusterIPs"},
	{19, PB_STRING, true, "ipFamilies"},
	{21, PB_STRING, .name = "loadBalancerClass"},
	{22, PB_STRING, .name = "internalTrafficPolicy"},
};
static const struct pb_message service_spec_message = MESSAGE(service_spec);

static const struct member port_status[] = {
	{1, PB_INT, .name = "port"},
	{2, PB_STRING, .name = "protocol"},
	{3, PB_STRING, .name = "error"},
};
static const struct pb_message port_status_message = MESSAGE(port_status);
static const struct member ingress[] = {
	{1, PB_STRING, .name = "ip"},
	{2, PB_STRING, .name = "hostname"},
	{3, PB_STRING, .name = "ipMode"},
	{4, PB_MESSAGE, true, "ports", &port_status_message},
};
static const struct pb_message ingress_message = MESSAGE(ingress);
static const struct member load_balancer[] = {{1, PB_MESSAGE, true, "ingress", &ingress_message}};
static const struct pb_message load_balancer_message = MESSAGE(load_balancer);
static const struct member service_status[] = {
	{1, PB_MESSAGE, false, "loadBalancer", &load_balancer_message},
	{2, PB_MESSAGE, true, "conditions", &condition_message},
};
static const struct pb_message service_status_message = MESSAGE(service_status);

static const struct member service[] = {
	{1, PB_MESSAGE, false, "metadata", &metadata_message},
	{2, PB_MESSAGE, false, "spec", &service_spec_message},
	{3, PB_MESSAGE, false, "status", &service_status_message},
};
static const struct pb_message service_message = MESSAGE(service);

static const struct member endpoint_conditions[] = {
	{1, PB_BOOL, .name = "ready"},
	{2, PB_BOOL, .name = "serving"},
	{3, PB_BOOL, .name = "terminating"},
};
static const struct pb_message endpoint_conditions_message = MESSAGE(endpoint_conditions);
static const struct member reference[] = {{3, PB_STRING, .name = "name"}};
static const struct pb_message reference_message = MESSAGE(reference);
static const struct member endpoint[] = {
	{1, PB_STRING, true, "addresses"},
	{2, PB_MESSAGE, false, "conditions", &endpoint_conditions_message},
	{4, PB_MESSAGE, false, "targetRef", &reference_message},
	{5, PB_MAP, .name = "topology"}, /* v1beta1 */
	{6, PB_STRING, .name = "nodeName"},
};
static const struct pb_message endpoint_message = MESSAGE(endpoint);
static const struct member endpointslice[] = {
	{1, PB_MESSAGE, false, "metadata", &metadata_message},
	{2, PB_MESSAGE, true, "endpoints", &endpoint_message},
	{3, PB_MESSAGE, true, "ports", &port_message},
	{4, PB_STRING, .name = "addressType"},
};
static const struct pb_message endpointslice_message = MESSAGE(endpointslice);

static const struct member node_spec[] = {
	{7, PB_STRING, true, "podCIDRs"},
};
static const struct pb_message node_spec_message = MESSAGE(node_spec);
/* Every Node heartbeat carries several conditions, so decode only the two needed fields. */
static const struct member node_condition[] = {
	{1, PB_STRING, .name = "type"},
	{2, PB_STRING, .name = "status"},
};
static const struct pb_message node_condition_message = MESSAGE(node_condition);
static const struct member node_address[] = {
	{1, PB_STRING, .name = "type"},
	{2, PB_STRING, .name = "address"},
};
static const struct pb_message node_address_message = MESSAGE(node_address);
static const struct member node_status[] = {
	{4, PB_MESSAGE, true, "conditions", &node_condition_message},
	{5, PB_MESSAGE, true, "addresses", &node_address_message},
};
static const struct pb_message node_status_message = MESSAGE(node_status);
static const struct member node[] = {
	{1, PB_MESSAGE, false, "metadata", &metadata_message},
	{2, PB_MESSAGE, false, "spec", &node_spec_message},
	{3, PB_MESSAGE, false, "status", &node_status_message},
};
static const struct pb_message node_message = MESSAGE(node);

const struct pb_message *pb_message_of(const struct kube_resource *resource)
{
	if (resource == &kube_services)
		return &service_message;
	if (resource == &kube_endpointslices || resource == &kube_endpointslices_v1beta1)
		return &endpointslice_message;
	if (resource == &kube_nodes)
		return &node_message;
	return NULL;
}

/* ---- fields ---- */

/*
 * Decodes a varint. Returns the number of bytes read, 0 if the input is incomplete, or PB_BAD if
 * the varint exceeds 10 bytes.
 */
static size_t varint(const uint8_t *data, size_t len, uint64_t *out)
{
	*out = 0;
	for (size_t i = 0; i < len && i < 10; i++) {
		*out |= (uint64_t)(data[i] & 0x7f) << (7 * i);
		if (!(data[i] & 0x80))
			return i + 1;
	}
	return len < 10 ? 0 : PB_BAD;
}

size_t pb_field_head(const uint8_t *data, size_t len, struct pb_field *f)
{
	uint64_t tag;
	size_t n = varint(data, len, &tag), m;

	if (n == 0 || n == PB_BAD)
		return n;
	*f = (struct pb_field){.number = (unsigned)(tag >> 3), .is_bytes = (tag & 7) == 2};
	if ((tag & 7) == 1 || (tag & 7) == 5) { /* fixed64 or fixed32, which no schema uses */
		f->number = 0;
		f->body = data + n;
		f->size = n + ((tag & 7) == 1 ? 8 : 4);
		return n;
	}
	if (!f->is_bytes && (tag & 7) != 0)
		return PB_BAD;
	m = varint(data + n, len - n, &f->value);
	if (m == 0 || m == PB_BAD)
		return m;
	f->body = data + n + m;
	f->size = n + m;
	if (f->is_bytes)
		f->size = f->value < UINT64_MAX - f->size ? f->size + f->value : UINT64_MAX;
	return n + m;
}

/*
 * Reads the next field of a complete message. Returns false at the end or on malformed input, which
 * also sets *bad.
 */
static bool field_next(const uint8_t **at, const uint8_t *end, struct pb_field *f, bool *bad)
{
	size_t n;

	if (*at == end)
		return false;
	n = pb_field_head(*at, (size_t)(end - *at), f);
	*bad = n == 0 || n == PB_BAD || f->size > (size_t)(end - *at);
	if (!*bad)
		*at += f->size;
	return !*bad;
}

/* Extracts fields 1 and 2, zeroed if absent. Returns false if the message is malformed. */
static bool pair_parse(const void *data, size_t len, struct pb_field out[2])
{
	const uint8_t *at = data, *end = at + len;
	struct pb_field f;
	bool bad = false;

	memset(out, 0, 2 * sizeof(*out));
	while (field_next(&at, end, &f, &bad))
		if (f.number == 1 || f.number == 2)
			out[f.number - 1] = f;
	return !bad;
}

/* ---- conversion to JSON ---- */

static struct json_object *text_of(const struct pb_field *f)
{
	return json_object_new_string_len((const char *)f->body, (int)f->value);
}

#define TIME_MAX 253402300799 /* the end of year 9999, the limit of RFC 3339 */

/* Converts a metav1.Time, ignoring nanoseconds. An unset time is an empty message. */
static struct json_object *time_of(const struct pb_field *f, bool *bad)
{
	struct pb_field fields[2];
	char text[32];

	*bad = !pair_parse(f->body, f->value, fields) || fields[0].is_bytes;
	if (*bad || fields[0].value == 0 || fields[0].value > TIME_MAX)
		return NULL;
	clock_format_rfc3339((usec_t)fields[0].value * USEC_PER_SEC, text);
	return json_object_new_string(text);
}

static bool map_add(struct json_object *map, const struct pb_field *entry)
{
	struct pb_field fields[2];

	if (!pair_parse(entry->body, entry->value, fields) || !fields[0].is_bytes ||
	    !fields[1].is_bytes)
		return false;
	_cleanup_free_ char *key = xstrndup((const char *)fields[0].body, fields[0].value);

	json_object_object_add(map, key, text_of(&fields[1]));
	return true;
}

/*
 * Returns the field as JSON, or NULL if it is unset or malformed. Sets *bad for a malformed field.
 */
static struct json_object *value_of(const struct member *m, const struct pb_field *f, bool *bad)
{
	struct json_object *value = NULL;

	switch (m->kind) {
	case PB_INT:
		return json_object_new_int64((int64_t)f->value);
	case PB_BOOL:
		return json_object_new_boolean(f->value != 0);
	case PB_TIME:
		return time_of(f, bad);
	case PB_STRING: /* protobuf includes empty strings that JSON omits */
		return f->value > 0 || m->is_list ? text_of(f) : NULL;
	case PB_MESSAGE:
		value = pb_message_parse(m->message, f->body, f->value);
		*bad = !value;
		return value;
	case PB_MAP:
		break;
	}
	return NULL;
}

static struct json_object *child(struct json_object *object, const char *name,
				 struct json_object *(*make)(void))
{
	struct json_object *found;

	if (json_object_object_get_ex(object, name, &found))
		return found;
	found = make();
	json_object_object_add_ex(object, name, found, JSON_C_OBJECT_KEY_IS_CONSTANT);
	return found;
}

static bool member_add(struct json_object *object, const struct member *m, const struct pb_field *f)
{
	bool is_number = m->kind == PB_INT || m->kind == PB_BOOL, bad = false;
	struct json_object *value;

	if (f->is_bytes == is_number)
		return false;
	if (m->kind == PB_MAP)
		return map_add(child(object, m->name, json_object_new_object), f);
	value = value_of(m, f, &bad);
	if (value && m->is_list)
		json_object_array_add(child(object, m->name, json_object_new_array), value);
	else if (value)
		json_object_object_add_ex(object, m->name, value, JSON_C_OBJECT_KEY_IS_CONSTANT);
	return !bad;
}

struct json_object *pb_message_parse(const struct pb_message *m, const void *data, size_t len)
{
	struct json_object *object = json_object_new_object();
	const uint8_t *at = data, *end = at + len;
	struct pb_field f;
	bool bad = len > INT32_MAX;

	while (!bad && field_next(&at, end, &f, &bad))
		for (size_t i = 0; i < m->n && !bad; i++)
			if (m->members[i].number == f.number)
				bad = !member_add(object, &m->members[i], &f);
	if (bad) {
		json_object_put(object);
		return NULL;
	}
	return object;
}

/* ---- envelopes ---- */

bool pb_is_object(const void *data, size_t len)
{
	return len > 0 && memcmp(data, magic, MIN(len, sizeof(magic))) == 0;
}

/*
 * Distinguishes a protobuf watch event from JSON by its first byte. A protobuf event starts with a
 * big-endian length, whose first byte is lower than any character that can start JSON.
 */
bool pb_is_event(const void *data, size_t len)
{
	return len > 0 && *(const uint8_t *)data < '\t';
}

static struct json_object *object_parse(const struct pb_message *m, const uint8_t *data, size_t len)
{
	struct pb_field fields[2]; /* typeMeta and raw */

	if (len < sizeof(magic) || !pb_is_object(data, len) ||
	    !pair_parse(data + sizeof(magic), len - sizeof(magic), fields) || !fields[1].is_bytes)
		return NULL;
	return pb_message_parse(m, fields[1].body, fields[1].value);
}

struct json_object *pb_status_parse(const void *data, size_t len)
{
	return object_parse(&status_message, data, len);
}

struct json_object *pb_event_parse(const struct pb_message *m, const void *data, size_t len)
{
	struct pb_field fields[2], raw[2]; /* WatchEvent {type, object} and RawExtension {raw} */
	struct json_object *event, *object;

	if (!pair_parse(data, len, fields) || !fields[0].is_bytes || !fields[1].is_bytes ||
	    !pair_parse(fields[1].body, fields[1].value, raw) || !raw[0].is_bytes)
		return NULL;
	if (fields[0].value == strlen("ERROR") &&
	    memcmp(fields[0].body, "ERROR", fields[0].value) == 0)
		m = &status_message;
	object = object_parse(m, raw[0].body, raw[0].value);
	if (!object)
		return NULL;
	event = json_object_new_object();
	json_object_object_add(event, "type", text_of(&fields[0]));
	json_object_object_add(event, "object", object);
	return event;
}

/* ---- reassembly ---- */

bool pb_recv(struct buf *rest, const void *data, size_t len, pb_consume_fn consume, void *user,
	     struct err *err)
{
	const uint8_t *at = data;
	bool joined = rest->len > 0;
	size_t n;

	if (joined) {
		buf_add(rest, data, len);
		at = (const uint8_t *)rest->data;
		len = rest->len;
	}
	while (len > 0 && (n = consume(user, at, len, err)) > 0) {
		if (n == PB_BAD)
			return false;
		at += n;
		len -= n;
	}
	if (joined)
		buf_consume(rest, rest->len - len);
	else if (len > 0)
		buf_add(rest, at, len);
	if (len == 0 && rest->cap > RETAINED_CAPACITY)
		buf_fini(rest);
	return true;
}
