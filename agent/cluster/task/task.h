/* SPDX-License-Identifier: Apache-2.0
 * task.h - the state machine of one task on its node.
 *
 * How it works. The manager says what is desired, the executor (exec.h) reports what happened; the
 * machine brings the two together one order at a time:
 *
 *   ACCEPTED -> PREPARING -> READY -> STARTING -> RUNNING -> COMPLETE | FAILED     (ended by itself)
 *        \----------\----------\---------\-----------\-----> SHUTDOWN              (was told to)
 *                    \----------\--> REJECTED         \----> FAILED                (fatal errors)
 *
 * It does not begin PREPARING until desired is above ACCEPTED, and does not pass READY until
 * desired is RUNNING or COMPLETE and the start is not blocked (task_block_start()). With a health
 * check it stays STARTING until the first "healthy".
 * A temporary error is retried after a back-off, and told as the status' error meanwhile; a fatal
 * one before STARTING ends in REJECTED, later in FAILED. What fails to prepare for long is REJECTED
 * as well: another node may do better. The observed state never goes back; an ended task never
 * starts again.
 *
 * A task whose container was interrupted by a shutdown of the node has not failed. It keeps its
 * state, and its container is prepared and started again (TASK_FOUND_INTERRUPTED). First it waits
 * for the managers to assign it again, because a replacement may be running elsewhere. Without
 * managers it continues after TASK_INTERRUPTED_NS. If the assignment has a restart_wait, it waits
 * for one without. A RUNNING task is reported as restarting until the new process is healthy.
 *
 * Once its object is gone (task_forget()) the container is stopped, then removed: task_is_gone().
 *
 * Pure: the clock's time and random numbers come with the calls. One thread.
 * Source: SwarmKit agent/exec/controller.go. */
#ifndef SWARM_AGENT_CLUSTER_TASK_TASK_H
#define SWARM_AGENT_CLUSTER_TASK_TASK_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/cluster/task/exec.h"
#include "common/base/err.h"
#include "common/rules/task_status.h"

struct task; /* opaque */

#define TASK_STOP_GRACE_NS    (10 * 1000000000ll)
#define TASK_RETRY_FIRST_NS   (100 * 1000000ll) /* doubled each time */
#define TASK_RETRY_LONGEST_NS (8 * 1000000000ll)
#define TASK_PATIENCE_NS      (30 * 1000000000ll) /* preparing fails for so long: it is refused */
/* How long an interrupted task waits for the managers before it starts again. */
#define TASK_INTERRUPTED_NS (30 * 1000000000ll)

/* Failed probes are not reported this soon after a change of state, because they are usual then. */
#define TASK_PROBE_QUIET_NS  (10 * 1000000000ll)
#define TASK_PROBE_REPORT_NS (30 * 1000000000ll)

enum task_health {
    TASK_HEALTHY,
    TASK_UNHEALTHY,
    TASK_UNHEALTHY_WITH_DATA, /* ends the task only if its process has been healthy before */
};

/* What is left of a task when the agent starts again. */
enum task_found {
    TASK_FOUND_NOTHING,    /* no container */
    TASK_FOUND_PREPARED,   /* container made, process not started */
    TASK_FOUND_STARTED,    /* process runs; @healthy in task_adopt() */
    TASK_FOUND_EXITED,     /* @exit_code */
    TASK_FOUND_INTERRUPTED /* the process was ended by a shutdown of the node */
};

struct task_adopt {
    enum task_found found;
    bool healthy; /* or has no health check */
    int pid;      /* TASK_FOUND_STARTED */
    int exit_code;
    bool with_node;  /* TASK_FOUND_EXITED: the shim was killed too, so the exit code is unknown */
    const char *why; /* as of task_on_exited(); borrowed for the call */
    const Swarm__V1__TaskStatus *status; /* the last one reported; NULL: none. Copied */
};

/**
 * task_new() - a task that was just assigned
 * @assigned: copied
 * @ops, @arg: borrowed
 * @adopt:    NULL for a new task; what was found of an old one
 *
 * Gives no order and reports nothing before task_step().
 */
struct task *task_new(const Swarm__V1__AssignedTask *assigned, const struct task_exec_ops *ops,
                      void *arg, const struct task_adopt *adopt);
void task_free(struct task *t);

const Swarm__V1__AssignedTask *task_assigned(const struct task *t);
const Swarm__V1__TaskStatus *task_status(const struct task *t);

/** task_update() - the manager sent the task again. Only a higher desired state and new addresses
 * count. @assigned: copied. Call task_step() next. */
void task_update(struct task *t, const Swarm__V1__AssignedTask *assigned);
/** task_on_session_lost() - a task that waits because of its restart_wait starts after
 * TASK_INTERRUPTED_NS, unless it is assigned again before. Return: true if task_step() is due. */
bool task_on_session_lost(struct task *t);
/** task_forget() - its object is gone: stop if need be, remove. Call task_step() next. */
void task_forget(struct task *t);
/** task_restart() - stop the container, and prepare and start it again, without ending the task. It is
 * reported as after an interruption. Return: true if task_step() is due; false, without effect, if the task is
 * ending, has no container yet, or has an operation in progress. */
bool task_restart(struct task *t);
/** task_stops_for_restart() - a prepare() will follow the stop() that is in progress. */
bool task_stops_for_restart(const struct task *t);
/** task_is_gone() - forgotten and removed: the owner may free it. */
bool task_is_gone(const struct task *t);
/** task_is_restarting() - it was interrupted, and has neither ended nor become healthy again. */
bool task_is_restarting(const struct task *t);
/** task_holds_resources() - its secrets and configs are still needed on this node. */
bool task_holds_resources(const struct task *t);
/** task_is_ending() - it has ended, is being stopped, or will be stopped by the next task_step(). */
bool task_is_ending(const struct task *t);
/** task_is_about_to_start() - it is prepared or paused, and desired to run, but start() has not been called
 * yet. */
