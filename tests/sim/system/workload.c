/* SPDX-License-Identifier: Apache-2.0
 * workload.c - an operator who changes services, networks and nodes at random through the API. The
 * operator picks objects from the committed state and ignores errors. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "manager/view/status.h"
#include "tests/sim/system/cluster.h"

#define SERVICES_MAX 10
#define NETWORKS_MAX 5
#define ROLE_NODES   6u /* only the first nodes change their role */

static unsigned names;

const struct view_object *workload_pick(enum view_kind kind)
{
    size_t n = view_count(cluster.committed, kind);
    const struct sw_list *l = view_list(cluster.committed, kind);

    if (n == 0)
        return NULL;
    for (size_t i = sim_below(n) + 1; i > 0; i--)
        l = l->next;
    return sw_list_entry(l, struct view_object, link);
}

static void set(json_t *object, const char *key, json_t *value)
{
    if (json_object_set_new(object, key, value) < 0)
        sim_fail("cannot set %s in a request", key);
}

static json_int_t between(int64_t low, int64_t high)
{
    return sim_between(low, high);
}

/* ---- parts of a service ---------------------------------------------------------------------- */

/* Each random choice is a statement of its own, because compilers evaluate arguments in different
 * orders, and a seed must mean the same in every build. */

static void choose_image(json_t *spec)
{
    json_t *container = json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec");
    const char *name = cluster.plan.stable || sim_chance(50)
                           ? SIM_PICK("stable", "stable", "slow")
                           : SIM_PICK("exits", "crashes", "unhealthy", "missing");

    set(container, "Image", json_sprintf("%s:%u", name, ++names));
}

static void choose_replicas(json_t *spec)
{
    json_t *mode = json_object_get(json_object_get(spec, "Mode"), "Replicated");
    int64_t most = sim_chance(15) ? 40 + cluster.n_nodes : 8;

    if (mode != NULL)
        set(mode, "Replicas", json_integer(between(0, most)));
}

static void choose_placement(json_t *spec)
{
    json_t *placement = json_object();

    if (sim_chance(25))
        set(placement, "Constraints",
            json_pack("[s]", SIM_PICK("node.labels.zone==east", "node.labels.zone!=west",
                                      "node.role==worker", "node.hostname==n1")));
    if (sim_chance(20))
        set(placement, "Preferences",
            json_pack("[{s:{s:s}}]", "Spread", "SpreadDescriptor", "node.labels.zone"));
    if (sim_chance(10) && json_object_get(json_object_get(spec, "Mode"), "Replicated") != NULL)
        set(placement, "MaxReplicas", json_integer(between(1, 2)));
    set(json_object_get(spec, "TaskTemplate"), "Placement", placement);
    workload_choose_placement_labels(spec);
}

static void choose_restart_policy(json_t *spec)
{
    json_t *policy = json_object();
    bool clocks_jump = (cluster.plan.faults & SW_BIT(FAULT_CLOCK)) != 0;

    set(policy, "Condition", json_string(sim_chance(70) ? "any" : SIM_PICK("none", "on-failure")));
    set(policy, "Delay", json_integer(between(SIM_MS(200), SIM_S(5))));
    if (sim_chance(25))
        set(policy, "MaxAttempts", json_integer(between(1, 3)));
    if (sim_chance(25) && !clocks_jump) /* O9 measures the window by one clock */
        set(policy, "Window", json_integer(between(SIM_S(1), SIM_S(30))));
    set(json_object_get(spec, "TaskTemplate"), "RestartPolicy", policy);
}

static void choose_update_config(json_t *spec)
{
    json_t *config = json_object();
    json_int_t parallelism = between(0, 3);

    set(config, "Parallelism", json_integer(parallelism * (1 + cluster.n_nodes / 10)));
    set(config, "Delay", json_integer(between(0, SIM_S(1))));
    set(config, "Monitor", json_integer(between(SIM_MS(1), SIM_S(4))));
    set(config, "FailureAction", json_string(SIM_PICK("pause", "continue", "rollback")));
    set(config, "Order", json_string(SIM_PICK("stop-first", "start-first")));
    set(config, "MaxFailureRatio", json_real((double)sim_below(4) / 4));
    set(spec, "RollbackConfig", json_pack("{s:I}", "Parallelism", (json_int_t)cluster.n_nodes));
    set(spec, "UpdateConfig", config);
}

static void choose_networks(json_t *spec)
{
    const struct view_object *o = workload_pick(VIEW_NETWORK);
    json_t *networks = json_array();
    json_t *ports = json_array();

    if (o != NULL && strncmp(o->name, "net", 3) == 0)
        (void)json_array_append_new(networks, json_pack("{s:s}", "Target", o->id));
    if (sim_chance(40))
        (void)json_array_append_new(ports, json_pack("{s:i}", "TargetPort", 80));
    set(json_object_get(spec, "TaskTemplate"), "Networks", networks);
    set(spec, "EndpointSpec", json_pack("{s:o}", "Ports", ports));
}

