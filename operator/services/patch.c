/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the merge patch (RFC 7386) that brings a Service's status subresource to the desired
 * state. The patch includes the resourceVersion, so the API server rejects it after a concurrent
 * change. Also builds the JSON patch that only removes IPs, and the Service that the merge patch
 * yields.
 */
#include <stdio.h>

#include "metallb/buf.h"
#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner_impl.h"

/* The conditions that are True while the result has a message for them, and absent otherwise. */
static const struct note {
	const char *type, *reason;
	size_t offset; /* of the message in struct assigner_result */
} notes[] = {
	{ASSIGNER_SHAREABLE, "SharingKeySet", offsetof(struct assigner_result, sharing)},
	{SERVICE_CONDITION_PROVISIONAL, "NotAnnouncedYet",
	 offsetof(struct assigner_result, provisional)},
	{SERVICE_CONDITION_DECLINED, "AddressInUse", offsetof(struct assigner_result, declined)},
};

#define OWN_CONDITIONS (2 + ARRAY_SIZE(notes)) /* with Allocated and AllocationHistory */

static bool ingress_differs(const struct service *svc, const struct assigner_result *r)
{
	struct ip ip;

	if (svc->ingress.n != r->ips.n)
		return true;
	for (size_t i = 0; i < r->ips.n; i++)
		if (!ip_parse(svc->ingress.items[i], &ip) || !ip_eq(&ip, &r->ips.ip[i]))
			return true;
	return false;
}

/* `wanted` is NULL if the annotation must be absent. */
static bool annotation_differs(const struct service *svc, const char *key, const char *wanted)
{
	const char *current = labels_get(&svc->obj.meta.annotations, key);

	return current && wanted ? strcmp(current, wanted) != 0 : current || wanted;
}

/* An earlier version, or this one before the first speaker started, may have recorded such an IP.
 */
static bool backup_is_unproven(const struct service *svc, const struct assigner_result *r)
{
	struct alloc_ips stored = r->provisional ? request_last_ips(svc) : (struct alloc_ips){};

	for (size_t i = 0; i < stored.n; i++)
		if (condition_lists_ip(r->provisional, &stored.ip[i]))
			return annotation_differs(svc, ANNOTATION_LAST_IPS, r->last_ips);
	return false;
}

bool assigner_message_differs(const char *stored, const char *wanted)
{
	_cleanup_(buf_fini) struct buf a = {0}, b = {0};

	if (strcmp(stored, wanted) == 0)
		return false;
	json_write(&a, "%s", stored);
	json_write(&b, "%s", wanted);
	return strcmp(buf_str(&a), buf_str(&b)) != 0;
}

/*
 * Returns whether the AllocationHistory condition must be written. The condition is also rewritten
 * when the IPs change, because its lastTransitionTime is the time of the last IP change.
 */
static bool history_differs(const struct service *svc, const struct assigner_result *r)
{
	const struct api_condition *current = service_find_condition(svc, ASSIGNER_HISTORY);

	return r->history && (strcmp(current ? current->message : "", r->history) != 0 ||
			      (current && ingress_differs(svc, r)));
}

static const char *note_message(const struct assigner_result *r, const struct note *note)
{
	return *(const char *const *)(const void *)((const char *)r + note->offset);
}

static bool note_differs(const struct service *svc, const struct assigner_result *r,
			 const struct note *note)
{
	const struct api_condition *current = service_find_condition(svc, note->type);
	const char *message = note_message(r, note);

	if (current && message)
		return assigner_message_differs(current->message, message);
	return current || message;
}

static bool is_note(const char *type)
{
	for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
		if (strcmp(notes[i].type, type) == 0)
			return true;
	return false;
}

static bool condition_differs(const struct service *svc, const struct assigner_result *r)
{
	const struct api_condition *current =
		service_find_condition(svc, SERVICE_CONDITION_ALLOCATED);
	const struct assigner_condition *desired = &r->condition;

	if (r->keep_condition)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
		if (note_differs(svc, r, &notes[i]))
			return true;
	if (!desired->wanted || !current)
		return desired->wanted != (current != NULL);
	return strcmp(current->status, desired->status ? "True" : "False") != 0 ||
	       strcmp(current->reason, assigner_reason_text(desired->reason)) != 0 ||
	       assigner_message_differs(current->message, desired->message);
}

bool assigner_conditions_differ(const struct service *svc, const struct assigner_result *r)
{
	return r->managed && (condition_differs(svc, r) || history_differs(svc, r));
}

