/* SPDX-License-Identifier: Apache-2.0
 * plan.c - the policy: timeouts, where a volume is created, when its standby is replaced, and when the
 * roles are swapped. Nothing here affects which copy counts. */
#include <string.h>

#include "manager/storage/replication/loop.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "proto/replica_config.h"

#define REPORTS_NS      (10 * SW_NS_PER_S) /* for all nodes to say whether they can hold a copy */
#define GROUP_NS        (2 * SW_NS_PER_S)  /* for the other records of a new group */
#define FROZEN_NS       (15 * SW_NS_PER_S) /* for a primary to notice a broken connection */
#define POSITION_NS     (3 * SW_NS_PER_S)  /* for the standby to report to a new leader */
#define STALLED_NS      (60 * SW_NS_PER_S)
#define REPLACE_NS      (600 * SW_NS_PER_S) /* a reboot is shorter, and needs no full copy */
#define MOVE_DELAY_NS   (600 * SW_NS_PER_S) /* each attempt may stop the tasks */
#define OBSTACLE_NS     (20 * SW_NS_PER_S)  /* this attempt has not stopped them */
#define CROWDED_NS      (10 * SW_NS_PER_S)  /* for room on the primary */
#define LOST_MANAGER_NS (600 * SW_NS_PER_S)
#define STABLE_NS       (300 * SW_NS_PER_S) /* a pairing that lasts this long resets the count */
#define PAIR_DELAY_MAX  6                   /* 2 to this power, in seconds */
#define CREATE_ATTEMPTS 2                   /* then the volume is created without a standby */
#define PAIR_ATTEMPTS   6                   /* then the standby or its files are replaced */

int64_t plan_duration(struct review *w, int64_t *since_ns, bool condition)
{
    if (!condition) {
        *since_ns = 0;
        return -1;
    }
    if (*since_ns == 0)
        *since_ns = w->r->now_ns;
    w->unsettled = true;
    return w->r->now_ns - *since_ns;
}

static bool is_failing(const Swarm__V1__ReplicaReport *copy)
{
    return copy != NULL && copy->error[0] != '\0';
}

/* Return: the record of volume number @i in the group, if it has nodes; otherwise NULL. */
static const Swarm__V1__ReplicatedVolume *placed_member(const struct review *w, size_t i)
{
    const Swarm__V1__ReplicatedVolume *record =
        replicated_volume_find(w->r->view, w->group.names.v[i]);

    return record != NULL && record->config->primary != 0 ? record : NULL;
}

/* Return: the target of the group's move, or 0. */
static uint64_t group_move_to(const struct review *w)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);

        if (m != NULL && m->move_to != 0)
            return m->move_to;
    }
    return 0;
}

/* The node where the group is to come together: the target of a move, or else the primary of a volume
 * that a service uses, that can't swap its roles, whose node can serve the group, or that comes first.
 * Return: 0 if none is placed. */
static uint64_t group_primary(const struct review *w)
{
    uint64_t best = group_move_to(w);
    int best_rank = -1;

    if (best != 0)
        return best;
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);
        int rank;

        if (m == NULL)
            continue;
        rank = 16 * users_has_service(w->r, w->group.names.v[i]) +
               8 * choose_is_ready(w->r->view, m->config->primary) +
               4 * !replicated_volume_is_paired(m) + 2 * (m->move_error[0] != '\0') +
               !eviction_has_left(w, m->config->primary);
        if (rank > best_rank) {
            best = m->config->primary;
            best_rank = rank;
        }
    }
    return best;
}

/* ---- creation -------------------------------------------------------------------------------- */

const struct view_node *plan_silent_node(const struct replicator *r)
{
    view_each_node(n, r->view)
    {
        if (node_is_ready(n->n) && replicator_reports(r, n->o->key) == NULL)
            return n;
    }
    return NULL;
}