static void choose_extras(json_t *spec)
{
    json_t *task = json_object_get(spec, "TaskTemplate");
    const struct view_object *secret = workload_pick(VIEW_SECRET);
    json_int_t cpus = between(0, 2) * SIM_MS(500);

    if (!cluster.plan.calm && sim_chance(30))
        set(task, "Resources",
            json_pack("{s:{s:I,s:I}}", "Reservations", "NanoCPUs", cpus, "MemoryBytes",
                      between(1, 2) << 29));
    if (secret != NULL && sim_chance(30))
        set(json_object_get(task, "ContainerSpec"), "Secrets",
            json_pack("[{s:s,s:s,s:{s:s,s:s,s:s,s:i}}]", "SecretID", secret->id, "SecretName",
                      secret->name, "File", "Name", secret->name, "UID", "0", "GID", "0", "Mode",
                      0444));
}

/* ---- actions --------------------------------------------------------------------------------- */

static void create_service(void)
{
    bool job = !cluster.plan.stable && sim_chance(10);
    json_t *spec;

    if (view_count(cluster.committed, VIEW_SERVICE) >= SERVICES_MAX)
        return;
    spec = json_pack("{s:o,s:{s:{}}}", "Name", json_sprintf("service%u", ++names), "TaskTemplate",
                     "ContainerSpec");
    if (job)
        set(spec, "Mode",
            json_pack("{s:{s:i,s:I}}", "ReplicatedJob", "MaxConcurrent", 2, "TotalCompletions",
                      between(1, 6)));
    else
        set(spec, "Mode", json_pack("{s:{}}", sim_chance(20) ? "Global" : "Replicated"));
    choose_image(spec);
    choose_replicas(spec);
    choose_networks(spec);
    choose_extras(spec);
    if (!cluster.plan.calm)
        choose_placement(spec);
    if (!job) {
        choose_restart_policy(spec);
        choose_update_config(spec);
    }
    if (sim_chance(30))
        dependencies_add(spec);
    workload_choose_placement_labels(spec);
    client_call(client_any_manager(), spec, NULL, NULL, "POST", "/services/create");
}

/* @rotated: owned; the join token that the update replaces, or NULL. */
static void on_updated(void *rotated, int status, json_t *body)
{
    (void)body;
    cluster.count.updates += status == 200;
    if (status == 200 && rotated != NULL)
        check_join_token_rotated(json_string_value(rotated));
    json_decref(rotated);
}

/* Writes back an object that was read from @path, with the version that was read. */
static void write_back(const char *path, json_t *object, const char *query)
{
    const char *id = json_string_value(json_object_get(object, "ID"));
    json_t *version = json_object_get(json_object_get(object, "Version"), "Index");
    json_t *token = json_object_get(json_object_get(object, "JoinTokens"), "Worker");

    client_call(client_any_manager(), json_incref(json_object_get(object, "Spec")), on_updated,
                strstr(query, "rotateWorkerToken") != NULL ? json_incref(token) : NULL, "POST",
                "%s%s/update?version=%lld%s", path, strcmp(path, "/swarm") == 0 ? "" : id,
                json_integer_value(version), query);
}

static void on_service_read(void *arg, int status, json_t *service)
{
    static void (*const changes[])(json_t * spec) = { choose_image,          choose_image,
                                                      choose_replicas,       choose_replicas,
                                                      choose_replicas,       choose_placement,
                                                      choose_restart_policy, choose_networks };

    (void)arg;
    if (status != 200)
        return;
    changes[cluster.plan.calm ? 0 : sim_below(SW_ARRAY_LEN(changes))](
        json_object_get(service, "Spec"));
    write_back("/services/", service,
               !cluster.plan.calm && sim_chance(10) ? "&rollback=previous" : "");
}

static bool is_settled(const struct view_service *s)
{
    sw_list_each(l, &s->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (!status_ended(t) && (t->spec_version != s->s->spec_version ||
                                 status_state(t) != SWARM__V1__TASK_STATE__TASK_RUNNING))
            return false;
    }
    return true;
}

static void update_service(void)
{
    const struct view_object *o = workload_pick(VIEW_SERVICE);

    if (o != NULL && !exclusive_owns(o) && (!cluster.plan.calm || is_settled(view_as_service(o))))
        client_call(client_any_manager(), NULL, on_service_read, NULL, "GET", "/services/%s",
                    o->id);
}

static void remove_service(void)
{
    const struct view_object *o = workload_pick(VIEW_SERVICE);

    if (o != NULL)
        client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/services/%s", o->id);
}

/* A small network runs out of addresses and soon uses them again. */
static void create_network(void)
{
    bool small = !cluster.plan.calm && sim_chance(30);
    json_t *spec;

    if (view_count(cluster.committed, VIEW_NETWORK) >= NETWORKS_MAX)
        return;
    spec = json_pack("{s:o,s:s}", "Name", json_sprintf("net%u", ++names), "Driver", "overlay");
    if (small || cluster.n_nodes > 20)
        set(spec, "IPAM",
            json_pack("{s:[{s:o}]}", "Config", "Subnet",
                      json_sprintf("10.%u.0.0/%d", 100 + names % 100, small ? 28 : 16)));
    client_call(client_any_manager(), spec, NULL, NULL, "POST", "/networks/create");
}

