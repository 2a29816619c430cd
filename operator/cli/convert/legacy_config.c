/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tables map each legacy key to its type and its new field. Scalars are read as literal strings, so
 * that a password such as 0123 is preserved. Unknown keys are rejected, as in MetalLB.
 *
 * Pools and BFD profiles whose names are not valid resource names are renamed, with a note. Peers
 * had no names and become peer-1, peer-2, and so on. A peer's password becomes a Secret.
 */
#include "operator/cli/convert/legacy_config.h"

#include <string.h>

#include "metallb/config.h"
#include "metallb/json.h"
#include "metallb/name.h"
#include "metallb/passwords.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/convert/legacy_reader.h"

struct legacy_conversion {
	struct legacy_reader
		reader; /* must be first: callbacks cast it to struct legacy_conversion */
	const char *ns;
	json_object *items, *notes;
	struct table pools;      /* old name -> new name (owned) */
	struct table bfds;       /* old name -> new name (owned) */
	struct table used_names; /* set of "Kind/name" in use */
	json_object *alias;      /* bgp-communities (borrowed), or NULL */
	json_object *layer2;     /* names of the pools of protocol layer2 */
	size_t n_peers;
};

static void note(struct legacy_conversion *c, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

static void note(struct legacy_conversion *c, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *s = xvasprintf(fmt, ap);

	va_end(ap);
	json_append(c->notes, "%s", s);
}

/* ---- names and objects ---- */

/* Converts a name to a DNS subdomain name (RFC 1123). The result may be empty. */
static char *sanitize_name(const char *old)
{
	char *s = xstrndup(old, SUBDOMAIN_MAX);
	size_t n = 0;

	for (char *p = s; *p; p++) {
		char ch = *p >= 'A' && *p <= 'Z' ? (char)(*p + 'a' - 'A') : *p;
		bool good = (ch >= 'a' && ch <= 'z') || (ch >= '0' && ch <= '9');
		bool inner = n > 0 && s[n - 1] != '-' && s[n - 1] != '.';

		if (good || inner)
			s[n++] = good || ch == '.' ? ch : '-';
	}
	while (n > 0 && (s[n - 1] == '-' || s[n - 1] == '.'))
		n--;
	s[n] = '\0';
	return s;
}

/*
 * Reserves and returns a name that is unique for `kind`: `wanted`, with a numeric suffix if needed.
 * The caller frees the name.
 */
static char *new_name(struct legacy_conversion *c, const char *kind, const char *wanted)
{
	for (unsigned i = 1;; i++) {
		char *name =
			i == 1 ? xstrdup(wanted) : name_format(SUBDOMAIN_MAX, "%s-%u", wanted, i);
		_cleanup_free_ char *key = xasprintf("%s/%s", kind, name);

		if (!table_set(&c->used_names, key, c))
			return name;
		free(name);
	}
}

/*
 * Returns the resource name for a legacy entry and records it in `names`. Returns NULL if the old
 * name is missing or a duplicate.
 */
static const char *assign_name(struct legacy_conversion *c, const char *kind, struct table *names,
			       json_object *in)
{
	const char *old = kube_json_str(in, "name");

	if (!*old) {
		legacy_fail(&c->reader, "has no name");
		return NULL;
	}
	size_t before = legacy_enter_key(&c->reader, "name");

	if (table_find(names, old)) {
		legacy_fail(&c->reader, "\"%.100s\" is defined twice", old);
		return NULL;
	}
	_cleanup_free_ char *clean =
		label_check_subdomain(old, strlen(old)) ? xstrdup(old) : sanitize_name(old);
	char *name = new_name(c, kind, *clean ? clean : "unnamed");

	table_set(names, old, name);
	if (strcmp(name, old) != 0)
		note(c, "%s \"%s\" was renamed to \"%s\"%s", kind, old, name,
		     strcmp(kind, "IPAddressPool") == 0
			     ? ": Services that request it by annotation need the new name"
			     : "");
	legacy_leave(&c->reader, before);
	return name;
}

/* Appends a new object without a spec to c->items and returns it. */
static json_object *add_object(struct legacy_conversion *c, const char *api, const char *kind,
			       const char *name)
{
	return json_append(c->items,
			   "{'apiVersion':%s, 'kind':%s, 'metadata':{'name':%s, 'namespace':%s}}",
			   api, kind, name, c->ns);
}

static json_object *add_spec(struct legacy_conversion *c, const char *api, const char *kind,
			     const char *name)
{
	return json_child(add_object(c, api, kind, name), "spec", "{}");
}

#define V1 "metallb.io/v1beta1"
#define V2 "metallb.io/v1beta2"

/* ---- bfd-profiles, bgp-communities ---- */

static bool convert_bfd(struct legacy_reader *reader, json_object *in, void *user)
{
	struct legacy_conversion *c = (struct legacy_conversion *)reader;
	static const struct legacy_field fields[] = {
		{"name", LEGACY_CUSTOM, NULL, 0},
		{"receive-interval", LEGACY_NUMBER, "receiveInterval", UINT32_MAX},
		{"transmit-interval", LEGACY_NUMBER, "transmitInterval", UINT32_MAX},
		{"detect-multiplier", LEGACY_NUMBER, "detectMultiplier", UINT32_MAX},
		{"echo-interval", LEGACY_NUMBER, "echoInterval", UINT32_MAX},
		{"echo-mode", LEGACY_BOOL, "echoMode", 0},
		{"passive-mode", LEGACY_BOOL, "passiveMode", 0},
		{"minimum-ttl", LEGACY_NUMBER, "minimumTtl", UINT32_MAX},
		{0},
	};

	(void)user;
	if (!json_object_is_type(in, json_type_object))
		return legacy_fail(&c->reader, "must be a map");
	const char *name = assign_name(c, "BFDProfile", &c->bfds, in);

	return name &&
	       legacy_read_fields(&c->reader, fields, in, add_spec(c, V1, "BFDProfile", name));
}

static bool convert_communities(struct legacy_conversion *c, json_object *root)
{
	size_t outer = legacy_enter_key(&c->reader, "bgp-communities");
	struct community_value v;

	c->alias = kube_json_get(root, "bgp-communities");
	if (c->alias && !json_object_is_type(c->alias, json_type_object))
		return legacy_fail(&c->reader, "must be a map");
	if (c->alias && json_object_object_length(c->alias) > 0) {
		json_object *list = json_child(add_spec(c, V1, "Community", "communities"),
					       "communities", "[]");

		json_object_object_foreach(c->alias, name, value)
		{
			size_t before = legacy_enter_key(&c->reader, name);

			if (!legacy_require_string(&c->reader, value))
				return false;
			if (!config_parse_community(json_object_get_string(value), &v))
				return legacy_fail(&c->reader,
						   "\"%.100s\" is not a community (a:b)",
						   json_object_get_string(value));
			json_append(list, "{'name':%s, 'value':%p}", name, json_object_get(value));
			legacy_leave(&c->reader, before);
		}
	}
	legacy_leave(&c->reader, outer);
	return true;
}

/* ---- address-pools ---- */

/* Checks that each item is a defined alias or a literal community. */
static bool check_communities(struct legacy_conversion *c, json_object *list)
{
	size_t outer = legacy_enter_key(&c->reader, "communities");
	struct community_value v;

	for (size_t i = 0; list && i < json_count(list); i++) {
		const char *s = json_object_get_string(json_item(list, i));
		size_t before = legacy_enter_item(&c->reader, i);

		if (!(c->alias && kube_json_get(c->alias, s)) && !config_parse_community(s, &v))
			return legacy_fail(
				&c->reader,
				"\"%.100s\" is neither in bgp-communities nor a community", s);
		legacy_leave(&c->reader, before);
	}
	legacy_leave(&c->reader, outer);
	return true;
}

/* Adds a BGPAdvertisement for the pool and returns its spec. */
static json_object *add_bgpadv(struct legacy_conversion *c, const char *pool)
{
	_cleanup_free_ char *name = new_name(c, "BGPAdvertisement", pool);
	json_object *spec = add_spec(c, V1, "BGPAdvertisement", name);

	json_set(spec, "{'ipAddressPools':[%s]}", pool);
	return spec;
}

static bool convert_bgpadv(struct legacy_reader *reader, json_object *in, void *user)
{
	struct legacy_conversion *c = (struct legacy_conversion *)reader;
	static const struct legacy_field fields[] = {
		{"aggregation-length", LEGACY_NUMBER, "aggregationLength", 32},
		{"aggregation-length-v6", LEGACY_NUMBER, "aggregationLengthV6", 128},
		{"localpref", LEGACY_NUMBER, "localPref", UINT32_MAX},
		{"communities", LEGACY_STRINGS, "communities", 0},
		{0},
	};
	json_object *spec = add_bgpadv(c, user);

	return legacy_read_fields(&c->reader, fields, in, spec) &&
	       check_communities(c, kube_json_get(spec, "communities"));
}

static bool convert_protocol(struct legacy_conversion *c, json_object *in, char *pool)
{
	const char *protocol = kube_json_str(in, "protocol");
	json_object *adverts = kube_json_get(in, "bgp-advertisements");

	if (!*protocol)
		return legacy_fail(&c->reader, "has no protocol");
	if (strcmp(protocol, "bgp") == 0) {
		if (!legacy_each(&c->reader, in, "bgp-advertisements", convert_bgpadv, pool))
			return false;
		/* By default, MetalLB advertised a host route for each IP. */
		if (!adverts || json_count(adverts) == 0)
			add_bgpadv(c, pool);
		return true;
	}
	if (strcmp(protocol, "layer2") != 0) {
		legacy_enter_key(&c->reader, "protocol");
		return legacy_fail(&c->reader, "\"%.100s\" is neither layer2 nor bgp", protocol);
	}
	if (adverts &&
	    (!json_object_is_type(adverts, json_type_array) || json_count(adverts) > 0)) {
		legacy_enter_key(&c->reader, "bgp-advertisements");
		return legacy_fail(&c->reader, "not allowed in a layer2 pool");
	}
	json_append(c->layer2, "%s", pool);
	return true;
}

static const struct legacy_field pool_fields[] = {
	{"name", LEGACY_CUSTOM, NULL, 0},
	{"protocol", LEGACY_CUSTOM, NULL, 0},
	{"bgp-advertisements", LEGACY_CUSTOM, NULL, 0},
	{"addresses", LEGACY_IPS, "addresses", 0},
	{"auto-assign", LEGACY_BOOL, "autoAssign", 0},
	{"avoid-buggy-ips", LEGACY_BOOL, "avoidBuggyIPs", 0},
	{0},
};

static bool convert_pool(struct legacy_reader *reader, json_object *in, void *user)
{
	struct legacy_conversion *c = (struct legacy_conversion *)reader;

	(void)user;
	if (!json_object_is_type(in, json_type_object))
		return legacy_fail(&c->reader, "must be a map");
	const char *name = assign_name(c, "IPAddressPool", &c->pools, in);

	if (!name)
		return false;
	json_object *spec = add_spec(c, V1, "IPAddressPool", name);

	if (!legacy_read_fields(&c->reader, pool_fields, in, spec))
		return false;
	return kube_json_get(spec, "addresses") || legacy_fail(&c->reader, "has no addresses");
}

/* Creates a pool's advertisements. Runs after all pools have been converted. */
static bool convert_advertisements(struct legacy_reader *reader, json_object *in, void *user)
{
	struct legacy_conversion *c = (struct legacy_conversion *)reader;

	(void)user;
	return convert_protocol(c, in, table_find(&c->pools, kube_json_str(in, "name")));
}

/* ---- peers ---- */

static bool convert_requirement(struct legacy_reader *reader, json_object *in, void *user)
{
	struct legacy_conversion *c = (struct legacy_conversion *)reader;
	static const struct legacy_field fields[] = {
		{"key", LEGACY_STRING, "key", 0},
		{"operator", LEGACY_STRING, "operator", 0},
		{"values", LEGACY_STRINGS, "values", 0},
		{0},
	};
	json_object *one = json_append(user, "{}");

	if (!legacy_read_fields(&c->reader, fields, in, one))
		return false;
	if (!kube_json_get(one, "key") || !kube_json_get(one, "operator"))
		return legacy_fail(&c->reader, "needs a key and an operator");
	return true;
}

static bool convert_labels(struct legacy_conversion *c, json_object *in, json_object *out)
{
	size_t outer = legacy_enter_key(&c->reader, "match-labels");
	json_object *labels = kube_json_get(in, "match-labels");

	if (labels && !json_object_is_type(labels, json_type_object))
		return legacy_fail(&c->reader, "must be a map");
	if (labels) {
		json_object *copy = json_child(out, "matchLabels", "{}");

		json_object_object_foreach(labels, key, v)
		{
			size_t before = legacy_enter_key(&c->reader, key);

			if (v && !legacy_require_string(&c->reader, v))
				return false;
			json_set(copy, "{%s:%p}", key, v ? json_object_get(v) : json_new("''"));
			legacy_leave(&c->reader, before);
		}
	}
	legacy_leave(&c->reader, outer);
	return true;
}

static bool convert_selector(struct legacy_reader *reader, json_object *in, void *user)
{
	struct legacy_conversion *c = (struct legacy_conversion *)reader;
	static const struct legacy_field fields[] = {
		{"match-labels", LEGACY_CUSTOM, NULL, 0},
		{"match-expressions", LEGACY_CUSTOM, NULL, 0},
		{0},
	};
	json_object *one = json_append(user, "{}");

	if (!legacy_read_fields(&c->reader, fields, in, one) || !convert_labels(c, in, one))
		return false;
	if (!kube_json_get(in, "match-expressions"))
		return true;
	json_object *reqs = json_child(one, "matchExpressions", "[]");

	if (!legacy_each(&c->reader, in, "match-expressions", convert_requirement, reqs))
		return false;
	legacy_drop_duplicates(reqs);
	return true;
}

static void add_password(struct legacy_conversion *c, const char *peer, json_object *spec)
{
	_cleanup_free_ char *wanted = xasprintf("%s-password", peer);
	_cleanup_free_ char *name = new_name(c, "Secret", wanted);

	json_set(add_object(c, "v1", "Secret", name),
		 "{'type':%s, 'stringData':{'username':'', 'password':%p}}", PASSWORDS_TYPE,
		 json_object_get(kube_json_get(spec, "password")));
	json_set(spec, "{'passwordSecret':{'name':%s}}", name);
	json_object_object_del(spec, "password");
}

/* Checks a peer's required fields and resolves its BFD profile reference. */
static bool check_peer(struct legacy_conversion *c, json_object *spec)
{
	static const char *const needed[][2] = {
		{"myASN", "my-asn"}, {"peerASN", "peer-asn"}, {"peerAddress", "peer-address"}};
	const char *bfd = kube_json_str(spec, "bfdProfile");

	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (!kube_json_get(spec, needed[i][0]))
			return legacy_fail(&c->reader, "has no %s", needed[i][1]);
	if (!*bfd) {
		json_object_object_del(spec, "bfdProfile");
		return true;
	}
	const char *name = table_find(&c->bfds, bfd);

	if (!name) {
		legacy_enter_key(&c->reader, "bfd-profile");
		return legacy_fail(&c->reader, "\"%.100s\" is not in bfd-profiles", bfd);
	}
	json_set(spec, "{'bfdProfile':%s}", name);
	return true;
}

static const struct legacy_field peer_fields[] = {
	{"my-asn", LEGACY_NUMBER, "myASN", UINT32_MAX},
	{"peer-asn", LEGACY_NUMBER, "peerASN", UINT32_MAX},
	{"peer-address", LEGACY_IP, "peerAddress", 0},
	{"source-address", LEGACY_IP, "sourceAddress", 0},
	{"peer-port", LEGACY_NUMBER, "peerPort", 16384},
	{"hold-time", LEGACY_DURATION, "holdTime", 0},
	{"keepalive-time", LEGACY_DURATION, "keepaliveTime", 0},
	{"router-id", LEGACY_IP, "routerID", 0},
	{"node-selectors", LEGACY_CUSTOM, NULL, 0},
	{"password", LEGACY_STRING, "password", 0},
	{"bfd-profile", LEGACY_STRING, "bfdProfile", 0},
	{"ebgp-multihop", LEGACY_BOOL, "ebgpMultiHop", 0},
	{0},
};

static bool convert_peer(struct legacy_reader *reader, json_object *in, void *user)
{
	struct legacy_conversion *c = (struct legacy_conversion *)reader;
	_cleanup_(json_putp) json_object *spec = json_new("{}");
	_cleanup_free_ char *name = xasprintf("peer-%zu", ++c->n_peers);

	(void)user;
	if (!legacy_read_fields(&c->reader, peer_fields, in, spec) || !check_peer(c, spec))
		return false;
	if (kube_json_get(in, "node-selectors")) {
		json_object *selectors = json_child(spec, "nodeSelectors", "[]");

		if (!legacy_each(&c->reader, in, "node-selectors", convert_selector, selectors))
			return false;
		legacy_drop_duplicates(selectors);
	}
	if (json_object_get_int(kube_json_get(spec, "peerPort")) == 0)
		json_object_object_del(spec, "peerPort");
	if (*kube_json_str(spec, "password"))
		add_password(c, name, spec);
	else
		json_object_object_del(spec, "password");
	json_set(add_object(c, V2, "BGPPeer", name), "{'spec':%p}", json_object_get(spec));
	return true;
}

/* ---- top-level keys of the configuration ---- */

static bool convert_root(struct legacy_conversion *c, json_object *root)
{
	static const struct legacy_field fields[] = {
		{"peers", LEGACY_CUSTOM, NULL, 0},
		{"address-pools", LEGACY_CUSTOM, NULL, 0},
		{"bgp-communities", LEGACY_CUSTOM, NULL, 0},
		{"bfd-profiles", LEGACY_CUSTOM, NULL, 0},
		{0},
	};

	if (!root)
		return true; /* an empty configuration is valid */
	if (!legacy_read_fields(&c->reader, fields, root, NULL) ||
	    !legacy_each(&c->reader, root, "address-pools", convert_pool, NULL) ||
	    !legacy_each(&c->reader, root, "bfd-profiles", convert_bfd, NULL) ||
	    !convert_communities(c, root) ||
	    !legacy_each(&c->reader, root, "peers", convert_peer, NULL) ||
	    !legacy_each(&c->reader, root, "address-pools", convert_advertisements, NULL))
		return false;
	if (json_count(c->layer2) > 0)
		json_set(add_spec(c, V1, "L2Advertisement", "layer2"), "{'ipAddressPools':%p}",
			 json_object_get(c->layer2));
	return true;
}

static void free_names(struct table *names)
{
	table_for_each (names, e)
		free(e->value);
	table_fini(names);
}

bool legacy_config_convert(const char *text, size_t len, const char *ns, json_object *items,
			   json_object *notes, struct err *err)
{
	struct legacy_conversion c = {.reader = {.text = text, .len = len, .err = err},
				      .ns = ns,
				      .items = items,
				      .notes = notes};
	json_object *root = NULL;

	if (len > LEGACY_CONFIG_MAX)
		return err_set(err, "larger than %zu bytes", LEGACY_CONFIG_MAX);
	if (!yaml_parse_text(text, len, &root, err))
		return false;
	c.layer2 = json_new("[]");
	bool ok = convert_root(&c, root);

	json_object_put(c.layer2);
	json_object_put(root);
	free_names(&c.pools);
	free_names(&c.bfds);
	table_fini(&c.used_names);
	buf_fini(&c.reader.path);
	return ok;
}
