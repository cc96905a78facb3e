/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - the scenario --mounts: services with all kinds of mounts, and an operator who uses ordinary commands. */
#include "tests/sim/system/scenario.h"

#include <string.h>

#include "manager/view/status.h"
#include "manager/volume/needs.h"
#include "proto/pb.h"
#include "tests/sim/system/mounts/mounts.h"
#include "tests/sim/system/volume/moves.h"

#define ROUNDS        2
#define UNANSWERED_NS SIM_S(30) /* a request without a response may still take effect */
#define CONCURRENT_NS SIM_S(2)  /* so may a placement that was decided before a request */

struct app apps[APPS] = {
    { .names = { "db", "postgres" }, .places = { { PLACE_NAMED, "db-data", "/data" } } },
    { .names = { "files", "archive" }, .places = { { PLACE_BIND, "/srv/files", "/data" } } },
    { .names = { "shards" }, .places = { { PLACE_OF_SLOT, "shard-", "/data" } }, .scales = true },
    { .names = { "bound" },
      .places = { { PLACE_BOUND_VOLUME, "/srv/bound", "/data" } },
      .scales = true },
    { .names = { "mixed" },
      .places = { { PLACE_NAMED, "mixed-data", "/data" },
                  { PLACE_BIND, "/srv/mixed", "/uploads" },
                  { PLACE_DISPOSABLE, "cache", "/cache" } } },
    { .names = { "scratch" }, .places = { { PLACE_ANONYMOUS, "", "/data" } } },
};

static unsigned images;

const struct view_service *app_service(const struct app *a, size_t i)
{
    const struct view_object *o =
        a->names[i] != NULL ? view_by_name(cluster.committed, VIEW_SERVICE, a->names[i]) : NULL;

    return o != NULL ? view_as_service(o) : NULL;
}

static struct node *any_node(void)
{
    return cluster.nodes[sim_below(cluster.n_nodes)];
}

static int64_t uncertain_ns(int status)
{
    return status == 0 || status >= 500 ? UNANSWERED_NS : CONCURRENT_NS;
}

/* ---- services -------------------------------------------------------------------------------- */

static json_t *mount_new(const struct app_place *p)
{
    if (p->kind == PLACE_BOUND_VOLUME)
        return json_pack("{s:s,s:s,s:s,s:{s:{s:s,s:{s:s,s:s,s:s}}}}", "Type", "volume", "Source",
                         "bound", "Target", p->target, "VolumeOptions", "DriverConfig", "Name",
                         "local", "Options", "type", "none", "o", "bind", "device", p->source);
    return json_pack("{s:s,s:s+,s:s}", "Type", p->kind == PLACE_BIND ? "bind" : "volume", "Source",
                     p->source, p->kind == PLACE_OF_SLOT ? "{{.Task.Slot}}" : "", "Target",
                     p->target);
}

/* The number of replicas is random. */
static json_t *spec_new(const struct app *a, size_t name, bool new_image)
{
    json_t *mounts = json_pack("[{s:s,s:s,s:s},{s:s,s:s,s:s,s:b},{s:s,s:s}]", "Type", "bind",
                               "Source", "/var/run/docker.sock", "Target", "/docker.sock", "Type",
                               "bind", "Source", "/srv/settings", "Target", "/settings", "ReadOnly",
                               true, "Type", "tmpfs", "Target", "/tmp");

    for (size_t i = 0; i < APP_PLACES && a->places[i].kind != PLACE_NONE; i++)
        (void)json_array_append_new(mounts, mount_new(&a->places[i]));
    images += new_image;
    return json_pack("{s:s,s:{s:s,s:s,s:s*},s:{s:{s:i}},s:{s:{s:o,s:o},s:{s:[s]},s:{s:I}}}", "Name",
                     a->names[name], "Labels", "com.docker.stack.namespace", "mounts",
                     "swarm.mount./cache", "disposable", "swarm.lost-volume", a->policy, "Mode",
                     "Replicated", "Replicas", a->scales ? (int)sim_between(0, 4) : sim_chance(90),
                     "TaskTemplate", "ContainerSpec", "Image", json_sprintf("stable:%u", images),
                     "Mounts", mounts, "Placement", "Constraints", "node.labels.disk!=none",
                     "RestartPolicy", "Delay", (json_int_t)SIM_S(1));
}

