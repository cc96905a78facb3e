/* SPDX-License-Identifier: Apache-2.0
 * ops.c - start, stop, remove; and the end of a process, whoever wanted it. */
#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

/* Between leaving discovery and the stop signal: the other nodes learn within this time that it
 * takes no new connections. Docker waits 2 s for gossip; here one push reaches all nodes. */
#define DRAIN_MS 250

static void detach(struct ctr *ctr)
{
    if (ctr->detached || ctr->id[0] == '\0')
        return;
    ctr->detached = true;
    if (!ctr->unattached)
        ctr_emit_network_events(ctr, false);
    net_detach(ctr->all->o.net, ctr->id, NULL, NULL);
}

/* ---- start ----------------------------------------------------------------------------------- */

void ctr_set_start_failure_code(struct ctr *ctr)
{
    if (ctr->exit.code == 0)
        ctr->exit.code = 128; /* what docker wait tells */
}

void ctr_launch_failed(struct ctr *ctr, const struct sw_err *err)
{
    detach(ctr); /* its host-mode ports are for the next one */
    ctr_set_start_failure_code(ctr);
    ctr_answer(ctr, CTR_START, err);
}

void ctr_launch(struct ctr *ctr)
{
    struct sw_err err;

    ctr->starting = false;
    ctr->stage = CTR_STARTING;
    ctr_clients_notify(ctr, ctr->container);
    if (container_start(ctr->container, &err) < 0)
        ctr_launch_failed(ctr, &err);
}

/* Only what may be started again has to know it later. */
static void keep_wish(struct ctr *ctr, bool run)
{
    Swarm__V1__ContainerRecord *r = ctr->record;

    if (r->spec->restart == NULL || (r->started && r->stopped != run) || (!r->started && !run))
        return;
    r->started = true;
    r->stopped = !run;
    (void)ctr_save(ctr);
}

void ctr_enable_restart(struct ctr *ctr)
{
    keep_wish(ctr, true);
}

void ctr_start(struct ctr *ctr)
{
    struct sw_err err;

    ctr_restart_reset(ctr);
    if (ctr->container == NULL || ctr->stage != CTR_PREPARED) {
        (void)sw_err_set(&err, SW_E_INTERNAL, "the container is not there any more");
        ctr_answer(ctr, CTR_START, &err);
    } else if (ctr->unattached) {
        ctr->unattached = false;
        ctr->starting = true;
        ctr_attach(ctr);
    } else {
        ctr_launch(ctr);
    }
}

void ctr_disable_restart(struct ctr *ctr)
{
    keep_wish(ctr, false);
    ctr_restart_stop(ctr);
}

/* ---- stop ------------------------------------------------------------------------------------ */

static bool order_is_open(const struct ctr *ctr)
{
    return ctr->stage == CTR_RESOLVING || ctr->stage == CTR_FETCHING ||
           ctr->stage == CTR_CREATING || ctr->stage == CTR_ATTACHING ||
           ctr->stage == CTR_STARTING ||
           (ctr->pending && (ctr->op == CTR_PREPARE || ctr->op == CTR_START));
}

void ctr_stop_now(struct ctr *ctr)
{
    struct sw_err err;

    if (ctr->container == NULL || ctr->stage == CTR_IDLE || ctr->stage == CTR_DEAD) {
        ctr_answer(ctr, CTR_STOP, NULL);
        return;
    }
    if (ctr->stage == CTR_RUNNING && ctr_spec(ctr)->owner[0] != '\0' &&
        ctr_spec(ctr)->n_networks > 0 && !ctr_has_no_interfaces(ctr)) {
        sw_timer_start(&ctr->drain, DRAIN_MS);
        return;
    }
    if (container_stop(ctr->container, 0, ctr->grace_ms, &err) < 0)
        ctr_answer(ctr, CTR_STOP, NULL); /* it is dead already */
    else if (ctr->stage == CTR_RUNNING)
        ctr_emit_stop_signal(ctr);
}

