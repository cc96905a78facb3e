/* SPDX-License-Identifier: Apache-2.0
 * node_failure.c - a cursor groups the volumes by node, then finds where each service runs, and then
 * goes over the nodes. */
#include "manager/status/why/node_failure.h"

#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/http/docker.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/service/scheduler/spare_capacity.h"
#include "manager/status/why/text.h"
#include "manager/view/cursor.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/replicated/record.h"

/* Costs are counted in runs of the filters on one node. A task that fits nowhere needs one for each
 * node, so the search is limited. */
#define STEP_COST        20000u
#define NODE_COST        200u
#define OBJECT_COST      10u /* a task, or a copy of a volume */
#define NODE_LOOKS_MAX   200000u
#define REPORT_COST_MAX  40000000u
#define NODE_LOOKS_LATER 1000u /* once the report has cost REPORT_COST_MAX */

#define SEVERAL_NODES ((void *)UINTPTR_MAX)

struct node_failure {
    const struct view *view;
    const struct why_options *o;
    struct view_cursor cursor;
    struct sw_map volumes; /* node key -> JSON object whose keys are names */
    struct sw_map
        services; /* service key -> the key of the node of its running tasks, or SEVERAL_NODES */
    size_t cost;
    size_t n_written;
    struct sw_buf out;
};

struct node_failure *node_failure_new(const struct view *v, const struct why_options *o)
{
    struct node_failure *r = sw_calloc(1, sizeof(*r));

    r->view = v;
    r->o = o;
    view_cursor_open(&r->cursor, v, VIEW_VOLUME);
    sw_buf_puts(&r->out, "{\"Nodes\":[");
    return r;
}

void node_failure_free(struct node_failure *r)
{
    json_t *names;

    if (r == NULL)
        return;
    for (size_t it = 0; (names = sw_map_next(&r->volumes, &it)) != NULL;)
        json_decref(names);
    sw_map_fini(&r->volumes);
    sw_map_fini(&r->services);
    view_cursor_close(&r->cursor);
    sw_buf_fini(&r->out);
    sw_free(r);
}

/* ---- volumes ---- */

static void add_copy(struct node_failure *r, uint64_t node, const char *name)
{
    if (sw_map_get(&r->volumes, node) == NULL)
        sw_map_set(&r->volumes, node, json_object());
    (void)json_object_set_new(sw_map_get(&r->volumes, node), name, json_null());
}

/* Copies are not replicated, so each current or diverged one is the only copy of its data. */
static void add_volume(struct node_failure *r, const Swarm__V1__Volume *v)
{
    for (size_t i = 0; i < v->n_copies; i++)
        if (v->copies[i]->has_data && !v->copies[i]->outdated)
            add_copy(r, v->copies[i]->node, v->name);
    r->cost += OBJECT_COST * (1 + v->n_copies);
}

static void add_degraded_volumes(struct node_failure *r)
{
    replicated_volume_each(stored, r->view)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(r->view, stored);

        if (record->degraded_ns != 0)
            add_copy(r, record->config->primary, stored->name);
    }
}

static json_t *volumes_on(const struct node_failure *r, const struct view_node *n)
{
    json_t *names = sw_map_get(&r->volumes, n->o->key);
    json_t *list = json_array();
    const char *name;
    json_t *unused;

    json_object_foreach(names, name, unused) json_array_append_new(list, why_text(name));
    return list;
}

/* ---- services ---- */

static bool is_running(const struct view_task *t)
{
    return t->node != NULL && t->t->desired == SWARM__V1__TASK_STATE__TASK_RUNNING &&
           status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING && !view_task_is_away(t);
}

static void add_task(struct node_failure *r, const struct view_task *t)
{
    void *on = sw_map_get(&r->services, t->t->service), *node = (void *)(uintptr_t)t->t->node;

    r->cost += OBJECT_COST;
    if (t->service != NULL && is_running(t))
        sw_map_set(&r->services, t->t->service, on == NULL || on == node ? node : SEVERAL_NODES);
}

