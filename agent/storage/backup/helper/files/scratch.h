/* SPDX-License-Identifier: Apache-2.0
 * scratch.h - a temporary directory in the work directory.
 *
 * Its owner holds a lock on it. What a killed process has left is removed when the next one is created. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_SCRATCH_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_SCRATCH_H

#include "agent/storage/backup/helper/operation.h"

struct scratch { /* initialize with zeros */
    struct operation *op;
    char *dir;        /* it is locked, and contains only @path */
    const char *name; /* the last component of @dir */
    char *path;       /* the directory for the owner's files, which may get any mode */
    int lock;
};

/** scratch_init() - create it. Return: 0; SW_E_CANCELED; -errno. Call scratch_fini() in any case. */
[[nodiscard]] int scratch_init(struct scratch *s, struct operation *op, struct sw_err *err);
/** scratch_fini() - remove it with its files. */
void scratch_fini(struct scratch *s);
/** scratch_room() - the bytes that can be written without using the part of the disk that is left to
 * containers and to the node's state. Negative if that part is in use already. */
int64_t scratch_room(const struct operation *op);

#endif
