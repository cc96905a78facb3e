/* SPDX-License-Identifier: Apache-2.0
 * archive_stat.h - finds the files that docker cp means, away from the loop: what is mounted in a
 * container may not answer. */
#ifndef SWARM_AGENT_API_CONTAINER_ARCHIVE_STAT_H
#define SWARM_AGENT_API_CONTAINER_ARCHIVE_STAT_H

#include "agent/api/container/archive_path.h"
#include "agent/sandbox/core/userns.h"
#include "common/io/thread_job.h"

struct ctr;

enum archive_for { ARCHIVE_FROM, ARCHIVE_INTO, ARCHIVE_WHOLE };

struct archive_found {
    int dir;                /* the folder; take it, or it is closed */
    int root;               /* ARCHIVE_INTO: the container's; the same */
    int lease;              /* likewise; held while the files are used. -1: none */
    struct archive_path at; /* ARCHIVE_FROM: in @dir */
    struct stat st;         /* of it */
    char target[PATH_MAX];  /* of a link, as the container sees it; else "" */
    uint32_t uid, gid;      /* whom the container runs as */
    struct userns_map ids;  /* of its user namespace */
};

/**
 * archive_stat() - once, and @done comes from the loop
 * @path: as the client has it; not for ARCHIVE_WHOLE. @name: what he calls the container
 * @done: @found: borrowed; NULL with @err: SW_E_NOT_FOUND, SW_E_FORBIDDEN, SW_E_DEADLINE ...
 * Return: 0; < 0: @done does not come.
 */
int archive_stat(struct sw_thread_job **out, struct uv_loop_s *loop, const struct ctr *b,
                 enum archive_for what, const char *path, const char *name,
                 void (*done)(void *arg, void *found, const struct sw_err *err), void *arg,
                 struct sw_err *err);

#endif
