/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/copy_request.h"

#include "manager/dispatcher/image/failover.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define DEADLINE_MS        (30 * 60 * 1000)
#define RUNNING_MIN        4 /* transfers at a time, plus one for every NODES_PER_TRANSFER nodes */
#define NODES_PER_TRANSFER 200

void copy_request_start(struct copy_request *r, const struct inventory_image *image,
                        const struct inventory_use *use, const struct inventory_node *node)
{
    Swarm__V1__NeededImage message = SWARM__V1__NEEDED_IMAGE__INIT;
    const struct node_request_options o = { .conns = r->conns,
                                            .node = node->key,
                                            .method = SWARM__V1__METHOD__METHOD_COPY_IMAGE,
                                            .deadline_ms = DEADLINE_MS,
                                            .message = &message,
                                            .reply_type = &swarm__v1__copy_image_reply__descriptor,
                                            .done = r->done,
                                            .arg = r->arg };

    r->node = node->key;
    r->service = use != NULL && failover_needs_registry(image, node) ? use->service : 0;
    message.reference = image->reference;
    message.known_local = true;
    message.service = r->service;
    node_request_start(&r->request, &o);
}

size_t copy_requests_max(const struct inventory *inv)
{
    return RUNNING_MIN + inv->nodes.len / NODES_PER_TRANSFER;
}
