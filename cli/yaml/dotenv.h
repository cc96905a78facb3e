/* SPDX-License-Identifier: Apache-2.0
 * dotenv.h - the parser of ".env" files, which give values to the variables of a compose file.
 *
 * A line is NAME=value or "NAME: value", optionally after "export". A "#" starts a comment at the
 * beginning of a line, after a closing quote, or after a space within a value. Text in single
 * quotes is taken literally, except for \'. Text in double quotes may contain the escapes \a \b \f
 * \n \r \t \v \" \\ \$ and \0nnn. Both may span lines. Variables are substituted everywhere except in
 * single quotes; the environment takes precedence over earlier lines.
 * Source: compose-spec/compose-go dotenv/parser.go. */
#ifndef SWARM_CLI_YAML_DOTENV_H
#define SWARM_CLI_YAML_DOTENV_H

#include "cli/yaml/interp.h"

/** dotenv_parse() - parse one file
 * @text: the bytes of the file; modified by sw_text_clean()
 * @name: the file's name, for messages
 * @out: receives "NAME=value" for each line; a later entry overrides an earlier one
 * Return: 0; SW_E_INVALID "<name>:<line>: ..."; SW_E_NOT_FOUND if a required variable is unset;
 * SW_E_EXHAUSTED as for interp_string(). */
[[nodiscard]] int dotenv_parse(struct sw_buf *text, const char *name, env_lookup lookup, void *arg,
                               struct strv *out, struct sw_err *err);
/** dotenv_parse_with() - likewise, with the lookup of @x, whose table gets the unset variables. */
[[nodiscard]] int dotenv_parse_with(struct sw_buf *text, const char *name, const struct interp *x,
                                    struct strv *out, struct sw_err *err);
/** dotenv_find_unexpanded() - add to @names each name whose value has an unset variable, which becomes
 * empty, or an unescaped "$(", which is not run. @text is one that dotenv_parse() accepts. */
void dotenv_find_unexpanded(struct sw_buf *text, env_lookup lookup, void *arg, struct strv *names);
/** dotenv_get() - the value of @name in a list from dotenv_parse(). Borrowed; NULL if absent. */
const char *dotenv_get(const struct strv *list, const char *name);

#endif
