/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/orchestrator/predecessor.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/answer.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/task_status.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/view/stack/port_handover.h"
#include "proto/answer_list.h"
#include "proto/pb.h"

constexpr unsigned EXAMPLES_MAX = 64; /* recent tasks of a service that are looked at */

static bool has_run(const struct view_task *t)
{
    return t != nullptr && t->t->status != nullptr && t->t->status->running_ns != 0;
}

/* Return: a recent task that has reported its ports, and that has the current specification or else serves; or nullptr. */
static const struct view_task *find_example(struct orch_step *x, struct svc *s, bool is_current)
{
    const struct view_service *vs = view_service(x->view, s->key);
    unsigned n = 0;

    if (vs == nullptr || view_label(s->msg->spec->annotations, SW_LABEL_LISTEN_TIMEOUT) == nullptr)
        return nullptr;
    for (struct sw_list *l = vs->tasks.prev; l != &vs->tasks && n++ < EXAMPLES_MAX; l = l->prev) {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        if (has_run(vt) && vt->t->status->n_listening > 0 &&
            (is_current ? relation_is_clean(x, s, vt) : slot_task_serves(x, vt->t)))
            return vt;
    }
    return nullptr;
}

static const struct view_task *find_in_slot(const struct orch_step *x, const struct svc *s,
                                            uint64_t slot_id)
{
    const struct slot *slot = cache_slot(s, slot_id);

    for (uint32_t i = slot != nullptr ? slot->n_tasks : 0; i-- > 0;) {
        const struct view_task *vt = view_task(x->view, slot->tasks[i]);

        if (has_run(vt))
            return vt;
    }
    return nullptr;
}

static void set_ports(Swarm__V1__Task *t, const uint32_t *ports, size_t n)
{
    if (n == 0)
        return;
    t->awaited_ports = memcpy(sw_calloc(n, sizeof(*ports)), ports, n * sizeof(*ports));
    t->n_awaited_ports = n;
}

static void set_answers(Swarm__V1__TaskExpectation *to, Swarm__V1__TaskAnswer *const *answers,
                        size_t n)
{
    while (to->n_answers > 0)
        pb_free(to->answers[--to->n_answers]);
    for (size_t i = 0; i < n; i++)
        pb_add(&to->n_answers, &to->answers, pb_clone(answers[i]));
}

/* A task of the same specification knows them best, as in a rollback or after the first replica of an update. A
 * release that crashes at its start passes on the ports that it has awaited. A renamed service has those of its former name.
 * Return: true in that last case. */
static bool pass_on_ports(struct orch_step *x, struct svc *s, const struct view_task *predecessor,
                          Swarm__V1__Task *t)
{
    const struct view_task *from =
        t->spec_version == s->msg->spec_version ? find_example(x, s, true) : nullptr;
    const Swarm__V1__StackHandover *handover = nullptr;

    if (from == nullptr)
        from = predecessor;
    if (has_run(from))
        set_ports(t, from->t->status->listening, from->t->status->n_listening);
    else if (from != nullptr)
        set_ports(t, from->t->awaited_ports, from->t->n_awaited_ports);
    else if ((handover = stack_handover_to(x->view, s->msg)) != nullptr)
        set_ports(t, handover->listening, handover->n_listening);
    return handover != nullptr;
}

static void expect_like(struct orch_step *x, struct svc *s, const struct view_task *predecessor,
                        Swarm__V1__TaskExpectation *out)
{
    const Swarm__V1__Task *was = predecessor->t;

    out->is_required = !relation_is_clean(x, s, predecessor);
    if (has_run(predecessor)) {
        set_answers(out, was->status->answers, was->status->n_answers);
    } else if (was->expectation != nullptr) {
        set_answers(out, was->expectation->answers, was->expectation->n_answers);
        out->is_required |= was->expectation->is_required;
    }
}

