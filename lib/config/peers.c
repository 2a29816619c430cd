/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates BGPPeers and resolves their addresses, timers, passwords and references.
 */
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/passwords.h"

#define CONTROL_ERROR                                                                              \
	"contains a line break or another control character, which the frr-k8s backends do not "   \
	"allow"
#define SPACE_ERROR "contains a space, which the frr-k8s backends do not allow"

static bool parse_address(struct build *b, const struct bgppeer *p, const char *field,
			  const char *text, struct ip *out)
{
	if (*text && !ip_parse(text, out))
		return build_reject(b, &p->obj, field, "\"%s\" is not an IP address", text);
	return true;
}

static bool parse_addresses(struct build *b, const struct bgppeer *p, struct config_peer *out)
{
	return parse_address(b, p, "spec.peerAddress", p->peer_address, &out->address) &&
	       parse_address(b, p, "spec.routerID", p->router_id, &out->router_id) &&
	       parse_address(b, p, "spec.sourceAddress", p->source_address, &out->source_address);
}

/*
 * Returns whether the backend is frr-k8s and the text has a C0 or C1 control character. frr-k8s
 * copies text into FRR's configuration without escaping it, so a line break would start a command.
 */
static bool is_unsafe(const struct build *b, const char *text)
{
	if (b->opt->backend != BACKEND_FRR_K8S)
		return false;
	for (const uint8_t *c = (const uint8_t *)text; *c; c++)
		if (*c < 0x20 || *c == 0x7f || (*c == 0xc2 && c[1] >= 0x80 && c[1] <= 0x9f))
			return true;
	return false;
}

/*
 * Returns whether the backend is frr-k8s and the text is set, but FRR would not read it as one
 * word. That syntax error would block every change of the node's FRR configuration.
 */
static bool is_split(const struct build *b, const char *text)
{
	const char *word = text + strspn(text, " ");

	return b->opt->backend == BACKEND_FRR_K8S && *text && (!*word || strchr(word, ' '));
}

static bool check_text(struct build *b, const struct bgppeer *p, const char *field,
		       const char *text)
{
	if (is_unsafe(b, text))
		return build_reject_strict(b, &p->obj, field, CONTROL_ERROR);
	return !is_split(b, text) || build_reject_strict(b, &p->obj, field, SPACE_ERROR);
}

static bool check_name(struct build *b, const struct bgppeer *p, const char *field,
		       const char *name)
{
	return check_text(b, p, field, name) && check_name_length(b, &p->obj, field, name);
}

static bool check_names(struct build *b, const struct bgppeer *p)
{
	return check_name(b, p, "spec.interface", p->interface) &&
	       check_name(b, p, "spec.vrf", p->vrf) &&
	       check_name(b, p, "spec.passwordSecret.namespace", p->password_secret_namespace);
}

/* If only one of holdTime and keepaliveTime is set, derives the other at a ratio of 3:1. */
static void derive_timers(const struct bgppeer *p, struct config_peer *out)
{
	out->hold_ns = p->hold_ns;
	out->keepalive_ns = p->keepalive_ns;
	out->connect_ns = p->connect_ns;
	if (p->hold_ns != DURATION_UNSET && p->keepalive_ns == DURATION_UNSET)
		out->keepalive_ns = p->hold_ns / 3;
	else if (p->hold_ns == DURATION_UNSET && p->keepalive_ns != DURATION_UNSET &&
		 ckd_mul(&out->hold_ns, p->keepalive_ns, 3))
		out->hold_ns = INT64_MAX;
}

static bool check_values(struct build *b, const struct bgppeer *p, const struct config_peer *out)
{
	struct config_peer_error fault;

	if (config_peer_check(out, &fault))
		return true;
	return fault.metallb ? build_reject(b, &p->obj, fault.field, "%s", fault.message)
			     : build_reject_strict(b, &p->obj, fault.field, "%s", fault.message);
}

/*
 * Returns a copy of a BGP password. For the FRR backend, trims surrounding whitespace, as FRR's
 * configuration parser does under MetalLB. For the native backend, keeps such whitespace and
 * records a warning. For frr-k8s, trims only the end: frr-k8s may read the Secret itself, so a
 * leading line break must be left for is_unsafe() to find.
 */
