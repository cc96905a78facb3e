/* SPDX-License-Identifier: Apache-2.0
 * claims.c - carry out an answer of placement.c: write the homes, and the task's claims, its note, or why it
 * is pending.
 *
 * Clients show only the first 30 characters of a message by default. */
#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/backup_mount.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"
#include "manager/view/status.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/last_backup.h"
#include "manager/volume/logs/untied.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/placement.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/unknown_image.h"
#include "proto/pb.h"

/* The newest ones of a service. If more have been created since a task, one of them soon reports the image's VOLUMEs. */
#define TASKS_SEARCHED 64

/* ---- waits ----------------------------------------------------------------------------------- */

static const char *tense(const Swarm__V1__VolumeCopy *home)
{
    return home != NULL && home->loss > VOLUME_LOSS(NODE_REMOVED) ? "was" : "is";
}

static void explain_move(const Swarm__V1__VolumeMove *move, const struct volume_wait *w,
                         struct sw_buf *out)
{
    if (move->stage == MOVE_STAGE(ABORTING))
        sw_buf_printf(
            out,
            "waiting for volume %s: its move to %s was aborted, and %s has not released it yet",
            w->need->name, move->target_hostname, move->source_hostname);
    else if (moving_volume_holds_tasks(move))
        sw_buf_printf(out, SW_TASK_WAIT_MOVE "%s from %s to %s", w->need->name,
                      move->source_hostname, move->target_hostname);
    else
        sw_buf_printf(out,
                      "waiting for volume %s: it is on %s, which %s, and its move %s; if that node "
                      "will not return, run \"swarm node rm --force %s\"",
                      w->need->name, w->hostname, w->why,
                      moving_volume_is_active(move) ? "has not ended" : "had only just ended",
                      w->hostname);
}

static void advise_use(const struct view *v, const struct volume_wait *w, const char *words,
                       const char *option, struct sw_buf *out)
{
    const struct volume_need *n = w->need;

    sw_buf_printf(out, "; %s \"swarm volume use %s", words, option);
    /* "--from" names a home. A copy that the task has only found is none yet. */
    if (n->home != NULL && n->home->n_users > 0 && volume_count_homes(n->record) > 1)
        sw_buf_printf(out, "--from %s ", node_argument_of_copy(v, n->home));
    sw_buf_printf(out, "%s/%s\"", w->target != NULL ? w->target : "NODE", n->name);
}

static void advise_restore(const struct view *v, const struct volume_wait *w, struct sw_buf *out)
{
    const struct volume_need *n = w->need;
    const int64_t saved_ns = volume_last_backup_ns(v, n->name, n->home);
    char time[SW_RFC3339_MAX];

    if (saved_ns != 0) {
        /* The text is stored, so an age would become wrong. */
        sw_rfc3339(saved_ns - saved_ns % SW_NS_PER_S, time);
        sw_buf_printf(out, "; to restore its backup of %s", time);
    } else if (resource_find(v, RESOURCE_BACKUP_SCHEDULE, "") != NULL) {
        sw_buf_puts(out, "; no backup of it is recorded, but to look for one");
    } else {
        sw_buf_puts(out, "; no backups are scheduled");
        return;
    }
    sw_buf_puts(out, ", run \"swarm volume restore ");
    if (folder_is_name(n->name)) { /* a restore does not write to paths of the host */
        SW_CLEANUP(sw_free_ptr) char *saved_as = sw_backup_bind_name(n->name);

        sw_buf_printf(out, "--name NEW %s/%s\"", n->home->hostname, saved_as);
        advise_use(v, w, "then copy the files of NEW to that path on a node, and run", "", out);
    } else if (w->reason == SW_REASON_VOLUME_DOWN) {
        sw_buf_printf(out, "--lost-node %s\"", node_argument_of_copy(v, n->home));
    } else if (volume_count_homes(n->record) > 1) {
        sw_buf_printf(out, "%s/%s\"", n->home->hostname, n->name);
    } else {
        sw_buf_printf(out, "%s\"", n->name);
    }
}

