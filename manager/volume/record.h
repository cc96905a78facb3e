/* SPDX-License-Identifier: Apache-2.0
 * record.h - read the records of volumes. README.md defines the terms. Pure.
 *
 * Results are borrowed from the view or from the record. They are not const, so that the same functions
 * serve for a record that is being edited. */
#ifndef SWARM_MANAGER_VOLUME_RECORD_H
#define SWARM_MANAGER_VOLUME_RECORD_H

#include "manager/volume/local_volume.h"

#define VOLUME_LOSS(x)           SWARM__V1__VOLUME_COPY__LOSS__##x
#define VOLUME_ACCEPTANCE(name)  SWARM__V1__VOLUME_COPY__ACCEPTANCE__##name
#define VOLUME_OBJECT_NAME_BYTES 256
#define VOLUME_SLOTS_MAX                                                                           \
    100000 /* higher slots are not recorded, which bounds the size of a record */

struct volume_slot {
    const char *service; /* name, in lower case */
    uint64_t number;
};

/** volume_object_name() - the name in the store for the record of the volume @name. */
void volume_object_name(const char *name, char out[VOLUME_OBJECT_NAME_BYTES]);
/** volume_record() - the record of the volume @name, or NULL. Constant time. */
const Swarm__V1__Volume *volume_record(const struct view *v, const char *name);

/** volume_record_is_consistent() - true if @record (may be NULL) has at most one copy on each node, binds each slot
 * at most once, and has its users as the comments of VolumeUser describe. It reads all slots. */
bool volume_record_is_consistent(const Swarm__V1__Volume *record);

/** volume_copy_on() - the copy on the node with the key @node, or NULL. @record may be NULL. */
Swarm__V1__VolumeCopy *volume_copy_on(const Swarm__V1__Volume *record, uint64_t node);
/** volume_copy_of() - the home that @slot is bound to, or NULL. @record may be NULL. */
Swarm__V1__VolumeCopy *volume_copy_of(const Swarm__V1__Volume *record, struct volume_slot slot);
/** volume_has_current_copy() - true if the volume has a home. @record may be NULL. */
bool volume_has_current_copy(const Swarm__V1__Volume *record);
/** volume_count_homes() - their number. */
size_t volume_count_homes(const Swarm__V1__Volume *record);

/** volume_slot_key() - the VolumeCopy.slot of a new home for @slot of @spec. */
uint64_t volume_slot_key(const Swarm__V1__ServiceSpec *spec, uint64_t slot);

struct volume_node_filter {
    bool (*allows)(const void *arg, uint64_t node);
    const void *arg;
};

/** volume_home_among() - the home that @slot of @spec has, or has to join; NULL if it needs a new one. @record may be NULL.
 * @f: the nodes that its constraints allow; NULL: all */
Swarm__V1__VolumeCopy *volume_home_among(const Swarm__V1__Volume *record,
                                         const Swarm__V1__ServiceSpec *spec, uint64_t slot,
                                         const struct volume_node_filter *f);
/** volume_home_for() - likewise, without regard to constraints. */
Swarm__V1__VolumeCopy *volume_home_for(const Swarm__V1__Volume *record,
                                       const Swarm__V1__ServiceSpec *spec, uint64_t slot);

/** volume_copy_holds() - true if @copy has data, is not a home, and no decision covers it. */
bool volume_copy_holds(const Swarm__V1__VolumeCopy *copy);
/** volume_copy_concerns() - true if @copy may have data of the slots of @home. */
bool volume_copy_concerns(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *home);
/** volume_home_holder() - a copy of @record that holds the slots of its home @home, or NULL. */
const Swarm__V1__VolumeCopy *volume_home_holder(const Swarm__V1__Volume *record,
                                                const Swarm__V1__VolumeCopy *home);
