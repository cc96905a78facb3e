/* SPDX-License-Identifier: Apache-2.0
 * status_json.h - the responses that describe backups. They contain no credentials. Release each result with
 * json_decref(). */
#ifndef SWARM_MANAGER_API_BACKUP_STATUS_JSON_H
#define SWARM_MANAGER_API_BACKUP_STATUS_JSON_H

#include "manager/api/api_priv.h"

/** api_backup_status_json() - the schedule, the last run and each volume; NULL without a schedule. */
json_t *api_backup_status_json(const struct api *a);
/** api_backup_summary_json() - only its State, NextRunAt and LastCompleteAt. State is "off" without a schedule. */
json_t *api_backup_summary_json(const struct api *a);
/** api_backup_node_json() - the local volumes and folders of @node, by name, each with CopyState
 * and CopyID for its entry in a manifest. The replicated volumes of which it is the primary also have Driver. */
json_t *api_backup_node_json(const struct view *v, const struct view_node *node);
/** api_backup_lost_json() - an array of the homes with data that are lost, and of the replicated volumes with data whose
 * primary was removed. Each has Name, Hostname and CopyState, and perhaps Driver and CopyID. Those that a label excludes are
 * left out. */
json_t *api_backup_lost_json(const struct view *v);

#endif
