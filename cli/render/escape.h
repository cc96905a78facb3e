/* SPDX-License-Identifier: Apache-2.0
 * escape.h - print text from images, containers, registries and nodes safely on a terminal.
 *
 * Control characters become escapes such as "\x1b"; see sw_shown_text(). */
#ifndef SWARM_CLI_RENDER_ESCAPE_H
#define SWARM_CLI_RENDER_ESCAPE_H

#include <stdio.h>

#include "cli/base/js.h"

/** escape_value() - append @text with all control characters escaped. */
void escape_value(struct sw_buf *out, const char *text);
/** escape_lines() - like escape_value(), but keep tabs and line endings. */
void escape_lines(struct sw_buf *out, const char *text);
/** escape_json() - apply escape_value() to all keys and strings of @value, which may be NULL.
 * Return: a copy; release with json_decref(). */
json_t *escape_json(json_t *value);

/** escape_print_line() - print the formatted text through escape_value(), and then a newline. */
void escape_print_line(FILE *to, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/** escape_printf() - print the formatted text through escape_lines(). */
void escape_printf(FILE *to, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

#endif