static const char *copy_password(struct build *b, const struct bgppeer *p, const char *field,
				 const char *password)
{
	static const char whitespace[] = " \t\r\n";
	const char *start = password + strspn(password, whitespace);
	size_t len = strlen(start);

	while (len > 0 && strchr(whitespace, start[len - 1]))
		len--;
	if (b->opt->backend == BACKEND_FRR && len > 0)
		return arena_strndup(b->arena, start, len);
	if (b->opt->backend == BACKEND_FRR_K8S && len > 0)
		return arena_strndup(b->arena, password, (size_t)(start - password) + len);
	if (b->opt->backend == BACKEND_NATIVE && len != strlen(password))
		build_warn(b, &p->obj, field,
			   "the password starts or ends with a space or newline, which the native "
			   "backend uses as part of the key");
	return copy_str(b->arena, password);
}

static bool check_secret(struct build *b, const struct bgppeer *p, struct config_peer *out)
{
	static const char field[] = "spec.passwordSecret";
	const char *name = p->password_secret_name;
	const struct secret *secret = passwords_find_secret(b->objs, name);

	if (!secret)
		return build_reject_transient(b, &p->obj, field, "Secret %s not found", name);
	if (strcmp(secret->type, PASSWORDS_TYPE) != 0)
		return build_reject(b, &p->obj, field,
				    "Secret %s is of type %s, not kubernetes.io/basic-auth", name,
				    secret->type);
	for (size_t i = 0; i < secret->n_items; i++) {
		const struct secret_item *item = &secret->items[i];

		if (strcmp(item->key, "password") != 0)
			continue;
		if (memchr(item->value, '\0', item->len))
			return build_reject_strict(b, &p->obj, field,
						   "the password in Secret %s contains a NUL byte",
						   name);
		/* MetalLB would connect without authentication. */
		if (item->len == 0)
			return build_reject_strict(b, &p->obj, field,
						   "the password in Secret %s is empty", name);
		out->password = copy_password(b, p, field, (const char *)item->value);
		out->password_from_secret = true;
		if (is_unsafe(b, out->password))
			return build_reject_strict(b, &p->obj, field,
						   "the password in Secret %s " CONTROL_ERROR,
						   name);
		if (is_split(b, out->password))
			return build_reject_strict(b, &p->obj, field,
						   "the password in Secret %s " SPACE_ERROR, name);
		return check_values(b, p, out);
	}
	return build_reject(b, &p->obj, field, "Secret %s has no key \"password\"", name);
}

static bool check_references(struct build *b, const struct bgppeer *p, struct config_peer *out)
{
	bool retained = rounds_is_retained(b->rounds, &p->obj);

	out->secret_name = copy_str(b->arena, p->password_secret_name);
	out->secret_namespace = copy_str(b->arena, p->password_secret_namespace);
	if (b->opt->ignore_references)
		return true;
	if (*p->password && *p->password_secret_name)
		return build_reject(b, &p->obj, "spec.passwordSecret",
				    "password and passwordSecret are mutually exclusive");
	if (*p->password_secret_name && !passwords_is_secret_name(p->password_secret_name))
		return build_reject(b, &p->obj, "spec.passwordSecret.name",
				    "\"%s\" is not a valid Secret name; use a lowercase DNS "
				    "subdomain, without the namespace",
				    p->password_secret_name);
	if (*p->password_secret_name && !b->opt->secret_passthrough && !check_secret(b, p, out)) {
		if (!retained)
			return false;
		out->password = copy_str(b->arena, build_previous_peer(b, p)->password);
		out->password_from_secret = true;
	}
	if (*p->bfd_profile && !table_find(&b->bfd_names, p->bfd_profile)) {
		if (!retained)
			return build_reject_transient(b, &p->obj, "spec.bfdProfile",
						      "BFDProfile %s not found", p->bfd_profile);
		bfds_retain(b, p->bfd_profile);
	}
	return true;
}