bool plan_all_reported(struct review *w)
{
    struct replicator *r = w->r;
    int64_t restored_ns = (int64_t)view_cluster(r->view)->restored_ns;
    const struct view_node *n;
    const char *hostname = NULL;

    if (restored_ns == 0)
        return true;
    volume_unreported_update(&r->unreported, r->view);
    n = r->unreported.node != 0 ? view_node(r->view, r->unreported.node) : plan_silent_node(r);
    if (n != NULL)
        hostname = view_node_name(n);
    else if (r->now_ns < restored_ns + LOST_MANAGER_NS)
        hostname = volume_unreported_manager(&r->unreported, r->view);
    if (hostname != NULL)
        sw_buf_printf(&w->why,
                      "%s may have a copy, and has not reported since the swarm was restored",
                      hostname);
    return hostname == NULL;
}

/* Return: the node with the files of a volume of the group that is being converted, or 0. */
static uint64_t converting_node(const struct review *w)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const char *name = w->group.names.v[i];
        const Swarm__V1__ReplicatedVolume *m = replicated_volume_find(w->r->view, name);
        const struct view_node *holder =
            m != NULL && m->from_local ? replicated_volume_namesake(w->r->view, name, 0) : NULL;

        if (holder != NULL)
            return holder->o->key;
    }
    return 0;
}

/* The disk space of a volume counts only once it has a record. */
static bool group_lacks_record(const struct review *w)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        if (replicated_volume_find(w->r->view, w->group.names.v[i]) == NULL)
            return true;
    }
    return false;
}

static uint64_t first_primary(struct review *w)
{
    const char *name = w->volume->name;
    const struct view_node *holder = replicated_volume_namesake(w->r->view, name, 0);
    uint64_t node = group_primary(w);
    const char *local = NULL;
    struct sw_err err;

    if (!w->record->from_local && holder != NULL) {
        sw_buf_printf(&w->why, "%s has a volume of that name that is not replicated",
                      view_node_name(holder));
        return 0;
    }
    if (w->record->from_local) {
        if (holder == NULL ||
            replicated_volume_namesake(w->r->view, name, holder->o->key) != NULL) {
            sw_buf_printf(&w->why, "it is to get the files of the local volume %s, which %s", name,
                          holder == NULL ? "no node has" : "several nodes have");
            return 0;
        }
        node = holder->o->key;
    }
    if (node == 0)
        node = converting_node(w);
    if (node == 0)
        node = choose_local_data(w, &local);
    if (node == 0)
        return choose_node(w, 0);
    if (choose_check(w, node, &err) < 0) {
        if (local != NULL)
            sw_buf_printf(&w->why, "it must be on the node of the local volume %s: ", local);
        sw_buf_puts(&w->why, err.msg);
        return 0;
    }
    return node;
}

static void plan_creation(struct review *w, struct replica_input *in)
{
    struct sw_err err;

    if (replicated_volume_check_network(w->r->view, &err) < 0) {
        sw_buf_puts(&w->why, err.msg);
        return;
    }
    if ((plan_duration(w, &w->volume->pending_ns, true) < REPORTS_NS &&
         plan_silent_node(w->r) != NULL) ||
        (w->r->now_ns < w->volume->pending_ns + GROUP_NS && group_lacks_record(w)) ||
        !in->may_pair || holds_is_held(w->r->view, HOLD_TASKS) ||
        (!w->record->from_local && !plan_all_reported(w)))
        return;
    in->wanted_primary = first_primary(w);
    if (in->wanted_primary != 0 && w->volume->pair_attempts < CREATE_ATTEMPTS)
        in->wanted_standby = choose_node(w, in->wanted_primary);
    if (in->wanted_primary != 0)
        growth_set_first_size(w, in->wanted_primary, in->wanted_standby);
}

/* ---- moves ----------------------------------------------------------------------------------- */

/* Nothing is reserved on a standby, so after a failover the tasks may not fit.
 * Return: a node where they do, if none of them runs; otherwise 0. */
