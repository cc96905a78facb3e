/* SPDX-License-Identifier: Apache-2.0
 * run_result.h - whether one run of a job has ended, and how. No clock and no requests. */
#ifndef SWARM_CLI_CMD_SERVICE_RUN_RESULT_H
#define SWARM_CLI_CMD_SERVICE_RUN_RESULT_H

#include "cli/base/js.h"
#include "common/base/err.h"

#define RUN_EXIT_TIMEOUT 124 /* as timeout(1) */
#define RUN_EXIT_ERROR   125 /* as "docker run" */

enum run_progress {
    RUN_ACTIVE,
    RUN_IDLE, /* no task is active, but the leader may be about to create one */
    RUN_ENDED,
};

struct run_result {
    enum run_progress progress;
    int status;                   /* the exit status, unless the run is active */
    char message[SW_ERR_MSG_MAX]; /* why @status is not 0 */
};

/** run_result() - the result of run number @iteration of @service. @tasks: those of that run, oldest
 * first. Both are borrowed objects of the API. */
struct run_result run_result(const json_t *service, int64_t iteration, const json_t *tasks);

#endif
