/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/resources.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/backup/cluster_restore/restore.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/https/certs/summary.h"
#include "manager/service/address/address.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/redact.h"
#include "manager/status/problems/replicated.h"
#include "manager/status/problems/text.h"
#include "manager/view/stack/state.h"

/* An added certificate is in the record of each of its names, but is one problem. */
static bool repeats_added_certificate(const struct view *v, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsName *first = r->added != NULL ? cert_record(v, r->added->names[0]) : NULL;

    return first != NULL && first != r && first->added != NULL &&
           strcmp(first->added->fingerprint, r->added->fingerprint) == 0;
}

static void examine_certificate(struct resource_search *s, const Swarm__V1__Resource *resource)
{
    const Swarm__V1__TlsName *r = cert_record(s->view, resource->name);
    struct cert_summary status;

    if (r == NULL || repeats_added_certificate(s->view, r))
        return;
    cert_summary_of_record(s->view, r, s->now_ms, &status);
    (void)resource_problem_is_due(s, status.due_ms);
    if (status.problem[0] != '\0' &&
        resource_problem_is_due(s, status.since_ms + PROBLEMS_GRACE_MS))
        resource_problem_add(s, "certificate", r->name, status.since_ms, status.problem);
}

static void examine_address(struct resource_search *s, const Swarm__V1__Resource *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t since_ms = state_ms((uint64_t)address_problem(s->view, r, &text));

    if (since_ms != 0 && resource_problem_is_due(s, since_ms + PROBLEMS_GRACE_MS))
        resource_problem_add(s, "address", r->name, since_ms, sw_buf_str(&text));
}

/* A failed, partial or late backup. @r is the schedule. */
static void examine_backups(struct resource_search *s, const Swarm__V1__Resource *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__SnapshotStatus *last = backup_status(s->view);
    const int64_t now_ns = s->now_ms * SW_NS_PER_MS;
    const int64_t since_ns = backup_problem(s->view, now_ns, &text);

    (void)r;
    if (last->long_pause[0] != '\0' && backup_due_ns(s->view, now_ns) != 0)
        resource_problem_add(s, "backup-pause", "schedule", last->long_pause_ns / SW_NS_PER_MS,
                             last->long_pause);
    if (since_ns != 0)
        resource_problem_add(s, "backup", "schedule", since_ns / SW_NS_PER_MS, sw_buf_str(&text));
    else
        (void)resource_problem_is_due(s, backup_late_ns(s->view, now_ns) / SW_NS_PER_MS + 1);
}

static void examine_holds(struct resource_search *s, const Swarm__V1__Resource *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int64_t since_ms = state_ms((uint64_t)restore_problem(s->view, &text));

    (void)r;
    resource_problem_add(s, "held", "cluster", since_ms, sw_buf_str(&text));
}

static void examine_stack(struct resource_search *s, const Swarm__V1__Resource *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf scratch = SW_BUF_INIT;
    const Swarm__V1__Stack *stack = stack_of(s->view, r);
    const Swarm__V1__StackAttempt *a = stack != NULL ? stack->attempt : NULL;
    const Swarm__V1__StackFailure *f;

    if (a == NULL || stack_state(stack) != STACK_IS_FAILED)
        return;
    f = a->is_withdrawn ? a->withdrawal_failure : a->failure;
    sw_buf_printf(&text, "%srevision %" PRIu64, a->is_withdrawn ? "the return to " : "",
                  stack->target);
    if (stack_changes_work(stack))
        sw_buf_puts(&text, " (what it has changed works)");
    if (f != NULL && f->hold == STACK_HOLD(DATA))
        sw_buf_printf(&text, " (not withdrawn, because %s may be converting its data)", f->held_by);
    if (f != NULL)
        sw_buf_printf(&text, ": %s%s%s", f->service, f->service[0] != '\0' ? ": " : "",
                      redact_error(f->text, &scratch));
    resource_problem_add(s, "stack-failed", r->name, state_ms(SW_MAX(a->ended_ns, a->began_ns)),
                         sw_buf_str(&text));
}

