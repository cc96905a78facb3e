/* SPDX-License-Identifier: Apache-2.0
 * source.h - read a container's rotated log files, starting at the saved position. Blocking. */
#ifndef SWARM_AGENT_CONTAINER_LOGGER_SOURCE_H
#define SWARM_AGENT_CONTAINER_LOGGER_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/container/logger/format.h"
#include "agent/sandbox/core/log/logfile.h"

#define SOURCE_POSITION_FILE "log.sent" /* file in the bundle that holds the position */

#define SOURCE_MORE 1 /* lines were read */
#define SOURCE_END  2 /* the container has exited, and its whole log has been read */

struct source {
    int dir;          /* the bundle directory; borrowed */
    int position_fd;  /* SOURCE_POSITION_FILE, locked so that there is only one reader */
    int fd;           /* the current log file; -1 if there is none yet */
    int64_t first_ns; /* time of its first record, which identifies it after a rotation */
    unsigned turn;    /* its rotation counter, modulo LOGFILE_TURNS */
    uint64_t at;      /* offset of the next record */
    uint64_t lost;    /* estimate of the bytes rotated away unread; the caller resets it */
    bool reread;      /* the file has been read again since a newer one appeared */
    bool kept;        /* the saved position equals @at */
    uint8_t *block;
    struct source_part { /* the unfinished line of each stream */
        char id[FORMAT_ID_CHARS + 1];
        unsigned n; /* parts so far; 0 if there is no unfinished line */
    } part[3];
};

/** source_open() - open the log in the bundle @dir. Blocks while another reader has it open.
 *
 * Return: 0; -errno. */
[[nodiscard]] int source_open(struct source *s, int dir, struct sw_err *err);
void source_close(struct source *s);

/**
 * source_read() - read the next lines
 * @line: called for each line; if it returns false, reading stops at the end of the current record
 *
 * Return: 0 if there are no new lines; SOURCE_MORE; SOURCE_END; -errno.
 */
[[nodiscard]] int source_read(struct source *s, bool (*line)(void *arg, const struct log_line *l),
                              void *arg, struct sw_err *err);
/** source_save_position() - save the position, after everything read so far has been sent. */
void source_save_position(struct source *s);

#endif
