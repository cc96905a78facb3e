/* SPDX-License-Identifier: Apache-2.0
 * ops.c - the start, stop and remove operations, and the events of the sandbox. */
#include <assert.h>
#include <signal.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/monitor/listening.h"
#include "agent/container/monitor/unsent.h"
#include "agent/container/publish.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"

/* The shortest time between the stop of a task and its stop signal. Docker always waits 2 s for
 * gossip. It is all that nodes get which do not acknowledge the removal of the task. */
#define DRAIN_MIN_MS 250
/* After the last acknowledgement, for the requests that are already on their way to the task. */
#define DRAIN_SETTLE_MS      150
#define REQUESTS_POLL_MS     100
#define REQUESTS_POLL_MAX_MS 1000
#define WAIT_PER_POLL        50
#define STOP_RETRY_MS        1000 /* after a stop request could not be sent to the shim */

/* ---- start ----------------------------------------------------------------------------------- */

static void complete_failed(struct ctr *ctr, const struct sw_err *err)
{
    if (ctr->exit.code == 0)
        ctr->exit.code = 128; /* what "docker wait" prints for a container that did not start */
    ctr_complete(ctr, err);
}

void ctr_fail(struct ctr *ctr, const struct sw_err *err)
{
    struct sw_err canceled;

    ctr_drop_files(ctr);
    if (ctr->stage == CTR_CREATING || ctr->stage == CTR_ATTACHING)
        ctr_go(ctr, ctr->work == CTR_WORK_START ? CTR_PREPARED : CTR_BROKEN);
    (void)sw_err_set(&canceled, SW_E_CANCELED, "stopped before it was prepared");
    complete_failed(ctr, ctr->stopping ? &canceled : err);
}

void ctr_launch(struct ctr *ctr)
{
    struct sw_err err;

    ctr_go(ctr, CTR_STARTING);
    ctr_clients_notify(ctr, ctr->container);
    if (container_start(ctr->container, &err) == 0)
        return;
    ctr_detach(ctr); /* its replacement may need the published ports */
    publish_end(ctr->container);
    ctr_go(ctr, CTR_PREPARED);
    complete_failed(ctr, &err);
}

void ctr_start(struct ctr *ctr)
{
    struct sw_err err;

    ctr_restart_reset(ctr);
    if (ctr->stage != CTR_PREPARED || ctr->stopping) {
        (void)sw_err_set(&err, SW_E_INTERNAL, "the container is not prepared or has exited");
        ctr_answer(ctr, CTR_START, &err);
        return;
    }
    ctr_begin(ctr, CTR_WORK_START);
    if (ctr_spec(ctr)->owner[0] == '\0' && ctr_check_compose(ctr, &err) < 0)
        complete_failed(ctr, &err); /* the stack was deployed after its creation */
    else if (ctr->network == CTR_NETWORK_ATTACHED)
        ctr_launch(ctr);
    else
        ctr_attach(ctr);
}

/* ---- stop ------------------------------------------------------------------------------------ */

void ctr_answer_stop(struct ctr *ctr)
{
    ctr->stopping = false;
    ctr_answer(ctr, CTR_STOP, NULL);
}

static void complete_stop(struct ctr *ctr)
{
    if (!ctr_plugins_delay_stop(ctr))
        ctr_answer_stop(ctr);
}

/* The stop completes only with the exit event, so that a caller never takes a running container for
 * stopped. */
static void send_stop(struct ctr *ctr)
{
    struct sw_err err;

    if (ctr->awaits_requests && ctr->delayed_ns != 0 && ctr->unsent == NULL)
        ctr->unsent = ctr_unsent_new(ctr);
    ctr->delayed_ns = 0;
    if (container_stop(ctr->container, 0, ctr->grace_ms, &err) == 0) {
        /* Without a grace period, ctr_emit_die() reports the SIGKILL. */
        if (ctr->stage == CTR_RUNNING && ctr->grace_ms != 0)
            ctr_emit_kill(ctr, 0);
    } else if (err.code != SW_E_NOT_MODIFIED) {
        log_warn("can't stop container=%.12s: %s", ctr->id, err.msg);
        sw_timer_start(&ctr->stop_delay, STOP_RETRY_MS);
    }
}

