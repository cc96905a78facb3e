/* SPDX-License-Identifier: Apache-2.0
 * workload.c - see workload.h. All services belong to a stack, and exclude nodes with the label disk=none. */
#include "tests/sim/system/volume/workload.h"

#include <stdio.h>
#include <string.h>

#include "common/rules/service/project_files.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/prune/needs.h"
#include "proto/pb.h"
#include "tests/sim/system/recovery.h"
#include "tests/sim/system/volume/check.h"
#include "tests/sim/system/volume/images.h"
#include "tests/sim/system/volume/moves.h"

#define APP_PERCENT                                                                                \
    20 /* with few apps and kinds of action, each service goes through longer sequences of them */

struct volume_counts volume_counts;

static struct data_service *services;
static size_t n_services;
static unsigned enabled_actions;
static unsigned images;

uint32_t task_volume_wait(const Swarm__V1__Task *t)
{
    return status_wanted(t) && status_state(t) == SWARM__V1__TASK_STATE__TASK_PENDING &&
                   t->status->reason <= SW_REASON_VOLUME_MOVE_FAILED
               ? t->status->reason
               : SW_REASON_NONE;
}

struct data_service *data_service_named(const char *name)
{
    for (size_t i = 0; i < n_services; i++) {
        if (strcmp(services[i].name, name) == 0)
            return &services[i];
    }
    return NULL;
}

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
    /* A rename is recognized by the name of the image. */
    const char *kind = d->is_renamed ? "stable" : kinds[sim_below(SW_ARRAY_LEN(kinds))];

    set(json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec"), "Image",
        json_sprintf("%s%s:%u", kind, d->is_job ? "-finishes" : "", ++images));
}

static void set_constraints(json_t *spec, json_t *further)
{
    set(json_object_get(json_object_get(spec, "TaskTemplate"), "Placement"), "Constraints",
        json_pack("[s,o*]", "node.labels.disk!=none", further));
}

/* The oracle does not know these constraints, so only services that never leave their data get them. One with two
 * volumes could not get rid of them while these are on different nodes. */
static void choose_constraint(const struct data_service *d, json_t *spec)
{
    const char *operation = sim_chance(70) ? "==" : "!=";
    const bool may_have_one = !d->read_only && !d->app->is_limited && !place_is_folder(d->places) &&
                              d->places[1].kind == PLACE_NONE;

    set_constraints(spec, may_have_one && sim_chance(30)
                              ? json_sprintf("node.hostname%s%s", operation, any_node()->host.name)
                              : NULL);
}

static void choose_mode(const struct data_service *d, json_t *spec)
{
    int replicas = d->scales ? (int)sim_between(0, REPLICAS_MAX) : sim_chance(85);

    set(spec, "Mode",
        d->is_job
            ? json_pack("{s:{s:i,s:i}}", "ReplicatedJob", "MaxConcurrent", 1, "TotalCompletions", 1)
            : json_pack("{s:{s:i}}", "Replicated", "Replicas", replicas));
}

static void (*const changes[])(const struct data_service *d,
                               json_t *spec) = { choose_image, choose_constraint, choose_mode };

static json_t *mount_new(const struct place *p, bool read_only)
{
    json_t *m = json_pack("{s:s,s:s+,s:s,s:b}", "Type", p->kind == PLACE_BIND ? "bind" : "volume",
                          "Source", p->kind == PLACE_BOUND_VOLUME ? "bound" : p->source,
                          p->kind == PLACE_OF_SLOT ? "{{.Task.Slot}}" : "", "Target", p->target,
                          "ReadOnly", read_only);

    if (p->kind == PLACE_BOUND_VOLUME)
        set(m, "VolumeOptions",
            json_pack("{s:{s:s,s:{s:s,s:s,s:s}}}", "DriverConfig", "Name", "local", "Options",
                      "type", "none", "o", "bind", "device", p->source));
    if (p->kind == PLACE_PROJECT)
        set(m, "VolumeOptions",
            json_pack("{s:b,s:s,s:{s:s+}}", "NoCopy", true, "Subpath", SW_PROJECT_ROOT, "Labels",
                      SW_LABEL_PROJECT_PATH, "./", p->source));
    return m;
}

