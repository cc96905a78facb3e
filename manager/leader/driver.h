/* SPDX-License-Identifier: Apache-2.0
 * driver.h - the leader's loop that runs the pure control loops in rounds.
 *
 * A round is one step (runner.h): every control loop steps over the same view and adds to one
 * collection. A transaction that was refused (an API write was faster) is handed back to them, and
 * they look again. Every commit causes a round. One loop thread. */
#ifndef SWARM_MANAGER_LEADER_DRIVER_H
#define SWARM_MANAGER_LEADER_DRIVER_H

#include "manager/leader/proposer.h"
#include "manager/leader/runner.h"
#include "manager/service/autoscaler/autoscaler.h"
#include "manager/service/orchestrator/orchestrator.h"
#include "manager/storage/move/volume_move.h"
#include "manager/view/view.h"

struct driver; /* opaque */

/* The clock of the control loops. It follows the wall clock but never goes back or stands still, so
 * delays keep running when the machine's clock is set back. */
struct driver_clock {
    int64_t now_ns, mono_ns; /* at the last reading */
};
int64_t driver_clock_read(struct driver_clock *c, int64_t wall_ns, int64_t mono_ns);

extern const struct leader_loop_ops driver_loop_ops;

/** driver_new() - the state for driver_loop_ops. The arguments are borrowed. */
struct driver *driver_new(struct leader_loop *loop, struct view *view, struct proposer *proposer);
/** driver_set_sessions() - see orchestrator_set_sessions(). */
void driver_set_sessions(struct driver *d, const struct orchestrator_sessions *sessions);
/** driver_set_usage_source() - how the autoscaler requests samples. @source is copied. */
void driver_set_usage_source(struct driver *d, const struct autoscaler_source *source);
/** driver_report_usage() - pass the answer @report (borrowed) of @node to the autoscaler. */
void driver_report_usage(struct driver *d, uint64_t node, const Swarm__V1__TaskUsageReport *report);
/** driver_answer_leases() - exclusive_answer(). @reply stays empty unless this manager leads. */
void driver_answer_leases(struct driver *d, uint64_t node,
                          const Swarm__V1__TaskLeaseRequest *request,
                          Swarm__V1__TaskLeaseReply *reply);
/** driver_measure() - add the duration of each further round to @h, which is borrowed until
 * runner_free(). */
void driver_measure(struct driver *d, struct sw_histogram *h);
/** driver_report_volume_move() - pass @report (borrowed) of @node to the loop that moves volumes. */
void driver_report_volume_move(struct driver *d, uint64_t node,
                               const Swarm__V1__VolumeMoveReport *report);
/** driver_volume_moves() - that loop, borrowed until runner_free(). */
struct volume_moves *driver_volume_moves(const struct driver *d);
/** driver_replicator() - the loop for replicated volumes, borrowed until runner_free(). */
struct replicator *driver_replicator(const struct driver *d);
/** driver_scheduler() - for scheduler/inspect.h, borrowed for this turn of the loop; NULL unless this manager leads. */
struct scheduler *driver_scheduler(const struct driver *d);
/** driver_wake() - run a round soon, because a loop has input that is not in the view. */
void driver_wake(struct driver *d);

#endif
