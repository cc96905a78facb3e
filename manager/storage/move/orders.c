/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/orders.h"

#include <string.h>

#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define IMAGES_MAX 32

static const struct {
    Swarm__V1__VolumeMoveOrder__Step source, target;
} steps[] = {
    [MOVE_STAGE(COPYING)] = { MOVE_STEP(SERVE), MOVE_STEP(COPY) },
    [MOVE_STAGE(STOPPING)] = { MOVE_STEP(FREEZE), MOVE_STEP(COPY) },
    [MOVE_STAGE(FINISHING)] = { MOVE_STEP(FREEZE), MOVE_STEP(FINISH) },
    [MOVE_STAGE(COMMITTED)] = { MOVE_STEP(FREEZE), MOVE_STEP(INSTALL) },
    [MOVE_STAGE(CLEANING)] = { MOVE_STEP(REMOVE), MOVE_STEP(INSTALL) },
    [MOVE_STAGE(ABORTING)] = { MOVE_STEP(RELEASE), MOVE_STEP(DISCARD) },
    [MOVE_STAGE(DISCARDING)] = { MOVE_STEP(RELEASE), MOVE_STEP(DISCARD) },
};

static bool will_follow(const struct view *v, const Swarm__V1__VolumeMove *move,
                        const struct view_task *t)
{
    return move->stage == MOVE_STAGE(COPYING) && t->t->node == move->source && t->service != NULL &&
           task_is_live(t->t) && moving_volume_is_used_by(v, move, t);
}

bool volume_move_needs_image(const struct view *v, uint64_t node, const struct view_task *t)
{
    const Swarm__V1__VolumeMove *move = moving_volume_of_task(v, t);

    return move != NULL && move->target == node && will_follow(v, move, t);
}

/* The replacement of @t gets the service's current specification. */
static void add_image(Swarm__V1__VolumeMoveOrder *order, const struct view_task *t)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    Swarm__V1__VolumeMoveImage image = SWARM__V1__VOLUME_MOVE_IMAGE__INIT;

    if (spec->task->container == NULL)
        return;
    image.image = spec->task->container->image;
    image.digest = spec->task->container->image_digest;
    image.task = spec->registry_auth[0] != '\0' ? t->o->key : 0;
    for (size_t i = 0; i < order->n_images; i++) {
        if (strcmp(order->images[i]->image, image.image) == 0 &&
            strcmp(order->images[i]->digest, image.digest) == 0)
            return;
    }
    pb_add(&order->n_images, &order->images, pb_clone(&image));
}

static void add_images(const struct view *v, Swarm__V1__VolumeMoveOrder *order,
                       const Swarm__V1__VolumeMove *move, const struct view_node *source)
{
    node_each_task(t, source)
    {
        if (order->n_images < IMAGES_MAX && will_follow(v, move, t))
            add_image(order, t);
    }
}

static void add_order(Swarm__V1__VolumeMoveOrders *orders, const struct view *v,
                      const Swarm__V1__VolumeMove *move, bool is_source)
{
    Swarm__V1__VolumeMoveOrder *copy;
    Swarm__V1__VolumeMoveOrder order = SWARM__V1__VOLUME_MOVE_ORDER__INIT;
    const struct view_node *peer;

    order.id = move->id;
    order.step = is_source ? steps[move->stage].source : steps[move->stage].target;
    order.was_frozen = order.step == MOVE_STEP(FREEZE) && move->stage != MOVE_STAGE(STOPPING);
    order.volumes = move->volumes;
    order.n_volumes = move->n_volumes;
    order.peer_key = is_source ? move->target : move->source;
    order.peer_hostname = is_source ? move->target_hostname : move->source_hostname;
    peer = view_node(v, order.peer_key);
    if (peer != NULL)
        order.peer_id = peer->n->meta->id;
    if (peer != NULL && peer->n->description != NULL)
        order.peer_addr = peer->n->description->peer_addr;
    copy = pb_clone(&order);
    if (!is_source && peer != NULL)
        add_images(v, copy, move, peer);
    pb_add(&orders->n_moves, &orders->moves, copy);
}

Swarm__V1__VolumeMoveOrders *volume_move_orders(const struct view *v, uint64_t node)
{
    Swarm__V1__VolumeMoveOrders *orders = pb_new(&swarm__v1__volume_move_orders__descriptor);
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (moving_volume_is_active(move) && (move->source == node || move->target == node))
            add_order(orders, v, move, move->source == node);
    }
    return orders;
}
