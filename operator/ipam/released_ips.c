/*
 * Stores the IPs of deleted Services. Entries are indexed by "namespace/name" in a hash table and
 * ordered by age in a list.
 */
#include "operator/ipam/released_ips.h"

#include <assert.h>
#include <inttypes.h>

#include "metallb/list.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

#define LINE_MAX_BYTES 1024u /* ample for a key and two IPs */

struct entry {
	struct list link;
	char *key;
	struct alloc_ips ips;
	usec_t since;
	size_t text_len; /* serialized length in bytes */
};

struct released_ips {
	struct table by_key;
	struct list by_age; /* oldest first */
	size_t text_len;
};

struct released_ips *released_ips_new(void)
{
	struct released_ips *m = xcalloc(1, sizeof(*m));

	table_init(&m->by_key);
	list_init(&m->by_age);
	return m;
}

static void entry_del(struct released_ips *m, struct entry *e)
{
	list_del(&e->link);
	table_del(&m->by_key, e->key);
	m->text_len -= e->text_len;
	free(e->key);
	free(e);
}

static struct entry *oldest(const struct released_ips *m)
{
	return list_is_empty(&m->by_age) ? NULL : container_of(m->by_age.next, struct entry, link);
}

struct released_ips *released_ips_free(struct released_ips *m)
{
	if (!m)
		return NULL;
	for (struct entry *e; (e = oldest(m)) != NULL;)
		entry_del(m, e);
	table_fini(&m->by_key);
	free(m);
	return NULL;
}

static void format_entry(const struct entry *e, struct buf *out)
{
	char text[IP_STR_MAX];

	buf_printf(out, "%" PRId64 " %s", e->since / USEC_PER_SEC, e->key);
	for (size_t i = 0; i < e->ips.n; i++)
		buf_printf(out, " %s", ip_format(&e->ips.ip[i], text));
	buf_add_char(out, '\n');
}

void released_ips_add(struct released_ips *m, const char *key, const struct alloc_ips *ips,
		      usec_t wall)
{
	_cleanup_(buf_fini) struct buf line = {0};
	struct entry *e = xcalloc(1, sizeof(*e));

	assert(ips->n > 0 && ips->n <= ALLOC_IPS_MAX);
	released_ips_del(m, key);
	struct list *at = m->by_age.prev;

	e->key = xstrdup(key);
	e->ips = *ips;
	e->since = wall;
	format_entry(e, &line);
	e->text_len = line.len;
	/* Insert in time order, because the clock may have been set back. */
	while (at != &m->by_age && container_of(at, struct entry, link)->since > wall)
		at = at->prev;
	list_add_head(at, &e->link);
	table_set(&m->by_key, key, e);
	m->text_len += e->text_len;
	while (table_count(&m->by_key) > RELEASED_IPS_ENTRIES_MAX ||
	       m->text_len > RELEASED_IPS_TEXT_MAX)
		entry_del(m, oldest(m));
}

static bool is_recent(const struct entry *e, usec_t wall)
{
	return wall - e->since < RELEASED_IPS_AGE_MAX;
}

bool released_ips_find(const struct released_ips *m, const char *key, usec_t wall,
		       struct alloc_ips *out)
{
	const struct entry *e = table_find(&m->by_key, key);

	if (!e || !is_recent(e, wall))
		return false;
	*out = e->ips;
	return true;
}

void released_ips_del(struct released_ips *m, const char *key)
{
	struct entry *e = table_find(&m->by_key, key);

	if (e)
		entry_del(m, e);
}

size_t released_ips_count(const struct released_ips *m)
{
	return table_count(&m->by_key);
}

void released_ips_format(struct released_ips *m, usec_t wall, struct buf *out)
{
	struct list *l;

	for (struct entry *e; (e = oldest(m)) != NULL && !is_recent(e, wall);)
		entry_del(m, e);
	/* the list is never NULL; the analyzer thinks otherwise: */
	list_for_each (l, &m->by_age) { // NOLINT(clang-analyzer-core.NullDereference)
		format_entry(container_of(l, struct entry, link), out);
	}
}

/* Consumes and returns the next word of *s, or NULL at the end. */
static char *next_word(char **s)
{
	char *word = *s + strspn(*s, " ");
	size_t n = strcspn(word, " ");

	if (n == 0)
		return NULL;
	*s = word + n + (word[n] ? 1 : 0);
	word[n] = '\0';
	return word;
}

static bool parse_line(struct released_ips *m, char *line, usec_t wall)
{
	char *since = next_word(&line), *key = next_word(&line), *word, *end;
	struct alloc_ips ips = {0};

	if (!since || !key)
		return false;
	long long s = strtoll(since, &end, 10);

	if (*end || s < 0 || s > wall / USEC_PER_SEC)
		return false;
	while ((word = next_word(&line)) != NULL) {
		if (ips.n == ALLOC_IPS_MAX || !ip_parse(word, &ips.ip[ips.n]))
			return false;
		ips.n++;
	}
	if (ips.n == 0)
		return false;
	const struct entry *e = table_find(&m->by_key, key);

	if (!e || e->since <= (usec_t)s * USEC_PER_SEC)
		released_ips_add(m, key, &ips, (usec_t)s * USEC_PER_SEC);
	return true;
}

size_t released_ips_parse(struct released_ips *m, const char *text, usec_t wall)
{
	char line[LINE_MAX_BYTES];
	size_t bad = 0;

	while (*text) {
		size_t n = strcspn(text, "\n");

		if (n > 0 && n < sizeof(line)) {
			memcpy(line, text, n);
			line[n] = '\0';
			bad += !parse_line(m, line, wall);
		} else if (n > 0) {
			bad++;
		}
		text += n + (text[n] ? 1 : 0);
	}
	return bad;
}
