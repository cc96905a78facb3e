/* SPDX-License-Identifier: Apache-2.0
 * schedule.c - the build scheduler: each pass advances every stage that is ready. */
#include <string.h>

#include "agent/build/priv.h"

#define STEPS_PER_PASS 32 /* synchronous steps of one stage before it yields */

static struct build *next_build(struct builds *all, unsigned after)
{
    sw_list_each(l, &all->list)
    {
        struct build *b = sw_list_entry(l, struct build, link);

        if (b->number > after)
            return b;
    }
    return NULL;
}

static bool is_ready(const struct stage_work *w)
{
    const struct build *b = w->b;

    if (!b->stages.v[w->stage].needed || w->state != WORK_WAITING)
        return false;
    for (size_t i = 0; b->o.serial && i < w->stage; i++) {
        if (b->stages.v[i].needed && b->works[i].state != WORK_DONE)
            return false;
    }
    return true;
}

/* Returns false if the build has failed and been freed. */
static bool advance_stage(struct stage_work *w)
{
    struct sw_err err;
    unsigned n = 0;
    int r;

    w->state = WORK_BUSY;
    do
        r = w->next(w, &err);
    while (r == 0 && w->state == WORK_BUSY && ++n < STEPS_PER_PASS);
    if (r == 0 && w->state == WORK_BUSY)
        stage_resume(w);
    if (r == BUILD_WAIT)
        w->state = WORK_WAITING;
    if (r < 0)
        stage_fail(w, &err, 0);
    return r >= 0;
}

static void turn(struct build *b)
{
    struct sw_err err;
    int r;

    if (b->context != NULL)
        return;
    r = b->works == NULL ? build_plan(b, &err) : 0;
    if (r < 0)
        build_fail(b, &err, 0);
    if (r != 0)
        return;
    for (size_t i = 0; i < b->stages.n; i++) {
        if (is_ready(&b->works[i]) && !advance_stage(&b->works[i]))
            return;
    }
    if (b->works[b->stages.target].state == WORK_DONE)
        build_done(b, b->works[b->stages.target].base);
}

void builds_schedule(void *arg)
{
    struct builds *all = arg;
    unsigned last = 0;

    /* A finishing build may end or start others, so look up the next one by number. */
    for (struct build *b = next_build(all, last); b != NULL; b = next_build(all, last)) {
        last = b->number;
        turn(b);
    }
}

void stage_resume(struct stage_work *w)
{
    w->state = WORK_WAITING;
    sw_turn_ask(&w->b->all->turn);
}

/* ---- queries across all builds --------------------------------------------------------------- */

static bool any(const struct builds *all, bool (*is)(const struct stage_work *w, const void *arg),
                const void *arg)
{
    sw_list_each(l, &all->list)
    {
        const struct build *b = sw_list_entry(l, struct build, link);

        for (size_t i = 0; b->works != NULL && i < b->stages.n; i++) {
            if (is(&b->works[i], arg))
                return true;
        }
    }
    return false;
}

static bool makes_the_same(const struct stage_work *w, const void *arg)
{
    const struct stage_work *other = arg;

    return w != other && w->making && strcmp(w->key, other->key) == 0;
}

bool build_key_in_progress(const struct stage_work *w)
{
    return any(w->b->all, makes_the_same, w);
}

static bool reads(const struct stage_work *w, const void *arg)
{
    const char *id = arg;

    for (size_t i = 0; i < w->n_origins; i++) {
        if (strcmp(w->origins[i].image, id) == 0)
            return true;
    }
    return strcmp(w->base, id) == 0 || (w->b->o.squash && strcmp(w->from, id) == 0);
}

bool builds_use(const struct builds *all, const char *id)
{
    sw_list_each(l, &all->holds)
    {
        if (strcmp(sw_list_entry(l, struct build_hold, link)->image, id) == 0)
            return true;
    }
    return any(all, reads, id);
}

void build_hold_begin(struct build_hold *h, struct builds *all, const char *image)
{
    *h = (struct build_hold){ .all = all, .image = image };
    sw_list_init(&h->link);
    sw_list_push_back(&all->holds, &h->link);
}

void build_hold_end(struct build_hold *h)
{
    if (h->all == NULL)
        return;
    sw_list_del(&h->link);
    usage_limit(h->all->usage, true);
    h->all = NULL;
}

bool build_may_run(const struct builds *all)
{
    unsigned n = 0;

    sw_list_each(l, &all->list)
    {
        const struct build *b = sw_list_entry(l, struct build, link);

        for (size_t i = 0; b->works != NULL && i < b->stages.n; i++)
            n += b->works[i].run != NULL;
    }
    return n < all->runs_max;
}
