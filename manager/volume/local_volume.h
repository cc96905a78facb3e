/* SPDX-License-Identifier: Apache-2.0
 * local_volume.h - the volumes of tasks and nodes that hold data on one node. Pure. */
#ifndef SWARM_MANAGER_VOLUME_LOCAL_VOLUME_H
#define SWARM_MANAGER_VOLUME_LOCAL_VOLUME_H

#include "common/base/strs.h"
#include "manager/view/view.h"

/** local_volume_any() - true if @spec mounts a named volume of the "local" driver without driver
 * options. @spec may be NULL. */
bool local_volume_any(const Swarm__V1__TaskSpec *spec);

enum local_volume_flag {
    LOCAL_WRITABLE = 1,
    LOCAL_ORDINARY = 2, /* it ties its tasks even before anything is known to be written */
    LOCAL_OF_SLOT = 4,  /* its name contains the slot number */
    LOCAL_NOT_DATA = 8, /* it is writable, but only for logs or temporary files (logs/untied.h) */
};

struct local_volumes { /* {0} is the empty list */
    char **names;
    unsigned *flags; /* for each of @names */
    size_t n;
    bool of_slot;      /* one of the volumes' names contains the slot number */
    char **disposable; /* volumes that are mounted, but are not among @names */
    size_t n_disposable;
    /* Pairs of a volume that is bound to a path (bound_volume.h), and the folder that @names has in its place. */
    struct sw_strs bound;
};

/** local_volumes_of() - the named volumes and the slot volumes of @t, with templates expanded. A volume that is
 * named after its task or node is left out, since no later task can return to it. So is one that
 * the service declares disposable. Release @out with local_volumes_fini(). */
void local_volumes_of(const struct view *v, const struct view_task *t, struct local_volumes *out);
/** local_volumes_of_slot() - likewise for a task of @spec in @slot. @service_id may be NULL. */
void local_volumes_of_slot(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                           const char *service_id, uint64_t slot, struct local_volumes *out);
/** local_data_of(), local_data_of_slot() - likewise, with the folders (folder.h). */
void local_data_of(const struct view *v, const struct view_task *t, struct local_volumes *out);
void local_data_of_slot(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                        const char *service_id, uint64_t slot, struct local_volumes *out);
/** local_data_written_by() - those of local_data_of() that @status, the last one of @t, says may be written. */
void local_data_written_by(const struct view *v, const struct view_task *t,
                           const Swarm__V1__TaskStatus *status, struct local_volumes *out);
/** local_data_at() - those of local_data_of_slot() that @s mounts at @target: one or none. */
void local_data_at(const struct view *v, const struct view_service *s, uint64_t slot, char *target,
                   struct local_volumes *out);
/** local_data_any() - true if local_data_of() may find anything for @task. @service may be NULL. If @v is NULL,
 * the VOLUMEs of the image do not count. */
bool local_data_any(const struct view *v, const Swarm__V1__Service *service,
                    const Swarm__V1__TaskSpec *task);
void local_volumes_fini(struct local_volumes *l);
bool local_volumes_has(const struct local_volumes *l, const char *name);

/** local_volume_paths_name() - the name of the record that lists the VOLUMEs of the images of @service.
 * Return: release with sw_free(). */
char *local_volume_paths_name(const char *service);
/** local_volume_slot_paths() - add the paths at which @spec has local slot volumes to @out. */
void local_volume_slot_paths(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                             struct sw_strs *out);
/** local_volume_kept_paths() - add the paths at which the tasks of @service (may be NULL) get the slot volumes that exist,
 * whether or not their image has such a VOLUME, to @out. */
void local_volume_kept_paths(const struct view *v, const Swarm__V1__Annotations *service,
                             struct sw_strs *out);
/** local_volume_is_paths_name() - true if @name is that of such a record. */
static inline bool local_volume_is_paths_name(const char *name)
{
    return name[0] == '@';
}
/** local_volume_is_of_image() - true if the status of @t says that its image has a VOLUME at @target. */
bool local_volume_is_of_image(const Swarm__V1__Task *t, const char *target);
/** local_volume_claim() - the claim of @t for @name, borrowed; or NULL. */
Swarm__V1__VolumeClaim *local_volume_claim(const Swarm__V1__Task *t, const char *name);

/** local_volume_is_read_only() - true unless @spec may mount the volume @name for writing. False for a folder. */
bool local_volume_is_read_only(const Swarm__V1__ServiceSpec *spec, const char *name);
/** local_volume_is_follower() - true if @spec is a job, or mounts the volume @name only read-only. Such
 * a service needs the data of others, and has no use for a copy of its own. */
bool local_volume_is_follower(const Swarm__V1__ServiceSpec *spec, const char *name);
/** local_volume_task_has_run() - true if the task's process may have started and written data. */
bool local_volume_task_has_run(const Swarm__V1__Task *t);
/** local_volume_is_mounted_by() - true if @name is one of the local volumes or folders of @t. */
bool local_volume_is_mounted_by(const struct view *v, const struct view_task *t, const char *name);
/** local_volume_is_in_use() - true if a task on @node (may be NULL) that has not ended mounts @name. The time is proportional to the node's tasks. */
bool local_volume_is_in_use(const struct view *v, const struct view_node *node, const char *name);
/** local_volume_list_is_complete() - true if @node has reported all of its volumes. */
bool local_volume_list_is_complete(const struct view_node *node);

/** local_volume_on() - the volume @name as reported by @node (which may be NULL), borrowed; NULL if
 * the node does not list it. */
const Swarm__V1__NodeVolume *local_volume_on(const struct view_node *node, const char *name);
/** local_volume_has_mount_at() - true if a mount of any type has the target @path. */
bool local_volume_has_mount_at(const Swarm__V1__ContainerSpec *c, const char *path);
/** volume_names_include() - true if @name is one of the @n in @names. */
bool volume_names_include(char *const *names, size_t n, const char *name);

#endif
