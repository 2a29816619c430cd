/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/static_config.h"

#include <json-c/json.h>
#include <net/if.h>

#include "metallb/base64.h"
#include "metallb/duration.h"
#include "metallb/labels.h"
#include "metallb/speaker_settings.h"
#include "metallb/typo.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"

#define NSEC_PER_SEC INT64_C(1000000000)

struct parser {
	const char *text;
	size_t len;
	struct static_config *cfg;
	struct err *err;
	bool failed; /* Only the first error is reported. Getters then return harmless values. */
};

struct field {
	struct parser *parser;
	struct json_object *value; /* NULL if the field is absent */
	const char *path, *parent;
};

static void __attribute__((format(printf, 2, 3))) reject(struct field f, const char *fmt, ...)
{
	struct parser *p = f.parser;
	va_list ap;

	if (p->failed)
		return;
	va_start(ap, fmt);
	_cleanup_free_ char *message = xvasprintf(fmt, ap);
	size_t line = yaml_line_of(p->text, p->len, f.path);

	va_end(ap);
	line = line ? line : yaml_line_of(p->text, p->len, f.parent);
	p->failed = true;
	err_set(p->err, "line %zu: %s: %s", line ? line : 1, *f.path ? f.path : "document",
		message);
}

static struct field optional(struct field f, const char *key)
{
	const char *path =
		arena_printf(f.parser->cfg->arena, "%s%s%s", f.path, *f.path ? "." : "", key);

	return (struct field){f.parser, json_object_object_get(f.value, key), path, f.path};
}

static struct field required(struct field f, const char *key)
{
	struct field child = optional(f, key);

	if (!child.value || (json_object_is_type(child.value, json_type_array) &&
			     json_object_array_length(child.value) == 0))
		reject(child, "is required");
	return child;
}

/* Checks that `f` is a YAML mapping whose keys are all in the NULL-terminated list `fields`. */
static void check_mapping(struct field f, const char *const *fields)
{
	if (!json_object_is_type(f.value, json_type_object)) {
		reject(f, "must be a mapping");
		return;
	}
	json_object_object_foreach(f.value, key, value)
	{
		const char *const *name = fields, *similar = NULL;

		(void)value;
		for (; *name && strcmp(*name, key) != 0; name++)
			similar = typo_of(key, strlen(key), *name) ? *name : similar;
		if (!*name && similar)
			reject(optional(f, key), "unknown field; did you mean %s?", similar);
		else if (!*name)
			reject(optional(f, key), "unknown field");
	}
}

static void parse_list(struct field f, void (*parse_item)(struct field item))
{
	if (!f.value)
		return;
	if (!json_object_is_type(f.value, json_type_array) ||
	    json_object_array_length(f.value) > STATIC_LIST_MAX)
		reject(f, "must be a list of at most %d items", STATIC_LIST_MAX);
	for (size_t i = 0; !f.parser->failed && i < json_object_array_length(f.value); i++) {
		struct field item = {f.parser, json_object_array_get_idx(f.value, i),
				     arena_printf(f.parser->cfg->arena, "%s[%zu]", f.path, i),
				     f.path};

		if (item.value)
			parse_item(item);
		else
			reject(item, "must not be empty");
	}
}

static const char *get_string(struct field f, const char *fallback)
{
	if (!f.value)
		return fallback;
	const char *text = json_object_get_string(f.value);

	if (!json_object_is_type(f.value, json_type_string) ||
	    strlen(text) != (size_t)json_object_get_string_len(f.value))
		reject(f, "must be a single value");
	return arena_strdup(f.parser->cfg->arena, text);
}

static uint32_t get_number(struct field f, uint32_t fallback, uint32_t max)
{
	const char *text = get_string(f, "");
	char *end;
	long long n = strtoll(text, &end, 10);

	if (f.value && (*end || n < 1 || n > max))
		reject(f, "\"%s\" is not a number from 1 to %u", text, max);
	return f.value ? (uint32_t)n : fallback;
}

static int64_t get_seconds(struct field f, const char *fallback, int min, int max)
{
	const char *text = get_string(f, fallback);
	int64_t ns;

	if (duration_parse(text, &ns) && ns % NSEC_PER_SEC == 0 && ns >= min * NSEC_PER_SEC &&
	    ns <= max * NSEC_PER_SEC)
		return ns / NSEC_PER_SEC;
	reject(f, "\"%s\" is not a duration in whole seconds from %ds to %ds", text, min, max);
	return 0;
}

