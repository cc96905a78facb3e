/* SPDX-License-Identifier: Apache-2.0
 * claims.c - write an answer of placement.c into the task: its claims, its note, or why it is pending.
 *
 * Clients show only the first 30 characters of a message by default. */
#include <assert.h>
#include <string.h>

#include "common/base/time.h"
#include "common/rules/task_status.h"
#include "manager/view/predicates.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/placement.h"
#include "manager/volume/policy.h"
#include "manager/volume/usage.h"
#include "manager/volume/writers.h"
#include "proto/pb.h"

static const char *tense(const struct volume_need *n)
{
    if (n->is_unreported)
        return "may be";
    return n->copy != NULL && n->copy->loss > VOLUME_LOSS(NODE_REMOVED) ? "was" : "is";
}

static void explain_move(const Swarm__V1__VolumeMove *move, const struct volume_need *n,
                         struct sw_buf *out)
{
    if (move->stage == MOVE_STAGE(ABORTING))
        sw_buf_printf(
            out,
            "waiting for volume %s: its move to %s was aborted, and %s has not released it yet",
            n->name, move->target_hostname, move->source_hostname);
    else if (moving_volume_holds_tasks(move))
        sw_buf_printf(out, SW_TASK_WAIT_MOVE "%s from %s to %s", n->name, move->source_hostname,
                      move->target_hostname);
    else
        sw_buf_printf(out, "waiting for volume %s: it is on %s, which %s, and its move %s", n->name,
                      n->hostname, n->why,
                      moving_volume_is_active(move) ? "has not ended" : "had only just ended");
}

static bool has_candidate(const struct volume_need *n)
{
    for (size_t i = 0; n->record != NULL && i < n->record->n_copies; i++) {
        if (n->record->copies[i]->candidate)
            return true;
    }
    return false;
}

static void advise(const struct volume_need *n, struct sw_buf *out)
{
    /* A folder cannot be moved, but the volumes that are apart from it can. */
    if (folder_is_name(n->name) &&
        (n->advice == NULL || strcmp(n->advice, VOLUME_ADVICE_MOVE) != 0))
        sw_buf_printf(out,
                      "; to run elsewhere, stop the service, copy the folder to another node and "
                      "run \"swarm volume use NODE/%s\"",
                      n->name);
    else if (n->advice != NULL)
        sw_buf_printf(out, "; %s", n->advice);
    else if (has_candidate(n))
        sw_buf_puts(
            out, "; another node now has a copy: run \"swarm volume use\" to continue with that");
}

void volume_answer_explain(const struct volume_answer *a, struct sw_buf *out)
{
    const struct volume_need *n = a->cause;
    char limit[SW_DURATION_MAX];

    if (a->move != NULL) {
        explain_move(a->move, n, out);
        return;
    }
    if (a->awaits_report) {
        sw_buf_printf(out,
                      "waiting for volume %s: a task that" SW_TASK_WAIT_STOPPING
                      " may write to it on %s",
                      n->name, n->hostname);
        if (n->why != NULL)
            sw_buf_printf(out, ", which %s", n->why);
        return;
    }
    if (n->why == NULL) {
        sw_buf_printf(
            out, "waiting for %s %s: a node may still report it, because " SW_TASK_WAIT_RESTORE,
            folder_noun(n->name), n->name);
        return;
    }
    sw_buf_printf(out, "waiting for %s %s: it %s on %s%s %s", folder_noun(n->name), n->name,
                  tense(n), n->hostname != NULL ? n->hostname : "a machine",
                  n->hostname != NULL ? ", which" : " that", n->why);
    if (n->wait_ns == SW_LOST_VOLUME_WAIT) {
        sw_buf_puts(out, " (" SW_LABEL_LOST_VOLUME "=wait)");
    } else if (n->wait_ns != 0) {
        sw_duration_format(n->wait_ns, limit);
        sw_buf_printf(
            out,
            "; after %s the task may start elsewhere without its data (" SW_LABEL_LOST_VOLUME ")",
            limit);
    }
    advise(n, out);
}

