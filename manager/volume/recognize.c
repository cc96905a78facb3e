/* SPDX-License-Identifier: Apache-2.0
 * recognize.c - see recognize.h.
 *
 * What a node may report, and the result.
 *
 * After a rejoin:
 *
 * - The ID of a copy that is lost, or is on a down node with the same hostname. It takes that
 *   copy's place, unless both existed side by side. If the former node returns, its copy is
 *   diverged.
 *
 * After a recovery or a reset:
 *
 * - An import that was made while the current copy was unavailable. It is offered to the user,
 *   because any node can report one.
 * - A volume that was imported or explicitly created where the current copy vanished. It takes
 *   that copy's place.
 *
 * After a restore:
 *
 * - A move or a user's stamp that the record does not know. It becomes current. If a task has
 *   used the recorded copy or was placed on it since the restore, it is diverged instead. That
 *   is undone if no task has run there and the source of the move reports that it lacks the volume.
 * - An unknown stamp of a failover, which may also come from a run that was never reported. It
 *   is diverged.
 * - A move or stamp that is unrelated to the only current copy, because the backup is from
 *   before the first run. It is diverged.
 *
 * After a restore that has lost the move of a stale copy:
 *
 * - An unknown move of a copy that lacks a run (writers.h) which is recorded for the current
 *   one. It is diverged.
 * - The ID of the current copy, with an earlier move and a run that the current copy lacks. The
 *   stale copy was reported first. This one becomes current, and the stale copy is diverged.
 * - The ID of the current copy, with an earlier move and another last run. The stale copy has
 *   been used since. This one is diverged.
 *
 * Until the former node of a rejoined machine is down, its copy is not made outdated, and a move
 * of it is not committed. If that node never reported the copy, this lasts until it is removed.
 * Both waits end after two minutes. A move is aborted if its source has taken part in a move
 * that a restored record has yet to learn.
 *
 * For 20 seconds after a restore, tasks with local volumes are not placed, so that the nodes can
 * report first. */
#include "manager/volume/recognize.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/volume/edit.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/writers.h"

/* A machine can join again this long before its former node is declared down. */
#define REJOIN_NS     (120 * SW_NS_PER_S)
#define CLOCK_SKEW_NS (300 * SW_NS_PER_S)

static const Swarm__V1__VolumeIdentity *identity_of(const Swarm__V1__VolumeCopy *copy)
{
    static const Swarm__V1__VolumeIdentity unknown = SWARM__V1__VOLUME_IDENTITY__INIT;

    return copy->identity != NULL ? copy->identity : &unknown;
}

static uint64_t epoch_of(const Swarm__V1__VolumeStamp *stamp)
{
    return stamp != NULL ? stamp->epoch : 0;
}

/* The move decides what becomes of such a copy, also if its node has been removed. That ends when the source
 * has released the volume or the target has installed it, although the move may then wait for a long time.
 * For the target, it also ends with an abort. */
static bool is_being_moved(const struct view *v, const Swarm__V1__Volume *record,
                           const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__VolumeMove *move =
        moving_volume_find(v, record->name, copy->node != 0 ? copy->node : copy->former_node);

    if (move == NULL || move->stage == MOVE_STAGE(DISCARDING))
        return false;
    return move->target != copy->node ||
           (move->stage != MOVE_STAGE(CLEANING) && move->stage != MOVE_STAGE(ABORTING));
}

/* ---- changes that a restored store has missed ------------------------------------------------ */

/* True if another entry with the ID of @copy is current or diverged. */
static bool is_recorded_elsewhere(const Swarm__V1__Volume *record,
                                  const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *other = record->copies[i];

        if (other != copy && other->n_users + other->n_departed > 0 &&
            volume_copy_id(other) == volume_copy_id(copy))
            return true;
    }
    return false;
}

