/* SPDX-License-Identifier: Apache-2.0
 * commit.h - handle a request that is one transaction. */
#ifndef SWARM_MANAGER_API_COMMIT_H
#define SWARM_MANAGER_API_COMMIT_H

#include "manager/api/api_priv.h"

struct api_change {
    const struct view *view;
    struct http_request *req;
    const json_t *body; /* NULL for a DELETE */
    struct txn *txn;
};

/**
 * api_commit() - handle a request that is one transaction, and answer 204 when it is committed
 * @members: the members that the JSON body may have, NULL-terminated; NULL if there is no body
 * @make:    validates the request and adds its changes, if any. It runs again after a lost race.
 */
void api_commit(struct api *a, struct http_request *req, const char *const *members,
                int (*make)(const struct api_change *c, struct sw_err *err));
/** api_read_strings() - append the array @name of @body, if there is one. Return: 0; SW_E_INVALID. */
[[nodiscard]] int api_read_strings(const json_t *body, const char *name, struct sw_strs *out,
                                   struct sw_err *err);

#endif
