/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpackers.h"

#include "common/base/alloc.h"
#include "common/io/timer.h"

#define WAITING_MAX 4
#define WAIT_MS     3000

struct unpackers {
    char *program;
    struct child waiting[WAITING_MAX];
    unsigned n;
    unsigned out; /* processes in use by threads */
    bool ended;
    struct sw_timer timer;
};

static void end_all(void *arg)
{
    struct unpackers *u = arg;

    while (u->n > 0)
        child_close(&u->waiting[--u->n]);
}

struct unpackers *unpackers_new(struct uv_loop_s *loop, const char *program)
{
    struct unpackers *u = sw_calloc(1, sizeof(*u));

    sw_timer_init(&u->timer, loop, end_all, u);
    u->program = sw_strdup(program);
    return u;
}

void unpackers_free(struct unpackers *u)
{
    if (u == NULL)
        return;
    end_all(u);
    sw_timer_fini(&u->timer);
    u->ended = true;
    if (u->out > 0)
        return;
    sw_free(u->program);
    sw_free(u);
}

int unpackers_take(struct unpackers *u, struct child *out, struct sw_err *err)
{
    int r = 0;

    if (u->n > 0)
        *out = u->waiting[--u->n];
    else
        r = child_open(out, u->program, err);
    u->out += r == 0;
    return r;
}

void unpackers_back(struct unpackers *u, struct child *c)
{
    u->out--;
    if (c->pid != 0 && u->n < WAITING_MAX && !u->ended) {
        u->waiting[u->n++] = *c;
        sw_timer_start(&u->timer, WAIT_MS);
    } else {
        child_close(c);
    }
    *c = (struct child)CHILD_INIT;
    if (u->ended)
        unpackers_free(u);
}
