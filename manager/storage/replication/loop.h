/* SPDX-License-Identifier: Apache-2.0
 * loop.h - what the files of the control loop share. Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_REPLICATION_LOOP_H
#define SWARM_MANAGER_STORAGE_REPLICATION_LOOP_H

#include "common/base/buf.h"
#include "common/base/time.h"
#include "manager/storage/replication/replicator.h"
#include "manager/volume/unreported.h"

struct key_set { /* {0} is empty */
    uint64_t *v;
    size_t n;
};

/* The leader's memory of one name. A new leader starts without it, which only restarts timeouts. */
struct tracked_volume {
    struct sw_list queue_link; /* in replicator.dirty or replicator.waiting, or in neither */
    struct key_set tasks;      /* that mount it; see users_refresh() */
    struct key_set services;
    bool tasks_changed;      /* the standby may need other images */
    int64_t stalled_ns;      /* since when the nodes have made no progress; 0: they do */
    int64_t standby_lost_ns; /* since when the standby is down or failing; 0: it is not */
    int64_t pending_ns;      /* since when it is PENDING; 0: it is not */
    int64_t crowded_ns;      /* since when its tasks do not fit on the primary; 0: they do */
    int64_t asking_ns;       /* since when the primary asks to continue alone; 0: it does not */
    int64_t pair_after_ns;
    int64_t paired_ns;      /* when CREATING or SYNCING last began */
    unsigned pair_attempts; /* in quick succession */
    bool resync_connected;  /* the nodes have connected in the last pairing, and not finished */
    int64_t move_after_ns;  /* the end of the delay after a failed move */
    int64_t describe_after_ns;
    int64_t conversion_failing_ns; /* since when its conversion fails; 0: it does not */
    uint64_t detached_pairing;     /* the last pairing in which the primary reported DETACHED */
    int64_t sampled_ns;     /* since when a comparison with marked blocks has ended; 0: none has */
    uint64_t marked_blocks; /* that it has last reported */
    int64_t unmounted_ns;   /* since when the primary fails to mount it; 0: it does not */
    int64_t evicted_ns; /* when the primary was taken to be down although it is up; 0: it was not */
    unsigned start_failures; /* tasks in a row that the primary could not start */
    uint64_t failed_task;    /* the last of them */
    uint64_t
        blocked_incident_ns; /* incident_ns of the last incident in which they could not move */
    uint64_t failed_node;    /* the last choice for a copy */
    char name[];
};

struct replicator {
    const struct view *view;
    const struct txn_random *random;
    struct scheduler *scheduler; /* NULL unless it is started */
    void (*orders_changed)(void *arg, uint64_t node);
    void *arg;
    replicator_converter *convert; /* or NULL */
    struct sw_map volumes;         /* name of the resource -> struct tracked_volume */
    struct sw_map reports;         /* node key -> ReplicaReports */
    struct sw_map comparing; /* node key -> the last second in which it took part in a comparison */
    int64_t sweep_ns;        /* when all volumes are next examined */
    struct sw_list dirty;
    struct sw_list waiting; /* examined again at @tick_ns */
    int64_t tick_ns;
    int64_t now_ns;
    bool
        placed; /* this step has created a record, or chosen a node or a size, which the view does not show yet */
    struct volume_unreported unreported;
    bool is_probing; /* see replicator_probe() */
};

/* Volumes that must have the same primary, because tasks mount them together or must run on one node. A job
 * adapts to the services that use its volumes: a volume of the job alone has theirs in its group, but not the reverse. */
struct volume_group {
    struct sw_strs names;    /* sorted */
    struct key_set services; /* whose placement counts: jobs only if there are no others */
    struct key_set jobs;
    bool has_pending_task; /* of one of @services */
    bool has_placed_task;
    bool has_running_job;
};

/* The examination of one volume in one step. */
struct review {
    struct replicator *r;
    struct tracked_volume *volume;
    Swarm__V1__ReplicatedVolume *record; /* a copy, which is stored if it differs afterwards */
    struct volume_group group;
    struct sw_buf why; /* why no node was chosen, or what is awaited */
    bool unsettled;    /* examine it again even if nothing changes */
};

/* ---- replicator.c ---- */

/** replicator_track() - the entry for @name, which is created if needed, and queued for the next step. */
struct tracked_volume *replicator_track(struct replicator *r, const char *name);

/* ---- users.c ---- */

/** users_first_volume() - the replicated volume of @m in the first slot of @s, for sw_free(); or NULL. */
char *users_first_volume(const struct view_service *s, const Swarm__V1__Mount *m);
/** users_add_task(), users_add_service() - enter a user under each replicated volume that it mounts. */
void users_add_task(struct replicator *r, const struct view_task *t);
void users_add_service(struct replicator *r, const struct view_service *s);
/** users_refresh() - drop the tasks that have ended, and the services that no longer mount @volume. */
void users_refresh(struct replicator *r, struct tracked_volume *volume);
/** users_has_service() - true if a service that is not a job uses the volume @name. */
bool users_has_service(struct replicator *r, const char *name);
/** users_group() - fill the zeroed @out with the group of @name. Release with volume_group_fini(). */
void users_group(struct replicator *r, const char *name, struct volume_group *out);
void volume_group_fini(struct volume_group *g);

