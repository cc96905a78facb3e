/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/feed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/http/docker.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/problems.h"
#include "manager/status/visualizer/history.h"
#include "manager/status/visualizer/state.h"
#include "manager/status/visualizer/verdicts.h"
#include "manager/status/visualizer/volumes.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define DUMP_OBJECTS 8192 /* examined in one slice */
#define RETRY_MS     1000 /* delay after an allocation failure */

struct feed {
    struct feed_options o;
    struct view_observer observer;
    struct changes *changes;
    struct failures failures;
    struct problems *problems;
    struct verdicts verdicts;
    bool judges_problems; /* feed_judge() has finished with @verdicts */
    struct past past;
    struct {
        int64_t second;
        unsigned n_changes;  /* in that second */
        unsigned n_versions; /* that the history wanted in that second */
        bool exceeded;
    } rate;
    struct spans spans;
    uint64_t edition; /* counts the changes of the history, other than those of @spans */
    /* The last transaction in the restored history; 0 once the view has it. Until then the stored
     * versions do not fit the view, and no state before @restored_ms is shown. */
    uint64_t restored_index;
    int64_t restored_ms;
    bool output;
    bool is_watched;
    struct sw_map usage; /* node key -> NodeUsage, owned */
    uint64_t self;
    uint64_t leader;
    int64_t leader_ms; /* when @leader last changed */
    bool was_led;      /* there has been a leader at some time since startup */
    bool roles_moved;  /* self or leader, since they were told */
    uint64_t told_change;
    uint64_t dirty[FEED_DIRTY_MAX]; /* keys, each once */
    struct sw_map is_dirty;
    size_t n_dirty;
    bool overflow;
};

/* ---- objects --------------------------------------------------------------------------------- */

static const char *const fields[VIEW_KINDS] = {
    [VIEW_NODE] = "nodes",
    [VIEW_SERVICE] = "services",
    [VIEW_TASK] = "tasks",
};

/* Resource usage, health and volumes are not recorded in the history, so they are only included if @present is set. */
static json_t *object_json(const struct feed *f, enum view_kind kind, const void *msg, bool present)
{
    json_t *j;

    if (kind == VIEW_NODE) {
        j = state_node(msg, present ? sw_map_get(&f->usage, view_meta(msg)->key) : NULL);
        if (present)
            backups_put(j, f->o.view, view_meta(msg)->key);
        if (present && unconfirmed_node(f->verdicts.unconfirmed, msg))
            state_put_unconfirmed(j);
        return j;
    }
    if (kind == VIEW_SERVICE) {
        j = state_service(f->o.view, msg);
        if (present) {
            volumes_put(j, f->o.view, f->verdicts.unconfirmed, msg);
            verdicts_put(j, &f->verdicts, view_meta(msg)->key);
        }
        return j;
    }
    j = state_task(f->o.view, msg, f->output);
    state_put_int(j, "restarts", failures_before(&f->failures, msg));
    return j;
}

static json_t *raft_json(uint64_t raft_id)
{
    char text[STATE_RAFT_MAX];

    state_raft(raft_id, text);
    return json_string(text);
}

static int64_t written_ms(const void *msg)
{
    return state_ms(view_meta(msg)->updated_ns);
}

/* ---- history and problems -------------------------------------------------------------------- */

/* Once the limit has been exceeded, nothing is stored until a second with few changes has passed,
 * because the next restart would discard it. */
static void count_change(struct feed *f, int64_t now_ms)
{
    int64_t second = now_ms / 1000;

    if (f->rate.second != second) {
        f->rate.exceeded = f->rate.exceeded && second == f->rate.second + 1 &&
                           f->rate.n_changes > FEED_VERSIONS_PER_S;
        f->rate.second = second;
        f->rate.n_changes = f->rate.n_versions = 0;
    }
    f->rate.n_changes++;
}

/* Records the old version of a changed object. It uses the objects' own timestamps, so that changes
 * that a manager catches up on appear at the time when they happened. A deletion has no
 * timestamp. */
