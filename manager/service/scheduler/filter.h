/* SPDX-License-Identifier: Apache-2.0
 * filter.h - may a task of this specification go on that node, and if on none: why.
 *
 * The filters run in the order of enum filter and stop at the first that refuses; refusals are
 * counted for the explanation that the user reads in the task's status. A new filter is a value of
 * enum filter and a row of filter_types[]. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_FILTER_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_FILTER_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/map.h"
#include "manager/service/scheduler/nodes.h"
#include "manager/service/scheduler/specs.h"
#include "manager/view/view.h"

enum filter {
    FILTER_READY,
    FILTER_TASKS,
    FILTER_RESOURCES,
    FILTER_PLUGINS,
    FILTER_PLUGIN_VOLUMES,
    FILTER_CONSTRAINTS,
    FILTER_PLATFORM,
    FILTER_NETWORKS,
    FILTER_PROBLEM,
    FILTER_HOST_PORT,
    FILTER_MAX_REPLICAS,
    FILTER_AFFINITY,
    FILTER_ANTI_AFFINITY,
    FILTER_NODE_GROUP,
    FILTERS
};

/* Tasks that a node takes. A slip of the finger in a number of replicas shall not take the nodes
 * down with it; and a Linux bridge has no more than 1024 ports (linux/net/bridge/br_private.h). */
#define SCHED_NODE_TASKS_MAX 1000

struct filter_run {
    const struct view *view;
    const struct nodes *nodes;
    const struct service_specs *svc;
    const struct spec *spec;
    /* Node index + 1 -> the number of the service's tasks there that the tasks being placed will
     * replace. Those are not counted. */
    struct sw_map leaving;
    uint32_t *leaving_nodes; /* the nodes in @leaving */
    const uint32_t *avoided; /* nodes that place.h does not choose, although the filters may pass */
    size_t n_avoided;
    unsigned gone; /* evaluate as if this many of the service's tasks on the node were gone */
    bool redact;   /* descriptions must not contain the names or values of labels */
    unsigned refused[FILTERS];
    const char *problem; /* the first kind, in alphabetical order, that FILTER_PROBLEM counted */
    bool other_problems; /* it counted other kinds too */
};

struct filter_type {
    const char *name; /* as "service why" shows it */
    /** passes() - true if the filter accepts @node, which must exist. */
    bool (*passes)(const struct filter_run *f, uint32_t node);
    /** describe() - append why it rejects @node, with the numbers. */
    void (*describe)(const struct filter_run *f, uint32_t node, struct sw_buf *out);
    /* In a task's status, before "on 2 nodes"; NULL if filter_explain() has a special text. */
    const char *summary;
    const char *phrase; /* continues "node1, which" */
};

extern const struct filter_type filter_types[FILTERS];

/** filter_leaving() - the number of tasks on @node that are being replaced. */
static inline uint32_t filter_leaving(const struct filter_run *f, uint32_t node)
{
    return (uint32_t)(uintptr_t)sw_map_get(&f->leaving, (uint64_t)node + 1);
}

/** filter_allows() - check only what the user specified: constraints and platform. The node must
 * exist. */
bool filter_allows(const struct filter_run *f, uint32_t node);
/** filter_refusal() - the first filter that rejects node @i, which must exist; FILTERS if none
 * does. */
enum filter filter_refusal(const struct filter_run *f, uint32_t i);
/** filter_node() - do all filters pass? Counts the one that did not. */
bool filter_node(struct filter_run *f, uint32_t node);
/** filter_explain() - "no suitable node (insufficient resources on 2 nodes; ...)". */
void filter_explain(const struct filter_run *f, struct sw_buf *out);

#endif
