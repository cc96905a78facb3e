/* SPDX-License-Identifier: Apache-2.0
 * source.h - the log of a container from where the last reader left it. Blocking. */
#ifndef SWARM_AGENT_LOGGER_SOURCE_H
#define SWARM_AGENT_LOGGER_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/logger/format.h"
#include "agent/sandbox/core/logfile.h"

#define SOURCE_PLACE "log.sent" /* in the bundle */

#define SOURCE_MORE 1 /* there were lines */
#define SOURCE_END  2 /* the container has ended, and all of its log is read */

struct source {
    int dir;          /* bundle; borrowed */
    int place;        /* SOURCE_PLACE, locked: one reader at a time */
    int fd;           /* -1: there is no log yet */
    int64_t first_ns; /* of the file's first record: by this it is known again */
    unsigned turn;
    uint64_t at;
    uint64_t
        lost; /* bytes, about, that were overwritten before they were read; the caller's to clear */
    bool looked; /* into this file again, since there is a younger one */
    bool kept;   /* the place on disk is that of @at */
    uint8_t *block;
    struct source_part { /* of the line that is going on, by stream */
        char id[FORMAT_ID_CHARS + 1];
        unsigned n; /* 0: none is */
    } part[3];
};

/** source_open() - waits until nobody else reads. Return: 0, -errno. */
int source_open(struct source *s, int dir, struct sw_err *err);
void source_close(struct source *s);

/**
 * source_read() - the next lines
 * @line: called for each, and when it returns false for no more than those of the same record
 * Return: 0: there are none for now; SOURCE_MORE; SOURCE_END; -errno.
 */
int source_read(struct source *s, bool (*line)(void *arg, const struct log_line *l), void *arg,
                struct sw_err *err);
/** source_keep() - all that was read is sent: the next reader goes on from here. */
void source_keep(struct source *s);

#endif
