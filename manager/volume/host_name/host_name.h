/* SPDX-License-Identifier: Apache-2.0
 * host_name.h - a replica with data keeps its host name. Pure.
 *
 * Programs such as RabbitMQ store their files under the host name. The first task of a replica has the default
 * name, the short ID of its container. tracker.h stores that with each volume and folder that the task
 * can write to, and later tasks get it from there.
 *
 * The names of a volume are a resource of their own. They are therefore the same for every copy, and also exist for
 * replicated volumes and network storage, which have no Volume record. */
#ifndef SWARM_MANAGER_VOLUME_HOST_NAME_HOST_NAME_H
#define SWARM_MANAGER_VOLUME_HOST_NAME_HOST_NAME_H

#include "common/base/strs.h"
#include "manager/volume/batch.h"
#include "swarm/v1/host_name.pb-c.h"

constexpr size_t HOST_NAME_BYTES = 13;   /* with the NUL */
constexpr size_t HOST_NAMES_MAX = 1000;  /* of one volume */
constexpr size_t HOST_NAMES_SAVED = 100; /* of one volume in a backup */

/** host_name_of_task() - the default or kept name of the container of @t.
 * Return: false if it is not known yet, or if the specification or the host's network decides it. */
bool host_name_of_task(const struct view_task *t, char out[HOST_NAME_BYTES]);

/** host_name_choose() - the name for the pending task @t, whose working copy @edit has just got a node.
 * @records: the homes, with those of @t. Return: false if the task is to have the default name. */
bool host_name_choose(const struct volume_batch *records, const struct view_task *t,
                      const Swarm__V1__Task *edit, char out[HOST_NAME_BYTES]);

/** host_name_stop_reason() - why @t must be replaced: files were restored that belong to another host name.
 * Return: for sw_free(); NULL if it may stay. */
char *host_name_stop_reason(const struct view *v, const struct view_task *t);

/** host_names_of() - the names of @volume, borrowed; or NULL. */
const Swarm__V1__HostNames *host_names_of(const struct view *v, const char *volume);
/** host_names_save() - add copies of the names that belong to the files of @volume on the node with the key @node,
 * for a backup. */
void host_names_save(const struct view *v, const char *volume, uint64_t node, size_t *n,
                     Swarm__V1__HostName ***names);
/** host_names_import() - @volume has got files that were written under the @n @names, which are not trusted.
 * They replace those of their slots. @node: the key of the node on which tasks may be using it; or 0. */
void host_names_import(const struct view *v, struct txn *x, const char *volume, uint64_t node,
                       Swarm__V1__HostName *const *names, size_t n);
/** host_names_imported_on() - for a view_observer: HostNames.imported_on of @r, which may be NULL. */
uint64_t host_names_imported_on(const Swarm__V1__Resource *r);

/* ---- for tracker.c --------------------------------------------------------------------------- */

struct host_name_places { /* where a task can write data; {0} is the empty list */
    struct sw_strs all;
    struct sw_strs lasting;  /* those that count as data before anything is known to be written */
    struct sw_strs external; /* see HostNames.external */
};

/** host_name_places_of() - empty for jobs and one-off tasks. Release @out with host_name_places_fini(). */
void host_name_places_of(const struct view *v, const struct view_task *t,
                         struct host_name_places *out);
void host_name_places_fini(struct host_name_places *p);
/** host_name_key() - an entry with only the service and the slot of @t, which is on the node with the key @node. It
 * borrows from @t. */
Swarm__V1__HostName host_name_key(const struct view_task *t, uint64_t node);
/** host_name_find() - the entry of @names, which may be NULL, with the service and the slot of @key; or NULL. */
Swarm__V1__HostName *host_name_find(const Swarm__V1__HostNames *names,
                                    const Swarm__V1__HostName *key);
/** host_name_is_in_use() - true if the service of @entry exists and mounts @volume in that slot. */
bool host_name_is_in_use(const struct view *v, const Swarm__V1__HostName *entry,
                         const char *volume);

#endif
