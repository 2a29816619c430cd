/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats the status for an 80-column terminal: problems, a summary of components, then Services.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/escape.h"
#include "operator/cli/output/words.h"
#include "operator/cli/status/status.h"

#define SERVICES_MAX 20 /* with more Services, only totals are shown unless --all is set */
#define POOLS_MAX    5
#define DECLINED_MAX 2
#define PEERS_MAX    3
#define MAX_NAMES    5
#define PROBLEMS_MAX 20
#define MOVE_MAX_AGE (3600 * USEC_PER_SEC)

/* A wrapped line is indented deeper than "Fix:", so that quoted text cannot pose as a remedy. */
#define LABEL_COLUMN 5
#define WRAP_COLUMN  10

static size_t number(json_object *o, const char *key)
{
	return (size_t)json_object_get_int64(kube_json_get(o, key));
}

/* Returns the number of Services or sessions in `list` that have this state. */
static size_t count(json_object *list, const char *state)
{
	size_t n = 0;

	json_for_each (list, item)
		if (json_is(item, "state", state))
			n++;
	return n;
}

static void add_age(const char *since, usec_t now, struct buf *out)
{
	static const struct {
		usec_t seconds, below;
		char unit;
	} units[] = {{1, 120, 's'}, {60, 7200, 'm'}, {3600, 172800, 'h'}, {86400, USEC_NEVER, 'd'}};
	usec_t at, age;

	if (now == 0 || !clock_parse_rfc3339(since, &at))
		return;
	age = now > at ? (now - at) / USEC_PER_SEC : 0;
	for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
		if (age >= units[i].below)
			continue;
		buf_printf(out, "%lld%c", (long long)(age / units[i].seconds), units[i].unit);
		return;
	}
}

static void add_comma(struct buf *out)
{
	buf_add_str(out, out->len > 0 ? ", " : "");
}

/* ---- findings ---- */

static const struct {
	const char *severity, *tag, *color;
} tags[] = {
	{"bad", "BAD", "\033[31m"}, {"warning", "WARN", "\033[33m"},
	{"waiting", "WAIT", ""},    {"unknown", "?", "\033[33m"},
	{"note", "note", ""},       {"ok", "ok", "\033[32m"},
};

/* Appends the remedy. A command is never wrapped, so that it can be copied. */
static void add_fix(json_object *finding, struct buf *out)
{
	const char *fix = kube_json_str(finding, "fix"),
		   *command = kube_json_str(finding, "command");
	bool has_text = strcmp(fix, command) != 0;

	if (has_text) {
		buf_printf(out, "%*sFix: ", LABEL_COLUMN, "");
		words_wrap(fix, WRAP_COLUMN, out);
	}
	if (*command)
		buf_printf(out, "%*s%s: %s\n", LABEL_COLUMN, "", has_text ? "Run" : "Fix", command);
}

void status_format_tag(json_object *finding, bool colored, struct buf *out)
{
	for (size_t i = 0; i < ARRAY_SIZE(tags); i++)
		if (json_is(finding, "severity", tags[i].severity))
			buf_printf(out, "%s%-4s%s ", colored ? tags[i].color : "", tags[i].tag,
				   colored ? "\033[0m" : "");
}

static void add_finding(json_object *finding, const struct status_style *style, struct buf *out)
{
	_cleanup_(json_putp) json_object *f = escape_values(finding);
	_cleanup_(buf_fini) struct buf line = {0}, age = {0};

	if (strncmp(kube_json_str(f, "message"), "not checked", 11) == 0)
		buf_printf(&line, "%s: ", kube_json_str(f, "check"));
	buf_add_str(&line, kube_json_str(f, "message"));
	add_age(kube_json_str(f, "since"), style->now, &age);
	if (age.len > 0)
		buf_printf(&line, " (detected %s ago)", buf_str(&age));
	status_format_tag(f, style->colored, out);
	words_wrap_hanging(buf_str(&line), LABEL_COLUMN, WRAP_COLUMN, out);
	add_fix(f, out);
}

