/*
 * Connects certificate rotation and webhook registration. The registration publishes the CA bundle,
 * and rotation switches to a new CA only after the API server trusts it.
 */
#include "operator/webhook/webhook_manager.h"

#include "metallb/xalloc.h"
#include "operator/webhook/webhook_certs.h"
#include "operator/webhook/webhook_register.h"

struct webhook_manager {
	struct webhook_manager_spec spec;
	struct webhook_certs *certs;
	struct webhook_register *registration; /* NULL with options->serve_only */
};

static void on_bundle(void *user)
{
	struct webhook_manager *k = user;

	if (k->registration)
		webhook_register_enqueue(k->registration);
}

static const char *get_trusted(void *user)
{
	struct webhook_manager *k = user;

	return k->registration ? webhook_register_trusted(k->registration) : NULL;
}

static const char *get_bundle(void *user)
{
	struct webhook_manager *k = user;
	bool ready =
		k->spec.serve ? k->spec.is_ready(k->spec.user) : webhook_certs_are_loaded(k->certs);

	return ready ? webhook_certs_bundle(k->certs) : NULL;
}

static void on_trusted(void *user)
{
	struct webhook_manager *k = user;

	if (k->certs)
		webhook_certs_enqueue(k->certs);
}

struct webhook_manager *webhook_manager_new(struct ev_loop *loop,
					    const struct webhook_manager_spec *spec)
{
	struct webhook_manager *k = xcalloc(1, sizeof(*k));
	struct webhook_certs_spec certs = {
		.options = spec->options,
		.serve = spec->serve,
		.on_bundle = on_bundle,
		.trusted = get_trusted,
		.user = k,
	};
	struct webhook_register_spec registration = {
		.options = spec->options,
		.bundle = get_bundle,
		.on_trusted = on_trusted,
		.user = k,
	};

	k->spec = *spec;
	k->certs = webhook_certs_new(loop, &certs);
	if (!spec->options->serve_only)
		k->registration = webhook_register_new(&registration);
	return k;
}

struct webhook_manager *webhook_manager_free(struct webhook_manager *k)
{
	if (!k)
		return NULL;
	webhook_register_free(k->registration);
	webhook_certs_free(k->certs);
	free(k);
	return NULL;
}

void webhook_manager_set_leader(struct webhook_manager *k, bool is_leader)
{
	webhook_certs_set_leader(k->certs, is_leader);
	if (k->registration)
		webhook_register_set_leader(k->registration, is_leader);
}

bool webhook_manager_server_was_ready(const struct webhook_manager *k)
{
	return webhook_register_server_was_ready(k->registration);
}

void webhook_manager_stop(struct webhook_manager *k, void (*done)(void *user), void *user)
{
	if (k->registration)
		webhook_register_stop(k->registration, done, user);
	else
		done(user);
}
