/* SPDX-License-Identifier: Apache-2.0
 * report.c - the steps of a report.
 *
 * How it works. The report has a scheduler of its own, which follows the view and never places a
 * task. When its tables are complete, one cursor goes over the service's tasks and then one over
 * the nodes. The filters are run for the oldest task that waits for a node, or else for a further
 * task of the current specification. */
#include "manager/status/why/report.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "common/http/docker.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/status/problems/disposable.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/redact.h"
#include "manager/status/why/awaited_move.h"
#include "manager/status/why/node_failure.h"
#include "manager/status/why/notes.h"
#include "manager/status/why/tasks.h"
#include "manager/status/why/text.h"
#include "manager/view/cursor.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"

#define TASKS_PER_STEP 4096
#define NODE_COST      16 /* in tasks; a filter may also go over the node's tasks */

enum phase { PHASE_TASKS, PHASE_NODES };

struct why_report {
    struct view *view;
    struct why_options o;
    struct view_observer observer;
    struct scheduler *scheduler;
    struct node_failure *node_failure; /* if it is set, the following members are unused */
    enum phase phase;
    struct view_cursor cursor;
    uint64_t end_key; /* objects from this key on are newer than the report */
    struct why_tasks tasks;
    struct diverged_index diverged;
    struct inspect_query query;
    json_t *refusals; /* of the current node; borrowed */
    size_t n_nodes;
    size_t n_accepting;
    struct sw_buf out;
};

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)v;
    scheduler_note(((struct why_report *)arg)->scheduler, c);
}

static void on_reset(void *arg, const struct view *v)
{
    (void)v;
    scheduler_reset(((struct why_report *)arg)->scheduler);
}

struct why_report *why_report_new(struct view *v, const struct why_options *o)
{
    struct why_report *r = sw_calloc(1, sizeof(*r));

    r->scheduler = scheduler_new();
    r->view = v;
    r->o = *o;
    r->node_failure = o->node_failure ? node_failure_new(v, &r->o) : NULL;
    r->observer = (struct view_observer){ .on_change = on_change, .on_reset = on_reset, .arg = r };
    view_observe(v, &r->observer);
    return r;
}

bool why_report_release_some(struct why_report *r)
{
    return inspect_unload(r->scheduler);
}

void why_report_free(struct why_report *r)
{
    if (r == NULL)
        return;
    view_unobserve(&r->observer);
    view_cursor_close(&r->cursor);
    diverged_index_fini(&r->diverged);
    node_failure_free(r->node_failure);
    scheduler_free(r->scheduler);
    sw_buf_fini(&r->out);
    sw_free(r);
}

static const struct view_object *next_object(struct why_report *r)
{
    const struct view_object *o = view_cursor_next(&r->cursor);

    return o != NULL && o->key < r->end_key ? o : NULL;
}

/* ---- the service and its tasks --------------------------------------------------------------- */

/* Return: true when all records have been read. */
static bool load_diverged(struct why_report *r)
{
    for (size_t n = 0; n < TASKS_PER_STEP; n++) {
        if (diverged_index_load(&r->diverged, r->view))
            return true;
    }
    return false;
}

/* Empties @text. */
static void add_note(json_t *notes, struct sw_buf *text)
{
    if (text->len > 0)
        (void)json_array_append_new(notes, why_text(sw_buf_str(text)));
    sw_buf_clear(text);
}

static void add_volume_notes(const struct why_report *r, const struct view_service *s,
                             json_t *notes)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct diverged d = diverged_find(&r->diverged, r->view, s, NULL, 0);

    if (d.n_copies > 0)
        diverged_describe(r->view, s, &d, &text);
    add_note(notes, &text);
    (void)awaited_move_explain(r->view, s, &text);
    add_note(notes, &text);
    why_volume_advice(r->view, &r->query.volume, &text);
    add_note(notes, &text);
    disposable_advise_waiting(r->view, view_task(r->view, r->tasks.unplaced), &text);
    add_note(notes, &text);
}

static void write_notes(struct why_report *r, const struct view_service *s, int64_t now_ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *notes = json_array();

    for (service_note *const *note = service_notes; *note != NULL; note++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf redacted = SW_BUF_INIT;
        const char *shown;

        sw_buf_clear(&text);
        (*note)(r->view, s, now_ns, &text);
        r->out.failed |= sw_buf_failed(&text);
        shown = r->o.output ? sw_buf_str(&text) : redact_error(sw_buf_str(&text), &redacted);
        if (text.len > 0)
            (void)json_array_append_new(notes, why_text(shown));
    }
    add_volume_notes(r, s, notes);
    http_json_append(&r->out, notes);
}

static void write_service(struct why_report *r, const struct view_service *s, int64_t now_ns)
{
    sw_buf_printf(&r->out, "{\"ID\":\"%s\",\"Name\":", s->o->id);
    http_json_append(&r->out, why_text(s->s->spec->annotations->name));
    sw_buf_printf(&r->out,
                  ",\"RunningTasks\":%zu,\"WaitingTasks\":%zu,\"Notes\":", r->tasks.n_running,
                  r->tasks.n_waiting);
    write_notes(r, s, now_ns);
    sw_buf_puts(&r->out, ",\"Tasks\":");
    http_json_append(&r->out, why_tasks_json(&r->tasks, r->view, r->o.output, now_ns));
    sw_buf_printf(&r->out, ",\"OmittedTasks\":%zu", r->tasks.n_omitted);
}

/* ---- the nodes ------------------------------------------------------------------------------- */

