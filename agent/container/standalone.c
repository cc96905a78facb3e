/* SPDX-License-Identifier: Apache-2.0
 * standalone.c - orders of many clients for one container, in a row.
 *
 *   create:   prepare
 *   start:    [revive, prepare,] start
 *   stop:     stop
 *   restart:  [stop,] revive, prepare, start
 *   remove:   [stop,] remove
 *
 * Each word is an order to its box, which answers before the next one. */
#include "agent/container/standalone.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/standalone_name.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"

struct job {
    struct sw_list link;
    struct plain_order o;
    void (*created)(void *arg, const char *id, const struct sw_err *err); /* it is being made */
    bool by_signal; /* stopped by a signal that is not its own: box_ops.ended answers */
};

struct plain {
    struct sw_list link;
    struct plains *all;
    struct box *box;
    struct sw_list jobs;   /* the first one is under way while @busy */
    struct sw_timer turn;  /* the next job, never inside plain_order() */
    struct sw_timer limit; /* of its end, which somebody waits for */
    int64_t limit_ns;      /* when that is, by sw_mono_ns() */
    bool busy;
    bool stopping;     /* its box owes the answer to box_stop() */
    int code;          /* of its last end */
    struct sw_err why; /* it was not made or started */
};

struct plains {
    struct boxes *boxes;
    struct sw_list list;
    struct uv_loop_s *loop;
    bool ready;
};

/* ---- what it is ------------------------------------------------------------------------------ */

static struct box_info tell(const struct plain *p)
{
    struct box_info i;

    box_tell(p->box, &i);
    return i;
}

bool plain_is_running(const struct plain *p)
{
    const struct box_info i = tell(p);

    return i.stage == BOX_RUNNING || i.restarting;
}

struct box *plain_box(const struct plain *p)
{
    return p->box;
}

const char *plain_error(const struct plain *p)
{
    return p->why.msg;
}

int plain_code(const struct plain *p)
{
    return p->code;
}

