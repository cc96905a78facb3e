/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/changes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"
#include "manager/status/problems/redact.h"
#include "manager/status/problems/text.h"
#include "manager/status/visualizer/past.h"
#include "manager/status/visualizer/state.h"
#include "manager/view/each.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"

#define SHUTDOWN SWARM__V1__TASK_STATE__TASK_SHUTDOWN

/* Most entries are replaced before anybody asks for them, so their JSON is built on demand. The
 * texts have room for one more character than is shown, so that text_put() marks a cut. */
struct entry {
    uint64_t seq;
    uint64_t id; /* seq of its beginning */
    uint64_t key;
    uint64_t service;
    uint64_t node;
    uint64_t slot;
    int64_t at_ms;
    uint32_t failures;
    uint32_t exits;   /* with 0, and followed by a restart */
    const char *kind; /* static */
    char from[24];
    char to[32];
    char name[STATE_NAME_MAX + 8];
    char error[STATE_ERROR_MAX + 8];
};

#define RESET_TASKS 4096 /* the newest tasks that changes_reset() examines */
#define GONE_MAX    16

struct changes {
    const struct failures *failures;
    /* Services removed last: their tasks go on for a while. A ring. */
    struct {
        uint64_t key;
        char name[STATE_NAME_MAX + 1];
    } gone[GONE_MAX];
    size_t next_gone;
    struct entry entries[CHANGES_MAX];
    struct listed {
        struct entry *e;
        uint64_t task;   /* key of the task whose next change may continue it, or 0 */
        uint64_t failed; /* key of the service whose failures and exits it counts, or 0 */
    } list[CHANGES_MAX]; /* @n used entries, oldest first, and then the unused ones */
    size_t n;
    uint64_t seq;
    uint64_t merged_seq; /* of the last change that removed an entry by merging it */
};

/* What happened, before it is an entry. */
struct news {
    const char *kind;
    uint64_t key;
    uint64_t service;
    uint64_t node;
    uint64_t slot;
    const char *name;
    const char *from;
    const char *to;
    const char *error;
    int64_t at_ms;
};

struct changes *changes_new(const struct failures *failures)
{
    struct changes *c = sw_calloc(1, sizeof(*c));

    c->failures = failures;
    for (size_t i = 0; i < CHANGES_MAX; i++)
        c->list[i].e = &c->entries[i];
    return c;
}

void changes_clear(struct changes *c)
{
    c->n = 0;
}

void changes_free(struct changes *c)
{
    sw_free(c);
}

uint64_t changes_last(const struct changes *c)
{
    return c->seq;
}

static json_t *entry_json(const struct entry *e)
{
    json_t *j =
        json_pack("{s:I,s:I,s:I,s:s,s:I}", "seq", (json_int_t)e->seq, "id", (json_int_t)e->id, "at",
                  (json_int_t)e->at_ms, "kind", e->kind, "key", (json_int_t)e->key);
    char name[sizeof(e->name) + 24];

    if (e->slot != 0)
        (void)snprintf(name, sizeof(name), "%s.%" PRIu64, e->name, e->slot);
    state_put_int(j, "service", (int64_t)e->service);
    state_put_int(j, "node", (int64_t)e->node);
    text_put(j, "name", e->slot != 0 ? name : e->name, STATE_NAME_MAX);
    text_put(j, "from", e->from, STATE_NAME_MAX);
    text_put(j, "to", e->to, STATE_NAME_MAX);
    redact_put(j, "error", e->error, STATE_ERROR_MAX);
    state_put_int(j, "failures", e->failures);
    state_put_int(j, "exits", e->exits);
    return j;
}

json_t *changes_json(const struct changes *c, uint64_t after)
{
    json_t *list = json_array();

    for (size_t i = 0; i < c->n; i++) {
        if (c->list[i].e->seq > after)
            (void)json_array_append_new(list, entry_json(c->list[i].e));
    }
    return list;
}

json_t *changes_ids(const struct changes *c, uint64_t after)
{
    json_t *ids = c->merged_seq > after ? json_array() : NULL;

    for (size_t i = 0; ids != NULL && i < c->n; i++)
        (void)json_array_append_new(ids, json_integer((json_int_t)c->list[i].e->id));
    return ids;
}

static void copy_text(char *out, size_t size, const char *text)
{
    size_t len = text != NULL ? strnlen(text, size - 1) : 0;

    if (len > 0)
        memcpy(out, text, len);
    out[len] = '\0';
}

/* Return: the position of the entry that @w continues, or @c->n. */
static size_t find_continued(const struct changes *c, const struct news *w)
{
    for (size_t i = c->n; i-- > 0;) {
        if (c->list[i].task == w->key)
            return w->at_ms - c->list[i].e->at_ms <= CHANGES_MERGE_MS ? i : c->n;
    }
    return c->n;
}

