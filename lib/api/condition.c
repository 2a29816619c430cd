/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds and formats the entries of status.conditions. No I/O.
 */
#include "metallb/api.h"

#include <string.h>

#include "metallb/json.h"

json_object *api_condition_json(const struct api_condition *c)
{
	char time[32];
	json_object *o = json_new(
		"{'type':%s, 'status':%s, 'reason':%s, 'message':%s, 'lastTransitionTime':%s}",
		c->type, c->status, c->reason, c->message,
		clock_format_rfc3339(c->last_transition, time));

	if (c->observed_generation)
		json_set(o, "{'observedGeneration':%jd}", c->observed_generation);
	return o;
}

const struct api_condition *service_find_condition(const struct service *svc, const char *type)
{
	for (size_t i = 0; i < svc->n_conditions; i++)
		if (strcmp(svc->conditions[i].type, type) == 0)
			return &svc->conditions[i];
	return NULL;
}

const char *service_condition_message(const struct service *svc, const char *type)
{
	const struct api_condition *c = svc ? service_find_condition(svc, type) : NULL;

	return c ? c->message : "";
}

bool condition_next_ip(const char **rest, struct ip *out)
{
	if (!ip_parse_n(*rest, strcspn(*rest, " ,;"), out))
		return false;
	*rest += strcspn(*rest, ",;");
	*rest += strspn(*rest, ", ");
	return true;
}

bool condition_lists_ip(const char *message, const struct ip *ip)
{
	for (struct ip listed; condition_next_ip(&message, &listed);)
		if (ip_eq(&listed, ip))
			return true;
	return false;
}

bool service_is_provisional(const struct service *svc, const struct ip *ip)
{
	return condition_lists_ip(service_condition_message(svc, SERVICE_CONDITION_PROVISIONAL),
				  ip);
}
