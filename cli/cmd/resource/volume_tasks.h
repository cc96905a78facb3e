/* SPDX-License-Identifier: Apache-2.0
 * volume_tasks.h - wait for the tasks that an operation on volumes has stopped.
 *
 * A task may be restarted or replaced, so it is identified by its slot. Jobs are ignored. */
#ifndef SWARM_CLI_CMD_RESOURCE_VOLUME_TASKS_H
#define SWARM_CLI_CMD_RESOURCE_VOLUME_TASKS_H

#include "cli/cmd/command.h"
#include "common/base/time.h"

#define VOLUME_TASKS_TIMEOUT_NS (120 * SW_NS_PER_S)

struct volume_tasks {  /* initialize with zeros, and release with volume_tasks_fini() */
    struct sw_buf url; /* lists the tasks; empty if there is nothing to wait for */
    json_t *slots;     /* "SERVICE-ID.SLOT" -> the name of the service, or "" until it is shown */
    bool quiet;
    bool wants_all; /* see volume_tasks_expect() */
};

/** volume_tasks_record() - before the operation, record the running tasks of the volumes in the first
 * @n arguments, each [NODE/]NAME. It does nothing with --detach. */
void volume_tasks_record(struct volume_tasks *t, struct cli *cli, const struct args *args,
                         size_t n);
/** volume_tasks_expect() - in place of that, if the tasks did not run before: expect all tasks of the @n
 * @volumes (borrowed) to run or complete. */
void volume_tasks_expect(struct volume_tasks *t, char *const *volumes, size_t n, bool quiet);
/**
 * volume_tasks_wait() - after the operation, wait until those tasks are running, and thus healthy
 * @node_id:    also wait for the volumes' other tasks on this node; "" for none
 * @timeout_ns: 0 checks only once
 * @operation:  for the error, such as "restore"
 *
 * Return: 0; < 0, with a message that says that the operation itself succeeded.
 */
[[nodiscard]] int volume_tasks_wait(struct volume_tasks *t, struct cli *cli, const char *node_id,
                                    int64_t timeout_ns, const char *operation, struct sw_err *err);
void volume_tasks_fini(struct volume_tasks *t);

#endif
