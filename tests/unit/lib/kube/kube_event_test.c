/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the Event recorder against a stub API client that injects failures.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <ev.h>

#include "metallb/kube_event.h"

static struct request {
	const char *verb; /* "" if no request is in flight */
	kube_done_fn done;
	void *user;
} pending;

struct ev_loop *kube_client_loop(const struct kube_client *c)
{
	(void)c;
	return ev_default_loop(0);
}

struct kube_call *kube_client_create(struct kube_client *c, const struct kube_ref *ref,
				     const char *body, kube_done_fn done, void *user)
{
	(void)c;
	(void)ref;
	(void)body;
	pending = (struct request){"create", done, user};
	return NULL;
}

struct kube_call *kube_client_patch(struct kube_client *c, const struct kube_ref *ref,
				    enum kube_patch type, const char *body,
				    const struct kube_patch_options *options, kube_done_fn done,
				    void *user)
{
	(void)c;
	(void)ref;
	(void)type;
	(void)body;
	(void)options;
	pending = (struct request){"patch", done, user};
	return NULL;
}

struct kube_call *kube_client_cancel(struct kube_call *call)
{
	(void)call;
	return NULL;
}

static void respond(const char *verb, int status)
{
	assert_string_equal(pending.verb, verb);
	pending.verb = "";
	pending.done(pending.user, &(struct kube_result){.ok = status == 200,
							 .status = status,
							 .message = "injected"});
}

/* A create that is retried after a lost response finds the Event that the first attempt created. */
static void existing_event_is_patched(void **state)
{
	struct kube_event_object service = {&kube_services, "default", "web", "uid", NULL};
	struct kube_recorder *r = kube_recorder_new(NULL, "test", NULL);

	(void)state;
	kube_recorder_event(r, &service, "Normal", "Reason", "message");
	respond("create", 409);
	respond("patch", 200);
	kube_recorder_event(r, &service, "Normal", "Reason", "message");
	respond("patch", 200);
	assert_string_equal(pending.verb, "");
	kube_recorder_free(r);
}

/* An API server that has just started denies requests. Later, a denial is final. */
static void denial_after_an_outage_is_retried(void **)
{
	struct kube_event_object service = {&kube_services, "default", "web", "uid", NULL};
	struct kube_recorder *r = kube_recorder_new(NULL, "test", NULL);

	kube_recorder_event(r, &service, "Normal", "Reason", "denied");
	respond("create", 403);
	assert_false(ev_run(ev_default_loop(0), EVRUN_NOWAIT));
	kube_recorder_event(r, &service, "Normal", "Reason", "first");
	respond("create", 0);
	kube_recorder_event(r, &service, "Normal", "Reason", "second");
	assert_string_equal(pending.verb, "");
	while (!*pending.verb)
		ev_run(ev_default_loop(0), EVRUN_ONCE);
	respond("create", 403);
	kube_recorder_event(r, &service, "Normal", "Reason", "third");
	assert_string_equal(pending.verb, "");
	kube_recorder_free(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(existing_event_is_patched),
		cmocka_unit_test(denial_after_an_outage_is_retried),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
