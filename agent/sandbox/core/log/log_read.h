/* SPDX-License-Identifier: Apache-2.0
 * log_read.h - read a container's log, in either format and across rotations. Blocks.
 *
 * A bundle has both formats if a container that was started by an earlier release was started
 * again. The series of files that was written last is then read last. */
#ifndef SWARM_AGENT_SANDBOX_CORE_LOG_LOG_READ_H
#define SWARM_AGENT_SANDBOX_CORE_LOG_LOG_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/sandbox/core/log/logfile.h"

#define LOG_READ_MARK 32

struct log_reader {
    int dir;                          /* the bundle; borrowed */
    char json_name[LOGFILE_NAME_MAX]; /* of the newest JSON file */
    bool json_is_older;               /* an earlier release has written since */
    int fd;                           /* the current file; -1 before log_reader_seek() */
    bool json;                        /* its format */
    uint64_t at;                      /* offset of the next record */
    uint8_t mark[LOG_READ_MARK];      /* the bytes before @at, to detect a truncation */
    bool reread;                      /* the file was read again after a newer one appeared */
    uint8_t *block;
};

/* Receives a record. @text has @head->len bytes and is valid until the reader's next call. */
typedef int log_record_fn(void *arg, const struct logfile_head *head, const uint8_t *text);

/** log_reader_init() - @dir: descriptor of the directory @bundle; borrowed. Opens nothing yet. */
void log_reader_init(struct log_reader *r, int dir, const char *bundle);
void log_reader_fini(struct log_reader *r);

/**
 * log_reader_seek() - go to the start of the log. Call it, or log_reader_seek_back(), until it
 * succeeds once.
 * @since_ns: CLOCK_REALTIME; files that were complete before this time are skipped
 *
 * Return: 0; -ENOENT if there is no log; -errno.
 */
[[nodiscard]] int log_reader_seek(struct log_reader *r, int64_t since_ns);

/**
 * log_reader_seek_back() - go backwards from the end of the log
 * @enough: called for each record, newest first. If it returns a value other than 0, reading will
 *          start with that record; otherwise it starts at the beginning. NULL: stay at the end.
 *
 * Return: as log_reader_seek().
 */
[[nodiscard]] int log_reader_seek_back(struct log_reader *r, log_record_fn *enough, void *arg);

/**
 * log_reader_next() - read the next block of records
 * @record: called for each; a negative result is returned at once
 *
 * Damaged parts of a file are skipped. A file that has been truncated is read from its start.
 *
 * Return: 0, possibly without any record; LOG_READ_END if there is no more for now; -errno.
 */
[[nodiscard]] int log_reader_next(struct log_reader *r, log_record_fn *record, void *arg);
#define LOG_READ_END 1

#endif
