/*
 * Parses and authorizes HTTP requests to the dashboard. The path must start with a secret token,
 * the Host header must name the loopback interface (to prevent DNS rebinding), and cross-origin
 * requests are rejected. No I/O.
 */
#ifndef CLI_DASHBOARD_PAGE_REQUEST_H
#define CLI_DASHBOARD_PAGE_REQUEST_H

#include <stddef.h>

#include "metallb/arena.h"

#define PAGE_HEAD_MAX ((size_t)16 << 10) /* bytes; allows for other local apps' cookies */

struct page_request {
	const char *path;  /* after the token, such as "" or "page.css" */
	const char *query; /* percent-decoded; "" if absent */
};

/*
 * Parses the request line and headers. Returns 0 if they are incomplete, 200 on success, or an HTTP
 * error status. The strings in `out` are allocated from `a`. `secret` must be alphanumeric.
 */
int page_request_parse(const char *head, size_t len, const char *secret, struct arena *a,
		       struct page_request *out);

#endif
