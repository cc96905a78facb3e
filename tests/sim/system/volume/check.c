/* SPDX-License-Identifier: Apache-2.0
 * check.c - see check.h.
 *
 * The oracle keeps a list of *uses* of each volume: the assignments of tasks, and the decisions of the
 * operator. Each start of a task adds a write to its copies, and a decision adds one to the chosen copy
 * as a marker. A use is *confirmed* when the managers have committed that the task has run, or have
 * acknowledged the decision.
 *
 * The *predecessors* of a task are the last use for its slot that was confirmed when it was placed, and
 * the later ones, whose outcome the managers could not know. Its copy must have the last write of one of
 * them, unless its policy allows it to leave the host with that write. */
#include "tests/sim/system/volume/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/buf.h"
#include "manager/status/problems/problems.h"
#include "manager/view/status.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/record.h"
#include "tests/sim/system/volume/policy.h"

#define UNANSWERED_NS SIM_S(30) /* a request without a response may still take effect */
#define STATE(x)      SWARM__V1__TASK_STATE__TASK_##x

struct use {
    struct use *older;
    char volume[32];
    const struct data_service *service;
    uint64_t task; /* 0: a decision, which concerns all slots */
    uint64_t slot;
    const struct node *node;  /* of a task; after a restore, it may be assigned again */
    uint64_t node_key;        /* that the host had then */
    unsigned write;           /* its last one; 0: it has not started, or was refused */
    int64_t begin_ns, end_ns; /* it was committed in this interval */
    uint64_t decided_index;   /* the last entry that the leader knew when it placed the task */
    uint64_t confirmed_index; /* or 0 */
    uint64_t answered_index;  /* of a decision that succeeded, even if it binds no slot; or 0 */
    uint64_t ended_index;     /* or 0 */
    uint64_t last_move;       /* last_move_elsewhere() when it was assigned */
    host_set rejoining;       /* hosts_with_former_node() then */
    const struct copy *interrupted_on; /* if the task was stopped while it started */
    bool is_orphaned;
    bool was_listed_empty; /* its node has reported the copy without writers */
    bool is_for_reader;    /* owner_of() has made it from the use of a read-only service */
    bool is_repeated;      /* after a restore, the task was assigned to the same node again */
    bool is_excluded;      /* a decision for a host that the service's constraints exclude */
    struct permission may_leave;
};

struct predecessors {
    const struct use *v[256];
    size_t n;
};

static struct use *uses; /* newest first */
static bool is_marker[WRITES_MAX];
static unsigned n_writes;
static int64_t taskless_move_ns[DATA_SERVICES]; /* the last move of a volume while it had no task */

/* ---- recording ------------------------------------------------------------------------------- */

static size_t count_volumes(const struct data_service *d)
{
    return d->volumes[1] != NULL ? 2 : 1;
}

static bool mounts(const struct data_service *d, const char *volume)
{
    return strncmp(volume, d->volumes[0], strlen(d->volumes[0])) == 0 ||
           (d->volumes[1] != NULL && strcmp(volume, d->volumes[1]) == 0);
}

/* A use of volume number @i by @t, as if it were assigned now. */
static struct use use_by(const struct data_service *d, const struct view_task *t, size_t i)
{
    struct use u = { .older = uses,
                     .service = d,
                     .task = t->o->key,
                     .slot = t->t->slot,
                     .begin_ns = sim.now_ns,
                     .end_ns = sim.now_ns,
                     .decided_index = UINT64_MAX };

    if (d->per_slot)
        (void)snprintf(u.volume, sizeof(u.volume), "%s%" PRIu64, d->volumes[i], u.slot);
    else
        (void)snprintf(u.volume, sizeof(u.volume), "%s", d->volumes[i]);
    return u;
}

static struct use *add_use(struct use u)
{
    u.older = uses;
    uses = sim_alloc(sizeof(u));
    *uses = u;
    return uses;
}

static void write_to(struct copy *c, struct use *u)
{
    if (++n_writes == WRITES_MAX)
        sim_fail("the run has too many writes to volumes");
    u->write = n_writes;
    c->has_write[n_writes] = true;
    is_marker[n_writes] = u->task == 0;
}

static void add_decision(const struct data_service *d, struct copy *c, int64_t end_ns)
{
    struct use *u = add_use((struct use){ .service = d, .begin_ns = sim.now_ns, .end_ns = end_ns });
    const struct view_service *s = data_service_object(d);

    u->is_excluded =
        s != NULL && (policy_excluded(s->s->spec->task) & SW_BIT(c->node->host.index)) != 0;
    sim_note("the operator chooses volume %s on %s", c->name, c->node->host.name);
    (void)snprintf(u->volume, sizeof(u->volume), "%s", c->name);
    write_to(c, u);
}

void *volume_check_use_requested(const struct copy *chosen)
{
    const struct data_service *d = data_services;

    while (!mounts(d, chosen->name))
        d++;
    for (struct copy *c = copies; c != NULL; c = c->next) {
        if (c == chosen ||
            (c->node == chosen->node && c->deleted_ns == 0 && !d->per_slot && mounts(d, c->name)))
            add_decision(d, c, INT64_MAX);
    }
    return uses;
}

