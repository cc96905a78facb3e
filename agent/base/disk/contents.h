/* SPDX-License-Identifier: Apache-2.0
 * contents.h - count what fills a file system. */
#ifndef SWARM_AGENT_BASE_DISK_CONTENTS_H
#define SWARM_AGENT_BASE_DISK_CONTENTS_H

#include "agent/base/disk/places.h"
#include "agent/base/disk/space.h"

#define DISK_PARTS_MAX 3

enum disk_part_kind {
    DISK_PART_NONE,
    DISK_PART_VOLUME,
    DISK_PART_SMALL_VOLUMES, /* the sum of those that are too small to be named */
    DISK_PART_VOLUME_COPIES, /* of moves, backups and restores */
    DISK_PART_REPLICATED,
    DISK_PART_IMAGES,
    DISK_PART_BUILD_CACHE,
    DISK_PART_LOGS,
    DISK_PART_CONTAINER_FILES,
    DISK_PART_ANONYMOUS_VOLUMES,
    DISK_PART_MANAGER,
    DISK_PART_PLUGINS,
    DISK_PART_OUTSIDE,   /* the remainder, if all others were counted completely */
    DISK_PART_UNCOUNTED, /* the remainder otherwise */
    DISK_PART_KINDS,
};

struct disk_part {
    enum disk_part_kind kind;
    char volume[65]; /* the name, cut if it is longer */
    uint64_t amount;
    bool incomplete; /* @amount is a lower bound */
};

/* The largest of the parts that have a tenth of what is used or are incomplete, in descending order.
 * Unused entries are zeroed. */
struct disk_contents {
    struct disk_part largest[DISK_RESOURCES][DISK_PARTS_MAX];
};

/**
 * disk_contents_count() - walk @places, which are all on the file system that has @space
 * @max_entries: of one place, or of one directory of a container
 *
 * This takes at most two minutes, unless the file system hangs.
 */
void disk_contents_count(const struct disk_places *places, const struct disk_space *space,
                         uint64_t max_entries, struct disk_contents *out);

#endif
