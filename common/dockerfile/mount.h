/* SPDX-License-Identifier: Apache-2.0
 * mount.h - parse RUN --mount flags, such as "--mount=type=cache,target=/x". No I/O. */
#ifndef SWARM_COMMON_DOCKERFILE_MOUNT_H
#define SWARM_COMMON_DOCKERFILE_MOUNT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

enum run_mount_type {
    RUN_MOUNT_BIND,  /* a path from the context, a stage or an image */
    RUN_MOUNT_CACHE, /* a directory that persists between builds, keyed by its ID */
    RUN_MOUNT_TMPFS,
    RUN_MOUNT_SECRET, /* a file in memory, or an environment variable */
    RUN_MOUNT_SSH,    /* the socket of the client's SSH agent */
};

enum run_mount_sharing {
    RUN_MOUNT_SHARED,  /* concurrent commands share the directory */
    RUN_MOUNT_PRIVATE, /* concurrent commands get separate directories */
    RUN_MOUNT_LOCKED,  /* concurrent commands wait for each other */
};

struct run_mount {
    enum run_mount_type type;
    enum run_mount_sharing sharing;
    char *source, *target, *id, *from; /* as written; NULL if absent */
    char *env;                         /* secret: the environment variable to set */
    bool read_only, required;
    int64_t size_bytes; /* tmpfs; 0: no limit */
    bool owned;         /* uid, gid or mode was given */
    uint32_t uid, gid, mode;
};

/** run_mount_parse() - parse @flag, with or without its "--mount=" prefix. @out must be zeroed, and
 * needs run_mount_fini() even after a failure.
 * Return: 0; SW_E_INVALID with Docker's message. */
[[nodiscard]] int run_mount_parse(const char *flag, struct run_mount *out, struct sw_err *err);
void run_mount_fini(struct run_mount *m);

#endif
