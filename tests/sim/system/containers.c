/* SPDX-License-Identifier: Apache-2.0
 * containers.c - simulated containers: the part of agent/container/ctr.h that agent/cluster/worker uses.
 *
 * The name of the image selects the behaviour: "slow" takes long to fetch, "missing" cannot be
 * fetched, "exits" and "crashes" end with status 0 and 1, and "unhealthy" fails its health check.
 * "finishes" ends with status 0 even after the faults, or with 1 while it also "crashes".
 * The other behaviours end with the faults, unless the name contains "always".
 * Containers and the node's database outlive the agent. */
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/container/layout.h"
#include "agent/container/monitor/ask.h"
#include "agent/container/monitor/listening.h"
#include "agent/volume/volume.h"
#include "manager/view/status.h"
#include "proto/pb.h"
#include "tests/sim/system/autoscale.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/combination/load.h"
#include "tests/sim/system/driven/mounts.h"
#include "tests/sim/system/driven/program.h"
#include "tests/sim/system/stack/files.h"
#include "tests/sim/system/volume/tasks.h"
#include "tests/sim/system/wrap.h"

struct ctr_table {
    struct node *node;
    sqlite3 *db;
    struct sw_list all;
    unsigned created;
};

struct ctr {
    struct sw_list link; /* ctr_table.all */
    struct ctr_table *table;
    Swarm__V1__ContainerConfig *spec;
    const struct ctr_ops *ops; /* NULL: not claimed */
    void *arg;
    uint64_t task;
    char id[65];
    enum ctr_stage stage;
    unsigned requested;     /* SW_BIT() of each enum ctr_op that has not been answered */
    struct sim_event *next; /* the next step of an operation, or the end of the process */
    struct container_exit exit;
    int64_t created_ns;
    bool unhealthy;
    bool awaits_restart; /* this agent found it interrupted, and has not prepared or stopped it */
    struct sim_event *lease_end; /* belongs to the shim, so it outlives the agent */
    int64_t lease_stop_ns;       /* by the monotonic clock of the host */
};

static void schedule(struct ctr *c, int64_t low_ns, int64_t high_ns, void (*fn)(void *arg))
{
    sim_cancel(&c->next);
    c->next = sim_post(sim.current, sim_spread(low_ns, high_ns), fn, c);
}

static bool behaves(const struct ctr *c, const char *how)
{
    const char *image = c->spec->container->image;

    return (!cluster.healed || strstr(image, "always") != NULL) && strstr(image, how) != NULL;
}

static bool has_health_check(const struct ctr *c)
{
    return c->spec->container->health != NULL;
}

static void answer(struct ctr *c, enum ctr_op op, int code)
{
    struct sw_err err;

    if ((c->requested & SW_BIT(op)) == 0)
        return;
    c->requested &= ~SW_BIT(op);
    (void)sw_err_set(&err, code != 0 ? code : SW_E_INTERNAL, "simulated failure");
    if (c->ops != NULL)
        c->ops->done(c->arg, op, code != 0 ? &err : NULL);
}

static void destroy(struct ctr *c)
{
    sim_cancel(&c->lease_end);
    sim_cancel(&c->next);
    sw_list_del(&c->link);
    pb_free(c->spec);
    free(c);
}

static void mark_dead(struct ctr *c, int code)
{
    if (c->stage == CTR_RUNNING)
        tasks_end(c->table->node, c->task);
    sim_cancel(&c->lease_end);
    c->exit.lease_expired = false;
    c->exit.started = c->stage == CTR_RUNNING;
    c->exit.code = code;
    c->exit.finished_ns = host_wall_ns(&c->table->node->host);
    c->stage = CTR_DEAD;
}

/* ---- prepare and start ----------------------------------------------------------------------- */

static void on_created(void *arg)
{
    struct ctr *c = arg;

    c->next = NULL;
    c->stage = CTR_PREPARED;
    c->created_ns = host_wall_ns(sim.current->host);
    answer(c, CTR_PREPARE, 0);
}

static void on_refused(void *arg)
{
    struct ctr *c = arg;

    c->next = NULL;
    answer(c, (c->requested & SW_BIT(CTR_PREPARE)) != 0 ? CTR_PREPARE : CTR_START, SW_E_INVALID);
}

