/* SPDX-License-Identifier: Apache-2.0
 * decision.h - from the usage of a service's tasks to its number of replicas. Pure.
 *
 * Source: the algorithm of Kubernetes' Horizontal Pod Autoscaler. */
#ifndef SWARM_MANAGER_SERVICE_AUTOSCALER_DECISION_H
#define SWARM_MANAGER_SERVICE_AUTOSCALER_DECISION_H

#include "common/rules/service/autoscale.h"

struct autoscale_usage {
    uint64_t tasks;                     /* that have a recent sample */
    uint64_t sum[SW_AUTOSCALE_METRICS]; /* each task adds at most SW_AUTOSCALE_AMOUNT_MAX */
    uint64_t unplaced; /* replicas without a task on a node that is up; they use nothing */
};

/* The recommendations in a row that have pointed in the same direction. Zero it to start anew. */
struct autoscale_window {
    uint64_t samples;
    uint64_t replicas; /* the one that is nearest to the current count */
    uint64_t gaps;     /* rounds in a row that lacked the samples to confirm it */
};

/** autoscale_interval_ns() - the time between two samples: whole seconds, from 1 to 5. */
int64_t autoscale_interval_ns(const struct sw_autoscale *policy);

/** autoscale_recommend() - the number of replicas, within the bounds of @policy, at which no metric
 * exceeds its target on average. It is @count while the usage is within the tolerance. */
uint64_t autoscale_recommend(const struct sw_autoscale *policy, uint64_t count,
                             const struct autoscale_usage *usage);

/** autoscale_stabilize() - add one recommendation to @w, which must be zeroed when @count changes.
 * Return: @count, or the smallest change that every recommendation of a whole window asked for. */
uint64_t autoscale_stabilize(struct autoscale_window *w, const struct sw_autoscale *policy,
                             uint64_t count, uint64_t recommended);

/** autoscale_decide() - autoscale_recommend(), then autoscale_stabilize(). A round in which only
 * missing samples prevent the recommendation of @w neither extends nor restarts the window.
 * Return: the new number of replicas, or @count. */
uint64_t autoscale_decide(struct autoscale_window *w, const struct sw_autoscale *policy,
                          uint64_t count, const struct autoscale_usage *usage);

#endif
