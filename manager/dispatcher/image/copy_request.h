/* SPDX-License-Identifier: Apache-2.0
 * copy_request.h - one request to a node to fetch an image (METHOD_COPY_IMAGE). Loop thread only.
 *
 * The node fetches it from another node, unless its disk is too full. It is given a service's registry
 * credentials only if no node can supply the image. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_COPY_REQUEST_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_COPY_REQUEST_H

#include "manager/dispatcher/image/inventory.h"
#include "manager/leader/node_request.h"

struct copy_request { /* embedded; the owner sets the first three members */
    const struct node_conns *conns;
    void (*done)(void *arg, const void *reply,
                 const struct sw_err *err); /* as for a node_request */
    void *arg;
    uint64_t node;
    uint64_t service; /* whose registry credentials the node may use; 0: none */
    struct node_request request;
};

/** copy_request_start() - ask @node to fetch @image for the service of @use, which may be NULL. All three are borrowed
 * for the call. End it early with node_request_cancel(). */
void copy_request_start(struct copy_request *r, const struct inventory_image *image,
                        const struct inventory_use *use, const struct inventory_node *node);

/** copy_requests_max() - how many of them one queue may have in progress. */
size_t copy_requests_max(const struct inventory *inv);

#endif