void volume_check_use_answered(void *arg, int status, json_t *body)
{
    const struct use request = *(struct use *)arg;
    const struct data_service *d = request.service;
    /* Of several slots with one volume name, some may keep their own copies. */
    bool is_binding = d->shares_with == NULL && (!d->scales || d->per_slot);

    (void)body;
    cluster.count.volumes_chosen += status == 200;
    for (struct use *u = arg; u != NULL && u->task == 0 && u->begin_ns == request.begin_ns;
         u = u->older) {
        u->end_ns = sim.now_ns + (status == 200 ? 0 : UNANSWERED_NS);
        if (status >= 400 && status < 500)
            u->write = 0;
        if (status == 200 && u->begin_ns > cluster.restored_ns)
            u->answered_index = view_index(cluster.committed);
        if (status == 200 && is_binding && u->begin_ns > cluster.restored_ns)
            u->confirmed_index = view_index(cluster.committed);
    }
}

static bool concerns(const struct use *p, const struct use *u)
{
    return p->write != 0 && strcmp(p->volume, u->volume) == 0 &&
           (p->task == 0 || (p->service == u->service && p->slot == u->slot));
}

/* Return: the hosts with an earlier node that is not down. The managers keep a copy with that node until it is. */
static host_set hosts_with_former_node(void)
{
    host_set hosts = 0;

    sw_list_each(l, view_list(cluster.committed, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));

        if (node_object(policy_host_of(n)) != n &&
            n->n->status->state != SWARM__V1__NODE_STATE__NODE_DOWN)
            hosts |= SW_BIT(policy_host_of(n)->host.index);
    }
    return hosts;
}

/* True if another host with the volume has rejoined since the task of @u was created, or its earlier node has gone
 * down or been removed since. The managers know of a rejoin before the host gets their response. */
static bool races_with_rejoin(const struct use *u)
{
    const host_set recognized = u->rejoining & ~hosts_with_former_node();

    sw_list_each(l, view_list(cluster.committed, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));
        const struct node *host = policy_host_of(n);

        if ((n->o->key > u->task ||
             (node_object(host) == n && (recognized & SW_BIT(host->host.index)) != 0)) &&
            host != u->node && copy_find(host, u->volume) != NULL &&
            (u->may_leave.always & SW_BIT(host->host.index)) != 0)
            return true;
    }
    return false;
}

/* True if the managers could not rule out a run of @p, which has not written, when they placed @u. */
static bool may_have_run(const struct use *p, const struct use *u)
{
    return p->interrupted_on != NULL || p->ended_index == 0 || p->ended_index > u->decided_index;
}

/* True if @u was placed away from a host with a write of its slot, which its policy permitted. */
static bool has_left_a_host(const struct use *u)
{
    for (const struct use *p = u->older; p != NULL; p = p->older) {
        if (p->task != 0 && concerns(p, u) && p->node != u->node &&
            (u->may_leave.always & SW_BIT(p->node->host.index)) != 0)
            return true;
    }
    return false;
}

/* Return: the hosts whose copy may be the current one until the run of @u is reported: those that it may leave,
 * and those of earlier failovers of its slot whose outcome was unknown when it was placed. */
static host_set hosts_before(const struct use *u)
{
    host_set hosts = u->may_leave.always;

    for (const struct use *p = has_left_a_host(u) ? u->older : NULL; p != NULL; p = p->older) {
        if (p->service != u->service || p->slot != u->slot || p->node == NULL)
            continue;
        if (p->confirmed_index != 0 && p->confirmed_index <= u->decided_index)
            break;
        if (may_have_run(p, u) && has_left_a_host(p))
            hosts |= SW_BIT(p->node->host.index);
    }
    return hosts;
}

/* Return: the ID of the last committed move of the volume from such a host to a third one, or 0. */
static uint64_t last_move_elsewhere(const struct use *u)
{
    const Swarm__V1__VolumeMove *move;
    uint64_t id = 0;

    for (size_t i = 0; (move = moving_volume_at(cluster.committed, i)) != NULL; i++) {
        const struct view_node *source = view_node(cluster.committed, move->source);

        if (move->committed_key != 0 && moving_volume_includes(move, u->volume) && source != NULL &&
            move->source != u->node_key && move->target != u->node_key &&
            (hosts_before(u) & SW_BIT(policy_host_of(source)->host.index)) != 0)
            id = move->id;
    }
    return id;
}

/* True if an update was undone before it had stopped the task that @t replaces. */
static bool is_withdrawn(const struct view_task *t)
{
    const struct view_task *old = view_task(cluster.committed, t->t->replaces);

    while (old != NULL && old->t->spec_version == t->t->spec_version) /* an earlier attempt */
        old = view_task(cluster.committed, old->t->replaces);
    return !status_wanted(t->t) && old != NULL && status_wanted(old->t) &&
           status_state(old->t) == STATE(RUNNING);
}

