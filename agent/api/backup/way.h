/* SPDX-License-Identifier: Apache-2.0
 * way.h - choose how each volume of a group gets a consistent source for its backup. Pure. */
#ifndef SWARM_AGENT_API_BACKUP_WAY_H
#define SWARM_AGENT_API_BACKUP_WAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* In the order of preference. The names are in manifests. */
enum way {
    WAY_LIVE,
    WAY_IN_PLACE,
    WAY_PARTIAL_COPY,
    WAY_CLONE,
    WAY_ARCHIVE,
    WAY_COPY,
    WAY_TWO_PASSES,
    WAYS
};

struct way_group {
    bool has_writer;        /* a running container can write to a volume that is not live */
    bool must_copy;         /* reading in place is not possible, or has just been tried in vain */
    bool has_after_command; /* it may change the files before they are read in place */
    bool copy_failed;       /* an attempt has run out of space */
    uint64_t usable_bytes;  /* for copies, next to the volumes */
};

struct way_volume {
    /* The facts. */
    bool live, replicated, has_archive;
    bool has_own_disk;
    bool can_clone; /* on its own disk if it has one, and otherwise next to the volumes */
    uint64_t own_usable_bytes;   /* for a copy on its own disk */
    uint64_t bytes;              /* to copy; 0 if it is unchanged */
    uint64_t small_bytes;        /* the part of that which a clone copies too */
    uint64_t n_busy, busy_bytes; /* the files that were written in the last minute */
    bool stable, rest_stable;    /* a change of any file, or of any other file, would be noticed */

    /* The choice. */
    enum way way;
    bool on_own_disk; /* where its clone or copy is */
    char reason[128];
};

/** ways_choose() - set the choice of the @n volumes. They are as of one instant, except for live ones and archives,
 * so WAY_IN_PLACE, WAY_PARTIAL_COPY and WAY_TWO_PASSES each apply to all the others or to none. */
void ways_choose(const struct way_group *g, struct way_volume *v, size_t n);
/** ways_include() - whether one of the @n volumes has the @way. */
bool ways_include(const struct way_volume *v, size_t n, enum way way);
const char *way_name(enum way way);

#endif