/* Returns an absolute path, or NULL if the field is absent. */
static const char *get_path(struct field f)
{
	const char *path = get_string(f, NULL);

	if (path && path[0] != '/')
		reject(f, "\"%s\" is not an absolute path", path);
	return path;
}

static bool is_global_unicast(const struct ip *ip)
{
	if (ip->family == IP_V4 && (ip->b[0] == 0 || ip->b[0] == 255))
		return false;
	return ip_is_global_unicast(ip);
}

/*
 * Parses a field as a global unicast IP address. Rejects an address that is already listed in
 * `vips`.
 */
static struct ip get_ip(struct field f)
{
	const struct static_config *cfg = f.parser->cfg;
	const char *text = get_string(f, "");
	struct ip ip = {0};

	if (!f.value)
		return ip;
	if (!ip_parse(text, &ip))
		reject(f, "\"%s\" is not an IP address%s", text,
		       strchr(text, '/') ? "; omit the prefix length" : "");
	else if (!is_global_unicast(&ip))
		reject(f, "%s is not a global unicast address", text);
	for (size_t i = 0; i < cfg->n_vips; i++)
		if (ip_eq(&ip, &cfg->vips[i]))
			reject(f, "%s is already used by vips[%zu]", text, i);
	return ip;
}

static void parse_vip(struct field f)
{
	struct ip ip = get_ip(f);

	f.parser->cfg->vips[f.parser->cfg->n_vips++] = ip;
}

static void parse_member(struct field f)
{
	struct static_config *cfg = f.parser->cfg;
	struct static_member m;

	check_mapping(f, (const char *const[]){"name", "address", "bgpSourceAddress", NULL});
	struct field name = required(f, "name"), address = required(f, "address");

	m.name = get_string(name, "");
	m.address = get_ip(address);
	m.bgp_source = get_ip(optional(f, "bgpSourceAddress"));
	if (!label_check_subdomain(m.name, strlen(m.name)))
		reject(name, "\"%s\" is not a lowercase DNS name", m.name);
	for (size_t i = 0; i < cfg->n_members; i++) {
		if (strcmp(m.name, cfg->members[i].name) == 0)
			reject(name, "is already used by members[%zu]", i);
		if (ip_eq(&m.address, &cfg->members[i].address))
			reject(address, "is already used by members[%zu]", i);
		if (m.address.family != cfg->members[i].address.family)
			reject(address, "must have the same IP family as members[%zu]", i);
	}
	cfg->members[cfg->n_members++] = m;
}

static void parse_bgp_peer(struct field f)
{
	struct static_config *cfg = f.parser->cfg;
	struct config_peer peer = {.dynamic_asn = "",
				   .interface = "",
				   .vrf = "",
				   .connect_ns = 2 * NSEC_PER_SEC,
				   .graceful_restart = true};
	char text[IP_STR_MAX];

	check_mapping(f, (const char *const[]){"peerAddress", "peerASN", "myASN", "peerPort",
					       "password", "holdTime", NULL});
	peer.address = get_ip(required(f, "peerAddress"));
	peer.name = arena_strdup(cfg->arena, ip_format(&peer.address, text));
	peer.peer_asn = get_number(required(f, "peerASN"), 0, UINT32_MAX);
	peer.my_asn = get_number(required(f, "myASN"), 0, UINT32_MAX);
	peer.port = (uint16_t)get_number(optional(f, "peerPort"), 179, UINT16_MAX);
	peer.hold_ns = get_seconds(optional(f, "holdTime"), "3s", 3, UINT16_MAX) * NSEC_PER_SEC;
	peer.keepalive_ns = peer.hold_ns / 3;
	peer.password = get_string(optional(f, "password"), "");
	if (strlen(peer.password) > CONFIG_PASSWORD_MAX)
		reject(optional(f, "password"), "must be at most %d bytes", CONFIG_PASSWORD_MAX);
	for (size_t i = 0; i < cfg->n_bgp_peers; i++)
		if (ip_eq(&peer.address, &cfg->bgp_peers[i].address))
			reject(optional(f, "peerAddress"), "is already used by bgpPeers[%zu]", i);
	cfg->bgp_peers[cfg->n_bgp_peers++] = peer;
}

