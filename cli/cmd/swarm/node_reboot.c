/* SPDX-License-Identifier: Apache-2.0
 * node_reboot.c - "node reboot": reboot one node after the other.
 *
 * How it works. As in "node upgrade", the first pass checks every node and logs in to it, and changes
 * nothing. The second pass takes each node through these steps, whose conditions are in
 * cli/provision/reboot.h:
 *
 *   wait until idle -> plan -> wait until prepared -> stop -> reboot -> wait until it serves -> end
 *
 * "Plan", "stop" and "end" change the node's record of the reboot, on which the leader acts
 * (manager/view/node/reboot.h). That record is the only state. It expires, so an interrupted command
 * leaves nothing behind for long, and a repeated one first completes the reboot that it finds. */
#include "cli/cmd/swarm/node.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/poll.h"
#include "cli/cmd/names.h"
#include "cli/cmd/resource/volume_replicated.h"
#include "cli/cmd/swarm/node_login.h"
#include "cli/cmd/verdict/requests.h"
#include "cli/provision/destination.h"
#include "cli/provision/reboot.h"
#include "cli/render/escape.h"
#include "cli/render/progress.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"

#define DEFAULT_TIMEOUT_NS (900 * SW_NS_PER_S)
#define LEASE_NS           (60 * SW_NS_PER_S) /* of the record, until the node is stopped */
#define WRITE_NS           (30 * SW_NS_PER_S) /* for a change of the record; longer than an election */
#define REPORT_NS                                                                                  \
    (30 * SW_NS_PER_S) /* for a swarmd that has just started to describe its software */
#define REPORT_AGE_S 6 /* how long a node takes to report an installed package */
#define TABLES_S     2 /* for all nodes to stop sending requests to the node's tasks */
#define RETRY_S      4 /* ssh prints a line for each failed login */
#define POLL_MS      500

const struct option node_reboot_options[] = {
    OPTION_BOOL("accept-host-key", 0,
                "Trust and record the SSH key of a host that is not yet known"),
    OPTION_BOOL("all", 0, "Reboot all nodes"),
    OPTION_BOOL("if-needed", 0, "Skip nodes that do not report that a reboot is due"),
    OPTION_STRING("ssh-user", 0, "Log in to every node as this user"),
    { "sudo-password-file", 0, OPT_STRING, "file",
      "Read the password for sudo from a file (\"-\" for STDIN)", NULL, NULL, false },
    { "timeout", 0, OPT_DURATION, NULL,
      "How long to wait for each step, such as a job or the node's return (ns|us|ms|s|m|h)",
      "15m0s", NULL, false },
    OPTION_END,
};

const char node_reboot_more[] =
    "Reboots one node after the other: workers, managers, the leader. Each first hands\n"
    "over its leadership, floating addresses and replicated volumes, and the tasks that\n"
    "can move. A task with a local volume stops, and returns with its node. The next\n"
    "node follows when this one serves and the replicated volumes are protected.\n"
    "\n"
    "It sends no alert, stops at the first failure, and can be repeated.\n"
    "\n"
    "It logs in by SSH to the destination in the node's label " DESTINATION_LABEL ", which\n"
    "'node add' sets, or else to the node's address, and needs root or sudo there.";

struct run {
    struct cli *cli;
    const struct args *args;
    struct setup setup;
    struct sw_buf local_boot_id; /* of this computer; empty if it is not known */
    struct reboot_cluster cluster;
    struct strv pending;       /* node IDs */
    struct machine **machines; /* one for each pending node, in the same order */
    size_t n_rebooted;
};

/* The reboot of one node. */
struct reboot {
    struct run *run;
    char *id, *name;
    struct machine *machine; /* borrowed; the login before the reboot, or NULL */
    bool packages_changed;   /* a package manager has run since the node's record was read */
    struct reboot_before before;
    struct progress progress;
    int64_t renew_ns; /* monotonic; when the record is due for renewal. 0: it is not renewed */
    struct strv destinations; /* for the login after the reboot */
    json_t *autolock;         /* has the UnlockKey; NULL unless the node must be unlocked */
    int (*check)(const struct reboot_cluster *c, const json_t *node, const struct reboot_before *b,
                 struct sw_err *err);
};

