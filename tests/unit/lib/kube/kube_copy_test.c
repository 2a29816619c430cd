/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The copies that the API client and the cache keep. They must be complete and outlive the
 * original.
 */
#include <arpa/inet.h>
#include <ev.h>
#include <unistd.h>

#include "lib/kube/cache/node_labels.h"
#include "metallb/http.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

/* ---- HTTP requests ---- */

struct exchange {
	struct http *http;
	uint16_t port;
	unsigned done;
};

static void on_second_done(void *user, const struct http_result *result)
{
	(void)result;
	((struct exchange *)user)->done++;
}

/* A request that starts in a callback is queued, so it is sent after its strings are gone. */
static void on_first_done(void *user, const struct http_result *result)
{
	static struct {
		char method[8], url[64], content_type[8], accept[8], body[4];
	} text = {"PUT", "", "a/b", "c/d", {'x', '\0', 'y', 'z'}};
	struct exchange *x = user;

	(void)result;
	snprintf(text.url, sizeof(text.url), "http://127.0.0.1:%u/second", x->port);
	http_start(x->http, &(struct http_request){text.method, text.url, text.content_type,
						   text.accept, text.body, sizeof(text.body),
						   .on_done = on_second_done, .user = x});
	memset(&text, 0, sizeof(text));
}

/* Runs the client until it has sent one request that ends with `end`, and answers it. */
static void serve_one(int listener, const void *end, size_t n, struct buf *request)
{
	static const char reply[] = "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
	char chunk[1024];
	int fd;

	while ((fd = accept(listener, NULL, NULL)) < 0)
		ev_run(EV_DEFAULT, EVRUN_NOWAIT);
	buf_clear(request);
	while (request->len < n || memcmp(request->data + request->len - n, end, n) != 0) {
		ssize_t got = recv(fd, chunk, sizeof(chunk), MSG_DONTWAIT);

		if (got > 0)
			buf_add(request, chunk, (size_t)got);
		ev_run(EV_DEFAULT, EVRUN_NOWAIT);
	}
	assert_int_equal(write(fd, reply, strlen(reply)), strlen(reply));
	close(fd);
}

static void test_request_outlives_its_strings(void **state)
{
#define TEXT(member)  FIELD_SKIPPED(struct http_request, member, "overwritten by on_first_done()")
#define VALUE(member) FIELD_SKIPPED(struct http_request, member, "copied with the struct")
	const struct field fields[] = {
		TEXT(method),        TEXT(url),          TEXT(content_type),   TEXT(accept),
		TEXT(body),          VALUE(body_len),    VALUE(total_timeout), VALUE(urgent),
		VALUE(low_priority), VALUE(large_reply), VALUE(http1),         VALUE(batch_reads),
		VALUE(on_data),      VALUE(on_head),     VALUE(on_done),       VALUE(user),
	};
	_cleanup_(buf_fini) struct buf request = {0};
	struct sockaddr_storage a;
	socklen_t len = sockaddr_from_ip(&(struct ip){IP_V4, {127, 0, 0, 1}}, 0, &a);
	int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	struct http_options options = {.user_agent = "test"};
	struct err err;
	struct exchange x = {http_new(EV_DEFAULT, &options, &err)};

	(void)state;
	FIELDS_COMPLETE(struct http_request, fields);
	assert_int_equal(bind(listener, (struct sockaddr *)&a, len), 0);
	assert_int_equal(listen(listener, 2), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&a, &len), 0);
	x.port = ntohs(((struct sockaddr_in *)&a)->sin_port);
	_cleanup_free_ char *url = xasprintf("http://127.0.0.1:%u/first", x.port);

	http_start(x.http,
		   &(struct http_request){"GET", url, .on_done = on_first_done, .user = &x});
	serve_one(listener, "\r\n\r\n", 4, &request);
	serve_one(listener, "\r\n\r\nx\0yz", 8, &request);
	assert_non_null(strstr(buf_str(&request), "PUT /second HTTP/1.1\r\n"));
	assert_non_null(strcasestr(buf_str(&request), "Content-Type: a/b\r\n"));
	assert_non_null(strcasestr(buf_str(&request), "Accept: c/d\r\n"));
	while (!x.done)
		ev_run(EV_DEFAULT, EVRUN_ONCE);
	http_free(x.http);
	close(listener);
}

/* ---- Nodes with separately watched labels ---- */

static void test_relabeled_node(void **state)
{
#define COPIED(member) FIELD_SKIPPED(struct node, member, "checked below")
#define ABSENT(member) FIELD_SKIPPED(struct node, member, "not watched for such Nodes")
	const struct field fields[] = {
		COPIED(obj.kind),
		COPIED(obj.api_version),
		COPIED(obj.meta.name),
		ABSENT(obj.meta.namespace),
		ABSENT(obj.meta.uid),
		COPIED(obj.meta.resource_version),
		ABSENT(obj.meta.generation),
		COPIED(obj.meta.labels),
		ABSENT(obj.meta.annotations),
		ABSENT(obj.meta.created),
		ABSENT(obj.meta.deleting),
		COPIED(obj.arena),
		ABSENT(obj.unsupported),
		COPIED(network_unavailable),
		COPIED(ready),
		COPIED(addresses),
		COPIED(has_internal_ip),
		COPIED(has_external_ip),
		COPIED(pod_cidrs),
	};
	char text[][16] = {"v1", "n", "7", "192.0.2.1", "10.0.0.0/24", "a", "1", "b", "2"};
	struct kv items[] = {{text[5], text[6]}, {text[7], text[8]}};
	struct node old = {{API_NODE, text[0], {text[1], .resource_version = text[2]}},
			   true,
			   true,
			   {(const char *[]){text[3]}, 1},
			   true,
			   true,
			   {(const char *[]){text[4]}, 1}};
	struct arena *arena = arena_new();
	struct node *labeled = arena_calloc(arena, 1, sizeof(*labeled));
	struct node_labels l = {0};
	size_t watch = node_labels_add(&l, "a");

	(void)state;
	FIELDS_COMPLETE(struct node, fields);
	labeled->obj = (struct api_object){API_NODE, .meta.labels = {items, 2}, .arena = arena};
	kube_store_put(l.nodes[watch], 0, "n", labeled, 1);
	struct node *copy = node_labels_refresh(&l, &old);

	assert_null(node_labels_refresh(&l, copy));
	node_labels_fini(&l);
	memset(text, 0, sizeof(text));
	memset(items, 0, sizeof(items));
	assert_int_equal(copy->obj.kind, API_NODE);
	assert_string_equal(copy->obj.api_version, "v1");
	assert_string_equal(copy->obj.meta.name, "n");
	assert_string_equal(copy->obj.meta.resource_version, "7");
	assert_true(labels_equal(&copy->obj.meta.labels,
				 &(struct labels){(struct kv[]){{"a", "1"}, {"b", "2"}}, 2}));
	assert_true(copy->network_unavailable && copy->ready);
	assert_true(strs_equal(&copy->addresses, &(struct strs){(const char *[]){"192.0.2.1"}, 1}));
	assert_true(
		strs_equal(&copy->pod_cidrs, &(struct strs){(const char *[]){"10.0.0.0/24"}, 1}));
	api_object_free(&copy->obj);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_request_outlives_its_strings),
		cmocka_unit_test(test_relabeled_node),
	};

	alarm(60);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
