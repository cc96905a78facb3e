/* SPDX-License-Identifier: Apache-2.0
 * machine.h - repeats the startup checks of swarmd (agent/daemon/preflight) in a child process. */
#ifndef SWARM_AGENT_CLUSTER_DIAGNOSE_MACHINE_H
#define SWARM_AGENT_CLUSTER_DIAGNOSE_MACHINE_H

#include <jansson.h>

#include "common/io/work.h"

/** machine_start() - run this program with its own arguments and --check. @out, @done and the
 * result are those of sw_work_start().
 *
 * syscalls: those of sw_run() */
int machine_start(struct sw_work **out, struct uv_loop_s *loop,
                  void (*done)(void *arg, void *data, const struct sw_err *err), void *arg,
                  struct sw_err *err);
/** machine_json() - the part "Machine", from the @data of a job that succeeded. Release with
 * json_decref(). */
json_t *machine_json(const void *data);

#endif