static bool was_moved_to(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                         const Swarm__V1__VolumeCopy *other)
{
    const Swarm__V1__VolumeStamp *stamp = identity_of(copy)->stamp;

    /* A user has chosen @copy after that move. */
    if (stamp != NULL && !stamp->failover && stamp->epoch > identity_of(other)->move &&
        stamp->epoch != epoch_of(identity_of(other)->stamp))
        return false;
    if (identity_of(other)->move <=
        SW_MAX(other->last_move, SW_MAX(copy->last_move, identity_of(copy)->move)))
        return false;
    if (copy->identity == NULL) /* as in a backup from before 1.7 */
        return copy->node == 0 && copy->n_users + copy->n_departed > 0 &&
               !is_recorded_elsewhere(record, other);
    /* Each earlier move or rejoin may have left an outdated entry with the same ID. */
    return volume_copy_id(copy) == volume_copy_id(other) &&
           (copy->n_users + copy->n_departed > 0 || !is_recorded_elsewhere(record, copy));
}

static bool was_replaced_by(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *other)
{
    const Swarm__V1__VolumeStamp *stamp = identity_of(other)->stamp;

    return stamp != NULL && stamp->lineage == volume_copy_lineage(copy) &&
           stamp->epoch > other->epoch &&
           stamp->epoch > SW_MAX(epoch_of(copy->stamp), epoch_of(identity_of(copy)->stamp));
}

/* True if @other has an unknown stamp, and a later failover, but no decision, has led to @copy. */
static bool was_used_in_between(const Swarm__V1__VolumeCopy *copy,
                                const Swarm__V1__VolumeCopy *other)
{
    const Swarm__V1__VolumeStamp *stamp = identity_of(other)->stamp;
    const Swarm__V1__VolumeStamp *last = identity_of(copy)->stamp;

    if (epoch_of(copy->stamp) > epoch_of(last))
        last = copy->stamp;
    return stamp != NULL && last != NULL && last->failover && stamp->lineage == last->lineage &&
           stamp->epoch > other->epoch && stamp->epoch < last->epoch &&
           volume_copy_id(copy) != volume_copy_id(other);
}

static void mark_diverged(const Swarm__V1__VolumeCopy *copy, Swarm__V1__VolumeCopy *other,
                          int64_t now_ns)
{
    other->has_data = true;
    for (size_t i = 0; i < copy->n_users; i++) {
        for (size_t k = 0; k < copy->users[i]->n_slots; k++)
            volume_edit_depart(
                other, (struct volume_slot){ copy->users[i]->service, copy->users[i]->slots[k] },
                now_ns);
    }
}

/* At first, the store still has the tasks of the backup, which may have ended long ago. */
static bool was_used_since_restore(const struct view *v, const Swarm__V1__Volume *record,
                                   const Swarm__V1__VolumeCopy *copy, int64_t now_ns)
{
    uint64_t restored_ns = view_cluster(v)->restored_ns;

    if (volume_copy_is_chosen(record, copy) && record->chosen_epoch > restored_ns / SW_NS_PER_MS)
        return true;
    return copy->used_ns >= restored_ns || volume_copy_last_used_ns(v, record, copy, now_ns) >
                                               (int64_t)restored_ns + VOLUME_RESTORE_SETTLED_NS;
}

/* The target of a move does not count as lost until its node has listed it once. */
static bool is_gone(const struct view *v, const Swarm__V1__Volume *record,
                    const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);

    return node == NULL ||
           (local_volume_on(node, record->name) == NULL && local_volume_list_is_complete(node));
}

/* True if a missed move or choice makes @other current in place of @copy. A move keeps the writers. If
 * @other lacks one, its source may have been a stale copy with the same ID, which an earlier move has left. */
static bool takes_over(const struct view *v, const Swarm__V1__Volume *record,
                       const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *other,
                       int64_t now_ns)
{
    const bool unused = !was_used_since_restore(v, record, copy, now_ns);

    if (was_moved_to(record, copy, other) &&
        volume_writers_include(identity_of(other), identity_of(copy)))
        return unused || is_gone(v, record, copy);
    return unused && copy->n_users > 0 && was_replaced_by(copy, other) &&
           !identity_of(other)->stamp->failover;
}

