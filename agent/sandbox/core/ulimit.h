/* SPDX-License-Identifier: Apache-2.0
 * ulimit.h - converts between --ulimit names and RLIMIT_* numbers. Source: getrlimit(2). */
#ifndef SWARM_AGENT_SANDBOX_CORE_ULIMIT_H
#define SWARM_AGENT_SANDBOX_CORE_ULIMIT_H

#include <stdint.h>

/** ulimit_resource() - RLIMIT_NOFILE for "nofile", and so on; -1 for an unknown name. */
[[nodiscard]] int ulimit_resource(const char *name);
/** ulimit_name() - the inverse of ulimit_resource(); "?" for an unknown resource. */
const char *ulimit_name(uint32_t resource);

#endif