/* A task that was placed before a decision may be committed after it. The decision then overrules it too. */
static void extend_concurrent_decisions(const struct use *u)
{
    for (struct use *p = u->older; p != NULL; p = p->older) {
        if (p->task == 0 && concerns(p, u) && p->answered_index > u->decided_index)
            p->end_ns = SW_MAX(p->end_ns, u->begin_ns);
    }
}

static bool has_written_before(const struct use *u, const struct copy *only);
static bool races_with_lost_run(const struct use *u);
static void check_copy(const struct use *use, const struct copy *c);

/* The managers cannot tell whether a task has run that is stopped while it starts, so its slot may continue
 * with its copy. That copy is checked as for a start, and gets a marker. */
static void record_interrupted_start(const struct view_task *t)
{
    for (struct use *u = uses; u != NULL; u = u->older) {
        struct copy *c = u->task == t->o->key ? copy_find(u->node, u->volume) : NULL;

        if (u->interrupted_on == NULL)
            u->interrupted_on = c;
        if (c == NULL || u->node_key != t->t->node || u->write != 0 || u->is_repeated ||
            !has_written_before(u, NULL))
            continue;
        check_copy(u, c);
        write_to(c, u);
        is_marker[u->write] = true;
    }
}

static void record_task(const struct data_service *d, const struct view_task *t,
                        const Swarm__V1__Task *before)
{
    const bool is_assigned = t->t->node != 0 && (before == NULL || before->node == 0);
    /* The node's removal may have been committed first. */
    const struct node *host = t->node != NULL ? policy_host_of(t->node) : NULL;

    for (struct use *u = uses; is_assigned && t->t->meta->key < cluster.restored_key && u != NULL;
         u = u->older)
        u->is_repeated |= u->task == t->o->key && u->node == host;
    for (size_t i = 0; is_assigned && i < count_volumes(d); i++) {
        struct use *u = add_use(use_by(d, t, i));

        u->node = host;
        u->is_orphaned = host == NULL;
        u->node_key = t->t->node;
        u->decided_index = cluster.decided_index;
        u->may_leave = policy_permission(d, view_task_spec(t, NULL));
        u->last_move = last_move_elsewhere(u);
        u->rejoining = hosts_with_former_node();
        extend_concurrent_decisions(u);
    }
    for (struct use *u = uses; status_ended(t->t) && u != NULL; u = u->older) {
        u->is_orphaned |= u->task == t->o->key && status_state(t->t) == STATE(ORPHANED);
        if (u->task == t->o->key && u->ended_index == 0)
            u->ended_index = t->t->meta->version;
    }
    for (struct use *u = is_withdrawn(t) ? uses : NULL; u != NULL; u = u->older) {
        if (u->task == t->o->key)
            u->confirmed_index = 0;
    }
    if (!status_wanted(t->t) && status_state(t->t) == STATE(STARTING))
        record_interrupted_start(t);
    if (!status_wanted(t->t) || status_state(t->t) != STATE(RUNNING))
        return;
    for (struct use *u = uses; u != NULL; u = u->older) {
        if (u->task == t->o->key && host != NULL && u->node == host && u->confirmed_index == 0 &&
            !races_with_rejoin(u) && !races_with_lost_run(u) &&
            last_move_elsewhere(u) <= u->last_move)
            u->confirmed_index = t->t->meta->version;
    }
}

static void print_slots(struct sw_buf *out, const char *label, Swarm__V1__VolumeUser *const *users,
                        size_t n)
{
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < users[i]->n_slots; k++)
            sw_buf_printf(out, "%s%s.%" PRIu64, i + k == 0 ? label : ",", users[i]->service,
                          users[i]->slots[k]);
    }
}

static void note_record(const Swarm__V1__Volume *record)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf line = { 0 };
        const Swarm__V1__VolumeCopy *c = record->copies[i];
        const Swarm__V1__VolumeStamp *stamp = c->identity != NULL ? c->identity->stamp : NULL;

        sw_buf_printf(&line, "node=%" PRIu64 " %s data=%d epoch=%" PRIu64 " id=%" PRIx64, c->node,
                      volume_copy_state(c), c->has_data, c->epoch, volume_copy_id(c));
        print_slots(&line, " users=", c->users, c->n_users);
        print_slots(&line, " departed=", c->departed, c->n_departed);
        if (c->identity != NULL && c->identity->move != 0)
            sw_buf_printf(&line, " move=%" PRIu64, c->identity->move);
        for (size_t k = 0; c->identity != NULL && k < c->identity->n_writers; k++)
            sw_buf_printf(&line, " writer=%" PRIx32 "@%" PRIu64, c->identity->writers[k]->slot_hash,
                          c->identity->writers[k]->epoch);
        if (stamp != NULL)
            sw_buf_printf(&line, " %s=%" PRIx64 "@%" PRIu64,
                          stamp->failover ? "failover" : "chosen", stamp->lineage, stamp->epoch);
        sim_note("    %s on %s: %.*s", record->name, c->hostname, (int)line.len, (char *)line.data);
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const struct view_task *t = c->after != NULL ? view_task(v, c->key) : NULL;

    (void)arg;
    if (c->kind == VIEW_VOLUME)
        note_record(c->after);
    for (struct use *u = uses; c->kind == VIEW_TASK && t == NULL && u != NULL; u = u->older) {
        if (u->task == c->key && u->ended_index == 0)
            u->ended_index = view_index(v);
    }
    for (size_t i = 0; t != NULL && t->service != NULL && i < DATA_SERVICES; i++) {
        if (strcmp(t->service->o->name, data_services[i].name) == 0)
            record_task(&data_services[i], t, c->before);
    }
}