static void create(struct ctr *c)
{
    struct volume_claims claims;
    struct sw_err err;

    if (c->ops->check_volumes(c->arg, &claims, &err) < 0 ||
        copies_provide(c->table->node, c->spec->container, &claims, &err) < 0 ||
        tasks_create(c->table->node, c->arg, &err) < 0) {
        sim_note("task %llu: %s", (unsigned long long)c->task, err.msg);
        answer(c, CTR_PREPARE, err.code);
        return;
    }
    if (cluster.plan.driven)
        driven_create(c->table->node, c->arg, c->spec->container);
    if (c->id[0] == '\0') {
        (void)snprintf(c->id, sizeof(c->id), "%032x%032x", c->table->node->host.index,
                       ++c->table->created);
        if (c->ops->creating(c->arg, c->id, "sha256:0", &err) < 0)
            sim_fail("create a container: %s", err.msg);
    }
    c->stage = CTR_CREATING;
    schedule(c, SIM_MS(1), SIM_MS(200), on_created);
}

static void check_files(const struct ctr *c)
{
    size_t n;
    const struct container_file *files = c->ops->files(c->arg, &n);

    if (files_of(c->spec->container) == 0)
        check_secret_files(c->task, files, n);
}

void ctr_files_ready(struct ctr *c, const struct sw_err *err)
{
    int code = err->code;

    if (code == 0)
        check_files(c);
    c->ops->drop_files(c->arg);
    c->stage = CTR_IDLE;
    if (code == 0)
        create(c);
    else
        answer(c, CTR_PREPARE, code);
}

static void ask_for_files(void *arg)
{
    struct ctr *c = arg;
    struct sw_err err;
    int r = SW_E_INVALID;

    /* Only stack/files.c simulates the files of a project. */
    if (!behaves(c, "missing"))
        r = cluster.plan.volumes ? CTR_NO_FILES : c->ops->ask_files(c->arg, &err);
    c->next = NULL;
    c->stage = r == 0 ? CTR_AWAITING_FILES : CTR_IDLE;
    if (r == CTR_NO_FILES)
        create(c);
    else if (r < 0)
        answer(c, CTR_PREPARE, r);
}

static bool has_plugin_volume(const struct ctr *c)
{
    for (size_t i = 0; i < c->spec->container->n_mounts; i++) {
        if (strcmp(c->spec->container->mounts[i]->volume_driver, VOLUME_PLUGIN) == 0)
            return true;
    }
    return false;
}

static void on_fetched(void *arg)
{
    struct ctr *c = arg;
    struct sw_err err;

    if ((!has_plugin_volume(c) && files_of(c->spec->container) == 0) || behaves(c, "missing")) {
        ask_for_files(c);
        return;
    }
    if (has_plugin_volume(c) && !agent_has_volume_plugin(c->table->node))
        sim_fail("C9: task %llu is on a node without its volume plugin",
                 (unsigned long long)c->task);
    c->next = NULL;
    c->stage = CTR_RESOLVING;
    if (c->ops->before_mount(c->arg, &err) < 0)
        sim_fail("mount a volume: %s", err.msg);
}

void ctr_mount_volumes(struct ctr *c)
{
    if (c->stage != CTR_RESOLVING || c->next != NULL)
        sim_fail("C9: task %llu resumes a preparation that is not paused",
                 (unsigned long long)c->task);
    schedule(c, SIM_MS(1), SIM_S(1), ask_for_files);
}

void ctr_prepare(struct ctr *c)
{
    c->requested |= SW_BIT(CTR_PREPARE);
    c->awaits_restart = false;
    if (c->stage == CTR_IDLE) {
        c->stage = CTR_FETCHING;
        schedule(c, SIM_MS(1), behaves(c, "slow") ? SIM_S(8) : SIM_MS(50), on_fetched);
    } else {
        schedule(c, SIM_US(5), SIM_US(50), c->stage == CTR_PREPARED ? on_created : on_refused);
    }
}

static void on_unhealthy(void *arg)
{
    struct ctr *c = arg;

    c->next = NULL;
    c->unhealthy = true;
    c->ops->health(c->arg, false);
}

static void on_trouble(void *arg)
{
    struct ctr *c = arg;

    c->next = NULL;
    if (behaves(c, "unhealthy")) {
        on_unhealthy(c);
    } else if (strstr(c->spec->container->image, "finishes") != NULL) {
        mark_dead(c, behaves(c, "crashes"));
        if (c->exit.code == 0)
            files_note_completion(c->spec->container);
        c->ops->ended(c->arg, &c->exit);
    } else if (behaves(c, "exits") || behaves(c, "crashes")) {
        mark_dead(c, behaves(c, "exits") ? 0 : 1);
        c->ops->ended(c->arg, &c->exit);
    }
}