void ctr_stop(struct ctr *ctr, int64_t grace_ms)
{
    struct sw_err err;

    ctr->stopping = true;
    ctr->grace_ms = grace_ms;
    keep_wish(ctr, false);
    ctr_restart_stop(ctr);
    ctr_health_stop(ctr);
    ctr_rejoin_stop(ctr);
    if (ctr->stage == CTR_RESOLVING ||
        ctr->stage == CTR_FETCHING) { /* may take long, goes on without us */
        ctr->stage = CTR_IDLE;
        ctr_drop_fetch(ctr);
        ctr_drop_files(ctr);
        (void)sw_err_set(&err, SW_E_CANCELED, "stopped before it was prepared");
        ctr_answer(ctr, CTR_PREPARE, &err);
    } else if (!order_is_open(ctr)) { /* else its answer comes first */
        ctr_stop_now(ctr);
    }
}

void ctr_ended(struct ctr *ctr, const struct container_exit *exit)
{
    enum ctr_stage was = ctr->stage;
    struct sw_err err;

    if (was == CTR_DEAD)
        return; /* given up before (adoption), and killed for that */
    ctr->stage = CTR_DEAD;
    ctr->exit = *exit;
    ctr->finished_ns = exit->finished_ns;
    ctr_health_stop(ctr);
    ctr_rejoin_stop(ctr);
    sw_timer_stop(&ctr->drain);
    ctr_emit_die(ctr);
    detach(ctr);
    if (ctr->stopping && exit->started)
        ctr_emit_action(ctr, "stop");
    if (was == CTR_STARTING) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the container ended before it was started");
        ctr_launch_failed(ctr, &err);
        return;
    }
    if (was == CTR_CREATING || was == CTR_ATTACHING) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the container ended before it was prepared");
        ctr_answer(ctr, ctr->starting ? CTR_START : CTR_PREPARE, &err);
        ctr->starting = false;
        return;
    }
    if (ctr->stopping && !ctr->pending)
        ctr_answer(ctr, CTR_STOP, NULL);
    ctr_restart_ended(ctr, false);
    if (exit->started)
        ctr_wake(ctr, false, exit->code);
    if (ctr->ops->ended != NULL)
        ctr->ops->ended(ctr->arg, &ctr->exit);
}

/* ---- remove, and make again ------------------------------------------------------------------ */

static void on_removed(int status, const struct sw_err *err, void *data)
{
    struct ctr *ctr = data;

    ctr->remove_open = false;
    if (status < 0)
        log_warn("container=%.12s not wholly removed: %s", ctr->id, err->msg);
    if (ctr->freed) {
        ctr_free(ctr); /* the agent ends: nobody waits for the answer */
        return;
    }
    ctr_emit_action(ctr, "destroy");
    ctr_answer(ctr, CTR_REMOVE, NULL);
}

static void forget_container(struct ctr *ctr)
{
    if (ctr->container != NULL)
        container_free(ctr->container);
    ctr->container = NULL;
    ctr->stage = CTR_IDLE;
}

static void remove_files(struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);
    struct sw_err err;

    ctr_transfer_volumes(ctr);
    if (ctr->id[0] == '\0' || bundle == NULL) {
        ctr_answer(ctr, CTR_REMOVE, NULL);
        return;
    }
    /* Before its files: of what is left of those the next agent knows that it is rubbish. */
    (void)records_erase(&ctr->all->records, ctr->id);
    ctr->remove_open = true;
    if (container_remove(ctr->all->o.host, ctr->id, bundle, on_removed, ctr, &err) < 0) {
        ctr->remove_open = false;
        log_warn("container=%.12s not removed: %s", ctr->id, err.msg);
        ctr_answer(ctr, CTR_REMOVE, NULL);
    }
}

void ctr_remove(struct ctr *ctr)
{
    ctr->leaving = true;
    ctr_restart_stop(ctr);
    detach(ctr);
    forget_container(ctr);
    if (!ctr_log_forward_rest(ctr, remove_files))
        remove_files(ctr);
}

void ctr_reset(struct ctr *ctr)
{
    ctr_health_free(ctr);
    ctr_restart_stop(ctr);
    forget_container(ctr);
    ctr->stopping = false;
    ctr->finished_ns = 0;
    ctr->again = true;
}
