/* SPDX-License-Identifier: Apache-2.0
 * run.h - RUN: execute one command in a temporary container. */
#ifndef SWARM_AGENT_BUILD_RUN_H
#define SWARM_AGENT_BUILD_RUN_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/sandbox/container.h"
#include "common/base/err.h"
#include "common/base/list.h"
#include "swarm/v1/container.pb-c.h"

struct ctr_table;
struct run; /* opaque */
struct standalone_table;
struct uv_loop_s;

/* Files that a command gets in memory only: secrets, and here-documents that are scripts. They are
 * never written to a layer, the cache or the disk. */
struct run_files { /* {0} is empty */
    struct container_file *v;
    size_t n;
};

/** run_files_add() - @file: copied. Return: 0; -ENOMEM. */
[[nodiscard]] int run_files_add(struct run_files *f, const struct container_file *file,
                                struct sw_err *err);
void run_files_fini(struct run_files *f); /* wipes their content */

struct run_events {
    void (*started)(void *arg, const char *id);
    void (*output)(void *arg, int stream, const void *p, size_t len); /* 1 or 2 */
    /** done() - the command has exited, or could not be started (@err). Its changes remain
     * available through run_layer() until run_end(). */
    void (*done)(void *arg, int code, const struct sw_err *err);
};

struct run_options {
    struct uv_loop_s *loop;      /* borrowed */
    struct ctr_table *ctr_table; /* borrowed */
    Swarm__V1__ContainerConfig *spec;
    struct run_files *files; /* its content is moved into the run */
    struct sw_list *all;     /* list that holds the run until it is freed; see runs_free() */
};

/** run_start() - takes ownership of @o->spec and @o->files. */
void run_start(struct run **out, const struct run_options *o, const struct run_events *events,
               void *arg);
/** run_layer() - the path of the container's upper directory.
 * Return: a string for sw_free(). */
char *run_layer(const struct run *r);
/** run_has_oom_kill() - after done(), whether the OOM killer has killed a process of the command. */
bool run_has_oom_kill(const struct run *r);
void run_pause(struct run *r, bool pause); /* pauses output() */
/** run_end() - stop the container if necessary and remove it. No further event is delivered. */
void run_end(struct run *r);
/** run_keep() - after done(), turn the stopped container into a standalone container of @table.
 * Return: true, and the run has been freed; false if that failed and run_end() is still needed. */
bool run_keep(struct run *r, struct standalone_table *table);
/** runs_free() - free the remaining runs at shutdown. The next swarmd removes their containers. */
void runs_free(struct sw_list *all);

#endif