void predecessor_pass_on(struct orch_step *x, struct svc *s, uint64_t slot_id, Swarm__V1__Task *t)
{
    const bool is_watched = status_watches_ports(s->msg->spec->annotations);
    const struct view_task *in_slot = is_watched ? find_in_slot(x, s, slot_id) : nullptr;
    const struct view_task *from = in_slot != nullptr ? in_slot : view_task(x->view, t->replaces);
    bool is_renamed;

    if (from == nullptr && is_watched)
        from = find_example(x, s, false);
    is_renamed = pass_on_ports(x, s, from, t);
    if (!is_watched || t->n_awaited_ports == 0)
        return;
    t->expectation = pb_new(&swarm__v1__task_expectation__descriptor);
    t->expectation->is_required = is_renamed;
    if (from != nullptr)
        expect_like(x, s, from, t->expectation);
    t->expectation->is_required &= t->spec_version == s->msg->spec_version;
    t->expectation->has_dependents = t->expectation->is_required && dependency_is_needed(x, s);
    if (in_slot != nullptr && slot_task_serves(x, in_slot->t) &&
        !txn_is_deleted(x->txn, in_slot->o->key)) {
        Swarm__V1__Task *old = txn_edit_task(x->txn, in_slot);

        old->question = SW_MAX(old->question + 1, (uint64_t)x->now_ns);
        t->expectation->asked = in_slot->o->key;
    }
}

/* An answer that is late says nothing yet, so the earlier one remains. Return: false if there is such an answer. */
static bool take_answers(Swarm__V1__TaskExpectation *to, const Swarm__V1__TaskExpectation *earlier,
                         const Swarm__V1__TaskStatus *old)
{
    bool is_complete = true;

    set_answers(to, nullptr, 0);
    for (size_t i = 0; i < old->n_answers; i++) {
        const Swarm__V1__TaskAnswer *a = old->answers[i];

        if (a->status == SW_ANSWER_LATE) {
            is_complete = false;
            a = answer_find(earlier->answers, earlier->n_answers, a->route, a->port);
        }
        if (a != nullptr)
            pb_add(&to->n_answers, &to->answers, pb_clone(a));
    }
    return is_complete;
}

/* The awaited ports can be days old, and include one that was open for a moment, like a passive port of FTP.
 * Return: the number of those that @old still has, which are written to @out. */
static size_t list_open_ports(const Swarm__V1__Task *t, const Swarm__V1__TaskStatus *old,
                              uint32_t out[static SW_TASK_LISTENING_MAX])
{
    size_t n = 0;

    for (size_t i = 0; i < t->n_awaited_ports; i++) {
        for (size_t k = 0; k < old->n_listening && n < SW_TASK_LISTENING_MAX; k++) {
            if (old->listening[k] == t->awaited_ports[i])
                out[n++] = old->listening[k];
        }
    }
    return n;
}

/* @old: the task that was asked, or nullptr if it has been deleted. */
static void update_task(struct slot_eval *v, struct entry *e, const Swarm__V1__Task *old,
                        bool awaits_answers)
{
    const bool has_answered = old != nullptr && old->status->answered == old->question;
    const bool is_over = old == nullptr || slot_is_over(v->x, old);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskExpectation *next = nullptr;
    uint32_t ports[SW_TASK_LISTENING_MAX];
    bool is_complete, has_closed_port;
    Swarm__V1__Task *t;
    size_t n_ports;

    if (!has_answered && !is_over)
        return;
    next = pb_clone(e->t->expectation);
    is_complete = old == nullptr || take_answers(next, e->t->expectation, old->status) || is_over;
    n_ports = has_answered ? list_open_ports(e->t, old->status, ports) : 0;
    /* If there is a task of the new specification, the ports are its own. */
    has_closed_port = n_ports > 0 && n_ports < e->t->n_awaited_ports &&
                      find_example(v->x, v->svc, true) == nullptr;
    if (!(awaits_answers && is_complete) && !has_closed_port && pb_equal(next, e->t->expectation))
        return;
    if (is_complete)
        next->asked = 0;
    t = txn_edit_task(v->x->txn, e->vt);
    pb_free(t->expectation);
    t->expectation = sw_steal(next);
    if (has_closed_port) {
        memcpy(t->awaited_ports, ports, n_ports * sizeof(*ports));
        t->n_awaited_ports = n_ports;
    }
    e->t = t;
}

void predecessor_update(struct slot_eval *v)
{
    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        const enum sw_task_reason reason = status_reason(e->t);
        const bool awaits_answers =
            reason == SW_REASON_NOT_ANSWERING || reason == SW_REASON_WRONG_ANSWER;
        const struct view_task *old;

        if (e->t->expectation == nullptr || e->t->expectation->asked == 0 || !status_wanted(e->t) ||
            !(awaits_answers || reason == SW_REASON_NOT_LISTENING ||
              reason == SW_REASON_NOT_HEALTHY_YET))
            continue;
        old = view_task(v->x->view, e->t->expectation->asked);
        update_task(v, e, old != nullptr ? old->t : nullptr, awaits_answers);
    }
}
