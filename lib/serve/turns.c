/*
 * Linear scans suffice, because there are only a few hundred connections.
 */
#include "turns.h"

#include <assert.h>
#include <stdlib.h>

#include "metallb/xalloc.h"

void turns_init(struct turns *t)
{
	*t = (struct turns){0};
	list_init(&t->sources);
	list_init(&t->waiting);
}

static void source_free(struct turn_source *s)
{
	list_del(&s->link);
	free(s);
}

void turns_fini(struct turns *t)
{
	struct list *pos, *tmp;

	assert(list_is_empty(&t->waiting));
	list_for_each_safe (pos, tmp, &t->sources) {
		struct turn_source *s = container_of(pos, struct turn_source, link);

		assert(s->n_users == 0);
		source_free(s);
	}
}

struct turn_source *turns_source_get(struct turns *t, const struct ip *ip, usec_t now)
{
	struct turn_source *found = NULL;
	struct list *pos, *tmp;

	list_for_each_safe (pos, tmp, &t->sources) {
		struct turn_source *s = container_of(pos, struct turn_source, link);

		if (ip_eq(&s->ip, ip))
			found = s;
		else if (s->n_users == 0 && s->owes_until <= now)
			source_free(s);
	}
	if (!found) {
		found = xcalloc(1, sizeof(*found));
		found->ip = *ip;
		list_add_tail(&t->sources, &found->link);
	}
	found->n_users++;
	return found;
}

void turns_source_put(struct turn_source *source)
{
	assert(source->n_users > 0);
	source->n_users--; /* The source is kept until owes_until has passed. */
}

struct turn_source *turns_source_greediest(struct turns *t, struct turn_source *mine)
{
	struct turn_source *most = mine;
	struct list *pos;

	list_for_each (pos, &t->sources) {
		struct turn_source *s = container_of(pos, struct turn_source, link);

		if (s->n_users > most->n_users)
			most = s;
	}
	return most;
}

void turns_add(struct turns *t, struct turn *turn, struct turn_source *source, usec_t not_before)
{
	turn->source = source;
	turn->not_before = not_before;
	list_add_tail(&t->waiting, &turn->link);
}

void turns_del(struct turn *turn)
{
	if (turn->link.next)
		list_del(&turn->link);
}

struct turn *turns_next(struct turns *t, usec_t now)
{
	struct turn *next = NULL;
	usec_t least = 0;
	struct list *pos;

	if (t->rested > now + TURNS_SLICE)
		return NULL;
	list_for_each (pos, &t->waiting) {
		struct turn *turn = container_of(pos, struct turn, link);
		usec_t owes = turn->source->owes_until > now ? turn->source->owes_until : now;

		if (turn->not_before <= now && (!next || owes < least)) {
			next = turn;
			least = owes;
		}
	}
	if (next)
		turns_del(next);
	return next;
}

void turns_owe(struct turn_source *source, usec_t since, usec_t what)
{
	if (source->owes_until < since)
		source->owes_until = since;
	source->owes_until += what;
}

void turns_charge(struct turns *t, struct turn_source *source, usec_t now, usec_t took)
{
	usec_t began = now - took;

	turns_owe(source, began, TURNS_MEMORY * took);
	if (t->rested < began)
		t->rested = began;
	t->rested += 2 * took;
}

usec_t turns_deadline(const struct turns *t)
{
	usec_t first = USEC_NEVER;
	struct list *pos;

	list_for_each (pos, &t->waiting) {
		const struct turn *turn = container_of(pos, struct turn, link);

		if (turn->not_before < first)
			first = turn->not_before;
	}
	return first < t->rested - TURNS_SLICE ? t->rested - TURNS_SLICE : first;
}