static void on_healthy(void *arg)
{
    struct ctr *c = arg;

    c->next = NULL;
    schedule(c, SIM_MS(100), SIM_S(12), on_trouble);
    c->ops->health(c->arg, true);
}

static void on_program_exit(void *arg)
{
    struct ctr *c = arg;

    c->next = NULL;
    mark_dead(c, program_of(c->spec->container).status);
    c->ops->ended(c->arg, &c->exit);
}

/* Plans the next event of a container that has been started or adopted. */
static void watch(struct ctr *c, int64_t soonest_ns)
{
    const struct program p = program_start(c->spec->container, c->task);

    if (p.exit_ns >= 0)
        schedule(c, p.exit_ns + SIM_MS(5), p.exit_ns + SIM_MS(100), on_program_exit);
    else if (p.start_ns >= 0 && has_health_check(c) &&
             p.start_ns > c->spec->container->health->start_period_ns)
        schedule(c, SIM_S(2), SIM_S(3), on_unhealthy);
    else if (p.start_ns >= 0 && has_health_check(c))
        schedule(c, p.start_ns, p.start_ns + SIM_S(1), on_healthy);
    else if (has_health_check(c) && !behaves(c, "unhealthy"))
        schedule(c, soonest_ns, SIM_S(3), on_healthy);
    else
        schedule(c, soonest_ns, SIM_S(12), on_trouble);
}

static void on_started(void *arg)
{
    struct ctr *c = arg;
    const struct view_task *t = view_task(cluster.committed, c->task);
    const struct view_node *self = node_object(c->table->node);

    c->next = NULL;
    if (t != NULL && self != NULL && t->node != self && c->task >= cluster.restored_key)
        sim_fail("O1: task %llu was started on another node", (unsigned long long)c->task);
    if (containers_task_runs(c->table, c->task))
        sim_fail("O1: task %llu has two running containers", (unsigned long long)c->task);
    exclusive_check_start(c->table->node, c->spec);
    exclusive_slots_check_start(c->table->node, c->spec, c->lease_end != NULL);
    tasks_start(c->table->node, c->arg);
    driven_start(c->table->node, c->arg);
    cluster.count.containers++;
    c->stage = CTR_RUNNING;
    c->exit = (struct container_exit){ .started_ns = host_wall_ns(sim.current->host) };
    files_note_start(c->table->node, c->spec->container);
    watch(c, SIM_MS(100));
    answer(c, CTR_START, 0);
}

void ctr_start(struct ctr *c)
{
    c->requested |= SW_BIT(CTR_START);
    schedule(c, SIM_MS(1), SIM_MS(100), c->stage == CTR_PREPARED ? on_started : on_refused);
}

/* ---- stop and remove ------------------------------------------------------------------------- */

/* A desired state never goes back, and no node knows more than what is committed, except
 * after a restore. */
static void check_may_end(const struct ctr *c)
{
    const struct view_task *t = view_task(cluster.committed, c->task);

    if (c->stage == CTR_RUNNING && !c->unhealthy && t != NULL && t->node != NULL &&
        c->task >= cluster.restored_key && status_wanted(t->t) && !status_ended(t->t))
        sim_fail("assignment: %s stops the container of task %llu, which should run",
                 c->table->node->host.name, (unsigned long long)c->task);
}

/* Each callback may request the removal, so only one is made per event. */
static void on_ending(void *arg)
{
    struct ctr *c = arg;
    const struct ctr_ops *ops = c->ops;
    void *owner = c->arg;

    c->next = sim_post(sim.current, 0, on_ending, c);
    if ((c->requested & (SW_BIT(CTR_PREPARE) | SW_BIT(CTR_START))) != 0) {
        answer(c, (c->requested & SW_BIT(CTR_PREPARE)) != 0 ? CTR_PREPARE : CTR_START,
               SW_E_CANCELED);
    } else if (c->stage == CTR_RUNNING || c->stage == CTR_PREPARED) {
        mark_dead(c, 143);
        if (ops != NULL && (c->requested & SW_BIT(CTR_REMOVE)) == 0)
            ops->ended(owner, &c->exit);
    } else if ((c->requested & SW_BIT(CTR_STOP)) != 0) {
        answer(c, CTR_STOP, 0);
    } else if ((c->requested & SW_BIT(CTR_REMOVE)) != 0) {
        destroy(c);
        if (ops != NULL)
            ops->done(owner, CTR_REMOVE, NULL);
    } else {
        sim_cancel(&c->next);
    }
}

