/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. A route's score rises by 1 for each failure, and falls by SUCCESS_WEIGHT for each
 * success. It therefore stays above 0 only while nine of ten requests fail, at any rate of requests.
 * Another response, such as a 404 for a bot, says little about the application and takes 1 away. */
#include "manager/https/policy/outcomes.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/https/policy/proxy_service.h"

#define SUCCESS_WEIGHT    9
#define FAILING_SCORE     10
#define FAILING_INTERVALS 5 /* with failures, so that a burst or a restart is no problem */
#define KEPT_SCORE        30 /* of earlier intervals, so that a long outage ends as soon as a short one */
#define IDLE_INTERVALS    60  /* without a failure, after which the route is forgotten */
#define UPDATE_INTERVALS  3   /* after an update; the first two may have reports of the old tasks */
#define CLIENT_CLOSED     499 /* nginx's status for a request that its client has given up */

struct counts {
    int64_t succeeded, other, failed, unanswered;
};

struct outcome {
    char *name;
    uint64_t service, spec_version;
    struct counts current; /* of this interval */
    int64_t score;
    unsigned failing_intervals, idle_intervals;
    unsigned update_intervals; /* that are left */
    char *problem;             /* or NULL */
};

static struct outcome *add_route(struct route_outcomes *all, const char *name,
                                 const struct view_service *s)
{
    struct outcome *o = sw_malloc(sizeof(*o));

    *o = (struct outcome){ .name = sw_strdup(name),
                           .service = s->o->key,
                           .spec_version = s->s->spec_version };
    sw_strmap_set(&all->by_name, o->name, o);
    return o;
}

static void remove_route(struct route_outcomes *all, struct outcome *o)
{
    (void)sw_strmap_del(&all->by_name, o->name);
    sw_free(o->name);
    sw_free(o->problem);
    sw_free(o);
}

void route_outcomes_load(struct route_outcomes *all)
{
    sw_list_each(l, view_list(all->view, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));

        for (size_t i = 0; i < s->s->n_routes; i++) {
            const Swarm__V1__RouteStatus *r = s->s->routes[i];
            struct outcome *o;

            if (strcmp(r->cause, ROUTE_OUTCOMES_CAUSE) != 0 ||
                sw_strmap_get(&all->by_name, r->name) != NULL)
                continue;
            o = add_route(all, r->name, s);
            o->score = KEPT_SCORE;
            o->problem = sw_strdup(r->problem);
        }
    }
}

void route_outcomes_add(struct route_outcomes *all, const Swarm__V1__HttpsReport *report)
{
    for (size_t i = 0; i < report->n_requests; i++) {
        const Swarm__V1__HttpsRequests *r = report->requests[i];
        const struct route_claim *c = route_table_owner(all->table, r->route);
        const struct view_service *s =
            c != NULL ? view_service(all->view, c->route->service) : NULL;
        struct outcome *o = sw_strmap_get(&all->by_name, r->route);

        if (s == NULL || (o == NULL && r->failed == 0 && r->unanswered == 0))
            continue;
        if (o == NULL)
            o = add_route(all, r->route, s);
        o->current.succeeded += r->succeeded;
        o->current.other += r->other;
        o->current.failed += r->failed;
        o->current.unanswered += c->route->expected_status != CLIENT_CLOSED ? r->unanswered : 0;
    }
}

/* An update may have corrected the fault, and an idle site would never show that. An invalid route and
 * a service without tasks have more exact causes. */
static bool is_obsolete(const struct route_outcomes *all, const struct outcome *o)
{
    const struct route_claim *c = route_table_owner(all->table, o->name);
    const struct view_service *s = view_service(all->view, o->service);

    if (c == NULL || c->error != NULL || c->route->service != o->service || s == NULL ||
        s->s->spec_version != o->spec_version)
        return true;
    sw_list_each(l, &s->tasks)
    {
        if (proxy_task_serves(sw_list_entry(l, struct view_task, of_service)))
            return false;
    }
    return true;
}

/* The old tasks serve during an update, so the failures count afterwards only if they continue. */
static bool has_ended_with_update(const struct route_outcomes *all, struct outcome *o)
{
    const Swarm__V1__UpdateStatus *u = view_service(all->view, o->service)->s->update_status;

    if (u != NULL &&
        (u->awaits_promotion || u->state == SWARM__V1__UPDATE_STATUS__STATE__UPDATING ||
         u->state == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED)) {
        o->update_intervals = UPDATE_INTERVALS;
    } else if (o->update_intervals > 0) {
        o->update_intervals--;
        return o->idle_intervals > 0;
    }
    return false;
}

void route_outcomes_evaluate(struct route_outcomes *all)
{
    struct outcome *o;

    for (size_t it = 0; (o = sw_map_next(&all->by_name, &it)) != NULL;) {
        const struct counts n = o->current;
        const int64_t failures = n.failed + n.unanswered;

        o->current = (struct counts){ 0 };
        o->score = SW_MIN(o->score, (int64_t)KEPT_SCORE) + failures - n.other -
                   SUCCESS_WEIGHT * n.succeeded;
        o->failing_intervals += failures > 0;
        o->idle_intervals = failures > 0 ? 0 : o->idle_intervals + 1;
        if (o->score <= 0 || (failures == 0 && n.succeeded > 0) ||
            o->idle_intervals >= IDLE_INTERVALS || is_obsolete(all, o) ||
            has_ended_with_update(all, o)) {
            if (o->problem != NULL)
                all->changed(all->arg, o->service);
            remove_route(all, o);
        } else if (o->problem == NULL && o->score >= FAILING_SCORE &&
                   o->failing_intervals >= FAILING_INTERVALS) {
            o->problem = sw_asprintf("nearly all requests get %s: see \"swarm service logs %s\"",
                                     n.failed >= n.unanswered ? "a status 5xx" : "no response",
                                     route_table_owner(all->table, o->name)->route->service_name);
            all->changed(all->arg, o->service);
        }
    }
}

const char *route_outcomes_problem(const struct route_outcomes *all, const char *name)
{
    const struct outcome *o = sw_strmap_get(&all->by_name, name);

    return o != NULL ? o->problem : NULL;
}

void route_outcomes_fini(struct route_outcomes *all)
{
    struct outcome *o;

    for (size_t it = 0; (o = sw_map_next(&all->by_name, &it)) != NULL;)
        remove_route(all, o);
    sw_map_fini(&all->by_name);
}
