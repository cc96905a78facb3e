/* SPDX-License-Identifier: Apache-2.0
 * dotenv.h - ".env" beside a compose file: values for its variables.
 *
 * Lines NAME=value, "export NAME=value"; "#" begins a comment, also behind a value and a blank.
 * 'text' is taken as it is; "text" knows \n \r \t \" \\ \$ and may have several lines. Variables in
 * text without single quotes are replaced: those of the environment go first, then earlier lines.
 */
#ifndef SWARM_CLI_YAML_DOTENV_H
#define SWARM_CLI_YAML_DOTENV_H

#include "cli/spec/parts.h"

/** dotenv_parse() - @text: as it was saved, cleaned here. @name: for messages.
 * @out: "NAME=value" each, appended; a later one wins.
 * Return: 0; SW_E_INVALID "<name>:<line>: ...". */
int dotenv_parse(struct sw_buf *text, const char *name, env_lookup lookup, void *arg,
                 struct strv *out, struct sw_err *err);
/** dotenv_get() - the value of @name in such a list, NULL when it has none. */
const char *dotenv_get(const struct strv *list, const char *name);

#endif