bool status_format_findings(json_object *findings, const char *severities,
			    const struct status_style *style, struct buf *out)
{
	size_t n = 0;

	for (size_t i = 0; i < ARRAY_SIZE(tags); i++)
		json_for_each (words_contain(severities, tags[i].severity) ? findings : NULL, f)
			if (json_is(f, "severity", tags[i].severity) &&
			    (n++ < PROBLEMS_MAX || style->all))
				add_finding(f, style, out);
	if (n > PROBLEMS_MAX && !style->all)
		buf_printf(out, "     and %zu more problems (--all)\n", n - PROBLEMS_MAX);
	return n > 0;
}

/* ---- component summary ---- */

static size_t free_ips(json_object *pool)
{
	size_t v4 = number(pool, "freeIPv4"), v6 = number(pool, "freeIPv6");

	return MAX(v4, v6);
}

static int pool_cmp(const void *a, const void *b)
{
	size_t x = free_ips(*(json_object *const *)a), y = free_ips(*(json_object *const *)b);

	return x < y ? -1 : x > y;
}

static void add_free(size_t n, const char *family, struct buf *out)
{
	if (n >= 1000000)
		buf_printf(out, "over a million %s", family);
	else
		buf_printf(out, "%zu %s", n, family);
}

static void add_declined(json_object *ips, const struct status_style *style, struct buf *out)
{
	size_t n = json_length(ips), n_shown = style->all ? n : MIN(n, DECLINED_MAX);

	for (size_t i = 0; i < n_shown; i++)
		buf_printf(out, "%s%s", i ? ", " : "          skips ",
			   json_object_get_string(json_item(ips, i)));
	if (n_shown < n)
		buf_printf(out, " and %zu more", n - n_shown);
	if (n > 0)
		buf_add_str(out, ": in use by another host\n");
}

/* Lists the pools with the fewest free IPs first. */
static void add_pools(json_object *list, const struct status_style *style, struct buf *out)
{
	size_t n = json_count(list), n_shown = style->all || n <= POOLS_MAX ? n : POOLS_MAX;

	json_object_array_sort(list, pool_cmp);
	for (size_t i = 0; i < n_shown; i++) {
		json_object *pool = json_item(list, i);

		buf_printf(out, "pool      %s: ", kube_json_str(pool, "name"));
		add_free(number(pool, "freeIPv4"), "IPv4", out);
		buf_add_str(out, " and ");
		add_free(number(pool, "freeIPv6"), "IPv6", out);
		buf_add_str(out, " addresses free\n");
		add_declined(kube_json_get(pool, "declined"), style, out);
	}
	if (n_shown < n)
		buf_printf(out, "          and %zu pools with more free addresses (--all)\n",
			   n - n_shown);
}

/*
 * Appends how many BGP sessions are up. Sessions that are down are listed separately, as problems.
 */
static void add_sessions(json_object *list, struct buf *out)
{
	size_t n = json_count(list), up = count(list, BGP_SESSION_ESTABLISHED);
	size_t unchecked = count(list, SESSION_NOT_CHECKED);

	if (n == 0)
		return;
	if (unchecked == n)
		buf_printf(out, "BGP       %zu sessions not checked\n", n);
	else if (unchecked > 0)
		buf_printf(out, "BGP       %zu of %zu sessions up, %zu not checked\n", up, n,
			   unchecked);
	else
		buf_printf(out, "BGP       %zu of %zu sessions up\n", up, n);
}

static const char *node_state(json_object *node)
{
	return json_str_at(node, "health", "state");
}

static const char *node_checks(json_object *node)
{
	const char *checks = json_str_at(node, "health", "checks");

	if (strcmp(checks, "off") == 0)
		return "the optional node checks are off";
	return strcmp(checks, "unavailable") == 0 ? "not checked" : checks;
}

static const char *node_checks_problem(json_object *node)
{
	return strcmp(node_checks(node), "passing") == 0
		       ? ""
		       : json_str_at(node, "health", "checksMessage");
}