/* Jobs are left out: the desired state of their tasks is COMPLETE. */
static json_t *services_only_on(struct node_failure *r, const struct view_node *n)
{
    json_t *list = json_array();

    node_each_task(t, n)
    {
        if (t->service == NULL || (uintptr_t)sw_map_get(&r->services, t->t->service) != n->o->key)
            continue;
        (void)sw_map_del(&r->services, t->t->service); /* so that it is listed once */
        json_array_append_new(list, why_text(t->service->s->spec->annotations->name));
    }
    return list;
}

/* The tasks of one service arrive one after the other, and share an entry of the array @arg. */
static void on_unplaced(void *arg, const struct view_task *t, const char *reason)
{
    json_auto_t *name = why_text(t->service->s->spec->annotations->name);
    json_t *last = json_array_size(arg) > 0 ? json_array_get(arg, json_array_size(arg) - 1) : NULL;
    json_t *count = json_object_get(last, "Tasks");

    if (json_equal(json_object_get(last, "Service"), name))
        json_integer_set(count, json_integer_value(count) + 1);
    else
        json_array_append_new(arg, json_pack("{s:O,s:i,s:o}", "Service", name, "Tasks", 1, "Reason",
                                             why_text(reason)));
}

/* ---- nodes ---- */

static int write_node(struct node_failure *r, struct scheduler *s, const struct view_node *n,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs images = { 0 };
    json_auto_t *unplaced = json_array();
    struct spare_query q = {
        .view = r->view,
        .node = n,
        .max_looks = r->cost < REPORT_COST_MAX ? NODE_LOOKS_MAX : NODE_LOOKS_LATER,
        .unplaced = on_unplaced,
        .arg = unplaced,
    };

    r->cost += NODE_COST;
    if ((r->o->node != 0 && r->o->node != n->o->key) || !node_is_ready(n->n))
        return 0;
    if (r->o->images_only_on != NULL && !r->o->images_only_on(r->o->arg, n->o->key, &images))
        return sw_err_set(err, SW_E_UNAVAILABLE, "the leader has just changed; try again");
    spare_capacity_check(s, &q);
    r->cost += q.looks + (size_t)OBJECT_COST * n->n_tasks;
    sw_buf_puts(&r->out, r->n_written++ > 0 ? "," : "");
    http_json_append(&r->out, json_pack("{s:s,s:o,s:o,s:o,s:O,s:I}", "ID", n->o->id, "Volumes",
                                        volumes_on(r, n), "Images", why_texts(images.v, images.n),
                                        "Services", services_only_on(r, n), "Unschedulable",
                                        unplaced, "UncheckedTasks", (json_int_t)q.n_unchecked));
    return 0;
}

int node_failure_step(struct node_failure *r, struct scheduler *s, struct sw_buf *json,
                      struct sw_err *err)
{
    if (!inspect_load(s, r->view))
        return WHY_MORE;
    for (size_t end = r->cost + STEP_COST; r->cost < end;) {
        const struct view_object *o = view_cursor_next(&r->cursor);

        if (r->cursor.kind == VIEW_VOLUME && o != NULL) {
            add_volume(r, o->msg);
        } else if (r->cursor.kind == VIEW_VOLUME) {
            add_degraded_volumes(r);
            view_cursor_open(&r->cursor, r->view, VIEW_TASK);
        } else if (r->cursor.kind == VIEW_TASK && o != NULL) {
            add_task(r, view_as_task(o));
        } else if (r->cursor.kind == VIEW_TASK) {
            view_cursor_open(&r->cursor, r->view, VIEW_NODE);
        } else if (o == NULL) {
            sw_buf_puts(&r->out, "]}\n");
            if (sw_buf_failed(&r->out))
                sw_out_of_memory();
            *json = r->out;
            sw_buf_init(&r->out);
            return 0;
        } else if (write_node(r, s, view_as_node(o), err) < 0) {
            return err->code;
        }
    }
    return WHY_MORE;
}
