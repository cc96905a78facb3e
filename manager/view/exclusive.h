/* SPDX-License-Identifier: Apache-2.0
 * exclusive.h - recognize exclusive services and tasks (manager/service/exclusive/README.md). Pure. */
#ifndef SWARM_MANAGER_VIEW_EXCLUSIVE_H
#define SWARM_MANAGER_VIEW_EXCLUSIVE_H

#include "manager/view/view.h"

/** exclusive_lease_ns() - the duration of the lease that a task of @spec needs; 0 if it needs none or
 * @spec is NULL. */
static inline int64_t exclusive_lease_ns(const Swarm__V1__TaskSpec *spec)
{
    return spec != NULL && spec->container != NULL ? spec->container->exclusive_lease_ns : 0;
}

/** exclusive_service() - true if the new tasks of @s, which may be NULL, need a lease. */
static inline bool exclusive_service(const Swarm__V1__Service *s)
{
    return s != NULL && s->spec != NULL && exclusive_lease_ns(s->spec->task) != 0;
}

/** exclusive_task() - true if @t runs only with a lease. */
static inline bool exclusive_task(const struct view_task *t)
{
    return exclusive_lease_ns(view_task_spec(t, NULL)) != 0;
}

/** exclusive_has_one_task() - true if @spec, which is not global, asks for at most one task at a time. */
bool exclusive_has_one_task(const Swarm__V1__ServiceSpec *spec);

/** exclusive_is_start_first() - true if @c, which may be NULL, lets a task overlap with its replacement. */
static inline bool exclusive_is_start_first(const Swarm__V1__UpdateConfig *c)
{
    return c != NULL && c->order == SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
}

/** exclusive_expects_one_writer() - true if @spec has a writable mount that only one of its tasks should use at
 * a time. It is then exclusive by default if it writes to network storage. */
bool exclusive_expects_one_writer(const Swarm__V1__ServiceSpec *spec);

/** exclusive_tolerates() - true if a task of @task need not be replaced although it differs from @spec in having
 * a lease. That is so if the difference comes from the default, which changes when a service is scaled. */
bool exclusive_tolerates(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__TaskSpec *task);

#endif
