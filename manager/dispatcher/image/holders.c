/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/holders.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/image/claims.h"
#include "manager/dispatcher/session.h"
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

/* Rotates the list, so that each request starts with a different node. */
static void rotate_peers(Swarm__V1__LocateImageReply *r, size_t first)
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

static bool is_name(const char *reference)
{
    return strchr(reference, '/') != NULL; /* a fully qualified name includes its registry */
}

static bool is_trusted_for(const Swarm__V1__Node *n, const char *reference)
{
    return n->role == SWARM__V1__NODE_ROLE__MANAGER || !is_name(reference);
}

static bool is_held(const struct dispatcher *d, const char *digest)
{
    sw_list_each(l, view_list(d->view, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (description_has_image(dispatcher_description(d, n), digest))
            return true;
    }
    return false;
}

/* Takes the newest claim that belongs to a manager or whose image is still on some node. *@out
 * stays "" if there is none. */
static int find_digest(const struct dispatcher *d, const char *name, char **out)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ImageName *row = names_claims(d->names, name);

    for (size_t i = 0; row != NULL && i < row->n_claims; i++) {
        if (!claims_is_orphaned(d->view, row->claims[i]) || is_held(d, row->claims[i]->digest))
            return pb_set_string(out, row->claims[i]->digest);
    }
    return row != NULL ? 0 : -ENOMEM;
}

/* Adds the nodes whose image list is truncated, since they may have the image without listing
 * it. */
static void add_unsure(const struct dispatcher *d, const char *reference,
                       Swarm__V1__LocateImageReply *reply)
{
    sw_list_each(l, view_list(d->view, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__NodeDescription *description = dispatcher_description(d, n);

        if (is_ready(n) && is_trusted_for(n, reference) && description_is_full(description))
            add_holder(reply, description, true);
    }
}

int holders_of(const struct dispatcher *d, const Swarm__V1__LocateImageRequest *req,
               size_t rotation, Swarm__V1__LocateImageReply *reply, struct sw_err *err)
{
    const char *reference = req->reference;
    const char *worker = NULL;

    if (is_name(reference) && find_digest(d, reference, &reply->digest) < 0)
        return sw_err_set(err, -ENOMEM, "locate an image");
    if (req->takes_digest && reply->digest[0] != '\0')
        reference = reply->digest;
    sw_list_each(l, view_list(d->view, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__NodeDescription *description = dispatcher_description(d, n);

        if (!description_has_image(description, reference))
            continue;
        if (!is_trusted_for(n, reference))
            worker = description->hostname;
        else if (reply->digest[0] == '\0' || description_has_image(description, reply->digest))
            add_holder(reply, description, is_ready(n));
    }
    if (reply->n_peer_addrs == 0)
        add_unsure(d, reference, reply);
    rotate_peers(reply, rotation);
    if (reply->n_peer_addrs + reply->n_down == 0 && worker != NULL)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "the worker %.40s has an image with that name, but workers' names are "
                          "local: load it on a manager",
                          worker);
    return 0;
}
