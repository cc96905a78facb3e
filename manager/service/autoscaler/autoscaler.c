/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/autoscaler/autoscaler.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/service/autoscaler/decision.h"
#include "manager/service/autoscaler/policy.h"
#include "manager/view/each.h"
#include "manager/view/loader.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define TASKS_PER_STEP    2000
#define READING_GAP_MIN   (SW_NS_PER_S / 2)  /* a shorter one gives a noisy CPU usage */
#define KEEP_SAMPLE_NS    (60 * SW_NS_PER_S) /* after its task has failed */
#define SAMPLE_ROUNDS_MAX 2                  /* a sample is used in at most this many rounds */

struct sample {
    uint64_t read_ns, cpu_ns; /* the last reading; @read_ns is 0 before the first */
    uint64_t usage[SW_AUTOSCALE_METRICS];
    uint64_t requested; /* the first round that could have the latest request's answer */
    uint64_t expires;   /* the first round in which @usage is not used */
    bool warm;          /* the task had finished its warm-up before @usage was measured */
};

/* Exists while the last task of a slot that has stopped did so by itself. */
struct failed_slot {
    bool short_lived;                     /* that task exited during its warm-up */
    uint64_t usage[SW_AUTOSCALE_METRICS]; /* the last sample of an overloaded task */
    uint64_t expires;                     /* the first round in which @usage is not used */
    uint64_t next_round;                  /* the first round that has not used it yet */
};

struct service {
    struct sw_list link; /* autoscaler.services */
    uint64_t key;
    struct sw_autoscale policy;
    struct autoscale_window window;
    struct sw_map samples; /* by the key of a running task */
    struct sw_map failed;  /* struct failed_slot, by slot */
    uint64_t round;        /* counts the evaluations */
    int64_t due_ns;
};

struct autoscaler {
    bool stale; /* read the services from the view */
    struct view_loader loader;
    struct sw_list services;
    struct sw_map by_key;
    int64_t due_ns; /* no service is due earlier */
};

/* ---- services -------------------------------------------------------------------------------- */

static void service_free(struct autoscaler *a, struct service *s)
{
    void *each;

    for (size_t it = 0; (each = sw_map_next(&s->samples, &it)) != NULL;)
        sw_free(each);
    for (size_t it = 0; (each = sw_map_next(&s->failed, &it)) != NULL;)
        sw_free(each);
    sw_map_fini(&s->samples);
    sw_map_fini(&s->failed);
    (void)sw_map_del(&a->by_key, s->key);
    sw_list_del(&s->link);
    sw_free(s);
}

struct autoscaler *autoscaler_new(void)
{
    struct autoscaler *a = sw_calloc(1, sizeof(*a));

    sw_list_init(&a->services);
    a->stale = true;
    return a;
}

void autoscaler_reset(struct autoscaler *a)
{
    sw_list_each_safe(l, &a->services) service_free(a, sw_list_entry(l, struct service, link));
    a->stale = true;
}

void autoscaler_free(struct autoscaler *a)
{
    if (a == NULL)
        return;
    autoscaler_reset(a);
    sw_map_fini(&a->by_key);
    sw_free(a);
}

static void note_service(void *arg, const struct view_change *c)
{
    const Swarm__V1__Service *before = c->before;
    const Swarm__V1__Service *after = c->after;
    struct autoscaler *a = arg;
    struct service *s = sw_map_get(&a->by_key, c->key);
    struct sw_autoscale policy;
    struct failed_slot *slot;

    if (after == NULL || !autoscale_policy(after->spec, &policy)) {
        if (s != NULL)
            service_free(a, s);
        return;
    }
    if (s != NULL && before != NULL && memcmp(&policy, &s->policy, sizeof(policy)) == 0 &&
        before->spec->replicated->replicas == after->spec->replicated->replicas)
        return;
    if (s == NULL) {
        s = sw_calloc(1, sizeof(*s));
        s->key = c->key;
        sw_map_set(&a->by_key, s->key, s);
        sw_list_push_back(&a->services, &s->link);
        a->due_ns = 0;
    }
    s->policy = policy;
    s->window = (struct autoscale_window){ 0 };
    s->round += SAMPLE_ROUNDS_MAX; /* the samples were taken with another number of tasks */
    for (size_t it = 0; (slot = sw_map_next(&s->failed, &it)) != NULL;)
        slot->expires = 0;
}