/* True if the restored managers have no task of @d, know no run of it, and have assigned none since the restore. */
static bool is_taskless_since_restore(const struct data_service *d)
{
    const struct view_service *s = data_service_object(d);

    for (const struct use *u = uses; u != NULL; u = u->older) {
        if (u->task != 0 && u->service == d &&
            (u->begin_ns > cluster.restored_ns ||
             (u->begin_ns <= cluster.backup_ns && u->confirmed_index != 0)))
            return false;
    }
    return cluster.restored_ns != 0 && (s == NULL || sw_list_empty(&s->tasks));
}

static void record_taskless_moves(const struct data_service *d)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0;
         count_volumes(d) == 2 && (move = moving_volume_at(cluster.committed, i)) != NULL; i++) {
        if (moving_volume_is_active(move) && move->committed_key != 0 &&
            moving_volume_includes(move, d->volumes[0]) !=
                moving_volume_includes(move, d->volumes[1]) &&
            is_taskless_since_restore(d))
            taskless_move_ns[d - data_services] = sim.now_ns;
    }
}

/* A new constraint may choose a copy on a node that it allows. */
static bool is_listed_empty(const struct use *u)
{
    const struct view_node *n = view_node(cluster.committed, u->node_key);
    const Swarm__V1__NodeVolume *listed = n != NULL ? local_volume_on(n, u->volume) : NULL;

    return listed != NULL && listed->identity != NULL && listed->identity->n_writers == 0;
}

static void on_commit(void *arg, const struct view *v)
{
    unsigned constrained = policy_record();

    (void)arg;
    (void)v;
    /* The leader may have decided a move before it knew of a run that is committed earlier. */
    for (struct use *u = uses; u != NULL; u = u->older) {
        if (u->task != 0 && u->confirmed_index > cluster.decided_index &&
            last_move_elsewhere(u) > u->last_move)
            u->confirmed_index = 0;
        if (u->task != 0 && u->service->is_job && u->confirmed_index == 0)
            u->was_listed_empty |= is_listed_empty(u);
    }
    for (size_t i = 0; i < DATA_SERVICES; i++) {
        const struct data_service *d = &data_services[i];

        record_taskless_moves(d);
        for (struct copy *c = copies; (constrained & SW_BIT(i)) != 0 && c != NULL; c = c->next) {
            host_set excluded = policy_excluded(data_service_object(d)->s->spec->task);

            if (c->deleted_ns == 0 && mounts(d, c->name) &&
                (excluded & SW_BIT(c->node->host.index)) == 0)
                add_decision(d, c, sim.now_ns);
        }
    }
}

void volume_check_observe(void)
{
    static struct view_observer observer;
    uint64_t index = view_index(cluster.committed);

    observer = (struct view_observer){ .on_change = on_change, .on_commit = on_commit };
    view_observe(cluster.committed, &observer);
    policy_rewind(index);
    for (struct use *u = uses; u != NULL; u = u->older) {
        if (u->confirmed_index > index)
            u->confirmed_index = 0;
        if (u->answered_index > index)
            u->answered_index = 0;
        u->decided_index = SW_MIN(u->decided_index, index);
    }
}

/* ---- V1: the copy of a task ------------------------------------------------------------------ */

static bool has_written_before(const struct use *u, const struct copy *only)
{
    for (const struct use *p = u->older; p != NULL; p = p->older) {
        if (p->task != 0 && concerns(p, u) && (only == NULL || only->has_write[p->write]))
            return true;
    }
    return false;
}

/* Return: @u, or the same for the other service whose data it needs. */
static struct use owner_of(const struct use *u)
{
    struct use owner = *u;

    if (u->service->shares_with != NULL && !has_written_before(u, NULL)) {
        owner.service = u->service->shares_with;
        owner.slot = 1;
        owner.is_for_reader = u->service->read_only;
        owner.may_leave.always |= u->may_leave.excluded; /* it gets its own copy */
        if (!u->service->read_only) /* it may have waited for a copy that the other one has left */
            owner.decided_index = 0;
    }
    return owner;
}

static struct predecessors predecessors_of(const struct use *u)
{
    struct predecessors found = { .n = 0 };
    int64_t since_ns = 0;

    for (const struct use *p = u->older; p != NULL && found.n < SW_ARRAY_LEN(found.v);
         p = p->older) {
        if (!concerns(p, u) || p->end_ns < since_ns)
            continue;
        found.v[found.n++] = p;
        if (p->is_excluded && !u->is_for_reader)
            continue;
        if (since_ns == 0 && p->confirmed_index != 0 && p->confirmed_index <= u->decided_index)
            since_ns = p->begin_ns;
    }
    return found;
}

