/* SPDX-License-Identifier: Apache-2.0
 * workload.c - see workload.h. All services belong to a stack, and have at most one constraint. */
#include "tests/sim/system/volume/workload.h"

#include <string.h>

#include "manager/volume/moving_volume.h"
#include "tests/sim/system/recovery.h"
#include "tests/sim/system/volume/check.h"

const struct data_service data_services[DATA_SERVICES] = {
    [DATA_DB] = { .name = "db", .volumes = { "db-data" } },
    [DATA_BACKUP] = { .name = "backup",
                      .volumes = { "db-data" },
                      .shares_with = &data_services[DATA_DB],
                      .is_job = true,
                      .read_only = true },
    [DATA_TWO_VOLUMES] = { .name = "pair", .volumes = { "pair-data", "pair-log" } },
    [DATA_APP] = { .name = "app",
                   .volumes = { "shared" },
                   .shares_with = &data_services[DATA_SIDECAR] },
    [DATA_SIDECAR] = { .name = "sidecar",
                       .volumes = { "shared" },
                       .shares_with = &data_services[DATA_APP] },
    [DATA_REPLICAS] = { .name = "replicas", .volumes = { "replicas-data" }, .scales = true },
    [DATA_SHARDS] = { .name = "shards",
                      .volumes = { "shards-" },
                      .scales = true,
                      .per_slot = true },
    [DATA_JOB] = { .name = "dump", .volumes = { "dumps" }, .is_job = true },
    [DATA_EXCLUSIVE] = { .name = EXCLUSIVE_SERVICE "-db", .volumes = { "singleton-data" } },
};

static json_t *stack_file[DATA_SERVICES]; /* NULL: the service is not part of this run */
static unsigned enabled_actions;
static unsigned images;

const struct view_service *data_service_object(const struct data_service *d)
{
    const struct view_object *o = view_by_name(cluster.committed, VIEW_SERVICE, d->name);

    return o != NULL ? view_as_service(o) : NULL;
}

static struct node *any_node(void)
{
    return cluster.nodes[sim_below(cluster.n_nodes)];
}

static void set(json_t *object, const char *key, json_t *value)
{
    if (value != NULL)
        (void)json_object_set_new(object, key, value);
    else
        (void)json_object_del(object, key);
}

/* ---- specifications -------------------------------------------------------------------------- */

static void choose_image(const struct data_service *d, json_t *spec)
{
    static const char *const kinds[] = { "stable",  "stable",  "stable", "slow",
                                         "crashes", "crashes", "missing" };

    set(json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec"), "Image",
        json_sprintf("%s%s:%u", kinds[sim_below(SW_ARRAY_LEN(kinds))], d->is_job ? "-finishes" : "",
                     ++images));
}

static void choose_labels(const struct data_service *d, json_t *spec)
{
    static const char *const policies[] = { NULL, NULL, "wait", "wait", "new", "3s", "12s" };
    static const char *const drains[] = { NULL, "leave", "move" }; /* a job takes the first two */
    json_t *labels = json_object_get(spec, "Labels");

    if (d->read_only)
        return;
    set(labels, "swarm.lost-volume", json_string(policies[sim_below(SW_ARRAY_LEN(policies))]));
    set(labels, "swarm.drain-volume",
        json_string(drains[sim_below(d->is_job ? 2 : SW_ARRAY_LEN(drains))]));
}

static void choose_constraint(const struct data_service *d, json_t *spec)
{
    const char *operation = sim_chance(70) ? "==" : "!=";
    json_t *placement = NULL;

    if (!d->read_only && sim_chance(35))
        placement = json_pack("{s:[o]}", "Constraints",
                              json_sprintf("node.hostname%s%s", operation, any_node()->host.name));
    set(json_object_get(spec, "TaskTemplate"), "Placement", placement);
}

