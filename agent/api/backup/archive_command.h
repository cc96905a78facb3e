/* SPDX-License-Identifier: Apache-2.0
 * archive_command.h - the label swarm.backup.archive: a command in a running container whose output takes the
 * place of the volume's files in a backup. */
#ifndef SWARM_AGENT_API_BACKUP_ARCHIVE_COMMAND_H
#define SWARM_AGENT_API_BACKUP_ARCHIVE_COMMAND_H

#include "agent/api/backup/priv.h"
#include "agent/api/backup/writers.h"

struct archive_command; /* opaque */
struct archive_export;  /* opaque */

/**
 * archive_command_find() - the command for the volume @name
 * @problem: returned; set if a writer of the volume has the label, but it cannot be used
 *
 * Return: release with archive_command_free(), on any thread; NULL if no running container has one.
 */
struct archive_command *archive_command_find(const struct writers *all, const char *name,
                                             char **problem);
void archive_command_free(struct archive_command *c);

struct archive_export_options { /* borrowed until ended() */
    const struct agent_api *a;
    const struct archive_command *command;
    const char *path; /* the volume's directory */
    int64_t began_s;  /* see struct archive_check */
    /** ended() - called once, never inside archive_export_start(), after the request is finished. @failed: NULL
     * unless the command has failed, which the client could not be told after the first byte. */
    void (*ended)(void *arg, const struct sw_err *failed);
    void *arg;
};

/** archive_export_start() - run the command, and answer @req with its archive. After a failure the response lacks
 * the end-of-archive marker. Return: 0, and @out is valid until ended(); < 0 without an answer. */
[[nodiscard]] int archive_export_start(struct archive_export **out, struct http_request *req,
                                       const struct archive_export_options *o, struct sw_err *err);
/** archive_export_cancel() - kill the command and cut the response off, without ended(). @x may be NULL. */
void archive_export_cancel(struct archive_export *x);

#endif
