/*
 * Cache snapshots: round trips, password encryption, and rejection of truncated, corrupted or
 * foreign files.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "speaker/snapshot.h"

#define N_SERVICES 1000

static const struct snapshot_id local_id = {"0b5f", "node1"};

static void count_up(void *user, void *out, size_t n)
{
	(void)user;
	for (size_t i = 0; i < n; i++)
		((uint8_t *)out)[i] = (uint8_t)i;
}

static const struct random_source counting = {count_up, NULL};
static const struct gsp_keyring no_keys;

static struct gsp_keyring ring_of(const char *secret)
{
	struct gsp_keyring ring = {.n = 1};

	assert_true(gsp_derive_key(secret, strlen(secret), &ring.keys[0]));
	return ring;
}

static void add(struct snapshot_writer *w, struct buf *out, enum api_kind kind, const char *text)
{
	json_object *json = json_tokener_parse(text);
	struct err err = {.msg = ""};
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s", err.msg);
	snapshot_add(w, obj, out);
	api_object_free(obj);
	json_object_put(json);
}

/* Writes Services and two BGPPeers, one with an inline password and one with a Secret. */
static void write_all(const struct gsp_keyring *ring, struct buf *out)
{
	struct snapshot_writer w;
	char text[256];

	snapshot_begin(&w, &local_id, ring, &counting, out);
	for (int i = 0; i < N_SERVICES; i++) {
		snprintf(text, sizeof(text),
			 "{\"metadata\":{\"name\":\"s%d\",\"namespace\":\"d\"},\"spec\":{\"type\":"
			 "\"LoadBalancer\"},\"status\":{\"loadBalancer\":{\"ingress\":"
			 "[{\"ip\":\"10.0.0.1\"}]}}}",
			 i);
		add(&w, out, API_SERVICE, text);
	}
	add(&w, out, API_ENDPOINTSLICE,
	    "{\"kind\":\"Endpoints\",\"metadata\":{\"name\":\"s1\",\"namespace\":\"d\"},"
	    "\"subsets\":[{\"addresses\":[{\"ip\":\"10.9.9.9\",\"nodeName\":\"node2\"}]}]}");
	add(&w, out, API_BGPPEER,
	    "{\"metadata\":{\"name\":\"open\",\"namespace\":\"m\"},\"spec\":{\"myASN\":1,"
	    "\"passwordSecret\":{\"name\":\"secret\"}}}");
	add(&w, out, API_BGPPEER,
	    "{\"metadata\":{\"name\":\"tor\",\"namespace\":\"m\"},\"spec\":{\"myASN\":1,"
	    "\"password\":\"hunter2\"}}");
	add(&w, out, API_SECRET,
	    "{\"metadata\":{\"name\":\"secret\",\"namespace\":\"m\"},\"type\":"
	    "\"kubernetes.io/basic-auth\",\"data\":{\"password\":\"aHVudGVyMw==\"}}");
	snapshot_end(&w, out);
	snapshot_writer_fini(&w);
}

static void test_round_trip(void **state)
{
	struct gsp_keyring ring = ring_of("gossip key");
	struct buf file = {0};
	struct snapshot s;
	struct err err;

	(void)state;
	write_all(&ring, &file);
	assert_true(file.len > 2 * (64 << 10)); /* more than one block */
	assert_null(memmem(file.data, file.len, "hunter2", 7));
	assert_null(memmem(file.data, file.len, "aHVudGVy", 8));
	assert_true(snapshot_read(file.data, file.len, &local_id, &ring, &s, &err));
	assert_int_equal(s.n, N_SERVICES + 4);
	assert_int_equal(s.n_undecodable, 0);
	const struct service *svc = (const void *)s.objects[7];
	const struct endpointslice *slice = (const void *)s.objects[N_SERVICES];
	const struct bgppeer *tor = (const void *)s.objects[N_SERVICES + 2];
	const struct secret *secret = (const void *)s.objects[N_SERVICES + 3];

	assert_string_equal(svc->obj.meta.name, "s7");
	assert_string_equal(svc->ingress.items[0], "10.0.0.1");
	assert_string_equal(slice->service_name, "s1");
	struct endpoint ep = {.next = slice->endpoints};

	assert_true(slice_read(&ep));
	assert_string_equal(ep.node_name, "node2");
	assert_string_equal(tor->password, "hunter2");
	assert_memory_equal(secret->items[0].value, "hunter3", 7);
	snapshot_fini(&s);
	buf_fini(&file);
}

