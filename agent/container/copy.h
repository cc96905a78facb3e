/* SPDX-License-Identifier: Apache-2.0
 * copy.h - files out of a container and into it, as a tar.
 *
 * swarm-unpack does it: only the container's files are in its reach. A thread of ours waits for it,
 * the tar passes through the loop. */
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
    bool in;                     /* a tar into @dir; else one of it */
    int dir;                     /* folder; owned, also on failure */
    int root;       /* in: of the container; UNPACK_DIFF, UNPACK_WITHOUT: the list; owned,
                               too. -1 */
    uint32_t flags; /* enum unpack_flags */
    uint32_t uid, gid, mode;
    struct userns_map ids; /* as of struct unpack_order */
    const char *name, *as; /* out: as of struct unpack_order */
};

struct copy_events {
    void (*data)(void *arg, const void *p, size_t len); /* out: more of the tar */
    void (*drained)(void *arg);                         /* in: what was written is taken */
    /** done() - once, the last; the copy is gone. @err: NULL: all of it is there. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

/** copy_start() - @out: valid until done() or copy_cancel(). @events: copied. Return: 0, -errno. */
int copy_start(struct copy **out, const struct copy_options *o, const struct copy_events *events,
               struct sw_err *err);
/** copy_write() - more of the tar; copied. Return: bytes that wait. */
size_t copy_write(struct copy *c, const void *p, size_t len);
void copy_write_end(struct copy *c);
void copy_pause(struct copy *c, bool pause); /* data() */
/** copy_cancel() - no event follows; what has been copied stays. */
void copy_cancel(struct copy *c);

#endif
