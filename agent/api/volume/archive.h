/* SPDX-License-Identifier: Apache-2.0
 * archive.h - export and import of a volume as a tar. The argument of each handler is the struct
 * agent_api, and its route has the parameter {name}. */
#ifndef SWARM_AGENT_API_VOLUME_ARCHIVE_H
#define SWARM_AGENT_API_VOLUME_ARCHIVE_H

#include "agent/api/api_priv.h"

/** volume_on_export() - respond with the volume's files as of one instant. With pause=1 its users are
 * paused until the end, and with pause=0 not at all.
 * After a failure the response lacks both the last chunk and the end-of-archive marker. */
http_handler volume_on_export;

/** volume_on_import() - make the files in the request's body, which is streamed, those of the volume,
 * and create it if necessary. replace=1 accepts a volume that has files, and force=1 one that is in
 * use. A new volume gets the JSON object in the parameter "labels". For content=1, see project_mark_as_content().
 * With supersede=STACK, the volume may exist only as an unused import of that stack, which the new one replaces.
 * With node=ID, any other node refuses. With warnings=1, the response has "Warnings" if project_is_ambiguous().
 * strip=N removes leading directories. "targets" is a JSON array of absolute paths: if the archive has no entry "./" and
 * project_find_leading_target() finds one, nothing is imported, and the response has it in "LeadingDirectory".
 * With owner=UID, the response has "ChangesOwner" if project_mark_owner() has marked the files. */
http_handler volume_on_import;

/** volume_on_check_project() - respond with the files with data that the archive in the body would change, if it
 * were applied to the subpath in the parameter "path". */
http_handler volume_on_check_project;
/** volume_on_permit_replacing() - project_permit_replacing() for the parameters "path" and "archive". */
http_handler volume_on_permit_replacing;

/** Decides whether a transfer may go on. Return: 0; < 0 fails it. */
typedef int volume_transfer_check(const struct http_request *req, void *arg, struct sw_err *err);

struct volume_export_source {
    const char *path;             /* a directory; copied */
    const char *copies;           /* NULL, or local_copy_busy_files(); copied */
    bool no_links;                /* fail if @path has a symbolic link */
    volume_transfer_check *check; /* called every second and before the archive is completed */
    /** client_gone() - the client has closed the connection before the end. May be NULL. */
    void (*client_gone)(const struct http_request *req, void *arg);
    void *arg;
};
/** volume_export_from() - like volume_on_export(), but from @source (copied) and without a pause. */
void volume_export_from(struct http_request *req, const struct agent_api *a,
                        const struct volume_export_source *source);

struct volume_staging;
struct volume_stage_events {
    volume_transfer_check *check; /* called for each part of the archive */
    /** staged() - the files are on the disk, and @req is about to be answered. @staging: owned. */
    void (*staged)(const struct http_request *req, void *arg, struct volume_staging *staging);
    void *arg;
    /** prepare() - change the extracted files in @dir, on a thread. May be NULL. Return: 0; -errno. */
    int (*prepare)(int dir);
};
/** volume_stage() - like volume_on_import(), but leave the commit to the caller. With the parameter
 * "path", only that is extracted. @events: copied. */
void volume_stage(struct http_request *req, const struct agent_api *a,
                  const struct volume_stage_events *events);

/** volume_check_importable() - Return: 0 if the volume @name does not exist, or is one whose files can be
 * replaced; < 0. */
[[nodiscard]] int volume_check_importable(const struct agent_api *a, const char *name,
                                          struct sw_err *err);

/** volume_reply_when_synced() - finish @req when all changes of volumes are on the disk. @body: owned; NULL for
 * status 204. */
void volume_reply_when_synced(struct http_request *req, const struct agent_api *a, json_t *body);

/** volume_archive_add_routes() - add those handlers to @a->router, and for the leader to
 * @a->task_router, where they obey the node's policy. Return: 0; -ENOMEM. */
[[nodiscard]] int volume_archive_add_routes(struct agent_api *a, struct sw_err *err);

#endif
