/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a ClusterRole the owner of the Secrets that the operator creates, so that they are garbage
 * collected when an installation is removed but its namespace remains, as with the Helm chart.
 * No I/O.
 *
 * The owner reference is part of the request that creates a Secret. It therefore also covers a
 * Secret that the operator restores during an uninstallation. The owner's UID is fetched for each
 * creation, because the ClusterRole may have been re-created.
 */
#ifndef OPERATOR_SECRETS_SECRET_OWNER_H
#define OPERATOR_SECRETS_SECRET_OWNER_H

#include "metallb/writer.h"

struct secret_owner {
	const char *name; /* borrowed; "" if the Secrets need no owner */
	char *uid;        /* NULL until it has been fetched for the next creation */
};

void secret_owner_fini(struct secret_owner *o);
/*
 * Call this before creating a Secret. Returns true, and makes `request` a GET of the owner, if the
 * owner must be fetched first. Pass the result to secret_owner_fetched().
 */
bool secret_owner_fetch(const struct secret_owner *o, struct write_request *request);
void secret_owner_fetched(struct secret_owner *o, const struct kube_result *result);
/* Adds the fetched owner, if there is one, to the Secret in `body`, and forgets the owner's UID. */
void secret_owner_add(struct secret_owner *o, struct buf *body);

#endif
