/* SPDX-License-Identifier: Apache-2.0
 * dotenv.h - the parser of ".env" files, which give values to the variables of a compose file.
 *
 * A line is NAME=value or "export NAME=value". A "#" starts a comment, also after a value and a
 * space. Text in single quotes is taken literally. Text in double quotes may contain the escapes \n
 * \r \t \" \\ \$ and may span lines. Variables are substituted everywhere except in single quotes;
 * the environment takes precedence over earlier lines. */
#ifndef SWARM_CLI_YAML_DOTENV_H
#define SWARM_CLI_YAML_DOTENV_H

#include "cli/spec/parts.h"

/** dotenv_parse() - parse one file
 * @text: the bytes of the file; modified by sw_text_clean()
 * @name: the file's name, for messages
 * @out: receives "NAME=value" for each line; a later entry overrides an earlier one
 * Return: 0; SW_E_INVALID "<name>:<line>: ..."; SW_E_NOT_FOUND if a required variable is unset. */
int dotenv_parse(struct sw_buf *text, const char *name, env_lookup lookup, void *arg,
                 struct strv *out, struct sw_err *err);
/** dotenv_get() - the value of @name in a list from dotenv_parse(). Borrowed; NULL if absent. */
const char *dotenv_get(const struct strv *list, const char *name);

#endif
