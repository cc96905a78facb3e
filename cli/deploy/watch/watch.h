/* SPDX-License-Identifier: Apache-2.0
 * watch.h - send a request about a stack to the leader, and follow it, or a change of services, to its result.
 * manager/api/stack/README.md has the protocol. The leader goes on without this client. */
#ifndef SWARM_CLI_DEPLOY_WATCH_WATCH_H
#define SWARM_CLI_DEPLOY_WATCH_WATCH_H

#include "cli/cmd/common.h"

enum stack_request { STACK_DEPLOY, STACK_ROLLBACK, STACK_REMOVAL };

struct stack_watch { /* all borrowed */
    const char *stack;
    const json_t *plan;     /* the leader's response to the request */
    const json_t *services; /* in place of those two: the body of POST /services/watch */
    enum stack_request request;
    bool awaits_tasks; /* of a removal that has its result */
    bool waits;        /* false: only until the objects are written */
    bool is_quiet;
    bool shows_only_slow; /* of the services; a success then ends with a line about the stack */
    bool shows_survival;  /* after a success, if it is news */
    const json_t *former_survival; /* of survival_read() */
    int64_t timeout_ns;            /* it ends only the waiting; 0: none */
};

/** stack_send() - client_call() for a request that is safe to repeat, which it does while there is no answer.
 * Return: as client_call() and poll_until(). */
[[nodiscard]] int stack_send(struct cli *cli, const char *method, const char *path,
                             const json_t *body, json_t **plan, struct sw_err *err);
/** stack_send_ms() - how long a request with a body of @len_bytes may take. */
unsigned stack_send_ms(size_t len_bytes);
/** stack_patience_ns() - the member "Patience" of a request with these options. */
int64_t stack_patience_ns(const struct args *args);
/** stack_watch() - show the progress, and explain any result but success. Return: the exit status, 0 or 1;
 * -1 if the daemon refuses to watch @o->services, as dockerd does, and nothing was explained. */
[[nodiscard]] int stack_watch(struct cli *cli, const struct stack_watch *o);

#endif
