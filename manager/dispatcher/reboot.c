/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/reboot.h"

#include "common/base/alloc.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/task_status.h"
#include "manager/dispatcher/session.h"
#include "manager/dispatcher/status.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define TASK(x) SWARM__V1__TASK_STATE__TASK_##x

/* Enough for several reboots in a row with 1000 tasks. Beyond it, the node is registered without
 * this write, and its status reports take the tasks out of load balancing. */
#define BURST_BYTES (32 * WRITE_LIMIT_BYTES)

struct marking {
    struct session *s; /* not freed while session.writing is set */
    uint64_t *tasks;
    size_t n_tasks;
};

/* A task with the desired state READY waits for the orchestrator anyway. */
static bool must_wait(const struct view_task *t)
{
    return status_wanted(t->t) && t->t->desired > TASK(READY) &&
           view_label(view_task_service(t), SW_LABEL_DEPENDS_ON) != NULL;
}

static void mark_task(struct session *s, const struct view_task *vt, struct txn *x)
{
    bool set_status = status_current_state(vt->t) == TASK(RUNNING);
    bool set_wait = must_wait(vt) && vt->t->restart_wait[0] == '\0';
    bool is_being_written = status_queue_mark_restarting(s->d->statuses, vt->o->key);
    Swarm__V1__Task *t;

    /* Once that status is stored, this edit is out of sequence, and the task is examined again. */
    if (!set_status && !set_wait && !is_being_written)
        return;
    t = txn_edit_task(x, vt);
    if (set_status)
        t->status->restarting = t->status->stopping = true;
    if (set_wait)
        pb_set_string(&t->restart_wait, "waiting for its dependencies");
    txn_mark(x);
    write_limit_charge(&s->reboots, protobuf_c_message_get_packed_size(&t->base));
}

static void marking_free(struct marking *m)
{
    sw_free(m->tasks);
    sw_free(m);
}

static void fail(struct session *s, const struct sw_err *err)
{
    register_drop_updates(s);
    session_close(s, err);
}

static proposer_done on_written;

/* @m: owned. Return: as reboot_mark_tasks(). */
static bool propose(struct marking *m)
{
    struct session *s = m->s;
    struct txn *x = txn_new(proposer_keys(s->d->proposer), sw_now_ns(), proposer_random());
    size_t n = write_limit_allows(&s->reboots, 0, BURST_BYTES) ? m->n_tasks : 0;
    struct sw_err err;

    for (size_t i = 0; i < n; i++) {
        const struct view_task *t = view_task(s->d->view, m->tasks[i]);

        if (t != NULL && t->t->node == s->node && !status_ended(t->t) &&
            txn_peek(x, m->tasks[i]) == NULL)
            mark_task(s, t, x);
    }
    s->writing = proposer_propose_all(s->d->proposer, x, on_written, m, &err) == 0;
    if (s->writing)
        return true;
    marking_free(m);
    if (err.code == SW_E_NOT_MODIFIED)
        return false;
    fail(s, &err);
    return true;
}

static void on_written(void *arg, uint64_t index, const struct sw_err *err)
{
    struct marking *m = arg;
    struct session *s = m->s;

    (void)index;
    s->writing = false;
    if (s->node != 0 && (err->code == SW_E_SEQUENCE || err->code == SW_E_NOT_FOUND)) {
        if (!propose(m)) /* a task was changed or deleted meanwhile */
            register_node(s);
        return;
    }
    marking_free(m);
    if (s->node == 0) /* the session was dropped during the write */
        session_free(s);
    else if (err->code != 0)
        fail(s, err);
    else
        register_node(s);
}

bool reboot_mark_tasks(struct session *s)
{
    struct marking *m;

    if (s->request == NULL || s->request->n_restarting == 0)
        return false;
    m = sw_malloc(sizeof(*m));
    *m = (struct marking){ s, sw_steal(s->request->restarting), s->request->n_restarting };
    s->request->n_restarting = 0;
    return propose(m);
}
