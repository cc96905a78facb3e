/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/holders.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/turns.h"
#include "manager/view/description.h"
#include "proto/pb.h"

static void add_holder(Swarm__V1__LocateImageReply *reply, const Swarm__V1__NodeDescription *d,
                       bool ready)
{
    char *copy = sw_strdup(ready ? d->peer_addr : d->hostname);
    int r = -ENOMEM;

    if (copy != NULL)
        r = ready ? pb_add(&reply->n_peer_addrs, &reply->peer_addrs, copy)
                  : pb_add(&reply->n_down, &reply->down, copy);
    if (r < 0)
        sw_free(copy);
}

/* Each time another one comes first, so that they share the work. */
static void take_turns(Swarm__V1__LocateImageReply *r, size_t first)
{
    for (; r->n_peer_addrs > 1 && first % r->n_peer_addrs > 0; first--) {
        char *address = r->peer_addrs[0];

        memmove(r->peer_addrs, r->peer_addrs + 1, (r->n_peer_addrs - 1) * sizeof(char *));
        r->peer_addrs[r->n_peer_addrs - 1] = address;
    }
}

static bool is_ready(const Swarm__V1__Node *n)
{
    return n->status != NULL && n->status->state == SWARM__V1__NODE_STATE__NODE_READY;
}

static bool is_believed(const Swarm__V1__Node *n, const char *reference)
{
    return n->role == SWARM__V1__NODE_ROLE__MANAGER ||
           strchr(reference, '/') == NULL; /* a full name has its registry */
}

static void add_unsure(const struct view *v, const char *reference,
                       Swarm__V1__LocateImageReply *reply)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (is_ready(n) && is_believed(n, reference) && description_is_full(n->description))
            add_holder(reply, n->description, true);
    }
}

int holders_of(const struct view *v, const char *reference, size_t turn,
               Swarm__V1__LocateImageReply *reply, struct sw_err *err)
{
    const char *worker = NULL;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (!node_has_image(n, reference))
            continue;
        if (is_believed(n, reference))
            add_holder(reply, n->description, is_ready(n));
        else
            worker = n->description->hostname;
    }
    if (reply->n_peer_addrs == 0)
        add_unsure(v, reference, reply);
    take_turns(reply, turn);
    if (reply->n_peer_addrs + reply->n_down == 0 && worker != NULL)
        return sw_err_set(
            err, SW_E_NOT_FOUND,
            "the worker %.40s has that name, which counts only there: load it on a manager",
            worker);
    return 0;
}
