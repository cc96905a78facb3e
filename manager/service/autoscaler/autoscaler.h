/* SPDX-License-Identifier: Apache-2.0
 * autoscaler.h - the control loop that sets the number of replicas from the usage of tasks.
 *
 * At each interval of an autoscaled service, a step decides from the samples that have arrived and
 * requests the next ones. Without such a service, the calls do nothing.
 *
 * Pure: time and samples come with the calls, and changes go into the collection. One thread. */
#ifndef SWARM_MANAGER_SERVICE_AUTOSCALER_AUTOSCALER_H
#define SWARM_MANAGER_SERVICE_AUTOSCALER_AUTOSCALER_H

#include "manager/view/txn.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct autoscaler; /* opaque */

struct autoscaler_source {
    /** request() - ask @node for a reading of @task, to be passed to autoscaler_report() later. A
     * request may be lost. May be NULL. */
    void (*request)(void *arg, uint64_t node, uint64_t task);
    void *arg;
};

/** autoscaler_new() - release with autoscaler_free(). */
struct autoscaler *autoscaler_new(void);
void autoscaler_free(struct autoscaler *a);

/** autoscaler_reset() - forget all samples, and read the services from the view at the next step. */
void autoscaler_reset(struct autoscaler *a);

/** autoscaler_note() - an applied change, from a view observer. */
void autoscaler_note(struct autoscaler *a, const struct view_change *c);

/** autoscaler_report() - take the readings of @report (borrowed) that were requested from @node, and
 * ignore the others. */
void autoscaler_report(struct autoscaler *a, const struct view *v, uint64_t node,
                       const Swarm__V1__TaskUsageReport *report);

/**
 * autoscaler_step() - evaluate the services whose interval has passed
 * @now_ns: the leader's clock, never decreasing between calls
 * @txn:    a change that does not apply needs no notice; it is made again after the next interval
 *
 * Return: when to call again at the latest, in nanoseconds; 0: not before the next note.
 */
int64_t autoscaler_step(struct autoscaler *a, const struct view *v, int64_t now_ns,
                        const struct autoscaler_source *source, struct txn *txn);

#endif
