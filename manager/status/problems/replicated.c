/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/replicated.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/task_status.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/nodes.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/waits.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/conversion.h"
#include "manager/volume/replicated/record.h"

#define FAILOVER_MS   15000 /* a failover or a short resynchronization needs nobody */
#define COMPARISON_MS (24 * 3600 * INT64_C(1000))
/* Large volumes take days, and those of one node are compared in turn. */
#define OVERDUE_MS ((REPLICATED_COMPARE_S + 7 * 24 * 3600) * INT64_C(1000))

static void add_conflict(struct resource_search *s, const char *name,
                         const Swarm__V1__ReplicatedVolume *record)
{
    const struct view_node *n = view_node(s->view, record->diverged_node);
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    if (n == NULL)
        return;
    text = sw_asprintf("the copy on %s may have writes that %s lacks: choose one with \"swarm "
                       "volume promote --accept-data-loss NODE/%s\", which overwrites the other",
                       node_argument(s->view, n), record->primary_hostname, name);
    resource_problem_add(s, "conflict", name, state_ms(record->diverged_ns), text);
}

static json_t *add_with_advice(struct resource_search *s, const char *kind,
                               const Swarm__V1__Resource *r, int64_t since_ms, const char *what)
{
    const char *advice = replicated_volume_of(s->view, r)->next_step;
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("%s%s%s", what, advice[0] != '\0' ? "; " : "", advice);

    return resource_problem_add(s, kind, r->name, since_ms, text);
}

static void add_difference(struct resource_search *s, const Swarm__V1__Resource *r)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(s->view, r);
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    if (record->differing_blocks == 0)
        return;
    text =
        sw_asprintf("%llu blocks of 4 KiB differed; the primary's replace the standby's, which are "
                    "kept until \"swarm volume verify --discard %s\"",
                    (unsigned long long)record->differing_blocks, r->name);
    resource_problem_add(s, "differed", r->name, state_ms(record->differing_ns), text);
}

/* A volume of an earlier release has never been compared. */
static void add_overdue(struct resource_search *s, const Swarm__V1__Resource *r)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(s->view, r);
    const int64_t due_ms =
        state_ms(record->verified_ns != 0 ? record->verified_ns : r->meta->created_ns) + OVERDUE_MS;

    if (record->config->standby != 0 && resource_problem_is_due(s, due_ms))
        resource_problem_add(s, "volume-not-compared", r->name, due_ms, record->next_step);
}

static void add_no_failover(struct resource_search *s, const Swarm__V1__Resource *r)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(s->view, r);
    const int64_t since_ms = state_ms(record->no_failover_ns);
    const char *state = replicated_volume_state(s->view, record);
    SW_CLEANUP(sw_free_ptr) char *what = sw_asprintf("it is %s", state);

    /* An earlier release may have left the time set. */
    if (since_ms != 0 && replicated_volume_may_not_fail_over(s->view, record))
        resource_problem_defer(
            s, add_with_advice(s, "volume-no-failover", r, since_ms, what),
            since_ms + (strcmp(state, "pinned") == 0 ? PROBLEM_MAINTENANCE_MS : COMPARISON_MS));
}

static void add_degraded(struct resource_search *s, const Swarm__V1__Resource *r, int64_t since_ms)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(s->view, r);
    json_t *problem = resource_problem_add(s, "degraded", r->name, since_ms, record->degraded);

    if (record->config != NULL &&
        node_is_drained(view_node_msg(view_node(s->view, record->config->standby))))
        resource_problem_defer(s, problem, since_ms + PROBLEM_MAINTENANCE_MS);
}

bool replicated_depends_on(const struct view_change *c)
{
    const Swarm__V1__Node *before = c->before;
    const Swarm__V1__Node *after = c->after;

    return c->kind == VIEW_NODE && before != NULL &&
           (after == NULL || nodes_spec_differs(before, after));
}

void replicated_examine(struct resource_search *s, const Swarm__V1__Resource *r)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(s->view, r);
    const char *stopped = record->frozen ? "its writes are frozen" : record->unavailable;
    const bool is_planned =
        !record->frozen && record->unavailable_reason == SW_REASON_REPLICA_PLANNED;
    int64_t degraded_ms = state_ms(record->degraded_ns);
    int64_t blocked_ms = state_ms(record->drain_blocked_ns);
    int64_t stopped_ms = state_ms(record->unavailable_ns);

    if (stopped_ms != 0 &&
        resource_problem_is_due(s, stopped_ms + (is_planned ? WAITS_PLANNED_MS : FAILOVER_MS)))
        add_with_advice(s, "unavailable", r, stopped_ms, stopped);
    if (degraded_ms != 0 && resource_problem_is_due(s, degraded_ms + FAILOVER_MS))
        add_degraded(s, r, degraded_ms);
    if (blocked_ms != 0 && resource_problem_is_due(s, blocked_ms + FAILOVER_MS))
        resource_problem_add(s, "unmoved", r->name, blocked_ms, record->move_error);
    add_conflict(s, r->name, record);
    add_difference(s, r);
    add_overdue(s, r);
    add_no_failover(s, r);
    if (record->incident_ns != 0)
        resource_problem_add(s, "faulty", r->name, state_ms(record->incident_ns), record->incident);
    if (replicated_conversion_volume(r) != NULL)
        resource_problem_add(s, "unconverted", replicated_conversion_volume(r),
                             state_ms(record->conversion_failed_ns), record->conversion_error);
    if (record->nearly_full_ns != 0)
        resource_problem_add(s, "full", r->name, state_ms(record->nearly_full_ns),
                             record->growth_error[0] != '\0'
                                 ? record->growth_error
                                 : "enlarge it with \"swarm volume resize\"");
}