/* Users obey the first advice, so that which loses the least comes first. */
static void advise_on_loss(const struct view *v, const struct volume_wait *w, struct sw_buf *out)
{
    const Swarm__V1__VolumeCopy *home = w->need->home;

    if (w->reason == SW_REASON_VOLUME_DOWN)
        sw_buf_puts(out, home != NULL && home->node == 0
                             ? "; let that machine join again if you can"
                             : "; bring that node back if you can");
    if (home != NULL)
        advise_restore(v, w, out);
    advise_use(v, w, SW_TASK_LAST_RESORT ", to start without the data, run", "--empty ", out);
}

static void explain_home(const struct view *v, const struct volume_wait *w, const char *detail,
                         struct sw_buf *out)
{
    const char *name = w->need->name;
    char limit[SW_DURATION_MAX];

    sw_buf_printf(out, "it %s on %s, which %s%s", tense(w->need->home), w->hostname, w->why,
                  detail);
    if (w->limit_ns == SW_LOST_VOLUME_WAIT) {
        sw_buf_puts(out, " (" SW_LABEL_LOST_VOLUME "=wait)");
    } else if (w->limit_ns != 0) {
        sw_duration_format(w->limit_ns, limit);
        sw_buf_printf(
            out,
            "; after %s the task may start elsewhere without its data (" SW_LABEL_LOST_VOLUME ")",
            limit);
    }
    if (w->reason == SW_REASON_VOLUME_DOWN || w->reason == SW_REASON_VOLUME_MISSING)
        advise_on_loss(v, w, out);
    else if (folder_is_name(name))
        advise_use(v, w, "to run elsewhere, copy the folder and run", "", out);
    else
        sw_buf_printf(out, "; to run elsewhere, run \"swarm volume move %s %s\"", name,
                      w->target != NULL ? w->target : "NODE");
}

void volume_answer_explain(const struct volume_answer *a, const char *detail, struct sw_buf *out)
{
    const struct volume_wait *w = &a->wait;
    const char *name = w->need->name;
    const Swarm__V1__VolumeCopy *there = volume_copy_on(w->need->record, a->node);

    if (a->move != NULL) {
        explain_move(a->move, w, out);
        return;
    }
    sw_buf_printf(out, "waiting for %s %s: ", folder_noun(name), name);
    if (w->reason == SW_REASON_VOLUME_HELD) {
        if (w->need->home != NULL)
            sw_buf_printf(out, "it %s on %s, but %s has other data", tense(w->need->home),
                          node_argument_of_copy(a->question.view, w->need->home), w->hostname);
        else
            sw_buf_printf(out, "it has no current copy, and %s has one that may be out of date",
                          w->hostname);
        advise_use(a->question.view, w, "choose one with", "", out);
        return;
    }
    if (w->lacks != NULL)
        sw_buf_printf(out,
                      "%s has no volume %s that is bound to it; to run there, run \"swarm volume "
                      "create -o type=none -o o=bind -o device=%s %s\" on that node",
                      w->hostname, w->lacks, name, w->lacks);
    else if (w->reason == SW_REASON_VOLUME_NOT_REPORTED)
        sw_buf_printf(out,
                      "%s may have it, and has not reported since the swarm was restored; if that "
                      "node will not return, run \"swarm node rm --force %s\"",
                      w->hostname, w->hostname);
    else if (w->reason == SW_REASON_VOLUME_OCCUPIED && there != NULL && there->n_users > 0)
        sw_buf_printf(
            out,
            "it is needed on %s, which has the data of another replica; add a node, or give up "
            "that data with \"swarm volume rm %s/%s\"",
            w->hostname, w->hostname, name);
    else if (w->reason == SW_REASON_VOLUME_OCCUPIED)
        sw_buf_printf(out,
                      "it is needed on %s, which has other data under that name; to continue with "
                      "that, run \"swarm volume use %s/%s\"",
                      w->hostname, w->hostname, name);
    else if (w->reason == SW_REASON_VOLUME_MOVE_FAILED)
        sw_buf_printf(out,
                      "its move waits for %s, which is down; if that node will not return, run "
                      "\"swarm node rm --force %s\"",
                      w->hostname, w->hostname);
    else if (w->reason == SW_REASON_VOLUME_STOPPING)
        sw_buf_printf(out, "a task that is still stopping may write to it on %s%s%s", w->hostname,
                      w->why != NULL ? ", which " : "", w->why != NULL ? w->why : "");
    else
        explain_home(a->question.view, w, detail, out);
}

