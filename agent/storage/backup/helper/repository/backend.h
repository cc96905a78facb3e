/* SPDX-License-Identifier: Apache-2.0
 * backend.h - the one request to the repository's server that restic before 0.17 cannot make.
 *
 * It is made by a child process that is confined like restic. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_BACKEND_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_BACKEND_H

#include "agent/storage/backup/helper/operation.h"

/** backend_delete_pack() - delete the file of the pack @id, which consists of 64 hexadecimal digits.
 * Return: 0; SW_E_FORBIDDEN if the server refuses; SW_E_CANCELED; -errno. */
int backend_delete_pack(struct operation *op, const char *id, struct sw_err *err);

#endif
