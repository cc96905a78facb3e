/* SPDX-License-Identifier: Apache-2.0
 * loops.c - every row of the table of the leader's loops survives refused commits and new leaders.
 *
 * For one row after the other, the scenario refuses that loop's proposals, and no others, and gives it
 * work. The loop must keep trying, with pauses, on each of a few leaders. When its proposals are
 * accepted again, it must finish without any further request. A row without a case fails. */
#include "tests/sim/system/loops.h"

#include <string.h>

#include "manager/backup/scheduled/policy/status.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/https/certs/records.h"
#include "manager/service/address/address.h"
#include "manager/storage/claims/claims.h"
#include "manager/view/stack/stack.h"
#include "proto/pb.h"
#include "swarm/v1/webhook.pb-c.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/scenario.h"
#include "tests/sim/system/volume/copies.h"
#include "tests/sim/system/wrap.h"

#define ROWS_MAX      32
#define MANAGERS      3
#define LEADERS       4 /* for each row; so one manager leads twice */
#define REFUSALS      6 /* on each leader; more than are retried at once */
#define PATIENCE_NS   SIM_S(180)
#define COUNT_NS      SIM_S(3)
#define PROPOSALS_MAX 15 /* in that time */

/* ---- the cases ------------------------------------------------------------------------------- */

static void on_response(void *arg, int status, json_t *body)
{
    (void)body;
    *(int *)arg = status != 0 ? status : -1;
}

static void post(json_t *body, const char *target)
{
    int status = 0;

    client_call(manager_leader(), body, on_response, &status, "POST", "%s", target);
    while (status == 0)
        sim_run(SIM_MS(10));
    if (status / 100 != 2)
        sim_fail("POST %s has failed with %d", target, status);
}

static void create_service(const char *name, const char *route, const char *constraint)
{
    post(json_pack("{s:s,s:{s:s*},s:{s:{s:s},s:{s:[s*]}}}", "Name", name, "Labels", "swarm.route",
                   route, "TaskTemplate", "ContainerSpec", "Image", "stable:1", "Placement",
                   "Constraints", constraint),
         "/services/create");
}

static const struct view_service *service(const char *name)
{
    return view_as_service(view_by_name(cluster.committed, VIEW_SERVICE, name));
}

static struct node *worker(unsigned i)
{
    return cluster.nodes[MANAGERS + i];
}

static void request_task(void)
{
    create_service("web", NULL, NULL);
}

static bool task_runs(void)
{
    sw_list_each(l, &service("web")->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (t->status->state == SWARM__V1__TASK_STATE__TASK_RUNNING)
            return true;
    }
    return false;
}

static void update_node(const struct view_node *n, bool is_manager, const char *availability)
{
    SW_CLEANUP(sw_free_ptr)
    char *target = sw_asprintf("/nodes/%s/update?version=%llu", n->o->id,
                               (unsigned long long)n->n->meta->version);

    post(json_pack("{s:s,s:s}", "Role", is_manager ? "manager" : "worker", "Availability",
                   availability),
         target);
}

static void request_promotion(void)
{
    update_node(node_object(worker(0)), true, "active");
}

static bool is_promoted(void)
{
    return manager_is_voter(worker(0));
}

static void enable_https(void)
{
    post(json_pack("{s:{s:s,s:s}}", "ACME", "URL", "https://ca.test", "CA",
                   "-----BEGIN CERTIFICATE-----AAAA-----END CERTIFICATE-----"),
         "/https/enable");
}

static void request_certificate(void)
{
    enable_https();
    create_service("secure", "h1.test,port=80", NULL);
}

static bool has_certificate(void)
{
    for (const Swarm__V1__TlsName *r = NULL;
         (r = cert_record_next(cluster.committed, r)) != NULL;) {
        if (strcmp(r->name, "h1.test") == 0)
            return r->issued != NULL && !cert_is_temporary(r);
    }
    return false;
}