static void on_refusal(void *arg, const char *filter, const char *reason)
{
    struct why_report *r = arg;
    json_t *refusal = json_pack("{s:s,s:o}", "Filter", filter, "Reason", why_text(reason));

    (void)json_array_append_new(r->refusals, refusal);
}

/* Return: the only node on which a new task of @s has its data; or 0. @t is one of its tasks, or NULL. */
static uint64_t node_with_data(const struct view *v, const struct view_service *s,
                               const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

    if (t == NULL || !mode_is_replicated(s->s->spec))
        return 0;
    if (volume_policy_follows(s->s->spec) && !volume_policy_spreads(s->s->spec))
        local_data_of(v, t, &data);
    for (size_t i = 0; i < data.n; i++) {
        const Swarm__V1__VolumeCopy *home =
            volume_home_for(volume_record(v, data.names[i]), s->s->spec, t->t->slot);

        /* Of several replicas, each may have a volume of its own. */
        if (home != NULL && home->has_data &&
            (mode_replicas(s->s->spec) == 1 || !(data.flags[i] & LOCAL_OF_SLOT)))
            return home->node;
    }
    return replicated_task_is_at_primary(v, t) ? t->t->node : 0;
}

static void make_query(struct why_report *r, const struct view_service *s, int64_t now_ns)
{
    const struct view_task *t = view_task(r->view, r->tasks.unplaced);

    r->query = (struct inspect_query){
        .view = r->view,
        .service = s->o->key,
        .version = t != NULL ? t->t->spec_version : s->s->spec_version,
        .redact = !r->o.labels,
        .refuses = on_refusal,
        .arg = r,
    };
    if (t != NULL)
        r->query.volume = inspect_volume(r->scheduler, r->view, t, now_ns);
    else
        r->query.volume.node = node_with_data(r->view, s, view_task(r->view, r->tasks.placed));
}

static void begin_nodes(struct why_report *r)
{
    const struct view_task *t = view_task(r->view, r->tasks.unplaced);

    sw_buf_printf(&r->out, ",\"PendingTask\":\"%s\",\"Nodes\":[", t != NULL ? t->o->id : "");
    view_cursor_open(&r->cursor, r->view, VIEW_NODE);
    r->phase = PHASE_NODES;
}

/* A node that has its task of a global service would refuse a second one, for instance for its
 * host-mode port, but no second one is wanted. */
static bool has_its_global_task(const struct view_service *s, const struct view_node *n,
                                uint32_t n_tasks)
{
    if (n_tasks == 0 || !mode_is_global(s->s->spec))
        return false;
    node_each_task(t, n)
    {
        if (t->service == s && status_wanted(t->t) &&
            (view_task_is_away(t) || status_state(t->t) <= SWARM__V1__TASK_STATE__TASK_PENDING))
            return false;
    }
    return true;
}

static void write_node(struct why_report *r, const struct view_service *s,
                       const struct view_node *n)
{
    uint32_t n_tasks = inspect_count(r->scheduler, s->o->key, n->o->key);
    json_auto_t *refusals = json_array();

    r->refusals = refusals;
    if (!has_its_global_task(s, n, n_tasks))
        inspect_node(r->scheduler, &r->query, n->o->key);
    r->n_accepting += json_array_size(refusals) == 0;
    if (++r->n_nodes > r->o.max_nodes && r->o.max_nodes != 0)
        return;
    sw_buf_puts(&r->out, r->n_nodes > 1 ? "," : "");
    http_json_append(&r->out,
                     json_pack("{s:s,s:o,s:I,s:O}", "ID", n->o->id, "Hostname", why_hostname(n),
                               "Tasks", (json_int_t)n_tasks, "Refusals", refusals));
}

/* ---- a step ---------------------------------------------------------------------------------- */

static void step_tasks(struct why_report *r, const struct view_service *s, int64_t now_ns)
{
    if (r->cursor.view == NULL) {
        r->end_key = view_next_key(r->view);
        view_cursor_open_tasks(&r->cursor, r->view, s->o->key);
    }
    for (size_t n = 0; n < TASKS_PER_STEP; n++) {
        const struct view_object *o = next_object(r);

        if (o == NULL) {
            make_query(r, s, now_ns);
            write_service(r, s, now_ns);
            begin_nodes(r);
            return;
        }
        why_tasks_add(&r->tasks, r->view, view_as_task(o), now_ns);
    }
}

/* Return: true after the last node. */
static bool step_nodes(struct why_report *r, const struct view_service *s)
{
    for (size_t cost = 0; cost < TASKS_PER_STEP;) {
        const struct view_object *o = next_object(r);

        if (o == NULL) {
            sw_buf_printf(&r->out, "],\"TotalNodes\":%zu,\"AcceptingNodes\":%zu}\n", r->n_nodes,
                          r->n_accepting);
            return true;
        }
        write_node(r, s, view_as_node(o));
        cost += NODE_COST + view_as_node(o)->n_tasks;
    }
    return false;
}

int why_report_step(struct why_report *r, int64_t now_ns, struct sw_buf *json, struct sw_err *err)
{
    const struct view_service *s = view_service(r->view, r->o.service);

    if (r->node_failure != NULL)
        return node_failure_step(r->node_failure, r->scheduler, json, err);
    if (s == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the service does not exist any more");
    if (!inspect_load(r->scheduler, r->view) || !load_diverged(r))
        return WHY_MORE;
    if (r->phase == PHASE_TASKS) {
        step_tasks(r, s, now_ns);
        return WHY_MORE;
    }
    if (!step_nodes(r, s))
        return WHY_MORE;
    if (sw_buf_failed(&r->out))
        return sw_err_set(err, -ENOMEM, "out of memory");
    *json = r->out;
    sw_buf_init(&r->out);
    return 0;
}
