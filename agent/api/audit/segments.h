/* SPDX-License-Identifier: Apache-2.0
 * segments.h - the files of the audit log: audit.log, and audit.log.1 to .3 with the older lines.
 *
 * Every function blocks. One thread at a time may use a struct audit_segments. */
#ifndef SWARM_AGENT_API_AUDIT_SEGMENTS_H
#define SWARM_AGENT_API_AUDIT_SEGMENTS_H

#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define AUDIT_SEGMENTS       4
#define AUDIT_LINE_START     "{\"Time\":\"" /* every line begins with this and an RFC 3339 time */
#define AUDIT_READ_BYTES_MAX ((size_t)8 << 20)

struct audit_segments {
    char dir[512];
    uint64_t file_bytes; /* limit of each file */
    int fd;              /* audit.log, or -1 */
};

struct audit_query {
    int64_t since_ns, until_ns; /* both inclusive; 0: no limit */
    size_t max_lines;
};

/** audit_segments_open() - open audit.log, unless @s->fd is that file already. The directory and
 * the file are created if necessary. Return: 0; -errno. */
[[nodiscard]] int audit_segments_open(struct audit_segments *s, struct sw_err *err);
/**
 * audit_segments_append() - write whole lines, and rotate the files when audit.log is full
 * @written: set to the number of bytes of @lines that were written, also on failure
 *
 * Return: 0; -errno.
 */
[[nodiscard]] int audit_segments_append(struct audit_segments *s, const struct sw_buf *lines,
                                        size_t *written, struct sw_err *err);
/** audit_segments_sync() - wait until the lines are on the disk. Return: 0; -errno. */
[[nodiscard]] int audit_segments_sync(struct audit_segments *s, struct sw_err *err);
/**
 * audit_segments_read() - append a JSON array of the newest lines that match @q to @out, newest first
 *
 * Lines that are not valid are skipped. The array ends early at AUDIT_READ_BYTES_MAX.
 *
 * Return: 0; -errno.
 */
[[nodiscard]] int audit_segments_read(const struct audit_segments *s, const struct audit_query *q,
                                      struct sw_buf *out, struct sw_err *err);

#endif
