/* SPDX-License-Identifier: Apache-2.0
 * service_why.h - "swarm service why". */
#ifndef SWARM_CLI_CMD_SERVICE_SERVICE_WHY_H
#define SWARM_CLI_CMD_SERVICE_SERVICE_WHY_H

#include "cli/cmd/common.h"

/** service_why_run() - print the report on a service. Return: 0, whatever the report says; < 0 if
 * it cannot be fetched. */
[[nodiscard]] int service_why_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** service_why_text() - append @report, the answer of GET /services/{id}/why, as text for a
 * terminal. Its nodes are sorted in place. @now_ns: since 1970. */
void service_why_text(struct sw_buf *out, json_t *report, int64_t now_ns);
/** service_why_task() - append an empty line and @t, one of the tasks of such a report. */
void service_why_task(struct sw_buf *out, const json_t *t, int64_t now_ns);
/** service_why_output() - append only the part with the task's last output @text. */
void service_why_output(struct sw_buf *out, const char *text);

#endif
