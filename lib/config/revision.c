/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/revision.h"

#include <string.h>

const char *revision_of(const struct api_object *o)
{
	const char *revision = labels_get(&o->meta.labels, LABEL_REVISION);
	const char *name = labels_get(&o->meta.annotations, ANNOTATION_RENDERED_AS);

	return revision && name && strcmp(name, o->meta.name) == 0 ? revision : "";
}
