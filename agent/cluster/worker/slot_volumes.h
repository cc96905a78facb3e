/* SPDX-License-Identifier: Apache-2.0
 * slot_volumes.h - the volumes that a task gets for its mounts without a source, and for each VOLUME of its image.
 * README.md has the rules. Private to the folder. These functions block only on the state directory. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_SLOT_VOLUMES_H
#define SWARM_AGENT_CLUSTER_WORKER_SLOT_VOLUMES_H

#include "agent/cluster/worker/worker.h"
#include "agent/image/image.h"

struct unit;

struct slot_volumes { /* starts as {0} */
    struct worker_slot_volume *v;
    size_t n;
    bool listed;
    char image_id[IMAGE_DIGEST_LEN + 1];
    struct sw_work *work; /* computes the checksums of the image's files; or NULL */
};

/** slot_volumes_prepare() - list the slot volumes for @image, which is borrowed, and give the container the named
 * ones that exist. */
void slot_volumes_prepare(struct unit *u, const struct image_config *image);
/** slot_volumes_adopt() - list those of a container that an earlier swarmd has created. */
void slot_volumes_adopt(struct unit *u);
void slot_volumes_fini(struct slot_volumes *all);
/** slot_volumes_update() - call it before task_step(). A task that is about to start is prepared again if it would
 * now get other volumes. */
void slot_volumes_update(struct unit *u);
/** slot_volumes_are_pending() - true if the task has started with an anonymous one, and has not ended. */
bool slot_volumes_are_pending(const struct unit *u);
/** slot_volumes_end() - the container has ended, and the paths in @written may have data. */
void slot_volumes_end(struct unit *u, const struct sw_strs *written);
/** slot_volumes_keep() - before the container is removed, make each one that is still anonymous a volume of the
 * node, unless it is known to be unwritten. Return: 0; -errno if the container must stay. */
[[nodiscard]] int slot_volumes_keep(struct unit *u, struct sw_err *err);

#endif
