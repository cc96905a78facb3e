/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - the scenario --mounts: the operator and the oracles of ../volume, with further kinds of mounts, and with
 * services that are renamed. */
#include "tests/sim/system/scenario.h"

#include <inttypes.h>

#include "manager/view/status.h"
#include "tests/sim/system/volume/history.h"
#include "tests/sim/system/volume/waits.h"

#define RENAMED_APPS 2
#define CONCURRENT_NS                                                                              \
    SIM_S(2) /* an update that was sent before a request may take effect after it */
#define ATTEMPTS 12

static struct app db, files, shards, bound, mixed, scratch;

/* clang-format off */
static struct data_service services[] = { /* the two names of each renamed app come first */
    { "db", &db, .places = { { PLACE_NAMED, "db-data", "/data" } }, .is_renamed = true },
    { "postgres", &db, .places = { { PLACE_NAMED, "db-data", "/data" } }, .is_renamed = true },
    { "files", &files, .places = { { PLACE_BIND, "/srv/files", "/data" } }, .is_renamed = true },
    { "archive", &files, .places = { { PLACE_BIND, "/srv/files", "/data" } }, .is_renamed = true },
    { "shards", &shards, .places = { { PLACE_OF_SLOT, "shard-", "/data" } }, .scales = true },
    { "bound", &bound, .places = { { PLACE_BOUND_VOLUME, "/srv/bound", "/data" } }, .scales = true },
    { "mixed", &mixed, .places = { { PLACE_NAMED, "mixed-data", "/data" }, { PLACE_BIND, "/srv/mixed", "/uploads" } } },
    { "scratch", &scratch, .places = { { PLACE_SOURCELESS, "", "/data" } } },
};
/* clang-format on */

static bool is_renaming[RENAMED_APPS]; /* such a request may still take effect */

static void end_rename(void *arg)
{
    *(bool *)arg = false;
}

static void on_response(void *arg, int status, json_t *body)
{
    (void)body;
    (void)sim_post(NULL, status == 0 || status >= 500 ? UNANSWERED_NS : CONCURRENT_NS, end_rename,
                   arg);
}

static bool has_both_names(size_t app)
{
    return data_service_object(&services[2 * app]) != NULL &&
           data_service_object(&services[2 * app + 1]) != NULL;
}

/* The first deploy, a deploy with the other name, or the --prune that follows it. */
static void continue_rename(size_t app)
{
    const struct data_service *d = &services[2 * app];
    const struct view_service *first = data_service_object(&d[0]);
    const struct view_service *second = data_service_object(&d[1]);

    if (is_renaming[app])
        return;
    is_renaming[app] = true;
    if (first == NULL || second == NULL)
        client_call(client_any_manager(), json_incref(d[first != NULL].first_spec), on_response,
                    &is_renaming[app], "POST", "/services/create?dropped=%s",
                    d[first == NULL].name);
    else
        client_call(client_any_manager(), NULL, on_response, &is_renaming[app], "DELETE",
                    "/services/%s", (first->o->key < second->o->key ? first : second)->o->id);
}

static void finish_renames(void)
{
    for (size_t app = 0; app < RENAMED_APPS; app++) {
        for (int attempts = 1; is_renaming[app] || has_both_names(app); attempts++) {
            if (attempts > ATTEMPTS)
                sim_fail("liveness: a renamed service cannot be removed");
            continue_rename(app);
            sim_run(SIM_S(10));
        }
    }
}

static void check_lowest_slots(void)
{
    sw_list_each(l, view_list(cluster.committed, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        if (status_wanted(t->t) && t->service != NULL &&
            t->t->slot > t->service->s->spec->replicated->replicas)
            sim_fail("M2: %s has kept slot %" PRIu64 " instead of a lower one", t->service->o->name,
                     t->t->slot);
    }
}

void scenario_mounts(void)
{
    struct plan *p = &cluster.plan;

    scenario_choose_plan();
    p->managers = sim_chance(60) ? 1 : 3;
    p->workers = (unsigned)sim_between(2, 3);
    p->fault_gap_ns = sim_spread(SIM_S(3), SIM_S(20));
    p->calm = false;
    p->volumes = p->mounts = true;
    scenario_form_cluster();
    history_observe();
    volume_workload_start(services, SW_ARRAY_LEN(services));
    faults_start();
    for (int64_t end_ns = sim.now_ns + sim_between(SIM_S(30), SIM_S(90)); sim.now_ns < end_ns;
         sim_run(sim_spread(SIM_MS(50), SIM_S(3)))) {
        if (sim_chance(15))
            continue_rename(sim_below(RENAMED_APPS));
        else
            volume_workload_act();
    }
    faults_heal();
    finish_renames();
    waits_end_all();
    scenario_settle_with(check_lowest_slots);
}
