/*
 * `kubectl metallb bundle`: writes API objects, speaker status and pod logs to an archive.
 *
 * A speaker serves /status on its node's loopback interface, which the API server proxy cannot
 * reach. This command therefore uses pods/exec to run `speaker --print-status` in each speaker.
 */
#include "operator/cli/bundle/bundle.h"

#include <ev.h>
#include <stdio.h>
#include <string.h>

#include "metallb/kube_client.h"
#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "operator/cli/bundle/contents.h"
#include "operator/cli/bundle/gzip.h"
#include "operator/cli/bundle/mask.h"
#include "operator/cli/bundle/tar.h"
#include "operator/cli/client/credentials.h"
#include "operator/cli/model/fetch.h"
#include "operator/cli/model/workloads.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/status/status.h"

#define LOG_LINES_MAX        5000
#define LOG_LINES_ALL        500000             /* log lines for all pods together, about 100 MB */
#define SPEAKER_MAX          ((size_t)4 << 20)  /* bytes of status per speaker */
#define SPEAKERS_MAX         ((size_t)64 << 20) /* bytes of status for all speakers */
#define MAX_CONCURRENT_EXECS 16

struct bundle {
	const struct cli_options *opt;
	struct kube_client *client;
	struct facts facts;
	json_object *missing; /* file name -> error message */
	struct mask mask;
	struct buf tar;
	size_t log_lines;   /* tailLines per container */
	size_t n_in_flight; /* requests in flight */
	size_t next_pod, speakers_len;
	bool forbidden; /* pods/exec was denied */
};

static void add_file(struct bundle *b, const char *name, const char *text, size_t len)
{
	_cleanup_(buf_fini) struct buf masked = {0};

	if (b->opt->mask)
		mask_text(&b->mask, text, len, &masked);
	tar_add(&b->tar, name, b->opt->mask ? buf_str(&masked) : text,
		b->opt->mask ? masked.len : len, b->facts.now);
}

static void add_json(struct bundle *b, const char *name, json_object *v)
{
	const char *text = json_object_to_json_string_ext(
		v, JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_NOSLASHESCAPE);

	add_file(b, name, text, strlen(text));
}

static void record_missing(struct bundle *b, const char *name, const char *why)
{
	json_set_str(b->missing, name, why);
}

static void add_facts(struct bundle *b)
{
	for (size_t i = 0; i < FACT_COUNT; i++) {
		_cleanup_free_ char *name = bundle_file((enum fact)i);
		json_object *v = bundle_fact(&b->facts, (enum fact)i);

		if (v)
			add_json(b, name, v);
		else if (b->facts.results[i].error)
			record_missing(b, name, b->facts.results[i].error);
		json_object_put(v);
	}
}

static void add_status(struct bundle *b)
{
	struct status_style style = {.now = b->facts.now, .all = true};
	json_object *status = status_build(&b->facts, NULL);
	_cleanup_(buf_fini) struct buf text = {0};

	status_format(status, &style, &text);
	add_file(b, "status.txt", buf_str(&text), text.len);
	json_object_put(status);
}

/* ---- speakers ---- */

struct file_request {
	struct bundle *b;
	char *name;
};

static void fetch_speakers(struct bundle *b);

static void on_speaker(void *user, const struct kube_result *r)
{
	struct file_request *a = user;
	struct bundle *b = a->b;
	json_object *v = r->ok ? json_tokener_parse(r->text) : NULL;

	if (r->status == 403) {
		b->forbidden = true;
		record_missing(b, "speakers", r->message);
	} else if (!r->ok) {
		record_missing(b, a->name, r->message);
	} else if (!json_object_is_type(v, json_type_object)) {
		record_missing(b, a->name, "this version of the speaker has no --print-status");
	} else {
		b->speakers_len += r->text_len;
		add_json(b, a->name, v);
	}
	json_object_put(v);
	free(a->name);
	free(a);
	b->n_in_flight--;
	fetch_speakers(b);
	if (b->n_in_flight == 0)
		ev_break(kube_client_loop(b->client), EVBREAK_ALL);
}

/* Returns the pod's --health-probe-port argument, or NULL if the pod has none. */
static const char *port_argument(json_object *pod)
{
	static const char flag[] = "--health-probe-port=";

	json_for_each (json_at(pod, "spec", "containers"), container) {
		json_for_each (kube_json_get(container, "args"), entry) {
			const char *arg = json_object_get_string(entry);

			if (arg && strncmp(arg, flag, strlen(flag)) == 0)
				return arg;
		}
	}
	return NULL;
}

/*
 * Runs `speaker --print-status` in the pod. Also passes --version, so that an older speaker without
 * --print-status exits instead of starting to announce.
 */
static void fetch_speaker(struct bundle *b, json_object *pod)
{
	const char *argv[] = {"/speaker", "--version", "--print-status", port_argument(pod), NULL};
	struct kube_exec exec = {.ns = b->facts.ns,
				 .pod = kube_meta_str(pod, "name"),
				 .container = "speaker",
				 .argv = argv,
				 .max = SPEAKER_MAX};
	struct file_request *a = xcalloc(1, sizeof(*a));

	a->b = b;
	a->name = xasprintf("speakers/%s.json", exec.pod);
	b->n_in_flight++;
	kube_client_exec(b->client, &exec, on_speaker, a);
}