static bool is_measured(const Swarm__V1__Task *t)
{
    return status_wanted(t) && status_current_state(t) == SWARM__V1__TASK_STATE__TASK_RUNNING;
}

static bool exceeds_target(const struct service *s, const struct sample *sample)
{
    for (size_t i = 0; i < SW_AUTOSCALE_METRICS; i++) {
        if (s->policy.target[i] != 0 && sample->usage[i] > s->policy.target[i])
            return true;
    }
    return false;
}

/* Tasks that keep failing under load never finish their warm-up, so their replacements get none. They
 * also have too few samples for a window, so from the second failure on the last one is kept.
 * @t: NULL if the task was deleted. */
static void forget_task(struct service *s, uint64_t key, const Swarm__V1__Task *t)
{
    SW_CLEANUP(sw_free_ptr) struct sample *sample = sw_map_del(&s->samples, key);
    struct failed_slot *slot;

    if (sample == NULL || t == NULL || t->slot == 0)
        return;
    if (!status_wanted(t) || !status_ended(t)) {
        sw_free(sw_map_del(&s->failed, t->slot));
        return;
    }
    slot = sw_map_get(&s->failed, t->slot);
    if (slot == NULL) {
        slot = sw_calloc(1, sizeof(*slot));
        sw_map_set(&s->failed, t->slot, slot);
    } else if (s->round < sample->expires && (sample->warm || slot->short_lived)) {
        const int64_t rounds = KEEP_SAMPLE_NS / autoscale_interval_ns(&s->policy);

        memcpy(slot->usage, sample->usage, sizeof(slot->usage));
        slot->expires = exceeds_target(s, sample) ? s->round + (uint64_t)rounds : 0;
    }
    slot->short_lived = !sample->warm;
}

void autoscaler_note(struct autoscaler *a, const struct view_change *c)
{
    if (c->kind == VIEW_SERVICE && !a->stale && view_loader_has_passed(&a->loader, c)) {
        note_service(a, c);
    } else if (c->kind == VIEW_TASK && a->by_key.len > 0 && c->before != NULL) {
        struct service *s = sw_map_get(&a->by_key, ((const Swarm__V1__Task *)c->before)->service);

        if (s != NULL && (c->after == NULL || !is_measured(c->after)))
            forget_task(s, c->key, c->after);
    }
}

/* ---- samples --------------------------------------------------------------------------------- */

static void take_reading(struct sample *sample, const Swarm__V1__TaskUsage *u)
{
    bool follows =
        sample->read_ns != 0 && u->read_ns > sample->read_ns && u->cpu_ns >= sample->cpu_ns;

    if (follows && u->read_ns - sample->read_ns < READING_GAP_MIN)
        return;
    if (follows) {
        double cpus = (double)(u->cpu_ns - sample->cpu_ns) / (double)(u->read_ns - sample->read_ns);

        sample->usage[SW_AUTOSCALE_CPU] =
            (uint64_t)SW_MIN(cpus * 1e9, (double)SW_AUTOSCALE_AMOUNT_MAX);
        sample->usage[SW_AUTOSCALE_MEMORY] = SW_MIN(u->memory_bytes, SW_AUTOSCALE_AMOUNT_MAX);
        sample->expires = sample->requested + SAMPLE_ROUNDS_MAX;
    }
    sample->read_ns = u->read_ns;
    sample->cpu_ns = u->cpu_ns;
}