/* ---- records --------------------------------------------------------------------------------- */

static struct volume_slot slot_of(const struct volume_answer *a)
{
    return (struct volume_slot){ a->question.task->service->o->name, a->question.task->t->slot };
}

/* The answer points into the stored record or into the working copy, whose entries have the same positions. */
static Swarm__V1__VolumeCopy *in_record(Swarm__V1__Volume *record, const struct volume_need *n,
                                        const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; copy != NULL && i < n->record->n_copies; i++) {
        if (n->record->copies[i] == copy) {
            assert(i < record->n_copies && record->copies[i]->node == copy->node);
            return record->copies[i];
        }
    }
    return NULL;
}

void volume_answer_release(const struct volume_answer *a, struct volume_tracker *t)
{
    for (const struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        const Swarm__V1__VolumeCopy *copies[] = { n->home, n->bound };

        for (size_t i = 0; i < SW_ARRAY_LEN(copies); i++) {
            Swarm__V1__VolumeCopy *copy;

            if (copies[i] == NULL || copies[i]->has_data || copies[i]->n_users == 0 ||
                copies[i]->leaving || copies[i]->node == a->node)
                continue;
            copy = in_record(volume_batch_edit(&t->batch, n->name), n, copies[i]);
            copy->leaving = true;
            copy->successor = a->node;
            /* The others must then choose a node on which this task can run too. */
            if (n->bound == NULL)
                volume_edit_bind(NULL, copy, slot_of(a));
        }
    }
}

void volume_answer_bind(const struct volume_answer *a, struct volume_tracker *t)
{
    /* The stopping task may still have the port or the memory that this one needs. */
    if (a->verdict != VOLUME_GO && a->verdict != VOLUME_CROWDED)
        return;
    for (const struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        if (n->is_tied && n->home->node == a->node && n->home->n_users > 0 &&
            volume_copy_of(n->record, slot_of(a)) == NULL && slot_of(a).number <= VOLUME_SLOTS_MAX)
            volume_edit_bind(NULL, in_record(volume_batch_edit(&t->batch, n->name), n, n->home),
                             slot_of(a));
    }
}

/* True if the folder of @n stands for a volume that @node lacks, or has bound to another path. */
static bool is_unbound(const struct volume_answer *a, const struct volume_need *n,
                       const struct view_node *node)
{
    const struct sw_strs *bound = &a->volumes.bound;
    char name[FOLDER_NAME_BYTES];

    for (size_t i = 0; i < bound->n; i += 2) {
        const char *path = bound_volume_path_on(node, bound->v[i]);

        if (strcmp(bound->v[i + 1], n->name) == 0)
            return path == NULL || strcmp(folder_name(path, name), n->name) != 0;
    }
    return false;
}

/* A reader needs no home of its own, but its group may have a writer that is placed later. */
static bool needs_home(const struct volume_answer *a, const struct volume_need *n,
                       const struct view_node *node)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs group = { 0 };
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, n->name);

    if ((reported != NULL && reported->mounted) || folder_is_exempt(node, n->name) ||
        slot_of(a).number > VOLUME_SLOTS_MAX || (n->left == NULL && is_unbound(a, n, node)))
        return false;
    if (n->home != NULL || (n->flags & LOCAL_WRITABLE))
        return true;
    volume_group_names(a->question.task->service->s->spec, &group);
    return sw_strs_has(&group, n->name);
}