static void request_route(void)
{
    enable_https();
    create_service("routed", "h2.test,port=80", NULL);
}

static bool route_has_status(void)
{
    return service("routed")->s->n_routes == 1 && service("routed")->s->routes[0]->owner;
}

static void request_backups(void)
{
    post(json_pack("{s:s,s:{s:s}}", "Cron", "*/30 * * * * *", "Variables", "RESTIC_REPOSITORY",
                   "rest:http://backup.test/"),
         "/snapshots/schedule");
}

static bool backup_is_recorded(void)
{
    return backup_status(cluster.committed)->backup_id[0] != '\0';
}

/* The simulated helper restores no files, so the nodes must have the volume already. */
static void request_restore(void)
{
    static char name[] = "db";
    Swarm__V1__ContainerSpec spec = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;
    struct sw_err err;

    mount.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount.source = name;
    spec.mounts = (Swarm__V1__Mount *[]){ &mount };
    spec.n_mounts = 1;
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        (void)copies_provide(cluster.nodes[i], &spec, &(struct volume_claims){ 0 }, &err);
    request_backups();
    post(json_pack("{s:[s]}", "Volumes", "db"), "/nodes/volumes/restores");
}

static bool restore_is_complete(void)
{
    const Swarm__V1__Resource *r = resource_after(cluster.committed, RESOURCE_VOLUME_RESTORE, 0);

    return volume_restore_of(cluster.committed, r)->stage == RESTORE_STAGE(COMPLETE);
}

static unsigned messages; /* about the service "unplaced" */

static void on_webhook(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__WebhookReply reply = SWARM__V1__WEBHOOK_REPLY__INIT;

    (void)arg;
    messages += memmem(bytes, len, "unplaced", strlen("unplaced")) != NULL;
    reply.status = 200;
    sw_rpc_reply_msg(s, &reply.base);
}

const struct sw_rpc_method loops_webhook_method = { .method = SWARM__V1__METHOD__METHOD_WEBHOOK,
                                                    .name = "node.webhook",
                                                    .allow = SW_RPC_MANAGER,
                                                    .on_call = on_webhook };

static void cause_alert(void)
{
    post(json_pack("{s:s,s:s}", "Name", "ops", "URL", "https://hook.test/"), "/alerts/create");
    create_service("unplaced", NULL, "node.labels.zone==none");
}

static bool alert_is_delivered(void)
{
    return messages > 0;
}

static const struct view_node *address_holder(void)
{
    const Swarm__V1__Resource *r = resource_after(cluster.committed, RESOURCE_FLOATING_ADDRESS, 0);

    return view_node(cluster.committed, address_record(cluster.committed, r)->holder);
}

static void drain_holder(void)
{
    post(json_pack("{s:s}", "Address", "192.0.2.10"), "/addresses/create");
    update_node(address_holder(), address_holder()->n->manager != NULL, "drain");
}

static bool address_has_moved(void)
{
    return address_holder()->n->spec->availability ==
           SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE;
}

static void set_clock_wrong(void)
{
    worker(1)->host.wall_offset_ns += SIM_S(30);
}

static bool wrong_clock_is_stored(void)
{
    const Swarm__V1__NodeStatus *s = node_object(worker(1))->n->status;

    return s->n_observed == 1 && strcmp(s->observed[0]->kind, "clock-wrong") == 0;
}

static void request_deploy(void)
{
    post(json_pack("{s:[{s:{s:s,s:{s:s},s:{s:{s:s}}}}]}", "Services", "Spec", "Name", "shop_web",
                   "Labels", "com.docker.stack.namespace", "shop", "TaskTemplate", "ContainerSpec",
                   "Image", "stable:1"),
         "/stacks/shop/deploy");
}

static bool deploy_is_done(void)
{
    return stack_find(cluster.committed, "shop")->good == 1 && service("shop_web") != NULL;
}