static void cluster_fini(struct reboot_cluster *c)
{
    json_t *all[] = { c->nodes,   c->volumes,   c->moves, c->restores,
                      c->backups, c->addresses, c->https, c->tasks };

    for (size_t i = 0; i < SW_ARRAY_LEN(all); i++)
        json_decref(all[i]);
    *c = (struct reboot_cluster){ 0 };
}

static void run_fini(struct run *run)
{
    for (size_t i = 0; i < run->pending.n; i++)
        machine_free(run->machines[i]);
    sw_free(run->machines);
    strv_fini(&run->pending);
    cluster_fini(&run->cluster);
    sw_buf_fini(&run->local_boot_id);
    setup_fini(&run->setup);
}

static void reboot_init(struct reboot *r, struct run *run, const json_t *node)
{
    *r = (struct reboot){ .run = run,
                          .id = cli_strdup(js_str(node, "ID")),
                          .name = cli_strdup(node_hostname(node)) };
    progress_init(&r->progress, stdout, false);
    r->progress.terminal = false; /* the lines of a login come in between */
    r->progress.once = true;
}

static void reboot_fini(struct reboot *r)
{
    sw_free(r->id);
    sw_free(r->name);
    strv_fini(&r->destinations);
    json_decref(r->autolock);
    reboot_before_fini(&r->before);
    progress_fini(&r->progress);
}

static void say(struct reboot *r, const char *text)
{
    progress_put(&r->progress, r->name, text, 0, 0);
    (void)fflush(stdout);
}

static void warn(const char *name, const char *text)
{
    (void)fflush(stdout);
    escape_printf(stderr, "WARNING: %s: %s\n", name, text);
}

/* ---- reading the cluster --------------------------------------------------------------------- */

static int read_cluster(struct run *run, struct sw_err *err)
{
    struct reboot_cluster c = { 0 };
    struct cli *cli = run->cli;

    /* The nodes come first. The leader updates the tasks of a rebooted node before its boot ID. */
    if (cli_get(cli, "/nodes?software=1", &c.nodes, err) < 0 ||
        volume_replicated_list(cli, &c.volumes, err) < 0 ||
        verdict_get_extension(cli, "/nodes/volumes/moves", NULL, &c.moves, err) < 0 ||
        verdict_get_extension(cli, "/nodes/volumes/restores", NULL, &c.restores, err) < 0 ||
        verdict_get_extension(cli, "/snapshots/schedule", NULL, &c.backups, err) < 0 ||
        verdict_get_extension(cli, "/addresses", NULL, &c.addresses, err) < 0 ||
        verdict_get_extension(cli, "/https", NULL, &c.https, err) < 0) {
        cluster_fini(&c);
        return err->code;
    }
    cluster_fini(&run->cluster);
    run->cluster = c;
    return 0;
}

static int read_tasks(struct reboot *r, struct sw_err *err)
{
    struct reboot_cluster *c = &r->run->cluster;
    const char *service;
    json_t *slots;

    if (verdict_get_tasks(r->run->cli, "node", r->id, NULL, &c->tasks, err) < 0)
        return err->code;
    json_object_foreach(r->before.slots, service, slots)
    {
        json_auto_t *tasks = NULL;

        if (verdict_get_tasks(r->run->cli, "service", service, NULL, &tasks, err) < 0 &&
            err->code != SW_E_NOT_FOUND)
            return err->code;
        (void)json_array_extend(c->tasks, tasks);
    }
    return 0;
}

/* A failure alone does not stop the command. It may be older than the reboot, or end when a database is back. */
static int read_verdicts(struct reboot *r, struct sw_err *err)
{
    struct reboot_cluster *c = &r->run->cluster;
    struct replicas_input in = { 0 };
    const char *service;

    json_object_foreach(r->before.slots, service, in.slots)
    {
        SW_CLEANUP(replicas_fini) struct replicas replicas = { 0 };
        struct finding f;

        if (verdict_get_slots(r->run->cli, &replicas, service, in, &f, err) < 0)
            return err->code;
        if (replicas.is_waiting) {
            (void)snprintf(c->waiting, sizeof(c->waiting), "%.*s", SW_ERR_MSG_MAX - 1, f.text);
            break;
        }
    }
    return 0;
}

static const json_t *node_of(const struct reboot *r)
{
    return rollout_find(r->run->cluster.nodes, r->id);
}

/* ---- the record ------------------------------------------------------------------------------ */

struct change {
    struct reboot *reboot;
    const json_t *body; /* NULL removes the record */
};

