/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds Services, EndpointSlices and VIPs for tests of the data plane's rules.
 */
#ifndef TESTS_UNIT_SPEAKER_DATAPLANE_DATAPLANE_FIXTURE_H
#define TESTS_UNIT_SPEAKER_DATAPLANE_DATAPLANE_FIXTURE_H

#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/protocol/view.h"
#include "tests/unit/support/helpers.h"

#define FIXTURE_VIPS_MAX 8

struct fixture {
	struct dataplane_view view;
	struct dataplane_vip vips[FIXTURE_VIPS_MAX];
	struct api_object *services[FIXTURE_VIPS_MAX], *slices[FIXTURE_VIPS_MAX];
};

/* Decodes an object from JSON, which may use single quotes. Frees `text`. */
static inline struct api_object *fixture_decode(enum api_kind kind, char *text)
{
	struct json_object *json = json_tokener_parse(text);
	struct err err;
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s: %s", text, err.msg);
	json_object_put(json);
	free(text);
	return obj;
}

/* Adds a VIP to the view. `spec` and `slice` are members of the Service's spec and of its slice. */
static inline struct dataplane_vip *fixture_add(struct fixture *f, const char *ip, const char *spec,
						const char *slice)
{
	size_t i = f->view.n_vips++;

	assert_true(i < FIXTURE_VIPS_MAX);
	f->services[i] = fixture_decode(API_SERVICE,
					xasprintf("{'metadata':{'name':'s'},'spec':{%s}}", spec));
	f->slices[i] = fixture_decode(
		API_ENDPOINTSLICE, xasprintf("{'metadata':{'name':'s'},'addressType':'IPv%d',%s}",
					     strchr(ip, ':') ? 6 : 4, slice));
	f->vips[i] = (struct dataplane_vip){
		ip_of(ip), (const void *)f->services[i], {(const void *)&f->slices[i], 1}};
	f->view.vips = f->vips;
	return &f->vips[i];
}

static inline void fixture_fini(struct fixture *f)
{
	for (size_t i = 0; i < FIXTURE_VIPS_MAX; i++) {
		api_object_free(f->services[i]);
		api_object_free(f->slices[i]);
	}
}

#endif