/* ---- choose.c ---- */

/** choose_is_ready() - true if @node exists and has a session. */
bool choose_is_ready(const struct view *v, uint64_t node);
/** choose_allows() - true if the constraints of all services in the group allow @node. */
bool choose_allows(const struct review *w, uint64_t node);
/** choose_needed_bytes() - what @node has yet to allocate for the whole group, and for its other volumes. */
uint64_t choose_needed_bytes(const struct review *w, uint64_t node);
/** choose_check() - Return: 0 if @node can take a copy and run its tasks; SW_E_PRECONDITION, with a text
 * that starts with the hostname. */
[[nodiscard]] int choose_check(const struct review *w, uint64_t node, struct sw_err *err);
/** choose_check_disk() - the part of that which is the same for the whole group. @node must exist. */
[[nodiscard]] int choose_check_disk(const struct review *w, uint64_t node, struct sw_err *err);
/** choose_check_room() - Return: 0 if the scheduler would place the group's tasks on @node; SW_E_PRECONDITION. */
[[nodiscard]] int choose_check_room(const struct review *w, uint64_t node, struct sw_err *err);
/** choose_local_data() - a local volume or folder with data that a task of the group must not leave without
 * need, and whose node the constraints allow. One on the primary is preferred.
 * Return: its node, with @name borrowed from the view; 0 if there is none. */
uint64_t choose_local_data(const struct review *w, const char **name);
/** choose_pinning_data() - a local volume or folder on the primary for which a task of the group would wait
 * without limit after a failover. Return: its name, borrowed from the view; NULL if there is none. */
const char *choose_pinning_data(const struct review *w);
/** choose_none_is_supported() - true if the constraints allow some nodes, and each of them has reported that
 * it cannot hold any copy. */
bool choose_none_is_supported(const struct review *w);
/** choose_node() - the best node for a further copy, beside the one on @other (0: none).
 * Return: its key; 0 if there is none, with the reasons in @w->why. */
uint64_t choose_node(struct review *w, uint64_t other);

/* ---- plan.c ---- */

/** plan_fill() - set the inputs that depend on time and policy, and start or end a move in the record. */
void plan_fill(struct review *w, struct replica_input *in);
/** plan_note_transition() - the record has just left the configuration @before. */
void plan_note_transition(struct review *w, const Swarm__V1__ReplicaConfig *before);
/** plan_duration() - for how long @condition has held without interruption; -1 if it does not hold. The
 * volume is examined again while it does. */
int64_t plan_duration(struct review *w, int64_t *since_ns, bool condition);
/** plan_silent_node() - a node that is ready and has not reported, or NULL. */
const struct view_node *plan_silent_node(const struct replicator *r);
/** plan_separate_member() - a volume of the group that has two current copies, but not on this one's nodes.
 * Return: its name, borrowed from @w; NULL if there is none. */
const char *plan_separate_member(const struct review *w);
/** plan_all_reported() - true if no machine may have a copy that the leader has not heard of since a
 * restore. Otherwise the reason is added to @w->why. */
bool plan_all_reported(struct review *w);

/* ---- review.c ---- */

/** review_reports() - an input that has only the latest reports of the record's two nodes. */
struct replica_input review_reports(const struct review *w);

/** review_volume() - add what is due for @volume to @x. Return: true if it needs another look soon. */
bool review_volume(struct replicator *r, struct tracked_volume *volume, struct txn *x);
void review_fini(struct review *w);
/** review_new_record() - a PENDING record, for pb_free(). @size_bytes: 0 for a volume that grows. */
Swarm__V1__ReplicatedVolume *review_new_record(const struct view *v, uint64_t size_bytes,
                                               Swarm__V1__Label *const *labels, size_t n_labels);
/** review_retire() - add a REMOVING record to @x, which makes the nodes delete the copies of @record,
 * except for diverged ones. */
void review_retire(const struct replicator *r, const Swarm__V1__ReplicatedVolume *record,
                   struct txn *x);
/** review_find_orphan() - the newest copy with the name or id @name that belongs to no record, or NULL.
 * @include_replaced: also consider those of replicated_volume_mark_replaced(). */
const Swarm__V1__ReplicaReport *review_find_orphan(const struct replicator *r, const char *name,
                                                   bool include_replaced);

/* ---- reserve.c ---- */

/** reserve_is_kept() - false if @node is known to have too little disk space left once it has the copy. */
bool reserve_is_kept(const struct review *w, uint64_t node);
/** reserve_spare_bytes() - what @node has left then, beyond its reserve; 0 if it has not reported. */
uint64_t reserve_spare_bytes(const struct review *w, uint64_t node);

