/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - report where the tasks of this node write, and whether they have done so.
 * Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_MOUNTS_H
#define SWARM_AGENT_CLUSTER_MOUNTS_MOUNTS_H

#include <stdbool.h>

#include "swarm/v1/objects.pb-c.h"

struct sw_strs;
struct task_mounts; /* opaque */
struct uv_loop_s;
struct volumes;
struct worker;
struct worker_task;

struct task_mounts_options {
    struct uv_loop_s *loop; /* all borrowed until task_mounts_free() */
    const char *state_dir;
    struct volumes *volumes;
    /** on_change() - what task_mounts_describe() reports has changed. */
    void (*on_change)(void *arg);
    void *arg;
};

/** task_mounts_new() - load the last report. Release with task_mounts_free(). */
struct task_mounts *task_mounts_new(const struct task_mounts_options *o);
void task_mounts_free(struct task_mounts *m); /* NULL is legal */
/** task_mounts_start() - @w, which is borrowed, has adopted its containers. */
void task_mounts_start(struct task_mounts *m, struct worker *w);

/** task_mounts_refresh() - a task or a volume has changed; look at all of them soon. @m may be NULL. */
void task_mounts_refresh(struct task_mounts *m);
/** task_mounts_may_start() - implements worker_options.may_start. */
bool task_mounts_may_start(struct task_mounts *m, const struct worker_task *t, uint64_t waited_ms);
/** task_mounts_list_data() - implements worker_options.list_data. */
bool task_mounts_list_data(struct task_mounts *m, const struct worker_task *t, struct sw_strs *out);
/** task_mounts_find_written() - implements worker_options.find_written. */
bool task_mounts_find_written(struct task_mounts *m, const struct worker_task *t, int64_t since_ns,
                              struct sw_strs *out);
/** task_mounts_describe() - add `mounts` and the contents of `volumes` to @d, which is complete
 * except for the images. It does no I/O. @m may be NULL. */
void task_mounts_describe(const struct task_mounts *m, Swarm__V1__NodeDescription *d);

struct task_mount {
    const char *path; /* on the host; borrowed until the next iteration of the loop */
    Swarm__V1__MountContent content;
    bool remote;
    bool is_file;
    bool written; /* false if it is empty, or no task has changed it */
};

/** task_mounts_examine() - look now at the mounts of tasks that are not known to hold data, so that a backup
 * misses none. That is done, and written slot volumes have their names, when task_mounts_is_examining() is
 * false. In these four functions, @m may be NULL. */
void task_mounts_examine(struct task_mounts *m);
bool task_mounts_is_examining(const struct task_mounts *m);
/** task_mounts_is_unwritten() - true if that has found only a project's files in the named @volume. */
bool task_mounts_is_unwritten(const struct task_mounts *m, const char *volume);
/** task_mounts_find() - the path of the host that has the @name in a backup. Return: false if there is none. */
bool task_mounts_find(const struct task_mounts *m, const char *name, struct task_mount *out);

/** task_mounts_on_session() - a session with the leader has begun. */
void task_mounts_on_session(struct task_mounts *m);
/** task_mounts_on_left() - the node is in no swarm, until the next session. */
void task_mounts_on_left(struct task_mounts *m);

#endif
