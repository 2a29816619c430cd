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

bool condition_next_ip(const char **rest, struct ip *out)
{
	if (!ip_parse_n(*rest, strcspn(*rest, " ,;"), out))
		return false;
	*rest += strcspn(*rest, ",;");
	*rest += strspn(*rest, ", ");
	return true;
}

bool service_is_provisional(const struct service *svc, const struct ip *ip)
{
	const struct api_condition *c = service_find_condition(svc, SERVICE_CONDITION_PROVISIONAL);
	struct ip listed;

	for (const char *rest = c ? c->message : ""; condition_next_ip(&rest, &listed);)
		if (ip_eq(&listed, ip))
			return true;
	return false;
}