static void remember(struct feed *f, const struct view_change *c, int64_t now_ms)
{
    int64_t to_ms = c->after != NULL ? written_ms(c->after) : now_ms;
    json_t *version;

    count_change(f, now_ms);
    if (c->before == NULL || !past_wants(&f->past, written_ms(c->before), to_ms))
        return;
    f->rate.exceeded |= ++f->rate.n_versions > FEED_VERSIONS_PER_S;
    if (f->rate.exceeded && view_count(f->o.view, VIEW_TASK) > FEED_TASKS_MAX) {
        past_restart(&f->past, to_ms);
        return;
    }
    version = object_json(f, c->kind, c->before, false);
    past_keep(&f->past, fields[c->kind], version, written_ms(c->before), to_ms);
    json_decref(version);
}

static void keep_leader(struct feed *f, uint64_t leader, int64_t from_ms, int64_t to_ms)
{
    json_t *version = raft_json(leader);

    past_keep(&f->past, "leader", version, from_ms, to_ms);
    json_decref(version);
    f->edition++;
}

static void forget_past(struct feed *f)
{
    past_fini(&f->past);
    past_init(&f->past, f->o.now_ms());
    f->edition++;
}

/* Return: the time of the earliest state that can be shown. */
static int64_t kept_ms(const struct feed *f)
{
    return SW_MAX(f->past.begin_ms, f->restored_index != 0 ? f->restored_ms : 0);
}

/* Return: true if the restored history already has what the view is applying. */
static bool is_replayed(const struct feed *f)
{
    return f->restored_index != 0 && view_index(f->o.view) <= f->restored_index;
}

/* Return: since when this manager has received no updates; 0 if it has a leader. If it has not seen
 * a leader since startup, that is the time of its stored state. */
static int64_t cut_ms(const struct feed *f)
{
    int64_t stored_ms = state_ms((uint64_t)view_time(f->o.view));

    if (f->leader != 0)
        return 0;
    return f->was_led || stored_ms == 0 ? f->leader_ms : stored_ms;
}

int64_t feed_judge(struct feed *f)
{
    int64_t now_ms = f->o.now_ms();
    json_t *problems;
    int64_t due_ms;
    int r;

    if (failures_recount(&f->failures, PROBLEMS_SLICE_STEPS))
        return FEED_MORE;
    f->verdicts.skips = !f->is_watched && view_count(f->o.view, VIEW_TASK) > FEED_TASKS_MAX;
    if (!f->judges_problems && verdicts_step(&f->verdicts, now_ms))
        return FEED_MORE;
    r = problems_find(f->problems, now_ms, f->leader == 0 ? f->leader_ms : 0, &problems);
    f->judges_problems = r == PROBLEMS_MORE;
    if (r != 0)
        return r == PROBLEMS_MORE ? FEED_MORE : RETRY_MS;
    if (problems != NULL)
        spans_update(&f->spans, problems, now_ms);
    else
        spans_expire(&f->spans, now_ms);
    json_decref(problems);
    due_ms = problems_due_ms(f->problems);
    problem_note_due(&due_ms, f->verdicts.due_ms);
    return due_ms != 0 ? SW_MAX(due_ms - now_ms, 1) : 0;
}

void feed_expire(struct feed *f)
{
    past_expire(&f->past, f->o.now_ms());
}

void feed_set_watched(struct feed *f, bool is_watched)
{
    const bool begins = is_watched && !f->is_watched;

    f->is_watched = is_watched;
    if (!begins)
        return;
    problem_note_due(&f->verdicts.due_ms, 1); /* a search in progress may be past the verdicts */
    f->o.changed(f->o.arg);
}

void feed_set_output(struct feed *f, bool output)
{
    if (f->output == output)
        return;
    if (!output)
        forget_past(f); /* the history contains output that must no longer be shown */
    f->output = output;
    f->overflow = true;
    f->o.changed(f->o.arg);
}

/* ---- across restarts ------------------------------------------------------------------------- */

uint64_t feed_edition(const struct feed *f)
{
    return 1 + f->edition + f->spans.edition;
}

