/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints machine-readable output as JSON or block-style YAML.
 */
#ifndef OPERATOR_CLI_OUTPUT_PRINT_H
#define OPERATOR_CLI_OUTPUT_PRINT_H

#include <json-c/json.h>

enum output { OUTPUT_TEXT, OUTPUT_JSON, OUTPUT_YAML };

/* Prints a JSON value to stdout as JSON or YAML. */
void cli_print(json_object *v, enum output output);

#endif
