/* SPDX-License-Identifier: Apache-2.0
 * driver.h - runs the pure control loops while this manager leads.
 *
 * A round: every loop steps over the same view and adds to one collection; its transactions are
 * proposed together; when all are decided the next round may begin. A transaction that was refused
 * (an API write was faster) is handed back to the loops, which look again, at once a few times,
 * then with pauses: each proposal is an entry of the log. Between rounds the driver sleeps until a
 * commit or until the earliest time a loop asked for. One loop thread. */
#ifndef SWARM_MANAGER_LEADER_DRIVER_H
#define SWARM_MANAGER_LEADER_DRIVER_H

#include "common/base/err.h"
#include "common/io/turn_queue.h"
#include "manager/leader/proposer.h"
#include "manager/service/autoscaler/autoscaler.h"
#include "manager/service/orchestrator/orchestrator.h"
#include "manager/storage/move/volume_move.h"
#include "manager/view/view.h"

struct sw_histogram;
struct driver; /* opaque */

/* The clock of the control loops. It follows the wall clock but never goes back or stands still, so
 * delays keep running when the machine's clock is set back. */
struct driver_clock {
    int64_t now_ns, mono_ns; /* at the last reading */
};
int64_t driver_clock_read(struct driver_clock *c, int64_t wall_ns, int64_t mono_ns);

/** driver_new() - @turns runs the rounds, and may be NULL. @loop, @view and @proposer are borrowed.
 * Return: 0; -ENOMEM. */
int driver_new(struct driver **out, struct uv_loop_s *loop, struct sw_turn_queue *turns,
               struct view *view, struct proposer *proposer, struct sw_err *err);
/** driver_free() - memory goes when the loop has run the close callback and the last transaction
 * under way was decided. */
void driver_free(struct driver *d);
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
 * driver_free(). */
void driver_measure(struct driver *d, struct sw_histogram *h);
/** driver_report_volume_move() - pass @report (borrowed) of @node to the loop that moves volumes. */
void driver_report_volume_move(struct driver *d, uint64_t node,
                               const Swarm__V1__VolumeMoveReport *report);
/** driver_volume_moves() - that loop, borrowed until driver_free(). */
struct volume_moves *driver_volume_moves(const struct driver *d);
/** driver_replicator() - the loop for replicated volumes, borrowed until driver_free(). */
struct replicator *driver_replicator(const struct driver *d);
/** driver_wake() - run a round soon, because a loop has input that is not in the view. */
void driver_wake(struct driver *d);
void driver_start(struct driver *d); /* this manager leads */
void driver_stop(struct driver *d);

#endif