/* True if an earlier task of the slot has written to @c, or was stopped while it started there. */
static bool is_earlier_copy(const struct use *u, const struct copy *c)
{
    for (const struct use *p = u->older; p != NULL; p = p->older) {
        if (p->interrupted_on == c && p->service == u->service && p->slot == u->slot)
            return true;
    }
    return has_written_before(u, c);
}

/* True if a restore has lost the deletion of @c. A node may complete it just after the restore. */
static bool is_deletion_lost(const struct copy *c)
{
    return c->deleted_ns > cluster.backup_ns && c->ordered_ns < cluster.restored_ns;
}

static bool may_do_without(const struct use *u, const struct copy *own, unsigned write)
{
    host_set allowed = u->may_leave.always | (is_earlier_copy(u, own) ? u->may_leave.to_return : 0);

    for (const struct copy *c = copies; c != NULL; c = c->next) {
        bool missed_by_backup = is_deletion_lost(c);

        if (!c->has_write[write] ||
            (c->deleted_ns != 0 && c->deleted_ns < u->begin_ns && !missed_by_backup))
            continue;
        if ((allowed & SW_BIT(c->node->host.index)) != 0 ||
            (missed_by_backup && u->may_leave.if_missing))
            return true;
    }
    return false;
}

/* True if a restore has lost the run @p, and every other run of its slot until then. */
static bool is_unknown_to_backup(const struct use *p)
{
    for (const struct use *q = uses; q != NULL; q = q->older) {
        if (concerns(q, p) && q->begin_ns <= cluster.backup_ns && q->confirmed_index != 0)
            return false;
    }
    return p->begin_ns < cluster.restored_ns;
}

/* True if the managers knew of no run of @owner when they placed @sharer, and had assigned one of the
 * two to @node before. Also if they had to assume that @sharer had run there. */
static bool was_expected_on(const struct use *owner, const struct use *sharer,
                            const struct node *node)
{
    bool found = false;

    for (const struct use *p = owner->older; p != NULL; p = p->older) {
        if (p->service == sharer->service && p->node == node && !p->service->read_only &&
            p->task != sharer->task && may_have_run(p, sharer))
            return true;
    }
    for (const struct use *p = owner->older; p != NULL; p = p->older) {
        found |= p->service == sharer->service && p->task != sharer->task && p->node == node;
        if (p->task == 0 || p->service != owner->service)
            continue;
        if (p->confirmed_index != 0 && p->confirmed_index <= sharer->decided_index)
            return false;
        found |= p->node == node;
    }
    return found;
}

/* @c may be NULL. */
static bool is_written(const struct copy *c)
{
    for (unsigned i = 1; c != NULL && i <= n_writes; i++) {
        if (c->has_write[i])
            return true;
    }
    return false;
}

/* True if the operator has moved one of the two volumes of @d while no restored task connected them, and no
 * host has both. An empty copy, as a task that leaves one of them creates it, does not count beside a written one. */
static bool was_moved_apart(const struct data_service *d)
{
    for (const struct copy *c = copies; count_volumes(d) == 2 && c != NULL; c = c->next) {
        const struct copy *first = copy_find(c->node, d->volumes[0]);
        const struct copy *second = copy_find(c->node, d->volumes[1]);

        if (first != NULL && second != NULL && is_written(first) == is_written(second))
            return false;
    }
    return taskless_move_ns[d - data_services] > cluster.restored_ns;
}

/* True if a restore has lost the move of only one of the two volumes of @d, or has permitted it. */
static bool has_separated_volumes(const struct data_service *d)
{
    for (const struct copy *c = copies; count_volumes(d) == 2 && c != NULL; c = c->next) {
        if (mounts(d, c->name) && is_deletion_lost(c) &&
            copy_find(c->node, d->volumes[strcmp(c->name, d->volumes[0]) == 0]) != NULL)
            return true;
    }
    return was_moved_apart(d);
}

static bool is_on(unsigned write, host_set hosts)
{
    for (const struct copy *c = copies; c != NULL; c = c->next) {
        if (c->has_write[write] && (hosts & SW_BIT(c->node->host.index)) != 0)
            return true;
    }
    return false;
}

/* True if @p is a task of the slot of @u, was placed after the restore away from the run @lost, and did not start. */
static bool is_unstarted_after(const struct use *lost, const struct use *p, const struct use *u)
{
    return p->service == u->service && p->slot == u->slot && p->node != lost->node &&
           p->begin_ns > cluster.restored_ns && p->write == 0;
}

/* True if a task before @u on the same node was permitted to do without the run @lost, which a restore has lost, and had not
 * reported yet. For the managers it may have written, and so may each unreported task that has followed it there. */
static bool follows_unreported_task(const struct use *lost, const struct use *u)
{
    for (const struct use *p = u->older; p != lost; p = p->older) {
        if (is_unstarted_after(lost, p, u) && p->node == u->node && may_have_run(p, u) &&
            (is_on(lost->write, p->may_leave.if_unknown) || follows_unreported_task(lost, p)))
            return true;
    }
    return false;
}