/* Returns the checks that the peers of a passing node cannot make. */
static const char *node_checks_skipped(json_object *node)
{
	return strcmp(node_checks(node), "passing") == 0
		       ? json_str_at(node, "health", "checksMessage")
		       : "";
}

/*
 * Appends a line such as "nodes     2 Up, 1 Down", with `prefix` before each label. If `prefix` is
 * NULL, the counts read "passing on 2 nodes". Items with an empty label are not counted. Without a
 * title, the line explains the previous one.
 */
static void add_counts(const char *title, const char *prefix, json_object *list,
		       const char *(*label)(json_object *), struct buf *out)
{
	_cleanup_(table_fini) struct table seen = {0};
	_cleanup_(buf_fini) struct buf line = {0};

	for (size_t i = 0; i < json_count(list); i++) {
		const char *name = label(json_item(list, i));
		size_t n = 0;

		if (!*name || table_set(&seen, name, &seen))
			continue;
		for (size_t k = i; k < json_count(list); k++)
			if (strcmp(label(json_item(list, k)), name) == 0)
				n++;
		add_comma(&line);
		if (prefix)
			buf_printf(&line, "%zu %s%s", n, prefix, name);
		else
			buf_printf(&line, "%s on %zu node%s", name, n, n == 1 ? "" : "s");
	}
	if (line.len == 0)
		return;
	buf_printf(out, "%-10s", title);
	words_wrap(buf_str(&line), 10, out);
}

static void add_components(json_object *status, const struct status_style *style, struct buf *out)
{
	json_object *speakers = kube_json_get(status, "speakers"),
		    *nodes = kube_json_get(status, "nodes");
	const char *leader = kube_json_str(status, "leader");

	if (speakers)
		buf_printf(out, "speakers  %zu of %zu Ready\n", number(speakers, "ready"),
			   number(speakers, "total"));
	else if (json_flag(status, "allocationOnly"))
		buf_add_str(out, "speakers  disabled; another program must announce the VIPs\n");
	else
		buf_add_str(out, "speakers  unknown\n");
	add_counts("nodes", "", nodes, node_state, out);
	add_counts("checks", NULL, nodes, node_checks, out);
	add_counts("", "not passing: ", nodes, node_checks_problem, out);
	add_counts("", "only in part; not checked: ", nodes, node_checks_skipped, out);
	if (!*leader)
		leader = kube_json_get(status, "leader") ? "none" : "unknown";
	if (kube_json_get(status, "replacedSpeakers"))
		buf_printf(
			out,
			"MetalLB   assigns the IPs; its speaker pods with metallb-c's image: %zu\n",
			number(status, "replacedSpeakers"));
	else
		buf_printf(out, "leader    %s\n", leader);
	if (*kube_json_str(status, "version"))
		buf_printf(out, "version   %s\n", kube_json_str(status, "version"));
	add_sessions(kube_json_get(status, "sessions"), out);
	add_pools(kube_json_get(status, "pools"), style, out);
}

/* ---- Services ---- */

static bool is_older(json_object *announcement, json_object *other)
{
	return strcmp(kube_json_str(announcement, "since"), kube_json_str(other, "since")) < 0;
}

/* Appends the names in `peers`, a set, or only their number if there are many. */
static void describe_peers(const struct table *peers, struct buf *out)
{
	const char *names[PEERS_MAX];
	size_t n = 0;

	if (table_count(peers) > PEERS_MAX) {
		buf_printf(out, "%zu BGP peers", table_count(peers));
		return;
	}
	table_for_each (peers, e)
		names[n++] = e->key;
	qsort(names, n, sizeof(*names), strs_item_cmp);
	buf_add_str(out, n == 1 ? "BGP peer " : "BGP peers ");
	words_add(out, names, n);
}

