/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/answers.h"

#include <string.h>

#include "common/rules/service/answer.h"
#include "common/rules/settings/settings.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/view/status.h"

constexpr unsigned SERVING_MAX = 64; /* tasks that are looked at */

const struct view_task *route_answers_task(const struct view_service *s)
{
    const struct view_task *last = nullptr;
    unsigned n = 0;

    for (struct sw_list *l = s->tasks.prev; l != &s->tasks && n < SERVING_MAX; l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (!proxy_task_serves(t))
            continue;
        n++;
        if (last == nullptr || t->t->question > last->t->question)
            last = t;
    }
    return last;
}

int64_t route_answers_expected(const Swarm__V1__Service *s)
{
    return sw_setting_value(SW_LABEL_EXPECTED_STATUS,
                            view_label(s->spec->annotations, SW_LABEL_EXPECTED_STATUS));
}

uint32_t route_answers_failure(const struct view_service *s, const char *name)
{
    const struct view_task *t =
        status_watches_ports(s->s->spec->annotations) ? route_answers_task(s) : nullptr;

    for (size_t i = 0; t != nullptr && i < t->t->status->n_answers; i++) {
        const Swarm__V1__TaskAnswer *a = t->t->status->answers[i];

        if (a->has_lasted && strcmp(a->route, name) == 0 &&
            sw_answer_class(a->status, route_answers_expected(s->s)) >= SW_ANSWER_IS_UNAVAILABLE)
            return a->status;
    }
    return 0;
}

bool route_answers_may_change(const struct view *v, const Swarm__V1__Task *before,
                              const Swarm__V1__Task *after)
{
    const Swarm__V1__Task *t = after != nullptr ? after : before;
    const struct view_service *s = view_service(v, t->service);

    for (size_t i = 0; s != nullptr && i < s->s->n_routes; i++) {
        if (strcmp(s->s->routes[i]->cause, ROUTE_ANSWERS_CAUSE) == 0)
            return true;
    }
    for (size_t i = 0; s != nullptr && t->status != nullptr && i < t->status->n_answers; i++) {
        if (t->status->answers[i]->has_lasted)
            return true;
    }
    return false;
}
