/* SPDX-License-Identifier: Apache-2.0
 * copy.h - copies files into or out of a container as a tar stream (docker cp, export, commit),
 * or those of a volume.
 *
 * swarm-unpack does the work, confined to the container's files. A thread of swarmd waits for it,
 * and the tar stream passes through the loop. */
#ifndef SWARM_AGENT_CONTAINER_COPY_H
#define SWARM_AGENT_CONTAINER_COPY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/sandbox/core/userns.h"
#include "common/base/err.h"

struct copy; /* opaque */
struct unpackers;
struct uv_loop_s;

struct copy_options {
    struct uv_loop_s *loop;      /* borrowed */
    struct unpackers *unpackers; /* image_unpackers(); borrowed until the loop ends */
    bool in;                     /* true: extract into @dir; false: archive from @dir */
    int dir;                     /* a directory; owned, also on failure */
    /* the container's root if @in; the list of paths with UNPACK_DIFF or UNPACK_WITHOUT; otherwise
     * -1. Owned like @dir. */
    int root;
    /* The path of a volume's directory, for UNPACK_VOLUME_IN or UNPACK_VOLUME_OUT; copied. @dir and
     * @root must then be -1. NULL for a container. For UNPACK_VOLUME_LIST it is an empty directory, @in is
     * true, and @dir is the file that gets the list. */
    const char *volume;
    uint32_t flags; /* enum unpack_flags */
    uint32_t uid, gid, mode;
    struct userns_map ids; /* see agent/image/unpack/unpack.h */
    const char *name, *as; /* see agent/image/unpack/unpack.h */
};

struct copy_events {
    void (*data)(void *arg, const void *p, size_t len); /* the next part of the archive */
    void (*drained)(void *arg); /* all that copy_write() had to queue has been consumed */
    /** done() - called once and last; the copy is freed. @err: NULL on success. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
    /** lacks_root() - called before done() if the archive for a volume has no entry "./". May be NULL. */
    void (*lacks_root)(void *arg);
};

/** copy_start() - @out: valid until done() or copy_cancel(). @events: copied. Return: 0, -errno. */
[[nodiscard]] int copy_start(struct copy **out, const struct copy_options *o,
                             const struct copy_events *events, struct sw_err *err);
/** copy_write() - send the next part of the archive. @p: copied. Return: the number of bytes
 * queued. */
size_t copy_write(struct copy *c, const void *p, size_t len);
void copy_write_end(struct copy *c);
void copy_pause(struct copy *c, bool pause); /* suspends or resumes data() */
/** copy_cancel() - no callback follows. Files that were already copied stay. */
void copy_cancel(struct copy *c);

#endif
