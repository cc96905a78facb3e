/* SPDX-License-Identifier: Apache-2.0
 * place.h - the table of the places that this node examines. Private to the folder. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_PLACE_H
#define SWARM_AGENT_CLUSTER_MOUNTS_PLACE_H

#include "agent/cluster/mounts/probe.h"
#include "common/base/list.h"
#include "common/base/map.h"

enum place_kind {
    PLACE_HOST_PATH,
    PLACE_SLOT, /* a slot volume that is still anonymous */
    PLACE_NAMED
};

struct place {
    char *key;
    char *path;   /* on the host */
    char *volume; /* its name; NULL for a bind mount */
    enum place_kind kind;
    bool listed;           /* found by the current update of the table */
    int64_t created_ns;    /* of a volume */
    uint64_t imported_ns;  /* of the files of a named volume that @content describes */
    struct sw_map watches; /* the keys are watch descriptors (write_watch.h); empty: it is polled */

    /* For a slot volume: */
    uint64_t task;
    int64_t started_ns; /* of its container; 0: not known */

    /* For a named project volume, which also uses @tasks and @listed_tasks: */
    bool of_project;
    bool has_logs;          /* which @content leaves out; see project_compare() */
    bool had_task;          /* since the start of swarmd */
    uint64_t first_seen_ms; /* loop time */
    bool in_use;
    bool removable; /* at the start of the round, provided that it is empty */

    /* For a path of the host: */
    char *service, *target;
    char *backup_name;
    int64_t ended_ns;            /* of its last task; 0 while it is in use */
    bool former;                 /* no task has it, and it stays only because it was written */
    bool starting;               /* a task waits for the checksum */
    struct path_record *changes; /* borrowed */
    uint64_t tasks;              /* a hash of those that have not ended */
    uint64_t listed_tasks;       /* the same, as far as the current update has found them */
    /* The loop time until which it is reported even without a task. UINT64_MAX: it has new data, and
     * the leader does not know that yet. */
    uint64_t keep_until_ms;

    Swarm__V1__MountContent content;
    bool examined; /* in its present state: the end of its task resets this */
    bool remote;
    bool is_file;
    bool incomplete;           /* the last search has failed, has reached a limit, or is overdue */
    bool outdated;             /* a task has started or ended since the last search began */
    bool written;              /* likewise, inotify has reported a write */
    uint64_t added_ms, due_ms; /* loop time */
    uint64_t renew_ms;         /* loop time at which it is due if it is @outdated */
    uint64_t charged_ms;  /* loop time up to which searches after writes have used the rate limit */
    uint64_t pending_ms;  /* since when a search has been due without a result; or 0 */
    int64_t searched_ns;  /* by sw_mono_ns(), the beginning of the last search with a result */
    struct sw_list queue; /* scanner.queue */
    struct scan_job *job; /* while a thread examines it */
};

/** place_add() - add a place to @table, which maps keys to places. The strings are copied; @volume may be
 * NULL. Return: the place, borrowed until place_remove(). */
struct place *place_add(struct sw_map *table, enum place_kind kind, const char *key,
                        const char *path, const char *volume);
/** place_remove() - @p must have no job. It may be the current one of an iteration. */
void place_remove(struct sw_map *table, struct place *p);
/** place_find_named() - Return: the place of the named @volume, whose key is "/VOLUME"; or NULL. */
struct place *place_find_named(const struct sw_map *table, const char *volume);
/** place_is_unchanged() - true if @p is a path of the host with content that no task has changed. */
bool place_is_unchanged(const struct place *p);
/** place_is_unwritten() - true if the last search has found nothing that a task has written on this node. */
bool place_is_unwritten(const struct place *p);

#endif
