/* SPDX-License-Identifier: Apache-2.0
 * task_report.h - print the state, the error and the last output of a task. */
#ifndef SWARM_CLI_CMD_VERDICT_TASK_REPORT_H
#define SWARM_CLI_CMD_VERDICT_TASK_REPORT_H

#include "cli/cmd/command.h"

/** task_report() - describe @task, a borrowed object of the API or NULL, on stderr. Each of its two
 * requests has a timeout, and one that fails only shortens the report. */
void task_report(struct cli *cli, const json_t *task);
/** task_report_id() - likewise for the task @id, which may be "" or deleted. @output is used if the cluster
 * has no other, and may be "". */
void task_report_id(struct cli *cli, const char *id, const char *output);

#endif
