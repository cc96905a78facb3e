/* SPDX-License-Identifier: Apache-2.0
 * left_network.h - keeps an old task for the old tasks of other services, while a stack moves to another network.
 *
 * For example, a deploy renames the network of "web" and "app". The old task of web cannot reach the new one of app, so the
 * old one of app stays until web no longer needs it. Only the last old task of a service is kept, and only once its
 * replacement runs, so no update waits for one that waits in turn. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_LEFT_NETWORK_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_LEFT_NETWORK_H

#include "manager/service/orchestrator/step.h"

/** left_network_keeps() - true if @old must go on although @next runs. The slot is then evaluated again soon. */
bool left_network_keeps(const struct slot_eval *v, const struct entry *old,
                        const struct entry *next);

#endif
