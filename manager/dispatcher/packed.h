/* SPDX-License-Identifier: Apache-2.0
 * packed.h - whole tables for nodes of earlier versions, which do not take differences.
 *
 * The table of a network and the keys of the data plane are the same for every such node. They are
 * built and encoded once, and each session appends the bytes to its own part of the message. */
#ifndef SWARM_MANAGER_DISPATCHER_PACKED_H
#define SWARM_MANAGER_DISPATCHER_PACKED_H

#include "common/base/buf.h"
#include "common/base/map.h"
#include "manager/view/view.h"

struct packed {
    struct sw_map networks; /* key -> struct sw_buf */
    struct sw_buf keys;
    size_t built; /* tables since packed_init() */
};

void packed_init(struct packed *p);
/** packed_clear() - forget the bytes: the view may change from now on. */
void packed_clear(struct packed *p);

/** packed_network(), packed_keys() - append a SessionDown with this and nothing else to @out.
 * Return: 0 or -ENOMEM. */
int packed_network(struct packed *p, const struct view *v, const Swarm__V1__Network *net,
                   struct sw_buf *out);
int packed_keys(struct packed *p, const struct view *v, struct sw_buf *out);

#endif
