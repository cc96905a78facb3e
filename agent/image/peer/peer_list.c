/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/peer/peer_list.h"

#include "common/base/alloc.h"

#define FAILURES_BEFORE_RELAY 3u /* each may have cost a connect timeout */

void peer_list_init(struct peer_list *l, const struct image_fetch_options *opt)
{
    *l = (struct peer_list){ .addresses = sw_calloc(opt->n_addresses, sizeof(*l->addresses)),
                             .nodes = sw_calloc(opt->n_addresses, sizeof(*l->nodes)) };
    for (; l->n < opt->n_addresses; l->n++) {
        l->nodes[l->n] = opt->nodes != NULL ? opt->nodes[l->n] : 0;
        l->addresses[l->n] = sw_strdup(opt->addresses[l->n]);
    }
}

void peer_list_fini(struct peer_list *l)
{
    for (size_t i = 0; i < l->n; i++)
        sw_free(l->addresses[i]);
    sw_free(l->addresses);
    sw_free(l->nodes);
}

const char *peer_list_next(struct peer_list *l, const struct image_fetcher *f)
{
    const char *leader = f->leader != NULL ? f->leader(f->leader_arg) : NULL;

    while (leader != NULL && l->relayed < l->dialed &&
           (l->dialed == l->n || l->dialed - l->relayed >= FAILURES_BEFORE_RELAY)) {
        l->current = l->relayed++;
        l->holder = l->nodes[l->current];
        if (l->holder != 0)
            return leader;
    }
    if (l->dialed == l->n)
        return NULL;
    l->holder = 0;
    l->current = l->dialed++;
    return l->addresses[l->current];
}

void peer_list_reached(struct peer_list *l)
{
    l->nodes[l->current] = 0;
}
