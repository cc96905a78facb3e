/* SPDX-License-Identifier: Apache-2.0
 * backups.c - see backups.h.
 *
 * Runs succeed, fail, or end without a result. */
#include "tests/sim/system/backups.h"

#include <stdlib.h>
#include <string.h>

#include "common/backup/manifest.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/json/member.h"
#include "manager/backup/scheduled/policy/status.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/scenario.h"

#define RUNS_MAX 4096
#define PERIOD_S 10

static struct run {
    enum { UNFINISHED, FAILED, PARTIAL, COMPLETE } outcome;
    struct sw_rpc_stream *stream;
    struct sim_event *end;
} runs[RUNS_MAX];
static size_t n_runs;
static size_t recorded; /* the index of the newest backup in the store */

static void reply(struct sw_rpc_stream *s, json_t *line)
{
    char text[512];

    sw_rpc_stream_set_cb(s, NULL, NULL);
    sw_rpc_reply(s, text, json_dumpb(line, text, sizeof(text), 0));
    json_decref(line);
}

static void end_run(void *arg)
{
    struct run *r = arg;

    r->outcome = cluster.healed || sim_chance(50) ? COMPLETE : sim_chance(50) ? PARTIAL : FAILED;
    if (r->outcome == FAILED) /* with an error, or as if the helper had been killed */
        reply(r->stream, sim_chance(50) ? json_pack("{s:s}", "error", "full") : json_object());
    else
        reply(r->stream, json_pack("{s:{s:o,s:{s:[{s:s,s:s,s:s*}]}}}", "aux", "ID",
                                   json_sprintf("%td", r - runs), "Manifest", "Volumes", "NodeID",
                                   workload_pick(VIEW_NODE)->id, "Name", "db", "Error",
                                   r->outcome == PARTIAL ? "down" : NULL));
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    sim_cancel(&((struct run *)arg)->end);
}

#define DIGEST "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static json_t *manifest(void)
{
    return json_pack("{s:s,s:[{s:s,s:s,s:s,s:s,s:s,s:i}]}", "ID", "0", "Volumes", "NodeID",
                     workload_pick(VIEW_NODE)->id, "Name", "db", "Snapshot", DIGEST, "SHA256",
                     DIGEST, "File", "/db.tar", "Size", 1);
}

static void on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_close };
    json_auto_t *request = json_loadb((const char *)bytes, len, 0, NULL);
    const struct node *n = sim.current->owner;

    (void)arg;
    if (!n->is_manager)
        sim_fail("O19: the worker %s got the recovery key", n->host.name);
    if (strcmp(sw_json_text(request, "Operation"), "manifest") == 0) {
        reply(s, json_pack("{s:o}", "aux", manifest()));
        return;
    }
    if (strcmp(sw_json_text(request, "Operation"), "create") != 0) {
        reply(s, json_pack("{s:{}}", "aux"));
        return;
    }
    if (n_runs == RUNS_MAX)
        sim_fail("O19: backups are started in a loop");
    runs[n_runs] = (struct run){ UNFINISHED, s,
                                 sim_post(sim.current, sim_spread(SIM_MS(200), SIM_S(8)), end_run,
                                          &runs[n_runs]) };
    sw_rpc_stream_set_cb(s, &cb, &runs[n_runs++]);
}

const struct sw_rpc_method backups_method = { .method =
                                                  SWARM__V1__SNAPSHOT_METHOD__SNAPSHOT_METHOD_RUN,
                                              .name = "node.snapshot",
                                              .allow = SW_RPC_MANAGER,
                                              .on_call = on_call };

static void on_commit(void *arg, const struct view *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__SnapshotStatus *s = backup_status(v);
    size_t index = sw_uint_or(s->backup_id, RUNS_MAX);

    (void)arg;
    if (s->backup_id[0] == '\0')
        return;
    if (index >= n_runs || index < recorded || runs[index].outcome < PARTIAL)
        sim_fail("O19: run %s is recorded as the newest backup, which it is not", s->backup_id);
    if (runs[index].outcome == PARTIAL &&
        (backup_failure(s, &text) == 0 || s->complete_ns == s->backup_ns))
        sim_fail("O19: the partial backup %s counts as complete", s->backup_id);
    recorded = index;
}

static void change_schedule(json_t *body)
{
    client_call(client_any_manager(), body, NULL, NULL, "POST", "/snapshots/schedule");
}

static void check_backups_resume(void)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    size_t before = n_runs;

    for (int i = 0; recorded < before + 6; i++) {
        if (i == 100)
            sim_fail("O19: backups do not resume after the faults");
        change_schedule(json_pack("{s:b}", "Suspended", false));
        sim_run(SIM_S(PERIOD_S));
    }
    /* Count from halfway between two firings: a run needs a varying time to reach its node. */
    sim_run(SIM_S(PERIOD_S) * 3 / 2 - host_wall_ns(&manager_leader()->host) % SIM_S(PERIOD_S));
    before = n_runs;
    sim_run(SIM_S(5 * PERIOD_S));
    if (n_runs - before != 5)
        sim_fail("O19: %zu runs in five periods", n_runs - before);
    if (backup_problem(cluster.committed, host_wall_ns(&manager_leader()->host), &text) != 0)
        sim_fail("O19: a problem remains: %s", sw_buf_str(&text));
}

void scenario_backups(void)
{
    static struct view_observer observer = { .on_commit = on_commit };

    scenario_choose_plan();
    cluster.plan.managers = 3;
    cluster.plan.workers = 2;
    cluster.plan.faults |= SW_BIT(FAULT_KILL_MANAGER) | SW_BIT(FAULT_KILL_AGENT);
    cluster.plan.fault_gap_ns = SIM_S(20);
    cluster.plan.calm = cluster.plan.role_changes = cluster.plan.late_manager = false;
    scenario_form_cluster();
    view_observe(cluster.committed, &observer);
    for (int i = 0; i < 10 && backup_schedule(cluster.committed) == NULL; i++) {
        change_schedule(json_pack("{s:o,s:{s:s}}", "Cron", json_sprintf("*/%d * * * * *", PERIOD_S),
                                  "Variables", "RESTIC_REPOSITORY",
                                  SIM_PICK("/backup", "rest:http://backup.test/")));
        sim_run(SIM_S(3));
    }
    faults_start();
    for (int i = 0; i < 12; i++) {
        sim_run(sim_between(SIM_S(1), SIM_S(20)));
        change_schedule(sim_chance(70) ? json_pack("{s:b}", "Suspended", sim_chance(20))
                                       : json_pack("{s:{}}", "Variables"));
    }
    faults_heal();
    check_backups_resume();
    client_call(manager_leader(), NULL, NULL, NULL, "DELETE", "/snapshots/schedule");
    scenario_settle();
}