/* ---- growth.c ---- */

/** growth_least_bytes() - the disk space that a node must have for a copy of @record. */
uint64_t growth_least_bytes(const Swarm__V1__ReplicatedVolume *record);
/** growth_has_room() - true if @node can give a new volume the default size, and as much to others. */
bool growth_has_room(const struct review *w, uint64_t node);
/** growth_set_first_size() - size a PENDING volume for the nodes that were chosen. @standby may be 0. */
void growth_set_first_size(struct review *w, uint64_t primary, uint64_t standby);
/** growth_plan() - raise the size if that is due. Call it after plan_fill(), whose inputs it overrides. */
void growth_plan(struct review *w, struct replica_input *in);
/** growth_describe() - set the record's growth_error. Call it after nearly_full_ns is set. */
void growth_describe(struct review *w);

/* ---- conversion.c ---- */

/** conversion_cancel_if_failing() - Return: true if the cancellation was added to @x, with all changes of the
 * record @stored. */
bool conversion_cancel_if_failing(struct review *w, const Swarm__V1__Resource *stored,
                                  struct txn *x);
/** conversion_failure_is_recent() - true if the record holds the reason for a cancellation that is still shown. */
bool conversion_failure_is_recent(const struct review *w);

/* ---- failback.c ---- */

/** failback_update() - prune the record's failed_primaries, and start a move to one of them if a task waits for
 * a local volume there. Call it after plan_fill(), which follows only moves that are stored. */
void failback_update(struct review *w);

/* ---- eviction.c ---- */

/** eviction_note_task() - count the start of the task that @c has changed, or its failure. */
void eviction_note_task(struct replicator *r, const struct view_change *c);
/** eviction_has_left() - true if @node could not serve a volume of the group, and must not get it back. */
bool eviction_has_left(const struct review *w, uint64_t node);
/** eviction_plan() - set @in->primary_down if the primary cannot serve the volume, and the standby can. */
void eviction_plan(struct review *w, struct replica_input *in);
/** eviction_plan_move() - start a move to the standby if the primary cannot start the tasks. */
void eviction_plan_move(struct review *w, const struct replica_input *in);
/** eviction_note_transition() - as plan_note_transition(). */
void eviction_note_transition(struct review *w, const Swarm__V1__ReplicaConfig *before);

/* ---- upkeep.c ---- */

/** upkeep_plan() - set the inputs that start a comparison and a repair, and record a difference. */
void upkeep_plan(struct review *w, struct replica_input *in);
/** upkeep_note_transition() - as plan_note_transition(). */
void upkeep_note_transition(struct review *w, const Swarm__V1__ReplicaConfig *before);
/** upkeep_verify(), upkeep_discard(), upkeep_repair() - store the request of "volume verify", "volume verify
 * --discard" or "volume repair" in the record. Return: 0; SW_E_PRECONDITION. */
[[nodiscard]] int upkeep_verify(struct review *w, struct sw_err *err);
[[nodiscard]] int upkeep_discard(struct review *w, struct sw_err *err);
[[nodiscard]] int upkeep_repair(struct review *w, struct sw_err *err);

/* ---- advice.c ---- */

/** advice_update() - set the record's next_step. Call it after the other descriptions are set. */
void advice_update(struct review *w);

/* ---- divergence.c ---- */

/** divergence_is_original() - true if @node has the copy that was writing alone when a clone of its machine took the
 * role over. It has writes that the clone lacks, so it counts as diverged until the next promotion. */
bool divergence_is_original(const struct review *w, uint64_t node);
/** divergence_is_on() - true if @node has such a copy, or one that has diverged by rule 12 of the protocol. */
bool divergence_is_on(const struct review *w, uint64_t node);
/** divergence_find() - the node with a diverged copy, preferably one that has the latest writes since its
 * promotion; 0 if there is none. */
uint64_t divergence_find(const struct review *w);
/** divergence_check_current() - @node must exist. Return: SW_E_CONFLICT if its copy has diverged and may be
 * stale or partly synchronized; otherwise 0. */
[[nodiscard]] int divergence_check_current(const struct review *w, uint64_t node,
                                           struct sw_err *err);
/** divergence_keep_copies() - for a REMOVING record: stop waiting for the nodes with a diverged copy, and mark
 * those copies as replaced in @x. They are then orphans that no new volume adopts. */
void divergence_keep_copies(struct review *w, struct txn *x);

/* ---- describe.c ---- */

/** describe_hostnames() - update the hostnames in @record, which was @before. */
void describe_hostnames(const struct view *v, Swarm__V1__ReplicatedVolume *record,
                        const Swarm__V1__ReplicatedVolume *before);
/** describe_volume() - update the fields of the record that tasks and problems show. */
void describe_volume(struct review *w);

#endif