int feed_save(struct feed *f, struct sw_buf *out)
{
    const struct history h = { .past = &f->past,
                               .spans = &f->spans,
                               .changes = f->changes,
                               .saved_ms = f->o.now_ms(),
                               .index = view_index(f->o.view),
                               .output = f->output,
                               .leader = f->leader,
                               .leader_ms = f->leader_ms };

    return f->restored_index != 0 ? FEED_BEHIND : history_encode(&h, out);
}

static void forget_history(struct feed *f)
{
    changes_clear(f->changes);
    spans_fini(&f->spans);
    forget_past(f);
}

int feed_restore(struct feed *f, const struct sw_buf *text, int64_t alive_ms, struct sw_err *err)
{
    struct history h = { .past = &f->past, .spans = &f->spans, .changes = f->changes };
    const int64_t now_ms = f->o.now_ms();
    int r;

    forget_history(f);
    r = history_decode(&h, text, alive_ms, now_ms, err);
    if (r < 0) {
        forget_history(f);
        return r;
    }
    spans_add_gap(&f->spans, h.saved_ms, now_ms);
    keep_leader(f, h.leader, h.leader_ms, h.saved_ms);
    keep_leader(f, 0, h.saved_ms, f->leader_ms);
    if (h.output && !f->output)
        forget_past(f); /* as in feed_set_output() */
    past_expire(&f->past, now_ms);
    spans_expire(&f->spans, now_ms);
    f->restored_index = h.index;
    f->restored_ms = now_ms;
    f->overflow = true;
    return 0;
}

/* ---- what changed ---------------------------------------------------------------------------- */

static void dirty(struct feed *f, uint64_t key)
{
    if (f->overflow || sw_map_get(&f->is_dirty, key) != NULL)
        return;
    if (f->n_dirty == FEED_DIRTY_MAX || sw_map_put(&f->is_dirty, key, f) < 0) {
        f->overflow = true;
        return;
    }
    f->dirty[f->n_dirty++] = key;
}

static void dirty_service(void *arg, const char *name)
{
    struct feed *f = arg;
    const struct view_object *service = view_by_name(f->o.view, VIEW_SERVICE, name);

    if (service == NULL)
        return;
    dirty(f, service->key);
    verdicts_mark(&f->verdicts, service->key); /* it may run without its data */
}

static void dirty_object(void *arg, uint64_t key)
{
    dirty(arg, key);
}

void feed_forget(struct feed *f)
{
    sw_map_fini(&f->is_dirty);
    f->n_dirty = 0;
    f->overflow = false;
    f->roles_moved = f->spans.problems_moved = f->spans.spans_moved = false;
    f->told_change = changes_last(f->changes);
}

bool feed_overflowed(const struct feed *f)
{
    return f->overflow;
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct feed *f = arg;
    int64_t now_ms;

    if (c->kind == VIEW_VOLUME) {
        volumes_visit_services(c->before, dirty_service, f);
        volumes_visit_services(c->after, dirty_service, f);
    }
    volumes_visit_replicated(v, c, dirty_service, f);
    backups_visit_nodes(v, c, dirty_object, f);
    verdicts_note(&f->verdicts, c);
    if (resource_changed(c, RESOURCE_STACK) != NULL)
        dirty(f, c->key);
    if (fields[c->kind] == NULL) {
        problems_note(f->problems, c);
        return;
    }
    now_ms = f->o.now_ms();
    if (!is_replayed(f))
        remember(f, c, now_ms);
    failures_add(&f->failures, v, c);
    problems_note(f->problems, c);
    if (!is_replayed(f))
        changes_add(f->changes, v, c, now_ms);
    dirty(f, c->key);
    if (c->kind == VIEW_NODE && c->after == NULL)
        pb_free(sw_map_del(&f->usage, c->key));
}

static void on_commit(void *arg, const struct view *v)
{
    struct feed *f = arg;

    if (view_index(v) >= f->restored_index)
        f->restored_index = 0;
    f->edition++;
    f->o.changed(f->o.arg);
}