/* Appends a summary such as "3 nodes to BGP peer tor". Returns the oldest announcement, or NULL. */
static json_object *describe_bgp(json_object *list, struct buf *out)
{
	const char *node = "";
	_cleanup_(table_fini) struct table to = {0};
	json_object *oldest = NULL;
	size_t n = 0;

	json_for_each (list, o) {
		json_object *peers = kube_json_get(o, "peers");

		if (json_count(peers) == 0)
			continue;
		n++;
		node = kube_json_str(o, "node");
		json_for_each (peers, peer)
			table_set(&to, json_object_get_string(peer), peer);
		if (!oldest || is_older(o, oldest))
			oldest = o;
	}
	if (n == 0)
		return NULL;
	add_comma(out);
	if (n == 1)
		buf_printf(out, "%s to ", node);
	else
		buf_printf(out, "%zu nodes to ", n);
	describe_peers(&to, out);
	return oldest;
}

/* Appends the layer 2 owners. Returns the newest announcement, or NULL. */
static json_object *describe_layer2(json_object *list, struct buf *out)
{
	json_object *newest = NULL;

	json_for_each (list, o) {
		if (!kube_json_get(o, "interfaces"))
			continue;
		add_comma(out);
		buf_add_str(out, kube_json_str(o, "node"));
		if (!newest || is_older(newest, o))
			newest = o;
	}
	return newest;
}

static void describe_announcers(json_object *service, usec_t now, struct buf *by, struct buf *age)
{
	json_object *list = kube_json_get(service, "announcedBy");
	json_object *layer2 = describe_layer2(list, by), *bgp = describe_bgp(list, by);
	json_object *shown = layer2 ? layer2 : bgp;

	if (json_flag(service, "hasProblem"))
		buf_add_str(by, " (problem)");
	if (now && json_flag(shown, "sinceOrEarlier"))
		buf_add_str(age, "at least ");
	add_age(kube_json_str(shown, "since"), now, age);
}

/* Appends the previous owner and the reason if the Service moved within the last hour. */
static void describe_move(json_object *service, usec_t now, struct buf *out)
{
	json_for_each (kube_json_get(service, "announcedBy"), by) {
		usec_t at;

		if (clock_parse_rfc3339(kube_json_str(by, "movedAt"), &at) &&
		    now - at < MOVE_MAX_AGE)
			buf_printf(out, "%sfrom %s: %s", out->len ? "; " : "",
				   kube_json_str(by, "from"), kube_json_str(by, "why"));
	}
}

struct row {
	struct buf cells[4];
	struct buf move; /* the VIP's previous owner and why it moved; printed below the row */
};

struct widths {
	size_t start[4];
};

static void make_row(json_object *service, usec_t now, struct row *r)
{
	json_object *addresses = kube_json_get(service, "addresses");
	const char *state = kube_json_str(service, "state");

	buf_printf(&r->cells[0], "%s/%s", kube_json_str(service, "namespace"),
		   kube_json_str(service, "name"));
	for (size_t i = 0; i < json_count(addresses); i++)
		buf_printf(&r->cells[1], "%s%s", i ? "," : "",
			   json_object_get_string(json_item(addresses, i)));
	describe_move(service, now, &r->move);
	if (strcmp(state, "announced") == 0)
		describe_announcers(service, now, &r->cells[2], &r->cells[3]);
	else if (strcmp(state, "allocated") == 0)
		buf_add_str(&r->cells[2], "another program");
	else if (strcmp(state, "unannounced") == 0)
		buf_add_str(&r->cells[2], "NOT ANNOUNCED");
	else
		buf_add_str(&r->cells[2], strcmp(state, "pending") == 0 ? "PENDING" : "unknown");
}

static void row_fini(struct row *r)
{
	for (size_t i = 0; i < ARRAY_SIZE(r->cells); i++)
		buf_fini(&r->cells[i]);
	buf_fini(&r->move);
}

/*
 * Appends a table row. If a cell overflows its column, the row continues on a new line to keep the
 * columns aligned.
 */