/* In --mounts, each service also has the kinds of mounts that must tie nothing. */
static json_t *mounts_new(const struct data_service *d)
{
    json_t *all =
        !cluster.plan.mounts
            ? json_array()
            : json_pack("[{s:s,s:s,s:s},{s:s,s:s,s:s,s:b},{s:s,s:s},{s:s,s:s,s:s}]", "Type", "bind",
                        "Source", "/var/run/docker.sock", "Target", "/docker.sock", "Type", "bind",
                        "Source", "/srv/settings", "Target", "/settings", "ReadOnly", true, "Type",
                        "tmpfs", "Target", "/tmp", "Type", "volume", "Source", "cache", "Target",
                        "/cache");

    for (const struct place *p = d->places; p->kind != PLACE_NONE; p++) {
        if (p->kind != PLACE_IMAGE)
            (void)json_array_append_new(all, mount_new(p, d->read_only));
    }
    return all;
}

static json_t *spec_new(const struct data_service *d)
{
    const bool is_exclusive = strncmp(d->name, EXCLUSIVE_SERVICE, strlen(EXCLUSIVE_SERVICE)) == 0;
    json_t *labels = json_pack("{s:s,s:s*,s:s*,s:s*}", "com.docker.stack.namespace", "data",
                               "swarm.mount./cache", cluster.plan.mounts ? "disposable" : NULL,
                               "swarm.lost-volume", d->app->lost_volume, "swarm.drain-volume",
                               d->is_job && !d->app->leaves_in_drain ? NULL : d->app->drain_volume);
    json_t *placement = !d->spreads      ? json_object()
                        : sim_chance(50) ? json_pack("{s:i}", "MaxReplicas", 1)
                                         : json_pack("{s:[{s:{s:s}}]}", "Preferences", "Spread",
                                                     "SpreadDescriptor", "node.labels.zone");
    json_t *spec =
        json_pack("{s:s,s:o,s:{s:{s:o},s:o,s:{s:s,s:I}}}", "Name", d->name, "Labels", labels,
                  "TaskTemplate", "ContainerSpec", "Mounts", mounts_new(d), "Placement", placement,
                  "RestartPolicy", "Condition", d->is_job ? "on-failure" : "any", "Delay",
                  (json_int_t)sim_between(SIM_S(1), SIM_S(5)));

    if (is_exclusive)
        set(labels, "swarm.exclusive", json_string("true"));
    if (!d->is_job) {
        const char *order = !cluster.plan.mounts && sim_chance(25) ? "start-first" : "stop-first";

        if (strcmp(order, "start-first") == 0 && !is_exclusive)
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

static struct data_service *any_service(void)
{
    struct data_service *d;

    do
        d = &services[sim_below(n_services)];
    while (d->first_spec == NULL);
    return d;
}

static void submit(const struct data_service *d, json_t *spec, const char *query)
{
    const struct view_service *s = data_service_object(d);

    if (s != NULL)
        client_call(client_any_manager(), json_incref(spec), NULL, NULL, "POST",
                    "/services/%s/update?version=%llu%s", s->o->name,
                    (unsigned long long)s->s->meta->version, query);
    else if (!d->is_renamed)
        client_call(client_any_manager(), json_incref(spec), NULL, NULL, "POST",
                    "/services/create");
}

static void deploy_again(void)
{
    const struct data_service *d = any_service();

    submit(d, d->first_spec, "");
}

static void roll_back(void)
{
    const struct data_service *d = any_service();

    submit(d, d->first_spec, "&rollback=previous");
}

static void on_service_read(void *arg, int status, json_t *service)
{
    json_t *spec = json_object_get(service, "Spec");

    if (status != 200)
        return;
    changes[sim_below(SW_ARRAY_LEN(changes))](arg, spec);
    submit(arg, spec, "");
}

/* Each update of a job runs it again. */
static void update_service(void)
{
    struct data_service *d = any_service();

    client_call(client_any_manager(), NULL, on_service_read, d, "GET", "/services/%s", d->name);
}

/* ---- volumes --------------------------------------------------------------------------------- */

static struct copy *any_copy(void)
{
    struct copy *chosen = NULL;
    unsigned n = 0;

    for (struct copy *c = copies; c != NULL; c = c->next) {
        if (c->state == COPY_LISTED && c->volume->app != NULL && node_object(c->node) != NULL &&
            sim_below(++n) == 0)
            chosen = c;
    }
    return chosen;
}

static json_t *request_for(const struct data_volume *v, const struct node *n)
{
    return json_pack("{s:s++}", "Volume", node_object(n)->o->id, "/", v->name);
}

static void move_volume(void)
{
    const struct copy *c = any_copy();
    const struct view_node *target = node_object(any_node());
    json_t *request;

    if (c == NULL || target == NULL)
        return;
    request = request_for(c->volume, c->node);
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

/* A "volume use" for one volume of the group. */
struct choice {
    struct choice *next;
    struct data_volume *volume;
    const struct node *node;
    write_set kept;
    bool empty;
    int *status;
};

static void end_choice(void *arg)
{
    struct choice *first = arg;

    first->volume->app->open_choices--;
    for (const struct choice *c = first; c != NULL; c = c->next)
        volume_check_choice(c->volume, c->node, c->kept, c->empty);
}

static void on_chosen(void *arg, int status, json_t *body)
{
    struct choice *first = arg;

    (void)body;
    if (first->status != NULL)
        *first->status = status;
    volume_counts.chosen += status == 200;
    volume_counts.chosen_empty += status == 200 && first->empty;
    if (status == 200)
        end_choice(first);
    else if (status >= 400 && status < 500)
        first->volume->app->open_choices--;
    else
        (void)sim_post(NULL, UNANSWERED_NS, end_choice, first);
}

void volume_workload_use(const struct data_volume *v, const struct node *n, bool empty,
                         const char *from, int *status)
{
    json_t *request = request_for(v, n);
    struct choice *first = NULL;

    for (struct data_volume *each = volumes; each != NULL; each = each->next) {
        struct choice *c;

        if (each->app != v->app || (v->slot != 0 && each->slot != 0 && each->slot != v->slot))
            continue;
        c = sim_alloc(sizeof(*c));
        *c = (struct choice){ first, each, n, history_on_disk(each, n), empty, status };
        first = c;
    }
    sim_note("the operator chooses volume %s on %s%s", v->name, n->host.name,
             empty ? ", empty" : "");
    set(request, "Empty", empty ? json_true() : NULL);
    set(request, "From", from != NULL ? json_string(from) : NULL);
    v->app->open_choices++;
    client_call(client_any_manager(), request, on_chosen, first, "POST", "/nodes/volumes/use");
}

static void use_copy(void)
{
    const struct copy *c = any_copy();
    const struct node *other = any_node();

    if (c != NULL && sim_chance(80))
        volume_workload_use(c->volume, c->node, false, NULL, NULL);
    else if (c != NULL && node_object(other) != NULL)
        volume_workload_use(c->volume, other, true, NULL, NULL);
}

static void ignore_change(void *arg, uint64_t node)
{
    (void)arg;
    (void)node;
}

/* A prune deletes the volumes of services that do not exist, as after a restore. */
static bool has_all_services(void)
{
    for (const struct data_service *d = services; d < services + n_services; d++) {
        if (d->first_spec != NULL && !d->is_renamed && data_service_object(d) == NULL)
            return false;
    }
    return true;
}

/* The verdicts are the leader's, but computed here: the simulated node has no code that stores them. */
static void prune(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__OwnVolumes *report = pb_new(&swarm__v1__own_volumes__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeNeeds *verdicts = NULL;
    const struct node *n = any_node();
    struct volume_needs *needs;

    if (n->session == NULL || node_object(n) == NULL || !has_all_services())
        return;
    for (const struct copy *c = copies; c != NULL; c = c->next) {
        if (c->node != n || c->state != COPY_LISTED || c->identity == NULL)
            continue;
        pb_add(&report->n_volumes, &report->volumes, pb_new(&swarm__v1__own_volume__descriptor));
        pb_set_string(&report->volumes[report->n_volumes - 1]->name, c->volume->name);
    }
    needs = volume_needs_new(cluster.committed, ignore_change, NULL);
    volume_needs_report(needs, node_object(n)->o->key, report);
    verdicts = volume_needs_of(needs, node_object(n)->o->key);
    volume_needs_free(needs);
    for (size_t i = 0; i < verdicts->n_released; i++) {
        const char *name = verdicts->released[i]->name;

        if (containers_mount(n->containers, name) || moves_reserve(n, name))
            continue;
        copy_delete(copy_find(n, name), NULL);
        volume_counts.pruned++;
    }
}

/* ---- nodes ----------------------------------------------------------------------------------- */

/* @o may be NULL. */
static void update_node(const struct view_node *o, const char *availability, const char *disk)
{
    if (o != NULL)
        client_call(client_any_manager(),
                    json_pack("{s:s,s:s,s:{s:s,s:s}}", "Role",
                              o->n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER ? "manager"
                                                                                        : "worker",
                              "Availability", availability, "Labels", "disk", disk, "zone",
                              view_node_name(o)),
                    NULL, NULL, "POST", "/nodes/%s/update?version=%llu", o->o->id,
                    (unsigned long long)o->n->meta->version);
}

static void change_node(void)
{
    const char *availability =
        SIM_PICK("active", "active", "active", "active", "drain", "drain", "pause");
    const char *disk = sim_chance(10) ? "none" : "ssd";

    volume_counts.drains += strcmp(availability, "drain") == 0;
    update_node(node_object(any_node()), availability, disk);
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

    if (n->is_manager)
        return;
    if (node_object(n) != nullptr && sim_chance(40))
        client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/nodes/%s?force=1",
                    node_object(n)->o->id);
    recovery_rejoin(n);
}

/* ---- the operator ---------------------------------------------------------------------------- */

static const struct {
    void (*run)(void);
    unsigned percent;
} actions[] = {
    { update_service, 20 }, { deploy_again, 10 }, { roll_back, 5 },  { move_volume, 15 },
    { cancel_moves, 2 },    { use_copy, 8 },      { prune, 8 },      { change_node, 10 },
    { reboot_worker, 7 },   { rejoin_worker, 6 }, { images_act, 9 },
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
    for (const struct data_service *d = services; d < services + n_services; d++) {
        if (d->first_spec != NULL)
            submit(d, d->first_spec, "");
    }
}

static void remove_constraint(void *arg, int status, json_t *service)
{
    if (status != 200)
        return;
    set_constraints(json_object_get(service, "Spec"), NULL);
    submit(arg, json_object_get(service, "Spec"), "");
}

/* A paused rollback can leave a task with the constraint of the rejected version. Any update replaces it. */
static bool has_constraint(const struct view_service *s)
{
    sw_list_each(l, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->t->node == 0 && task_is_live(t->t) &&
            view_task_spec(t, NULL)->placement->n_constraints > 1)
            return true;
    }
    return s->s->spec->task->placement->n_constraints > 1;
}

bool volume_workload_is_unrestricted(void)
{
    bool is_done = true;

    sw_list_each(l, view_list(cluster.committed, VIEW_NODE))
    {
        const struct view_node *o = view_as_node(sw_list_entry(l, struct view_object, link));
        const char *disk = view_label(o->n->spec->annotations, "disk");

        if ((disk == NULL || strcmp(disk, "none") != 0) &&
            o->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE)
            continue;
        update_node(o, "active", "ssd");
        is_done = false;
    }
    for (struct data_service *d = services; d < services + n_services; d++) {
        const struct view_service *s = data_service_object(d);

        if (s == NULL || !has_constraint(s))
            continue;
        client_call(client_any_manager(), NULL, remove_constraint, d, "GET", "/services/%s",
                    d->name);
        is_done = false;
    }
    return is_done;
}

static bool has_job(const struct app *a)
{
    for (size_t i = 0; i < n_services; i++) {
        if (services[i].app == a && services[i].is_job)
            return true;
    }
    return false;
}

static void choose_app(struct app *a, bool is_used)
{
    static const unsigned write_percents[] = { 15, 50, 100 };
    bool is_new;

    a->is_chosen = true;
    a->is_used = is_used;
    a->lost_volume = SIM_PICK(NULL, NULL, NULL, "wait", "new", "3s", "12s");
    a->drain_volume = SIM_PICK(NULL, NULL, "leave", "move");
    a->is_limited = a->lost_volume != NULL && strcmp(a->lost_volume, "wait") != 0;
    is_new = a->is_limited && strcmp(a->lost_volume, "new") == 0;
    /* A job cannot have swarm.drain-volume=move, so it would have another setting than the other services. */
    if (is_new && has_job(a))
        a->drain_volume = a->drain_volume != NULL ? "leave" : NULL;
    a->leaves_in_drain = a->drain_volume != NULL ? strcmp(a->drain_volume, "leave") == 0 : is_new;
    a->write_percent = write_percents[sim_below(SW_ARRAY_LEN(write_percents))];
}

void volume_workload_start(struct data_service *all, size_t n)
{
    services = all;
    n_services = n;
    for (size_t i = 0; i < SW_ARRAY_LEN(actions); i++)
        enabled_actions |= i < 2 || sim_chance(75) ? SW_BIT(i) : 0;
    choose_app(services[sim_below(n)].app, true);
    for (struct data_service *d = services; d < services + n; d++) {
        if (!d->app->is_chosen)
            choose_app(d->app, cluster.plan.mounts || sim_chance(APP_PERCENT));
        if (!d->app->is_used)
            continue;
        sim_note("service %s: lost-volume=%s drain-volume=%s", d->name,
                 d->app->lost_volume != NULL ? d->app->lost_volume : "",
                 d->app->drain_volume != NULL ? d->app->drain_volume : "");
        d->first_spec = spec_new(d);
        if (sim_chance(85))
            submit(d, d->first_spec, "");
    }
}

void volume_workload_print_counts(void)
{
    const struct volume_counts *c = &volume_counts;
    const struct {
        const char *name;
        unsigned count;
    } all[] = {
        { "writes", c->writes },
        { "writes_in_stop", c->writes_in_stop },
        { "project_writes", c->project_writes },
        { "slot_writes", c->slot_writes },
        { "folder_writes", c->folder_writes },
        { "readers", c->readers },
        { "jobs", c->jobs },
        { "spread_replicas", c->spread_replicas },
        { "starts_without_data", c->starts_without_data },
        { "moved", c->moved },
        { "drains", c->drains },
        { "clones", c->clones },
        { "returns", c->returns },
        { "set_backs", c->set_backs },
        { "chosen", c->chosen },
        { "chosen_empty", c->chosen_empty },
        { "pruned", c->pruned },
        { "waits_not_reported", c->waits[SW_REASON_VOLUME_NOT_REPORTED] },
        { "waits_held", c->waits[SW_REASON_VOLUME_HELD] },
        { "waits_split", c->waits[SW_REASON_VOLUME_SPLIT] },
        { "waits_down", c->waits[SW_REASON_VOLUME_DOWN] },
        { "waits_missing", c->waits[SW_REASON_VOLUME_MISSING] },
        { "waits_occupied", c->waits[SW_REASON_VOLUME_OCCUPIED] },
        { "waits_stopping", c->waits[SW_REASON_VOLUME_STOPPING] },
        { "waits_node_refuses", c->waits[SW_REASON_VOLUME_NODE_REFUSES] },
        { "waits_moving", c->waits[SW_REASON_VOLUME_MOVING] },
        { "waits_move_failed", c->waits[SW_REASON_VOLUME_MOVE_FAILED] },
        { "waits_ended", c->waits_ended },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(all); i++) {
        if (all[i].count != 0)
            printf(" %s=%u", all[i].name, all[i].count);
    }
}
