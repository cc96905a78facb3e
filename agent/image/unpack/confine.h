/* SPDX-License-Identifier: Apache-2.0
 * confine.h - what swarm-unpack gives up before it reads the first byte.
 *
 * All descriptors but its own three or four; the file system but one folder (a mount namespace of
 * its own, pivot_root into a nosuid, nodev, noexec bind mount); capabilities but those that
 * creating files of any owner takes; system calls but a list; and it is bounded by rlimits. It dies
 * with the thread that started it.
 *
 * syscalls: unshare, mount, pivot_root, umount2, prctl, capset, prlimit, seccomp */
#ifndef SWARM_AGENT_IMAGE_UNPACK_CONFINE_H
#define SWARM_AGENT_IMAGE_UNPACK_CONFINE_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/sandbox/core/userns.h"

struct confine_options {
    const char *dir;    /* all it sees; exists */
    bool no_links;      /* fail unless @dir is a canonical path */
    const char *copies; /* NULL, or a list for copies_mount() in @dir */
    bool make_files;    /* in the folder, which is read-only otherwise */
    bool read_files;    /* allow reading files regardless of their owner */
    bool all_xattrs;    /* also allow the extended attributes "trusted.*" */
    /* Directory descriptors that are used instead of @dir and then closed. @root is -1 if they are
     * not given. */
    int root, cwd;
    uint64_t file_bytes;   /* of one */
    int parent;            /* process it ends with */
    struct userns_map ids; /* with @root: run in a user namespace with these ID mappings */
};

/** confine() - Return: 0; 1: reported by job_fail(). */
[[nodiscard]] int confine(const struct confine_options *opt);

#endif
