/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Streaming parser for one page of a list response. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_PAGE_H
#define LIB_KUBE_CLIENT_PAGE_H

#include <stddef.h>

#include "lib/kube/client/parse.h"
#include "metallb/buf.h"
#include "metallb/err.h"

struct json_object;
struct json_tokener;
struct pb_message;

#define KUBE_OBJECT_MAX    ((size_t)64 << 20) /* bytes per item */
#define KUBE_LIST_META_MAX ((size_t)1 << 20)  /* bytes per value outside the items */

/* Receives a borrowed item; NULL is a JSON null. */
typedef void (*kube_item_fn)(void *user, struct json_object *item);

struct kube_page {
	struct json_tokener *tokener;
	const char *const *prefilter; /* substring prefilter (see struct kube_source), or NULL */
	const struct pb_message *message; /* the item schema for a protobuf list */
	uint64_t left;                    /* remaining bytes of the protobuf list */
	struct buf item;                  /* the buffered partial item */
	struct kube_json_scan scan;
	int state;
	size_t value_len; /* bytes of the current value so far */
	size_t n_items;
	struct buf key;         /* the current member's name */
	char *continue_token;   /* "" at the last page; owned */
	char *resource_version; /* owned */
	bool has_items;
	struct json_object *columns; /* the latest columnDefinitions of a Table; owned, or NULL */
};

void kube_page_init(struct kube_page *p);
void kube_page_fini(struct kube_page *p);
void kube_page_reset(struct kube_page *p); /* prepares the parser for the next page */
/* Consumes a chunk and calls on_item for each complete item. Returns false on invalid input. */
bool kube_page_recv(struct kube_page *p, const void *data, size_t len, kube_item_fn on_item,
		    void *user, struct err *err);
/* Keeps a reference to a Table's columnDefinitions. Ignores anything but a non-empty array. */
void kube_page_set_columns(struct kube_page *p, struct json_object *columns);
/*
 * Checks, after the last chunk, that the response body was a complete list. Otherwise, returns
 * false and sets err.
 */
bool kube_page_end(const struct kube_page *p, struct err *err);

#endif