static void take_over(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy,
                      Swarm__V1__VolumeCopy *other, int64_t now_ns)
{
    const Swarm__V1__VolumeStamp *stamp = identity_of(other)->stamp;
    const uint64_t epoch = copy->epoch;

    volume_edit_hand_over(record, copy, other, now_ns);
    if (epoch_of(stamp) > epoch_of(other->stamp))
        volume_edit_set_stamp(other, stamp);
    copy->epoch = epoch; /* its node may yet report a later stamp */
    if (other->n_users == 0)
        other->epoch = epoch;
}

/* The disk of @other may say that it has replaced a current copy. */
static void catch_up(const struct view *v, Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *other,
                     int64_t now_ns)
{
    const Swarm__V1__VolumeStamp *stamp = identity_of(other)->stamp;
    bool was_diverged = other->n_departed > 0;

    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];
        bool moved = was_moved_to(record, copy, other);

        /* Another slot may have been placed there before the move was recognized. */
        if (other->n_users > 0 && !(moved && copy->n_users > 0 && is_gone(v, record, copy)))
            continue;
        /* The stamp does not say which slot has used the copy, so recorded departures are kept as they are. */
        if (copy->n_users > 0 && !was_diverged && was_used_in_between(copy, other)) {
            mark_diverged(copy, other, now_ns);
            other->epoch = epoch_of(stamp);
        }
        if (copy == other || is_being_moved(v, record, copy) ||
            !(moved || was_replaced_by(copy, other)))
            continue;
        if (takes_over(v, record, copy, other, now_ns)) {
            take_over(record, copy, other, now_ns);
        } else if (copy->n_users > 0 &&
                   (moved || !local_volume_is_in_use(view_node(v, other->node), record->name))) {
            /* A stamp may be that of a task whose status is still to come. A move is examined only once. */
            mark_diverged(copy, other, now_ns);
        }
        if (moved)
            other->last_move = identity_of(other)->move;
    }
}

/* The target of a missed move is diverged if a task was placed on the source before either node had reported.
 * If the source turns out to lack the volume, the order of their reports must not matter. */
static void check_missing_source(const struct view *v, Swarm__V1__Volume *record,
                                 Swarm__V1__VolumeCopy *copy, int64_t now_ns)
{
    const uint64_t restored_ns = view_cluster(v)->restored_ns;
    uint64_t move = SW_MAX(copy->last_move, identity_of(copy)->move);
    Swarm__V1__VolumeCopy *target = NULL;

    if (copy->loss != VOLUME_LOSS(MISSING) || copy->n_users == 0 || restored_ns == 0 ||
        copy->used_ns > restored_ns || is_being_moved(v, record, copy))
        return;
    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *other = record->copies[i];

        if (other->n_departed > 0 && identity_of(other)->move > move &&
            volume_copy_id(other) == volume_copy_id(copy)) {
            target = other;
            move = identity_of(other)->move;
        }
    }
    if (target != NULL && target->node != 0 && !is_being_moved(v, record, target) &&
        volume_writers_include(identity_of(target), identity_of(copy)))
        take_over(record, copy, target, now_ns);
}

/* True if a slot of @copy has had a run with @other that @copy lacks, and no user has given that up. */
static bool lacks_run_of(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                         const Swarm__V1__VolumeCopy *other)
{
    if (volume_writers_include(identity_of(copy), identity_of(other)))
        return false;
    for (size_t i = 0; i < copy->n_users; i++) {
        for (size_t k = 0; k < copy->users[i]->n_slots; k++) {
            const uint32_t hash = volume_writer_hash(
                (struct volume_slot){ copy->users[i]->service, copy->users[i]->slots[k] });
            const uint64_t epoch = volume_writer_epoch(NULL, other->identity, hash);

            if (epoch > volume_writer_epoch(NULL, copy->identity, hash) &&
                !volume_writers_is_superseded(record, copy, epoch))
                return true;
        }
    }
    return false;
}

