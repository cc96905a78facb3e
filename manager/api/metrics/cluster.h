/* SPDX-License-Identifier: Apache-2.0
 * cluster.h - the series that describe the whole cluster, written in small steps. Pure.
 *
 * The view may change between steps. Objects that are created meanwhile are left out, so that a
 * name that is used again cannot appear twice. */
#ifndef SWARM_MANAGER_API_METRICS_CLUSTER_H
#define SWARM_MANAGER_API_METRICS_CLUSTER_H

#include "common/base/buf.h"
#include "manager/api/metrics/tally.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/verdict/unconfirmed.h"
#include "manager/view/cursor.h"

#define CLUSTER_NODE_STATES 4

enum { CLUSTER_REPORT_MORE = 0, CLUSTER_REPORT_END = 1 };

struct cluster_report { /* private */
    const struct view *view;
    struct tally *tally;
    const struct unconfirmed *unconfirmed;
    int64_t now_ns;
    uint64_t end_key; /* objects from this key on are newer than the report */
    size_t family;    /* the metric that is being written */
    struct view_cursor cursor;
    struct diverged_index diverged;
    struct json_t *modified; /* see manager/api/stack/modified.h */
    size_t work; /* not private: of the steps so far, beyond their output; see manager/api/list.h */
    uint64_t named; /* objects with a name that @cursor has passed */
    uint64_t nodes[CLUSTER_NODE_STATES];
};

/** cluster_report_init() - @v, @tally and @u, which may be NULL, are borrowed until cluster_report_fini(). @now_ns: since
 * 1970. */
void cluster_report_init(struct cluster_report *r, const struct view *v, struct tally *tally,
                         const struct unconfirmed *u, int64_t now_ns);
void cluster_report_fini(struct cluster_report *r); /* legal on a zeroed struct */
/** cluster_report_step() - count one task, read one record of a volume, or append the samples of one object to @out.
 * Return: CLUSTER_REPORT_MORE; CLUSTER_REPORT_END. */
[[nodiscard]] int cluster_report_step(struct cluster_report *r, struct sw_buf *out);

#endif