static void update_or_scale(void)
{
    const struct app *a = &apps[sim_below(APPS)];
    size_t name = app_service(a, 0) == NULL;
    const struct view_service *s = app_service(a, name);

    if (s != NULL && app_service(a, !name) == NULL && !a->is_renaming)
        client_call(client_any_manager(), spec_new(a, name, sim_chance(50)), NULL, NULL, "POST",
                    "/services/%s/update?version=%llu", s->o->name,
                    (unsigned long long)s->s->meta->version);
}

static void end_rename(void *arg)
{
    struct app *a = arg;

    a->is_renaming = false;
}

static void on_renamed(void *arg, int status, json_t *body)
{
    if (status == 201 && json_array_size(json_object_get(body, "Warnings")) == 0)
        sim_fail("M4: the rename of %s causes no warning", ((struct app *)arg)->names[0]);
    (void)sim_post(NULL, uncertain_ns(status), end_rename, arg);
}

/* A deploy with the other name, or the --prune that follows it. */
static void continue_rename(struct app *a)
{
    const struct view_service *first = app_service(a, 0);
    const struct view_service *second = app_service(a, 1);

    if (a->is_renaming)
        return;
    a->is_renaming = true;
    if (first == NULL || second == NULL) {
        client_call(client_any_manager(), spec_new(a, first != NULL, true), on_renamed, a, "POST",
                    "/services/create?dropped=%s", a->names[first == NULL]);
        return;
    }
    a->renamed_at = view_next_key(cluster.committed);
    client_call(client_any_manager(), NULL, on_renamed, a, "DELETE", "/services/%s",
                (first->o->key < second->o->key ? first : second)->o->id);
}

static void rename_service(void)
{
    continue_rename(&apps[sim_below(2)]);
}

/* ---- volumes --------------------------------------------------------------------------------- */

static void end_choice(void *arg)
{
    struct app *a = arg;

    a->open_choices--;
    a->chosen_before = view_next_key(cluster.committed);
}

static void on_chosen(void *arg, int status, json_t *body)
{
    (void)body;
    cluster.count.volumes_chosen += status == 200;
    if (status >= 400 && status < 500)
        ((struct app *)arg)->open_choices--;
    else
        (void)sim_post(NULL, uncertain_ns(status), end_choice, arg);
}

static void use_copy(void)
{
    struct app *a = &apps[sim_below(2)];

    a->open_choices++;
    client_call(client_any_manager(),
                json_pack("{s:s++}", "Volume", any_node()->host.name, "/", a->places[0].source),
                on_chosen, a, "POST", "/nodes/volumes/use");
}

static void move_volume(void)
{
    static const char *const names[] = { "db-data", "mixed-data", "shard-1", "shard-2" };
    const char *name = names[sim_below(SW_ARRAY_LEN(names))];

    client_call(client_any_manager(),
                json_pack("{s:s,s:s}", "Volume", name, "Node", any_node()->host.name), NULL, NULL,
                "POST", "/nodes/volumes/moves");
}

static void ignore_change(void *arg, uint64_t node)
{
    (void)arg;
    (void)node;
}

