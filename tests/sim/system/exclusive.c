/* SPDX-License-Identifier: Apache-2.0
 * exclusive.c - volumes and GPUs that only one container may use at a time: the operator's actions
 * and the oracles O13 and O14.
 *
 * The service "database" has at most one replica. It is removed and created again, or scaled to zero
 * and back, without waiting for its task to stop. Two services compete for the GPUs of the first
 * node, whose label changes so that the managers reject the tasks of one of them. */
#include <string.h>

#include "tests/sim/system/cluster.h"

#define DATABASE "database"
#define TRAINER  "trainer"
#define GPU_ENV  "DOCKER_RESOURCE_GPU="

enum storage { STORAGE_LOCAL, STORAGE_NFS, STORAGE_BIND, STORAGES };

static enum storage storage(void)
{
    return (enum storage)(sim.seed % STORAGES);
}

size_t exclusive_resources(const struct node *n, const char *const **items)
{
    static const char *const gpus[] = { "gpu=first", "gpu=second" };

    *items = gpus;
    return n->host.index == 0 ? SW_ARRAY_LEN(gpus) : 0;
}

bool exclusive_owns(const struct view_object *service)
{
    return strcmp(service->name, DATABASE) == 0 ||
           strncmp(service->name, EXCLUSIVE_SERVICE, strlen(EXCLUSIVE_SERVICE)) == 0;
}

/* ---- actions --------------------------------------------------------------------------------- */

static json_t *database_task(void)
{
    json_t *mount =
        json_pack("{s:s,s:s,s:s}", "Type", storage() == STORAGE_BIND ? "bind" : "volume", "Source",
                  storage() == STORAGE_BIND ? "/mnt/data" : "data", "Target", "/data");
    json_t *constraint = storage() == STORAGE_LOCAL
                             ? json_sprintf("node.hostname==%s", cluster.nodes[0]->host.name)
                             : json_string("node.labels.zone!=west");

    if (storage() == STORAGE_NFS)
        (void)json_object_set_new(mount, "VolumeOptions",
                                  json_pack("{s:{s:s,s:{s:s}}}", "DriverConfig", "Name", "local",
                                            "Options", "type", "nfs"));
    return json_pack("{s:{s:s,s:[o]},s:{s:[o]}}", "ContainerSpec", "Image", "stable:1", "Mounts",
                     mount, "Placement", "Constraints", constraint);
}

static void create(const char *name, json_t *task, int replicas)
{
    client_call(client_any_manager(),
                json_pack("{s:s,s:o,s:{s:{s:i}}}", "Name", name, "TaskTemplate", task, "Mode",
                          "Replicated", "Replicas", replicas),
                NULL, NULL, "POST", "/services/create");
}

static void create_database(void *arg, int status, json_t *body)
{
    (void)arg;
    (void)status;
    (void)body;
    create(DATABASE, database_task(), 1);
}

static void write_back(const char *path, json_t *object, client_done *done)
{
    json_t *version = json_object_get(json_object_get(object, "Version"), "Index");

    client_call(client_any_manager(), json_incref(json_object_get(object, "Spec")), done, NULL,
                "POST", "%s/%s/update?version=%lld", path,
                json_string_value(json_object_get(object, "ID")), json_integer_value(version));
}

static void scale_database(void *arg, int status, json_t *body);

static void on_database_read(void *arg, int status, json_t *service)
{
    json_t *mode = json_object_get(json_object_get(service, "Spec"), "Mode");
    json_t *replicas = json_object_get(json_object_get(mode, "Replicated"), "Replicas");
    bool runs = json_integer_value(replicas) > 0;

    (void)arg;
    if (status != 200)
        return;
    (void)json_integer_set(replicas, !runs);
    write_back("/services", service, runs ? scale_database : NULL);
}

static void scale_database(void *arg, int status, json_t *body)
{
    (void)arg;
    (void)body;
    if (status == 200)
        client_call(client_any_manager(), NULL, on_database_read, NULL, "GET",
                    "/services/" DATABASE);
}

void exclusive_restart_database(void)
{
    if (view_by_name(cluster.committed, VIEW_SERVICE, DATABASE) != NULL && sim_chance(50))
        scale_database(NULL, 200, NULL);
    else
        client_call(client_any_manager(), NULL, create_database, NULL, "DELETE",
                    "/services/" DATABASE);
}