static void add_row(const struct row *r, const struct widths *w, struct buf *out)
{
	size_t column = 0;

	for (size_t i = 0; i < ARRAY_SIZE(r->cells); i++) {
		if (r->cells[i].len == 0)
			continue;
		if (i > 0 && column + 2 > w->start[i]) {
			buf_add_char(out, '\n');
			column = 0;
		}
		buf_printf(out, "%*s%s", (int)(w->start[i] - column), "", buf_str(&r->cells[i]));
		column = w->start[i] + r->cells[i].len;
	}
	buf_add_char(out, '\n');
	if (r->move.len > 0) {
		buf_printf(out, "%*s", (int)w->start[1], "");
		words_wrap(buf_str(&r->move), w->start[1], out);
	}
}

static struct widths measure(const struct row *rows, size_t n)
{
	/* Maximum widths of the first three columns, so that a row fits in 80 characters. */
	static const size_t max[] = {26, 15, 28};
	struct widths w = {{0}};

	for (size_t c = 0; c < ARRAY_SIZE(max); c++) {
		size_t width = 0;

		for (size_t i = 0; i < n; i++)
			if (rows[i].cells[c].len > width && rows[i].cells[c].len <= max[c])
				width = rows[i].cells[c].len;
		w.start[c + 1] = w.start[c] + width + 2;
	}
	return w;
}

/* Appends a table, unless it has only the header in rows[0]. Frees `rows`. */
static void add_rows(struct row *rows, size_t n, struct buf *out)
{
	struct widths w = measure(rows, n);

	buf_add_str(out, n > 1 ? "\n" : "");
	for (size_t i = 0; i < n; i++) {
		if (n > 1)
			add_row(&rows[i], &w, out);
		row_fini(&rows[i]);
	}
	free(rows);
}

static bool has_state(json_object *service, const char *state)
{
	return json_is(service, "state", state);
}

/*
 * Appends the table of Services, with unannounced Services first. Omits Services without a ready
 * pod, which add_without_pod() lists.
 */
static void add_table(json_object *services, usec_t now, struct buf *out)
{
	size_t n = 1, max = json_count(services) + 1;
	struct row *rows = xcalloc(max, sizeof(*rows));
	static const char *const titles[] = {"SERVICE", "ADDRESS", "ANNOUNCED BY", "SINCE"};

	for (size_t i = 0; i < ARRAY_SIZE(titles); i++)
		buf_add_str(&rows[0].cells[i], titles[i]);
	for (int announced = 0; announced < 2; announced++)
		for (size_t i = 0; i + 1 < max; i++) {
			json_object *service = json_item(services, i);
			bool served =
				has_state(service, "announced") || has_state(service, "allocated");

			if (!has_state(service, "noReadyPod") && served == announced)
				make_row(service, now, &rows[n++]);
		}
	add_rows(rows, n, out);
}

static void add_without_pod(json_object *services, const struct status_style *style,
			    struct buf *out)
{
	_cleanup_(buf_fini) struct buf line = {0};
	size_t total = count(services, "noReadyPod"), n = 0;

	if (total == 0)
		return;
	json_for_each (services, s) {
		if (has_state(s, "noReadyPod") && (n++ < MAX_NAMES || style->all))
			buf_printf(&line, "%s%s/%s", line.len ? ", " : "",
				   kube_json_str(s, "namespace"), kube_json_str(s, "name"));
	}
	if (total > MAX_NAMES && !style->all)
		buf_printf(&line, " and %zu more (--all)", total - MAX_NAMES);
	buf_add_str(out, "\nnot announced because no pod is ready:\n  ");
	words_wrap(buf_str(&line), 2, out);
}

static void add_service_counts(json_object *services, struct buf *out)
{
	buf_printf(out, "\n%zu Services: %zu announced, %zu not announced, %zu pending",
		   json_count(services), count(services, "announced"),
		   count(services, "unannounced"), count(services, "pending"));
	if (count(services, "unknown") > 0)
		buf_printf(out, ", %zu unknown", count(services, "unknown"));
	buf_add_str(out, " (--all)\n");
}

