/* SPDX-License-Identifier: Apache-2.0
 * stack_volumes.h - the volumes that "stack rm --volumes" deletes. */
#ifndef SWARM_CLI_CMD_STACK_STACK_VOLUMES_H
#define SWARM_CLI_CMD_STACK_STACK_VOLUMES_H

#include "cli/cmd/common.h"

struct stack_volumes { /* initialize with zeros */
    json_t *copies; /* [{"Name", "Path", "Node", "MayBeExternal", "Kept": why it is not deleted}] */
    json_t *nodes;  /* as of all_nodes_ask() */
    json_t *recorded; /* as of volume_copies_get(), while the services existed */
};

/** stack_volumes_find() - list the volumes of @stack on all nodes. It works after the removal of its services too.
 * @own: those services, as they were before. @before: NULL, or the result from before their removal.
 * Release @out with stack_volumes_fini(). */
[[nodiscard]] int stack_volumes_find(struct cli *cli, const char *stack, const json_t *own,
                                     const struct stack_volumes *before, struct stack_volumes *out,
                                     struct sw_err *err);
void stack_volumes_fini(struct stack_volumes *v);

/** stack_volumes_confirm() - print @v, and ask unless @force. Only a mount shows whether a volume is external,
 * so it asks in spite of @force if no service of the stack mounts one. Return: false if the user has declined. */
bool stack_volumes_confirm(const char *stack, const struct stack_volumes *v, bool force);

/** stack_volumes_get() - the entry of @v for the same volume and node as @copy. Borrowed; NULL if there is none. */
const json_t *stack_volumes_get(const struct stack_volumes *v, const json_t *copy);

/** stack_volumes_is_confirmed() - whether @copy, which was found after the removal, may be deleted. */
bool stack_volumes_is_confirmed(const struct stack_volumes *confirmed, const char *stack,
                                const json_t *own, const json_t *copy);

/** stack_volumes_user() - the name of a service among @services, outside of @stack, that may mount the volume @name now or
 * after a rollback, on one of @nodes, which have a "Hostname". Borrowed; NULL if there is none. Pure. */
const char *stack_volumes_user(const json_t *nodes, const json_t *services, const char *stack,
                               const char *name);

#endif