/* The condition's lastTransitionTime is when its message last changed. */
static struct api_condition note_condition(const struct service *svc,
					   const struct assigner_result *r, const struct note *note,
					   usec_t wall)
{
	const struct api_condition *current = service_find_condition(svc, note->type);
	bool same = current && current->last_transition && !note_differs(svc, r, note);

	return (struct api_condition){
		.type = note->type,
		.status = "True",
		.reason = note->reason,
		.message = note_message(r, note),
		.last_transition = same ? current->last_transition : wall,
	};
}

/*
 * Returns all *n conditions, including other controllers', because a merge patch replaces lists.
 * The list borrows the strings of svc and r. The caller frees it.
 */
static struct api_condition *desired_conditions(const struct service *svc,
						const struct assigner_result *r, usec_t wall,
						size_t *n)
{
	const struct api_condition *current =
		service_find_condition(svc, SERVICE_CONDITION_ALLOCATED);
	const char *status = r->condition.status ? "True" : "False";
	bool history = history_differs(svc, r);
	struct api_condition *list = xcalloc(svc->n_conditions + OWN_CONDITIONS, sizeof(*list));

	*n = 0;
	for (size_t i = 0; i < svc->n_conditions; i++) {
		if (&svc->conditions[i] == current || is_note(svc->conditions[i].type) ||
		    (history && strcmp(svc->conditions[i].type, ASSIGNER_HISTORY) == 0))
			continue;
		list[(*n)++] = svc->conditions[i];
	}
	if (history && r->history[0])
		list[(*n)++] = (struct api_condition){
			.type = ASSIGNER_HISTORY,
			.status = "True",
			.reason = "ConfigurationChanged",
			.message = r->history,
			.last_transition = wall,
		};
	if (r->condition.wanted) {
		bool same =
			current && strcmp(current->status, status) == 0 && current->last_transition;
		usec_t changed = same ? current->last_transition : wall;

		list[(*n)++] = (struct api_condition){
			.type = SERVICE_CONDITION_ALLOCATED,
			.status = status,
			.reason = assigner_reason_text(r->condition.reason),
			.message = r->condition.message,
			.observed_generation = svc->obj.meta.generation,
			.last_transition = r->condition.since ? r->condition.since : changed,
		};
	}
	for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
		if (note_message(r, &notes[i]))
			list[(*n)++] = note_condition(svc, r, &notes[i], wall);
	return list;
}

static json_object *conditions_json(const struct service *svc, const struct assigner_result *r,
				    usec_t wall)
{
	size_t n;
	_cleanup_free_ struct api_condition *conditions = desired_conditions(svc, r, wall, &n);
	json_object *list = json_new("[]");

	for (size_t i = 0; i < n; i++)
		json_append(list, "%p", api_condition_json(&conditions[i]));
	return list;
}

/* Returns the entry for ip, preserving the hostname, ports and ipMode of an existing entry. */
static json_object *ingress_entry_json(const struct service *svc, const struct ip *ip)
{
	char text[IP_STR_MAX];
	struct ip old;

	for (size_t i = 0; i < svc->ingress_json.n; i++)
		if (svc->ingress_json.items[i][0] && ip_parse(svc->ingress.items[i], &old) &&
		    ip_eq(&old, ip))
			return json_verbatim(svc->ingress_json.items[i]);
	return json_new("{'ip':%s}", ip_format(ip, text));
}

/* Returns status.loadBalancer. Without IPs, the ingress list is null, which removes it. */
static json_object *load_balancer_json(const struct service *svc, const struct alloc_ips *ips)
{
	json_object *o = json_new("{'ingress':null}");

	for (size_t i = 0; i < ips->n; i++)
		json_append(json_child(o, "ingress", "[]"), "%p",
			    ingress_entry_json(svc, &ips->ip[i]));
	return o;
}

uint64_t assigner_state_hash(const struct service *svc, const struct assigner_result *r)
{
	_cleanup_(buf_fini) struct buf state = {0};

	alloc_ips_format(&r->ips, &state);
	json_write(&state, "[%s, %s, %s, %s]", svc->obj.meta.uid, r->pool,
		   assigner_reason_text(r->condition.reason), r->condition.message);
	for (size_t i = 0; i < ARRAY_SIZE(notes); i++)
		json_write(&state, "[%s]", note_message(r, &notes[i]));
	/*
	 * The history grows with each IP that another controller writes, so it would make every
	 * round of a conflict look like a new state. It counts only if nothing else is written.
	 */
	if (!assigner_patch(svc, r, false, 0, NULL) && !condition_differs(svc, r))
		json_write(&state, "%s", r->history);
	return hash_text(HASH_START, buf_str(&state));
}