/* @slot has left @home. What the remaining replicas write there must not count as its data. */
static void pass_on(Swarm__V1__VolumeCopy *home, const Swarm__V1__ServiceSpec *spec,
                    struct volume_slot slot)
{
    const Swarm__V1__VolumeUser *user = volume_users_find(home->users, home->n_users, slot.service);

    if (user != NULL && user->n_slots > 0 && home->slot == volume_slot_key(spec, slot.number))
        home->slot = volume_slot_key(spec, user->slots[0]);
}

/* Rules 1 and 2. Return: the home of @n, which is on @node. */
static const Swarm__V1__VolumeCopy *settle(const struct volume_answer *a, struct volume_tracker *t,
                                           const struct volume_need *n,
                                           const struct view_node *node)
{
    const struct volume_slot slot = slot_of(a);
    const Swarm__V1__ServiceSpec *spec = a->question.task->service->s->spec;
    const bool is_ordinary = (n->flags & LOCAL_ORDINARY) != 0;
    struct volume_batch *b = &t->batch;
    Swarm__V1__VolumeCopy *former, *here, *shared;
    Swarm__V1__Volume *record;
    bool is_new;

    if (n->home != NULL && n->home == n->bound && n->home->node == node->o->key &&
        !n->home->leaving && n->home->token != 0 &&
        (!is_ordinary || (n->home->has_data && !n->home->ties_when_written)) &&
        volume_home_holder(n->record, n->home) == NULL)
        return n->home;
    record = volume_inventory_open(b, &t->holders, n->name);
    former = in_record(record, n, n->home);
    here = volume_edit_add_copy(record, node, b->now_ns);
    is_new = here->n_users == 0;
    /* Invariant 5. */
    assert(former == NULL || former->n_users == 0 ||
           (volume_home_holder(record, former) == NULL && t->unreported.node == 0) ||
           volume_policy_wait_ns(b->view, spec, record, former) != SW_LOST_VOLUME_WAIT);
    if (is_new || here->token == 0)
        volume_decide_home(b, record, here);
    /* With a limited wait, a replica takes over the home of one that was scaled away (is_occupied()). */
    if (is_new || (former != here && here->slot > mode_replicas(spec) &&
                   volume_policy_replicas_per_node(spec) == 1))
        here->slot = volume_slot_key(spec, slot.number);
    if (former != NULL && former != here) {
        /* Invariant 2. */
        assert(n->left != NULL || !n->is_tied || !volume_record_is_consistent(record));
        volume_decide_leave(former, here);
    }
    shared = volume_copy_of(record, slot);
    if (shared != here)
        volume_edit_bind(shared, here, slot);
    if (shared != NULL && shared != here)
        pass_on(shared, spec, slot);
    here->leaving = false;
    here->successor = 0;
    if (is_ordinary) {
        here->has_data = true;
        here->ties_when_written = false;
    }
    if (record->ties_nothing || (n->flags & LOCAL_NOT_DATA))
        volume_untied_update(b, record);
    if (n->left != NULL && former != here && !record->ties_nothing) {
        volume_edit_diverge(former, here, b->now_ns);
        volume_decide_others(b, record, here, VOLUME_OTHERS_DIVERGE);
    } else if (is_new ||
               volume_policy_wait_ns(b->view, NULL, record, here) != SW_LOST_VOLUME_WAIT) {
        volume_decide_others(b, record, here, VOLUME_OTHERS_UNDECIDED);
    }
    volume_batch_pin(b, n->name);
    return here;
}