void autoscaler_report(struct autoscaler *a, const struct view *v, uint64_t node,
                       const Swarm__V1__TaskUsageReport *report)
{
    for (size_t i = 0; i < report->n_tasks; i++) {
        const struct view_task *t = view_task(v, report->tasks[i]->task);
        struct service *s =
            t != NULL && t->t->node == node ? sw_map_get(&a->by_key, t->t->service) : NULL;
        struct sample *sample = s != NULL ? sw_map_get(&s->samples, t->o->key) : NULL;

        if (sample != NULL)
            take_reading(sample, report->tasks[i]);
    }
}

static struct sample *sample_of(struct service *s, uint64_t task)
{
    struct sample *sample = sw_map_get(&s->samples, task);

    if (sample != NULL)
        return sample;
    sample = sw_calloc(1, sizeof(*sample));
    sw_map_set(&s->samples, task, sample);
    return sample;
}

static bool is_placed(const struct view_task *t)
{
    return task_is_live(t->t) && t->node != NULL && !view_task_is_away(t);
}

/* A sample was requested in the previous round, and covers the interval before that. A start time
 * far in the future comes from a wrong clock. */
static bool is_warm(const struct service *s, const Swarm__V1__Task *t, int64_t now_ns)
{
    return s->policy.warm_up_ns == 0 ||
           llabs(now_ns - (int64_t)t->status->running_ns) >=
               s->policy.warm_up_ns + 2 * autoscale_interval_ns(&s->policy);
}

static bool is_startup_peak(const struct service *s, const struct sample *sample,
                            const struct failed_slot *slot)
{
    uint64_t target = s->policy.target[SW_AUTOSCALE_CPU];

    return !sample->warm && target != 0 && sample->usage[SW_AUTOSCALE_CPU] > target &&
           (slot == NULL || !slot->short_lived);
}

/* Return: the usage that counts for @t in this round; NULL if there is none. @sample may be NULL. */
static const uint64_t *usage_of(struct service *s, const struct view_task *t,
                                const struct sample *sample)
{
    struct failed_slot *slot = sw_map_get(&s->failed, t->t->slot);

    if (sample != NULL && s->round < sample->expires) {
        if (slot != NULL)
            slot->expires = 0;
        return is_startup_peak(s, sample, slot) ? NULL : sample->usage;
    }
    if (slot == NULL || !is_placed(t) || s->round >= slot->expires || s->round < slot->next_round)
        return NULL;
    slot->next_round = s->round + 1; /* a slot may have two tasks */
    return slot->usage;
}

/* Adds up the recent samples, and requests the next ones. */
static struct autoscale_usage collect(struct service *s, const struct view_service *vs,
                                      int64_t now_ns, const struct autoscaler_source *source)
{
    struct autoscale_usage usage = { .unplaced = vs->s->spec->replicated->replicas };

    service_each_task(t, vs)
    {
        struct sample *sample = is_measured(t->t) ? sample_of(s, t->o->key) : NULL;
        const uint64_t *used;

        if (usage.unplaced > 0 && is_placed(t))
            usage.unplaced--;
        if (sample != NULL) {
            sample->warm |= is_warm(s, t->t, now_ns);
            sample->requested = s->round + 1;
            if (source->request != NULL)
                source->request(source->arg, t->t->node, t->o->key);
        }
        used = usage_of(s, t, sample);
        usage.tasks += used != NULL;
        for (size_t i = 0; used != NULL && i < SW_AUTOSCALE_METRICS; i++)
            usage.sum[i] += used[i];
    }
    s->round++;
    return usage;
}

/* ---- decisions ------------------------------------------------------------------------------- */

static void describe(const struct sw_autoscale *policy, const struct autoscale_usage *usage,
                     struct sw_buf *out)
{
    static const struct {
        const char *unit;
        double scale;
        int decimals;
    } formats[SW_AUTOSCALE_METRICS] = {
        [SW_AUTOSCALE_CPU] = { "CPUs", 1e9, 3 }, [SW_AUTOSCALE_MEMORY] = { "MiB", 1 << 20, 1 }
    };