/* A missed move of a stale copy may have made @copy current before the copy with the last run was reported.
 * The real source of a move has no run that the target lacks, once the target's node has listed it. */
static void check_stale_target(const struct view *v, Swarm__V1__Volume *record,
                               Swarm__V1__VolumeCopy *copy, int64_t now_ns)
{
    if (view_cluster(v)->restored_ns == 0 || copy->last_move == 0 || !copy->listed ||
        is_being_moved(v, record, copy))
        return;
    for (size_t i = 0; copy->n_users > 0 && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *other = record->copies[i];
        const Swarm__V1__VolumeIdentity *identity = identity_of(other);

        if (other->node == 0 || other->n_users + other->n_departed > 0 ||
            identity->id != volume_copy_id(copy) || identity->move >= copy->last_move ||
            identity->move == identity_of(copy)->move || is_being_moved(v, record, other) ||
            !lacks_run_of(record, copy, other))
            continue;
        /* With another stamp, the run may be that of a failover to the stale source. */
        if (was_used_since_restore(v, record, copy, now_ns) ||
            epoch_of(identity->stamp) != epoch_of(identity_of(copy)->stamp) ||
            !volume_writers_include(identity, identity_of(copy))) {
            mark_diverged(copy, other, now_ns);
        } else {
            volume_edit_hand_over(record, copy, other, now_ns);
            mark_diverged(other, copy, now_ns);
        }
    }
}

bool volume_recognize_predates_restore(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    uint64_t restored_ns = view_cluster(v)->restored_ns;
    uint64_t changed_ms = SW_MAX(epoch_of(identity_of(copy)->stamp), identity_of(copy)->move);

    return restored_ns != 0 && changed_ms != 0 &&
           changed_ms <= (restored_ns + CLOCK_SKEW_NS) / SW_NS_PER_MS;
}

/* If the backup is older than the volume, no lineage connects @other with the copy that the service has got
 * since. But a stamp or a move shows that @other was in use. With several current copies, its slot is not known. */
static void catch_up_without_lineage(const struct view *v, const Swarm__V1__Volume *record,
                                     Swarm__V1__VolumeCopy *other, int64_t now_ns)
{
    const Swarm__V1__VolumeIdentity *identity = identity_of(other);
    const Swarm__V1__VolumeCopy *current = NULL;

    if (other->n_users + other->n_departed > 0 || other->outdated || other->has_data ||
        !volume_recognize_predates_restore(v, other) || is_recorded_elsewhere(record, other))
        return;
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->n_users == 0)
            continue;
        if (current != NULL)
            return;
        current = record->copies[i];
    }
    if (current != NULL && current->has_data &&
        (current->stamp == NULL || current->stamp->failover) &&
        (identity->stamp == NULL || identity->stamp->lineage != volume_copy_lineage(current)) &&
        !local_volume_is_in_use(view_node(v, other->node), record->name))
        mark_diverged(current, other, now_ns);
}

const Swarm__V1__VolumeCopy *volume_recognize_missed_move(const Swarm__V1__Volume *record,
                                                          uint64_t node)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node);

    for (size_t i = 0; copy != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *other = record->copies[i];

        if (other->node != 0 && other->n_users == 0 && was_moved_to(record, copy, other))
            return other;
        if (copy->n_users == 0 && was_moved_to(record, other, copy))
            return copy;
    }
    return NULL;
}

/* ---- copies that are unavailable ------------------------------------------------------------- */

static int64_t unavailable_since_ns(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);

    return (int64_t)(node != NULL ? node->n->status->since_ns : copy->since_ns);
}

/* Nodes before 1.7 reported no identity, so the hostname has to do. */
static bool is_same_data(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *other)
{
    if (copy->identity == NULL)
        return copy->node == 0 && strcmp(copy->hostname, other->hostname) == 0;
    return copy->identity->id == volume_copy_id(other) &&
           copy->identity->move == identity_of(other)->move;
}