/* Like follows_unreported_task(), but also true if the node of the permitted task was removed before it had reported. */
static bool was_left_by_unreported_task(const struct use *lost, const struct use *u)
{
    for (const struct use *p = u->older; p != lost; p = p->older) {
        if (is_unstarted_after(lost, p, u) && p->is_orphaned && p->ended_index != 0 &&
            p->ended_index <= u->decided_index &&
            is_on(lost->write, p->may_leave.if_unknown & u->may_leave.if_left))
            return true;
    }
    return follows_unreported_task(lost, u);
}

/* True if the job of @u has stayed with an unreported task although the host of a lost run had reported. The managers take
 * it back to that run as soon as its own node reports a copy without writers, which may be before they know of @u. */
static bool races_with_lost_run(const struct use *u)
{
    for (const struct use *p = u->older; u->service->is_job && p != NULL; p = p->older) {
        if (p->task != 0 && concerns(p, u))
            return u->was_listed_empty && is_unknown_to_backup(p) &&
                   !is_on(p->write, u->may_leave.if_unknown) && follows_unreported_task(p, u);
    }
    return false;
}

/* True if the backup has a task of the slot whose node was removed before it reported the outcome. For the restored
 * managers that node has the data, and the run @lost is a failover. @u may leave that node if it cannot return to @lost. */
static bool leaves_orphaned_task(const struct use *lost, const struct use *u)
{
    for (const struct use *p = lost->older; lost->task != 0 && p != NULL; p = p->older) {
        if (p->service == u->service && p->slot == u->slot && p->is_orphaned && p->write == 0 &&
            p->begin_ns <= cluster.backup_ns && view_node(cluster.committed, p->node_key) == NULL)
            return u->may_leave.if_missing && is_on(lost->write, u->may_leave.if_left);
    }
    return false;
}

/* True if @sharer counts as having a copy of its own, because a node without the other service's @write was removed
 * before it reported the outcome of a task. It may leave that copy, and joins the other service only if it can. */
static bool leaves_own_copy(const struct use *sharer, unsigned write)
{
    for (const struct use *p = sharer->older; p != NULL; p = p->older) {
        if (p->service == sharer->service && p->is_orphaned && p->node != NULL &&
            p->ended_index != 0 && p->ended_index <= sharer->decided_index &&
            (p->begin_ns <= cluster.backup_ns || p->begin_ns > cluster.restored_ns) &&
            view_node(cluster.committed, p->node_key) == NULL &&
            !is_on(write, SW_BIT(p->node->host.index)))
            return is_on(write, sharer->may_leave.if_left);
    }
    return false;
}

/* True if @p has left the host of an earlier task of its slot, and was not known to run when @u was placed.
 * @u must then respect that earlier task. */
static bool is_unconfirmed_failover(const struct use *p, const struct use *u)
{
    if (p->confirmed_index != 0 && p->confirmed_index <= u->decided_index)
        return false;
    for (const struct use *q = p->older; q != NULL; q = q->older) {
        const host_set host = q->node != NULL ? SW_BIT(q->node->host.index) : 0;

        if (q->service == p->service && q->slot == p->slot && q->node != p->node &&
            may_have_run(q, p) && (p->may_leave.always & host) != 0)
            return !may_have_run(q, u) || u->node == q->node || (u->may_leave.always & host) != 0;
    }
    return false;
}

/* True if @p was permitted to do without a copy that another host had when it was placed. */
static bool has_left_a_copy(const struct use *p)
{
    for (const struct copy *c = copies; c != NULL; c = c->next) {
        if (strcmp(c->name, p->volume) == 0 && c->node != p->node &&
            (c->deleted_ns == 0 || c->deleted_ns > p->begin_ns) &&
            (p->may_leave.always & SW_BIT(c->node->host.index)) != 0)
            return true;
    }
    return false;
}

/* True if the only task of @owner that has written was such a failover, and not known to run when its reader was
 * placed. The managers then knew of no data that the reader could follow. */
static bool precedes_first_run(const struct use *owner)
{
    size_t n = 0;

    for (const struct use *p = owner->older; p != NULL; p = p->older) {
        if (p->task == 0 || !concerns(p, owner))
            continue;
        if ((p->confirmed_index != 0 && p->confirmed_index <= owner->decided_index) ||
            p->begin_ns < cluster.restored_ns || !has_left_a_copy(p))
            return false;
        n++;
    }
    return n == 1;
}

/* True if the operator has chosen @c although the constraints of the writer exclude it, which only switches the others. */
static bool was_chosen_without_writer(const struct use *u, const struct copy *c)
{
    for (const struct use *p = u->older; p != NULL; p = p->older) {
        if (p->task != 0 || !concerns(p, u))
            continue;
        if (p->is_excluded && c->has_write[p->write])
            return true;
        if (p->answered_index != 0 && p->answered_index <= u->decided_index)
            break;
    }
    return false;
}

