/* SPDX-License-Identifier: Apache-2.0
 * policy.h - the autoscaling settings of a service specification. Pure. */
#ifndef SWARM_MANAGER_SERVICE_AUTOSCALER_POLICY_H
#define SWARM_MANAGER_SERVICE_AUTOSCALER_POLICY_H

#include "common/base/buf.h"
#include "common/rules/service/autoscale.h"
#include "manager/view/view.h"

/** autoscale_policy() - read the settings of @spec into @out. Return: false if it is not autoscaled,
 * which includes invalid labels. */
bool autoscale_policy(const Swarm__V1__ServiceSpec *spec, struct sw_autoscale *out);

/** autoscale_keep_count() - if @next is autoscaled, give it the number of replicas of @current,
 * within its own bounds. For a new service, pass @next as @current. */
void autoscale_keep_count(const Swarm__V1__ServiceSpec *current, Swarm__V1__ServiceSpec *next);

/** autoscale_overrides_count() - true if @next asks for another number of replicas than @current
 * has, and autoscale_keep_count() would not grant it. */
bool autoscale_overrides_count(const Swarm__V1__ServiceSpec *current,
                               const Swarm__V1__ServiceSpec *next);

/** autoscale_explain() - a service_note (manager/status/why/notes.h) for a service at its maximum. */
void autoscale_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                       struct sw_buf *out);

#endif
