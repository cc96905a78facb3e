/* SPDX-License-Identifier: Apache-2.0
 * child.h - a run of swarm-unpack, which reads strangers' archives (agent/image/unpack/unpack.h).
 *
 * It is a program of its own so that swarmd, which has threads, needs no fork(2) without exec, and
 * libarchive with all that it brings is in memory only while it works. One run does any number of
 * jobs, one after the other. */
#ifndef SWARM_AGENT_IMAGE_CHILD_H
#define SWARM_AGENT_IMAGE_CHILD_H

#include <sys/types.h>

#include "agent/image/image.h"
#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/unpack.h"

#define CHILD_SILENCE_MS 60000

struct child {
    pid_t pid;      /* swarm-unpack; 0: does not run */
    int socket;     /* orders */
    int out;        /* frames of the job under way */
    int silence_ms; /* how long that may make no progress */
};
#define CHILD_INIT                                                                                 \
    {                                                                                              \
        0, -1, -1, 0                                                                               \
    }

struct child_job {
    enum unpack_job job;
    int in;   /* input, borrowed. COPY_OUT: the source directory */
    int out;  /* PACK, COPY_OUT: the output tar. COPY_IN: the destination directory. Borrowed */
    int root; /* COPY_IN: the container's root. UNPACK_DIFF: the opaque list. Borrowed */
    const char *dir; /* the job's root directory, which must exist; NULL for COPY_* */
    uint32_t flags, uid, gid, mode; /* this and the following are for COPY_*: see unpack.h */
    const char *name, *as;          /* NULL: "" */
    struct userns_map ids;
    struct image_limits limits;
    int silence_ms; /* 0: CHILD_SILENCE_MS */
};

/** child_spawn() - start @path with @socket as its standard input and no other inherited
 * descriptor. @env is as in environ(7).
 * Return: 0, or a positive errno. */
[[nodiscard]] int child_spawn(const char *path, char *const env[], int socket, pid_t *pid);
/** child_open() - start the program @path. It ends with the thread that calls. */
[[nodiscard]] int child_open(struct child *c, const char *path, struct sw_err *err);
/** child_start() - blocks until the job has shed its rights; from then on it is as slow as its
 * input. Return: 0; SW_E_DEADLINE; SW_E_PROTOCOL; SW_E_INVALID with its own words; -errno. */
[[nodiscard]] int child_start(struct child *c, const struct child_job *job, struct sw_err *err);
/** child_read() - the next frame, blocks. A job that waits for input makes progress. PACK waits for
 * whoever takes the tar, and may do so for ever. Return: as frame_read(); SW_E_INVALID with the
 * words of FRAME_ERROR. */
[[nodiscard]] int child_read(struct child *c, int cancel_fd, struct frame *out, struct sw_err *err);
/** child_wait() - for the job's end, blocks. Return: 0; SW_E_PROTOCOL when that was not normal;
 * SW_E_CANCELED; SW_E_DEADLINE when it stays though it has nothing left to do. */
[[nodiscard]] int child_wait(struct child *c, int cancel_fd, struct sw_err *err);
/** child_close() - end the program and whatever it does, then wait. Fine on CHILD_INIT. */
void child_close(struct child *c);

#endif