/* A copy that existed beside the current one, such as a clone or an earlier import, is stale. */
static bool has_appeared_since(const Swarm__V1__VolumeCopy *copy,
                               const Swarm__V1__VolumeCopy *other, int64_t since_ns)
{
    int64_t imported_ns = (int64_t)identity_of(other)->imported_ns;

    if (is_same_data(copy, other))
        return (int64_t)other->since_ns >= since_ns - REJOIN_NS;
    return imported_ns != 0 && (int64_t)other->since_ns >= since_ns &&
           imported_ns >= since_ns - CLOCK_SKEW_NS;
}

/* True if @other seems to be @copy, on a machine that joined again shortly before @since_ns or later. */
static bool has_rejoined_as(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *other,
                            int64_t since_ns)
{
    return other->node > SW_MAX(copy->node, copy->former_node) && !other->outdated &&
           is_same_data(copy, other) && strcmp(copy->hostname, other->hostname) == 0 &&
           has_appeared_since(copy, other, since_ns);
}

/* True if the ID of @other is that of a third copy, or a task that was placed without @copy may have created it.
 * Its node must exist. Only the node of the last such task is recorded as the successor. */
static bool may_be_other_data(const struct view *v, const Swarm__V1__Volume *record,
                              const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *other)
{
    if (volume_copy_id(other) != 0 && is_recorded_elsewhere(record, other))
        return true;
    sw_list_each(l, &view_node(v, other->node)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (t->t->volume != NULL && t->t->volume->left &&
            local_volume_is_mounted_by(t, record->name))
            return true;
    }
    return copy->successor == other->node;
}

/* Return: the copy that takes the place of the unavailable @copy, or NULL. Any node can report an import under the
 * volume's name, so one on another node than that of @copy needs "volume use". */
static Swarm__V1__VolumeCopy *find_replacement(const struct view *v,
                                               const Swarm__V1__Volume *record,
                                               const Swarm__V1__VolumeCopy *copy)
{
    Swarm__V1__VolumeCopy *supplied = NULL;
    int64_t since_ns = unavailable_since_ns(v, copy);

    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *other = record->copies[i];
        const Swarm__V1__VolumeIdentity *identity = identity_of(other);

        /* Another slot may have been placed there before the former node was declared down. */
        if (other->n_users > 0 && copy->identity != NULL &&
            has_rejoined_as(copy, other, since_ns) && !volume_copy_is_unavailable(v, other))
            return other;
        if (other->n_users > 0 || !other->listed || other->outdated ||
            volume_copy_is_unavailable(v, other))
            continue;
        other->candidate |= has_appeared_since(copy, other, since_ns);
        if (other->candidate && is_same_data(copy, other) &&
            (copy->identity != NULL || !may_be_other_data(v, record, copy, other)) &&
            (copy->node == 0 || strcmp(copy->hostname, other->hostname) == 0))
            return other;
        if (other->node == copy->former_node && (identity->requested || identity->imported_ns != 0))
            supplied = other;
    }
    return copy->node == 0 && copy->n_users > 0 ? supplied : NULL;
}

static void replace(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy,
                    Swarm__V1__VolumeCopy *other, int64_t now_ns)
{
    Swarm__V1__VolumeStamp stamp = SWARM__V1__VOLUME_STAMP__INIT;

    volume_edit_hand_over(record, copy, other, now_ns);
    copy->successor = other->node;
    stamp.lineage = volume_copy_lineage(copy);
    stamp.epoch = other->epoch;
    if (stamp.lineage != 0 && !is_same_data(copy, other))
        volume_edit_set_stamp(other, &stamp);
}

/* If the node returns whose copy was taken to have rejoined, the other machine was a clone. */
static void check_return(const struct view *v, const Swarm__V1__Volume *record,
                         Swarm__V1__VolumeCopy *copy, int64_t now_ns)
{
    const Swarm__V1__VolumeCopy *successor = volume_copy_on(record, copy->successor);

    if (successor != NULL && is_same_data(copy, successor) &&
        !volume_copy_is_unavailable(v, copy)) {
        mark_diverged(successor, copy, now_ns);
        copy->successor = 0;
    }
}

