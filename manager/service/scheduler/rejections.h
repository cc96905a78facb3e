/* SPDX-License-Identifier: Apache-2.0
 * rejections.h - the nodes that have recently rejected a task of a specification.
 *
 * A rejection often has a cause on the node, such as the missing source of a bind mount. The next
 * task of a rejected slot therefore goes to a node that has rejected none, if one fits. Other slots
 * are not affected, so that one transient error does not unbalance the whole service. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_REJECTIONS_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_REJECTIONS_H

#include "manager/service/scheduler/specs.h"

struct rejections {  /* all zero: none */
    uint32_t *nodes; /* indexes; a node may be listed more than once */
    size_t n_nodes;
    struct sw_map slots; /* has the number of each rejected slot as a key */
};

/** rejections_find() - add the rejections of tasks of @spec after @since_ns to @out, which must be
 * empty. Release it with rejections_fini(). */
void rejections_find(const struct spec *spec, int64_t since_ns, struct rejections *out);
void rejections_fini(struct rejections *r);

#endif