static void choose_mode(const struct data_service *d, json_t *spec)
{
    int replicas = d->scales ? (int)sim_between(1, 3) : sim_chance(85);

    set(spec, "Mode",
        d->is_job
            ? json_pack("{s:{s:i,s:i}}", "ReplicatedJob", "MaxConcurrent", 1, "TotalCompletions", 1)
            : json_pack("{s:{s:i}}", "Replicated", "Replicas", replicas));
}

static void (*const changes[])(const struct data_service *d,
                               json_t *spec) = { choose_image, choose_labels, choose_constraint,
                                                 choose_mode };

static json_t *spec_new(const struct data_service *d)
{
    json_t *mounts = json_array();
    json_t *labels = json_pack("{s:s}", "com.docker.stack.namespace", "data");
    json_t *spec = json_pack("{s:s,s:o,s:{s:{s:o},s:{s:s,s:I}}}", "Name", d->name, "Labels", labels,
                             "TaskTemplate", "ContainerSpec", "Mounts", mounts, "RestartPolicy",
                             "Condition", d->is_job ? "on-failure" : "any", "Delay",
                             (json_int_t)sim_between(SIM_S(1), SIM_S(5)));

    for (size_t i = 0; i < SW_ARRAY_LEN(d->volumes) && d->volumes[i] != NULL; i++)
        (void)json_array_append_new(
            mounts, json_pack("{s:s,s:s+,s:s+,s:b}", "Type", "volume", "Source", d->volumes[i],
                              d->per_slot ? "{{.Task.Slot}}" : "", "Target", "/", d->volumes[i],
                              "ReadOnly", d->read_only));
    if (d == &data_services[DATA_EXCLUSIVE])
        set(labels, "swarm.exclusive", json_string("true"));
    if (!d->is_job) {
        const char *order = sim_chance(25) ? "start-first" : "stop-first";

        if (strcmp(order, "start-first") == 0 && d != &data_services[DATA_EXCLUSIVE])
            set(labels, "swarm.exclusive", json_string("false"));
        set(spec, "UpdateConfig",
            json_pack("{s:s,s:s}", "Order", order, "FailureAction",
                      sim_chance(50) ? "rollback" : "continue"));
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(changes); i++)
        changes[i](d, spec);
    return spec;
}

/* ---- services -------------------------------------------------------------------------------- */

static size_t any_service(void)
{
    size_t i;

    do
        i = sim_below(DATA_SERVICES);
    while (stack_file[i] == NULL);
    return i;
}

static void submit(size_t i, json_t *spec, const char *query)
{
    const struct view_service *s = data_service_object(&data_services[i]);

    if (s == NULL)
        client_call(client_any_manager(), json_incref(spec), NULL, NULL, "POST",
                    "/services/create");
    else
        client_call(client_any_manager(), json_incref(spec), NULL, NULL, "POST",
                    "/services/%s/update?version=%llu%s", s->o->name,
                    (unsigned long long)s->s->meta->version, query);
}

static void deploy_again(void)
{
    size_t i = any_service();

    submit(i, stack_file[i], "");
}

static void roll_back(void)
{
    size_t i = any_service();

    submit(i, stack_file[i], "&rollback=previous");
}

static void on_service_read(void *arg, int status, json_t *service)
{
    json_t *spec = json_object_get(service, "Spec");
    size_t i = (uintptr_t)arg;

    if (status != 200)
        return;
    changes[sim_below(SW_ARRAY_LEN(changes))](&data_services[i], spec);
    submit(i, spec, "");
}

/* Each update of a job runs it again. */
static void update_service(void)
{
    uintptr_t i = any_service();

    client_call(client_any_manager(), NULL, on_service_read, (void *)i, "GET", "/services/%s",
                data_services[i].name);
}

/* ---- volumes --------------------------------------------------------------------------------- */

static struct copy *any_copy(void)
{
    struct copy *chosen = NULL;
    unsigned n = 0;

