/* SPDX-License-Identifier: Apache-2.0
 * ops.c - start, stop, remove; and the end of a process, whoever wanted it. */
#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

/* Between leaving discovery and the stop signal: the other nodes learn within this time that it
 * takes no new connections. Docker waits 2 s for gossip; here one push reaches all nodes. */
#define DRAIN_MS 250

static void detach(struct box *b)
{
    if (b->detached || b->id[0] == '\0')
        return;
    b->detached = true;
    if (!b->unattached)
        box_joined(b, false);
    net_detach(b->all->o.net, b->id, NULL, NULL);
}

/* ---- start ----------------------------------------------------------------------------------- */

void box_not_started(struct box *b)
{
    if (b->exit.code == 0)
        b->exit.code = 128; /* what docker wait tells */
}

void box_launch_failed(struct box *b, const struct sw_err *err)
{
    detach(b); /* its host-mode ports are for the next one */
    box_not_started(b);
    box_answer(b, BOX_START, err);
}

void box_launch(struct box *b)
{
    struct sw_err err;

    b->starting = false;
    b->stage = BOX_STARTING;
    box_clients_join(b, b->container);
    if (container_start(b->container, &err) < 0)
        box_launch_failed(b, &err);
}

/* Only what may be started again has to know it later. */
static void keep_wish(struct box *b, bool run)
{
    Swarm__V1__BoxRecord *r = b->record;

    if (r->spec->restart == NULL || (r->started && r->stopped != run) || (!r->started && !run))
        return;
    r->started = true;
    r->stopped = !run;
    (void)box_save(b);
}

void box_keep_on(struct box *b)
{
    keep_wish(b, true);
}

void box_start(struct box *b)
{
    struct sw_err err;

    box_restart_anew(b);
    if (b->container == NULL || b->stage != BOX_PREPARED) {
        (void)sw_err_set(&err, SW_E_INTERNAL, "the container is not there any more");
        box_answer(b, BOX_START, &err);
    } else if (b->unattached) {
        b->unattached = false;
        b->starting = true;
        box_attach(b);
    } else {
        box_launch(b);
    }
}

void box_keep_off(struct box *b)
{
    keep_wish(b, false);
    box_restart_stop(b);
}

/* ---- stop ------------------------------------------------------------------------------------ */

static bool order_is_open(const struct box *b)
{
    return b->stage == BOX_SERVERS || b->stage == BOX_IMAGE || b->stage == BOX_CREATING ||
           b->stage == BOX_ATTACHING || b->stage == BOX_STARTING ||
           (b->pending && (b->order == BOX_PREPARE || b->order == BOX_START));
}

void box_stop_now(struct box *b)
{
    struct sw_err err;

    if (b->container == NULL || b->stage == BOX_NOTHING || b->stage == BOX_DEAD) {
        box_answer(b, BOX_STOP, NULL);
        return;
    }
    if (b->stage == BOX_RUNNING && box_spec(b)->owner[0] != '\0' && box_spec(b)->n_networks > 0 &&
        !box_is_apart(b)) {
        sw_timer_start(&b->drain, DRAIN_MS);
        return;
    }
    if (container_stop(b->container, 0, b->grace_ms, &err) < 0)
        box_answer(b, BOX_STOP, NULL); /* it is dead already */
    else if (b->stage == BOX_RUNNING)
        box_signaled(b);
}

void box_stop(struct box *b, int64_t grace_ms)
{
    struct sw_err err;

    b->stopping = true;
    b->grace_ms = grace_ms;
    keep_wish(b, false);
    box_restart_stop(b);
    box_health_stop(b);
    box_rejoin_stop(b);
    if (b->stage == BOX_SERVERS || b->stage == BOX_IMAGE) { /* may take long, goes on without us */
        b->stage = BOX_NOTHING;
        box_drop_fetch(b);
        box_drop_files(b);
        (void)sw_err_set(&err, SW_E_CANCELED, "stopped before it was prepared");
        box_answer(b, BOX_PREPARE, &err);
    } else if (!order_is_open(b)) { /* else its answer comes first */
        box_stop_now(b);
    }
}

void box_ended(struct box *b, const struct container_exit *exit)
{
    enum box_stage was = b->stage;
    struct sw_err err;

    if (was == BOX_DEAD)
        return; /* given up before (adoption), and killed for that */
    b->stage = BOX_DEAD;
    b->exit = *exit;
    b->finished_ns = exit->finished_ns;
    box_health_stop(b);
    box_rejoin_stop(b);
    sw_timer_stop(&b->drain);
    box_died(b);
    detach(b);
    if (b->stopping && exit->started)
        box_happened(b, "stop");
    if (was == BOX_STARTING) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the container ended before it was started");
        box_launch_failed(b, &err);
        return;
    }
    if (was == BOX_CREATING || was == BOX_ATTACHING) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the container ended before it was prepared");
        box_answer(b, b->starting ? BOX_START : BOX_PREPARE, &err);
        b->starting = false;
        return;
    }
    if (b->stopping && !b->pending)
        box_answer(b, BOX_STOP, NULL);
    box_restart_ended(b, false);
    if (exit->started)
        box_wake(b, false, exit->code);
    if (b->ops->ended != NULL)
        b->ops->ended(b->arg, &b->exit);
}

/* ---- remove, and make again ------------------------------------------------------------------ */

static void on_removed(int status, const struct sw_err *err, void *data)
{
    struct box *b = data;

    b->remove_open = false;
    if (status < 0)
        log_warn("container=%.12s not wholly removed: %s", b->id, err->msg);
    if (b->freed) {
        box_free(b); /* the agent ends: nobody waits for the answer */
        return;
    }
    box_happened(b, "destroy");
    box_answer(b, BOX_REMOVE, NULL);
}

static void forget_container(struct box *b)
{
    if (b->container != NULL)
        container_free(b->container);
    b->container = NULL;
    b->stage = BOX_NOTHING;
}

static void remove_files(struct box *b)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = box_bundle(b);
    struct sw_err err;

    box_leave_volumes(b);
    if (b->id[0] == '\0' || bundle == NULL) {
        box_answer(b, BOX_REMOVE, NULL);
        return;
    }
    /* Before its files: of what is left of those the next agent knows that it is rubbish. */
    (void)records_erase(&b->all->records, b->id);
    b->remove_open = true;
    if (container_remove(b->all->o.host, b->id, bundle, on_removed, b, &err) < 0) {
        b->remove_open = false;
        log_warn("container=%.12s not removed: %s", b->id, err.msg);
        box_answer(b, BOX_REMOVE, NULL);
    }
}

void box_remove(struct box *b)
{
    b->leaving = true;
    box_restart_stop(b);
    detach(b);
    forget_container(b);
    if (!box_send_rest(b, remove_files))
        remove_files(b);
}

void box_revive(struct box *b)
{
    box_health_free(b);
    box_restart_stop(b);
    forget_container(b);
    b->stopping = false;
    b->finished_ns = 0;
    b->again = true;
}
