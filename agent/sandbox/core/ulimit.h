/* SPDX-License-Identifier: Apache-2.0
 * ulimit.h - the names that people give to resource limits. Pure. Source: getrlimit(2). */
#ifndef SWARM_AGENT_SANDBOX_CORE_ULIMIT_H
#define SWARM_AGENT_SANDBOX_CORE_ULIMIT_H

#include <stdint.h>

/** ulimit_resource() - "nofile" to RLIMIT_NOFILE; -1: no such name. */
int ulimit_resource(const char *name);
/** ulimit_name() - the other way round; "?" when it has none. */
const char *ulimit_name(uint32_t resource);

#endif