bool task_is_about_to_start(const struct task *t);
/** task_block_start() - keep a task that is about to start in READY, with @reason and @why in its
 * status. @why: copied; NULL: it may start. Call task_step() next. */
void task_block_start(struct task *t, enum sw_task_reason reason, const char *why);
/** task_is_blocked() - as the last task_block_start() has said. */
bool task_is_blocked(const struct task *t);
/** task_on_prepare_paused() - the rest of prepare() must wait until the task may start, because it takes
 * something away from its predecessor. The task is reported as READY. Call task_step() next. */
void task_on_prepare_paused(struct task *t);
/** task_resume_prepare() - end that pause if the task is about to start and not blocked.
 * Return: true if the caller must now continue prepare(). */
bool task_resume_prepare(struct task *t);
/** task_stop_grace_ns() - the time between the stop signal and SIGKILL. */
int64_t task_stop_grace_ns(const struct task *t);

/**
 * task_step() - act on what has changed
 * @now_ns: the node's clock, for timestamps and back-off
 *
 * Return: when to call again at the latest, ns; 0: not before the next event.
 */
int64_t task_step(struct task *t, int64_t now_ns);

/* ---- events from the executor; call task_step() after each ---------------------------------- */

/* @result: 0; SW_E_UNAVAILABLE, SW_E_DEADLINE: temporary, is retried; -EAGAIN: the same, as long as
 * it takes; SW_E_CANCELED after a stop; anything else is fatal, and -ENOEXEC would be so on any node.
 * @err: its text, NULL with 0. */
void task_on_prepared(struct task *t, int result, const struct sw_err *err);
/** task_on_started() - @healthy: there is no health check. @container_id: copied. */
void task_on_started(struct task *t, int result, const char *container_id, int pid, bool healthy,
                     const struct sw_err *err);
void task_on_health(struct task *t, enum task_health health);
/** task_probe_has_failed() - true if the last health probe that counts has failed. */
bool task_probe_has_failed(const struct task *t);
/** task_is_healthy() - its process has passed its health check once, or has none. */
bool task_is_healthy(const struct task *t);
/** task_await_readiness() - the process is not RUNNING before task_on_ready(), whatever its health. Call it before
 * task_on_started(), or after task_new() with a process that runs. */
void task_await_readiness(struct task *t);
bool task_awaits_readiness(const struct task *t);
/** task_on_not_ready() - say @why, which is copied, it still waits. */
void task_on_not_ready(struct task *t, enum sw_task_reason reason, const char *why);
void task_on_ready(struct task *t);
/** task_set_answers() - set TaskStatus.answers, which are copied, and TaskStatus.answered. */
void task_set_answers(struct task *t, Swarm__V1__TaskAnswer *const *answers, size_t n,
                      uint64_t question);
/** task_set_listening() - set TaskStatus.listening while the process runs. @ports: copied; @n > 0. */
void task_set_listening(struct task *t, const uint32_t *ports, size_t n);
/**
 * task_on_probe() - a health probe has ended
 * @end_ns: the node's clock
 * @output: copied, up to SW_TASK_PROBE_OUTPUT_MAX bytes; may be NULL
 *
 * The last probe becomes part of the status when the task fails. Before that, a failed probe is
 * reported only every TASK_PROBE_REPORT_NS, and the next success removes it.
 *
 * Return: true if the status has changed, so that task_step() is needed.
 */
bool task_on_probe(struct task *t, int64_t end_ns, int exit_code, const char *output);
/** task_on_broken() - the container is there and of no use any more: it is stopped, and its task
 * fails for this reason. @why: copied. */
void task_on_broken(struct task *t, const char *why);
/** task_on_warning() - set the error of the status without ending the task. @what: copied; ""
 * clears it. */
void task_on_warning(struct task *t, const char *what);
/** task_add_notice() - append @text, which is copied, to the message of the status from RUNNING on. */
void task_add_notice(struct task *t, const char *text);
/** task_add_image_volume() - add @path, which is copied, to TaskData.image_volumes, unless that has it or is full. */
void task_add_image_volume(struct task *t, const char *path);
/** task_add_written() - add @path, which is copied, to TaskData.written. Call it just before task_on_stopped(). */
void task_add_written(struct task *t, const char *path);
/** task_set_writes() - set TaskStatus.writes, unless its end has been reported. */
void task_set_writes(struct task *t, Swarm__V1__TaskStatus__Writes writes);
/** task_on_exited() - the process ended, by itself or by stop(). @why: extra text such as "out of
 * memory", or NULL. */
void task_on_exited(struct task *t, int exit_code, const char *why);
/** task_on_lease_expired() - the container has ended because its lease was not renewed. The task
 * becomes SHUTDOWN whatever the exit code was. Call it before the task_step() that follows the exit. */
void task_on_lease_expired(struct task *t);
/** task_is_failing() - its process has exited, and it will be reported as FAILED after the stop. */
bool task_is_failing(const struct task *t);
/** task_set_output() - put the last lines of the log into the status. @text: copied. */
void task_set_output(struct task *t, const char *text);
void task_on_stopped(struct task *t, int result, const struct sw_err *err);
void task_on_removed(struct task *t, int result, const struct sw_err *err);
/** task_set_container() - known earlier than the start: container id and host ports. Copied. */
void task_set_container(struct task *t, const char *container_id,
                        Swarm__V1__PortConfig *const *ports, size_t n_ports);

#endif