static void check_copy(const struct use *use, const struct copy *c)
{
    const struct use u = owner_of(use);
    const struct predecessors before = predecessors_of(&u);
    bool allowed =
        (u.service != use->service && was_expected_on(&u, use, c->node)) ||
        (use->service->read_only && (precedes_first_run(&u) || was_chosen_without_writer(&u, c))) ||
        (u.may_leave.if_separated && has_separated_volumes(u.service));
    size_t n_failovers = 0;

    if (before.n == 0 || !has_written_before(&u, NULL))
        return;
    for (size_t i = 0; i < before.n; i++) {
        if (c->has_write[before.v[i]->write])
            return;
        n_failovers += is_unconfirmed_failover(before.v[i], &u);
        allowed |= u.service != use->service && leaves_own_copy(use, before.v[i]->write);
        allowed |= may_do_without(&u, c, before.v[i]->write) ||
                   (is_unknown_to_backup(before.v[i]) &&
                    (is_on(before.v[i]->write, u.may_leave.if_unknown) ||
                     was_left_by_unreported_task(before.v[i], &u) ||
                     leaves_orphaned_task(before.v[i], &u)));
    }
    /* Such failovers do not bind the slot, so it may continue as before them: without data. */
    if (!allowed && n_failovers < before.n)
        sim_fail("V1: task %" PRIu64 " of %s runs on %s with an empty or stale copy of volume %s "
                 "(last used by task %" PRIu64 ")",
                 u.task, use->service->name, c->node->host.name, c->name, before.v[0]->task);
    cluster.count.volumes_left++;
}

void volume_check_start(const struct node *n, uint64_t task)
{
    for (struct use *u = uses; u != NULL; u = u->older) {
        struct copy *c;

        if (u->task != task || u->node != n || u->is_repeated)
            continue;
        sim_note("task %" PRIu64 " starts with volume %s", task, u->volume);
        c = copy_find(n, u->volume);
        if (c == NULL || (u->write != 0 && !c->has_write[u->write]))
            sim_fail("V1: task %" PRIu64 " has lost its volume %s", task, u->volume);
        if (u->write == 0)
            check_copy(u, c);
        if (!u->service->read_only)
            write_to(c, u);
    }
}

/* ---- V3: deletions --------------------------------------------------------------------------- */

static bool includes(const struct copy *c, const struct copy *part)
{
    for (unsigned i = 1; i <= n_writes; i++) {
        if (part->has_write[i] && !c->has_write[i] && !is_marker[i])
            return false;
    }
    return strcmp(c->name, part->name) == 0;
}

void volume_check_deletion(const struct copy *c)
{
    if (containers_mount(c->node->containers, c->name))
        sim_fail("V3: %s deletes volume %s, which is in use", c->node->host.name, c->name);
    for (const struct copy *other = copies; other != NULL; other = other->next) {
        if (other != c && other->deleted_ns == 0 && includes(other, c))
            return;
    }
    sim_fail("V3: %s deletes volume %s, and no other copy has all of its writes",
             c->node->host.name, c->name);
}

/* ---- V2 and V4: at rest ---------------------------------------------------------------------- */

bool volume_check_has_problem(const char *of_kind, const char *service)
{
    struct failures failures = { 0 };
    struct problems *p = problems_new(cluster.committed, &failures);
    json_t *all = NULL;
    bool found = false;

    failures_reset(&failures, cluster.committed);
    problems_reset(p);
    while (problems_find(p, host_wall_ns(NULL) / SIM_MS(1), 0, &all) == PROBLEMS_MORE)
        continue;
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *kind;
        const char *name;

        found |=
            json_unpack(json_array_get(all, i), "{s:s,s:s}", "kind", &kind, "name", &name) == 0 &&
            strcmp(kind, of_kind) == 0 && strcmp(name, service) == 0;
    }
    json_decref(all);
    problems_free(p);
    failures_fini(&failures);
    return found;
}

/* A decision gives up the writes of the tasks that were assigned before it. */
static void check_problem(const struct use *u, const struct copy *c)
{
    int64_t decided_ns = 0;

    for (const struct use *p = uses; p != NULL; p = p->older) {
        if (p->task == 0 && concerns(p, u))
            decided_ns = SW_MAX(decided_ns, p->end_ns);
    }
    for (const struct use *p = uses; p != NULL && p->begin_ns > decided_ns; p = p->older) {
        if (concerns(p, u) && !c->has_write[p->write] && !is_marker[p->write] &&
            !volume_check_has_problem("volume", u->service->name))
            sim_fail("V2: volume %s on %s lacks the writes of task %" PRIu64
                     ", and %s has no problem",
                     c->name, c->node->host.name, p->task, u->service->name);
    }
}

/* Return: the hosts that may have the data for @use; 0 if it has none. */
static host_set hosts_with_data(const struct use *use)
{
    const struct use u = owner_of(use);
    const struct predecessors before = predecessors_of(&u);
    host_set hosts = 0;

    for (const struct copy *c = copies; c != NULL; c = c->next) {
        if (c->deleted_ns != 0 || strcmp(c->name, u.volume) != 0)
            continue;
        if (!has_written_before(&u, NULL)) /* a new slot may wait for any copy */
            hosts |= SW_BIT(c->node->host.index);
        for (size_t i = 0; i < before.n; i++)
            hosts |= c->has_write[before.v[i]->write] ? SW_BIT(c->node->host.index) : 0;
    }
    return hosts;
}

