/* SPDX-License-Identifier: Apache-2.0
 * direct.h - ask a node to run restic itself. The request contains the key. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_DIRECT_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_DIRECT_H

#include "agent/storage/backup/helper/engine.h"

/** direct_is_possible() - true if @node, as in the response of GET /nodes, may have the key and can have the
 * repository. @self: the ID of this node. The leader checks the former again before it passes a request on. */
bool direct_is_possible(const struct operation *op, const json_t *node, const char *self);

/**
 * direct_call() - POST @request to @path with the key, and pass its progress messages on
 * @result: returned; may be NULL
 *
 * Return: 0; the error of the node's operation; the errors of engine_send().
 */
[[nodiscard]] int direct_call(struct operation *op, const char *path,
                              Swarm__V1__BackupRequest *request, json_t **result,
                              struct sw_err *err);
/** direct_send() - likewise for any request whose response has the lines of common/backup/line.h. */
[[nodiscard]] int direct_send(struct operation *op, struct engine_request req, json_t **result,
                              struct sw_err *err);

#endif