static void on_reset(void *arg, const struct view *v)
{
    struct feed *f = arg;

    failures_reset(&f->failures, v);
    (void)failures_recount(&f->failures, PROBLEMS_SLICE_STEPS);
    problems_reset(f->problems);
    verdicts_reset(&f->verdicts);
    f->judges_problems = false;
    if (!is_replayed(f)) { /* the changes that the snapshot skipped are unknown */
        changes_reset(f->changes, v);
        forget_past(f);
    }
    f->overflow = true;
    on_commit(f, v);
}

void feed_set_raft(struct feed *f, uint64_t self, uint64_t leader)
{
    bool news = f->leader != leader;

    if (!news && f->self == self)
        return;
    if (news) {
        const int64_t now_ms = f->o.now_ms();

        keep_leader(f, f->leader, f->leader_ms, now_ms);
        f->leader_ms = now_ms;
        changes_leader(f->changes, f->o.view, leader, now_ms);
    }
    f->was_led |= leader != 0;
    f->self = self;
    f->leader = leader;
    f->roles_moved = true;
    f->o.changed(f->o.arg);
}

void feed_set_unwritable(struct feed *f, int64_t since_ms, const char *error)
{
    problems_set_unwritable(f->problems, since_ms, error);
    f->o.changed(f->o.arg);
}

void feed_set_unconfirmed(struct feed *f, const struct unconfirmed *u)
{
    f->verdicts.unconfirmed = u;
    verdicts_note_nodes(&f->verdicts);
    f->overflow = true; /* it concerns nodes, services and volumes */
    f->o.changed(f->o.arg);
}

/* ---- usage ----------------------------------------------------------------------------------- */

static bool moved(int64_t was, int64_t is, int64_t of)
{
    int64_t by = is > was ? is - was : was - is;

    return (was == 0) != (is == 0) || by > of / 100;
}

/* The nodes themselves leave out small changes. */
static bool same_file_systems(const Swarm__V1__NodeUsage *a, const Swarm__V1__NodeUsage *b)
{
    bool same = a->n_file_systems == b->n_file_systems;

    for (size_t i = 0; same && i < a->n_file_systems; i++)
        same = pb_equal(a->file_systems[i], b->file_systems[i]);
    return same;
}

void feed_set_usage(struct feed *f, const Swarm__V1__NodeUsage *usage)
{
    const struct view_node *n = view_node(f->o.view, usage->node);
    const Swarm__V1__Resources *r =
        n != NULL && n->n->description != NULL ? n->n->description->resources : NULL;
    Swarm__V1__NodeUsage *was = sw_map_get(&f->usage, usage->node);

    if (r == NULL)
        return; /* not a node any more, or one that did not describe itself */
    if (was != NULL && !moved(was->nano_cpus, usage->nano_cpus, r->nano_cpus) &&
        !moved(was->memory_bytes, usage->memory_bytes, r->memory_bytes) &&
        same_file_systems(was, usage))
        return;
    sw_map_set(&f->usage, usage->node, pb_clone(usage));
    pb_free(was);
    dirty(f, usage->node);
    f->o.changed(f->o.arg);
}

/* ---- events ---------------------------------------------------------------------------------- */

/* Takes the reference. */
static char *event(const char *name, json_t *data)
{
    char *json = data != NULL ? json_dumps(data, JSON_COMPACT) : NULL;
    char *text = json != NULL ? sw_asprintf("event: %s\ndata: %s\n\n", name, json) : NULL;

    free(json); /* jansson's allocator */
    json_decref(data);
    return text;
}

/* Builds the common part of an event, with the changes after number @after. */
static json_t *head(const struct feed *f, int64_t now_ms, uint64_t after)
{
    return json_pack("{s:I,s:o,s:o,s:I,s:I,s:o}", "now", (json_int_t)now_ms, "self",
                     raft_json(f->self), "leader", raft_json(f->leader), "cut",
                     (json_int_t)cut_ms(f), "kept", (json_int_t)kept_ms(f), "changes",
                     changes_json(f->changes, after));
}

