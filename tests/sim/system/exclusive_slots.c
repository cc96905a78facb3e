/* SPDX-License-Identifier: Apache-2.0
 * exclusive_slots.c - services with swarm.exclusive: the operator's actions, the oracle O15, and a
 * scenario with nothing else.
 *
 * The services ask for start-first and rebalancing. Their leases are shorter than many faults, but
 * some are longer than the time after which a node is declared down. */
#include <string.h>

#include "manager/view/status.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/scenario.h"

#define ROUNDS 2

enum kind { RESTARTS, NEVER_RESTARTS, GLOBAL, JOB, KINDS };

static const char *const names[KINDS] = { EXCLUSIVE_SERVICE, EXCLUSIVE_SERVICE "-once",
                                          EXCLUSIVE_SERVICE "-global", EXCLUSIVE_SERVICE "-job" };

/* ---- actions --------------------------------------------------------------------------------- */

static json_t *random_mode(enum kind kind)
{
    if (kind == GLOBAL)
        return json_pack("{s:{}}", "Global");
    if (kind == JOB)
        return json_pack("{s:{s:i,s:i}}", "ReplicatedJob", "MaxConcurrent", 2, "TotalCompletions",
                         2);
    return json_pack("{s:{s:i}}", "Replicated", "Replicas", (int)sim_below(5));
}

static json_t *random_spec(enum kind kind)
{
    json_t *labels =
        json_pack("{s:s,s:s}", "swarm.exclusive", kind == RESTARTS ? "invalid" : "true",
                  "swarm.exclusive.lease", sim_chance(50) ? "3s" : "9s");
    json_t *task = json_pack("{s:{s:s},s:{s:s}}", "ContainerSpec", "Image",
                             kind == JOB ? "finishes:1" : "stable:1", "RestartPolicy", "Condition",
                             kind == NEVER_RESTARTS || kind == JOB ? "none" : "any");
    json_t *spec = json_pack("{s:s,s:o,s:o,s:o}", "Name", names[kind], "Labels", labels,
                             "TaskTemplate", task, "Mode", random_mode(kind));

    if (kind == RESTARTS)
        (void)json_object_set_new(labels, "swarm.rebalance", json_string("true"));
    if (kind != JOB) {
        (void)json_object_set_new(spec, "UpdateConfig", json_pack("{s:s}", "Order", "start-first"));
        (void)json_object_set_new(spec, "RollbackConfig",
                                  json_pack("{s:s}", "Order", "start-first"));
    }
    return spec;
}

static void create(void *kind, int status, json_t *body)
{
    (void)status;
    (void)body;
    client_call(client_any_manager(), random_spec((enum kind)(uintptr_t)kind), NULL, NULL, "POST",
                "/services/create");
}

static unsigned long long version_of(const struct view_object *o)
{
    return view_meta(o->msg)->version;
}

void exclusive_slots_act(void)
{
    enum kind kind = (enum kind)sim_below(KINDS);
    const struct view_object *o = view_by_name(cluster.committed, VIEW_SERVICE, names[kind]);

    if (o == NULL || sim_chance(20))
        client_call(client_any_manager(), NULL, create, (void *)(uintptr_t)kind, "DELETE",
                    "/services/%s", names[kind]);
    else
        client_call(client_any_manager(), random_spec(kind), NULL, NULL, "POST",
                    "/services/%s/update?version=%llu%s", o->id, version_of(o),
                    sim_chance(20) ? "&rollback=previous" : "");
}

/* ---- O15 ------------------------------------------------------------------------------------- */

struct start {
    const struct node *node, *other_node;
    const Swarm__V1__ContainerConfig *ctr;
};

/* A name is SERVICE.SLOT.TASK. It has the node in place of the slot 0, also in a replicated job. */
static bool is_same_slot(const char *a, const char *b)
{
    static const char job[] = EXCLUSIVE_SERVICE "-job.";

    if (strncmp(a, job, strlen(job)) == 0 && strncmp(b, job, strlen(job)) == 0)
        return strlen(a) == strlen(b); /* it has only the slots 0 and 1 */
    return strncmp(a, b, (size_t)(strrchr(a, '.') + 1 - a)) == 0;
}