/* If a node left before it reported @volume, only the hostname connects it with its successor. */
static bool may_exist_on_former_node(const char *volume)
{
    for (const struct use *p = uses; p != NULL; p = p->older) {
        const struct view_task *t = view_task(cluster.committed, p->task);

        if (t != NULL && strcmp(p->volume, volume) == 0 && t->node != NULL &&
            t->node != node_object(p->node) && local_volume_on(t->node, volume) == NULL &&
            (!status_ended(t->t) || (p->write != 0 && copy_find(p->node, volume) != NULL)))
            return true;
    }
    return false;
}

/* True if a node was removed before it could say that its task with @volume had not started. A copy
 * that the host got after joining again says nothing about that. */
static bool may_exist_on_removed_node(const char *volume)
{
    for (const struct use *p = uses; p != NULL; p = p->older) {
        const struct copy *c = copy_find(p->node, volume);

        if (p->is_orphaned && p->write == 0 && strcmp(p->volume, volume) == 0 &&
            !has_written_before(p, NULL) && (c == NULL || c->node_key > p->node_key))
            return true;
    }
    return false;
}

/* True if the backup has an assignment of the slot of @u, which has never written, to a node that is gone now. A
 * later task may have run there, for all that the restored managers know. */
static bool may_have_run_after_backup(const struct use *u)
{
    for (const struct use *p = u->older; cluster.restored_ns != 0 && p != NULL; p = p->older) {
        if (p->task != 0 && p->service == u->service && p->slot == u->slot &&
            p->begin_ns <= cluster.backup_ns && view_node(cluster.committed, p->node_key) == NULL)
            return !has_written_before(u, NULL);
    }
    return false;
}

/* A move waits until such a node is removed. */
static bool is_moved_by_former_node(const char *volume)
{
    sw_list_each(l, view_list(cluster.committed, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));

        if (node_object(policy_host_of(n)) != n &&
            moving_volume_find(cluster.committed, volume, n->o->key) != NULL)
            return true;
    }
    return false;
}

static void check_pending(const struct data_service *d, const struct view_task *t)
{
    host_set usable = 0;
    host_set needed = 0;
    bool has_written = false;

    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        const struct view_node *n = node_object(cluster.nodes[i]);

        if (n != NULL &&
            n->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE)
            usable |= SW_BIT(i);
    }
    usable &= ~policy_excluded(view_task_spec(t, NULL));
    for (size_t i = 0; i < count_volumes(d); i++) {
        const struct use u = use_by(d, t, i);

        if (may_exist_on_former_node(u.volume) || may_exist_on_removed_node(u.volume) ||
            may_have_run_after_backup(&u) || is_moved_by_former_node(u.volume) ||
            has_separated_volumes(d))
            return;
        needed |= hosts_with_data(&u);
        has_written |= has_written_before(&u, NULL);
    }
    if ((needed == 0 || !has_written) &&
        strstr(t->t->status->err, "has not rejoined since the restore (swarm.lost-volume=wait)") !=
            NULL)
        return;
    if (usable != 0 && (needed & ~usable) == 0)
        sim_fail("V4: task %" PRIu64 " of %s does not run, although its data is available: %s",
                 t->o->key, d->name, t->t->status->err);
}

/* True if the operator has chosen another copy than @c since the task of @u was assigned. */
static bool was_replaced_since(const struct use *u, const struct copy *c)
{
    for (const struct use *p = uses; p != NULL && p->task != u->task; p = p->older) {
        if (p->task == 0 && concerns(p, u))
            return !c->has_write[p->write];
    }
    return false;
}

static void check_task_at_rest(const struct data_service *d, const struct view_task *t)
{
    bool runs = status_state(t->t) == STATE(RUNNING);
    bool is_last_run = d->is_job && status_state(t->t) == STATE(COMPLETE) &&
                       t->t->spec_version == t->service->s->spec_version;

    if (!status_wanted(t->t))
        return;
    if (status_state(t->t) <= STATE(PENDING))
        check_pending(d, t);
    for (size_t i = 0; (runs || is_last_run) && t->node != NULL && i < count_volumes(d); i++) {
        const struct use u = use_by(d, t, i);
        const struct copy *c = copy_find(policy_host_of(t->node), u.volume);

        if (c != NULL && !d->is_job)
            check_copy(&u, c);
        /* After a restore, the last run that the store knows may be from before a choice and further runs. */
        if (c != NULL && (runs || !was_replaced_since(&u, c)))
            check_problem(&u, c);
    }
}

void volume_check_at_rest(void)
{
    for (const struct data_service *d = data_services; d < data_services + DATA_SERVICES; d++) {
        const struct view_service *s = data_service_object(d);

        if (s == NULL)
            continue;
        sw_list_each(l, &s->tasks)
            check_task_at_rest(d, sw_list_entry(l, struct view_task, of_service));
    }
}