static json_t *change_json(const struct feed *f)
{
    json_t *j = head(f, f->o.now_ms(), f->told_change);
    json_t *gone = json_array();
    json_t *ids = changes_ids(f->changes, f->told_change);

    (void)json_object_update_new(
        j, json_pack("{s:[],s:[],s:[],s:[]}", "nodes", "stacks", "services", "tasks"));
    for (size_t i = 0; i < f->n_dirty; i++) {
        const struct view_object *o = view_object(f->o.view, f->dirty[i]);

        if (o == NULL)
            (void)json_array_append_new(gone, json_integer((json_int_t)f->dirty[i]));
        else if (o->kind == VIEW_RESOURCE)
            (void)json_array_append_new(json_object_get(j, "stacks"),
                                        state_stack(f->o.view, o->msg));
        else
            (void)json_array_append_new(json_object_get(j, fields[o->kind]),
                                        object_json(f, o->kind, o->msg, true));
    }
    (void)json_object_set_new(j, "gone", gone);
    if (ids != NULL)
        (void)json_object_set_new(j, "changeIds", ids);
    if (f->spans.problems_moved)
        (void)json_object_set_new(j, "problems", spans_problems(&f->spans, FEED_PRESENT));
    if (f->spans.spans_moved)
        (void)json_object_set_new(j, "spans", spans_json(&f->spans));
    return j;
}

int feed_change(struct feed *f, char **out)
{
    bool some = f->n_dirty > 0 || f->roles_moved || f->spans.problems_moved ||
                changes_last(f->changes) != f->told_change;

    *out = some ? event("change", change_json(f)) : NULL;
    if (some && *out == NULL)
        return -ENOMEM;
    feed_forget(f);
    return 0;
}

char *feed_beat(const struct feed *f)
{
    return event("beat", json_pack("{s:I}", "now", (json_int_t)f->o.now_ms()));
}

/* ---- the whole state ------------------------------------------------------------------------- */

enum { PART_HEAD, PART_NODES, PART_SERVICES, PART_TASKS, PART_ENDED_TASKS, PART_DONE };

void feed_dump_init(struct feed_dump *d, int64_t at_ms)
{
    *d = (struct feed_dump){ .at_ms = at_ms };
}

void feed_dump_fini(struct feed_dump *d)
{
    view_cursor_close(&d->cursor);
}

static json_t *dump_head(const struct feed *f, int64_t at_ms)
{
    bool present = at_ms == FEED_PRESENT;
    json_t *j = present ? head(f, f->o.now_ms(), 0) : head(f, at_ms, changes_last(f->changes));

    (void)json_object_set_new(j, "problems", spans_problems(&f->spans, at_ms));
    (void)json_object_set_new(j, "output", json_boolean(f->output));
    if (present) {
        (void)json_object_set_new(j, "spans", spans_json(&f->spans));
        (void)json_object_set_new(j, "stacks", json_array());
        resource_each(r, f->o.view, RESOURCE_STACK)(void)
            json_array_append_new(json_object_get(j, "stacks"), state_stack(f->o.view, r));
        return j;
    }
    (void)json_object_del(j, "cut");
    past_fill(&f->past, at_ms, j);
    return j;
}

/* Ends the current part and begins the next. */
static void dump_next_part(const struct feed *f, struct feed_dump *d, struct sw_buf *out)
{
    static const enum view_kind kinds[] = { [PART_NODES] = VIEW_NODE,
                                            [PART_SERVICES] = VIEW_SERVICE,
                                            [PART_TASKS] = VIEW_TASK,
                                            [PART_ENDED_TASKS] = VIEW_TASK };
    size_t all = view_count(f->o.view, VIEW_TASK);
    bool full = d->n_items >= FEED_TASKS_MAX && all > FEED_TASKS_MAX;

    if (d->part != PART_HEAD && d->part != PART_TASKS) {
        if (d->at_ms != FEED_PRESENT)
            past_write(&f->past, d->at_ms, fields[kinds[d->part]], out, &d->n_items);
        sw_buf_putc(out, ']');
        d->n_items = 0;
    }
    if (++d->part == PART_DONE) {
        sw_buf_printf(out, ",\"hidden\":%zu}", full ? all - FEED_TASKS_MAX : 0);
        view_cursor_close(&d->cursor);
        return;
    }
    if (d->part != PART_ENDED_TASKS)
        sw_buf_printf(out, ",\"%s\":[", fields[kinds[d->part]]);
    view_cursor_open(&d->cursor, f->o.view, kinds[d->part]);
}

