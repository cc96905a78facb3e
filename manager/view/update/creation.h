/* SPDX-License-Identifier: Apache-2.0
 * creation.h - the state of a new service that has swarm.update.deadline. Pure.
 *
 * It is kept in Service.update_status, in two forms that no update has:
 *
 *   pending  the state UNKNOWN with a start time. The API shows no status, as for any new service.
 *   failed   the state PAUSED with a completion time. Clients that wait, Docker's too, exit with 1.
 *
 * The orchestrator removes either once the service has started. Only a request makes a creation
 * pending, so a service that an earlier release has created is never affected. */
#ifndef SWARM_MANAGER_VIEW_UPDATE_CREATION_H
#define SWARM_MANAGER_VIEW_UPDATE_CREATION_H

#include <stdbool.h>

#include "swarm/v1/objects.pb-c.h"

/** creation_begin() - make the creation of @edit pending since the wall-clock time @now_ns, if it
 * has a deadline and no update status. */
void creation_begin(Swarm__V1__Service *edit, int64_t now_ns);

/** creation_fail() - mark the pending creation of @edit as failed. @failure is copied. */
void creation_fail(Swarm__V1__Service *edit, const char *failure, int64_t now_ns);

bool creation_is_pending(const Swarm__V1__Service *s);
bool creation_has_failed(const Swarm__V1__Service *s);

#endif
