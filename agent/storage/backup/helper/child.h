/* SPDX-License-Identifier: Apache-2.0
 * child.h - run a function in a child process, while the operation goes on sending heartbeats.
 *
 * It is for work that blocks on a file system, changes the root directory, or runs beside a request. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_CHILD_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_CHILD_H

#include <sys/types.h>

#include "agent/storage/backup/helper/operation.h"

struct child; /* opaque */

struct child_options { /* borrowed until child_free() */
    /** run() - called in the child, where @op reports nothing. Return: 0; < 0. */
    int (*run)(struct operation *op, void *data, struct sw_err *err);
    void *data;
    size_t size;      /* this many bytes of @data are copied back if run() has succeeded */
    const char *what; /* for messages, such as "list the files" */
    bool may_be_idle; /* it waits in one system call, so its progress cannot be measured */
};

/** child_start() - @out: returned, release with child_free(). Return: 0; -errno. */
[[nodiscard]] int child_start(struct child **out, struct operation *op,
                              const struct child_options *o, struct sw_err *err);
/** child_wait() - Return: the result of run(); SW_E_CANCELED; SW_E_DEADLINE if the child has used no CPU
 * time for the operation's timeout, or with may_be_idle for 12 hours. */
[[nodiscard]] int child_wait(struct child *c, struct sw_err *err);
/** child_free() - kills a child that still runs. */
void child_free(struct child *c);
SW_DEFINE_CLEANUP(child_free, struct child *);

/** child_cpu_ns() - the CPU time that the process @pid has used; 0 if that is unknown. */
int64_t child_cpu_ns(pid_t pid);

/** child_run() - child_start() and child_wait(). */
[[nodiscard]] int child_run(struct operation *op, const struct child_options *o,
                            struct sw_err *err);

#endif
