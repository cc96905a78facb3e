/* SPDX-License-Identifier: Apache-2.0
 * converge.h - the progress bars of Docker's client, and whether they are full. Pure.
 *
 * wait.c reads the tasks and calls converge_step(). The kind of service is fixed by the first step. Which replicas
 * are up, and which failure is final, is decided by common/rules/service/verdict.h. That runs on the
 * tasks that the bars show, so the requests are those of Docker's client. */
#ifndef SWARM_CLI_CMD_SERVICE_CONVERGE_H
#define SWARM_CLI_CMD_SERVICE_CONVERGE_H

#include "cli/base/js.h"
#include "cli/render/progress.h"
#include "common/base/err.h"

struct converge {
    bool initialized;
    bool done;
    struct strv slots; /* replicated: slot numbers in the order first seen, as text */
    struct strv nodes; /* global job: nodes of the first step */
    int64_t iteration; /* jobs */
    const json_t
        *not_restarted; /* a task whose failure is final, or NULL; borrowed from the last input */
};

struct converge_input {
    const json_t *service;
    const json_t *tasks;        /* those of the current spec */
    const json_t *active_nodes; /* ID -> node, for those that are not down */
    bool rollback;
    bool until_complete; /* a running task does not count; see converge_runs_once() */
};

/** converge_step() - draw and judge. Return: 0, *converged set; SW_E_INVALID for an odd service. */
[[nodiscard]] int converge_step(struct converge *c, const struct converge_input *in,
                                struct progress *p, bool *converged, struct sw_err *err);
void converge_fini(struct converge *c);
bool converge_is_job(const json_t *service);
/** converge_runs_once() - true for a replicated service that does not restart completed tasks. */
bool converge_runs_once(const json_t *service);

#endif