/* The verdicts are the leader's, but computed here: the simulated node has no code that stores them. */
static void prune(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__OwnVolumes *report = pb_new(&swarm__v1__own_volumes__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeNeeds *verdicts = NULL;
    const struct node *n = any_node();
    struct volume_needs *needs;

    if (n->session == NULL || node_object(n) == NULL)
        return;
    for (const struct copy *c = copies; c != NULL; c = c->next) {
        if (c->node != n || c->deleted_ns != 0)
            continue;
        pb_add(&report->n_volumes, &report->volumes, pb_new(&swarm__v1__own_volume__descriptor));
        pb_set_string(&report->volumes[report->n_volumes - 1]->name, c->name);
    }
    needs = volume_needs_new(cluster.committed, ignore_change, NULL);
    volume_needs_report(needs, node_object(n)->o->key, report);
    verdicts = volume_needs_of(needs, node_object(n)->o->key);
    volume_needs_free(needs);
    for (size_t i = 0; i < verdicts->n_released; i++) {
        struct copy *c = copy_find(n, verdicts->released[i]->name);

        if (containers_mount(n->containers, c->name) || moves_reserve(n, c->name))
            continue;
        mounts_check_prune(c);
        copy_delete(c, NULL, sim.now_ns);
        cluster.count.volumes_pruned++;
    }
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void update_node(const struct node *n, const char *availability, const char *disk)
{
    const struct view_node *o = node_object(n);

    if (o != NULL)
        client_call(client_any_manager(),
                    json_pack("{s:s,s:s,s:{s:s}}", "Role", n->is_manager ? "manager" : "worker",
                              "Availability", availability, "Labels", "disk", disk),
                    NULL, NULL, "POST", "/nodes/%s/update?version=%llu", o->o->id,
                    (unsigned long long)o->n->meta->version);
}

static void drain_or_relabel(void)
{
    const char *availability = sim_chance(25) ? "drain" : "active";
    const char *disk = sim_chance(25) ? "none" : "ssd";

    update_node(any_node(), availability, disk);
}

static void reboot_worker(void)
{
    struct node *n = any_node();

    if (n->is_manager)
        return;
    sim_note("fault: %s reboots", n->host.name);
    cluster.count.faults++;
    node_power_off(n);
    node_start_after(n, sim_spread(SIM_S(2), SIM_S(40)));
}

/* ---- the run --------------------------------------------------------------------------------- */

static void act(void)
{
    static const struct {
        void (*run)(void);
        unsigned percent;
    } actions[] = { { update_or_scale, 35 }, { rename_service, 12 }, { prune, 17 },
                    { use_copy, 4 },         { move_volume, 10 },    { drain_or_relabel, 18 },
                    { reboot_worker, 4 } };
    uint64_t choice = sim_below(100);
    size_t i = 0;

    while (choice >= actions[i].percent)
        choice -= actions[i++].percent;
    actions[i].run();
}

static void check_at_rest(void)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        check_node_at_rest(cluster.nodes[i]);
    mounts_check_at_rest();
}

static void check_all_run(void)
{
    check_at_rest();
    sw_list_each(l, view_list(cluster.committed, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        if (status_wanted(t->t) && status_state(t->t) != SWARM__V1__TASK_STATE__TASK_RUNNING)
            sim_fail("liveness: task %llu does not run: %s", (unsigned long long)t->o->key,
                     t->t->status->err);
    }
}

/* A request may meet another change of its object, so each is sent more than once. A removal whose outcome is
 * unknown is repeated only after uncertain_ns(). */
static void undo_restrictions(void)
{
    bool renaming = false;

    for (int attempt = 0; attempt < (renaming ? 12 : 4); attempt++, sim_run(SIM_S(10))) {
        renaming = false;
        for (unsigned i = 0; i < cluster.n_nodes; i++)
            update_node(cluster.nodes[i], "active", "ssd");
        for (struct app *a = apps; a < apps + APPS; a++) {
            if (app_service(a, 0) != NULL && app_service(a, 1) != NULL) {
                renaming = true;
                continue_rename(a);
            }
        }
    }
}

static void create_services(void)
{
    static const char *const policies[] = { "wait", "wait", "5s", NULL };

    for (struct app *a = apps; a < apps + APPS; a++) {
        bool has_folder = a->places[0].source[0] == '/' || a->places[1].kind == PLACE_BIND;

        a->policy = policies[sim_below(SW_ARRAY_LEN(policies) - has_folder)];
        for (int attempt = 0; app_service(a, 0) == NULL; attempt++, sim_run(SIM_S(1))) {
            if (attempt == 60)
                sim_fail("liveness: service %s is not created", a->names[0]);
            client_call(client_any_manager(), spec_new(a, 0, true), NULL, NULL, "POST",
                        "/services/create");
        }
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
    mounts_check_observe();
    create_services();
    for (int i = 0; i < ROUNDS; i++) {
        faults_start();
        for (int64_t end_ns = sim.now_ns + sim_between(SIM_S(20), SIM_S(60)); sim.now_ns < end_ns;
             sim_run(sim_spread(SIM_MS(50), SIM_S(3))))
            act();
        faults_heal();
        scenario_settle_with(check_at_rest);
    }
    undo_restrictions();
    scenario_settle_with(check_all_run);
}
