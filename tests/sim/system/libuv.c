/* SPDX-License-Identifier: Apache-2.0
 * libuv.c - libuv's loop, timers, idle, check and prepare handles and work.h in simulated time.
 *
 * These definitions take precedence over those of the shared library. Every callback is an event of
 * the process that started the handle, and counts as one iteration of its loop. */
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/work.h"
#include "tests/sim/system/machine.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/wrap.h"

#define TURN_NS SIM_US(5) /* from one iteration of a loop to the next */

enum { ACTIVE = 1, CLOSING = 2 };

struct hook {
    struct sw_list link; /* process.hooks */
    uv_handle_t *handle;
};

/* The handle's pending event, or its struct hook. */
#define PENDING(h) ((h)->u.reserved[0])

int uv_loop_init(uv_loop_t *loop)
{
    memset(loop, 0, sizeof(*loop));
    return 0;
}

/* The only private loop is that of consensus_bootstrap(). Its handles close on the main loop. */
int uv_run(uv_loop_t *loop, uv_run_mode mode)
{
    (void)loop;
    (void)mode;
    return 0;
}

int uv_loop_close(uv_loop_t *loop)
{
    (void)loop;
    return 0;
}

uint64_t uv_hrtime(void)
{
    /* A scenario or a check asks a manager for its status from outside any process. */
    return sim.current != NULL ? (uint64_t)host_mono_ns(sim.current->host) : 0;
}

uint64_t uv_now(const uv_loop_t *loop)
{
    (void)loop;
    return uv_hrtime() / SIM_MS(1);
}

void uv_update_time(uv_loop_t *loop)
{
    (void)loop;
}

/* ---- all handles ----------------------------------------------------------------------------- */

void libuv_handle_init(uv_loop_t *loop, void *handle, uv_handle_type type)
{
    uv_handle_t *h = handle;

    h->loop = loop;
    h->type = type;
    h->flags = 0;
    PENDING(h) = NULL;
}

static int stop(void *handle)
{
    uv_handle_t *h = handle;
    struct sim_event *event = PENDING(h);
    struct hook *hook = PENDING(h);

    if (h->type != UV_CHECK && h->type != UV_PREPARE) {
        sim_cancel(&event);
    } else if (hook != NULL) {
        sw_list_del(&hook->link);
        free(hook);
    }
    PENDING(h) = NULL;
    h->flags &= ~(unsigned)ACTIVE;
    return 0;
}

static void schedule(void *handle, int64_t delay_ns, void (*fn)(void *arg))
{
    uv_handle_t *h = handle;

    PENDING(h) = sim_post(sim.current, SW_MAX(delay_ns, TURN_NS), fn, h);
    h->flags |= ACTIVE;
}

static void on_closed(void *arg)
{
    uv_handle_t *h = arg;

    if (h->type == UV_TCP)
        network_cancel_requests((uv_tcp_t *)h);
    if (h->close_cb != NULL)
        h->close_cb(h);
}

void uv_close(uv_handle_t *h, uv_close_cb cb)
{
    if (uv_is_closing(h))
        sim_fail("a handle was closed twice");
    if (h->type == UV_TCP)
        network_close((uv_tcp_t *)h);
    else
        (void)stop(h);
    h->flags |= CLOSING;
    h->close_cb = cb;
    (void)sim_post(sim.current, 0, on_closed, h);
}

int uv_is_active(const uv_handle_t *h)
{
    return (h->flags & ACTIVE) != 0;
}

int uv_is_closing(const uv_handle_t *h)
{
    return (h->flags & CLOSING) != 0;
}

void uv_ref(uv_handle_t *h)
{
    (void)h;
}

void uv_unref(uv_handle_t *h)
{
    (void)h;
}

/* ---- timers ---------------------------------------------------------------------------------- */

int uv_timer_init(uv_loop_t *loop, uv_timer_t *t)
{
    libuv_handle_init(loop, t, UV_TIMER);
    return 0;
}

static void on_timer(void *arg)
{
    uv_timer_t *t = arg;

    PENDING(t) = NULL;
    (void)stop(t);
    if (t->repeat != 0)
        (void)uv_timer_start(t, t->timer_cb, t->repeat, t->repeat);
    t->timer_cb(t);
}

/* libuv counts from the start of the current millisecond, so a timer can fire slightly early. */
int uv_timer_start(uv_timer_t *t, uv_timer_cb cb, uint64_t timeout, uint64_t repeat)
{
    if (uv_is_closing((uv_handle_t *)t))
        return UV_EINVAL;
    (void)stop(t);
    timeout = SW_MIN(timeout, (uint64_t)1 << 40);
    t->timer_cb = cb;
    t->timeout = uv_now(t->loop) + timeout;
    t->repeat = repeat;
    schedule(t, SIM_MS(timeout) - sim.now_ns % SIM_MS(1), on_timer);
    return 0;
}