static void fetch_speakers(struct bundle *b)
{
	json_object *pods = b->facts.results[FACT_PODS].value;

	while (b->n_in_flight < MAX_CONCURRENT_EXECS && b->next_pod < json_count(pods) &&
	       !b->forbidden) {
		json_object *pod = json_item(pods, b->next_pod++);

		if (!pod_is_speaker(pod))
			continue;
		if (b->speakers_len > SPEAKERS_MAX) {
			record_missing(b, "speakers",
				       "size limit reached; the remaining speakers were skipped");
			return;
		}
		fetch_speaker(b, pod);
	}
}

static void add_speakers(struct bundle *b)
{
	fetch_speakers(b);
	if (b->n_in_flight > 0)
		ev_run(kube_client_loop(b->client), 0);
}

/* ---- logs ---- */

static void on_log(void *user, const struct kube_result *r)
{
	struct file_request *l = user;
	struct bundle *b = l->b;

	if (r->ok)
		add_file(b, l->name, r->text, r->text_len);
	else
		record_missing(b, l->name, r->message);
	free(l->name);
	free(l);
	if (--b->n_in_flight == 0)
		ev_break(kube_client_loop(b->client), EVBREAK_ALL);
}

static void fetch_log(struct bundle *b, const char *pod, const char *container, bool previous)
{
	struct kube_ref ref = {
		.resource = &kube_pods, .ns = b->facts.ns, .name = pod, .subresource = "log"};
	_cleanup_(buf_fini) struct buf path = {0};
	struct file_request *l = xcalloc(1, sizeof(*l));
	char lines[24];

	l->b = b;
	l->name = xasprintf("logs/%s/%s%s", pod, container, previous ? ".previous" : "");
	snprintf(lines, sizeof(lines), "%zu", b->log_lines);
	kube_path(&ref, &path);
	kube_path_query(&path, "container", container);
	kube_path_query(&path, "tailLines", lines);
	if (previous)
		kube_path_query(&path, "previous", "true");
	b->n_in_flight++;
	kube_client_get_path(b->client, buf_str(&path), on_log, l);
}

static void add_logs(struct bundle *b)
{
	json_object *pods = b->facts.results[FACT_PODS].value;

	b->log_lines = LOG_LINES_ALL / (json_count(pods) + 1);
	if (b->log_lines > LOG_LINES_MAX)
		b->log_lines = LOG_LINES_MAX;
	json_for_each (pods, pod) {
		json_object *list = json_at(pod, "status", "containerStatuses");

		json_for_each (list, c) {
			const char *name = kube_json_str(c, "name");

			fetch_log(b, kube_meta_str(pod, "name"), name, false);
			if (json_object_get_int(kube_json_get(c, "restartCount")) > 0)
				fetch_log(b, kube_meta_str(pod, "name"), name, true);
		}
	}
	if (b->n_in_flight > 0)
		ev_run(kube_client_loop(b->client), 0);
}

/* ---- command ---- */

static void add_metadata(struct bundle *b)
{
	json_object *metadata = json_object_new_object();
	char now[32];

	json_set_str(metadata, "version", metallb_version);
	json_set_str(metadata, "namespace", b->facts.ns);
	json_set_str(metadata, "time", clock_format_rfc3339(b->facts.now, now));
	json_set_bool(metadata, "masked", b->opt->mask);
	json_object_object_add(metadata, "missing", json_object_get(b->missing));
	add_json(b, "bundle.json", metadata);
	json_object_put(metadata);
}

static bool collect(struct bundle *b, struct err *err)
{
	b->client = cli_connect(b->opt, err);
	if (!b->client ||
	    !facts_fetch(b->client, b->opt->ns, FACTS_STATUS | FACTS_PLAN | FACTS_ALL_FIELDS,
			 &b->facts, err))
		return false;
	add_status(b);
	add_facts(b);
	add_speakers(b);
	add_logs(b);
	add_metadata(b);
	tar_end(&b->tar);
	return true;
}

static char *default_name(usec_t now)
{
	char text[32];

	clock_format_rfc3339(now, text);
	for (char *c = text; *c; c++)
		if (*c == ':')
			*c = '-';
	return xasprintf("metallb-%s.tar.gz", text);
}

static void report(const struct bundle *b, const char *path)
{
	terminal_printf(stdout, "%s\n", path);
	json_object_object_foreach(b->missing, name, why)
	{
		terminal_printf(stderr, "omitted: %s: %s\n", name, json_object_get_string(why));
	}
	if (!b->opt->mask)
		terminal_printf(
			stderr,
			"The bundle contains no passwords or Secrets, but it does contain your "
			"cluster's names and addresses. Use --mask to anonymize the addresses.\n");
}

bool bundle_read(const char *path, struct facts *facts, struct err *err)
{
	_cleanup_(buf_fini) struct buf data = {0};

	return gzip_read(path, &data, err) &&
	       (bundle_parse(buf_str(&data), data.len, facts, err) || err_wrap(err, "%s", path));
}

int cli_bundle(const struct cli_options *opt)
{
	struct bundle b = {.opt = opt, .missing = json_object_new_object()};
	char *path = NULL;
	struct err err;

	mask_init(&b.mask);
	bool ok = collect(&b, &err);

	if (ok) {
		path = opt->n_paths ? xstrdup(opt->paths[0]) : default_name(b.facts.now);
		ok = gzip_write(path, buf_str(&b.tar), b.tar.len, &err);
	}
	if (ok)
		report(&b, path);
	else
		terminal_fail(err.msg);
	free(path);
	buf_fini(&b.tar);
	mask_fini(&b.mask);
	kube_client_free(b.client);
	facts_fini(&b.facts);
	json_object_put(b.missing);
	return ok ? 0 : 2;
}
