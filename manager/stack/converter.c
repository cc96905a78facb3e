/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/converter.h"

#include <assert.h>

#include "common/rules/label.h"
#include "manager/stack/conversions.h"
#include "manager/storage/replication/request.h"
#include "manager/view/slot_mount.h"
#include "manager/volume/replicated/conversion.h"
#include "manager/volume/replicated/mount.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

#define GATHER_MS  100 /* collects the changes that concern conversions */
#define WORKING_MS 500
#define BLOCKED_MS 5000

/* ---- one stack ------------------------------------------------------------------------------- */

bool stack_volume_is_being_copied(const Swarm__V1__ReplicatedVolume *record)
{
    return record != NULL && (record->conversion_requested || record->to_local != 0);
}

void stack_clear_replicated_sources(Swarm__V1__Stack *s)
{
    while (s->n_replicated_sources > 0)
        sw_free(s->replicated_sources[--s->n_replicated_sources]);
}

/* Each further attempt would stop the services again, so only the next deploy with the option makes one. */
static void record_failure(struct stack_step *x, const char *volume, const char *why)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("volume %s: %s", volume, why);

    pb_set_string(&x->stack->replication_error, text);
    stack_clear_replicated_sources(x->stack);
}

/* Adds the conversion of @first, and of those in its group that have the same action, to @x. */
static int convert_group(const struct conversions *p, const struct conversion *first,
                         const struct stack_writes *writes, struct txn *x, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const bool to_local = first->action == CONVERSION_REVERT;

    for (size_t i = 0; i < p->n; i++) {
        const struct conversion *c = p->v[i];
        const bool is_declared = c->mount != NULL && !slot_mount_is_added(c->mount);
        Swarm__V1__Annotations volume = SWARM__V1__ANNOTATIONS__INIT;
        Swarm__V1__Label label = SWARM__V1__LABEL__INIT, *labels[] = { &label };

        if (c->group != first->group || c->action != first->action)
            continue;
        label.key = (char *)(uintptr_t)SW_LABEL_STACK;
        label.value = (char *)(uintptr_t)p->stack;
        volume.name = (char *)(uintptr_t)c->name;
        volume.labels = is_declared ? c->mount->volume_labels : labels;
        volume.n_labels = is_declared ? c->mount->n_volume_labels : SW_ARRAY_LEN(labels);
        if (replicator_request(p->replicator,
                               &(struct replicator_request){
                                   .action = to_local ? REPLICATOR_TO_LOCAL : REPLICATOR_FROM_LOCAL,
                                   .volume = &volume },
                               x, err) < 0)
            return err->code;
        sw_strs_add(&names, c->name);
    }
    return writes->convert_together(p->view, &names, !to_local, x, err);
}

/* A transaction cannot lose changes, so the conversion is tried in another one first. */
static void begin(const struct conversions *p, const struct conversion *c, struct stack_step *x)
{
    struct txn *trial = txn_new_trial(x->txn);
    struct sw_err err;
    const int r = convert_group(p, c, x->writes, trial, &err);

    txn_free(trial);
    if (r == 0) {
        (void)convert_group(p, c, x->writes, x->txn, &err);
    } else if (r != SW_E_UNAVAILABLE && !p->has_failed) {
        record_failure(x, c->name, err.msg);
        /* Its tasks wait for the conversion, and can run on the local volume instead. */
        if (c->action == CONVERSION_ADOPT && !c->names_driver)
            (void)x->writes->convert(x->view, c->name, false, x->txn, &err);
    }
}

static bool group_has_obstacle(const struct conversions *p, size_t group)
{
    for (size_t i = 0; i < p->n; i++) {
        if (p->v[i]->group == group && p->v[i]->obstacle != NULL)
            return true;
    }
    return false;
}

int64_t stack_replicate_step(struct replicator *replicator, struct stack_step *x)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };
    const Swarm__V1__StackAttempt__Phase phase = x->stack->attempt->phase;
    int64_t delay_ms = STACK_NEVER;

    if (phase == STACK_PHASE(APPLYING))
        return STACK_NEVER;
    conversions_plan_stored(&p, x->view, replicator, x->name, x->now_ns);
    for (size_t i = 0; p.setting != STACK_REPLICATION(OFF) && !p.has_failed && i < p.n; i++) {
        if (*replicated_conversion_failure(x->view, p.v[i]->name) != '\0') {
            record_failure(x, p.v[i]->name, replicated_conversion_failure(x->view, p.v[i]->name));
            return WORKING_MS;
        }
    }
    for (size_t i = 0; i < p.n; i++) {
        const struct conversion *c = p.v[i];

        if (stack_volume_is_being_copied(c->record))
            delay_ms = WORKING_MS;
        /* While a revision is verified, its steps may run, and a stop would count against it. */
        if (c->action <= CONVERSION_CREATE ||
            (conversion_stops_tasks(c) && phase != STACK_PHASE(DONE) && !p.has_failed))
            continue;
        if (!replicator_probe(replicator) ||
            (conversion_stops_tasks(c) && conversions_delay(&p, c) != NULL)) {
            delay_ms = SW_MIN(delay_ms, group_has_obstacle(&p, c->group) ? BLOCKED_MS : WORKING_MS);
            continue;
        }
        begin(&p, c, x);
        return p.has_failed ? BLOCKED_MS : WORKING_MS;
    }
    if (p.setting == STACK_REPLICATION(UNDOING) && phase == STACK_PHASE(DONE) && !p.has_failed &&
        delay_ms == STACK_NEVER)
        x->stack->replication = STACK_REPLICATION(OFF);
    return delay_ms;
}

