/* SPDX-License-Identifier: Apache-2.0
 * stop_users.h - keep the users of some volumes stopped while their directories are exchanged.
 *
 * The volumes are held (agent/container/volume_hold.h), and each running user is restarted. It stops with its
 * own signal and grace period, and then waits for the hold to end. Restart policies play no part. */
#ifndef SWARM_AGENT_API_BACKUP_STOP_USERS_H
#define SWARM_AGENT_API_BACKUP_STOP_USERS_H

#include "agent/api/api_priv.h"
#include "common/base/strs.h"

struct stop_users; /* opaque */

/**
 * stop_users_new() - begin to stop the containers that mount one of the volumes
 * @names:   borrowed until stop_users_free()
 * @stopped: called once, on the loop, never inside this call; may free the result. @err is NULL if no
 *           container has the volumes mounted.
 */
struct stop_users *stop_users_new(const struct agent_api *a, const struct sw_strs *names,
                                  void (*stopped)(void *arg, const struct sw_err *err), void *arg);
/** stop_users_free() - let the containers start again. */
void stop_users_free(struct stop_users *s);

#endif
