/* SPDX-License-Identifier: Apache-2.0
 * priv.h - declarations shared by the files of agent/api/backup. The argument of each handler is the
 * struct node_backup. */
#ifndef SWARM_AGENT_API_BACKUP_PRIV_H
#define SWARM_AGENT_API_BACKUP_PRIV_H

#include "agent/api/api_priv.h"
#include "agent/api/backup/backup.h"
#include "common/backup/messages.h"

#define BACKUP_IDLE_S 600 /* until a capture or staged files that nobody uses are removed */

struct node_backup {
    const struct agent_api *a;
    char *volumes_dir;
    struct sw_list captures;
    json_t *
        dropped; /* the reasons, by ID, for captures that were dropped while the client was reading */
    struct hooks *hooks; /* NULL unless commands are running or due */
    struct sw_list forecasts;
    struct sw_list restores;
    struct install *install; /* or NULL */
    struct sw_list plans;    /* requests that wait until the mounts are examined */
    struct sw_list transfers;
    struct sw_work *check; /* of a stored archive, for @check_req; or NULL */
    struct http_request *check_req;
};

/** backup_check_policy() - Return: false if the node's policy refuses @req, which is then answered. */
bool backup_check_policy(const struct node_backup *b, struct http_request *req);

/** backup_read_body() - decode the body of @req. @out: returned, release with pb_free().
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int backup_read_body(const struct http_request *req, const struct codec *c, void *out,
                                   struct sw_err *err);

/* node_files.c */
http_handler backup_on_node_files, backup_on_add_hook;

/* install.c */
http_handler backup_on_install;
void backup_drop_install(struct node_backup *b);

/* archive_check.c */
http_handler backup_on_check_archive;
void backup_drop_archive_check(struct node_backup *b);

/* plan.c */
http_handler backup_on_plan;
void backup_drop_plans(struct node_backup *b);

/* capture_routes.c */
http_handler backup_on_capture, backup_on_capture_export, backup_on_capture_confirm,
    backup_on_capture_delete;
/** backup_drop_captures() - end the captures for the reason @why, but not those of @except_batch, which may be NULL. */
void backup_drop_captures(struct node_backup *b, const char *except_batch, const char *why);
struct capture_directory {
    const char *path;   /* borrowed until the next iteration of the loop */
    const char *copies; /* likewise; see local_copy_busy_files() */
    bool no_links;      /* the reader must fail if @path has a symbolic link (bind_root.h) */
};
/** backup_capture_directory() - where to read the volume @name. The call counts as a use of the capture.
 * Return: 0; SW_E_NOT_FOUND, with the reason. */
[[nodiscard]] int backup_capture_directory(struct node_backup *b, const char *capture_id,
                                           const char *name, struct capture_directory *out,
                                           struct sw_err *err);
/** backup_capture_reader_gone() - the client has closed a transfer early. That ends the capture if it has paused containers. */
void backup_capture_reader_gone(struct node_backup *b, const char *capture_id);

/* files.c */
struct volume_stage_events;
http_handler backup_on_save;
http_handler backup_on_probe;
/** backup_download() - like volume_stage(), but let restic get the item that @req names. @events: copied. */
void backup_download(struct http_request *req, struct node_backup *b,
                     const struct volume_stage_events *events);
void backup_drop_transfers(struct node_backup *b);

/* restore.c */
http_handler backup_on_restore_room, backup_on_stage, backup_on_restore_inspect,
    backup_on_restore_commit, backup_on_restore_delete;
void backup_drop_restores(struct node_backup *b);

#endif