static Swarm__V1__VolumeClaim *claim_new(const struct volume_need *n, uint64_t node, int64_t now_ns)
{
    Swarm__V1__VolumeClaim *claim = pb_new(&swarm__v1__volume_claim__descriptor);
    const Swarm__V1__VolumeCopy *here = volume_copy_on(n->record, node);
    bool arrives = n->hostname != NULL && n->node == node;

    pb_set_string(&claim->name, n->name);
    claim->must_exist = arrives && n->must_exist;
    claim->left = !arrives && n->verdict == VOLUME_LEAVE;
    claim->epoch = arrives && n->is_bound ? n->copy->epoch : volume_epoch_after(n->record, now_ns);
    /* Otherwise an empty volume would be taken for the current copy of the other slots. */
    claim->must_exist |= claim->left && here != NULL && here->n_users > 0 && here->has_data;
    claim->must_exist &= !folder_is_name(n->name); /* the node would look for a volume */
    if (claim->must_exist && here != NULL)
        claim->id = volume_copy_id(here);
    if (here != NULL && here->n_users > 0) {
        claim->stamp = here->stamp != NULL ? pb_clone(here->stamp) : NULL;
    } else if (claim->left && n->copy != NULL && volume_copy_lineage(n->copy) != 0) {
        claim->stamp = pb_new(&swarm__v1__volume_stamp__descriptor);
        claim->stamp->lineage = volume_copy_lineage(n->copy);
        claim->stamp->epoch = claim->epoch;
        claim->stamp->failover = true;
    }
    return claim;
}

/* Rules 1 and 4. */
static void assert_claim_protects_data(const struct volume_need *n, uint64_t node,
                                       const Swarm__V1__VolumeClaim *claim)
{
    const Swarm__V1__VolumeCopy *here = volume_copy_on(n->record, node);

    if (n->is_bound && here != NULL && n->copy == here && here->has_data &&
        !folder_is_name(n->name))
        assert(claim->must_exist && claim->id == volume_copy_id(here) && !claim->left);
    if (claim->left && n->record != NULL)
        assert(claim->epoch > n->record->epoch || claim->epoch == UINT64_MAX);
}

static char *describe_departure(const struct volume_need *n, const struct view_task *task,
                                const struct view_node *node)
{
    const Swarm__V1__VolumeCopy *here = volume_copy_on(n->record, node->o->key);

    if (here != NULL &&
        volume_users_have(here->departed, here->n_departed,
                          (struct volume_slot){ task->service->o->name, task->t->slot }))
        return sw_asprintf(
            "returned to its earlier %s %s: what it has written since %s on %s, which %s",
            folder_noun(n->name), n->name, tense(n), n->hostname, n->why);
    return sw_asprintf(
        "started with %s %s %s: its data %s on %s, which %s",
        folder_is_name(n->name) || local_volume_on(node, n->name) != NULL ? "another" : "an empty",
        folder_noun(n->name), n->name, tense(n), n->hostname, n->why);
}

/* From now on, the task may write. That must count as a use after the restore even before it is reported,
 * and if the clock has been set back. */
static void note_use_after_restore(struct volume_batch *b, const char *name, uint64_t node)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_batch_get(b, name), node);
    uint64_t restored_ns = view_cluster(b->view)->restored_ns;

    if (copy != NULL && copy->has_data && copy->used_ns < restored_ns)
        volume_copy_on(volume_batch_edit(b, name), node)->used_ns = restored_ns;
}

void volume_answer_defer(const struct volume_answer *a, struct volume_tracker *t,
                         const struct view_task *task)
{
    const struct volume_slot slot = { task->service->o->name, task->t->slot };
    struct volume_batch *b = &t->batch;

    for (const struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        const struct view_node *node = view_node(b->view, n->node);
        Swarm__V1__VolumeCopy *copy;
        Swarm__V1__Volume *record;

        if (!n->was_written || n->is_bound || node == NULL ||
            view_cluster(b->view)->restored_ns == 0)
            continue;
        record = volume_inventory_open(b, &t->holders, n->name);
        copy = volume_edit_add_copy(record, node, b->now_ns);
        if (volume_copy_of(record, slot) == NULL)
            volume_writers_bind(record, copy, slot, b->now_ns);
    }
}