static uint64_t node_with_room(struct review *w)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    struct sw_err err;
    bool crowded = w->group.has_pending_task && !w->group.has_placed_task &&
                   w->record->unavailable[0] == '\0' && choose_check_room(w, c->primary, &err) < 0;
    uint64_t node = c->standby;

    if (plan_duration(w, &w->volume->crowded_ns, crowded) < CROWDED_NS ||
        w->r->now_ns < w->volume->move_after_ns)
        return 0;
    if (choose_check_room(w, node, &err) < 0)
        node = choose_node(w, c->primary);
    return node != w->record->evicted && choose_check(w, node, &err) == 0 &&
                   choose_check_room(w, node, &err) == 0
               ? node
               : 0;
}

/* A move goes on when the reboot is canceled, so none is started that would have to wait for long. */
static bool may_move_for_reboot(struct review *w)
{
    w->unsettled = true;
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);

        if (m != NULL && (!replicated_volume_is_paired(m) || replica_in_effect(m->config).doubted))
            return false;
    }
    return !w->group.has_running_job;
}

/* Return: the node that the primary should hand the volume to without a user's request, or 0. */
static uint64_t automatic_target(struct review *w)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    const struct view_node *primary = view_node(w->r->view, c->primary);
    uint64_t node = group_primary(w);
    struct sw_err err;

    /* Another volume is on its way here. plan_move() would cancel a move away at once. */
    if (group_move_to(w) == c->primary)
        return 0;
    if (node == c->primary) {
        const bool must_leave = node_is_drained(view_node_msg(primary)) || !choose_allows(w, node);

        if (!must_leave && (primary == NULL || !node_reboot_is_planned(primary->n)))
            return node_with_room(w);
        if (!must_leave && !may_move_for_reboot(w))
            return 0;
        if (choose_check(w, c->standby, &err) == 0)
            node = c->standby;
        else /* a reboot is shorter than a whole copy */
            node = must_leave ? choose_node(w, c->primary) : 0;
        if (node == 0)
            pb_set_string(&w->record->move_error, c->standby != 0 ? err.msg : sw_buf_str(&w->why));
    }
    w->unsettled = true;
    return w->r->now_ns >= w->volume->move_after_ns && choose_check(w, node, &err) == 0 ? node : 0;
}

/* True if another volume of the group has failed over from this one's primary to @node. */
static bool follows_failover(const struct review *w, uint64_t node)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);

        if (m != NULL && m->config->primary == node &&
            replicated_volume_has_failed_on(m, w->record->config->primary))
            return true;
    }
    return false;
}

/* Only a failover takes a task away from its local volumes.
 * Return: what to use instead of @target, the result of automatic_target(). */
static uint64_t target_with_local_data(struct review *w, uint64_t target)
{
    SW_CLEANUP(sw_free_ptr) char *why = NULL;
    SW_CLEANUP(sw_free_ptr) char *remedy = NULL;
    const char *name = NULL;
    uint64_t node = target != 0 && !follows_failover(w, target) ? choose_local_data(w, &name) : 0;
    struct sw_err err;

    if (node != w->record->config->primary)
        return node != 0 && choose_check(w, node, &err) == 0 ? node : target;
    remedy = folder_is_name(name)
                 ? sw_asprintf("copy it and run \"swarm volume use NODE/%s\"", name)
                 : sw_strdup("move it");
    why = sw_asprintf("the local %s %s would stay behind; %s, or to leave it, "
                      "also in later outages, set the service label swarm.lost-volume=new",
                      folder_noun(name), name, remedy);
    pb_set_string(&w->record->move_error, why);
    return 0;
}

/* Return: a volume of the group that would have to move too, but waits after a failed move; or NULL. */
static const struct tracked_volume *delayed_member(const struct review *w)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const struct tracked_volume *other = sw_strmap_get(&w->r->volumes, w->group.names.v[i]);
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);

        if (m != NULL && other != NULL && other->move_after_ns > w->r->now_ns &&
            m->config->primary != w->record->move_to)
            return other;
    }
    return NULL;
}

/* Return: 0; SW_E_PRECONDITION if one of the nodes has found that the swap of the roles would fail. */
static int check_obstacles(const struct review *w, const struct replica_input *in,
                           struct sw_err *err)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;

    if (in->primary != NULL && in->primary->move_obstacle[0] != '\0')
        return sw_err_set(err, SW_E_PRECONDITION, "%s: %s", record->primary_hostname,
                          in->primary->move_obstacle);
    if (in->standby != NULL && in->standby->move_obstacle[0] != '\0' &&
        record->config->standby == record->move_to)
        return sw_err_set(err, SW_E_PRECONDITION, "%s: %s", record->standby_hostname,
                          in->standby->move_obstacle);
    return 0;
}