/** volume_copy_lacks_data() - true if @record has no home, and a copy that holds it, while its @copy (may be NULL) has no data. */
bool volume_copy_lacks_data(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy);
/** volume_copy_state() - "current", "diverged" (also if it holds), "outdated" or "unused". Static. */
const char *volume_copy_state(const Swarm__V1__VolumeCopy *copy);
/** volume_copy_id() - its VolumeIdentity.id; 0 if that is not known. */
uint64_t volume_copy_id(const Swarm__V1__VolumeCopy *copy);
/** volume_identity_is_used() - true if a task with a claim may have written to the copy with @identity (may be
 * NULL), or a user has imported it. */
bool volume_identity_is_used(const Swarm__V1__VolumeIdentity *identity);
/** volume_is_unwritten_on() - true if the volume @name has a home without data on @node. */
bool volume_is_unwritten_on(const struct view *v, const struct view_node *node, const char *name);
/** volume_copy_is_unavailable() - true if it is lost, or its node is down or was removed. */
bool volume_copy_is_unavailable(const struct view *v, const Swarm__V1__VolumeCopy *copy);
/** volume_copy_has_replicas() - true if it is the home of a replicated service that exists and is not
 * named @except. */
bool volume_copy_has_replicas(const struct view *v, const Swarm__V1__Volume *record,
                              const Swarm__V1__VolumeCopy *copy, const char *except);
/** volume_copy_last_used_ns() - when a task last used it: @now_ns if one does, 0 if none has. The time
 * is proportional to the tasks of its node. */
int64_t volume_copy_last_used_ns(const struct view *v, const Swarm__V1__Volume *record,
                                 const Swarm__V1__VolumeCopy *copy, int64_t now_ns);

/* When the tasks of each node last used each volume. It has no pointers into the view, and does not follow its changes. */
struct volume_use_index { /* {0} is empty; release it with volume_use_index_fini() */
    struct sw_map by_node;
    size_t n_tasks; /* that were read so far */
};

/** volume_use_index_last_ns() - volume_copy_last_used_ns() for many volumes, but not for folders. Only the first call for
 * a node reads its tasks. */
int64_t volume_use_index_last_ns(struct volume_use_index *x, const struct view *v,
                                 const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                                 int64_t now_ns);
void volume_use_index_fini(struct volume_use_index *x);

/** volume_users_find() - the entry for @service, in any case, among the @n @users, or NULL. */
Swarm__V1__VolumeUser *volume_users_find(Swarm__V1__VolumeUser *const *users, size_t n,
                                         const char *service);
/** volume_users_have() - true if @slot is among the @n @users. */
bool volume_users_have(Swarm__V1__VolumeUser *const *users, size_t n, struct volume_slot slot);
/** volume_user_position() - the index at which @number is, or belongs, in user->slots. */
size_t volume_user_position(const Swarm__V1__VolumeUser *user, uint64_t number);
/** volume_user_service() - the service of @user; NULL if it was removed, or no longer mounts or follows
 * the volume. */
const struct view_service *volume_user_service(const struct view *v,
                                               const Swarm__V1__Volume *record,
                                               const Swarm__V1__VolumeUser *user);

struct volume_visit {
    const Swarm__V1__Volume *record;
    const Swarm__V1__VolumeCopy *copy;
    const Swarm__V1__VolumeUser *user;
    const struct view_service *service; /* as from volume_user_service() */
};

/** volume_visit_users() - call @visit for each user of each copy on the node with the key @node, until it
 * returns true. It reads all records, also those of folders. Return: the last result of @visit. */
bool volume_visit_users(const struct view *v, uint64_t node,
                        bool (*visit)(void *arg, const struct volume_visit *at), void *arg);

/** volume_node_is_down() - true if @node is down, or NULL because it was removed. */
bool volume_node_is_down(const struct view_node *node);
/** volume_node_is_unreported() - true if @n is from a restored state, and has not described itself since then. */
bool volume_node_is_unreported(const struct view *v, const Swarm__V1__Node *n);

#endif
