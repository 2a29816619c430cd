/*
 * Requests one after another, for commands that change a cluster.
 */
#ifndef CLI_CALLS_H
#define CLI_CALLS_H

#include "metallb/kube_client.h"
#include "operator/cli/cli.h"

struct calls {
	struct kube_config *config;
	struct kube_client *client;
	struct json_object *body; /* of the last answer; NULL: there was nothing */
	bool ok, forbidden;
	struct err err;
};

/* false with the reason in c->err; calls_end() in any case. */
bool calls_begin(struct calls *c, const struct cli_options *opt);
void calls_end(struct calls *c);

/* ns: NULL for all namespaces; not used for what is in none. What is not there is no error. */
bool calls_list(struct calls *c, const struct kube_resource *resource, const char *ns,
		const struct kube_list_options *options);
bool calls_patch(struct calls *c, const struct kube_resource *resource, const char *ns,
		 const char *name, const char *body);
bool calls_delete(struct calls *c, const struct kube_resource *resource, const char *ns,
		  const char *name);
/* Of a list that came as c->body; NULL behind the last. */
struct json_object *calls_item(struct json_object *list, size_t i);

#endif