static void add_services(json_object *services, const struct status_style *style, struct buf *out)
{
	size_t n = json_count(services);

	if (n <= SERVICES_MAX || style->all)
		add_table(services, style->now, out);
	else if (count(services, "allocated") > 0)
		buf_printf(out, "\n%zu Services: %zu pending (--all)\n", n,
			   count(services, "pending"));
	else
		add_service_counts(services, out);
	add_without_pod(services, style, out);
}

static void add_session_table(json_object *list, usec_t now, struct buf *out)
{
	static const char *const titles[] = {"BGPPEER", "NODE", "SESSION", "SINCE"};
	static const char *const members[] = {"peer", "node", "state"};
	size_t n = json_count(list);
	struct row *rows = xcalloc(n + 1, sizeof(*rows));

	for (size_t i = 0; i < ARRAY_SIZE(titles); i++)
		buf_add_str(&rows[0].cells[i], titles[i]);
	for (size_t i = 0; i < n; i++) {
		json_object *session = json_item(list, i);

		for (size_t k = 0; k < ARRAY_SIZE(members); k++)
			buf_add_str(&rows[i + 1].cells[k], kube_json_str(session, members[k]));
		add_age(kube_json_str(session, "lastTransitionTime"), now, &rows[i + 1].cells[3]);
	}
	add_rows(rows, n + 1, out);
}

static void add_node_table(json_object *nodes, usec_t now, struct buf *out)
{
	static const char *const titles[] = {"NODE", "STATE", "CHECKS", "SINCE"};
	struct row *rows = xcalloc(json_count(nodes) + 1, sizeof(*rows));
	size_t n = 1;

	for (size_t i = 0; i < ARRAY_SIZE(titles); i++)
		buf_add_str(&rows[0].cells[i], titles[i]);
	json_for_each (nodes, node) {
		if (!*node_state(node))
			continue;
		buf_add_str(&rows[n].cells[0], kube_json_str(node, "name"));
		buf_add_str(&rows[n].cells[1], node_state(node));
		buf_printf(&rows[n].cells[2], "%s%s", node_checks(node),
			   *node_checks_skipped(node) ? " in part" : "");
		add_age(json_str_at(node, "health", "since"), now, &rows[n++].cells[3]);
	}
	add_rows(rows, n, out);
}

static void add_control_plane(json_object *summary, struct buf *out)
{
	json_for_each (kube_json_get(summary, "vips"), vip) {
		json_object *owners = kube_json_get(vip, "owners");

		buf_printf(out, "API VIP   %s", kube_json_str(vip, "ip"));
		for (size_t i = 0; i < json_count(owners); i++)
			buf_printf(out, "%s%s", i ? ", " : " on ",
				   json_object_get_string(json_item(owners, i)));
		buf_add_str(out, json_count(owners) ? "\n" : " has no owner\n");
	}
	json_for_each (kube_json_get(summary, "members"), member)
		buf_printf(out, "          %s: %s, API server %s\n", kube_json_str(member, "name"),
			   kube_json_str(member, "state"), kube_json_str(member, "apiServer"));
}

void status_format(json_object *model, const struct status_style *style, struct buf *out)
{
	json_object *status = escape_values(model), *findings = kube_json_get(model, "findings");

	if (status_format_findings(findings, "bad warning waiting unknown", style, out))
		buf_add_char(out, '\n');
	if (json_flag(status, "controlPlaneOnly"))
		buf_add_str(
			out,
			"Services  no load balancer is installed, only the control plane VIP\n");
	else
		add_components(status, style, out);
	add_control_plane(kube_json_get(status, "controlPlane"), out);
	add_services(kube_json_get(status, "services"), style, out);
	if (style->all) {
		add_node_table(kube_json_get(status, "nodes"), style->now, out);
		add_session_table(kube_json_get(status, "sessions"), style->now, out);
	}
	json_object_put(status);
}