static void on_requests(void *arg, const struct ctr_listening *found)
{
    struct ctr *ctr = arg;
    const int64_t waited_ms = (sw_mono_ns() - ctr->delayed_ns) / SW_NS_PER_MS;

    ctr->requests = NULL;
    if (sw_timer_is_running(&ctr->stop_delay))
        return; /* ctr_set_draining() has set a new time */
    if (found->is_busy)
        sw_timer_start(&ctr->stop_delay,
                       (uint64_t)SW_MIN(SW_MAX(waited_ms / WAIT_PER_POLL, REQUESTS_POLL_MS),
                                        REQUESTS_POLL_MAX_MS));
    else
        send_stop(ctr);
}

/* Many servers drop their requests on the stop signal, PHP-FPM among them. The HTTPS proxy reports its own requests,
 * but nobody counts those that have come through a VIP or the routing mesh. */
void ctr_on_stop_delay(void *arg)
{
    struct ctr *ctr = arg;

    ctr_listening_cancel(sw_steal(ctr->requests));
    if (ctr->awaits_requests && ctr->delayed_ns != 0 &&
        (sw_mono_ns() - ctr->delayed_ns) / SW_NS_PER_MS < SW_MAX(ctr->grace_ms, CTR_DRAIN_MAX_MS))
        ctr->requests = ctr_listening_query(ctr, true, on_requests, ctr);
    if (ctr->requests == NULL)
        send_stop(ctr);
}

void ctr_await_requests(struct ctr *ctr)
{
    ctr->awaits_requests = true;
}

void ctr_stop_sandbox(struct ctr *ctr)
{
    const Swarm__V1__ContainerConfig *spec = ctr_spec(ctr);

    if (ctr->stage == CTR_IDLE || ctr->stage == CTR_DEAD) {
        complete_stop(ctr);
        ctr_wake_if_stopped(ctr);
    } else if (ctr->stage == CTR_RUNNING && spec->owner[0] != '\0' && spec->n_networks > 0 &&
               !ctr_has_no_interfaces(ctr)) {
        ctr->delayed_ns = sw_mono_ns();
        sw_timer_start(&ctr->stop_delay, ctr->draining ? CTR_DRAIN_MAX_MS : DRAIN_MIN_MS);
    } else {
        send_stop(ctr);
    }
}

void ctr_set_draining(struct ctr *ctr, bool draining)
{
    int64_t waited_ms = (sw_mono_ns() - ctr->delayed_ns) / SW_NS_PER_MS;
    int64_t total_ms =
        draining ? CTR_DRAIN_MAX_MS : SW_MAX(DRAIN_MIN_MS, waited_ms + DRAIN_SETTLE_MS);

    ctr->draining = draining;
    if (ctr->delayed_ns == 0)
        return;
    total_ms = SW_MIN(total_ms, CTR_DRAIN_MAX_MS);
    sw_timer_start(&ctr->stop_delay, (uint64_t)SW_MAX(total_ms - waited_ms, 0));
}

void ctr_stop(struct ctr *ctr, int64_t grace_ms)
{
    struct sw_err err;

    assert(!ctr->stopping && ctr->work != CTR_WORK_ADOPT && ctr->stage != CTR_REMOVING);
    ctr->stopping = true;
    ctr->grace_ms = grace_ms;
    ctr_disable_restart(ctr);
    ctr_health_stop(ctr);
    ctr_rejoin_stop(ctr);
    if (ctr_cancel_inputs(ctr)) {
        (void)sw_err_set(&err, SW_E_CANCELED, "stopped before it was prepared");
        ctr_complete(ctr, &err);
    } else if (ctr->work == CTR_WORK_NONE) { /* otherwise ctr_complete() continues */
        ctr_stop_sandbox(ctr);
    }
}

/* ---- events of the sandbox ------------------------------------------------------------------- */