    for (struct copy *c = copies; c != NULL; c = c->next) {
        if (c->deleted_ns == 0 && node_object(c->node) != NULL && sim_below(++n) == 0)
            chosen = c;
    }
    return chosen;
}

/* After a rejoin, two nodes may have the same hostname. */
static json_t *request_for(const struct copy *c)
{
    return json_pack("{s:s++}", "Volume", node_object(c->node)->o->id, "/", c->name);
}

static void move_volume(void)
{
    const struct copy *c = any_copy();
    const struct view_node *target = node_object(any_node());
    json_t *request;

    if (c == NULL || target == NULL)
        return;
    request = request_for(c);
    set(request, "Node", json_string(target->o->id));
    client_call(client_any_manager(), request, NULL, NULL, "POST", "/nodes/volumes/moves");
}

static void cancel_moves(void)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(cluster.committed, i)) != NULL; i++) {
        if (moving_volume_is_active(move))
            client_call(client_any_manager(), NULL, NULL, NULL, "POST",
                        "/nodes/volumes/moves/%llu/cancel", (unsigned long long)move->id);
    }
}

static void use_copy(void)
{
    struct copy *c = any_copy();
    void *decision;

    if (c == NULL)
        return;
    decision = volume_check_use_requested(c);
    client_call(client_any_manager(), request_for(c), volume_check_use_answered, decision, "POST",
                "/nodes/volumes/use");
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void change_availability(void)
{
    static const char *const values[] = { "active", "active", "active", "active",
                                          "drain",  "drain",  "pause" };
    const char *value = values[sim_below(SW_ARRAY_LEN(values))];
    const struct node *n = any_node();
    const struct view_node *o = node_object(n);

    if (o != NULL)
        client_call(client_any_manager(),
                    json_pack("{s:s,s:s}", "Role", n->is_manager ? "manager" : "worker",
                              "Availability", value),
                    NULL, NULL, "POST", "/nodes/%s/update?version=%llu", o->o->id,
                    (unsigned long long)o->n->meta->version);
}

/* It takes longer than the power failures of faults.c, so that short waits for a volume expire. */
static void reboot_worker(void)
{
    struct node *n = any_node();

    if (n->is_manager)
        return;
    sim_note("fault: %s reboots", n->host.name);
    cluster.count.faults++;
    node_power_off(n);
    node_start_after(n, sim_spread(SIM_S(2), SIM_S(30)));
}

static void rejoin_worker(void)
{
    struct node *n = any_node();

    if (!n->is_manager)
        recovery_rejoin(n);
    if (sim_chance(50))
        (void)recovery_remove_former_nodes();
}

static const struct {
    void (*run)(void);
    unsigned percent;
} actions[] = {
    { update_service, 35 },      { deploy_again, 8 },  { roll_back, 10 },
    { move_volume, 18 },         { cancel_moves, 2 },  { use_copy, 7 },
    { change_availability, 12 }, { reboot_worker, 5 }, { rejoin_worker, 3 },
};

void volume_workload_act(void)
{
    uint64_t choice = sim_below(100);
    size_t i = 0;

    while (choice >= actions[i].percent)
        choice -= actions[i++].percent;
    if ((enabled_actions & SW_BIT(i)) != 0)
        actions[i].run();
}

void volume_workload_deploy(void)
{
    for (size_t i = 0; i < DATA_SERVICES; i++) {
        if (stack_file[i] != NULL)
            submit(i, stack_file[i], "");
    }
}

/* With few services and kinds of action, each service goes through longer sequences of them. */
void volume_workload_start(void)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(actions); i++)
        enabled_actions |= i == 0 || sim_chance(75) ? SW_BIT(i) : 0;
    for (size_t i = 0; i < DATA_SERVICES; i++) {
        if (i == DATA_SIDECAR ? stack_file[DATA_APP] == NULL : i != DATA_DB && sim_chance(60))
            continue;
        stack_file[i] = spec_new(&data_services[i]);
        submit(i, stack_file[i], "");
    }
}