static struct entry *move_to_end(struct changes *c, size_t i)
{
    const struct listed moved = c->list[i];

    memmove(&c->list[i], &c->list[i + 1], (c->n - i - 1) * sizeof(c->list[0]));
    c->list[c->n - 1] = moved;
    return moved.e;
}

/* Sets all that an entry takes from its latest change, except for the error. */
static void update(struct changes *c, struct entry *e, const struct news *w)
{
    e->seq = ++c->seq;
    e->key = w->key;
    e->service = w->service;
    e->node = w->node;
    e->slot = w->slot;
    e->at_ms = w->at_ms;
    e->kind = w->kind;
    copy_text(e->to, sizeof(e->to), w->to);
    copy_text(e->name, sizeof(e->name), w->name);
}

static void note(struct changes *c, const struct news *w, bool continues)
{
    size_t i = continues ? find_continued(c, w) : c->n;
    bool begins = i == c->n;
    struct entry *e;

    if (begins && c->n < CHANGES_MAX)
        c->n++;
    e = move_to_end(c, i < CHANGES_MAX ? i : 0);
    update(c, e, w);
    if (begins) {
        e->id = e->seq;
        e->failures = e->exits = 0;
        c->list[c->n - 1].failed = 0;
        copy_text(e->from, sizeof(e->from), w->from);
    }
    c->list[c->n - 1].task = continues ? w->key : 0;
    copy_text(e->error, sizeof(e->error), w->error);
}

/* ---- crash loops ----------------------------------------------------------------------------- */

static bool is_folded(const struct entry *e)
{
    return e->failures + e->exits > 1;
}

/* Makes the newest entry the one that counts the failures and exits of its service. */
static void set_counts(struct changes *c, uint32_t failures, uint32_t exits)
{
    struct listed *newest = &c->list[c->n - 1];

    newest->e->failures = failures;
    newest->e->exits = exits;
    newest->failed = failures > 0 || exits > 0 ? newest->e->service : 0;
}

/* Return: the position of the entry with recent failures or exits of the service of @w, or @c->n. */
static size_t find_failures(const struct changes *c, const struct news *w)
{
    for (size_t i = c->n; w->service != 0 && i-- > 0;) {
        if (c->list[i].failed == w->service)
            return w->at_ms - c->list[i].e->at_ms <= FAILURES_WINDOW_MS ? i : c->n;
    }
    return c->n;
}

/* Continues the entry at @i with @w, and removes the entry that the task of @w has had until now.
 * The error of the last failure stays until there is another. */
static void fold(struct changes *c, size_t i, const struct news *w, bool fails, bool exits)
{
    struct entry *e = move_to_end(c, i);

    update(c, e, w);
    e->failures += fails;
    e->exits += exits;
    e->from[0] = '\0';
    if (fails || w->error[0] != '\0')
        copy_text(e->error, sizeof(e->error), w->error);
    c->list[c->n - 1].task = 0;
    for (size_t k = c->n; k-- > 0;) {
        if (c->list[k].task != w->key)
            continue;
        (void)move_to_end(c, k);
        c->n--;
        c->merged_seq = c->seq;
    }
}

static bool is_failure(const char *state)
{
    return strcmp(state, "failed") == 0 || strcmp(state, "rejected") == 0;
}

/* Return: true if @t is part of the repeats that @e counts. */
static bool is_repeat(const struct changes *c, const struct entry *e, const struct news *w,
                      const Swarm__V1__Task *t)
{
    const struct failed_replica *r = failures_of(c->failures, t);

    if (r != NULL && w->at_ms - r->at_ms[0] <= FAILURES_WINDOW_MS)
        return true;
    /* An exit with 0 that is not rapid has no record in @c->failures. */
    return e->exits > 0 && t->replaces != 0 && !t->by_update && !t->moved;
}