/* The group shares one delay. With delays of their own, its volumes would keep blocking each other. */
static int64_t next_move_ns(const struct review *w, const struct replica_input *in)
{
    const struct tracked_volume *delayed = delayed_member(w);
    struct sw_err err;

    if (choose_check(w, w->record->move_to, &err) < 0)
        return w->r->now_ns + SW_NS_PER_S;
    if (check_obstacles(w, in, &err) < 0 && w->record->config->state != REPLICA_STATE(SWITCHING))
        return w->r->now_ns + OBSTACLE_NS;
    return delayed != NULL ? delayed->move_after_ns : w->r->now_ns + MOVE_DELAY_NS;
}

static int check_move(struct review *w, const struct replica_input *in, struct sw_err *err)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;
    const struct tracked_volume *delayed = delayed_member(w);

    if (check_obstacles(w, in, err) < 0)
        return err->code;
    if (record->damaged)
        return sw_err_set(err, SW_E_PRECONDITION, "its file system is damaged");
    if (record->config->state == REPLICA_STATE(SWITCHING) && in->timed_out)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%s could not unmount it; a process there is using it",
                          record->primary_hostname);
    if (record->config->standby == record->move_to && in->recreate_standby)
        return sw_err_set(err, SW_E_PRECONDITION, "%s could not be synchronized",
                          record->standby_hostname);
    if (record->config->standby == record->move_to && is_failing(in->standby) &&
        w->volume->standby_lost_ns != 0 && w->r->now_ns > w->volume->standby_lost_ns + STALLED_NS)
        return sw_err_set(err, SW_E_PRECONDITION, "%s: %s", record->standby_hostname,
                          in->standby->error);
    if (delayed != NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "volume %s can't be moved", delayed->name);
    /* After an election, the nodes need a moment to return. */
    if (replicator_reports(w->r, record->move_to) == NULL &&
        !volume_node_is_down(view_node(w->r->view, record->move_to)))
        return 0;
    return choose_check(w, record->move_to, err);
}

static bool has_checked_move(const struct review *w, const Swarm__V1__ReplicatedVolume *m,
                             uint64_t node)
{
    const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, node, m->id);

    return copy != NULL && copy->move_checked && copy->move_obstacle[0] == '\0';
}

static bool can_switch(const struct review *w, const Swarm__V1__ReplicatedVolume *m,
                       uint64_t target)
{
    return m->config->standby == target && replicated_volume_is_paired(m) &&
           !replica_in_effect(m->config).doubted &&
           (m->config->state == REPLICA_STATE(SWITCHING) ||
            (has_checked_move(w, m, m->config->primary) && has_checked_move(w, m, target)));
}

/* The tasks stop only when all of their volumes can follow at once, and never during a job's run. */
static bool group_can_switch(const struct review *w, uint64_t target)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);

        if (m != NULL && m->config->primary != target && !can_switch(w, m, target))
            return false;
    }
    return !w->group.has_running_job;
}

static void plan_move(struct review *w, struct replica_input *in)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    struct sw_err err;

    if (record->move_to != 0)
        record->move_to = group_primary(w);
    else if (!in->primary_down && record->to_local == 0)
        record->move_to = target_with_local_data(w, automatic_target(w));
    if (record->move_to == record->config->primary)
        record->move_to = 0;
    if (record->move_to == 0)
        return;
    w->unsettled = true;
    if (check_move(w, in, &err) < 0) {
        pb_set_string(&record->move_error, err.msg);
        w->volume->move_after_ns = next_move_ns(w, in);
        record->move_to = 0;
        return;
    }
    pb_set_string(&record->move_error, "");
    in->wanted_standby = record->move_to;
    in->wants_switch = group_can_switch(w, record->move_to);
}

