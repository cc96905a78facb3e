/* SPDX-License-Identifier: Apache-2.0
 * ops.c - start, stop, remove; and the end of a process, whoever wanted it. */
#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

/* Between leaving discovery and the stop signal: the other nodes learn within this time that it
 * takes no new connections. Docker waits 2 s for gossip; here one push reaches all nodes. */
#define DRAIN_MS 250

static void detach(struct ctr *b)
{
    if (b->detached || b->id[0] == '\0')
        return;
    b->detached = true;
    if (!b->unattached)
        ctr_joined(b, false);
    net_detach(b->all->o.net, b->id, NULL, NULL);
}

/* ---- start ----------------------------------------------------------------------------------- */

void ctr_not_started(struct ctr *b)
{
    if (b->exit.code == 0)
        b->exit.code = 128; /* what docker wait tells */
}

void ctr_launch_failed(struct ctr *b, const struct sw_err *err)
{
    detach(b); /* its host-mode ports are for the next one */
    ctr_not_started(b);
    ctr_answer(b, CTR_START, err);
}

void ctr_launch(struct ctr *b)
{
    struct sw_err err;

    b->starting = false;
    b->stage = CTR_STARTING;
    ctr_clients_join(b, b->container);
    if (container_start(b->container, &err) < 0)
        ctr_launch_failed(b, &err);
}

/* Only what may be started again has to know it later. */
static void keep_wish(struct ctr *b, bool run)
{
    Swarm__V1__ContainerRecord *r = b->record;

    if (r->spec->restart == NULL || (r->started && r->stopped != run) || (!r->started && !run))
        return;
    r->started = true;
    r->stopped = !run;
    (void)ctr_save(b);
}

void ctr_keep_on(struct ctr *b)
{
    keep_wish(b, true);
}

void ctr_start(struct ctr *b)
{
    struct sw_err err;

    ctr_restart_anew(b);
    if (b->container == NULL || b->stage != CTR_PREPARED) {
        (void)sw_err_set(&err, SW_E_INTERNAL, "the container is not there any more");
        ctr_answer(b, CTR_START, &err);
    } else if (b->unattached) {
        b->unattached = false;
        b->starting = true;
        ctr_attach(b);
    } else {
        ctr_launch(b);
    }
}

void ctr_keep_off(struct ctr *b)
{
    keep_wish(b, false);
    ctr_restart_stop(b);
}

/* ---- stop ------------------------------------------------------------------------------------ */

static bool order_is_open(const struct ctr *b)
{
    return b->stage == CTR_SERVERS || b->stage == CTR_IMAGE || b->stage == CTR_CREATING ||
           b->stage == CTR_ATTACHING || b->stage == CTR_STARTING ||
           (b->pending && (b->order == CTR_PREPARE || b->order == CTR_START));
}

void ctr_stop_now(struct ctr *b)
{
    struct sw_err err;

    if (b->container == NULL || b->stage == CTR_NOTHING || b->stage == CTR_DEAD) {
        ctr_answer(b, CTR_STOP, NULL);
        return;
    }
    if (b->stage == CTR_RUNNING && ctr_spec(b)->owner[0] != '\0' && ctr_spec(b)->n_networks > 0 &&
        !ctr_is_apart(b)) {
        sw_timer_start(&b->drain, DRAIN_MS);
        return;
    }
    if (container_stop(b->container, 0, b->grace_ms, &err) < 0)
        ctr_answer(b, CTR_STOP, NULL); /* it is dead already */
    else if (b->stage == CTR_RUNNING)
        ctr_signaled(b);
}

void ctr_stop(struct ctr *b, int64_t grace_ms)
{
    struct sw_err err;

    b->stopping = true;
    b->grace_ms = grace_ms;
    keep_wish(b, false);
    ctr_restart_stop(b);
    ctr_health_stop(b);
    ctr_rejoin_stop(b);
    if (b->stage == CTR_SERVERS || b->stage == CTR_IMAGE) { /* may take long, goes on without us */
        b->stage = CTR_NOTHING;
        ctr_drop_fetch(b);
        ctr_drop_files(b);
        (void)sw_err_set(&err, SW_E_CANCELED, "stopped before it was prepared");
        ctr_answer(b, CTR_PREPARE, &err);
    } else if (!order_is_open(b)) { /* else its answer comes first */
        ctr_stop_now(b);
    }
}

void ctr_ended(struct ctr *b, const struct container_exit *exit)
{
    enum ctr_stage was = b->stage;
    struct sw_err err;

    if (was == CTR_DEAD)
        return; /* given up before (adoption), and killed for that */
    b->stage = CTR_DEAD;
    b->exit = *exit;
    b->finished_ns = exit->finished_ns;
    ctr_health_stop(b);
    ctr_rejoin_stop(b);
    sw_timer_stop(&b->drain);
    ctr_died(b);
    detach(b);
    if (b->stopping && exit->started)
        ctr_happened(b, "stop");
    if (was == CTR_STARTING) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the container ended before it was started");
        ctr_launch_failed(b, &err);
        return;
    }
    if (was == CTR_CREATING || was == CTR_ATTACHING) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the container ended before it was prepared");
        ctr_answer(b, b->starting ? CTR_START : CTR_PREPARE, &err);
        b->starting = false;
        return;
    }
    if (b->stopping && !b->pending)
        ctr_answer(b, CTR_STOP, NULL);
    ctr_restart_ended(b, false);
    if (exit->started)
        ctr_wake(b, false, exit->code);
    if (b->ops->ended != NULL)
        b->ops->ended(b->arg, &b->exit);
}

/* ---- remove, and make again ------------------------------------------------------------------ */

static void on_removed(int status, const struct sw_err *err, void *data)
{
    struct ctr *b = data;

    b->remove_open = false;
    if (status < 0)
        log_warn("container=%.12s not wholly removed: %s", b->id, err->msg);
    if (b->freed) {
        ctr_free(b); /* the agent ends: nobody waits for the answer */
        return;
    }
    ctr_happened(b, "destroy");
    ctr_answer(b, CTR_REMOVE, NULL);
}

static void forget_container(struct ctr *b)
{
    if (b->container != NULL)
        container_free(b->container);
    b->container = NULL;
    b->stage = CTR_NOTHING;
}

static void remove_files(struct ctr *b)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(b);
    struct sw_err err;

    ctr_leave_volumes(b);
    if (b->id[0] == '\0' || bundle == NULL) {
        ctr_answer(b, CTR_REMOVE, NULL);
        return;
    }
    /* Before its files: of what is left of those the next agent knows that it is rubbish. */
    (void)records_erase(&b->all->records, b->id);
    b->remove_open = true;
    if (container_remove(b->all->o.host, b->id, bundle, on_removed, b, &err) < 0) {
        b->remove_open = false;
        log_warn("container=%.12s not removed: %s", b->id, err.msg);
        ctr_answer(b, CTR_REMOVE, NULL);
    }
}

void ctr_remove(struct ctr *b)
{
    b->leaving = true;
    ctr_restart_stop(b);
    detach(b);
    forget_container(b);
    if (!ctr_log_forward_rest(b, remove_files))
        remove_files(b);
}

void ctr_revive(struct ctr *b)
{
    ctr_health_free(b);
    ctr_restart_stop(b);
    forget_container(b);
    b->stopping = false;
    b->finished_ns = 0;
    b->again = true;
}
