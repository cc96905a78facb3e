/* SPDX-License-Identifier: Apache-2.0
 * judge_dependency.c - what the services in depends_on mean for the finding on a service. */
#include "common/base/macro.h"
#include "common/rules/service/depends_on.h"
#include "manager/stack/judge_service.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"

/* A new service has no predecessor that shows whether it will listen, as a database does once it has created its files. */
constexpr int64_t FIRST_START_NS = 60 * SW_NS_PER_S;
constexpr unsigned TASKS_MAX = 64; /* the newest of a dependency */

static void read_dependencies(const struct view_service *s, struct sw_dependencies *out)
{
    const struct sw_labels labels = service_labels(s->s->spec);
    struct sw_label_err ignored;

    (void)sw_dependencies_parse(&labels, out, &ignored);
}

static bool has_failed(const struct sw_map *findings, const char *name)
{
    const struct finding *f = sw_strmap_get(findings, name);

    return f != nullptr && f->state == STACK_FAILED;
}

bool judge_is_blocked(const struct view_service *s, const struct sw_map *findings,
                      const struct sw_map *blocked)
{
    struct sw_dependencies all;

    read_dependencies(s, &all);
    for (size_t i = 0; i < all.n; i++) {
        if (has_failed(findings, all.v[i].service) ||
            sw_strmap_get(blocked, all.v[i].service) != nullptr)
            return true;
    }
    return false;
}

/* Return: INT64_MAX while the live @t is starting. The last status of a task that listens is the one that has reported its ports. */
static int64_t up_ns(const Swarm__V1__Task *t, bool is_first)
{
    const Swarm__V1__TaskStatus *status = t->status;
    int64_t latest_ns;

    if (status_current_state(t) < SWARM__V1__TASK_STATE__TASK_RUNNING)
        return INT64_MAX;
    latest_ns = (int64_t)status->running_ns + (is_first ? FIRST_START_NS : 0);
    return status->n_listening > 0 ? SW_MIN((int64_t)status->applied_ns, latest_ns) : latest_ns;
}

int64_t judge_dependencies_up_ms(const struct judge_context *c, const struct view_service *s,
                                 const struct sw_map *findings, uint64_t first_new_key)
{
    struct sw_dependencies all;
    int64_t at_ns = 0;

    read_dependencies(s, &all);
    for (const struct sw_dependency *d = all.v; d < all.v + all.n; d++) {
        const struct view_service *other = view_service_by_name(c->source->view, d->service);
        bool is_first;
        int64_t first_ns = 0; /* one task that is up is enough */
        unsigned n = 0;

        if (other == nullptr || d->condition == SW_CONDITION_COMPLETED ||
            has_failed(findings, d->service))
            continue;
        is_first = d->condition == SW_CONDITION_STARTED && other->o->key >= first_new_key &&
                   status_watches_ports(other->s->spec->annotations);
        for (struct sw_list *l = other->tasks.prev; l != &other->tasks && n++ < TASKS_MAX;
             l = l->prev) {
            const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

            if (task_is_live(t))
                first_ns =
                    first_ns != 0 ? SW_MIN(first_ns, up_ns(t, is_first)) : up_ns(t, is_first);
        }
        at_ns = SW_MAX(at_ns, first_ns);
    }
    return SW_MIN(at_ns, c->now_ns) / SW_NS_PER_MS;
}
