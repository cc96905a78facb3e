/* SPDX-License-Identifier: Apache-2.0
 * archive_stat.h - resolves the path of docker cp on a thread of its own, because a file system
 * mounted in the container may hang. */
#ifndef SWARM_AGENT_API_CONTAINER_ARCHIVE_STAT_H
#define SWARM_AGENT_API_CONTAINER_ARCHIVE_STAT_H

#include "agent/api/container/archive_path.h"
#include "agent/sandbox/core/userns.h"
#include "common/base/buf.h"
#include "common/io/work.h"

struct ctr;
struct servers;

enum archive_for {
    ARCHIVE_FROM,
    ARCHIVE_INTO,
    ARCHIVE_INTO_READ_ONLY, /* like ARCHIVE_INTO, with ctr_files_allow_writes() */
    ARCHIVE_WHOLE
};

struct archive_query {
    enum archive_for what;
    const char *path;              /* as sent by the client; unused for ARCHIVE_WHOLE */
    bool only_stat;                /* for HEAD; no file is copied */
    const char *name;              /* the client's name for the container, for error messages */
    const char *reached;           /* the path for ctr_files_new() */
    const struct servers *servers; /* likewise */
};

struct archive_found {
    bool lacks_volume;       /* see ctr_files_lack_volume(); the path was not resolved then */
    bool link_lacks_volume;  /* the same for what the entry links to; @target may be a link then */
    int dir;                 /* the directory; closed unless the callback takes it */
    int root;                /* ARCHIVE_INTO: the container's root; closed likewise */
    int lease;               /* hold it while the files are in use; closed likewise; -1 if none */
    struct archive_path at;  /* ARCHIVE_FROM: the entry in @dir */
    struct stat st;          /* of that entry */
    char target[PATH_MAX];   /* symlink target as the container sees it, or "" */
    struct sw_buf unmounted; /* ARCHIVE_INTO: see ctr_files_check_mounts() */
    uint32_t uid, gid;       /* the container's user */
    struct userns_map ids;   /* the ID mapping of its user namespace */
};

/**
 * archive_stat() - resolve a path in the container's file system
 * @q:    borrowed for the call
 * @done: called once, on the loop. @found is a borrowed struct archive_found, or NULL with @err:
 *        SW_E_NOT_FOUND, SW_E_FORBIDDEN, SW_E_DEADLINE and others
 *
 * Return: 0; < 0: @done is not called.
 */
int archive_stat(struct sw_work **out, struct uv_loop_s *loop, const struct ctr *b,
                 const struct archive_query *q,
                 void (*done)(void *arg, void *found, const struct sw_err *err), void *arg,
                 struct sw_err *err);

#endif