static void begin_ending(struct ctr *c, enum ctr_op op, int64_t longest_ns)
{
    check_may_end(c);
    if (c->stage == CTR_AWAITING_FILES)
        c->ops->drop_files(c->arg);
    if (c->stage < CTR_PREPARED)
        c->stage = CTR_IDLE;
    c->requested |= SW_BIT(op);
    c->awaits_restart = false;
    schedule(c, SIM_MS(1), longest_ns, on_ending);
}

void ctr_stop(struct ctr *c, int64_t grace_ms)
{
    const int64_t job_ns = SW_MIN(program_of(c->spec->container).job_ns, SIM_MS(grace_ms));

    begin_ending(c, CTR_STOP, SIM_MS(1 + SW_MIN(grace_ms, 2000)));
    if (job_ns > 0 && c->stage == CTR_RUNNING)
        schedule(c, job_ns, job_ns + SIM_MS(100), on_ending);
}

/* A fault may make a node miss the deadline, and the leader then stops waiting for it. A node
 * that was removed gets no more tables. */
void ctr_release_egress(struct ctr *c)
{
    (void)c; /* simulated containers open no outside connections */
}

void ctr_set_draining(struct ctr *c, bool draining)
{
    for (unsigned i = 0; !draining && cluster.count.faults == 0 && i < cluster.n_nodes; i++) {
        if (node_object(cluster.nodes[i]) != NULL &&
            tables_task_is_serving(&cluster.nodes[i]->tables, c->task))
            sim_fail("draining: %s still routes to task %llu", cluster.nodes[i]->host.name,
                     (unsigned long long)c->task);
    }
}

void ctr_remove(struct ctr *c)
{
    begin_ending(c, CTR_REMOVE, SIM_MS(100));
}

/* ---- leases, as swarm-shim enforces them ----------------------------------------------------- */

static void report_lease_end(void *arg)
{
    struct ctr *c = arg;

    c->next = NULL;
    if (c->requested != 0)
        on_ending(c);
    else
        c->ops->ended(c->arg, &c->exit);
}

static void on_lease_end(void *arg)
{
    struct ctr *c = arg;
    const struct node *n = c->table->node;

    c->lease_end = NULL;
    sim_note("%s: the lease of task %llu has expired", n->host.name, (unsigned long long)c->task);
    mark_dead(c, sim_chance(50) ? 0 : 137);
    c->exit.lease_expired = true;
    sim_cancel(&c->next);
    if (c->ops != NULL && n->session != NULL) /* otherwise adoption finds it */
        c->next = sim_post(n->agent, SIM_US(50), report_lease_end, c);
}

/* The worst case: the process ignores its stop signal, and the node's clock is 4 % slow. */
int __wrap_container_set_lease(struct container *sandbox, int64_t stop_at_ns, int64_t kill_at_ns,
                               struct sw_err *err)
{
    struct ctr *c = (struct ctr *)sandbox;
    int64_t now_ns = host_mono_ns(&c->table->node->host);

    (void)err;
    if (c->lease_end != NULL && now_ns >= c->lease_stop_ns)
        return 0;
    sim_cancel(&c->lease_end);
    c->lease_stop_ns = stop_at_ns;
    c->lease_end = sim_post(NULL, (kill_at_ns - now_ns) * 104 / 100, on_lease_end, c);
    return 0;
}

/* ---- the table ------------------------------------------------------------------------------- */

struct ctr_table *containers_new(struct node *n)
{
    struct ctr_table *t = sim_alloc(sizeof(*t));

    t->node = n;
    sw_list_init(&t->all);
    if (sqlite3_open(":memory:", &t->db) != SQLITE_OK)
        sim_fail("cannot open a database");
    return t;
}

void containers_agent_killed(struct ctr_table *t)
{
    if (!sqlite3_get_autocommit(t->db))
        (void)sqlite3_exec(t->db, "ROLLBACK", NULL, NULL, NULL);
    sw_list_each(l, &t->all)
    {
        struct ctr *c = sw_list_entry(l, struct ctr, link);

        sim_cancel(&c->next);
        if ((c->requested & SW_BIT(CTR_STOP)) != 0 && c->stage == CTR_RUNNING && sim_chance(50))
            mark_dead(c, 143);
        if (c->stage < CTR_PREPARED) /* ctr_reset() leaves the exit status in the bundle */
            c->stage = c->exit.interrupted ? CTR_DEAD : CTR_IDLE;
        c->requested = 0;
        c->awaits_restart = false;
        c->ops = NULL;
    }
}

