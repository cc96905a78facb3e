/* SPDX-License-Identifier: Apache-2.0
 * run.h - RUN: one command in a container of its own. */
#ifndef SWARM_AGENT_BUILD_RUN_H
#define SWARM_AGENT_BUILD_RUN_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/build/run_files.h"
#include "common/base/err.h"
#include "common/base/list.h"
#include "swarm/v1/container.pb-c.h"

struct ctr_table;
struct run; /* opaque */
struct uv_loop_s;

struct run_events {
    void (*started)(void *arg, const char *id);
    void (*output)(void *arg, int stream, const void *p, size_t len); /* 1 or 2 */
    /** done() - it has ended, or could not be started: @err. Its files rest: run_layer(). */
    void (*done)(void *arg, int code, const struct sw_err *err);
};

struct run_options {
    struct uv_loop_s *loop;      /* borrowed */
    struct ctr_table *ctr_table; /* borrowed */
    Swarm__V1__ContainerConfig *spec;
    struct run_files *files; /* emptied */
    struct sw_list *all;     /* has it until it is gone: runs_free() */
};

/** run_start() - @o: what it has is owned, also on failure. Return: 0; -ENOMEM. */
int run_start(struct run **out, const struct run_options *o, const struct run_events *events,
              void *arg, struct sw_err *err);
/** run_layer() - folder with what it has changed. Return: sw_free(); NULL when memory is gone. */
char *run_layer(const struct run *r);
void run_pause(struct run *r, bool pause); /* output() */
/** run_end() - the container goes, also one that runs. No event follows. */
void run_end(struct run *r);
/** runs_free() - all that are there yet, when this process ends: the next one removes what they leave. */
void runs_free(struct sw_list *all);

#endif
