/* SPDX-License-Identifier: Apache-2.0
 * survival.h - whether a stack survives the loss of any one node, for GET /status and the end of a deploy.
 *
 * It does if the managers keep their quorum, no data of its services is on one node only, and each service that runs
 * keeps a task or gets a new one. The view may change between the calls. Only the leader can answer. */
#ifndef SWARM_MANAGER_API_STATUS_SURVIVAL_H
#define SWARM_MANAGER_API_STATUS_SURVIVAL_H

#include "manager/api/api_priv.h"

struct survival {        /* {0} is a new one. The members are private. */
    json_t *stacks;      /* name -> what its services have shown */
    struct sw_map nodes; /* key -> what was found out about that node */
    int may_have_drbd;   /* 1 if two nodes may have it, -1 if not; 0 until it is needed */
};

/** survival_add() - examine @service, unless it is NULL or in no stack. Adds the cost to @work, as in list.h. */
void survival_add(struct survival *s, const struct api *a, const struct view_service *service,
                  size_t *work);
/** survival_json() - an array with the result for each stack that has been added; see reference/status.md. Returned. */
json_t *survival_json(const struct survival *s, const struct api *a);
void survival_fini(struct survival *s);

#endif
