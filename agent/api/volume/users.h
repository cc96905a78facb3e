/* SPDX-License-Identifier: Apache-2.0
 * users.h - the containers that use a volume, named or anonymous, and where its files are. */
#ifndef SWARM_AGENT_API_VOLUME_USERS_H
#define SWARM_AGENT_API_VOLUME_USERS_H

#include "agent/api/api_priv.h"
#include "agent/container/ctr.h"

/** Called for one container. @info is borrowed for the call, which must not request operations. */
typedef void volume_user_visit(void *arg, const struct ctr *ctr, const struct ctr_info *info);

/** volume_each_user() - visit the containers that are configured to mount the volume @name, running
 * or not; for a name of backup_mounts.h, those that write to it. Return: 0; SW_E_CONFLICT if there may be others, whose records are unreadable; -ENOMEM. */
[[nodiscard]] int volume_each_user(const struct agent_api *a, const char *name,
                                   volume_user_visit *visit, void *arg, struct sw_err *err);

/** volume_find_files() - volume_files() for the volume @name, which may be the anonymous one of a container.
 * @path: returned; release with sw_free(). Return: as that function; SW_E_NOT_FOUND; -ENOMEM. */
[[nodiscard]] int volume_find_files(const struct agent_api *a, const char *name, char **path,
                                    struct sw_err *err);

#endif