/* ---- the standby ----------------------------------------------------------------------------- */

static bool has_failed_in_group(const struct review *w, uint64_t node)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const struct tracked_volume *other = sw_strmap_get(&w->r->volumes, w->group.names.v[i]);

        if (other != NULL && other->failed_node == node)
            return true;
    }
    return false;
}

const char *plan_separate_member(const struct review *w)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);

        if (m != NULL && strcmp(w->group.names.v[i], w->volume->name) != 0 &&
            replicated_volume_is_paired(m) &&
            (!replicated_volume_is_member(m, w->record->config->primary) ||
             !replicated_volume_is_member(m, w->record->config->standby)))
            return w->group.names.v[i];
    }
    return NULL;
}

/* All volumes of a group must fail over to the same node. Of their present standbys that can hold them all,
 * each chooses the one that lacks the least. A job's own volumes follow those of services.
 * Return: 0 if this volume has no other to follow. */
static uint64_t group_standby(struct review *w)
{
    uint64_t best = 0;
    uint64_t best_rank = 0;
    struct sw_err err;

    if (plan_separate_member(w) == NULL)
        return 0;
    w->unsettled = true; /* a change of the other nodes does not queue this volume */
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m = placed_member(w, i);
        const uint64_t node = m != NULL ? m->config->standby : 0;
        uint64_t rank;

        if (m == NULL || !replicated_volume_is_paired(m) || m->config->disconnect ||
            m->config->primary != w->record->config->primary || has_failed_in_group(w, node) ||
            choose_check(w, node, &err) < 0 || choose_check_disk(w, node, &err) < 0)
            continue;
        rank = (uint64_t)users_has_service(w->r, w->group.names.v[i]) << 63 |
               (INT64_MAX - choose_needed_bytes(w, node));
        if (rank > best_rank) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

static uint64_t wanted_standby(struct review *w, const struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    bool exists = view_node(w->r->view, c->standby) != NULL;
    bool single = c->state == REPLICA_STATE(SINGLE);
    bool lost = plan_duration(w, &w->volume->standby_lost_ns,
                              in->standby_down || (single && c->standby != 0 &&
                                                   replica_status(c, in->standby) !=
                                                       REPLICA_STATUS(READY))) >= REPLACE_NS ||
                (single && in->recreate_standby);
    uint64_t node;

    if (lost && !in->standby_down)
        w->volume->failed_node = c->standby;
    node = group_standby(w);
    if (node == 0 && (!exists || lost || !choose_allows(w, c->standby)))
        node = choose_node(w, c->primary);
    return node != 0 || !exists ? node : c->standby;
}

/* ---- all inputs ------------------------------------------------------------------------------ */

static bool has_timed_out(struct review *w, const struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    bool unconnected = c->standby != 0 && (in->primary == NULL || !in->primary->connected);
    int64_t *since_ns = &w->volume->stalled_ns;

    if (c->state == REPLICA_STATE(CREATING))
        return plan_duration(w, since_ns,
                             unconnected || in->primary == NULL || is_failing(in->primary)) >=
               STALLED_NS;
    if (c->state == REPLICA_STATE(SYNCING) || c->state == REPLICA_STATE(RECOVERING))
        return plan_duration(w, since_ns, unconnected) >= STALLED_NS;
    if (replica_status(c, in->standby) == REPLICA_STATUS(CURRENT))
        return plan_duration(w, since_ns, true) >= FROZEN_NS;
    return plan_duration(w, since_ns,
                         c->state == REPLICA_STATE(SWITCHING) && !w->group.has_placed_task) >=
           STALLED_NS;
}

/* A disconnected node keeps its tasks and so its role, unless its volume is frozen or a task needs it. */
static bool primary_is_down(const struct review *w, const struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    const struct view_node *n = view_node(w->r->view, c->primary);

    /* With a failed disk, it can't accept the epoch of the disconnect and report again. */
    if (replica_status(c, in->primary) == REPLICA_STATUS(DETACHED))
        w->volume->detached_pairing = c->pairing;
    if (c->disconnect && w->volume->detached_pairing == c->pairing)
        return true;
    return volume_node_is_down(n) || (node_is_disconnected(n->n) &&
                                      (w->group.has_pending_task ||
                                       replica_status(c, in->standby) == REPLICA_STATUS(CURRENT)));
}

/* If another volume of the group has failed over, one that continued alone on the former primary would have to
 * be resynchronized before the tasks could start. The standby gets a moment to report that it is current. */
static bool must_fail_over_too(const struct review *w, const struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig c = replica_in_effect(w->record->config);

    return replicated_volume_is_paired(w->record) && !c.doubted && !in->standby_down &&
           (replica_status(&c, in->standby) == REPLICA_STATUS(CURRENT) ||
            (replica_status(&c, in->primary) == REPLICA_STATUS(CURRENT) && in->awaits_standby)) &&
           follows_failover(w, c.standby);
}

void plan_fill(struct review *w, struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;

    if (w->r->now_ns > w->volume->paired_ns + STABLE_NS)
        w->volume->pair_attempts = 0;
    in->may_pair = w->r->now_ns >= w->volume->pair_after_ns;
    if (c->state == REPLICA_STATE(PENDING)) {
        plan_creation(w, in);
        return;
    }
    in->primary_down = primary_is_down(w, in);
    in->standby_down = c->standby != 0 && volume_node_is_down(view_node(w->r->view, c->standby));
    in->timed_out = has_timed_out(w, in);
    if (c->state == REPLICA_STATE(CREATING)) {
        if (in->timed_out)
            w->volume->failed_node =
                in->primary == NULL || is_failing(in->primary) ? c->primary : c->standby;
        return;
    }
    if (c->state == REPLICA_STATE(SYNCING) && in->primary != NULL && in->primary->connected &&
        in->primary->paired == c->pairing)
        w->volume->resync_connected = true;
    in->awaits_standby =
        plan_duration(w, &w->volume->asking_ns,
                      replica_status(c, in->primary) == REPLICA_STATUS(CURRENT)) < POSITION_NS;
    in->primary_down |= must_fail_over_too(w, in);
    eviction_plan(w, in);
    upkeep_plan(w, in);
    in->recreate_standby = w->volume->pair_attempts >= PAIR_ATTEMPTS;
    in->wanted_standby = wanted_standby(w, in);
    plan_move(w, in);
    eviction_plan_move(w, in);
}

void plan_note_transition(struct review *w, const Swarm__V1__ReplicaConfig *before)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;
    struct tracked_volume *volume = w->volume;

    eviction_note_transition(w, before);
    upkeep_note_transition(w, before);
    volume->stalled_ns = volume->pending_ns = volume->crowded_ns = volume->asking_ns = 0;
    if (c->standby != before->standby)
        volume->standby_lost_ns = 0;
    if (c->state == REPLICA_STATE(PROTECTED) ||
        (c->state == REPLICA_STATE(SINGLE) &&
         (c->standby != before->standby ||
          (c->recreate != 0 && volume->pair_attempts >= PAIR_ATTEMPTS))))
        volume->pair_attempts = 0;
    if (c->state == REPLICA_STATE(PROTECTED) &&
        replicated_volume_is_member(w->record, volume->failed_node))
        volume->failed_node = 0;
    if (c->pairing != before->pairing) {
        /* After a broken link, the same attempt continues from the bitmap. A standby whose disk has failed
         * cannot close its pairing (rule 14), so `recreate` is set for it. */
        const bool resumes =
            c->state == REPLICA_STATE(SYNCING) && volume->resync_connected && before->recreate == 0;

        volume->paired_ns = w->r->now_ns;
        if (!resumes)
            volume->pair_attempts++;
        volume->pair_after_ns =
            w->r->now_ns + (SW_NS_PER_S << SW_MIN(volume->pair_attempts, (unsigned)PAIR_DELAY_MAX));
    }
    if (c->pairing != before->pairing || c->state == REPLICA_STATE(PROTECTED))
        volume->resync_connected = false;
    if (w->record->move_to == c->primary)
        w->record->move_to = 0;
}
