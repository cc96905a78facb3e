/* SPDX-License-Identifier: Apache-2.0
 * restore.h - the records and decisions of "swarm volume restore". README.md has the rules. Pure. */
#ifndef SWARM_MANAGER_BACKUP_VOLUME_RESTORE_RESTORE_H
#define SWARM_MANAGER_BACKUP_VOLUME_RESTORE_RESTORE_H

#include <jansson.h>

#include "common/backup/manifest.h"
#include "manager/view/resource/resource.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "swarm/v1/volume_restore.pb-c.h"

#define RESTORE_STAGE(x) SWARM__V1__VOLUME_RESTORE__STAGE__##x

#define VOLUME_RESTORE_VOLUMES_MAX 64
#define VOLUME_RESTORES_ACTIVE_MAX 64
#define VOLUME_RESTORES_KEPT       16 /* that have ended */

/** volume_restore_of() - the payload of @r, borrowed from @v. A malformed one counts as a failed restore. */
const Swarm__V1__VolumeRestore *volume_restore_of(const struct view *v,
                                                  const Swarm__V1__Resource *r);
/** volume_restore_next() - the oldest restore that has not ended, borrowed from @v; or NULL. */
const Swarm__V1__Resource *volume_restore_next(const struct view *v);

/** volume_restore_create() - check @request, and add it to @x under the name @id.
 * Return: 0; SW_E_INVALID; SW_E_CONFLICT; SW_E_PRECONDITION if the cluster has no backups. */
[[nodiscard]] int volume_restore_create(const struct view *v, const char *id,
                                        const Swarm__V1__VolumeRestore *request, struct txn *x,
                                        struct sw_err *err);

/**
 * volume_restore_lost_node() - add to @x a restore for each group of volumes that tasks use together on
 * @request->lost_node
 * @id:     random; their names are derived from it
 * @answer: an object that gets "IDs", also of the unfinished restores of an earlier request, and "NotRestored",
 *          a sentence for each copy with data that has no restore and is not outdated
 *
 * Return: 0, even if it adds nothing; SW_E_INVALID; SW_E_NOT_FOUND; SW_E_PRECONDITION if the node is not down;
 * SW_E_CONFLICT if an unfinished restore of it has another backup or target.
 */
[[nodiscard]] int volume_restore_lost_node(const struct view *v, const char *id,
                                           const Swarm__V1__VolumeRestore *request, struct txn *x,
                                           json_t *answer, struct sw_err *err);
/** volume_restore_lost_home() - the home with data that @record (may be NULL) has on @node, an ID or a hostname, if that is
 * down or was removed. Return: borrowed; NULL if there is none. */
const Swarm__V1__VolumeCopy *
volume_restore_lost_home(const struct view *v, const Swarm__V1__Volume *record, const char *node);
/** volume_restore_name_in() - the NAME in @reference, which is [NODE/]NAME. Borrowed from it. */
const char *volume_restore_name_in(const char *reference);

struct scheduler;

/* What the leader knows besides the view. It only decides among the nodes that can replace a lost one. */
struct restore_capacity {
    /** scheduler() - Return: borrowed for this turn of the loop; or NULL. */
    struct scheduler *(*scheduler)(void *arg);
    /** node_usage() - Return: the last report of the node with the key @node, borrowed; or NULL. */
    const Swarm__V1__NodeUsage *(*node_usage)(void *arg, uint64_t node);
    void *arg;
};

/** volume_restore_plan() - take @r from PLANNING to RESTORING, with the volumes of @manifest. @capacity may be NULL.
 * Return: 0; SW_E_NOT_FOUND, SW_E_CONFLICT or SW_E_PRECONDITION with advice; @r is then partly changed. */
[[nodiscard]] int volume_restore_plan(const struct view *v, const Swarm__V1__Manifest *manifest,
                                      const struct restore_capacity *capacity,
                                      Swarm__V1__VolumeRestore *r, struct sw_err *err);

/** volume_restore_new_primary() - the node on which @r continues, because all its volumes have failed over or
 * were moved there. Return: borrowed from @v; NULL if it stays on its node. */
const struct view_node *volume_restore_new_primary(const struct view *v,
                                                   const Swarm__V1__VolumeRestore *r);

/** volume_restore_committed() - take @r from RESTORING to ACTIVATING. @reply is the node's, and not trusted. */
void volume_restore_committed(Swarm__V1__VolumeRestore *r, const json_t *reply);
/** volume_restore_import_host_names() - in the same transaction, give the volumes the host names of their backup. */
void volume_restore_import_host_names(const struct view *v, Swarm__V1__VolumeRestore *r,
                                      struct txn *x);

/** volume_restore_activate() - add to @x the switch to one restored copy, or make @r COMPLETE if none is left.
 * Return: 0; SW_E_UNAVAILABLE until the node has reported the volumes; SW_E_CONFLICT if what was lost has returned;
 * the errors of volume_use(). */
[[nodiscard]] int volume_restore_activate(const struct view *v, Swarm__V1__VolumeRestore *r,
                                          int64_t now_ns, struct txn *x, struct sw_err *err);

/** volume_restore_may_retry() - true if a stage that has failed with @code may succeed when it is repeated. */
bool volume_restore_may_retry(int code);

/** volume_restore_fail() - add to @x that the restore @stored has failed. */
void volume_restore_fail(const struct view *v, const Swarm__V1__Resource *stored, const char *why,
                         struct txn *x);

#endif
