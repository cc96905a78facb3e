/* SPDX-License-Identifier: Apache-2.0
 * task_select.h - find the tasks that an operand such as "web" or "web.2" names. */
#ifndef SWARM_CLI_CMD_SERVICE_TASK_SELECT_H
#define SWARM_CLI_CMD_SERVICE_TASK_SELECT_H

#include "cli/cmd/names.h"

#define TASK_SELECT_HELP                                                                           \
    "A task is named as in \"service ps\": SERVICE.SLOT, or SERVICE.NODE for a global\nservice. "  \
    "Its ID or the name of its container works too."

/**
 * task_select() - append the tasks that @operand names to the JSON array @out
 * @operand: SERVICE, SERVICE.SLOT or SERVICE.NODE select the tasks that have a process and are meant
 *           to keep it: healthy ones first, then by slot. A task's ID, a prefix of it or the name of
 *           its container select that task in any state.
 *
 * Return: 0, also if nothing is running; SW_E_NOT_FOUND if there is no such service, node or task.
 */
[[nodiscard]] int task_select(struct cli *cli, const char *operand, json_t *out,
                              struct sw_err *err);
/** task_select_some() - like task_select() with an empty @out, but SW_E_NOT_FOUND if it stays
 * empty. */
[[nodiscard]] int task_select_some(struct cli *cli, const char *operand, json_t *out,
                                   struct sw_err *err);
/** task_select_all() - append the tasks of all services, as task_select() does for one. */
[[nodiscard]] int task_select_all(struct cli *cli, json_t *out, struct sw_err *err);

/** task_container() - what to call the container of @task in requests. Release with sw_free(). */
char *task_container(struct names *names, const json_t *task);

#endif
