/* SPDX-License-Identifier: Apache-2.0
 * run.h - run the programs that swarmd needs and check their versions. */
#ifndef SWARM_AGENT_DAEMON_PREFLIGHT_RUN_H
#define SWARM_AGENT_DAEMON_PREFLIGHT_RUN_H

#include "agent/daemon/preflight/preflight.h"

/** preflight_ask_version() - run "<dir>/<p->name> --version"; blocks, 5 s at most
 * @p:   name is set; the rest is filled
 * @dir: NULL: unknown, counts as absent
 *
 * syscalls: those of sw_run() */
void preflight_ask_version(struct preflight_program *p, const char *dir, const char *version);

#endif