static void on_created(struct container *c, pid_t pid, void *data)
{
    struct ctr *ctr = data;

    (void)c;
    ctr->pid = pid;
    if (ctr->stage == CTR_ADOPTING)
        ctr_adopt_created(ctr);
    if (ctr->stage != CTR_CREATING)
        return;
    if (!ctr->reused)
        ctr_emit_action(ctr, "create");
    if (ctr->stopping) {
        ctr_fail(ctr, NULL);
    } else if (ctr_spec(ctr)->ports_at_start) {
        ctr_go(ctr, CTR_PREPARED);
        ctr_complete(ctr, NULL);
    } else {
        ctr_attach(ctr);
    }
}

static void on_started(struct container *c, pid_t pid, int64_t started_ns, void *data)
{
    struct ctr *ctr = data;
    struct sw_err ignored;

    if (ctr->stage == CTR_DEAD)
        return; /* adoption did not wait any longer for the shim and has sent SIGKILL */
    ctr->pid = pid;
    ctr->started_ns = started_ns;
    if (ctr->work == CTR_WORK_ADOPT && ctr_adopt_started(ctr))
        return;
    if (ctr->stage != CTR_STARTING) {
        /* The previous swarmd requested the start, and it took so long that the container was
         * adopted as PREPARED. Its network may have been removed since. */
        log_warn("container started after it was adopted, killing it container=%.12s", ctr->id);
        (void)container_stop(c, SIGKILL, 0, &ignored);
        return;
    }
    ctr_go(ctr, CTR_RUNNING);
    if (!ctr->stopping)
        ctr_enable_restart(ctr);
    ctr_save_run(ctr); /* second, so that a recorded run is always subject to the restart policy */
    ctr_emit_action(ctr, "start");
    ctr->pids_unrestricted = true;
    ctr->oom = (struct ctr_oom){ .counted = true, .last_ns = ctr->oom.last_ns };
    ctr_health_start(ctr);
    ctr_log_forward_start(ctr);
    ctr_complete(ctr, NULL);
}

static void stop_timers(struct ctr *ctr)
{
    ctr_health_stop(ctr);
    sw_timer_stop(&ctr->stop_delay);
    ctr_listening_cancel(sw_steal(ctr->requests));
    ctr_unsent_free(sw_steal(ctr->unsent));
    ctr->delayed_ns = 0;
}

/* exit.oom_killed is also set by a kill that the container survived long ago. */
static bool has_unreported_oom_kill(const struct ctr *ctr)
{
    return ctr->exit.oom_killed && ((ctr->oom.counted && ctr->oom.kills == 0) ||
                                    (ctr->exit.code == 128 + SIGKILL && !ctr->stopping));
}

static void end_run(void *arg)
{
    struct ctr *ctr = arg;
    const struct container_exit *exit = &ctr->exit;
    struct sw_err err;

    stop_timers(ctr);
    if (has_unreported_oom_kill(ctr))
        ctr->oom.last_ns = sw_mono_ns();
    ctr_emit_die(ctr);
    ctr_detach(ctr);
    if (ctr->stopping && exit->started)
        ctr_emit_action(ctr, "stop");
    (void)sw_err_set(&err, SW_E_CANCELED, "the container ended before it was %s",
                     ctr->stage == CTR_STARTING ? "started" : "prepared");
    ctr_go(ctr, CTR_DEAD);
    ctr_save_run(ctr);
    if (ctr->work != CTR_WORK_NONE) {
        complete_failed(ctr, &err);
        return;
    }
    if (ctr->stopping)
        complete_stop(ctr);
    else
        ctr_restart_ended(ctr, false);
    if (exit->started)
        ctr_wake(ctr, CTR_NEXT_EXIT, exit->code);
    else
        ctr_wake_if_stopped(ctr);
    if (ctr->ops->ended != NULL)
        ctr->ops->ended(ctr->arg, &ctr->exit);
}

