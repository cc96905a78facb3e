/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. tally_count() visits the tasks in the order of their keys while the view keeps
 * changing. A change to a task that it has passed is applied as a difference, and a change to any
 * other task is ignored, because that task will be counted as it is then. New tasks have larger
 * keys than all others, so none is missed. */
#include "manager/api/metrics/tally.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/view/cursor.h"
#include "manager/view/each.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"

#define TASK(state)   SWARM__V1__TASK_STATE__TASK_##state
#define UPDATE(state) SWARM__V1__UPDATE_STATUS__STATE__##state
#define ALL_COUNTED   UINT64_MAX

static const ProtobufCEnumDescriptor *const task_states = &swarm__v1__task_state__descriptor;

struct tally {
    struct view *view;
    const bool *leading;
    struct view_observer observer;
    struct view_cursor cursor; /* open while tally_count() is between the first and the last task */
    uint64_t counted;          /* the tasks up to this key are in the counts */
    uint64_t tasks[TALLY_TASK_STATES];
    struct sw_map services; /* key -> struct tally_service; absent: all counts are 0 */
    struct sw_histogram start_delay;
};

static struct tally_service *service_entry(struct tally *t, uint64_t key)
{
    struct tally_service *s = sw_map_get(&t->services, key);

    if (s != NULL)
        return s;
    s = sw_calloc(1, sizeof(*s));
    sw_map_set(&t->services, key, s);
    return s;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static void forget_tasks(struct tally *t)
{
    struct tally_service *s;

    view_cursor_close(&t->cursor);
    if (t->counted == 0)
        return;
    t->counted = 0;
    for (size_t i = 0; i < TALLY_TASK_STATES; i++)
        t->tasks[i] = 0;
    for (size_t it = 0; (s = sw_map_next(&t->services, &it)) != NULL;)
        s->wanted = s->running = 0;
}

/* @sign: 1 or -1. */
static void add_to_service(struct tally *t, const Swarm__V1__Task *task, int sign)
{
    struct tally_service *s;

    if (!task_is_live(task) || view_service(t->view, task->service) == NULL)
        return;
    s = service_entry(t, task->service);
    s->wanted += (uint64_t)sign;
    if (status_current_state(task) == TASK(RUNNING))
        s->running += (uint64_t)sign;
}

/* @task may be NULL. */
static void add_task(struct tally *t, const Swarm__V1__Task *task, int sign)
{
    const struct view_node *node;
    Swarm__V1__TaskState state;

    if (task == NULL)
        return;
    state = status_current_state(task);
    for (size_t i = 0; i < TALLY_TASK_STATES; i++) {
        if (task_states->values[i].value == (int)state)
            t->tasks[i] += (uint64_t)sign;
    }
    node = view_node(t->view, task->node);
    if (node == NULL || !node_is_down(node->n))
        add_to_service(t, task, sign);
}

static void on_node_change(struct tally *t, const struct view_change *c)
{
    /* The tasks of a removed node can no longer be found through it. */
    if (c->after == NULL) {
        forget_tasks(t);
        return;
    }
    if (node_is_down(c->before) == node_is_down(c->after))
        return;
    node_each_task(task, view_node(t->view, c->key))
    {
        if (task->o->key <= t->counted)
            add_to_service(t, task->t, node_is_down(c->after) ? -1 : 1);
    }
}

int tally_count(struct tally *t)
{
    const struct view_object *o;

    if (tally_is_complete(t))
        return TALLY_COMPLETE;
    if (t->counted == 0)
        view_cursor_open(&t->cursor, t->view, VIEW_TASK);
    o = view_cursor_next(&t->cursor);
    if (o == NULL) {
        view_cursor_close(&t->cursor);
        t->counted = ALL_COUNTED;
        return TALLY_COMPLETE;
    }
    t->counted = o->key;
    add_task(t, o->msg, 1);
    return TALLY_MORE;
}

/* ---- events ---------------------------------------------------------------------------------- */

static void count_task_events(struct tally *t, const Swarm__V1__Task *was,
                              const Swarm__V1__Task *is)
{
    bool restarted = was == NULL && is->replaces != 0 && !is->by_update && !is->moved;
    bool failed = task_has_failed(is) && (was == NULL || !task_has_failed(was));
    struct tally_service *s = NULL;

    if (was != NULL && status_state(was) < TASK(RUNNING) && status_state(is) == TASK(RUNNING))
        sw_histogram_add(
            &t->start_delay,
            (int64_t)(is->meta->updated_ns - SW_MAX(is->meta->created_ns, is->start_after_ns)));
    if ((restarted || failed) && view_service(t->view, is->service) != NULL)
        s = service_entry(t, is->service);
    if (s != NULL) {
        s->restarts += restarted;
        s->failures += failed;
    }
}

/* True if the service has entered @state, other than by going on after a pause. */
static bool has_begun(const Swarm__V1__Service *was, const Swarm__V1__Service *is,
                      Swarm__V1__UpdateStatus__State state, Swarm__V1__UpdateStatus__State paused)
{
    const Swarm__V1__UpdateStatus *before = was->update_status;

    if (is->update_status == NULL || is->update_status->state != state)
        return false;
    return before == NULL || (before->state != state && before->state != paused);
}

static void count_service_events(struct tally *t, const Swarm__V1__Service *was,
                                 const Swarm__V1__Service *is)
{
    bool updated = has_begun(was, is, UPDATE(UPDATING), UPDATE(PAUSED));
    bool rolled_back = has_begun(was, is, UPDATE(ROLLBACK_STARTED), UPDATE(ROLLBACK_PAUSED));
    struct tally_service *s = updated || rolled_back ? service_entry(t, is->meta->key) : NULL;

    if (s != NULL) {
        s->updates += updated;
        s->rollbacks += rolled_back;
    }
}

/* ---- observing the view ---------------------------------------------------------------------- */

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct tally *t = arg;