static Swarm__V1__VolumeClaim *claim_new(const struct volume_need *n,
                                         const Swarm__V1__VolumeCopy *home)
{
    Swarm__V1__VolumeClaim *claim = pb_new(&swarm__v1__volume_claim__descriptor);

    pb_set_string(&claim->name, n->name);
    claim->left = n->left != NULL;
    if (home == NULL)
        return claim;
    /* Invariant 3. */
    assert(home->token != 0 && home->n_users > 0 && !home->outdated);
    claim->must_exist = home->written && !folder_is_name(n->name);
    claim->id = home->id;
    if (n->flags & LOCAL_WRITABLE) {
        claim->token = home->token;
        claim->slot = home->slot;
    }
    return claim;
}

/* With a limited wait, a task may be placed on a node that lacks a bound volume. It creates an ordinary one. */
static void claim_unbound(const struct volume_answer *a, struct volume_tracker *t,
                          const struct view_node *node, Swarm__V1__TaskVolume *placed)
{
    for (size_t i = 0; i < a->volumes.bound.n; i += 2) {
        const struct volume_need n = { .name = a->volumes.bound.v[i],
                                       .flags = LOCAL_WRITABLE | LOCAL_ORDINARY };

        if (needs_home(a, &n, node))
            pb_add(&placed->n_claims, &placed->claims, claim_new(&n, settle(a, t, &n, node)));
    }
}

/* Such a task may yet start, and then report a VOLUME. @t may be NULL. */
static bool is_unstarted(const struct view_task *t)
{
    return t != NULL && t->t->node != 0 && status_state(t->t) < SWARM__V1__TASK_STATE__TASK_READY;
}

/* During an update, or after scaling, that need not be the task that is replaced. */
static bool slot_has_unstarted(const struct volume_question *q)
{
    const struct sw_list *tasks = q->task->service != NULL ? &q->task->service->tasks : NULL;
    size_t n = 0;

    if (tasks == NULL)
        return false;
    for (struct sw_list *l = tasks->prev; l != tasks && n++ < TASKS_SEARCHED; l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t != q->task && t->t->slot == q->task->t->slot && is_unstarted(t))
            return true;
    }
    return is_unstarted(view_task(q->view, q->task->t->replaces));
}

void volume_answer_apply(const struct volume_answer *a, struct volume_tracker *t,
                         Swarm__V1__Task *edit)
{
    const struct view_node *node = view_node(t->batch.view, edit->node);
    Swarm__V1__TaskVolume *placed;

    if (a->volumes.n == 0 && (t->unreported.node != 0 || slot_has_unstarted(&a->question)))
        unknown_image_hold(t->batch.txn, a->question.task);
    if (a->volumes.n == 0 || !volume_policy_follows(a->question.task->service->s->spec))
        return;
    pb_free(edit->volume);
    edit->volume = placed = pb_new(&swarm__v1__task_volume__descriptor);
    for (const struct volume_need *n = a->needs; n < a->needs + a->volumes.n; n++) {
        Swarm__V1__VolumeClaim *claim;

        if (n->left != NULL && !placed->left) {
            const Swarm__V1__VolumeCopy *here = volume_copy_on(n->record, edit->node);

            placed->left = true;
            placed->note = sw_asprintf(
                "started with %s %s %s: its data %s on %s, which %s",
                folder_is_name(n->name) || (here != NULL && here->listed) ? "another" : "an empty",
                folder_noun(n->name), n->name, tense(n->home), n->home->hostname, n->left);
        }
        claim = claim_new(n, needs_home(a, n, node) ? settle(a, t, n, node) : NULL);
        if (claim->must_exist && placed->expected[0] == '\0')
            pb_set_string(&placed->expected, n->name);
        pb_add(&placed->n_claims, &placed->claims, claim);
        volume_tracker_note_placed(t, n->name, edit->node);
    }
    claim_unbound(a, t, node, placed);
    if (!placed->left && a->wait.need != NULL && a->node == edit->node)
        placed->note = sw_asprintf("placed on %s, which has %s %s", view_node_name(node),
                                   folder_noun(a->wait.need->name), a->wait.need->name);
}
