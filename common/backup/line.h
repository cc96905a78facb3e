/* SPDX-License-Identifier: Apache-2.0
 * line.h - one line of an operation's output, on its way from swarm-snapshot to the client.
 *
 * It is not a protobuf message, because the type of the result depends on the operation. */
#ifndef SWARM_COMMON_BACKUP_LINE_H
#define SWARM_COMMON_BACKUP_LINE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct backup_line { /* all borrowed, and NULL if absent; {0} is a heartbeat */
    const char *id, *status;
    bool has_progress;
    int64_t current, total; /* bytes */
    bool commit;            /* a restore begins to replace the files */
    json_t *report;         /* see backup_report_codec */
    /* The last line has a result, which may be JSON null, or an error. */
    json_t *result;
    const char *error;
    int code; /* negative; 0 if it is unknown */
};

/** backup_line_read() - the result borrows from @object, which may be any JSON or NULL. */
struct backup_line backup_line_read(const json_t *object);
/** backup_line_write() - the texts need not be valid UTF-8. Release with json_decref(). */
json_t *backup_line_write(const struct backup_line *line);
#define BACKUP_LINE(...) backup_line_write(&(struct backup_line){ __VA_ARGS__ })

#endif
