/* SPDX-License-Identifier: Apache-2.0
 * volume_mover.h - connect agent/storage/move to the node's membership, containers, images and policy. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_VOLUME_MOVER_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_VOLUME_MOVER_H

#include "common/base/err.h"

struct ctr_table;
struct moves;
struct puller;
struct uv_loop_s;
struct volumes;

struct volume_mover { /* the caller sets all but @moves; borrowed */
    struct uv_loop_s *loop;
    struct volumes *volumes;
    const struct ctr_table *ctr_table;
    const struct puller *puller; /* also has the member and the image store */
    const char *policy;          /* path of the node's policy file */
    struct moves *moves;
};

/** volume_mover_init() - call it before member_start(). */
void volume_mover_init(struct volume_mover *v);
/** volume_mover_fini() - call it after member_stop(), as moves_free(). Legal on a zeroed struct. */
void volume_mover_fini(struct volume_mover *v);

#endif
