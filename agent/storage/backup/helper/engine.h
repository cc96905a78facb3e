/* SPDX-License-Identifier: Apache-2.0
 * engine.h - blocking requests to the Engine API of this node's swarmd. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_ENGINE_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_ENGINE_H

#include <sys/types.h>

#include "agent/storage/backup/helper/operation.h"

struct engine_request { /* all borrowed */
    const char *method;
    const char *path;    /* with the query, percent-encoded */
    const json_t *body;  /* may be NULL */
    bool with_state_key; /* send operation_state_key() as X-Backup-Key */
    int idle_s;          /* how long the daemon may be silent; 0 for two minutes */
    /** read() - supply the body instead of @body. Return: bytes; 0 at the end; < 0 to abort. */
    ssize_t (*read)(void *arg, void *data, size_t room, struct sw_err *err);
    /** write() - take the body of a successful response. Return: 0; < 0 to abort. */
    int (*write)(void *arg, const void *data, size_t len, struct sw_err *err);
    void *arg;
};

/**
 * engine_send() - make one request
 * @out: returned; may be NULL. Without @req->write: the response, or its last line if it consists of
 *       JSON lines, or NULL if that is not JSON.
 *
 * A DELETE is still sent after the operation was canceled, and then waits two seconds for its response.
 *
 * Return: 0 if the response was successful and complete; the error class of its status; the error of a
 * callback; SW_E_UNAVAILABLE; SW_E_DEADLINE; SW_E_CANCELED.
 */
[[nodiscard]] int engine_send(struct operation *op, const struct engine_request *req, json_t **out,
                              struct sw_err *err);
/** engine_call() - engine_send() with JSON in both directions. */
[[nodiscard]] int engine_call(struct operation *op, const char *method, const char *path,
                              const json_t *body, json_t **out, struct sw_err *err);
/** engine_escape() - @s percent-encoded for a path or a query. Release with sw_free(). */
char *engine_escape(const char *s);

#endif
