/* SPDX-License-Identifier: Apache-2.0
 * test_clock.c - replaces common/io/timer.c, sw_mono_ns() and sw_now_ns() in unit tests. */
#include "tests/lib/test_clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdlib.h>

#include "common/io/timer.h"

struct sw_timer_handle {
    struct sw_timer_handle *next;
    void (*fire)(void *arg);
    void *arg;
    int64_t due_ns; /* 0 if the timer is stopped */
    uint64_t turn;  /* timers with the same deadline fire in the order of their start */
};

static struct sw_timer_handle *timers;
static uint64_t turns;
static int64_t passed_ns;

int64_t __wrap_sw_mono_ns(void);
int64_t __wrap_sw_now_ns(void);

int64_t __wrap_sw_mono_ns(void)
{
    return TEST_MONO_NS + passed_ns;
}

int64_t __wrap_sw_now_ns(void)
{
    return TEST_REAL_NS + passed_ns;
}

void sw_timer_init(struct sw_timer *t, struct uv_loop_s *loop, void (*fire)(void *arg), void *arg)
{
    (void)loop;
    t->handle = calloc(1, sizeof(*t->handle));
    assert_non_null(t->handle);
    t->handle->fire = fire;
    t->handle->arg = arg;
    t->handle->next = timers;
    timers = t->handle;
}

void sw_timer_fini(struct sw_timer *t)
{
    struct sw_timer_handle **p = &timers;

    if (t->handle == NULL)
        return;
    while (*p != t->handle)
        p = &(*p)->next;
    *p = t->handle->next;
    free(t->handle);
    t->handle = NULL;
}

void sw_timer_start(struct sw_timer *t, uint64_t ms)
{
    assert_non_null(t->handle);
    t->handle->due_ns = __wrap_sw_mono_ns() + (int64_t)ms * SW_NS_PER_MS;
    t->handle->turn = ++turns;
}

void sw_timer_stop(struct sw_timer *t)
{
    if (t->handle != NULL)
        t->handle->due_ns = 0;
}

bool sw_timer_is_running(const struct sw_timer *t)
{
    return t->handle != NULL && t->handle->due_ns != 0;
}

void sw_timer_unref(struct sw_timer *t)
{
    (void)t;
}

/* Return: false if no timer expires by @until_ns. */
static bool fire_next(int64_t until_ns)
{
    struct sw_timer_handle *first = NULL;

    for (struct sw_timer_handle *h = timers; h != NULL; h = h->next)
        if (h->due_ns != 0 && h->due_ns <= until_ns &&
            (first == NULL || h->due_ns < first->due_ns ||
             (h->due_ns == first->due_ns && h->turn < first->turn)))
            first = h;
    if (first == NULL)
        return false;
    if (first->due_ns > __wrap_sw_mono_ns())
        passed_ns = first->due_ns - TEST_MONO_NS;
    first->due_ns = 0;
    first->fire(first->arg); /* may free the timer */
    return true;
}

void test_clock_pass(uint64_t ms)
{
    int64_t until_ns = __wrap_sw_mono_ns() + (int64_t)ms * SW_NS_PER_MS;
    unsigned n = 0;

    while (fire_next(until_ns))
        assert_true(++n < 10000);
    passed_ns = until_ns - TEST_MONO_NS;
}

void test_clock_reset(void)
{
    assert_null(timers);
    passed_ns = 0;
    turns = 0;
}
