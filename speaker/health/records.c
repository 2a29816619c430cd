/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stores each node's records. This node's own records also form a log, in the order of their last
 * change. Each peer is sent the part of the log that it has not acknowledged.
 */
#include <assert.h>

#include "metallb/xalloc.h"
#include "speaker/health/private.h"

#define TOMBSTONES_MAX  4096
#define RECORD_OVERHEAD 128 /* approximate bytes of memory per record, besides key and value */

struct record_id {
	char text[RECORD_MAX + 2];
};

static const char *id_format(struct record_id *id, enum record_type type, const char *key)
{
	size_t n = strlen(key);

	assert(n <= RECORD_MAX);
	id->text[0] = (char)type;
	memcpy(id->text + 1, key, n + 1);
	return id->text;
}

static uint8_t type_of(const struct stored_record *r)
{
	return (uint8_t)r->id[0];
}

static struct table *table_of(const struct health_node *node, enum record_type type)
{
	struct peer *p = container_of(node, struct peer, node);

	if (type == RECORD_LINK)
		return &p->records[RECORD_TABLE_LINKS];
	return &p->records[type == RECORD_SUBNET ? RECORD_TABLE_SUBNETS : RECORD_TABLE_OTHER];
}

struct rd health_record(const struct health_node *node, enum record_type type, const char *key)
{
	struct record_id id;
	const struct stored_record *r =
		strlen(key) > RECORD_MAX
			? NULL
			: table_find(table_of(node, type), id_format(&id, type, key));

	return r ? rd_init(r->value, r->len) : rd_init("", 0);
}

const char *health_next_record(const struct health_node *node, enum record_type type, size_t *pos,
			       struct rd *value)
{
	for (struct table_entry *e; (e = table_next(table_of(node, type), pos));) {
		const struct stored_record *r = e->value;

		if (type_of(r) != type)
			continue;
		*value = rd_init(r->value, r->len);
		return r->id + 1;
	}
	return NULL;
}

size_t health_count(const struct health *h, enum record_type type, const char *key)
{
	struct record_id id;
	const size_t *n = table_find(&h->counts, id_format(&id, type, key));

	return n ? *n : 0;
}

static void count_update(struct health *h, const char *id, bool add)
{
	size_t *n = table_ensure(&h->counts, id, sizeof(*n));

	if (add)
		++*n;
	else if (--*n == 0)
		table_del(&h->counts, id);
}

static void notify(struct health *h, struct peer *p, const char *id, bool existed, struct rd value)
{
	enum record_type type = (uint8_t)id[0];
	bool exists = rd_left(&value) > 0;
	struct peer *subject = table_find(&h->peers, id + 1);

	if (type >= RECORD_BGP && exists != existed)
		count_update(h, id, exists);
	if (subject && type == RECORD_VOTE && p != &h->self && !subject->node.watched)
		peer_verify(h, subject, exists && health_count(h, type, id + 1) >= 2);
	h->cfg.observer.on_record(h->cfg.observer.user, &p->node, type, id + 1, value);
}

static void record_free(struct stored_record *r)
{
	if (!r)
		return;
	list_del(&r->in_log);
	free(r);
}

static size_t record_cost(const char *key, size_t len)
{
	return len > 0 ? RECORD_OVERHEAD + strlen(key) + len : 0;
}

/* Reports whether records of this type also count while the node's speaker is restarting. */
static bool describes_node(enum record_type type)
{
	return type == RECORD_STATUS || type == RECORD_LINK || type == RECORD_SUBNET ||
	       type == RECORD_NO_GATEWAY;
}

/* Stores a copy of a node's record, or deletes the record if `value` is empty. */
static void records_store(struct health *h, struct peer *p, enum record_type type, const char *key,
			  struct rd value)
{
	struct table *table = table_of(&p->node, type);
	struct table *tombstones = &p->records[RECORD_TABLE_DELETED];
	struct record_id id;
	struct stored_record *r = table_find(table, id_format(&id, type, key));
	size_t len = rd_left(&value);
	bool own = p == &h->self, existed = r != NULL;

	key = id.text + 1; /* The caller's key may belong to the record that is deleted below. */
	if (r)
		r->obsolete = false;
	if (r ? r->len == len && memcmp(r->value, value.p, len) == 0 : len == 0)
		return;
	p->record_bytes += record_cost(key, len);
	p->record_bytes -= record_cost(key, r ? r->len : 0);
	record_free(r ? r : table_del(tombstones, id.text));
	if (len == 0) {
		table_del(table, id.text);
		table = tombstones;
	}
	if (len > 0 || own) {
		r = xcalloc(1, sizeof(*r) + len);
		r->len = (uint16_t)len;
		memcpy(r->value, value.p, len);
		table_set(table, id.text, r);
		r->id = table_find_entry(table, id.text)->key;
		list_init(&r->in_log);
	}
	if (own) {
		r->seq = ++h->head;
		list_add_tail(&h->log, &r->in_log);
	}
	if (own || node_is_active(p->node.state))
		notify(h, p, id.text, existed, value);
	else if (p->node.state == NODE_RESTARTING && describes_node(type))
		h->cfg.observer.on_record(h->cfg.observer.user, &p->node, type, key, value);
}