static const struct source {
    enum resource_type type;
    void (*examine)(struct resource_search *s, const Swarm__V1__Resource *r);
    bool (*depends_on)(const struct view_change *c); /* besides its own resources; may be NULL */
} sources[] = {
    { RESOURCE_HOLD, examine_holds, NULL },
    { RESOURCE_REPLICATED_VOLUME, replicated_examine, replicated_depends_on },
    { RESOURCE_FLOATING_ADDRESS, examine_address, holds_changed },
    { RESOURCE_BACKUP_SCHEDULE, examine_backups, backup_changed },
    { RESOURCE_CERTIFICATE, examine_certificate, cert_issuers_changed },
    { RESOURCE_STACK, examine_stack, NULL },
};

struct resource_problems {
    struct resource_search searches[SW_ARRAY_LEN(sources)];
    size_t current;
};

json_t *resource_problem_add(struct resource_search *s, const char *kind, const char *name,
                             int64_t since_ms, const char *error)
{
    json_t *j;

    if (s->found == NULL)
        s->found = json_array();
    j = problem_add(s->found, kind, s->key, name, since_ms);
    text_put(j, "error", error, PROBLEMS_ERROR_MAX);
    return j;
}

void resource_problem_defer(struct resource_search *s, json_t *problem, int64_t until_ms)
{
    problem_defer(problem, until_ms, s->now_ms, &s->due_ms);
}

bool resource_problem_is_due(struct resource_search *s, int64_t at_ms)
{
    return problem_has_come(at_ms, s->now_ms, &s->due_ms);
}

static bool is_full(const struct resource_search *s)
{
    return json_array_size(s->found) >= RESOURCE_PROBLEMS_MAX;
}

/* Return: false if the search has ended or is not needed. Its key is then 0. */
static bool step_search(const struct source *source, struct resource_search *s)
{
    const Swarm__V1__Resource *r;

    if (s->key == 0) {
        if (!s->dirty && (s->due_ms == 0 || s->due_ms > s->now_ms))
            return false;
        json_decref(sw_steal(s->found));
        s->dirty = false;
        s->due_ms = 0;
    }
    r = is_full(s) ? NULL : resource_after(s->view, source->type, s->key);
    s->key = r != NULL ? r->meta->key : 0;
    if (r != NULL)
        source->examine(s, r);
    return r != NULL;
}

json_t *resource_problems_step(struct resource_problems *p, int64_t now_ms, int64_t *due_ms)
{
    json_t *all;

    for (; p->current < SW_ARRAY_LEN(sources); p->current++) {
        p->searches[p->current].now_ms = now_ms;
        if (step_search(&sources[p->current], &p->searches[p->current]))
            return NULL;
    }
    p->current = 0;
    all = json_array();
    *due_ms = 0;
    for (const struct resource_search *s = p->searches; s < p->searches + SW_ARRAY_LEN(sources);
         s++) {
        (void)json_array_extend(all, s->found);
        problem_note_due(due_ms, s->due_ms);
    }
    return all;
}

bool resource_problems_note(struct resource_problems *p, const struct view_change *c)
{
    bool needed = false;

    for (size_t i = 0; i < SW_ARRAY_LEN(sources); i++) {
        if (resource_changed(c, sources[i].type) != NULL ||
            (sources[i].depends_on != NULL && sources[i].depends_on(c) &&
             resource_after(p->searches[i].view, sources[i].type, 0) != NULL))
            needed = p->searches[i].dirty = true;
    }
    return needed;
}

bool resource_problems_are_truncated(const struct resource_problems *p,
                                     const Swarm__V1__Resource *r)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(sources); i++) {
        if ((r == NULL || sources[i].type == r->type) && is_full(&p->searches[i]))
            return true;
    }
    return false;
}

struct resource_problems *resource_problems_new(const struct view *v)
{
    struct resource_problems *p = sw_calloc(1, sizeof(*p));

    for (size_t i = 0; i < SW_ARRAY_LEN(sources); i++)
        p->searches[i] = (struct resource_search){ .view = v, .dirty = true };
    return p;
}

void resource_problems_free(struct resource_problems *p)
{
    for (size_t i = 0; p != NULL && i < SW_ARRAY_LEN(sources); i++)
        json_decref(p->searches[i].found);
    sw_free(p);
}