    for (size_t i = 0; i < SW_AUTOSCALE_METRICS && usage->tasks > 0; i++) {
        if (policy->target[i] != 0)
            sw_buf_printf(out, "%s %.*f %s (target %.*f)",
                          out->len == 0 ? "the average task used" : " and", formats[i].decimals,
                          (double)usage->sum[i] / (double)usage->tasks / formats[i].scale,
                          formats[i].unit, formats[i].decimals,
                          (double)policy->target[i] / formats[i].scale);
    }
}

static void set_count(const struct view_service *vs, uint64_t replicas, const char *message,
                      int64_t now_ns, struct txn *txn)
{
    Swarm__V1__AutoscaleStatus *status = pb_new(&swarm__v1__autoscale_status__descriptor);
    Swarm__V1__Service *edit;

    pb_set_string(&status->message, message);
    txn_mark(txn);
    edit = txn_edit_service(txn, vs);
    status->changed_ns = (uint64_t)now_ns;
    status->previous_replicas = edit->spec->replicated->replicas;
    status->replicas = edit->spec->replicated->replicas = replicas;
    pb_free(edit->autoscale_status);
    edit->autoscale_status = status;
    txn_mark(txn);
}

/* New replicas would get the specification that the user has not promoted yet. */
static bool is_suspended(const Swarm__V1__Service *s)
{
    return s->stopped_ns != 0 || (s->update_status != NULL && s->update_status->awaits_promotion);
}

static void evaluate(struct service *s, const struct view_service *vs, int64_t now_ns,
                     const struct autoscaler_source *source, struct txn *txn)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf message = SW_BUF_INIT;
    uint64_t count = vs->s->spec->replicated->replicas;
    struct autoscale_usage usage = collect(s, vs, now_ns, source);
    uint64_t replicas;

    if (is_suspended(vs->s)) {
        s->window = (struct autoscale_window){ 0 };
        return;
    }
    replicas = autoscale_decide(&s->window, &s->policy, count, &usage);
    /* Another loop may have replaced the specification in this round. */
    if (replicas == count || txn_peek(txn, s->key) != NULL || txn_is_deleted(txn, s->key))
        return;
    describe(&s->policy, &usage, &message);
    set_count(vs, replicas, sw_buf_str(&message), now_ns, txn);
}

/* Return: true when all services are known. */
static bool load(struct autoscaler *a, const struct view *v)
{
    static const enum view_kind kinds[] = { VIEW_SERVICE };

    if (a->stale) {
        autoscaler_reset(a);
        a->stale = false;
        view_loader_start(&a->loader, kinds, SW_ARRAY_LEN(kinds));
    }
    return view_loader_run(&a->loader, v, note_service, a);
}

int64_t autoscaler_step(struct autoscaler *a, const struct view *v, int64_t now_ns,
                        const struct autoscaler_source *source, struct txn *txn)
{
    size_t tasks = 0;

    if (!load(a, v))
        return now_ns;
    if (sw_list_empty(&a->services))
        return 0;
    if (now_ns < a->due_ns)
        return a->due_ns;
    a->due_ns = INT64_MAX;
    sw_list_each(l, &a->services)
    {
        struct service *s = sw_list_entry(l, struct service, link);

        if (s->due_ns <= now_ns && tasks < TASKS_PER_STEP) {
            const struct view_service *vs = view_service(v, s->key);
            int64_t interval_ns = autoscale_interval_ns(&s->policy);

            /* Services are due at the same moments, so that a node gets one request for all. */
            s->due_ns = now_ns - now_ns % interval_ns + interval_ns;
            tasks += 1 + vs->n_tasks;
            evaluate(s, vs, now_ns, source, txn);
        }
        a->due_ns = SW_MIN(a->due_ns, s->due_ns);
    }
    return SW_MAX(a->due_ns, now_ns);
}