/*
 * Shrinks the tables of links and subnets. Each election scans all of their slots, so a table that
 * once held many interfaces would otherwise slow every later election.
 */
static void links_compact(struct peer *p)
{
	table_compact(&p->records[RECORD_TABLE_LINKS]);
	table_compact(&p->records[RECORD_TABLE_SUBNETS]);
}

const char *records_accept(struct health *h, struct peer *p, const struct wire_record *r)
{
	struct rd old = health_record(&p->node, r->type, r->key);
	size_t before = record_cost(r->key, rd_left(&old));
	size_t after = record_cost(r->key, rd_left(&r->value));
	/* The node's state depends on its status, so that one record is always stored. */
	bool is_status = r->type == RECORD_STATUS && !r->key[0];

	if (r->type >= RECORD_TYPE_END)
		return "unknown record type";
	if (!is_status && after > before && p->record_bytes + after - before > HEALTH_PEER_QUOTA)
		return "record quota exceeded";
	records_store(h, p, r->type, r->key, r->value);
	links_compact(p);
	return NULL;
}

/* Iterates over a node's records, without tombstones; pos[] starts as zeros. */
static struct stored_record *next_stored(const struct peer *p, size_t pos[RECORD_TABLE_COUNT])
{
	for (enum record_table i = 0; i < RECORD_TABLE_DELETED; i++) {
		struct table_entry *e = table_next(&p->records[i], &pos[i]);

		if (e)
			return e->value;
	}
	return NULL;
}

void records_mark(struct peer *p, enum record_type type)
{
	size_t pos[RECORD_TABLE_COUNT] = {0};

	for (struct stored_record *r; (r = next_stored(p, pos));)
		r->obsolete |= !type || type_of(r) == type;
}

void records_sweep(struct health *h, struct peer *p, enum record_type type)
{
	size_t pos[RECORD_TABLE_COUNT] = {0};

	for (struct stored_record *r; (r = next_stored(p, pos));)
		if (r->obsolete && (!type || type_of(r) == type))
			records_store(h, p, type_of(r), r->id + 1, rd_init("", 0));
	links_compact(p);
}

void records_set_visible(struct health *h, struct peer *p, bool visible)
{
	size_t pos[RECORD_TABLE_COUNT] = {0};

	for (struct stored_record *r; (r = next_stored(p, pos));)
		notify(h, p, r->id, !visible, rd_init(r->value, visible ? r->len : 0));
}

void records_free(struct peer *p)
{
	for (enum record_table i = 0; i < RECORD_TABLE_COUNT; i++) {
		table_for_each (&p->records[i], e)
			free(e->value);
		table_fini(&p->records[i]);
	}
}

static struct stored_record *in_log(const struct list *item)
{
	return container_of(item, struct stored_record, in_log);
}

uint64_t records_write(const struct health *h, uint64_t base, struct wr *w)
{
	const struct list *item = h->log.prev;

	while (item != &h->log && in_log(item)->seq > base)
		item = item->prev;
	for (item = item->next; item != &h->log; item = item->next) {
		const struct stored_record *r = in_log(item);

		if (!heartbeat_put_record(w, type_of(r), r->id + 1, rd_init(r->value, r->len)))
			return r->seq - 1;
	}
	return h->head;
}

/*
 * Frees the markers of deleted records (tombstones) once TOMBSTONES_MAX have accumulated. A peer
 * that has not received a tombstone would keep the deleted record forever. So this function starts
 * a new association, which makes each peer fetch all records again and delete the records that it
 * does not receive.
 */
void records_compact(struct health *h)
{
	struct table *tombstones = &h->self.records[RECORD_TABLE_DELETED];

	if (table_count(tombstones) < TOMBSTONES_MAX)
		return;
	table_for_each (tombstones, e)
		record_free(e->value);
	table_fini(tombstones);
	h->association = random_id(h);
	for (size_t i = 0; i < h->n_ring; i++)
		h->ring[i]->association.acked = h->ring[i]->association.sent = 0;
}

void health_publish(struct health *h, enum record_type type, const char *key, const void *value,
		    size_t len)
{
	assert(strlen(key) + len <= RECORD_MAX);
	records_store(h, &h->self, type, key, rd_init(len ? value : "", len));
	links_compact(&h->self);
}

void health_publish_key(struct health *h, enum record_type type, const char *key, bool present)
{
	health_publish(h, type, key, "\1", present);
}

void health_replace_begin(struct health *h, enum record_type type)
{
	records_mark(&h->self, type);
}

void health_replace_end(struct health *h, enum record_type type)
{
	records_sweep(h, &h->self, type);
}