static void check_other(void *arg, const Swarm__V1__ContainerConfig *other)
{
    const struct start *s = arg;

    if (is_same_slot(s->ctr->name, other->name))
        sim_fail(
            "O15: task %llu (%s) starts on %s while task %llu of its exclusive slot runs on %s",
            (unsigned long long)s->ctr->key, s->ctr->name, s->node->host.name,
            (unsigned long long)other->key, s->other_node->host.name);
}

void exclusive_slots_check_start(const struct node *n, const Swarm__V1__ContainerConfig *ctr,
                                 bool has_lease)
{
    struct start s = { n, NULL, ctr };

    if (strncmp(ctr->name, EXCLUSIVE_SERVICE, strlen(EXCLUSIVE_SERVICE)) != 0)
        return;
    if (!has_lease)
        sim_fail("O15: task %llu starts without a lease", (unsigned long long)ctr->key);
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        s.other_node = cluster.nodes[i];
        containers_each_running(s.other_node->containers, check_other, &s);
    }
}

/* ---- the scenario ---------------------------------------------------------------------------- */

static void change_worker(void)
{
    const struct view_node *n =
        node_object(cluster.nodes[cluster.plan.managers + sim_below(cluster.plan.workers)]);

    if (n != NULL && sim_chance(10))
        client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/nodes/%s?force=1",
                    n->o->id);
    else if (n != NULL)
        client_call(client_any_manager(),
                    json_pack("{s:s,s:s}", "Role", "worker", "Availability",
                              sim_chance(35) ? "drain" : "active"),
                    NULL, NULL, "POST", "/nodes/%s/update?version=%llu", n->o->id,
                    version_of(n->o));
}

/* No container of this scenario fails, so the restart policy "none" must not cost a replica. */
static void check_tasks_came_back(void)
{
    const struct view_object *o =
        view_by_name(cluster.committed, VIEW_SERVICE, names[NEVER_RESTARTS]);
    const struct view_service *s = o != NULL ? view_as_service(o) : NULL;
    unsigned n = 0;

    if (s == NULL)
        return;
    sw_list_each(l, &s->tasks) n +=
        status_state(sw_list_entry(l, struct view_task, of_service)->t) ==
        SWARM__V1__TASK_STATE__TASK_RUNNING;
    if (n != s->s->spec->replicated->replicas)
        sim_fail("O15: %s has only %u running tasks", o->name, n);
}

static void run_round(void)
{
    faults_start();
    for (int64_t end_ns = sim.now_ns + SIM_S(60); sim.now_ns < end_ns;
         sim_run(sim_spread(SIM_MS(200), SIM_S(6)))) {
        if (sim_chance(20))
            change_worker();
        else
            exclusive_slots_act();
    }
    faults_heal();
    sim_run(SIM_S(30)); /* the longest pause, and a lease */
    scenario_settle();
    check_tasks_came_back();
}

void scenario_exclusive(void)
{
    cluster.plan =
        (struct plan){ .managers = 3,
                       .workers = 3,
                       .faults = SW_BIT(FAULT_ISOLATE) | SW_BIT(FAULT_SPLIT) |
                                 SW_BIT(FAULT_KILL_AGENT) | SW_BIT(FAULT_KILL_MANAGER) |
                                 SW_BIT(FAULT_POWER) | SW_BIT(FAULT_PAUSE) | SW_BIT(FAULT_CLOCK),
                       .fault_gap_ns = sim_spread(SIM_S(2), SIM_S(8)),
                       .disk_ns = SIM_MS(2),
                       .snapshot_entries = 200,
                       .trailing_entries = 50,
                       .piece_bytes = 64 << 10,
                       .small_cluster = 100,
                       .stable = true };
    network = (struct network_settings){ .latency_ns = sim_spread(SIM_US(100), SIM_MS(20)),
                                         .send_buffer = 256 << 10,
                                         .packet_max = 1400 };
    scenario_form_cluster();
    for (int i = 0; i < ROUNDS; i++)
        run_round();
}
