/* SPDX-License-Identifier: Apache-2.0
 * writers.h - the containers that write to volumes or bind mounts, and the backup settings in their labels.
 * All pointers are borrowed until the next iteration of the loop. */
#ifndef SWARM_AGENT_API_BACKUP_WRITERS_H
#define SWARM_AGENT_API_BACKUP_WRITERS_H

#include "agent/api/api_priv.h"
#include "agent/api/volume/backup_mounts.h"
#include "common/base/strs.h"
#include "common/rules/service/backup.h"

struct writer {
    const char *id, *name;
    const Swarm__V1__ContainerSpec *spec;
    const Swarm__V1__AssignedTask *task; /* NULL for a standalone container */
    bool running;
    int pid; /* if @running */
    struct backup_mounts mounts;
    bool should_run; /* it is about to start, or has failed */
    int64_t started_ns;
};

struct writers {
    struct writer *v;
    size_t n;
};

/** writers_find() - list them, without the ended tasks that have a successor on this node. Release @out
 * with writers_fini(). */
void writers_find(const struct agent_api *a, struct writers *out);
/** writers_find_for() - the same, but it may leave out those that mount none of @names, and is much cheaper. */
void writers_find_for(const struct agent_api *a, const struct sw_strs *names, struct writers *out);
void writers_fini(struct writers *all);

/** writer_volume() - the name of the volume that @m mounts read-write, or NULL. */
const char *writer_volume(const Swarm__V1__Mount *m);
/** writer_has_any() - whether @w writes to one of the volumes @names. */
bool writer_has_any(const struct writer *w, const struct sw_strs *names);
/** writer_label() - the label @key of the container, or else of its service; or NULL. */
const char *writer_label(const struct writer *w, const char *key);

/** writers_pause_limit_ns() - the shortest swarm.backup.max-pause of the writers of @names, or the default. */
int64_t writers_pause_limit_ns(const struct writers *all, const struct sw_strs *names);

/** writers_mode() - how the volume @name with these @labels is backed up. If the writers disagree, the safest
 * mode applies. A folder that only standalone containers mount is off. */
enum sw_backup_mode writers_mode(const struct writers *all, const char *name,
                                 Swarm__V1__Label *const *labels, size_t n_labels);
/** writers_declare_backup() - true if a service has swarm.mount.PATH=backup for the folder @name. */
bool writers_declare_backup(const struct writers *all, const char *name);

#endif