void volume_answer_bind(const struct volume_answer *a, struct volume_tracker *t,
                        const struct view_task *task)
{
    if (task->service == NULL || task->service->s->n_renamed_from > 0)
        return; /* placement.c makes it wait, even if a drain would leave the data */
    /* The stopping task may still have the port or the memory that this one needs. */
    if ((a->verdict != VOLUME_GO && a->verdict != VOLUME_CROWDED) ||
        task->t->slot > VOLUME_SLOTS_MAX)
        return;
    for (const struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        const struct volume_slot slot = { task->service->o->name, task->t->slot };

        if (n->node == a->node && n->must_exist && n->copy != NULL && n->copy->has_data &&
            n->copy->n_users > 0 && volume_copy_of(n->record, slot) == NULL)
            volume_edit_bind(NULL, volume_copy_on(volume_batch_edit(&t->batch, n->name), n->node),
                             slot);
    }
}

void volume_answer_apply(const struct volume_answer *a, struct volume_tracker *t,
                         const struct view_task *task, Swarm__V1__Task *edit)
{
    Swarm__V1__TaskVolume *placed;
    const struct view_node *home = view_node(t->batch.view, a->folder_node);
    /* After an outage or a drain, only the problem tells of the folder. */
    const bool leaves_folder = home != NULL && home->o->key != edit->node && edit->by_update &&
                               !volume_node_is_down(home) &&
                               mode_replicas(task->service->s->spec) == 1;

    if ((a->volumes.n == 0 && !leaves_folder) || !volume_policy_follows(task->service->s->spec))
        return;
    pb_free(edit->volume);
    edit->volume = placed = pb_new(&swarm__v1__task_volume__descriptor);
    for (const struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        Swarm__V1__VolumeClaim *claim = claim_new(n, edit->node, t->batch.now_ns);

        assert_claim_protects_data(n, edit->node, claim);
        if (!local_volume_is_read_only(task->service->s->spec, n->name) &&
            (edit->slot <= VOLUME_WRITER_SLOT_MAX || a->volumes.of_slot))
            claim->slot_hash =
                volume_writer_hash((struct volume_slot){ task->service->o->name, edit->slot });
        if (claim->must_exist && placed->expected[0] == '\0')
            pb_set_string(&placed->expected, n->name);
        if (claim->left && !placed->left) {
            placed->left = true;
            placed->note = describe_departure(n, task, view_node(t->batch.view, edit->node));
        }
        pb_add(&placed->n_claims, &placed->claims, claim);
    }
    if (!placed->left && leaves_folder) {
        placed->left = true;
        placed->note =
            sw_asprintf("started with another folder %s: its data is on %s, where it cannot run",
                        a->folder, view_node_name(home));
    }
    if (!placed->left && a->cause != NULL && a->cause->node == edit->node)
        placed->note = sw_asprintf("placed on %s, which has %s %s", a->cause->hostname,
                                   folder_noun(a->cause->name), a->cause->name);
    for (const struct volume_need *n = a->needs;
         n < a->needs + a->volumes.n && placed->note[0] == '\0'; n++) {
        const Swarm__V1__VolumeCopy *here = volume_copy_on(n->record, edit->node);

        if (here != NULL && here->outdated)
            placed->note = sw_asprintf("started with an outdated copy of %s %s",
                                       folder_noun(n->name), n->name);
    }
    (void)volume_usage_apply(&t->batch, &t->holders, NULL, task, edit, false);
    for (size_t i = 0; i < placed->n_claims; i++) {
        if (!local_volume_is_read_only(task->service->s->spec, placed->claims[i]->name))
            note_use_after_restore(&t->batch, placed->claims[i]->name, edit->node);
    }
}