void containers_power_off(struct ctr_table *t)
{
    sw_list_each(l, &t->all)
    {
        struct ctr *c = sw_list_entry(l, struct ctr, link);

        if (c->stage == CTR_RUNNING || c->stage == CTR_PREPARED) {
            mark_dead(c, 255);
            c->exit.interrupted = true;
        }
    }
}

void containers_check_interrupted(const struct ctr_table *t)
{
    sw_list_each(l, &t->all)
    {
        const struct ctr *c = sw_list_entry(l, struct ctr, link);
        const struct view_task *task = view_task(cluster.committed, c->task);

        /* After a restore, the same task may have been assigned to another node. */
        if (c->awaits_restart && task != NULL && task->node == node_object(t->node) &&
            status_wanted(task->t) &&
            status_current_state(task->t) == SWARM__V1__TASK_STATE__TASK_RUNNING)
            sim_fail("reboot: %s has a session, and its interrupted task %llu counts as healthy",
                     t->node->host.name, (unsigned long long)c->task);
    }
}

unsigned containers_running(const struct ctr_table *t)
{
    unsigned n = 0;

    sw_list_each(l, &t->all) n += sw_list_entry(l, struct ctr, link)->stage == CTR_RUNNING;
    return n;
}

bool containers_task_runs(const struct ctr_table *t, uint64_t task)
{
    sw_list_each(l, &t->all)
    {
        const struct ctr *c = sw_list_entry(l, struct ctr, link);

        if (c->task == task && c->stage == CTR_RUNNING)
            return true;
    }
    return false;
}

bool containers_mount(const struct ctr_table *t, const char *name)
{
    sw_list_each(l, &t->all)
    {
        const struct ctr *c = sw_list_entry(l, struct ctr, link);

        if (c->stage != CTR_CREATING && c->stage != CTR_PREPARED && c->stage != CTR_RUNNING)
            continue;
        if (tasks_has_slot_volume(t->node, c->task, name) ||
            driven_has_volume(t->node, c->task, name))
            return true;
        for (size_t i = 0; i < c->spec->container->n_mounts; i++) {
            if (strcmp(c->spec->container->mounts[i]->source, name) == 0)
                return true;
        }
    }
    return false;
}

void containers_each_running(const struct ctr_table *t,
                             void (*visit)(void *arg, const Swarm__V1__ContainerConfig *ctr),
                             void *arg)
{
    sw_list_each(l, &t->all)
    {
        const struct ctr *c = sw_list_entry(l, struct ctr, link);

        if (c->stage == CTR_RUNNING)
            visit(arg, c->spec);
    }
}

void ctr_table_start(struct ctr_table *t, bool complete, void (*done)(void *arg), void *arg)
{
    if (!complete)
        sim_fail("the worker on %s cannot read its database", t->node->host.name);
    sw_list_each_safe(l, &t->all)
    {
        struct ctr *c = sw_list_entry(l, struct ctr, link);

        if (c->ops == NULL) {
            check_may_end(c);
            destroy(c);
        } else if (c->stage == CTR_RUNNING) {
            watch(c, SIM_S(1));
        }
    }
    (void)sim_post(sim.current, sim_spread(SIM_MS(1), SIM_MS(500)), done, arg);
}

struct sqlite3 *ctr_table_db(const struct ctr_table *t)
{
    return t->db;
}

struct ctr *ctr_table_find(const struct ctr_table *t, const char *id)
{
    sw_list_each(l, &t->all)
    {
        struct ctr *c = sw_list_entry(l, struct ctr, link);

        if (strcmp(c->id, id) == 0)
            return c;
    }
    return NULL;
}

void ctr_claim(struct ctr *c, const struct ctr_ops *ops, void *arg)
{
    c->ops = ops;
    c->arg = arg;
    if (ops != NULL)
        c->task = ops->pull_task(arg);
}

int ctr_with_layout(struct ctr *ctr,
                    int (*visit)(void *arg, const struct container_spec *spec, struct sw_err *err),
                    void *arg, struct sw_err *err)
{
    const struct container_mount mount = {
        .type = CONTAINER_MOUNT_BIND, .source = FILES_VOLUME, .target = "/app", .subpath = "files"
    };
    const struct container_spec spec = { .lower = (const char *const[]){ NULL },
                                         .mounts = &mount,
                                         .mounts_len = 1 };

    if (files_of(ctr->spec->container) != 0)
        return visit(arg, &spec, err);
    return sw_err_set(err, SW_E_UNSUPPORTED, "simulated containers have no file system");
}