/* Writes the next object, unless it has changed since the moment or belongs to another part. */
static void dump_step(const struct feed *f, struct feed_dump *d, struct sw_buf *out)
{
    bool full = d->part >= PART_TASKS && d->n_items >= FEED_TASKS_MAX;
    const struct view_object *o = !full ? view_cursor_next(&d->cursor) : NULL;

    if (o == NULL || o->key >= d->end_key) {
        dump_next_part(f, d, out);
        return;
    }
    if (written_ms(o->msg) > d->at_ms ||
        (o->kind == VIEW_TASK && status_ended(o->msg) != (d->part == PART_ENDED_TASKS)))
        return;
    if (d->n_items++ > 0)
        sw_buf_putc(out, ',');
    http_json_append(out, object_json(f, o->kind, o->msg, d->at_ms == FEED_PRESENT));
}

static int64_t moment_of(const struct feed *f, int64_t at_ms)
{
    /* past_moment() rounds down to a whole second. */
    const int64_t earliest_ms = f->restored_index != 0 ? f->restored_ms + 999 : 0;

    return past_moment(&f->past, SW_MAX(SW_MIN(at_ms, f->o.now_ms()), earliest_ms));
}

int feed_dump_more(const struct feed *f, struct feed_dump *d, struct sw_buf *out)
{
    size_t limit = out->len + FEED_SLICE_BYTES;

    if (d->part == PART_HEAD) {
        if (d->at_ms != FEED_PRESENT)
            d->at_ms = moment_of(f, d->at_ms);
        d->end_key = view_next_key(f->o.view);
        http_json_append(out, dump_head(f, d->at_ms));
        if (sw_buf_failed(out))
            return -ENOMEM;
        out->len--; /* the closing brace */
        dump_next_part(f, d, out);
    } else if (d->cursor.reset ||
               (d->at_ms != FEED_PRESENT && past_moment(&f->past, d->at_ms) != d->at_ms)) {
        return -ESTALE;
    }
    for (size_t i = 0; i < DUMP_OBJECTS && d->part != PART_DONE && out->len < limit; i++)
        dump_step(f, d, out);
    return sw_buf_failed(out) ? -ENOMEM : d->part != PART_DONE;
}

/* ---- life ------------------------------------------------------------------------------------ */

struct feed *feed_new(const struct feed_options *o)
{
    struct feed *f = sw_calloc(1, sizeof(*f));

    f->o = *o;
    f->changes = changes_new(&f->failures);
    f->problems = problems_new(o->view, &f->failures);
    failures_reset(&f->failures, o->view);
    (void)failures_recount(&f->failures, PROBLEMS_SLICE_STEPS);
    f->verdicts = (struct verdicts){ .failures = &f->failures, .changed = dirty_object, .arg = f };
    verdicts_reset(&f->verdicts);
    changes_reset(f->changes, o->view);
    f->leader_ms = o->now_ms();
    past_init(&f->past, f->leader_ms);
    spans_init(&f->spans, &f->past);
    f->observer = (struct view_observer){
        .on_change = on_change, .on_commit = on_commit, .on_reset = on_reset, .arg = f
    };
    view_observe(o->view, &f->observer);
    feed_forget(f);
    return f;
}

void feed_free(struct feed *f)
{
    size_t it = 0;
    void *u;

    if (f == NULL)
        return;
    view_unobserve(&f->observer);
    while ((u = sw_map_next(&f->usage, &it)) != NULL)
        pb_free(u);
    sw_map_fini(&f->usage);
    sw_map_fini(&f->is_dirty);
    changes_free(f->changes);
    problems_free(f->problems);
    verdicts_fini(&f->verdicts);
    failures_fini(&f->failures);
    spans_fini(&f->spans);
    past_fini(&f->past);
    sw_free(f);
}
