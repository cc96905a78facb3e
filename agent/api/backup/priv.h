/* SPDX-License-Identifier: Apache-2.0
 * priv.h - declarations shared by the files of agent/api/backup. The argument of each handler is the
 * struct node_backup. */
#ifndef SWARM_AGENT_API_BACKUP_PRIV_H
#define SWARM_AGENT_API_BACKUP_PRIV_H

#include "agent/api/api_priv.h"
#include "agent/api/backup/backup.h"

#define BACKUP_IDLE_S 600 /* until a capture or staged files that nobody uses are removed */

struct node_backup {
    const struct agent_api *a;
    char *volumes_dir;
    struct capture *capture;          /* or NULL */
    struct hooks *hooks;              /* NULL unless commands are running or due */
    char dropped_id[SW_ID_CHARS + 1]; /* of the last capture that was dropped when it was ready */
    struct sw_err dropped_why;
    struct sw_list restores;
    struct install *install; /* or NULL */
    struct sw_list plans;    /* requests that wait until the mounts are examined */
};

/** backup_check_policy() - Return: false if the node's policy refuses @req, which is then answered. */
bool backup_check_policy(const struct node_backup *b, struct http_request *req);

/* node_files.c */
http_handler backup_on_node_files, backup_on_add_hook;

/* install.c */
http_handler backup_on_install;
void backup_drop_install(struct node_backup *b);

/* plan.c */
http_handler backup_on_plan;
void backup_drop_plans(struct node_backup *b);

/* capture.c */
http_handler backup_on_capture, backup_on_capture_export, backup_on_capture_delete;
/** backup_drop_capture() - end the capture, if there is one, for the reason @why. */
void backup_drop_capture(struct node_backup *b, const char *why);

/* restore.c */
http_handler backup_on_stage, backup_on_restore_inspect, backup_on_restore_commit,
    backup_on_restore_delete;
void backup_drop_restores(struct node_backup *b);

#endif
