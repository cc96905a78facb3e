/* SPDX-License-Identifier: Apache-2.0
 * wait.c - clients that wait for a container: to attach to its stdio before it starts (docker run,
 * docker start -a), or for it to stop, exit or be removed (docker wait). */
#include "agent/container/ctr_priv.h"

void ctr_client_wait(struct ctr *ctr, struct ctr_client *w)
{
    sw_list_push_back(&ctr->clients, &w->link);
}

void ctr_client_end(struct ctr_client *w)
{
    sw_list_del(&w->link);
}

void ctr_clients_notify(struct ctr *ctr, struct container *c)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&ctr->clients)) != NULL) {
        struct ctr_client *w = sw_list_entry(l, struct ctr_client, link);

        w->joined(w, c);
    }
}

static bool is_stopped(const struct ctr *ctr)
{
    struct ctr_info i;

    ctr_get_info(ctr, &i);
    return i.stage != CTR_RUNNING && !i.restarting;
}

bool ctr_wait(struct ctr *ctr, struct ctr_wait *w)
{
    sw_list_init(&w->link);
    if (w->until == CTR_NOT_RUNNING && is_stopped(ctr))
        return false;
    sw_list_push_back(&ctr->waiting, &w->link);
    return true;
}

void ctr_wait_end(struct ctr_wait *w)
{
    sw_list_del(&w->link);
}

void ctr_wake(struct ctr *ctr, enum ctr_until reached, int code)
{
    struct sw_list now;

    sw_list_init(&now);
    sw_list_each_safe(l, &ctr->waiting)
    {
        if (sw_list_entry(l, struct ctr_wait, link)->until > reached)
            continue;
        sw_list_del(l);
        sw_list_push_back(&now, l);
    }
    for (struct sw_list *l = sw_list_pop_front(&now); l != NULL; l = sw_list_pop_front(&now)) {
        struct ctr_wait *w = sw_list_entry(l, struct ctr_wait, link);

        w->done(w, code);
    }
}

void ctr_wake_if_stopped(struct ctr *ctr)
{
    if (is_stopped(ctr))
        ctr_wake(ctr, CTR_NOT_RUNNING, ctr->exit.code);
}