static bool build_peer(struct build *b, const struct bgppeer *p, struct config_peer *out)
{
	*out = (struct config_peer){
		.name = copy_str(b->arena, p->obj.meta.name),
		.my_asn = (uint32_t)p->my_asn,
		.peer_asn = (uint32_t)p->peer_asn,
		.local_asn = (uint32_t)p->local_asn,
		.dynamic_asn = copy_str(b->arena, p->dynamic_asn),
		.interface = copy_str(b->arena, p->interface),
		.port = (uint16_t)p->peer_port,
		.ttl_security_hops = (uint8_t)p->ttl_security_hops,
		.bfd_profile = copy_str(b->arena, p->bfd_profile),
		.vrf = copy_str(b->arena, p->vrf),
		.password = copy_password(b, p, "spec.password", p->password),
		.graceful_restart = p->graceful_restart,
		/* Routers disagree about graceful restart with BFD, so that is the user's choice.
		 */
		.brief_restart = !p->has_graceful_restart && !*p->bfd_profile,
		.ebgp_multihop = p->ebgp_multihop,
		.disable_mp = p->disable_mp,
		.dual_stack = p->dual_stack,
	};
	if (table_find(&b->peer_names, p->obj.meta.name))
		return build_reject(b, &p->obj, "metadata.name", "duplicate BGPPeer %s",
				    p->obj.meta.name);
	/* A session without the requested protection is worse than no session. */
	if (p->ttl_security_hops && b->opt->backend == BACKEND_FRR_K8S)
		return build_reject_strict(b, &p->obj, "spec.ttlSecurityHops",
					   "the frr-k8s backends do not support TTL security; "
					   "remove the field, or use the native or frr backend");
	if (p->local_asn && p->local_asn != p->my_asn && p->peer_asn == p->my_asn &&
	    b->opt->backend == BACKEND_FRR_K8S)
		return build_reject_strict(b, &p->obj, "spec.localASN",
					   "frr-k8s does not allow it if peerASN equals myASN; "
					   "remove the field, or use the native or frr backend");
	derive_timers(p, out);
	if (!build_peer_sources(b, p, out) || !parse_addresses(b, p, out) || !check_names(b, p) ||
	    !check_text(b, p, "spec.password", out->password) || !check_values(b, p, out) ||
	    !check_selectors(b, &p->obj, "spec.nodeSelectors", &p->node_selectors) ||
	    !check_references(b, p, out))
		return false;
	out->node_selectors = copy_selectors(b->arena, &p->node_selectors);
	if (p->disable_mp)
		build_warn(b, &p->obj, "spec.disableMP", "is deprecated and has no effect");
	return true;
}

static int older_first(const void *x, const void *y)
{
	const struct peer_build *a = x, *b = y;

	return object_age_cmp(&a->in->obj, &b->in->obj);
}

static void rank_by_age(struct build *b)
{
	struct peer_build *sorted =
		arena_memdup(b->scratch, b->peers, b->n_peers * sizeof(*sorted));

	qsort(sorted, b->n_peers, sizeof(*sorted), older_first);
	for (size_t i = 0; i < b->n_peers; i++)
		sorted[i].out->age_rank = i;
}

void build_peers(struct build *b)
{
	size_t n = b->objs->n_peers;
	const struct api_object **order = build_sort_by_precedence(b, b->objs->peers, n);
	struct config_peer *out = arena_calloc(b->scratch, n, sizeof(*out));

	b->peers = arena_calloc(b->scratch, n, sizeof(*b->peers));
	for (size_t i = 0; i < n; i++) {
		const struct bgppeer *p = (const void *)order[i];

		if (!nodes_must_validate(b, &p->obj, &p->node_selectors) ||
		    !build_peer(b, p, &out[i]) || !nodes_select_local(b, &p->node_selectors) ||
		    !build_peer_values(b, p, &out[i]))
			continue;
		table_set(&b->peer_names, p->obj.meta.name, &out[i]);
		b->peers[b->n_peers++] = (struct peer_build){
			.in = p,
			.nodes = nodes_select(b, &p->node_selectors),
			.out = &out[i],
		};
	}
	rank_by_age(b);
}