static void parse_health_check(struct field f)
{
	struct static_credentials *c = &f.parser->cfg->credentials;

	if (!f.value)
		return;
	check_mapping(f, (const char *const[]){"certFile", "keyFile", "tokenFile", "caFile", NULL});
	c->cert_file = get_path(optional(f, "certFile"));
	c->key_file = get_path(optional(f, "keyFile"));
	c->token_file = get_path(optional(f, "tokenFile"));
	c->ca_file = get_path(optional(f, "caFile"));
	if (c->cert_file && !c->key_file)
		reject(optional(f, "keyFile"), "is required with certFile");
	if (c->key_file && !c->cert_file)
		reject(optional(f, "certFile"), "is required with keyFile");
	if (c->token_file && !c->ca_file)
		reject(optional(f, "caFile"), "is required with tokenFile, so that only the API "
					      "server receives the token");
	if (!c->cert_file && !c->token_file)
		reject(f, "requires certFile and keyFile, or tokenFile and caFile");
}

static void parse_document(struct field f)
{
	struct static_config *cfg = f.parser->cfg;

	check_mapping(f, (const char *const[]){"vips", "members", "keyFile", "interface", "port",
					       "apiServerPort", "restartGracePeriod", "drainPeriod",
					       "bgpPeers", "healthCheck", NULL});
	parse_list(required(f, "vips"), parse_vip);
	parse_list(required(f, "members"), parse_member);
	parse_list(optional(f, "bgpPeers"), parse_bgp_peer);
	cfg->key_file = get_path(required(f, "keyFile"));
	parse_health_check(optional(f, "healthCheck"));
	cfg->interface = get_string(optional(f, "interface"), "");
	cfg->port = (uint16_t)get_number(optional(f, "port"), STATIC_PORT_DEFAULT, UINT16_MAX);
	cfg->api_port = (uint16_t)get_number(optional(f, "apiServerPort"), 6443, UINT16_MAX);
	cfg->restart_grace =
		get_seconds(optional(f, "restartGracePeriod"), "30s", 2, 60) * USEC_PER_SEC;
	cfg->drain = get_seconds(optional(f, "drainPeriod"), "1s", 1, 15) * USEC_PER_SEC;
	if (strlen(cfg->interface) >= IF_NAMESIZE || strpbrk(cfg->interface, "/: \t\n"))
		reject(optional(f, "interface"), "\"%s\" is not an interface name", cfg->interface);
	if (cfg->port < PORT_UNPRIVILEGED_MIN)
		reject(optional(f, "port"), "must be at least %d", PORT_UNPRIVILEGED_MIN);
	if (cfg->port == cfg->api_port)
		reject(optional(f, "port"), "must differ from apiServerPort");
}

struct static_config *static_config_parse(const char *text, size_t len, struct err *err)
{
	struct json_object *root;

	if (!yaml_parse_text(text, len, &root, err))
		return NULL;
	struct arena *arena = arena_new();
	struct parser p = {text, len, arena_alloc(arena, sizeof(*p.cfg)), err, false};

	p.cfg->arena = arena;
	parse_document((struct field){&p, root, "", ""});
	json_object_put(root);
	return p.failed ? static_config_free(p.cfg) : p.cfg;
}

struct static_config *static_config_free(struct static_config *cfg)
{
	if (cfg)
		arena_free(cfg->arena);
	return NULL;
}

const struct static_member *static_config_member(const struct static_config *cfg, const char *name)
{
	for (size_t i = 0; i < cfg->n_members; i++)
		if (strcmp(cfg->members[i].name, name) == 0)
			return &cfg->members[i];
	return NULL;
}

bool static_keys_parse(const char *text, size_t len, struct static_keys *out, struct err *err)
{
	_cleanup_free_ char *copy = xstrndup(text, len);
	_cleanup_free_ uint8_t *key = xmalloc(BASE64_DECODED_SIZE(len));
	char *rest = copy;

	*out = (struct static_keys){0};
	for (size_t line = 1, n; rest; line++) {
		if (!base64_decode(strsep(&rest, "\n"), " \t\r", key, &n) ||
		    (n && n != STATIC_KEY_LEN))
			return err_set(err,
				       "line %zu: a key must be base64 that decodes to %d bytes",
				       line, STATIC_KEY_LEN);
		if (n && out->n == STATIC_KEYS_MAX)
			return err_set(err, "line %zu: more than %d keys", line, STATIC_KEYS_MAX);
		if (n)
			memcpy(out->keys[out->n++], key, n);
	}
	return out->n > 0 || err_set(err, "contains no key");
}