static void remove_network(void)
{
    const struct view_object *o = workload_pick(VIEW_NETWORK);

    if (o != NULL && strncmp(o->name, "net", 3) == 0)
        client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/networks/%s", o->id);
}

static void create_secret(void)
{
    char name[32];
    char text[64];
    char data[96];

    (void)snprintf(name, sizeof(name), "secret%u", ++names);
    (void)snprintf(text, sizeof(text), SECRET_PREFIX "%s", name);
    (void)sodium_bin2base64(data, sizeof(data), (const uint8_t *)text, strlen(text),
                            sodium_base64_VARIANT_ORIGINAL);
    client_call(client_any_manager(), json_pack("{s:s,s:s}", "Name", name, "Data", data), NULL,
                NULL, "POST", "/secrets/create");
}

/* @arg: the node whose role is to change, or NULL for another change. */
static void on_node_read(void *arg, int status, json_t *node)
{
    json_t *spec = json_object_get(node, "Spec");

    if (status != 200)
        return;
    if (arg != NULL)
        set(spec, "Role", json_string(((struct node *)arg)->is_manager ? "worker" : "manager"));
    else if (sim_chance(50))
        set(spec, "Labels", json_pack("{s:s}", "zone", SIM_PICK("east", "west", "north")));
    else
        set(spec, "Availability", json_string(SIM_PICK("active", "active", "pause", "drain")));
    write_back("/nodes/", node, "");
}

static void update_node(void)
{
    const struct view_object *o = workload_pick(VIEW_NODE);

    client_call(client_any_manager(), NULL, on_node_read, NULL, "GET", "/nodes/%s", o->id);
}

static void change_role(void)
{
    struct node *n = cluster.nodes[sim_below(SW_MIN(cluster.n_nodes, ROLE_NODES))];

    if (cluster.plan.role_changes && node_object(n) != NULL)
        client_call(client_any_manager(), NULL, on_node_read, n, "GET", "/nodes/%s",
                    node_object(n)->o->id);
}

static void add_node(void)
{
    node_start(node_add(cluster.plan.late_manager));
    cluster.plan.late_manager = false;
}

/* The node keeps running and keeps trying to open a session. */
static void remove_node(void)
{
    const struct view_node *n = view_as_node(workload_pick(VIEW_NODE));

    if (n->n->role == SWARM__V1__NODE_ROLE__WORKER && !cluster.plan.role_changes)
        client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/nodes/%s?force=1",
                    n->o->id);
}

static void on_swarm_read(void *arg, int status, json_t *swarm)
{
    (void)arg;
    if (status == 200)
        write_back("/swarm", swarm, sim_chance(50) ? "&rotateDataKeys=1" : "&rotateWorkerToken=1");
}

static void rotate_keys(void)
{
    client_call(client_any_manager(), NULL, on_swarm_read, NULL, "GET", "/swarm");
}

static void list_objects(void)
{
    const char *path = SIM_PICK("/tasks", "/services?status=1", "/nodes", "/networks");

    client_call(client_any_manager(), NULL, NULL, NULL, "GET", "%s", path);
}

static void act(void *arg)
{
    static const struct {
        void (*run)(void);
        unsigned weight;
        bool calm; /* it takes no running task away */
    } actions[] = {
        { create_service, 16, true },
        { update_service, 30, true },
        { workload_rollout, 20, false },
        { change_role, 6, false },
        { remove_service, 6, false },
        { create_network, 8, true },
        { remove_network, 4, true },
        { create_secret, 2, true },
        { update_node, 12, false },
        { exclusive_restart_database, 8, false },
        { exclusive_move_gpus, 4, false },
        { exclusive_slots_act, 8, false },
        { add_node, 5, true },
        { remove_node, 2, false },
        { rotate_keys, 3, true },
        { list_objects, 6, true },
        { check_join_is_refused, 4, true },
        { check_secret_is_refused, 4, true },
    };
    uint64_t choice = 0;
    size_t i = 0;

    (void)arg;
    for (size_t k = 0; k < SW_ARRAY_LEN(actions); k++)
        choice += actions[k].weight;
    choice = sim_below(choice);
    while (choice >= actions[i].weight)
        choice -= actions[i++].weight;
    if (cluster.clients_active && (actions[i].calm || !cluster.plan.calm))
        actions[i].run();
    (void)sim_post(NULL, sim_spread(SIM_MS(20), SIM_S(2)), act, NULL);
}

void workload_start(void)
{
    create_network();
    create_secret();
    for (int i = 0; i < 3; i++)
        create_service();
    (void)sim_post(NULL, SIM_MS(100), act, NULL);
}
