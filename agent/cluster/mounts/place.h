/* SPDX-License-Identifier: Apache-2.0
 * place.h - the table of the places that this node examines. Private to the folder. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_PLACE_H
#define SWARM_AGENT_CLUSTER_MOUNTS_PLACE_H

#include "agent/cluster/mounts/probe.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "swarm/v1/anonymous_volume.pb-c.h"

#define PLACES_LONGEST_USED 4 /* volumes of ended tasks that are reported and kept for one path */

enum place_kind { PLACE_HOST_PATH, PLACE_ANONYMOUS, PLACE_NAMED };

struct place {
    enum place_kind kind;
    char *key;
    char *path;                   /* on the host */
    char *volume;                 /* its name; NULL for a bind mount */
    Swarm__V1__KeptVolume *mount; /* the service and times, for any kind; ended_ns is 0 in use */
    bool kept;                    /* an anonymous volume whose container is gone */
    char *backup_name;            /* NULL for a named volume, and for one that was loaded as kept */
    char *container_id;           /* of an anonymous volume with a @backup_name */
    bool listed;                  /* found by the current update of the table */

    bool examined; /* in its present state: the end of its task resets this */
    Swarm__V1__MountContent content;
    bool remote;
    bool is_file;
    uint64_t added_ms, due_ms; /* loop time */
    struct sw_list queue;      /* scanner.queue */
    struct scan_job *job;      /* while a thread examines it */
};

/** place_add() - add a place to @table, which maps keys to places. The strings are copied; @volume may be
 * NULL. Return: the place, borrowed until place_remove(). */
struct place *place_add(struct sw_map *table, enum place_kind kind, const char *key,
                        const char *path, const char *volume);
/** place_remove() - @p must have no job. It may be the current one of an iteration. */
void place_remove(struct sw_map *table, struct place *p);
/** place_compare_value() - negative if @a is the anonymous volume that is more likely to matter: it has
 * data, or else was used longer, or else is older. Volumes in use are ordered by age. */
int place_compare_value(const struct place *a, const struct place *b);

#endif