int64_t stack_replicate_progress_ns(const struct view *v, const struct view_service *s,
                                    int64_t now_ns)
{
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;
    int64_t at_ns = 0;

    for (size_t i = 0; i < c->n_mounts; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *name = replicated_mount_name(c->mounts[i], s->s->spec->annotations, s->o->id, 1);
        const Swarm__V1__Resource *r =
            name != NULL ? resource_find(v, RESOURCE_REPLICATED_VOLUME, name) : NULL;
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);

        if (stack_volume_is_being_copied(record))
            return now_ns;
        if (r != NULL && record != NULL && record->imported)
            at_ns = SW_MAX(at_ns, (int64_t)r->meta->updated_ns);
    }
    return at_ns;
}

/* ---- all stacks ------------------------------------------------------------------------------ */

static void note_converting(struct stack_converter *l, const char *name)
{
    if (!sw_strs_has(&l->stacks, name))
        sw_strs_add(&l->stacks, name);
    l->has_news = true;
}

/* Return: true if @service, which may be NULL, belongs to a stack with the setting. */
static bool note_user(struct stack_converter *l, const Swarm__V1__Service *service)
{
    const char *name = service != NULL ? stack_name_of(service->spec->annotations) : NULL;
    const Swarm__V1__Stack *stack = name != NULL ? stack_find(l->view, name) : NULL;

    if (stack == NULL || stack->replication != STACK_REPLICATION(ON))
        return false;
    note_converting(l, name);
    return true;
}

/* Likewise if a service has data in the local volume @record. */
static bool note_volume(struct stack_converter *l, const Swarm__V1__Volume *record)
{
    bool found = false;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        for (size_t k = 0; record->copies[i]->has_data && k < record->copies[i]->n_users; k++) {
            const struct view_object *s =
                view_by_name(l->view, VIEW_SERVICE, record->copies[i]->users[k]->service);

            found |= note_user(l, s != NULL ? s->msg : NULL);
        }
    }
    return found;
}

bool stack_converter_on_change(struct stack_converter *l, const struct view_change *c)
{
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_STACK);
    const Swarm__V1__Stack *s =
        r != nullptr && c->after != nullptr ? stack_of(l->view, r) : nullptr;

    if (s != nullptr && s->attempt->phase != STACK_PHASE(APPLYING)) {
        note_converting(l, r->name);
        return true;
    }
    /* A further replica may have a local volume from before the setting. */
    return (c->kind == VIEW_VOLUME && note_volume(l, c->after)) ||
           (c->kind == VIEW_SERVICE && note_user(l, c->after));
}

/* It stops at the first stack that has changes. That one goes to the end, so that the stacks take turns. */
static int64_t convert_next(struct stack_converter *l, int64_t now_ns, struct txn *txn)
{
    int64_t delay_ms = STACK_NEVER;

    for (size_t n = l->stacks.n; n > 0 && txn_len(txn) == 0; n--) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(l->stacks.v[0]);
        struct stack_step x = {
            .writes = &l->writes, .view = l->view, .name = name, .txn = txn, .now_ns = now_ns
        };
        int64_t own_ms;

        stack_step_begin(&x);
        own_ms = x.stack != nullptr ? stack_replicate_step(l->replicator, &x) : STACK_NEVER;
        stack_step_end(&x);
        sw_strs_remove(&l->stacks, 0);
        if (own_ms != STACK_NEVER || txn_len(txn) > 0)
            sw_strs_add(&l->stacks, name);
        delay_ms = SW_MIN(delay_ms, own_ms);
    }
    return txn_len(txn) > 0 ? 0 : delay_ms;
}

int64_t stack_converter_step(struct stack_converter *l, int64_t now_ns, int64_t mono_ns,
                             struct txn *txn)
{
    if (l->has_news)
        l->due_ns = SW_MIN(l->due_ns, mono_ns + GATHER_MS * SW_NS_PER_MS);
    l->has_news = false;
    if (mono_ns >= l->due_ns) {
        const int64_t delay_ms = convert_next(l, now_ns, txn);

        assert(l->stacks.n == 0 || delay_ms != STACK_NEVER);
        l->due_ns = l->stacks.n > 0 ? mono_ns + delay_ms * SW_NS_PER_MS : 0;
    }
    /* After a refusal, the runner decides when to try again. */
    if (txn_len(txn) > 0)
        return STACK_NEVER;
    return l->stacks.n > 0 ? (l->due_ns - mono_ns) / SW_NS_PER_MS + 1 : STACK_NEVER;
}

void stack_converter_start(struct stack_converter *l)
{
    assert(l->stacks.n == 0);
    l->due_ns = 0;
    resource_each(r, l->view, RESOURCE_STACK)
    {
        const Swarm__V1__Stack *s = stack_of(l->view, r);

        if (s != nullptr &&
            (s->replication != STACK_REPLICATION(OFF) || s->attempt->phase != STACK_PHASE(DONE)))
            note_converting(l, r->name);
    }
}

void stack_converter_stop(struct stack_converter *l)
{
    sw_strs_fini(&l->stacks);
}
