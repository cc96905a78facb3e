/* SPDX-License-Identifier: Apache-2.0
 * verdict.h - the option --wait of the commands that change services or drain a node.
 *
 * A command calls verdict_expect() after each of its requests, and verdict_wait() at the end. */
#ifndef SWARM_CLI_CMD_VERDICT_VERDICT_H
#define SWARM_CLI_CMD_VERDICT_VERDICT_H

#include "cli/cmd/common.h"
#include "cli/cmd/verdict/finding.h"
#include "cli/render/progress.h"

/* clang-format off */
#define VERDICT_OPTIONS(help)                                                                      \
    OPTION_BOOL("wait", 0, help),                                        \
    { "wait-timeout", 0, OPT_DURATION, NULL, "Like --wait, and fail after this time (0 for no limit)", "10m", cmd_check_timeout, false }
#define VERDICT_SERVICE_OPTIONS                                                                    \
    VERDICT_OPTIONS("Fail unless the result runs and is healthy; a rollback is a failure")
/* clang-format on */

struct awaited;

struct verdict { /* initialize with zeros, and release with verdict_fini() */
    struct awaited *services;
    size_t n;
};

struct verdict_request { /* all copied */
    const char *id;      /* of the service */
    const char *name;
    const json_t *before; /* the service as read before the request; NULL if that has created it */
    bool is_rollback;
    bool until_complete; /* if the service runs once, it must complete */
};

/** verdict_is_requested() - true if @args has --wait, or --wait-timeout without --wait=false. */
bool verdict_is_requested(const struct args *args);
/** verdict_check_options() - Return: 0; SW_E_INVALID if that is combined with --detach. */
[[nodiscard]] int verdict_check_options(const struct args *args, struct sw_err *err);
/** verdict_timeout_ns() - the value of --wait-timeout or its default; 0: none. */
int64_t verdict_timeout_ns(const struct args *args);

/** verdict_expect() - add a service whose request has just succeeded, and read it at once, so that
 * later changes can be told from this one. It does nothing unless verdict_is_requested(). */
void verdict_expect(struct verdict *v, struct cli *cli, const struct args *args,
                    const struct verdict_request *request);
/** verdict_wait() - wait until all services are ready at the same time, or one has failed, and print
 * the result. Return: the exit status, 0 or 1. */
[[nodiscard]] int verdict_wait(struct verdict *v, struct cli *cli, const struct args *args);
void verdict_fini(struct verdict *v);

struct verdict_line { /* the state of verdict_show(); initially zero */
    struct finding shown;
    int64_t since_ns;
    bool is_printed; /* in full */
};

/** verdict_show() - show @f as the progress line of the service or node @name. A reason for waiting that
 * does not fit the terminal is also printed once in full, if it lasts. @now_ns is monotonic. */
void verdict_show(struct progress *p, struct verdict_line *l, const char *name,
                  const struct finding *f, int64_t now_ns);
/** verdict_explain() - print @f, which has failed or is pending at the timeout, on stderr, and then
 * describe @task unless that is NULL. */
void verdict_explain(struct cli *cli, const struct args *args, const char *name,
                     const struct finding *f, const json_t *task);

#endif