static bool goes_by_itself(const struct plain *p)
{
    const struct box_info i = tell(p);

    return i.spec->options != NULL && i.spec->options->auto_remove;
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static struct job *first(const struct plain *p)
{
    return sw_list_entry(p->jobs.next, struct job, link);
}

static struct job *present(const struct plain *p)
{
    return p->busy ? first(p) : NULL;
}

static void answer(struct job *j, const char *id, const struct sw_err *err)
{
    if (j->created != NULL)
        j->created(j->o.arg, err == NULL ? id : NULL, err);
    else if (j->o.done != NULL)
        j->o.done(j->o.arg, err);
    sw_free(j);
}

static void finish(struct plain *p, const struct sw_err *err)
{
    struct job *j = first(p);

    if (j->o.what == PLAIN_RESTART && err == NULL)
        box_tell_event(p->box, "restart", NULL, 0);
    p->busy = false;
    sw_timer_stop(&p->limit); /* another order's is its own */
    sw_list_del(&j->link);
    sw_timer_start(&p->turn, 0);
    answer(j, tell(p).id, err);
}

static void refuse(struct plain *p, int code, const char *text)
{
    struct sw_err err;

    (void)sw_err_set(&err, code, "%s", text);
    finish(p, &err);
}

static void forget(struct plain *p, const struct sw_err *err)
{
    for (struct sw_list *l = sw_list_pop_front(&p->jobs); l != NULL;
         l = sw_list_pop_front(&p->jobs))
        answer(sw_list_entry(l, struct job, link), NULL, err);
    sw_timer_fini(&p->turn);
    sw_timer_fini(&p->limit);
    sw_list_del(&p->link);
    sw_free(p);
}

/* ---- an end that does not come --------------------------------------------------------------- */

/* What the kernel lets go at all is gone so soon after SIGKILL; dockerd's 10 s and 2 s more. */
#define KILLED_MS    12000
#define OWN_GRACE_MS 10000

/* Of two the shorter one counts. */
static void set_limit(struct plain *p, int64_t grace_ms)
{
    const Swarm__V1__ContainerSpec *c = tell(p).spec->container;
    int64_t at;

    if (grace_ms < 0)
        grace_ms = c->stop_grace_ns != NULL ? c->stop_grace_ns->value / SW_NS_PER_MS : OWN_GRACE_MS;
    if (grace_ms >= PLAIN_FOREVER_MS)
        return;
    at = sw_mono_ns() + (grace_ms + KILLED_MS) * SW_NS_PER_MS;
    if (sw_timer_is_running(&p->limit) && p->limit_ns <= at)
        return;
    p->limit_ns = at;
    sw_timer_start(&p->limit, (uint64_t)(grace_ms + KILLED_MS));
}

/* It waits in the kernel, where no signal is heard. Whoever tries again kills it again. */
static void on_limit(void *arg)
{
    static const char *const words[] = { "start", "stop", "restart", "remove" };
    struct plain *p = arg;
    const struct job *j = present(p);
    struct sw_err err;

    if (j == NULL)
        return;
    (void)sw_err_set(&err, SW_E_INTERNAL,
                     "cannot %s container: %s: tried to kill it, but it does not end: its process "
                     "waits in the kernel, as for a disk or a file server",
                     words[j->o.what], tell(p).spec->name);
    finish(p, &err);
}

static void stop_box(struct plain *p, int64_t grace_ms)
{
    const struct box_info i = tell(p);
    struct sw_err ignored;

    set_limit(p, grace_ms);
    if (!p->stopping)
        box_stop(p->box, grace_ms);
    else if (i.container != NULL)
        (void)container_stop(i.container, 0, grace_ms, &ignored);
    p->stopping = true;
}

/* ---- each job -------------------------------------------------------------------------------- */

static void begin_start(struct plain *p)
{
    const struct box_info i = tell(p);

    p->why = (struct sw_err){ 0 };
    if (i.stage == BOX_PREPARED && !box_joins_others(i.spec)) {
        box_start(p->box);
    } else if (i.stage == BOX_PREPARED || i.stage == BOX_BROKEN) { /* its container goes first */
        stop_box(p, 0);
    } else {
        box_revive(p->box);
        box_prepare(p->box);
    }
}

static void begin_stop(struct plain *p, struct job *j)
{
    const struct box_info i = tell(p);
    struct sw_err err;

    if (j->o.signo == 0 || i.container == NULL || i.stage != BOX_RUNNING) {
        stop_box(p, j->o.grace_ms);
        return;
    }
    set_limit(p, j->o.grace_ms);
    box_keep_off(p->box);
    j->by_signal = container_stop(i.container, j->o.signo, j->o.grace_ms, &err) == 0;
    if (j->by_signal)
        box_sent(p->box, j->o.signo);
    else
        stop_box(p, 0); /* it is dead already */
}

static void begin_remove(struct plain *p, const struct job *j)
{
    struct sw_err err;

    if (!j->o.volumes && box_keep_volumes(p->box, !goes_by_itself(p), &err) < 0)
        finish(p, &err);
    else
        box_remove(p->box);
}

static void run(struct plain *p, struct job *j)
{
    bool running = plain_is_running(p);
    char text[256];

    switch (j->o.what) {
    case PLAIN_START:
        if (running && tell(p).container != NULL && container_is_paused(tell(p).container))
            refuse(p, SW_E_CONFLICT, "cannot start a paused container, try unpause instead");
        else if (running) /* or its node is about to start it, or does */
            refuse(p, SW_E_NOT_MODIFIED, "it runs");
        else
            begin_start(p);
        return;
    case PLAIN_STOP:
        if (running)
            begin_stop(p, j);
        else
            refuse(p, SW_E_NOT_MODIFIED, "it does not run");
        return;
    case PLAIN_RESTART:
        if (running)
            begin_stop(p, j);
        else
            begin_start(p);
        return;
    case PLAIN_REMOVE:
        if (running && !j->o.force) {
            (void)snprintf(text, sizeof(text),
                           "You cannot remove a running container %s. Stop the container before "
                           "attempting removal or force remove",
                           tell(p).id);
            refuse(p, SW_E_CONFLICT, text);
        } else if (running) {
            stop_box(p, 0);
        } else {
            begin_remove(p, j);
        }
        return;
    }
}

static void on_turn(void *arg)
{
    struct plain *p = arg;

    if (p->busy || !p->all->ready || sw_list_empty(&p->jobs) ||
        (p->stopping && !plain_is_running(p))) /* the box is about to answer */
        return;
    p->busy = true;
    run(p, first(p));
}

static struct job *add(struct plain *p, const struct plain_order *o)
{
    struct job *j = sw_calloc(1, sizeof(*j));

    if (j == NULL)
        return NULL;
    j->o = *o;
    sw_list_push_back(&p->jobs, &j->link);
    sw_timer_start(&p->turn, 0);
    return j;
}

int plain_order(struct plain *p, const struct plain_order *o, struct sw_err *err)
{
    const struct job *j = present(p);
    const struct box_info i = tell(p);
    struct sw_err ignored;

    if (add(p, o) == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    /* Of two stops the shorter grace wins. */
    if (j != NULL && i.stage == BOX_RUNNING && i.container != NULL && j->o.what != PLAIN_START &&
        (o->what == PLAIN_STOP || (o->what == PLAIN_REMOVE && o->force))) {
        int64_t grace_ms = o->what == PLAIN_STOP ? o->grace_ms : 0;

        set_limit(p, grace_ms);
        (void)container_stop(i.container, o->signo, grace_ms, &ignored);
    }
    return 0;
}

static void remove_later(struct plain *p)
{
    const struct plain_order o = { .what = PLAIN_REMOVE, .force = true };

    if (add(p, &o) == NULL)
        log_error("no memory to remove container=%.12s", tell(p).id);
}

/* ---- what its box says ----------------------------------------------------------------------- */

static void on_stopped(struct plain *p, const struct job *j)
{
    sw_timer_stop(&p->limit);
    if (j->o.what == PLAIN_REMOVE)
        begin_remove(p, j);
    else if (j->o.what == PLAIN_STOP)
        finish(p, NULL);
    else
        begin_start(p);
}

/* There is no box any more. */
static void on_removed(struct plain *p)
{
    struct job *j = first(p);
    struct sw_err gone;

    sw_list_del(&p->link);
    sw_list_del(&j->link);
    answer(j, NULL, j->created != NULL ? &p->why : NULL);
    (void)sw_err_set(&gone, SW_E_NOT_FOUND, "No such container");
    forget(p, &gone);
}

static void on_started(struct plain *p, const struct sw_err *err)
{
    if (err != NULL) {
        int code = tell(p).exit->code;

        p->why = *err;
        p->code = code != 0 ? code : 128;
        if (goes_by_itself(p))
            remove_later(p);
    }
    finish(p, err != NULL ? &p->why : NULL);
}

static void on_prepared(struct plain *p, const struct job *j, const struct sw_err *err)
{
    if (j->created == NULL && err == NULL) {
        box_start(p->box);
    } else if (j->created == NULL) {
        on_started(p, err);
    } else if (err == NULL) {
        finish(p, NULL);
    } else {
        p->why = *err;
        box_remove(p->box);
    }
}

static void on_done(void *arg, enum box_order order, const struct sw_err *err)
{
    struct plain *p = arg;
    const struct job *j = present(p);

    if (order == BOX_STOP)
        p->stopping = false;
    if (j == NULL) {
        sw_timer_start(&p->turn, 0);
        return;
    }
    switch (order) {
    case BOX_PREPARE:
        on_prepared(p, j, err);
        return;
    case BOX_START:
        on_started(p, err);
        return;
    case BOX_STOP:
        on_stopped(p, j);
        return;
    case BOX_REMOVE:
        on_removed(p);
        return;
    }
}

static void on_ended(void *arg, const struct container_exit *exit)
{
    struct plain *p = arg;
    struct job *j = present(p);
    bool again = j != NULL && j->o.what == PLAIN_RESTART;

    if (!exit->started)
        return;
    p->code = exit->code;
    if (goes_by_itself(p) && !again && (j == NULL || j->o.what != PLAIN_REMOVE))
        remove_later(p);
    if (j != NULL && j->by_signal) {
        j->by_signal = false;
        on_stopped(p, j);
    }
}

static const struct box_ops ops = { .done = on_done, .ended = on_ended };

/* ---- all of them ----------------------------------------------------------------------------- */

static struct plain *make(struct plains *all)
{
    struct plain *p = sw_calloc(1, sizeof(*p));
    struct sw_err err;

    if (p == NULL || sw_timer_init(&p->turn, all->loop, on_turn, p, &err) < 0 ||
        sw_timer_init(&p->limit, all->loop, on_limit, p, &err) < 0) {
        if (p != NULL)
            sw_timer_fini(&p->turn);
        sw_free(p);
        return NULL;
    }
    p->all = all;
    sw_list_init(&p->jobs);
    sw_list_push_back(&all->list, &p->link);
    return p;
}

static void claim(void *arg, struct box *b)
{
    struct plain *p = make(arg);

    if (p == NULL) {
        log_error("no memory to know a container again");
        return;
    }
    p->box = b;
    box_claim(b, &ops, p);
}

int plains_new(struct plains **out, struct uv_loop_s *loop, struct boxes *boxes, struct sw_err *err)
{
    struct plains *all = sw_calloc(1, sizeof(*all));

    if (all == NULL)
        return sw_err_set(err, -ENOMEM, "know the containers");
    all->loop = loop;
    all->boxes = boxes;
    sw_list_init(&all->list);
    boxes_each(boxes, "", claim, all);
    *out = all;
    return 0;
}

void plains_found(struct plains *all)
{
    all->ready = true;
    sw_list_each(l, &all->list)
    {
        struct plain *p = sw_list_entry(l, struct plain, link);
        const struct box_info i = tell(p);

        p->code = i.exit->code;
        if (i.stage == BOX_DEAD && (i.exit->started || i.exit->lost) && goes_by_itself(p))
            remove_later(p);
        sw_timer_start(&p->turn, 0);
    }
}

void plains_free(struct plains *all)
{
    struct sw_err err;

    if (all == NULL)
        return;
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the node agent ends");
    sw_list_each_safe(l, &all->list)
    {
        struct plain *p = sw_list_entry(l, struct plain, link);

        box_claim(p->box, NULL, NULL);
        forget(p, &err);
    }
    sw_free(all);
}

void plains_each(const struct plains *all, void (*visit)(void *arg, const struct plain *p),
                 void *arg)
{
    sw_list_each(l, &all->list) visit(arg, sw_list_entry(l, struct plain, link));
}

struct plain *plain_find(const struct plains *all, const char *id)
{
    const struct box *b = boxes_find(all->boxes, id);

    sw_list_each(l, &all->list)
    {
        struct plain *p = sw_list_entry(l, struct plain, link);

        if (b != NULL && p->box == b)
            return p;
    }
    return NULL;
}

/* ---- a new one, and its name ----------------------------------------------------------------- */

static int name_it(const struct plains *all, Swarm__V1__BoxSpec *spec, struct sw_err *err)
{
    char made[PLAIN_NAME_MAX];

    if (spec->name[0] != '\0')
        return plain_name_check(all->boxes, spec->name, err);
    plain_name_make(all->boxes, made);
    return pb_set_string(&spec->name, made) < 0 ? sw_err_set(err, -ENOMEM, "out of memory") : 0;
}

int plain_create(struct plains *all, Swarm__V1__BoxSpec *spec,
                 void (*done)(void *arg, const char *id, const struct sw_err *err), void *arg,
                 struct sw_err *err)
{
    struct plain *p = NULL;
    struct job *j = NULL;
    int r = name_it(all, spec, err);

    if (r == 0)
        r = boxes_check_log(all->boxes, spec, err);
    if (r < 0) {
        pb_free(spec);
        return r;
    }
    p = make(all);
    j = p != NULL ? sw_calloc(1, sizeof(*j)) : NULL;
    if (j == NULL)
        pb_free(spec);
    else
        p->box = box_new(all->boxes, spec, &ops, p);
    (void)sw_err_set(err, -ENOMEM, "create a container");
    if (p == NULL)
        return err->code;
    if (j == NULL || p->box == NULL) {
        sw_free(j);
        forget(p, err);
        return err->code;
    }
    j->created = done;
    j->o.arg = arg;
    sw_list_push_back(&p->jobs, &j->link);
    p->busy = true;
    box_prepare(p->box);
    return 0;
}

int plain_change(struct plain *p, Swarm__V1__BoxSpec *spec, struct sw_err *err)
{
    const char *was = tell(p).spec->name;
    int r = strcmp(was, spec->name) != 0 ? plain_name_check(p->all->boxes, spec->name, err) : 0;

    if (r < 0) {
        pb_free(spec);
        return r;
    }
    return box_change(p->box, spec) < 0
               ? sw_err_set(err, SW_E_INTERNAL, "the worker's database can't be written")
               : 0;
}