static void create_trainer(const char *name, const char *constraint)
{
    if (view_by_name(cluster.committed, VIEW_SERVICE, name) == NULL)
        create(name,
               json_pack("{s:{s:s},s:{s:[s]},s:{s:{s:[{s:{s:s,s:i}}]}}}", "ContainerSpec", "Image",
                         "stable:1", "Placement", "Constraints", constraint, "Resources",
                         "Reservations", "GenericResources", "DiscreteResourceSpec", "Kind", "gpu",
                         "Value", 1),
               2);
}

static void on_gpu_node_read(void *arg, int status, json_t *node)
{
    json_t *spec = json_object_get(node, "Spec");
    bool night = json_object_get(json_object_get(spec, "Labels"), "shift") != NULL;

    (void)arg;
    if (status != 200)
        return;
    (void)json_object_set_new(spec, "Labels",
                              night ? json_object() : json_pack("{s:s}", "shift", "night"));
    write_back("/nodes", node, NULL);
}

void exclusive_move_gpus(void)
{
    const struct view_node *n = node_object(cluster.nodes[0]);

    create_trainer(TRAINER "-day", "node.labels.shift!=night");
    create_trainer(TRAINER "-night", "node.labels.shift==night");
    if (n != NULL)
        client_call(client_any_manager(), NULL, on_gpu_node_read, NULL, "GET", "/nodes/%s",
                    n->o->id);
}

/* ---- oracles --------------------------------------------------------------------------------- */

struct start {
    const struct node *node;
    const Swarm__V1__ContainerConfig *ctr;
    const struct node *other_node;
};

static bool is_database(const Swarm__V1__ContainerConfig *ctr)
{
    return strncmp(ctr->name, DATABASE ".", strlen(DATABASE ".")) == 0;
}

/* True if the managers have seen the node of @t as ready since @since_ns. */
static bool stayed_ready(const struct view_task *t, uint64_t since_ns)
{
    return t->node != NULL && t->node->n->status->state == SWARM__V1__NODE_STATE__NODE_READY &&
           t->node->n->status->since_ns < since_ns;
}

/* Nobody waits for a node that is down. Times can be compared only if no clock jumps. */
static bool managers_can_order(uint64_t first, uint64_t second)
{
    const struct view_task *a = view_task(cluster.committed, first);
    const struct view_task *b = view_task(cluster.committed, second);
    uint64_t since_ns;

    if (a == NULL || b == NULL || (cluster.plan.faults & SW_BIT(FAULT_CLOCK)) != 0)
        return false;
    since_ns = SW_MIN(a->t->meta->created_ns, b->t->meta->created_ns);
    return stayed_ready(a, since_ns) && stayed_ready(b, since_ns);
}

static void check_second_writer(void *arg, const Swarm__V1__ContainerConfig *other)
{
    const struct start *s = arg;

    if (is_database(other) &&
        (s->other_node == s->node || managers_can_order(s->ctr->key, other->key)))
        sim_fail("O13: task %llu starts on %s while task %llu on %s writes to its volume",
                 (unsigned long long)s->ctr->key, s->node->host.name,
                 (unsigned long long)other->key, s->other_node->host.name);
}

static const char *gpu_of(const Swarm__V1__ContainerConfig *ctr)
{
    for (size_t i = 0; i < ctr->container->n_env; i++) {
        if (strncmp(ctr->container->env[i], GPU_ENV, strlen(GPU_ENV)) == 0)
            return ctr->container->env[i] + strlen(GPU_ENV);
    }
    return "";
}

static void check_second_user(void *arg, const Swarm__V1__ContainerConfig *other)
{
    const struct start *s = arg;

    if (strcmp(gpu_of(other), gpu_of(s->ctr)) == 0)
        sim_fail("O14: task %llu starts while task %llu has the GPU %s",
                 (unsigned long long)s->ctr->key, (unsigned long long)other->key, gpu_of(other));
}

void exclusive_check_start(const struct node *n, const Swarm__V1__ContainerConfig *ctr)
{
    const struct view_task *t = view_task(cluster.committed, ctr->key);
    struct start s = { n, ctr, NULL };

    for (unsigned i = 0; is_database(ctr) && i < cluster.n_nodes; i++) {
        s.other_node = cluster.nodes[i];
        containers_each_running(s.other_node->containers, check_second_writer, &s);
    }
    if (t != NULL &&
        strcmp(gpu_of(ctr), t->t->n_assigned_generic > 0 ? t->t->assigned_generic[0]->value : "") !=
            0)
        sim_fail("O14: task %llu starts with the GPU \"%s\", which was not scheduled for it",
                 (unsigned long long)ctr->key, gpu_of(ctr));
    if (gpu_of(ctr)[0] != '\0')
        containers_each_running(n->containers, check_second_user, &s);
}