static void on_exited(struct container *c, const struct container_exit *exit, void *data)
{
    struct ctr *ctr = data;

    (void)c;
    if (ctr->stage == CTR_DEAD && ctr->work != CTR_WORK_ADOPT)
        return; /* killed by adoption, which has reported it as lost */
    ctr->exit = *exit;
    ctr->finished_ns = exit->finished_ns;
    ctr_plugins_hide_exit(ctr);
    if (ctr->work == CTR_WORK_ADOPT) {
        ctr->started_ns = exit->started_ns;
        ctr_adopt_ended(ctr);
        return;
    }
    if (ctr->unsent == NULL) {
        end_run(ctr);
        return;
    }
    sw_timer_stop(&ctr->stop_delay);
    ctr_unsent_wait(ctr->unsent, end_run, ctr);
}

static void on_failed(struct container *c, int exit_code, const struct sw_err *err, void *data)
{
    struct ctr *ctr = data;
    const enum ctr_stage was = ctr->stage;
    const struct container_exit exit = { .code = exit_code, .started = was == CTR_RUNNING };

    if (was != CTR_CREATING && was != CTR_STARTING) {
        /* A create or start that the previous swarmd requested has failed. */
        on_exited(c, &exit, ctr);
        return;
    }
    ctr->exit.code = exit_code;
    ctr_detach(ctr);
    ctr_go(ctr, CTR_DEAD);
    if (was == CTR_CREATING)
        ctr_fail(ctr, err);
    else
        complete_failed(ctr, err);
}

struct container_events ctr_sandbox_events(struct ctr *ctr)
{
    return (struct container_events){ on_created, on_started, on_failed, on_exited, ctr };
}

/* ---- remove and reset ------------------------------------------------------------------------ */

static void release_sandbox(struct ctr *ctr)
{
    stop_timers(ctr);
    if (ctr->container != NULL)
        container_free(ctr->container);
    ctr->container = NULL;
}

static void complete_remove(struct ctr *ctr)
{
    ctr_plugins_remove(ctr);
    if (ctr->unsaved) /* on a full disk, it may work now that the files are gone */
        ctr_erase_later(ctr);
    if (ctr->stopping)
        complete_stop(ctr);
    ctr_answer(ctr, CTR_REMOVE, NULL);
}

static void on_removed(int status, const struct sw_err *err, void *data)
{
    struct ctr *ctr = data;

    if (status < 0)
        log_warn("container=%.12s not completely removed: %s", ctr->id, err->msg);
    if (ctr->stage != CTR_FREED) {
        ctr_emit_action(ctr, "destroy");
        complete_remove(ctr);
    }
    ctr_unref(ctr);
}

static void remove_files(struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);
    struct sw_err err;

    if (ctr->id[0] == '\0') {
        complete_remove(ctr);
        return;
    }
    ctr_transfer_volumes(ctr);
    /* The record goes first: the next swarmd removes a bundle that has no record. */
    (void)ctr_erase(ctr);
    if (container_remove(ctr->table->o.host, ctr->id, bundle, on_removed, ctr, &err) == 0) {
        ctr_ref(ctr);
        return;
    }
    log_warn("container=%.12s not removed: %s", ctr->id, err.msg);
    complete_remove(ctr);
}

void ctr_remove(struct ctr *ctr)
{
    struct sw_err err;

    ctr_restart_stop(ctr);
    (void)ctr_cancel_inputs(ctr);
    ctr_plugins_cancel(ctr);
    ctr_detach(ctr);
    release_sandbox(ctr);
    ctr_go(ctr, CTR_REMOVING);
    if (ctr->work != CTR_WORK_NONE) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the container is being removed");
        ctr_complete(ctr, &err);
    }
    if (!ctr_log_forward_drain(ctr, remove_files))
        remove_files(ctr);
}

void ctr_reset(struct ctr *ctr)
{
    assert(ctr->work == CTR_WORK_NONE && (ctr->stage == CTR_DEAD || ctr->stage == CTR_IDLE));
    ctr_health_free(ctr);
    ctr_restart_stop(ctr);
    release_sandbox(ctr);
    ctr->finished_ns = 0;
    ctr->reused = true;
    if (ctr->stage == CTR_DEAD)
        ctr_go(ctr, CTR_IDLE);
}
