/* SPDX-License-Identifier: Apache-2.0
 * omitted.h - the fields that the Engine API leaves out when they are empty. Docker's client
 * evaluates templates on Go structures, in which they exist. */
#ifndef SWARM_CLI_RENDER_OMITTED_H
#define SWARM_CLI_RENDER_OMITTED_H

#include <jansson.h>
#include <stdbool.h>

/** omitted_zero() - for tmpl_options.zero. Return: a new reference; NULL if @field is unknown or a
 * pointer. */
json_t *omitted_zero(const char *parent, const char *field);
/** omitted_is_pointer() - whether the absent @field is a nil pointer. */
bool omitted_is_pointer(const char *field);

#endif