static void turn_replication_off(void)
{
    post(json_pack("{s:b,s:[{s:{s:s,s:{s:s},s:{s:{s:s}}}}]}", "Replicate", false, "Services",
                   "Spec", "Name", "blog_web", "Labels", "com.docker.stack.namespace", "blog",
                   "TaskTemplate", "ContainerSpec", "Image", "stable:1"),
         "/stacks/blog/deploy");
}

static bool replication_is_off(void)
{
    return stack_find(cluster.committed, "blog")->replication == STACK_REPLICATION(OFF);
}

static void deploy_no_service(void)
{
    post(json_pack("{s:[]}", "Services"), "/stacks/empty/deploy");
}

static bool record_is_deleted(void)
{
    return stack_find(cluster.committed, "empty") == NULL;
}

static void request_volume(void)
{
    post(json_pack("{s:s,s:{s:s},s:{s:{s:s,s:[{s:s,s:s,s:s}]}}}", "Name", "wiki_db", "Labels",
                   "com.docker.stack.namespace", "wiki", "TaskTemplate", "ContainerSpec", "Image",
                   "stable:1", "Mounts", "Type", "volume", "Source", "wiki_data", "Target",
                   "/data"),
         "/services/create");
}

static bool volume_is_claimed(void)
{
    return claims_stored(cluster.committed, "wiki")->n_claims == 1;
}

static const struct loop_case {
    const char *row;
    void (*give_work)(void);
    bool (*is_done)(void);
} cases[] = {
    { "driver", request_task, task_runs },
    { "roles", request_promotion, is_promoted },
    { "certificates", request_certificate, has_certificate },
    { "routes", request_route, route_has_status },
    { "backups", request_backups, backup_is_recorded },
    { "volume-restores", request_restore, restore_is_complete },
    { "alerts", cause_alert, alert_is_delivered },
    { "addresses", drain_holder, address_has_moved },
    { "observed", set_clock_wrong, wrong_clock_is_stored },
    { "stacks", request_deploy, deploy_is_done },
    { "conversions", turn_replication_off, replication_is_off },
    { "stack-items", deploy_no_service, record_is_deleted },
    { "claims", request_volume, volume_is_claimed },
};

/* ---- refusing the proposals of one loop ------------------------------------------------------ */

/* The managers get a copy of their table, in which the scenario can replace a step(). */
static struct leader_loop_row rows[ROWS_MAX];
static struct leader_loop_ops ops[ROWS_MAX];
static size_t n_rows;

static int64_t (*real_step)(void *arg, struct txn *x);
static uint64_t
    refused_event; /* sim.steps of the last such step, which proposes in the same event */
static unsigned refusals;

struct runner *__wrap_runner_new(const struct runner_options *o)
{
    struct runner_options copy = *o;

    if (strcmp(o->rows[0].name, "migration") == 0) /* it has a runner of its own */
        return __real_runner_new(o);
    if (o->n_rows > ROWS_MAX)
        sim_fail("the table of loops has more than %d rows", ROWS_MAX);
    for (; n_rows < o->n_rows; n_rows++) {
        ops[n_rows] = *o->rows[n_rows].ops;
        rows[n_rows] = o->rows[n_rows];
        rows[n_rows].ops = &ops[n_rows];
    }
    copy.rows = rows;
    return __real_runner_new(&copy);
}

static int64_t refused_step(void *arg, struct txn *x)
{
    refused_event = sim.steps;
    return real_step(arg, x);
}

bool loops_refuses(void)
{
    return real_step != NULL && refused_event == sim.steps;
}

struct refusal {
    consensus_done_cb *done;
    void *arg;
};

static void on_refusal(void *arg)
{
    const struct refusal *r = arg;

    r->done(r->arg, SW_E_UNAVAILABLE, 0, 0);
}

int loops_refuse(consensus_done_cb *done, void *arg, struct sw_err *err)
{
    struct refusal *r;

    refusals++;
    if (sim_chance(50))
        return sw_err_set(err, SW_E_EXHAUSTED, "refused by the simulator");
    r = sim_alloc(sizeof(*r));
    *r = (struct refusal){ done, arg };
    (void)sim_post(sim.current, sim_spread(SIM_MS(1), SIM_MS(500)), on_refusal, r);
    return 0;
}

