/* SPDX-License-Identifier: Apache-2.0
 * stack_deploy.h - what the files of "stack deploy" share. */
#ifndef SWARM_CLI_CMD_STACK_STACK_DEPLOY_H
#define SWARM_CLI_CMD_STACK_STACK_DEPLOY_H

#include "cli/cmd/stack/stack.h"

struct deploy {
    struct cli *cli;
    struct client *client;
    const struct args *args;
    const char *stack;
    json_t *wanted;   /* of compose_convert() */
    json_t *services; /* name -> existing service of the stack */
    struct strv ids;  /* of all services, to wait for */
    struct strv made; /* paths of what this run made before them */
};

/** stack_check() - all that only the cluster knows and that would refuse the stack: external
 * networks, secrets and configs that are not there, published ports that others have. */
int stack_check(struct deploy *d, struct sw_err *err);
/** stack_fail() - "<place>: failed to <verb> <kind> <name>: <the daemon's words>". Return:
 * err->code. The stock client says no place; called as docker neither do we. */
int stack_fail(const struct deploy *d, const char *kind, const char *name, const char *verb,
               struct sw_err *err);
/** stack_place() - put the place of @kind @name in the file before the message, when it is known.
 * Return: err->code. */
int stack_place(const struct deploy *d, const char *kind, const char *name, struct sw_err *err);

#endif
