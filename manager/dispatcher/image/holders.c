/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/holders.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "manager/dispatcher/image/claims.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"

static void add_holder(Swarm__V1__LocateImageReply *reply, uint64_t node,
                       const Swarm__V1__NodeDescription *d, bool ready)
{
    if ((ready ? reply->n_peer_addrs : reply->n_down) >= HOLDERS_MAX)
        return;
    if (ready) {
        pb_add(&reply->n_peer_addrs, &reply->peer_addrs, sw_strdup(d->peer_addr));
        sw_array_grow(reply->peer_nodes, reply->n_peer_nodes, 1);
        reply->peer_nodes[reply->n_peer_nodes++] = node;
    } else {
        pb_add(&reply->n_down, &reply->down, sw_strdup(d->hostname));
    }
}

/* Rotates the list, so that each request starts with a different node. */
static void rotate_peers(Swarm__V1__LocateImageReply *r, size_t first)
{
    for (; first > 0; first--) {
        const size_t last = r->n_peer_addrs - 1;
        char *address = r->peer_addrs[0];
        uint64_t node = r->peer_nodes[0];

        memmove(r->peer_addrs, r->peer_addrs + 1, last * sizeof(address));
        memmove(r->peer_nodes, r->peer_nodes + 1, last * sizeof(node));
        r->peer_addrs[last] = address;
        r->peer_nodes[last] = node;
    }
}

static bool is_name(const char *reference)
{
    return strchr(reference, '/') != NULL; /* a fully qualified name includes its registry */
}

static bool is_trusted_for(const Swarm__V1__Node *n, const char *reference)
{
    return n->role == SWARM__V1__NODE_ROLE__MANAGER || !is_name(reference);
}

/* Takes the newest claim that belongs to a manager or whose image is still on some node. *@out
 * stays "" if there is none. */
static void find_digest(const struct dispatcher *d, const char *name, char **out)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ImageName *row = names_claims(d->names, name);

    for (size_t i = 0; i < row->n_claims; i++) {
        if (!claims_is_orphaned(d->view, row->claims[i]) ||
            image_index_get(d, row->claims[i]->digest)->n > 0) {
            pb_set_string(out, row->claims[i]->digest);
            return;
        }
    }
}

/* Adds the nodes in @have until the reply is full. With more nodes than fit, @rotation chooses which.
 * Return: the hostname of a node that was left out because it is a worker; or NULL. */
static const char *add_holders(const struct dispatcher *d, const struct image_nodes *have,
                               const char *reference, size_t rotation,
                               Swarm__V1__LocateImageReply *reply)
{
    size_t first = have->n > HOLDERS_MAX ? rotation % have->n : 0;
    const char *worker = NULL;

    for (size_t i = 0; i < have->n && reply->n_peer_addrs < HOLDERS_MAX; i++) {
        const struct image_node *at = &have->nodes[(first + i) % have->n];
        const struct view_node *n = view_node(d->view, at->key);
        const Swarm__V1__NodeDescription *said = n != NULL ? dispatcher_description(d, n->n) : NULL;

        if (said == NULL)
            continue;
        if (!is_trusted_for(n->n, reference))
            worker = said->hostname;
        else if (!have->truncated || at->ready)
            add_holder(reply, at->key, said, at->ready);
    }
    return worker;
}

int holders_of(const struct dispatcher *d, const Swarm__V1__LocateImageRequest *req,
               size_t rotation, Swarm__V1__LocateImageReply *reply, struct sw_err *err)
{
    const char *reference = req->reference;
    const struct image_nodes *have;
    const char *worker;

    if (is_name(reference))
        find_digest(d, reference, &reply->digest);
    if (reply->digest[0] != '\0')
        reference = reply->digest;
    have = image_index_get(d, reference);
    worker = add_holders(d, have, reference, rotation, reply);
    /* A node whose image list is truncated may have the image without listing it. */
    if (reply->n_peer_addrs == 0)
        (void)add_holders(d, image_index_get(d, NULL), reference, rotation, reply);
    rotate_peers(reply, rotation % SW_MAX(reply->n_peer_addrs, 1));
    if (reply->n_peer_addrs + reply->n_down == 0 && worker != NULL)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "the worker %.40s has an image with that name, but workers' names are "
                          "local: load it on a manager",
                          worker);
    return 0;
}
