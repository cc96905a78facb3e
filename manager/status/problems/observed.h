/* SPDX-License-Identifier: Apache-2.0
 * observed.h - keep NodeStatus.observed up to date: "clock-wrong", "manager-unreachable",
 * "manager-disk-low" and "image-copy". Pure.
 *
 * Only the leader can see these conditions, so it stores them for the other managers. An entry is added
 * or removed when several consecutive rounds agree. While the leader cannot tell, as after an election
 * or while the node is down, the stored entry stays. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_OBSERVED_H
#define SWARM_MANAGER_STATUS_PROBLEMS_OBSERVED_H

#include "manager/view/txn.h"

#define OBSERVED_ROUND_MS 3000

struct observed; /* opaque */

/* What the leader has seen of one node since the previous round. */
struct observed_sample {
    bool heard;         /* it has sent a heartbeat */
    int64_t offset_ns;  /* how far its clock is ahead of the leader's; less than 2^62 either way */
    bool reachable;     /* its manager answers in Raft */
    bool disk_low;      /* as that manager has last said */
    bool refuses_image; /* it has no space for an image that lacks its second copy */
};

struct observed_source {
    struct observed_sample (*sample)(void *arg, const Swarm__V1__Node *n);
    void *arg;
};

/** observed_new() - the state for one period of leadership. Release it with observed_free(). */
struct observed *observed_new(void);
void observed_free(struct observed *o); /* NULL is legal */
/** observed_round() - take a sample of each ready node, and add the nodes whose entries must change to @x.
 * Call it every OBSERVED_ROUND_MS. @now_ns: the wall clock. */
void observed_round(struct observed *o, const struct view *v, const struct observed_source *source,
                    int64_t now_ns, struct txn *x);

#endif