static void note_task(struct changes *c, const struct view *v, const struct news *w,
                      const Swarm__V1__Task *t)
{
    const bool fails = is_failure(w->to) && !is_failure(w->from);
    const bool exits = state_restarts_after_exit_0(v, t) && strcmp(w->to, w->from) != 0;
    const bool may_fold = fails || exits || t->replaces != 0 || failures_of(c->failures, t) != NULL;
    const size_t i = may_fold ? find_failures(c, w) : c->n;

    if (i < c->n &&
        (fails || exits || (is_folded(c->list[i].e) && is_repeat(c, c->list[i].e, w, t)))) {
        fold(c, i, w, fails, exits);
        return;
    }
    note(c, w, true);
    if (fails || exits)
        set_counts(c, fails, exits);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static const char *shown(const Swarm__V1__Task *t)
{
    if (t->status != NULL && t->status->interrupted && status_ended(t))
        return "interrupted";
    return t->desired >= SHUTDOWN && !status_ended(t) ? "stopping"
                                                      : task_state_name(status_current_state(t));
}

/* Borrowed. */
static const char *name_of(const struct changes *c, const struct view *v, uint64_t service)
{
    const struct view_service *s = view_service(v, service);

    if (s != NULL)
        return state_service_name(s->s);
    for (size_t i = 0; i < GONE_MAX; i++) {
        if (c->gone[i].key == service)
            return c->gone[i].name;
    }
    return "removed service";
}

static void keep_name(struct changes *c, const Swarm__V1__Service *s)
{
    c->gone[c->next_gone].key = s->meta->key;
    (void)snprintf(c->gone[c->next_gone].name, sizeof(c->gone[0].name), "%s",
                   state_service_name(s));
    c->next_gone = (c->next_gone + 1) % GONE_MAX;
}

static void task_news(struct changes *c, const struct view *v, const Swarm__V1__Task *t,
                      const char *from)
{
    struct news w = {
        .kind = "task",
        .key = t->meta->key,
        .service = t->service,
        .node = t->node,
        .slot = t->slot,
        .name = name_of(c, v, t->service),
        .from = from,
        .to = shown(t),
        .error = state_task_error(t),
        .at_ms = state_ms(t->meta->updated_ns),
    };

    note_task(c, v, &w, t);
}

static void task_change(struct changes *c, const struct view *v, const Swarm__V1__Task *before,
                        const Swarm__V1__Task *after)
{
    if (after == NULL)
        return; /* history is pruned all the time */
    if (before != NULL && strcmp(shown(before), shown(after)) == 0 &&
        (after->status == NULL || strcmp(state_task_error(before), state_task_error(after)) == 0))
        return;
    task_news(c, v, after, before != NULL ? shown(before) : "");
}

/* ---- services and nodes ---------------------------------------------------------------------- */

static const char *update_word(const Swarm__V1__Service *s)
{
    return state_update_word(s->update_status != NULL ? (int)s->update_status->state : 0);
}

static void service_change(struct changes *c, const Swarm__V1__Service *before,
                           const Swarm__V1__Service *after, int64_t now_ms)
{
    const Swarm__V1__Service *s = after != NULL ? after : before;
    char from[24] = "";
    char to[24] = "";
    struct news w = {
        .kind = "service",
        .key = s->meta->key,
        .service = s->meta->key,
        .name = state_service_name(s),
        .from = from,
        .to = to,
        .at_ms = after == NULL ? now_ms : state_ms(s->meta->updated_ns),
    };

    if (before == NULL || after == NULL) {
        w.to = before == NULL ? "created" : "removed";
        note(c, &w, false);
        if (after == NULL)
            keep_name(c, before);
        return;
    }
    if (mode_replicas(before->spec) != mode_replicas(after->spec)) {
        (void)snprintf(from, sizeof(from), "%" PRIu64, mode_replicas(before->spec));
        (void)snprintf(to, sizeof(to), "%" PRIu64 " replicas", mode_replicas(after->spec));
        note(c, &w, false);
    } else if (before->spec_version != after->spec_version) {
        w.to = "specification changed";
        note(c, &w, false);
    }
    if (strcmp(update_word(before), update_word(after)) != 0 && update_word(after)[0] != '\0') {
        const char *word = update_word(after);

        from[0] = '\0';
        (void)snprintf(to, sizeof(to), "%s%s", strcmp(word, "completed") == 0 ? "update " : "",
                       word);
        w.to = to;
        w.error =
            after->update_status->state == SWARM__V1__UPDATE_STATUS__STATE__PAUSED ||
                    after->update_status->state == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_PAUSED
                ? after->update_status->message
                : "";
        note(c, &w, false);
    }
}

static const char *state_name(const Swarm__V1__Node *n)
{
    return node_state_name(node_state(n));
}

static void node_change(struct changes *c, const Swarm__V1__Node *before,
                        const Swarm__V1__Node *after, int64_t now_ms)
{
    const Swarm__V1__Node *n = after != NULL ? after : before;
    struct news w = {
        .kind = "node",
        .key = n->meta->key,
        .node = n->meta->key,
        .name = node_hostname(n),
        .at_ms = after == NULL ? now_ms : state_ms(n->meta->updated_ns),
    };

    if (before == NULL || after == NULL) {
        w.to = before == NULL ? "joined" : "removed";
        note(c, &w, false);
        return;
    }
    if (strcmp(state_name(before), state_name(after)) != 0) {
        w.from = state_name(before);
        w.to = state_name(after);
        w.error = strcmp(w.to, "ready") != 0 && after->status != NULL ? after->status->message : "";
        note(c, &w, false);
    }
    w.error = "";
    if (strcmp(node_availability_name(before), node_availability_name(after)) != 0) {
        w.from = node_availability_name(before);
        w.to = node_availability_name(after);
        note(c, &w, false);
    }
    if (before->role != after->role) {
        w.from = "";
        w.to = after->role == SWARM__V1__NODE_ROLE__MANAGER ? "promoted to manager"
                                                            : "demoted to worker";
        note(c, &w, false);
    }
}

void changes_add(struct changes *c, const struct view *v, const struct view_change *change,
                 int64_t now_ms)
{
    if (change->kind == VIEW_TASK)
        task_change(c, v, change->before, change->after);
    else if (change->kind == VIEW_SERVICE)
        service_change(c, change->before, change->after, now_ms);
    else if (change->kind == VIEW_NODE)
        node_change(c, change->before, change->after, now_ms);
}

void changes_leader(struct changes *c, const struct view *v, uint64_t raft_id, int64_t now_ms)
{
    view_each_node(n, v)
    {
        struct news w = { .kind = "node",
                          .key = n->o->key,
                          .node = n->o->key,
                          .name = node_hostname(view_node_msg(n)),
                          .to = "leads",
                          .at_ms = now_ms };

        if (raft_id != 0 && n->n->manager != NULL && n->n->manager->raft_id == raft_id)
            note(c, &w, false);
    }
}

/* ---- from nothing ---------------------------------------------------------------------------- */

/* The newest CHANGES_MAX tasks by the time of their state, oldest first. */
static size_t newest(const struct view *v, const struct view_task **out)
{
    const struct sw_list *all = view_list(v, VIEW_TASK);
    const struct sw_list *first = all;
    size_t n = 0;

    for (size_t i = 0; i < RESET_TASKS && first->prev != all; i++)
        first = first->prev;
    for (const struct sw_list *l = first; l != all; l = l->next) {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        uint64_t at = t->t->meta->updated_ns;
        size_t i = n;

        while (i > 0 && out[i - 1]->t->meta->updated_ns > at)
            i--;
        if (n == CHANGES_MAX) {
            if (i == 0)
                continue;
            memmove(out, out + 1, (i - 1) * sizeof(*out));
            i--;
        } else {
            memmove(out + i + 1, out + i, (n - i) * sizeof(*out));
            n++;
        }
        out[i] = t;
    }
    return n;
}

void changes_reset(struct changes *c, const struct view *v)
{
    const struct view_task *tasks[CHANGES_MAX];
    size_t n = newest(v, tasks);
    int64_t known_ms = -1;

    for (size_t i = 0; i < c->n; i++)
        known_ms = SW_MAX(known_ms, c->list[i].e->at_ms);
    for (size_t i = 0; i < n; i++) {
        if (state_ms(tasks[i]->t->meta->updated_ns) > known_ms)
            task_news(c, v, tasks[i]->t, "");
    }
}

/* ---- from a saved list ----------------------------------------------------------------------- */

static int restore_entry(struct changes *c, const json_t *saved)
{
    static const char *const kinds[] = { "task", "service", "node" };
    struct news w = {
        .key = (uint64_t)sw_json_int(saved, "key"),
        .service = (uint64_t)sw_json_int(saved, "service"),
        .node = (uint64_t)sw_json_int(saved, "node"),
        .name = sw_json_text(saved, "name"), /* includes the slot */
        .from = sw_json_text(saved, "from"),
        .to = sw_json_text(saved, "to"),
        .error = sw_json_text(saved, "error"),
        .at_ms = (int64_t)(uint64_t)sw_json_int(saved, "at"),
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (strcmp(sw_json_text(saved, "kind"), kinds[i]) == 0)
            w.kind = kinds[i];
    }
    if (w.kind == NULL || !past_is_time(w.at_ms))
        return SW_E_CORRUPT;
    note(c, &w, false);
    set_counts(c, (uint32_t)(uint64_t)sw_json_int(saved, "failures"),
               (uint32_t)(uint64_t)sw_json_int(saved, "exits"));
    if (w.kind == kinds[0] && !is_folded(c->list[c->n - 1].e))
        c->list[c->n - 1].task = w.key;
    return 0;
}

int changes_restore(struct changes *c, const json_t *saved)
{
    int r = json_is_array(saved) ? 0 : SW_E_CORRUPT;

    for (size_t i = 0; r == 0 && i < json_array_size(saved); i++)
        r = restore_entry(c, json_array_get(saved, i));
    return r;
}
