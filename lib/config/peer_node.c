/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BGPPeer values that each node takes from a label or an annotation of its own Node.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/labels.h"

static const struct {
	const char *field;
	const char *replaces; /* the field for a value that all nodes share */
	const char *expected;
} values[PEER_VALUE_COUNT] = {
	[PEER_ADDRESS] = {"spec.peerAddressFrom", "peerAddress", "a unicast IP address"},
	[PEER_SOURCE] = {"spec.sourceAddressFrom", "sourceAddress", "a unicast IP address"},
	[PEER_MY_ASN] = {"spec.myASNFrom", "myASN", "an AS number from 1 to 4294967295"},
	[PEER_PEER_ASN] = {"spec.peerASNFrom", "peerASN", "an AS number from 1 to 4294967295"},
};

static bool build_source(struct build *b, const struct bgppeer *p, enum peer_value v,
			 bool has_shared_value, struct config_peer *out)
{
	const struct peer_value_source *in = &p->from[v];
	const char *field = values[v].field, *key = *in->label ? in->label : in->annotation;
	const char *gateway = v == PEER_ADDRESS ? in->default_gateway : "";
	struct err err;

	if (b->opt->backend == BACKEND_FRR_K8S)
		return build_reject_strict(b, &p->obj, field,
					   "the frr-k8s backends do not support values from the "
					   "node; set spec.%s, or use the native or frr backend",
					   values[v].replaces);
	if (has_shared_value)
		return build_reject_strict(b, &p->obj, field, "cannot be used with spec.%s",
					   values[v].replaces);
	int n_sources = (*in->label != '\0') + (*in->annotation != '\0') + (*gateway != '\0');
	if (n_sources != 1)
		return build_reject_strict(
			b, &p->obj, field,
			"must have exactly one of %snodeLabel and nodeAnnotation",
			v == PEER_ADDRESS ? "defaultGateway, " : "");
	if (*gateway) {
		out->gateway_family = strcmp(gateway, "IPv6") == 0 ? IP_V6 : IP_V4;
		return true;
	}
	if (!label_check_key(key, &err))
		return build_reject_strict(b, &p->obj, field, "%s", err.msg);
	out->from[v] = (struct config_node_key){copy_str(b->arena, key), !*in->label};
	return true;
}

bool build_peer_sources(struct build *b, const struct bgppeer *p, struct config_peer *out)
{
	const bool has_shared_value[PEER_VALUE_COUNT] = {
		[PEER_ADDRESS] = *p->peer_address,
		[PEER_SOURCE] = *p->source_address,
		[PEER_MY_ASN] = p->my_asn,
		[PEER_PEER_ASN] = p->peer_asn,
	};

	for (enum peer_value v = 0; v < PEER_VALUE_COUNT; v++)
		if (p->from[v].present && !build_source(b, p, v, has_shared_value[v], out))
			return false;
	return true;
}

bool config_peer_is_per_node(const struct config_peer *p)
{
	for (enum peer_value v = 0; v < PEER_VALUE_COUNT; v++)
		if (p->from[v].key)
			return true;
	return p->gateway_family != IP_NONE;
}

static bool parse_asn(const char *text, uint32_t *out)
{
	unsigned long long n = strtoull(text, NULL, 10);

	*out = (uint32_t)n;
	return text[strspn(text, "0123456789")] == '\0' && n >= 1 && n <= UINT32_MAX;
}

static bool parse_value(struct config_peer *p, enum peer_value v, const char *text)
{
	struct ip *ip = v == PEER_ADDRESS ? &p->address : &p->source_address;

	if (v == PEER_MY_ASN || v == PEER_PEER_ASN)
		return parse_asn(text, v == PEER_MY_ASN ? &p->my_asn : &p->peer_asn);
	return ip_parse(text, ip) && !ip_is_unspecified(ip) && !ip_is_multicast(ip);
}

/*
 * Returns the length of the start of `text` that is safe to quote: an annotation can be any text.
 */
static int quotable_length(const char *text)
{
	int n = 0;

	while (n < IP_STR_MAX && text[n] >= ' ' && text[n] <= '~')
		n++;
	return n;
}

static bool resolve_value(struct config_peer *p, enum peer_value v, const struct meta *node,
			  struct err *err)
{
	const struct config_node_key *from = &p->from[v];
	const char *field = values[v].field, *kind = from->annotation ? "annotation" : "label";
	const char *text = NULL;
	struct config_peer_error fault;

	if (node)
		text = labels_get(from->annotation ? &node->annotations : &node->labels, from->key);
	if (!text)
		return err_set(err, "%s: the Node has no %s %s", field, kind, from->key);
	int n = quotable_length(text);

	if (!parse_value(p, v, text))
		return err_set(err, "%s: the Node's %s %s is \"%.*s%s\", which is not %s", field,
			       kind, from->key, n, text, text[n] ? "..." : "", values[v].expected);
	if (!config_peer_check(p, &fault))
		return err_set(err, "%s: the Node's %s %s is \"%.*s\": %s: %s", field, kind,
			       from->key, n, text, fault.field, fault.message);
	return true;
}

bool config_peer_resolve(const struct config_peer *p, const struct meta *node,
			 struct config_peer *out, struct err *err)
{
	struct config_peer resolved = *out = *p;

	for (enum peer_value v = 0; v < PEER_VALUE_COUNT && !p->resolved; v++)
		if (p->from[v].key && !resolve_value(&resolved, v, node, err))
			return false;
	*out = resolved;
	return true;
}

bool build_peer_values(struct build *b, const struct bgppeer *p, struct config_peer *out)
{
	const struct config_peer *previous = build_previous_peer(b, p);
	struct err err;

	if (!*b->opt->node)
		return true;
	out->resolved = config_peer_resolve(out, b->nodes.local, out, &err);
	/* If the peer has never worked on this node, its BGPSession reports the error. */
	if (out->resolved || !previous || !previous->resolved)
		return true;
	if (!rounds_is_retained(b->rounds, &p->obj))
		return build_reject_transient(b, &p->obj, "", "%s", err.msg);
	out->address = previous->address;
	out->source_address = previous->source_address;
	out->my_asn = previous->my_asn;
	out->peer_asn = previous->peer_asn;
	out->resolved = true;
	return true;
}
