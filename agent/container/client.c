/* SPDX-License-Identifier: Apache-2.0
 * client.c - who wants to be connected to a process before there is one: docker run, start -a. */
#include "agent/container/ctr_priv.h"

void box_client_wait(struct box *b, struct box_client *w)
{
    sw_list_push_back(&b->clients, &w->link);
}

void box_client_end(struct box_client *w)
{
    sw_list_del(&w->link);
}

void box_clients_join(struct box *b, struct container *c)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&b->clients)) != NULL) {
        struct box_client *w = sw_list_entry(l, struct box_client, link);

        w->joined(w, c);
    }
}
