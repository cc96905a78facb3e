/* SPDX-License-Identifier: Apache-2.0
 * run_files.h - files that a RUN command gets in memory only: secrets, and here-documents that are
 * scripts. They are never written to a layer, the cache or the disk. */
#ifndef SWARM_AGENT_BUILD_RUN_FILES_H
#define SWARM_AGENT_BUILD_RUN_FILES_H

#include "agent/sandbox/container.h"
#include "common/base/err.h"

struct run_files { /* {0} is empty */
    struct container_file *v;
    size_t n;
};

/** run_files_add() - @file: copied. Return: 0; -ENOMEM. */
int run_files_add(struct run_files *f, const struct container_file *file, struct sw_err *err);
void run_files_fini(struct run_files *f); /* wipes their content */

#endif