    (void)v;
    if (c->kind == VIEW_TASK) {
        if (c->key <= t->counted) {
            add_task(t, c->before, -1);
            add_task(t, c->after, 1);
        }
        if (*t->leading && c->after != NULL)
            count_task_events(t, c->before, c->after);
    } else if (c->kind == VIEW_NODE) {
        on_node_change(t, c);
    } else if (c->kind == VIEW_SERVICE && c->after == NULL) {
        sw_free(sw_map_del(&t->services, c->key));
    } else if (c->kind == VIEW_SERVICE && c->before != NULL && *t->leading) {
        count_service_events(t, c->before, c->after);
    }
}

static void on_reset(void *arg, const struct view *v)
{
    struct tally *t = arg;
    uint64_t key;

    forget_tasks(t);
    for (size_t it = 0; sw_map_next_key(&t->services, &it, &key) != NULL;) {
        if (view_service(v, key) == NULL)
            sw_free(sw_map_del(&t->services, key));
    }
}

struct tally *tally_new(struct view *v, const bool *leading)
{
    struct tally *t = sw_calloc(1, sizeof(*t));

    assert(task_states->n_values == TALLY_TASK_STATES);
    t->view = v;
    t->leading = leading;
    t->observer = (struct view_observer){ .on_change = on_change, .on_reset = on_reset, .arg = t };
    view_observe(v, &t->observer);
    return t;
}

void tally_free(struct tally *t)
{
    struct tally_service *s;

    if (t == NULL)
        return;
    view_unobserve(&t->observer);
    view_cursor_close(&t->cursor);
    for (size_t it = 0; (s = sw_map_next(&t->services, &it)) != NULL;)
        sw_free(s);
    sw_map_fini(&t->services);
    sw_free(t);
}

/* ---- reading --------------------------------------------------------------------------------- */

bool tally_is_complete(const struct tally *t)
{
    return t->counted == ALL_COUNTED;
}

struct tally_service tally_service(const struct tally *t, uint64_t key)
{
    const struct tally_service *s = sw_map_get(&t->services, key);

    return s != NULL ? *s : (struct tally_service){ 0 };
}

uint64_t tally_tasks(const struct tally *t, size_t i, const char **name)
{
    *name = task_state_name((Swarm__V1__TaskState)task_states->values[i].value);
    return t->tasks[i];
}

const struct sw_histogram *tally_start_delay(const struct tally *t)
{
    return &t->start_delay;
}
