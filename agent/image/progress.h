/* SPDX-License-Identifier: Apache-2.0
 * progress.h - progress messages of a pull or push, in dockerd's JSON format.
 *
 * Threads write complete lines into a pipe, and the loop forwards them to the client.
 * Source: moby pkg/jsonmessage, pkg/streamformatter. */
#ifndef SWARM_AGENT_IMAGE_PROGRESS_H
#define SWARM_AGENT_IMAGE_PROGRESS_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

struct image_op;

struct progress {
    int in;  /* write end of the pipe, for the threads */
    int out; /* read end, for the loop */
    int cancel_fd;
    struct image_op *op; /* notified after each write; may be NULL */
};

/** progress_open() - the caller sets @op and @cancel_fd once the operation runs.
 * Return: 0; -errno. */
[[nodiscard]] int progress_open(struct progress *p, struct sw_err *err);
void progress_close(struct progress *p); /* accepts a zeroed or unopened struct */
/** progress_take() - pass everything written since the last call to @fn. Call it on the loop. */
void progress_take(struct progress *p, void (*fn)(const char *text, size_t len, void *arg),
                   void *arg);

/** progress_line() - write {"status": @status, "id": @id}. @id may be NULL. Blocks while the pipe
 * is full. */
void progress_line(const struct progress *p, const char *id, const char *status);
/** progress_step() - like progress_line(), for a layer: it adds an empty "progressDetail" and uses
 * the short form of @digest as the ID. */
void progress_step(const struct progress *p, const char *digest, const char *status);

/** progress_aux() - {"progressDetail": {}, "aux": {"Tag": .., "Digest": .., "Size": ..}}. */
void progress_aux(const struct progress *p, const char *tag, const char *digest, uint64_t size);

/* The byte count of one layer. Updates are rate limited, and dropped if the pipe is full. */
struct progress_bar {
    const struct progress *to;
    const char *digest; /* borrowed */
    const char *status; /* "Downloading" */
    uint64_t total;
    int64_t reported_ns;
};
void progress_bar(struct progress_bar *b, uint64_t current);

/** progress_text() - format a bar such as "[====>   ]  1.2MB/3MB", as Docker clients show it. */
void progress_text(uint64_t current, uint64_t total, char out[128]);

#endif
