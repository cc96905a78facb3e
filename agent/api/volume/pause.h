/* SPDX-License-Identifier: Apache-2.0
 * pause.h - keep the running users of a volume paused while it is read.
 *
 * Nobody is prevented from unpausing, stopping or starting a container meanwhile, because a backup
 * must not hold up a service. The reader asks volume_pause_check() instead whether its copy is still
 * consistent. The containers are resumed even if swarmd dies (agent/sandbox/pause_hold.h). */
#ifndef SWARM_AGENT_API_VOLUME_PAUSE_H
#define SWARM_AGENT_API_VOLUME_PAUSE_H

#include "agent/api/api_priv.h"
#include "common/base/strs.h"

struct volume_pause; /* opaque */

/**
 * volume_pause_start() - begin to pause the users of the volume @name
 * @name:  copied
 * @ready: called once, on the loop, never inside this call; may free the result. @err is NULL if
 *         all users are frozen; SW_E_DEADLINE, or another error, if one could not be.
 *
 * Return: release with volume_pause_free().
 */
struct volume_pause *volume_pause_start(const struct agent_api *a, const char *name,
                                        void (*ready)(void *arg, const struct sw_err *err),
                                        void *arg);

/** volume_pause_writers() - the same for the containers that mount any of the named volumes @names (copied; not
 * empty) read-write. */
struct volume_pause *volume_pause_writers(const struct agent_api *a, const struct sw_strs *names,
                                          void (*ready)(void *arg, const struct sw_err *err),
                                          void *arg);

/** volume_pause_check() - after ready(). Return: 0; SW_E_CONFLICT if a user has run since. */
[[nodiscard]] int volume_pause_check(struct volume_pause *p, struct sw_err *err);

/** volume_pause_is_empty() - true if it holds no container. */
bool volume_pause_is_empty(const struct volume_pause *p);

/** volume_pause_free() - resume the users, except those that were paused before. */
void volume_pause_free(struct volume_pause *p);

#endif
