/* SPDX-License-Identifier: Apache-2.0
 * last_write.h - whether a file below some paths has been modified since a time.
 * It blocks, on a network file system perhaps for ever. Any thread. syscalls: newfstatat, getdents64 */
#ifndef SWARM_AGENT_CLUSTER_WORKER_FILES_LAST_WRITE_H
#define SWARM_AGENT_CLUSTER_WORKER_FILES_LAST_WRITE_H

#include <stdint.h>

#include "common/base/strs.h"

constexpr int64_t LAST_WRITE_UNKNOWN = -1;

/** last_write_find() - the newest mtime of the files and directories at and below @paths, in nanoseconds since 1970. The search ends at
 * the first one that is at least @enough_ns. Python's bytecode does not count, and neither does the ctime, because entrypoints run chown.
 * Return: that time; LAST_WRITE_UNKNOWN after an error, or beyond 200,000 entries or 32 levels. */
int64_t last_write_find(const struct sw_strs *paths, int64_t enough_ns);

#endif
