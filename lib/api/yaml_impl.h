/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What yaml.c and yaml_manifests.c share.
 */
#ifndef LIB_API_YAML_IMPL_H
#define LIB_API_YAML_IMPL_H

#include "metallb/yaml.h"

/* The approximate bytes that json-c allocates for a value or key, without its text or members. */
#define YAML_COST_SCALAR 80
#define YAML_COST_LIST   400
#define YAML_COST_MAP    800

/*
 * Returns false and sets `err` if the input's values, with `more` bytes added, exceed 512 MiB plus
 * 16 times the size of its text. Dumps of a cluster expand by about that factor.
 */
bool yaml_check_memory(const struct yaml_input *in, size_t more, size_t line, struct err *err);

/* Returns the number of line feeds. */
size_t yaml_count_lines(const char *text, size_t len);

/* Leniently parses a part of a file that starts at `line`. Fails if it has a second document. */
bool yaml_parse_part(struct yaml_input *in, const char *text, size_t len, size_t line,
		     struct err *err);

#endif