bool assigner_patch(const struct service *svc, const struct assigner_result *r, bool conditions,
		    usec_t wall, struct buf *out)
{
	bool ingress = r->managed && !r->keep_ips && ingress_differs(svc, r);
	bool annotation = r->managed && !r->keep_ips &&
			  (annotation_differs(svc, ANNOTATION_FROM_POOL, r->pool) ||
			   backup_is_unproven(svc, r));
	bool condition = conditions && assigner_conditions_differ(svc, r);

	if (!ingress && !annotation && !condition)
		return false;
	if (!out)
		return true;
	json_object *metadata = json_new("{'resourceVersion':%s}", svc->obj.meta.resource_version);

	/*
	 * ANNOTATION_LAST_IPS only accompanies other changes, because the Service's owner may
	 * remove each annotation that it does not know.
	 */
	if (!r->keep_ips)
		json_set(metadata, "{'annotations':{%s:%s, %s:%s}}", ANNOTATION_FROM_POOL, r->pool,
			 ANNOTATION_LAST_IPS, r->last_ips);
	json_write(out, "{'metadata':%p, 'status':{'loadBalancer'?:%p, 'conditions'?:%p}}",
		   metadata, ingress ? load_balancer_json(svc, &r->ips) : NULL,
		   condition ? conditions_json(svc, r, wall) : NULL);
	return true;
}

bool assigner_removal_patch(const struct service *svc, const struct assigner_result *r,
			    struct buf *ips, struct buf *out)
{
	_cleanup_(json_putp) json_object *ops =
		json_new("[{'op':'test', 'path':'/metadata/uid', 'value':%s}]", svc->obj.meta.uid);

	/* Removing an entry renumbers those after it. */
	for (size_t i = svc->ingress.n; r->managed && !r->keep_ips && i-- > 0;) {
		const char *text = svc->ingress.items[i];
		char entry[64], field[sizeof(entry) + sizeof("/ip")];
		struct ip ip;

		if (!ip_parse(text, &ip) || alloc_ips_contain(&r->ips, &ip))
			continue;
		snprintf(entry, sizeof(entry), "/status/loadBalancer/ingress/%zu", i);
		snprintf(field, sizeof(field), "%s/ip", entry);
		json_append(ops, "{'op':'test', 'path':%s, 'value':%s}", field, text);
		json_append(ops, "{'op':'remove', 'path':%s}", entry);
		buf_printf(ips, "%s%s", ips->len ? ", " : "", text);
	}
	if (json_length(ops) == 1)
		return false;
	json_write(out, "%p", json_object_get(ops));
	return true;
}

/* ---- the patched Service ---- */

static void set_ingress(struct service *svc, const struct alloc_ips *ips, struct arena *a)
{
	static const char *const empty[ALLOC_IPS_MAX] = {"", ""};
	const char **texts = arena_calloc(a, ips->n, sizeof(*texts));
	char text[IP_STR_MAX];

	for (size_t i = 0; i < ips->n; i++)
		texts[i] = arena_strdup(a, ip_format(&ips->ip[i], text));
	svc->ingress = (struct strs){texts, ips->n};
	svc->ingress_hostnames = svc->ingress_json = (struct strs){empty, ips->n};
	svc->ingress_proxied = false;
}

/* Removes the annotation if `value` is NULL. */
static void set_annotation(struct service *svc, const char *key, const char *value, struct arena *a)
{
	const struct labels *old = &svc->obj.meta.annotations;
	struct kv *items = arena_calloc(a, old->n + 1, sizeof(*items));
	size_t i = 0, n = 0;

	while (i < old->n && strcmp(old->items[i].key, key) < 0)
		items[n++] = old->items[i++];
	if (value)
		items[n++] = (struct kv){key, arena_strdup(a, value)};
	for (; i < old->n; i++)
		if (strcmp(old->items[i].key, key) != 0)
			items[n++] = old->items[i];
	svc->obj.meta.annotations = (struct labels){items, n};
}

const struct service *assigner_patched(const struct service *svc, const struct assigner_result *r,
				       usec_t wall, struct arena *a)
{
	if (!assigner_patch(svc, r, true, wall, NULL))
		return NULL;
	struct service *next = arena_memdup(a, svc, sizeof(*svc));

	if (!r->keep_ips) {
		set_annotation(next, ANNOTATION_FROM_POOL, r->pool, a);
		set_annotation(next, ANNOTATION_LAST_IPS, r->last_ips, a);
		if (ingress_differs(svc, r))
			set_ingress(next, &r->ips, a);
	}
	if (!assigner_conditions_differ(svc, r))
		return next;
	_cleanup_free_ struct api_condition *conditions =
		desired_conditions(svc, r, wall, &next->n_conditions);

	for (size_t i = 0; i < next->n_conditions; i++) {
		conditions[i].message = arena_strdup(a, conditions[i].message);
		conditions[i].last_transition -= conditions[i].last_transition % USEC_PER_SEC;
	}
	next->conditions = arena_memdup(a, conditions, next->n_conditions * sizeof(*conditions));
	return next;
}
