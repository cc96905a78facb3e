/* SPDX-License-Identifier: Apache-2.0
 * stack_deploy.h - declarations shared by the files of "stack deploy". */
#ifndef SWARM_CLI_CMD_STACK_STACK_DEPLOY_H
#define SWARM_CLI_CMD_STACK_STACK_DEPLOY_H

#include "cli/cmd/stack/stack.h"

struct deploy {
    struct cli *cli;
    struct client *client;
    const struct args *args;
    const char *stack;
    json_t *wanted;   /* the result of compose_convert() */
    json_t *services; /* name -> existing service of the stack */
    struct strv ids;  /* IDs of the deployed services, to wait for */
    struct strv made; /* API paths of the other objects that this run created */
};

/** stack_check() - find the errors that depend on the cluster's state: missing external networks,
 * secrets and configs, and published ports that are already in use. */
int stack_check(struct deploy *d, struct sw_err *err);
/** stack_fail() - wrap @err as "<file position>: failed to <verb> <kind> <name>: <daemon's
 * message>". When called as "docker" the position is omitted, as in Docker's client.
 * Return: err->code. */
int stack_fail(const struct deploy *d, const char *kind, const char *name, const char *verb,
               struct sw_err *err);
/** stack_place() - prefix @err with the position of the object in the compose file, if known.
 * Return: err->code. */
int stack_place(const struct deploy *d, const char *kind, const char *name, struct sw_err *err);

#endif