void *ctr_owner_arg(const struct ctr *c, const struct ctr_ops *ops)
{
    return c->ops == ops ? c->arg : NULL;
}

struct ctr *ctr_new(struct ctr_table *t, Swarm__V1__ContainerConfig *spec,
                    const struct ctr_ops *ops, void *arg)
{
    struct ctr *c = sim_alloc(sizeof(*c));

    c->table = t;
    c->spec = spec;
    sw_list_push_back(&t->all, &c->link);
    ctr_claim(c, ops, arg);
    return c;
}

void ctr_reset(struct ctr *c)
{
    c->awaits_restart = true;
    c->stage = CTR_IDLE;
    c->unhealthy = false;
}

void ctr_get_info(const struct ctr *c, struct ctr_info *out)
{
    *out = (struct ctr_info){ .spec = c->spec,
                              .id = c->id,
                              .image_id = "sha256:0",
                              .stage = c->stage,
                              .pid = 1000,
                              .health = has_health_check(c) ? "starting" : NULL,
                              .container =
                                  (struct container *)(uintptr_t)c, /* for the wrappers only */
                              .created_ns = c->created_ns,
                              .started_ns = c->exit.started_ns,
                              .finished_ns = c->exit.finished_ns,
                              .exit = &c->exit };
}

int __wrap_container_stats(struct container *c, struct container_stats *out, struct sw_err *err)
{
    (void)err;
    if (cluster.plan.combinations)
        load_read_cgroup(out);
    else
        autoscale_read_cgroup(((const struct ctr *)c)->task, out);
    return 0;
}

/* ---- simulated containers have no files, logs or events -------------------------------------- */

const char *ctr_exit_reason(const struct container_exit *exit)
{
    (void)exit;
    return NULL;
}

struct volumes *ctr_table_volumes(const struct ctr_table *table)
{
    (void)table;
    return NULL;
}

bool ctr_table_volume_users(const struct ctr_table *table, const char *name,
                            void (*seen)(void *seen_arg, const char *id), void *seen_arg)
{
    (void)table, (void)name, (void)seen, (void)seen_arg;
    abort(); /* only for a table with volumes */
}

void ctr_mount_by_name(struct ctr *c, const char *target, const char *name)
{
    (void)c, (void)target, (void)name;
    abort(); /* likewise */
}

struct image_config *ctr_image(const struct ctr *c)
{
    (void)c;
    return NULL;
}

void ctr_bundle_path(const struct ctr *c, char *out, size_t size_bytes)
{
    (void)snprintf(out, size_bytes, "%s", c->id);
}

char *ctr_bundle(const struct ctr *c)
{
    return sw_strdup(c->id);
}

int ctr_log_open(const struct ctr *c, struct container_log **out,
                 const struct container_log_options *o, struct sw_err *err)
{
    (void)c;
    (void)out;
    (void)o;
    return sw_err_set(err, SW_E_UNSUPPORTED, "a simulated container has no log");
}

int ctr_log_readable(const struct ctr *c, struct sw_err *err)
{
    return ctr_log_open(c, NULL, NULL, err);
}

char *ctr_log_attributes(const struct ctr *c)
{
    (void)c;
    return sw_strdup("");
}

void ctr_emit_kill(const struct ctr *c, int signo)
{
    (void)c;
    (void)signo;
}

int ctr_keep_volumes(const struct ctr *c, bool own, struct sw_err *err)
{
    (void)c;
    (void)own;
    (void)err;
    return 0;
}

struct ctr_listening_query *
ctr_listening_query(const struct ctr *ctr, bool with_connections,
                    void (*done)(void *arg, const struct ctr_listening *found), void *arg)
{
    (void)ctr, (void)with_connections, (void)done, (void)arg;
    return NULL; /* as with the host's network */
}

void ctr_listening_cancel(struct ctr_listening_query *q)
{
    (void)q;
}

struct ctr_ask *ctr_ask(const struct ctr *, const struct ctr_question *, void (*)(void *, uint32_t),
                        void *)
{
    return nullptr; /* it has no address */
}

void ctr_ask_cancel(struct ctr_ask *)
{
}

void ctr_await_requests(struct ctr *ctr)
{
    (void)ctr;
}