int uv_timer_stop(uv_timer_t *t)
{
    return stop(t);
}

uint64_t uv_timer_get_due_in(const uv_timer_t *t)
{
    return t->timeout > uv_now(t->loop) ? t->timeout - uv_now(t->loop) : 0;
}

/* ---- idle, check and prepare handles --------------------------------------------------------- */

int uv_idle_init(uv_loop_t *loop, uv_idle_t *h)
{
    libuv_handle_init(loop, h, UV_IDLE);
    return 0;
}

static void on_idle(void *arg)
{
    uv_idle_t *h = arg;

    schedule(h, 0, on_idle);
    h->idle_cb(h);
}

int uv_idle_start(uv_idle_t *h, uv_idle_cb cb)
{
    if (uv_is_active((uv_handle_t *)h))
        return 0;
    h->idle_cb = cb;
    schedule(h, 0, on_idle);
    return 0;
}

int uv_idle_stop(uv_idle_t *h)
{
    return stop(h);
}

static int start_hook(void *handle)
{
    uv_handle_t *h = handle;
    struct hook *hook;

    if (uv_is_active(h))
        return 0;
    hook = sim_alloc(sizeof(*hook));
    hook->handle = h;
    sw_list_push_back(&sim.current->hooks, &hook->link);
    PENDING(h) = hook;
    h->flags |= ACTIVE;
    return 0;
}

int uv_check_init(uv_loop_t *loop, uv_check_t *h)
{
    libuv_handle_init(loop, h, UV_CHECK);
    return 0;
}

int uv_check_start(uv_check_t *h, uv_check_cb cb)
{
    h->check_cb = cb;
    return start_hook(h);
}

int uv_check_stop(uv_check_t *h)
{
    return stop(h);
}

int uv_prepare_init(uv_loop_t *loop, uv_prepare_t *h)
{
    libuv_handle_init(loop, h, UV_PREPARE);
    return 0;
}

int uv_prepare_start(uv_prepare_t *h, uv_prepare_cb cb)
{
    h->prepare_cb = cb;
    return start_hook(h);
}

int uv_prepare_stop(uv_prepare_t *h)
{
    return stop(h);
}

/* A callback may start or stop any hook, so the due ones are moved to a list of their own. */
static void run_hooks(struct process *p, uv_handle_type type)
{
    static struct sw_list due;
    struct sw_list *l;

    sw_list_init(&due);
    while ((l = sw_list_pop_front(&p->hooks)) != NULL)
        sw_list_push_back(&due, l);
    while ((l = sw_list_pop_front(&due)) != NULL) {
        uv_handle_t *h = sw_list_entry(l, struct hook, link)->handle;

        sw_list_push_back(&p->hooks, l);
        if (h->type == type && type == UV_CHECK)
            ((uv_check_t *)h)->check_cb((uv_check_t *)h);
        else if (h->type == type)
            ((uv_prepare_t *)h)->prepare_cb((uv_prepare_t *)h);
    }
}

void libuv_end_turn(struct process *p)
{
    if (sw_list_empty(&p->hooks))
        return;
    run_hooks(p, UV_CHECK);
    run_hooks(p, UV_PREPARE);
}

/* ---- the work queue -------------------------------------------------------------------------- */

struct sw_work {
    sw_work_fn *run, *done;
    void *arg;
};

static void after_work(void *arg)
{
    const struct sw_work w = *(struct sw_work *)arg;

    sw_free(arg);
    w.done(w.arg);
}

static void do_work(void *arg)
{
    struct sw_work *w = arg;

    w->run(w->arg);
    (void)sim_post(sim.current, sim_spread(SIM_US(10), SIM_MS(20)), after_work, w);
}

struct sw_work *__wrap_sw_work_queue(uv_loop_t *loop, enum sw_work_class work_class,
                                     sw_work_fn *run, sw_work_fn *done, void *arg)
{
    struct sw_work *w = sw_memdup(&(struct sw_work){ run, done, arg }, sizeof(*w));

    (void)loop;
    (void)work_class;
    (void)sim_post(sim.current, sim_spread(SIM_US(10), SIM_MS(20)), do_work, w);
    return w;
}

int uv_cancel(uv_req_t *req)
{
    (void)req;
    return UV_EBUSY;
}
