/* SPDX-License-Identifier: Apache-2.0
 * unsaved_json.h - the mounts with data that backups neither save nor leave out at a user's request. */
#ifndef SWARM_MANAGER_API_BACKUP_UNSAVED_JSON_H
#define SWARM_MANAGER_API_BACKUP_UNSAVED_JSON_H

#include <jansson.h>

#include "manager/view/view.h"

/** api_backup_unsaved_json() - an array, which the caller releases. It reads all nodes and tasks. */
json_t *api_backup_unsaved_json(const struct view *v);

#endif
