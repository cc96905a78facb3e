/* SPDX-License-Identifier: Apache-2.0
 * setup.h - POST /snapshots/schedule. */
#ifndef SWARM_MANAGER_API_BACKUP_SETUP_H
#define SWARM_MANAGER_API_BACKUP_SETUP_H

#include "common/http/http.h"

/** api_on_backup_setup() - its argument is the struct api. */
http_handler api_on_backup_setup;
/** api_on_backup_new_key() - POST /snapshots/key: replace the repository's password. @arg is the API. */
void api_on_backup_new_key(struct http_request *req, void *arg);

#endif
