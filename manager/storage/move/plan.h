/* SPDX-License-Identifier: Apache-2.0
 * plan.h - which volumes must move together, who uses them, and whether a node can take them.
 * Private to this folder.
 *
 * A task needs all of its homes on one node. A *group* therefore includes the other homes of each user of a
 * volume, then those of their users, and so on. A plan borrows from its move_source. The
 * first plan for a source reads the node's tasks and all Volume objects; others read only their own users. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_PLAN_H
#define SWARM_MANAGER_STORAGE_MOVE_PLAN_H

#include "manager/storage/move/volume_move.h"
#include "manager/view/txn.h"
#include "manager/volume/record.h"

struct move_user {                      /* a task on the source, or a slot that last ran there */
    const struct view_service *service; /* NULL if it was removed */
    const struct view_task *task;       /* NULL for a slot */
    uint64_t slot;                /* that of @task, or the first one that is bound to the source */
    struct local_volumes volumes; /* with the folders that it follows */
    char *key;                    /* without @task: of its service and slot */
    unsigned plan;                /* the number of the last plan that includes it */
};

/* The users of a node's volumes, until the view changes. Set the first four members and zero the rest. */
struct move_source {
    const struct view *view;
    const struct view_node *node;
    const Swarm__V1__NodeSpec *next; /* NULL: the node's present specification */
    uint64_t move; /* a move that has begun, whose stopped tasks still count as running; or 0 */
    /* One unit is one volume in a plan or in the check of a target, and takes a few microseconds. */
    size_t work;
    unsigned n_plans;
    uint64_t unreported; /* a node that has not reported since a restore; or 0 */
    struct move_user **users;
    size_t n_users;
    struct sw_map by_volume; /* name -> its users (plan.c) */
    struct sw_map by_slot;   /* move_user.key -> struct move_user */
};

void move_source_fini(struct move_source *from);

struct move_plan { /* initialize with {0} */
    const struct view *view;
    const struct view_node *source;
    struct move_source *from;
    char **group; /* the names of all its volumes and folders, borrowed */
    size_t n_group;
    bool has_other_copies; /* otherwise the check of a target need not read the records */
    /* Those that were asked for, then those with data. A new move adds unwritten ones while it has room, which
     * keeps what a task writes while it stops. The scheduler gives the others a new home. */
    char *volumes[VOLUME_MOVE_VOLUMES_MAX];
    size_t n_volumes;
    const struct move_user **users;
    size_t n_users;
};

/** plan_make() - plan to move the @n volumes @names (borrowed). Release @p with plan_fini(), even on failure.
 * Return: 0; SW_E_PRECONDITION if there are too many volumes with data. */
[[nodiscard]] int plan_make(struct move_plan *p, struct move_source *from, char *const *names,
                            size_t n, struct sw_err *err);
void plan_fini(struct move_plan *p);

/** plan_copy_has_files() - true if the home @copy has data, and its node has or had a directory for it. */
bool plan_copy_has_files(const Swarm__V1__VolumeCopy *copy);

/** plan_check_source() - check that the source allows a new move, including plan_check_group().
 * Return: 0; SW_E_PRECONDITION; SW_E_CONFLICT if another move is in the way. */
[[nodiscard]] int plan_check_source(const struct move_plan *p, struct sw_err *err);
/** plan_check_group() - check that the group has no written folder on the source, and that the source is known to
 * have its current data. @target: the key of a node whose copies do not count, or 0.
 * Return: 0; SW_E_PRECONDITION. */
[[nodiscard]] int plan_check_group(const struct move_plan *p, uint64_t target, struct sw_err *err);
/** plan_check_target() - check that a new move may go to @target, including plan_check_users().
 * Return: as for both. */
[[nodiscard]] int plan_check_target(const struct move_plan *p, struct scheduler *scheduler,
                                    const struct view_node *target, struct sw_err *err);
/** plan_check_users() - check that all users can follow the volumes to @target. @scheduler must be
 * loaded (inspect_load()); if it is NULL, only their constraints are checked.
 * Return: 0; SW_E_PRECONDITION. */
[[nodiscard]] int plan_check_users(const struct move_plan *p, struct scheduler *scheduler,
                                   const struct view_node *target, struct sw_err *err);

/** plan_stop_grace_ns() - the longest stop grace period that a user has set, up to a day. */
int64_t plan_stop_grace_ns(const struct move_plan *p);

/** plan_node_is_busy() - true if the drain of @node has to wait for other moves. */
bool plan_node_is_busy(const struct view *v, const struct view_node *node);

#endif
