/*
 * Finds configuration that is valid but probably a mistake: pools without an advertisement, node
 * IPs in a pool, and unknown annotations.
 */
#ifndef CLI_VALIDATE_NOTES_H
#define CLI_VALIDATE_NOTES_H

#include "operator/cli/input/docs.h"

typedef void note_fn(void *user, const struct doc *doc, const char *field, const char *text);

/* Calls `add` for each note. `docs` must be decoded, and `cfg` must be built from them. */
void notes_find(const struct docs *docs, const struct config *cfg, note_fn *add, void *user);

#endif
