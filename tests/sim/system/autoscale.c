/* SPDX-License-Identifier: Apache-2.0
 * autoscale.c - one autoscaled service. Its running tasks share a load that changes while clients
 * are active. Its file is deployed again now and then, and workload.c changes it like any other. */
#include "tests/sim/system/autoscale.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/parse.h"
#include "manager/view/status.h"
#include "tests/sim/system/cluster.h"

#define NAME          "autoscaled"
#define CPU_TARGET    0.5
#define MEMORY_TARGET (64 << 20)
#define REVERSALS_MAX 3 /* of the direction of scaling, at a constant load and without faults */

struct counter {
    int64_t read_ns;
    double cpu_ns;
};

static json_t *file; /* the specification that is deployed */
static double load;  /* in multiples of the target of one task */
static struct sw_map counters;
static struct view_observer observer;
static int64_t changed_ns; /* when the count last changed */
static bool went_up;
static unsigned reversals;

static const struct view_service *service(void)
{
    const struct view_object *o = view_by_name(cluster.committed, VIEW_SERVICE, NAME);

    return o != NULL ? view_as_service(o) : NULL;
}

static uint64_t setting(const Swarm__V1__Service *s, const char *key)
{
    return sw_uint_or(view_label(s->spec->annotations, key), 0);
}

static uint64_t within_bounds(const Swarm__V1__Service *s, uint64_t count)
{
    count = SW_MAX(count, setting(s, "swarm.autoscale.min"));
    return SW_MIN(count, setting(s, "swarm.autoscale.max"));
}

static uint64_t running(const struct view_service *s)
{
    uint64_t n = 0;

    sw_list_each(l, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        n += status_wanted(t->t) && status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING &&
             t->node != NULL && !view_task_is_away(t);
    }
    return n;
}

void autoscale_read_cgroup(uint64_t task, struct container_stats *out)
{
    const struct view_task *t = view_task(cluster.committed, task);
    struct counter *c = sw_map_get(&counters, task);
    double share = 0;

    if (t != NULL && t->service != NULL && strcmp(t->service->o->name, NAME) != 0)
        sim_fail("autoscaling: task %" PRIu64 " of another service is sampled", task);
    if (t != NULL && t->service != NULL)
        share = load / (double)SW_MAX(running(t->service), 1u);
    if (c == NULL) {
        c = sim_alloc(sizeof(*c));
        c->read_ns = sim.now_ns;
        if (sw_map_put(&counters, task, c) < 0)
            abort();
    }
    c->cpu_ns += share * CPU_TARGET * (double)(sim.now_ns - c->read_ns);
    c->read_ns = sim.now_ns;
    *out = (struct container_stats){ .cpu_ns = (uint64_t)c->cpu_ns,
                                     .memory_bytes = (uint64_t)(share * MEMORY_TARGET) };
}

/* ---- the oracle ------------------------------------------------------------------------------ */

static void check_scaling(const Swarm__V1__Service *s, bool up)
{
    int64_t window_ns =
        SIM_S(setting(s, up ? "swarm.autoscale.up-window" : "swarm.autoscale.window"));

    /* A clock jump can shorten one interval between samples. */
    if (sim.now_ns - changed_ns < window_ns && (cluster.plan.faults & SW_BIT(FAULT_CLOCK)) == 0)
        sim_fail("autoscaling: two changes within one window");
    reversals = cluster.healed && !cluster.clients_active ? reversals + (up != went_up) : 0;
    went_up = up;
    if (reversals > REVERSALS_MAX)
        sim_fail("autoscaling: the count flaps at a constant load");
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Service *before = c->before;
    const Swarm__V1__Service *after = c->after;
    uint64_t was, is;

    (void)arg;
    (void)v;
    if (c->kind != VIEW_SERVICE || after == NULL ||
        strcmp(after->spec->annotations->name, NAME) != 0)
        return;
    is = after->spec->replicated->replicas;
    if (is != within_bounds(after, is))
        sim_fail("autoscaling: %" PRIu64 " replicas are out of bounds", is);
    if (before == NULL)
        return;
    was = before->spec->replicated->replicas;
    if (before->spec_version != after->spec_version && is != within_bounds(after, was))
        sim_fail("autoscaling: an update changed %" PRIu64 " replicas to %" PRIu64, was, is);
    if (is == was)
        return;
    sim_note("autoscaling: from %" PRIu64 " to %" PRIu64 " replicas at load %.2f", was, is, load);
    if (before->spec_version == after->spec_version)
        check_scaling(after, is > was);
    changed_ns = sim.now_ns;
}

/* The tolerance is 10 %, and one more is allowed for rounding. */
void autoscale_check_at_rest(void)
{
    const struct view_service *s = service();
    uint64_t count = s != NULL ? s->s->spec->replicated->replicas : 0;

    reversals = 0;
    if (s == NULL || running(s) != count ||
        (s->s->update_status != NULL && s->s->update_status->awaits_promotion))
        return;
    if ((load > 1.11 * (double)count && within_bounds(s->s, count + 1) != count) ||
        (load < 0.89 * (double)count && load < (double)count - 1.01 &&
         within_bounds(s->s, count - 1) != count))
        sim_fail("autoscaling: %" PRIu64 " replicas at rest for a load of %.2f", count, load);
}

/* ---- actions --------------------------------------------------------------------------------- */

static void set_label(const char *key, json_t *value)
{
    (void)json_object_set_new(json_object_get(file, "Labels"), key, value);
}

static void choose_bounds(void)
{
    int64_t min = sim_between(1, 3);

    set_label("swarm.autoscale.min", json_sprintf("%" PRId64, min));
    set_label("swarm.autoscale.max", json_sprintf("%" PRId64, min + sim_between(0, 9)));
}

static void deploy(void)
{
    const struct view_service *s = service();

    if (s == NULL)
        client_call(client_any_manager(), json_deep_copy(file), NULL, NULL, "POST",
                    "/services/create");
    else
        client_call(client_any_manager(), json_deep_copy(file), NULL, NULL, "POST",
                    "/services/%s/update?version=%" PRIu64, s->o->id, s->s->meta->version);
}

static void act(void *arg)
{
    (void)arg;
    if (cluster.clients_active) {
        if (sim_chance(50))
            load = (double)sim_between(0, 1200) / 100;
        if (sim_chance(15))
            choose_bounds();
        if (sim_chance(40))
            deploy();
    }
    (void)sim_post(NULL, sim_between(SIM_S(1), SIM_S(15)), act, NULL);
}

void autoscale_start(void)
{
    /* In a calm run, only updates may take tasks away. */
    if (cluster.plan.calm || sim_chance(60))
        return;
    file = json_pack("{s:s,s:{},s:{s:{s:s}},s:{s:{s:i}}}", "Name", NAME, "Labels", "TaskTemplate",
                     "ContainerSpec", "Image", "stable:0", "Mode", "Replicated", "Replicas", 2);
    choose_bounds();
    if (sim_chance(60))
        set_label("swarm.autoscale.cpu", json_sprintf("%g", CPU_TARGET));
    else
        set_label("swarm.autoscale.memory", json_sprintf("%d", MEMORY_TARGET));
    set_label("swarm.autoscale.up-window", json_sprintf("%" PRId64 "s", sim_between(3, 6)));
    set_label("swarm.autoscale.window", json_sprintf("%" PRId64 "s", sim_between(3, 12)));
    load = (double)sim_between(0, 1200) / 100;
    observer.on_change = on_change;
    view_observe(cluster.committed, &observer);
    deploy();
    (void)sim_post(NULL, SIM_S(5), act, NULL);
}
