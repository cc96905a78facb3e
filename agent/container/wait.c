/* SPDX-License-Identifier: Apache-2.0
 * wait.c - who waits for its end: docker wait. */
#include "agent/container/ctr_priv.h"

bool box_wait(struct box *b, struct box_wait *w)
{
    struct box_info i;

    box_tell(b, &i);
    sw_list_init(&w->link);
    if (w->until == BOX_NOT_RUNNING && i.stage != BOX_RUNNING && !i.restarting)
        return false;
    sw_list_push_back(&b->waiting, &w->link);
    return true;
}

void box_wait_end(struct box_wait *w)
{
    sw_list_del(&w->link);
}

void box_wake(struct box *b, bool removed, int code)
{
    struct sw_list now;

    sw_list_init(&now);
    sw_list_each_safe(l, &b->waiting)
    {
        if (!removed && sw_list_entry(l, struct box_wait, link)->until == BOX_REMOVED)
            continue;
        sw_list_del(l);
        sw_list_push_back(&now, l);
    }
    for (struct sw_list *l = sw_list_pop_front(&now); l != NULL; l = sw_list_pop_front(&now)) {
        struct box_wait *w = sw_list_entry(l, struct box_wait, link);

        w->done(w, code);
    }
}
