/* SPDX-License-Identifier: Apache-2.0
 * bytecode.h - the directories in which Python caches what it has compiled. Their content is never data. Pure.
 * Source: PEP 3147. */
#ifndef SWARM_COMMON_RULES_SERVICE_BYTECODE_H
#define SWARM_COMMON_RULES_SERVICE_BYTECODE_H

#include <string.h>

#define SW_BYTECODE_DIRECTORY "__pycache__"

/** sw_path_is_in_bytecode() - true if @path, which has at least two components, is such a directory or below one. */
static inline bool sw_path_is_in_bytecode(const char *path)
{
    const char *last = strrchr(path, '/');

    return strstr(path, "/" SW_BYTECODE_DIRECTORY "/") != nullptr ||
           (last != nullptr && strcmp(last + 1, SW_BYTECODE_DIRECTORY) == 0);
}

#endif
