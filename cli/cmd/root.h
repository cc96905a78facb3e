/* SPDX-License-Identifier: Apache-2.0
 * root.h - the top-level commands: the groups (service, node ...) and the commands outside any
 * group. */
#ifndef SWARM_CLI_CMD_ROOT_H
#define SWARM_CLI_CMD_ROOT_H

#include "cli/cmd/command.h"

#define ROOT_SUMMARY "Manage containers and clusters, compatible with Docker's swarm mode"

/** root_options() - the global options. @n receives their number. */
const struct option *root_options(size_t *n);

/** root_find() - the top-level command named @word, or NULL. */
const struct command *root_find(const struct cli *cli, const char *word);
const struct command *root_find_in(const struct command *table, const char *word);

extern const struct command root_groups[];
/** root_commands() - the top-level commands that are not groups, sorted by name and terminated by a
 * row without a name. They include the shortcuts for "container" commands. If @program is "swarm",
 * a shortcut is omitted where a cluster command has the same name ("update"). */
const struct command *root_commands(const char *program);

#endif
