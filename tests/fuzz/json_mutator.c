/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A libFuzzer mutator that keeps JSON valid, so that inputs get past the parser and reach our code.
 * It removes, replaces, repeats and edits values, and grafts values from other inputs. An input may
 * have one selector byte before the JSON. Inputs that are not JSON get libFuzzer's own mutations.
 */
#include <json-c/json.h>
#include <stdint.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

size_t LLVMFuzzerMutate(uint8_t *data, size_t len, size_t max);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t len, size_t max, unsigned seed);
size_t LLVMFuzzerCustomCrossOver(const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len,
				 uint8_t *out, size_t max, unsigned seed);

#define STRING_MAX 1024

/* A value and its place in an object or array. `parent` is NULL if there is no such value. */
struct slot {
	json_object *parent, *value;
	const char *key; /* NULL in an array */
	size_t index;
};

/* Values of every type, and values at the limits of numbers, addresses, times and durations. */
static const char extremes[] =
	"[null, {}, [], [null], [{}], [\"\"], \"\", \"a\", \"a\\u0000b\", true, false, \"True\","
	" \"False\", \"Local\", 0, -1, 33, 129, 65536, 4294967295, 9223372036854775807,"
	" -9223372036854775808, 1e99, \"::/0\", \"0.0.0.0/0\", \"255.255.255.255\","
	" \"::ffff:10.0.0.1\", \"fc00::1\", \"10.0.0.7\", \"9999-12-31T23:59:59Z\","
	" \"0001-01-01T00:00:00Z\", \"2562047h\", \"-1s\"]";

static size_t random_below(unsigned *seed, size_t n)
{
	return (size_t)rand_r(seed) % n;
}

/*
 * Reservoir sampling: each of the `seen` candidates so far is in `chosen` with equal probability.
 */
static void sample(json_object *o, const char *key, unsigned *seed, struct slot *chosen,
		   size_t *seen)
{
	if (json_object_is_type(o, json_type_object)) {
		json_object_object_foreach(o, name, value)
		{
			if ((!key || strcmp(name, key) == 0) && random_below(seed, ++*seen) == 0)
				*chosen = (struct slot){o, value, name};
			sample(value, key, seed, chosen, seen);
		}
	}
	for (size_t i = 0; i < json_length(o); i++) {
		json_object *value = json_object_array_get_idx(o, i);

		if (!key && random_below(seed, ++*seen) == 0)
			*chosen = (struct slot){o, value, NULL, i};
		sample(value, key, seed, chosen, seen);
	}
}

/* Picks a random value below `root`. If `key` is not NULL, only members of that name qualify. */
static struct slot pick(json_object *root, const char *key, unsigned *seed)
{
	struct slot chosen = {0};
	size_t seen = 0;

	sample(root, key, seed, &chosen, &seen);
	return chosen;
}

static json_object *copy(json_object *o)
{
	json_object *result = NULL;

	if (o && json_object_deep_copy(o, &result, NULL) < 0)
		abort();
	return result;
}

/* Replaces the slot's value, and takes over the caller's reference. */
static void replace(struct slot s, json_object *value)
{
	if (s.key)
		json_object_object_add(s.parent, s.key, value);
	else
		json_object_array_put_idx(s.parent, s.index, value);
}

static void remove_value(struct slot s)
{
	if (s.key)
		json_object_object_del(s.parent, s.key);
	else
		json_object_array_del_idx(s.parent, s.index, 1);
}

static json_object *extreme_value(unsigned *seed)
{
	_cleanup_(json_putp) json_object *all = json_tokener_parse(extremes);

	return copy(json_object_array_get_idx(all, random_below(seed, json_length(all))));
}

static void repeat_element(struct slot s, unsigned *seed)
{
	for (int n = random_below(seed, 8) == 0 ? 40 : 1; n > 0; n--)
		json_object_array_add(s.parent, copy(s.value));
}

static json_object *edited_string(json_object *string)
{
	char text[STRING_MAX] = {0};
	size_t len = strnlen(json_object_get_string(string), sizeof(text));

	memcpy(text, json_object_get_string(string), len);
	len = LLVMFuzzerMutate((uint8_t *)text, len ?: 1, sizeof(text));
	return json_object_new_string_len(text, (int)len);
}

/* Edits a string, repeats an array element, or replaces a member with any value of the input. */
static void edit(json_object *root, struct slot s, unsigned *seed)
{
	if (json_object_is_type(s.value, json_type_string))
		replace(s, edited_string(s.value));
	else if (!s.key)
		repeat_element(s, seed);
	else
		replace(s, copy(pick(root, NULL, seed).value));
}

/* Adds the members of `from` that the object `to` lacks. */
static void add_missing_members(json_object *to, json_object *from)
{
	json_object_object_foreach(from, name,
				   value) if (!json_object_object_get_ex(to, name, NULL))
		json_object_object_add(to, name, copy(value));
}

static size_t selector_length(const uint8_t *data, size_t len)
{
	return len > 0 && data[0] != '{' && data[0] != '[' ? 1 : 0;
}

/* Returns NULL if the input is not JSON. */
static json_object *parse(const uint8_t *data, size_t len)
{
	size_t skip = selector_length(data, len);
	_cleanup_free_ char *text = xstrndup((const char *)data + skip, len - skip);

	return json_tokener_parse(text);
}

/* Writes `root` at `offset`. Returns the length of the whole input, or 0 if it exceeds `max`. */
static size_t emit(json_object *root, uint8_t *out, size_t offset, size_t max)
{
	size_t len;
	const char *text =
		json_object_to_json_string_length(root, JSON_C_TO_STRING_NOSLASHESCAPE, &len);

	if (offset + len > max)
		return 0;
	memcpy(out + offset, text, len);
	return offset + len;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t len, size_t max, unsigned seed)
{
	_cleanup_(json_putp) json_object *root = parse(data, len);
	struct slot s = pick(root, NULL, &seed);

	if (!s.parent)
		return LLVMFuzzerMutate(data, len, max);
	switch (random_below(&seed, 6)) {
	case 0:
		remove_value(s);
		break;
	case 1:
		replace(s, extreme_value(&seed));
		break;
	case 2:
		replace(s, copy(pick(root, s.key, &seed).value));
		break;
	default:
		edit(root, s, &seed);
	}
	return emit(root, data, selector_length(data, len), max);
}

size_t LLVMFuzzerCustomCrossOver(const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len,
				 uint8_t *out, size_t max, unsigned seed)
{
	_cleanup_(json_putp) json_object *root = parse(a, a_len);
	_cleanup_(json_putp) json_object *donor = parse(b, b_len);
	struct slot from = pick(donor, NULL, &seed), to = pick(root, from.key, &seed);

	if (!from.parent || !to.parent || max == 0)
		return 0;
	if (from.key && random_below(&seed, 2) == 0)
		add_missing_members(to.parent, from.parent);
	else
		replace(to, copy(from.value));
	out[0] = a[0]; /* the selector, if there is one */
	return emit(root, out, selector_length(a, a_len), max);
}
