/* SPDX-License-Identifier: Apache-2.0
 * short_names.h - in a project's folder, "web" means the service "STACK_web" of the stack that was deployed from there. */
#ifndef SWARM_CLI_CMD_STACK_SHORT_NAMES_H
#define SWARM_CLI_CMD_STACK_SHORT_NAMES_H

#include "cli/cmd/command.h"

/** short_names_stacks() - GET /stacks/folders/... for the working directory.
 * @services: short names, separated by commas. @out: returned, json_decref(); sorted by name. */
[[nodiscard]] int short_names_stacks(struct cli *cli, const char *services, json_t **out,
                                     struct sw_err *err);

/** short_names_only_stack() - append the only stack of the working directory to @out.
 * @command: such as "stack ps", for the message. Return: 0; 1 if the candidates have been printed; < 0. */
[[nodiscard]] int short_names_only_stack(struct cli *cli, const char *command, struct strv *out,
                                         struct sw_err *err);

/** short_names_length() - the length of the service's name at the beginning of @operand, which is number @at of a command
 * with the usage line @usage; 0 if it names none. Pure. */
size_t short_names_length(const char *usage, size_t at, const char *operand);

/** short_names_expand() - give the operands of a service command with the usage line @usage their full names.
 * Return: 0; 1 if several stacks have been listed; < 0 if the daemon is unavailable. */
[[nodiscard]] int short_names_expand(struct cli *cli, const char *usage, struct strv *operands,
                                     struct sw_err *err);

#endif
