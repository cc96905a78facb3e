/* SPDX-License-Identifier: Apache-2.0
 * hosts_json.h - the names and addresses that lead to the cluster's own machines. A registry or a repository
 * there would be lost with the cluster. */
#ifndef SWARM_MANAGER_API_BACKUP_HOSTS_JSON_H
#define SWARM_MANAGER_API_BACKUP_HOSTS_JSON_H

#include <jansson.h>

#include "manager/view/view.h"

/** api_backup_hosts_json() - an array of strings, which the caller releases. A name may begin with "*.". */
json_t *api_backup_hosts_json(const struct view *v);

#endif