/* Each change can be repeated, so it does not matter whether one without an answer was made. */
static int try_change(void *arg, struct sw_err *err)
{
    const struct change *change = arg;

    if (cmd_call(change->reboot->run->cli,
                 change->body != NULL ? "POST /nodes/{}/reboot" : "DELETE /nodes/{}/reboot",
                 change->reboot->id, change->body, NULL, err) == 0)
        return 0;
    return change->body == NULL && err->code == SW_E_NOT_FOUND ? 0 : poll_request_failed(err);
}

static int change_record(struct reboot *r, const json_t *body, struct sw_err *err)
{
    struct change change = { r, body };

    return poll_until(&(struct poll_options){ .check = try_change,
                                              .arg = &change,
                                              .interval_ms = POLL_MS,
                                              .deadline_ns = poll_deadline(WRITE_NS) },
                      err);
}

/* Creates or renews the record, so that it lasts for at least @lease_ns. */
static int plan(struct reboot *r, int64_t lease_ns, bool stop, struct sw_err *err)
{
    json_auto_t *body = json_object();

    js_set_str(body, "BootID", r->before.boot_id);
    js_set_int(body, "Timeout", lease_ns);
    js_set_bool(body, "Stop", stop);
    return change_record(r, body, err);
}

/* ---- waiting --------------------------------------------------------------------------------- */

static int keep_waiting(struct reboot *r, const struct sw_err *why)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_printf("waiting: %s", why->msg);

    say(r, text);
    if (r->renew_ns != 0 && sw_mono_ns() >= r->renew_ns) {
        struct sw_err ignored; /* the next check sees whether the record has expired */

        if (plan(r, LEASE_NS, false, &ignored) == 0)
            r->renew_ns = sw_mono_ns() + LEASE_NS / 3;
    }
    return POLL_PENDING;
}

