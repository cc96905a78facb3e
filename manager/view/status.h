/* SPDX-License-Identifier: Apache-2.0
 * status.h - a task's status as a manager writes it. */
#ifndef SWARM_MANAGER_VIEW_STATUS_H
#define SWARM_MANAGER_VIEW_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/rules/task_status.h"
#include "swarm/v1/objects.pb-c.h"

/**
 * status_write() - set state, time, message and error, and clear the reason; the rest stays
 * @t: being edited; its status may be NULL
 */
void status_write(Swarm__V1__Task *t, Swarm__V1__TaskState state, int64_t now_ns,
                  const char *message, const char *err);

/** status_reason() - the code of the task's error; SW_REASON_NONE if it has no error. */
enum sw_task_reason status_reason(const Swarm__V1__Task *t);

/** status_state() - NEW when the task has no status yet. */
Swarm__V1__TaskState status_state(const Swarm__V1__Task *t);
/** status_current_state() - like status_state(), but STARTING for a RUNNING task that is not healthy
 * again after a reboot of its node. This is the state that users see, and it can go back. */
Swarm__V1__TaskState status_current_state(const Swarm__V1__Task *t);
/** status_ended() - observed beyond RUNNING: it will never run again. */
bool status_ended(const Swarm__V1__Task *t);
/** status_wanted() - desired at most COMPLETE: nobody told it to stop. */
bool status_wanted(const Swarm__V1__Task *t);
/** status_stop_grace_ns() - how long a task may go on running after it has been told to stop.
 * @c: borrowed; NULL gives the default. Source: SwarmKit api/defaults/service.go. */
int64_t status_stop_grace_ns(const Swarm__V1__ContainerSpec *c);
/** status_longest_stop_ns() - that time, and the grace period of the requests that are in progress before the stop signal.
 * @service: the annotations of the task's service; may be NULL. */
int64_t status_longest_stop_ns(const Swarm__V1__Annotations *service,
                               const Swarm__V1__ContainerSpec *c);
/** status_watches_ports() - true if @service, which may be NULL, has SW_LABEL_LISTEN_TIMEOUT. Its tasks are then checked
 * before they get connections, and finish their requests before the stop signal. */
bool status_watches_ports(const Swarm__V1__Annotations *service);

#endif