/* ---- the scenario ---------------------------------------------------------------------------- */

static struct node *former_leader;

static void wait_until(bool (*holds)(void), const char *row, const char *failure)
{
    for (int64_t deadline_ns = sim.now_ns + PATIENCE_NS; !holds(); sim_run(SIM_MS(10))) {
        if (sim.now_ns > deadline_ns)
            sim_fail("loop %s: %s", row, failure);
    }
}

static bool has_retried(void)
{
    return refusals >= REFUSALS;
}

static bool has_new_leader(void)
{
    return manager_leader() != NULL && manager_leader() != former_leader;
}

static void on_transferred(void *arg, int status, uint64_t index, int result)
{
    (void)arg;
    (void)index;
    (void)result;
    if (status != 0)
        sim_fail("the leadership was not transferred: %s", sw_err_name(status));
}

static void transfer(void *manager)
{
    struct sw_err err;

    if (consensus_transfer(((struct manager *)manager)->consensus, 0, on_transferred, NULL, &err) <
        0)
        sim_fail("transfer the leadership: %s", err.msg);
}

static void change_leader(const char *row)
{
    former_leader = manager_leader();
    switch (sim_below(4)) {
    case 0:
        node_kill_manager(former_leader);
        node_start_after(former_leader, SIM_S(2));
        break;
    case 1:
        manager_process_terminate(former_leader);
        break;
    default: /* the process goes on, and may start the same loop again */
        (void)sim_post(former_leader->manager_process, 0, transfer, former_leader->manager);
    }
    wait_until(has_new_leader, row, "there is no new leader");
    sim_run(SIM_S(10)); /* until the former one is a follower */
}

static void check_retries(const struct loop_case *c)
{
    refusals = 0;
    wait_until(has_retried, c->row, "it has stopped proposing");
    refusals = 0;
    sim_run(COUNT_NS);
    if (refusals > PROPOSALS_MAX)
        sim_fail("loop %s: %u proposals without enough pauses", c->row, refusals);
    if (c->is_done())
        sim_fail("loop %s: its case needs no commit, and so checks nothing", c->row);
}

static void run_case(const struct loop_case *c, struct leader_loop_ops *loop)
{
    sim_note("the proposals of loop %s are refused", c->row);
    real_step = loop->step;
    loop->step = refused_step;
    c->give_work();
    check_retries(c);
    for (int i = 1; i < LEADERS; i++) {
        change_leader(c->row);
        check_retries(c);
    }
    loop->step = sw_steal(real_step);
    wait_until(c->is_done, c->row, "it does not finish its work");
}

static const struct loop_case *find_case(const char *row)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        if (strcmp(cases[i].row, row) == 0)
            return &cases[i];
    }
    sim_fail("loop %s: it has no case in tests/sim/system/loops.c", row);
}

void scenario_loops(void)
{
    cluster.plan = (struct plan){ .managers = MANAGERS,
                                  .workers = 2,
                                  .disk_ns = SIM_MS(1),
                                  .snapshot_entries = 1000,
                                  .trailing_entries = 100,
                                  .piece_bytes = 64 << 10,
                                  .small_cluster = 100,
                                  .stable = true,
                                  .role_changes = true };
    network = (struct network_settings){ .latency_ns = SIM_US(200),
                                         .send_buffer = 256 << 10,
                                         .packet_max = 1400 };
    cluster.healed = true;
    scenario_form_cluster();
    sim_run(SIM_S(5));
    for (size_t i = 0; i < n_rows; i++)
        run_case(find_case(rows[i].name), &ops[i]);
    if (n_rows != SW_ARRAY_LEN(cases))
        sim_fail("there are %zu cases for %zu loops", SW_ARRAY_LEN(cases), n_rows);
}