/* The manager that is asked may be the one that reboots, so every error of a request is retried. */
static int check_once(void *arg, struct sw_err *err)
{
    struct reboot *r = arg;
    int result;

    if (read_cluster(r->run, err) < 0 ||
        (r->check == reboot_check_serving ? read_verdicts : read_tasks)(r, err) < 0) {
        say(r, "waiting: no manager answers");
        (void)sleep(RETRY_S);
        return POLL_PENDING;
    }
    if (node_of(r) == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node has been removed");
    result = r->check != NULL ? r->check(&r->run->cluster, node_of(r), &r->before, err) : 0;
    return result == REBOOT_PENDING ? keep_waiting(r, err) : result;
}

static int wait_with(struct reboot *r, int (*check)(void *arg, struct sw_err *err),
                     unsigned interval_ms, struct sw_err *err)
{
    const struct poll_options poll = { .client = r->run->cli->client,
                                       .check = check,
                                       .arg = r,
                                       .interval_ms = interval_ms,
                                       .deadline_ns = poll_deadline(r->run->setup.timeout_ns) };
    char duration[SW_DURATION_MAX];
    int result = poll_until(&poll, err);

    if (result != SW_E_DEADLINE)
        return result;
    sw_duration_format(r->run->setup.timeout_ns, duration);
    return sw_err_wrap(err, "timeout after %s", duration);
}

/* Afterwards run->cluster is current, and has the node. @check: NULL to wait only for that. */
static int wait_until(struct reboot *r, __typeof__(r->check) check, struct sw_err *err)
{
    r->check = check;
    return wait_with(r, check_once, POLL_MS, err);
}

static int check_packages(void *arg, struct sw_err *err)
{
    struct reboot *r = arg;
    int result = machine_step(r->machine, MACHINE_WORDS("packages-idle"), NULL, NULL, err);

    if (result == SW_E_PRECONDITION) {
        r->packages_changed = true;
        return keep_waiting(r, err);
    }
    if (result < 0 || !r->packages_changed)
        return result;
    /* The node must report whether a new kernel has DRBD, and one run of apt often follows another. */
    r->packages_changed = false;
    (void)sleep(REPORT_AGE_S - RETRY_S);
    (void)sw_err_set(err, SW_E_PRECONDITION, "the package manager has only just finished");
    return keep_waiting(r, err);
}

static int wait_for_packages(struct reboot *r, struct sw_err *err)
{
    return wait_with(r, check_packages, RETRY_S * 1000, err);
}

static int wait_protected(struct reboot *r, struct sw_err *err)
{
    return volume_replicated_wait(r->run->cli, r->run->setup.timeout_ns, err);
}

/* ---- autolock -------------------------------------------------------------------------------- */

static int read_unlock_key(struct reboot *r, struct sw_err *err)
{
    json_auto_t *answer = NULL;

    if (js_get(node_of(r), "ManagerStatus") == NULL)
        return 0;
    if (cli_get(r->run->cli, "/swarm/unlockkey", &answer, err) < 0)
        return sw_err_wrap(err, "cannot read the unlock key");
    if (*js_str(answer, "UnlockKey") == '\0')
        return 0;
    r->autolock = sw_steal(answer);
    return node_login_destinations(r->run->cli, r->run->args, node_of(r), &r->destinations, err);
}

static int try_unlock(void *arg, struct sw_err *err)
{
    struct reboot *r = arg;

    for (size_t i = 0; i < r->destinations.n; i++) {
        SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;

        if (machine_open(&m, r->destinations.v[i], r->name, &r->run->setup.login, err) < 0 ||
            machine_become_root(m, err) < 0)
            continue;
        if (machine_step(m, MACHINE_WORDS("reboot-unlock", r->before.boot_id, r->name),
                         js_str(r->autolock, "UnlockKey"), NULL, err) < 0)
            break;
        return 0;
    }
    return POLL_PENDING;
}

/* ---- one node -------------------------------------------------------------------------------- */

static int check_allowed(struct run *run, const json_t *node, bool warns, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv warnings = { 0 };

    if (reboot_check_allowed(&run->cluster, node, &warnings, err) < 0)
        return err->code;
    for (size_t i = 0; warns && i < warnings.n; i++)
        warn(node_hostname(node), warnings.v[i]);
    return 0;
}

static void say_staying(struct reboot *r)
{
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    SW_CLEANUP(names_fini) struct names names;

    names_init(&names, r->run->cli, false);
    reboot_list_staying(&r->run->cluster, node_of(r), &ids);
    for (size_t i = 0; i < ids.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *text = cli_printf("the tasks of %s stop, and return with the node",
                                names_service(&names, ids.v[i]));

        say(r, text);
    }
}

/* Leaves the node in the stage "stopping". */
static int prepare(struct reboot *r, struct sw_err *err)
{
    const int64_t timeout_ns = r->run->setup.timeout_ns;

    if (plan(r, LEASE_NS, false, err) < 0)
        return err->code;
    r->renew_ns = sw_mono_ns() + LEASE_NS / 3;
    /* The cluster may have changed during each wait. */
    if (wait_until(r, reboot_check_prepared, err) < 0 || wait_for_packages(r, err) < 0 ||
        plan(r, LEASE_NS, false, err) < 0 || wait_protected(r, err) < 0 ||
        wait_until(r, reboot_check_prepared, err) < 0 ||
        check_allowed(r->run, node_of(r), false, err) < 0 || read_unlock_key(r, err) < 0)
        return err->code;
    /* The login of the first pass may have ended since. */
    if (machine_step(r->machine, MACHINE_WORDS("reboot-check", r->before.boot_id), NULL, NULL,
                     err) < 0)
        return err->code;
    r->renew_ns = 0;
    say_staying(r);
    if (plan(r, timeout_ns, true, err) < 0)
        return err->code;
    (void)sleep(TABLES_S);
    return 0;
}

static int wait_for_return(struct reboot *r, struct sw_err *err)
{
    const int64_t timeout_ns = r->run->setup.timeout_ns;
    struct sw_err ignored;

    if (r->autolock != NULL) {
        say(r, "waiting to unlock its manager");
        if (wait_with(r, try_unlock, RETRY_S * 1000, err) < 0)
            return sw_err_wrap(err, "cannot unlock its manager");
    }
    if (wait_until(r, reboot_check_returned, err) < 0)
        return err->code;
    (void)plan(r, timeout_ns, false, &ignored); /* if it has expired, only alerts come earlier */
    /* A task that has a local volume too starts only when its replicated one has moved back. */
    if (node_wait_paths(r->run->cli, r->id, timeout_ns, err) < 0 || wait_protected(r, err) < 0 ||
        wait_until(r, reboot_check_serving, err) < 0 || wait_protected(r, err) < 0 ||
        change_record(r, NULL, err) < 0)
        return err->code;
    escape_printf(stdout, "Node %s has rebooted.\n", r->name);
    return 0;
}

/* Without the record, the node takes tasks again, or counts as failed and causes alerts. */
static int fail(struct reboot *r, struct sw_err *err)
{
    struct sw_err why;

    if (change_record(r, NULL, &why) < 0)
        warn(r->name, "its reboot could not be canceled, and expires by itself");
    return sw_err_wrap(err, "%s", r->name);
}

static void say_local(const struct reboot *r)
{
    escape_printf(
        stdout,
        "This computer, %s, is rebooting, so its return is not checked. Run '%s status' when it "
        "is back.\n",
        r->name, r->run->cli->program);
    if (r->autolock != NULL)
        warn(r->name, "its manager will be locked: run 'swarm unlock' on it");
    (void)fflush(stdout);
}

/* The shutdown may close the connection before the step has ended. */
static int start_reboot(const struct reboot *r, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    int result =
        machine_step(r->machine, MACHINE_WORDS("reboot", r->before.boot_id), NULL, &output, err);

    if (result == SW_E_UNAVAILABLE && strstr(sw_buf_str(&output), "reboot=started") != NULL)
        return 0;
    return result;
}

static int reboot_node(struct reboot *r, struct sw_err *err)
{
    bool is_local;

    if (wait_for_packages(r, err) < 0 || wait_protected(r, err) < 0 ||
        wait_until(r, reboot_check_idle, err) < 0 ||
        check_allowed(r->run, node_of(r), false, err) < 0)
        return sw_err_wrap(err, "%s", r->name);
    is_local = reboot_is_local(node_of(r), sw_buf_str(&r->run->local_boot_id));
    reboot_before_init(&r->before, &r->run->cluster, node_of(r));
    say(r, "preparing");
    if (prepare(r, err) < 0)
        return fail(r, err);
    say(r, "rebooting");
    if (is_local)
        say_local(r);
    if (start_reboot(r, err) < 0)
        return fail(r, err);
    return is_local || wait_for_return(r, err) == 0 ? 0 : fail(r, err);
}

/* ---- first pass ------------------------------------------------------------------------------ */

/* Completes the reboot of an earlier run. If the node returns only now, it is removed from @ids. */
static int resume(struct run *run, const json_t *node, struct strv *ids, struct sw_err *err)
{
    SW_CLEANUP(reboot_fini) struct reboot r;
    const bool is_away = !js_is(node, "Reboot.Stage", "returned");

    reboot_init(&r, run, node);
    say(&r, "completing the reboot of an earlier run");
    if (read_tasks(&r, err) < 0)
        return err->code;
    reboot_before_init(&r.before, &run->cluster, node);
    if (rollout_check_node(node, NULL, err) < 0 && read_unlock_key(&r, err) < 0)
        return err->code;
    if (wait_for_return(&r, err) < 0)
        return fail(&r, err);
    if (is_away && strv_has(ids, r.id))
        strv_remove(ids, sw_strs_index(ids, r.id));
    return read_cluster(run, err);
}

struct reporting {
    struct run *run;
    const struct strv *ids;
};

static int check_reported(void *arg, struct sw_err *err)
{
    const struct reporting *w = arg;

    if (read_cluster(w->run, err) < 0)
        return poll_request_failed(err);
    for (size_t i = 0; i < w->ids->n; i++) {
        const json_t *node = rollout_find(w->run->cluster.nodes, w->ids->v[i]);

        if (node == NULL || js_get(node, "Description.Software.RebootRequired") != NULL)
            continue;
        (void)sw_err_set(err, SW_E_PRECONDITION,
                         "%s does not report whether a reboot is due: omit --if-needed",
                         node_hostname(node));
        return POLL_PENDING;
    }
    return 0;
}

/* The command usually follows the package manager at once. */
static int wait_for_reports(struct run *run, const struct strv *ids, struct sw_err *err)
{
    struct reporting w = { run, ids };

    (void)sleep(REPORT_AGE_S);
    return poll_until(&(struct poll_options){ .client = run->cli->client,
                                              .check = check_reported,
                                              .arg = &w,
                                              .interval_ms = POLL_MS,
                                              .deadline_ns = poll_deadline(
                                                  SW_MIN(REPORT_NS, run->setup.timeout_ns)) },
                      err);
}

static int admit(struct run *run, const json_t *node, struct sw_err *err)
{
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;
    struct facts facts;

    /* What a node that is down has reported last may be outdated. */
    if (args_bool(run->args, "if-needed") && js_is(node, "Status.State", "ready") &&
        !js_bool(node, "Description.Software.RebootRequired")) {
        escape_printf(stdout, "%s: no reboot is due\n", node_hostname(node));
        return 0;
    }
    if (check_allowed(run, node, true, err) < 0 ||
        node_login_open(run->cli, run->args, &run->setup, node, &m, &facts, err) < 0 ||
        machine_step(m, MACHINE_WORDS("reboot-check", js_str(node, "Status.BootID")), NULL, NULL,
                     err) < 0)
        return err->code;
    sw_array_grow(run->machines, run->pending.n, 1);
    run->machines[run->pending.n] = sw_steal(m);
    strv_add(&run->pending, js_str(node, "ID"));
    return 0;
}

static int admit_all(struct run *run, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    const json_t *node;

    if (node_login_select(run->cli, run->args, &run->args->pos, &ids, err) < 0 ||
        read_cluster(run, err) < 0)
        return err->code;
    for (size_t i = 0; (node = json_array_get(run->cluster.nodes, i)) != NULL; i++) {
        if (reboot_is_under_way(node) && resume(run, node, &ids, err) < 0)
            return err->code;
    }
    if (args_bool(run->args, "if-needed") && wait_for_reports(run, &ids, err) < 0)
        return sw_err_wrap(err, "no node was rebooted");
    while ((node = reboot_next(run->cluster.nodes, &ids, sw_buf_str(&run->local_boot_id))) !=
           NULL) {
        if (admit(run, node, err) < 0)
            return sw_err_wrap(err, "no node was rebooted: %s", node_hostname(node));
        strv_remove(&ids, sw_strs_index(&ids, js_str(node, "ID")));
    }
    return 0;
}

/* ---- second pass ----------------------------------------------------------------------------- */

static int reboot_next_node(struct run *run, struct sw_err *err)
{
    const json_t *node =
        reboot_next(run->cluster.nodes, &run->pending, sw_buf_str(&run->local_boot_id));
    SW_CLEANUP(reboot_fini) struct reboot r = { 0 };
    size_t i;

    if (node == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s has been removed", run->pending.v[0]);
    /* A load balancer needs several checks to use the previous node again. */
    if (run->n_rebooted > 0 && js_bool(run->cluster.https, "Enabled"))
        (void)sleep((unsigned)(js_int(run->cluster.https, "ShutdownDelay") / SW_NS_PER_S));
    reboot_init(&r, run, node);
    i = sw_strs_index(&run->pending, r.id);
    r.machine = run->machines[i];
    if (reboot_node(&r, err) < 0)
        return err->code;
    machine_free(run->machines[i]);
    strv_remove(&run->pending, i);
    memmove(&run->machines[i], &run->machines[i + 1],
            (run->pending.n - i) * sizeof(struct machine *));
    run->n_rebooted++;
    return 0;
}

static void show_remaining(const struct run *run)
{
    (void)fflush(stdout);
    fputs("These nodes remain:", stderr);
    for (size_t i = 0; i < run->pending.n; i++) {
        const json_t *node = rollout_find(run->cluster.nodes, run->pending.v[i]);

        if (node != NULL)
            escape_printf(stderr, " %s", node_hostname(node));
    }
    fputc('\n', stderr);
}

static void read_local_boot_id(struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    if (sw_file_read("/proc/sys/kernel/random/boot_id", 64, &text, &ignored) == 0)
        sw_buf_add(out, sw_buf_str(&text), strcspn(sw_buf_str(&text), "\n"));
}

int node_reboot_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(run_fini) struct run run = { .cli = cli, .args = args };

    if (args->pos.n == 0 && !args_bool(args, "all"))
        return sw_err_set(err, SW_E_INVALID, "name the nodes to reboot, or use --all");
    if (setup_init(&run.setup, args, err) < 0)
        return err->code;
    if (!args_set(args, "timeout"))
        run.setup.timeout_ns = DEFAULT_TIMEOUT_NS;
    read_local_boot_id(&run.local_boot_id);
    if (admit_all(&run, err) < 0)
        return err->code;
    while (run.pending.n > 0) {
        if (reboot_next_node(&run, err) == 0)
            continue;
        show_remaining(&run);
        return sw_err_wrap(err, "stopped after %zu of %zu nodes", run.n_rebooted,
                           run.n_rebooted + run.pending.n);
    }
    return 0;
}
