/* SPDX-License-Identifier: Apache-2.0
 * records.h - build cache records: those of agent/build plus the cached build contexts. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_RECORDS_H
#define SWARM_AGENT_BUILD_BUILDKIT_RECORDS_H

#include "agent/build/build.h"

struct solve_host;

/** records_usage(), records_prune() - like builds_usage() and builds_prune(), with one additional
 * record for the contexts. */
[[nodiscard]] int records_usage(const struct solve_host *host, build_records *done, void *arg,
                                struct sw_err *err);
[[nodiscard]] int records_prune(const struct solve_host *host, const struct build_prune *what,
                                struct sw_err *err);

#endif