static void test_without_key_no_password_is_written(void **state)
{
	struct gsp_keyring ring = ring_of("that came later");
	struct buf file = {0};
	struct snapshot s;
	struct err err;

	(void)state;
	write_all(&no_keys, &file);
	assert_true(snapshot_read(file.data, file.len, &local_id, &ring, &s, &err));
	assert_int_equal(s.n, N_SERVICES + 2);
	assert_string_equal(s.objects[N_SERVICES + 1]->meta.name, "open");
	snapshot_fini(&s);
	buf_fini(&file);
}

static void assert_rejected(const struct buf *file, size_t len, const struct snapshot_id *id,
			    const struct gsp_keyring *ring, const char *why)
{
	struct snapshot s;
	struct err err = {.msg = ""};

	if (snapshot_read(file->data, len, id, ring, &s, &err))
		fail_msg("accepted: %s", why);
	if (!strstr(err.msg, why))
		fail_msg("%s is not in: %s", why, err.msg);
	snapshot_fini(&s);
}

static void test_foreign_snapshot(void **state)
{
	static const struct snapshot_id rebooted = {"0b60", "node1"}, other = {"0b5f", "node2"};
	struct gsp_keyring ring = ring_of("gossip key"), changed = ring_of("another");
	struct buf file = {0};

	(void)state;
	write_all(&ring, &file);
	assert_rejected(&file, file.len, &rebooted, &ring, "written before the last boot");
	assert_rejected(&file, file.len, &other, &ring, "written on another node");
	assert_rejected(&file, file.len, &local_id, &changed, "another gossip key");
	assert_rejected(&file, file.len, &local_id, &no_keys, "another gossip key");
	file.data[strlen("metallb-c snapshot ")]++;
	assert_rejected(&file, file.len, &local_id, &ring, "unsupported format version");
	buf_fini(&file);
}

static void test_truncated_or_corrupted(void **state)
{
	struct gsp_keyring ring = ring_of("gossip key");
	struct buf file = {0};

	(void)state;
	write_all(&ring, &file);
	for (size_t len = 0; len < file.len; len += len < 200 ? 1 : 4999)
		assert_rejected(&file, len, &local_id, &ring, "");
	assert_rejected(&file, file.len - 1, &local_id, &ring, "truncated");
	for (size_t at = 0; at < file.len; at += at < 200 ? 1 : 4999) {
		file.data[at] ^= 1;
		assert_rejected(&file, file.len, &local_id, &ring, "");
		file.data[at] ^= 1;
	}
	buf_fini(&file);
}

/* Undecodable objects, such as those from another version, are skipped. */
static void test_undecodable_objects(void **state)
{
	struct gsp_keyring ring = ring_of("gossip key");
	struct snapshot_writer w;
	struct buf file = {0};
	struct snapshot s;
	struct err err;

	(void)state;
	snapshot_begin(&w, &local_id, &ring, &counting, &file);
	buf_add_str(&w.block, "{\"apiVersion\":\"v7\",\"kind\":\"Service\"}\n[]\n");
	buf_add_str(&w.block, "{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{}}\n");
	add(&w, &file, API_NODE, "{\"metadata\":{\"name\":\"n\"}}");
	snapshot_end(&w, &file);
	snapshot_writer_fini(&w);
	assert_true(snapshot_read(file.data, file.len, &local_id, &ring, &s, &err));
	assert_int_equal(s.n, 1);
	assert_int_equal(s.n_undecodable, 3);
	assert_string_equal(s.decode_error.msg, "unknown kind Service in apiVersion v7");
	snapshot_fini(&s);
	buf_fini(&file);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trip),
		cmocka_unit_test(test_without_key_no_password_is_written),
		cmocka_unit_test(test_foreign_snapshot),
		cmocka_unit_test(test_truncated_or_corrupted),
		cmocka_unit_test(test_undecodable_objects),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
