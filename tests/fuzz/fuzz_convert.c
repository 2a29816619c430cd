/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the conversion webhook. Status 200 must come with a complete JSON response.
 */
#include <stdint.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/webhook/admission/review.h"
#include "operator/webhook/convert.h"
#include "tests/unit/operator/webhook/convert_review.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	_cleanup_(buf_fini) struct buf out = {0};
	_cleanup_(json_putp) struct json_object *reply_json = NULL;
	struct json_object *response;

	if (convert_review((const char *)data, len, &out) != 200)
		return 0;
	reply_json = json_tokener_parse(buf_str(&out));
	response = review_get(reply_json, "response", json_type_object);
	if (!response || !*kube_json_str(response, "uid") ||
	    !review_get(response, "convertedObjects", json_type_array) ||
	    !review_get(response, "result", json_type_object))
		__builtin_trap();
	return 0;
}