/* A node that left before its first session is never declared down. */
static void skip_unused_node(const struct view *v, Swarm__V1__Volume *record,
                             Swarm__V1__VolumeCopy *copy, int64_t now_ns)
{
    const struct view_node *node = view_node(v, copy->node);

    if (node == NULL || node->n->status == NULL ||
        node->n->status->state != SWARM__V1__NODE_STATE__NODE_UNKNOWN)
        return;
    for (size_t i = 0; i < record->n_copies && copy->n_users + copy->n_departed > 0; i++) {
        if (has_rejoined_as(copy, record->copies[i], 0))
            volume_edit_hand_over(record, copy, record->copies[i], now_ns);
    }
}

/* As has_rejoined_as(), if the node of @copy never reported it. Only that node's removal decides this. */
static bool may_have_rejoined_as(const Swarm__V1__VolumeCopy *copy,
                                 const Swarm__V1__VolumeCopy *other, int64_t now_ns)
{
    return copy->identity == NULL && !copy->listed && copy->node != 0 && other->node > copy->node &&
           other->n_users == 0 && strcmp(copy->hostname, other->hostname) == 0 &&
           (int64_t)other->since_ns >= now_ns - REJOIN_NS;
}

bool volume_recognize_is_pending(const Swarm__V1__Volume *record, uint64_t node, int64_t now_ns)
{
    const Swarm__V1__VolumeCopy *other = volume_copy_on(record, node);

    for (size_t i = 0; other != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->n_users + copy->n_departed > 0 &&
            (has_rejoined_as(copy, other, now_ns) || may_have_rejoined_as(copy, other, now_ns)))
            return true;
    }
    return false;
}

/* The target of a recorded move may rejoin with a copy that nobody uses. That move was not missed. */
static void inherit_last_move(const Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; identity_of(copy)->move > copy->last_move && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *former = record->copies[i];

        if (former->n_users == 0 && !former->outdated &&
            former->last_move == identity_of(copy)->move && is_same_data(former, copy))
            copy->last_move = former->last_move;
    }
}

void volume_recognize(const struct view *v, Swarm__V1__Volume *record, int64_t now_ns)
{
    size_t unavailable = 0;

    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        inherit_last_move(record, copy);
        if (copy->node != 0 && !is_being_moved(v, record, copy) &&
            (identity_of(copy)->move > copy->last_move ||
             epoch_of(identity_of(copy)->stamp) > copy->epoch)) {
            catch_up(v, record, copy, now_ns);
            catch_up_without_lineage(v, record, copy, now_ns);
        }
        if (copy->outdated)
            check_return(v, record, copy, now_ns);
        skip_unused_node(v, record, copy, now_ns);
    }
    for (size_t i = 0; i < record->n_copies; i++)
        check_stale_target(v, record, record->copies[i], now_ns);
    for (size_t i = 0; i < record->n_copies; i++) {
        unavailable +=
            record->copies[i]->n_users > 0 && volume_copy_is_unavailable(v, record->copies[i]);
    }
    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];
        Swarm__V1__VolumeCopy *other;

        if (copy->n_users + copy->n_departed == 0 || !volume_copy_is_unavailable(v, copy))
            continue;
        /* This also notes the candidates, which must be known when a move ends much later. */
        other = find_replacement(v, record, copy);
        if (other != NULL && !is_being_moved(v, record, copy))
            replace(record, copy, other, now_ns);
    }
    /* Only now, because a volume that a user has supplied on the source takes precedence. */
    for (size_t i = 0; i < record->n_copies; i++)
        check_missing_source(v, record, record->copies[i], now_ns);
    for (size_t i = 0; unavailable == 0 && i < record->n_copies; i++)
        record->copies[i]->candidate = false;
}
