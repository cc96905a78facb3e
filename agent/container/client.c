/* SPDX-License-Identifier: Apache-2.0
 * client.c - clients that attach to a container's stdio before it starts: docker run, docker start
 * -a. */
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
