/* SPDX-License-Identifier: Apache-2.0
 * replaced_leader.c - a fixed scenario: a node's request for a session reaches a leader that has
 * been replaced and does not know it. check_session.c checks that it is not served.
 *
 * The leader is paused while the request is in flight. It resumes after its successor has committed
 * a service, and reads the request before any timer tells it that it has lost the quorum. */
#include <string.h>

#include "agent/cluster/session/session_priv.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/scenario.h"

#define PAUSE_NS SIM_S(5)
#define RETRY_NS SIM_S(90) /* until then, the election timeout is longer because of the pause */
#define ATTEMPTS 10

static bool is_opening(const struct node *n, const struct node *manager)
{
    size_t len = strlen(manager->host.address);
    const char *to = n->session->search.silent;

    return n->session->state == OPENING && strncmp(to, manager->host.address, len) == 0 &&
           to[len] == ':';
}

static void pause_leader_before_a_request(struct node *leader, struct node *worker)
{
    network_reset(worker->agent, 100);
    for (int64_t deadline_ns = sim.now_ns + SIM_S(10); !is_opening(worker, leader);
         sim_run(network.latency_ns / 2)) {
        if (sim.now_ns > deadline_ns)
            sim_fail("liveness: %s does not reconnect", worker->host.name);
    }
    leader->manager_process->paused_until_ns = sim.now_ns + PAUSE_NS;
}

static void attempt(struct node *worker, int number)
{
    struct node *leader = manager_leader();

    if (leader == NULL)
        sim_fail("liveness: there is no leader");
    pause_leader_before_a_request(leader, worker);
    sim_run(PAUSE_NS - SIM_S(1));
    client_call(manager_leader(),
                json_pack("{s:o,s:{s:{s:s}},s:{s:{}}}", "Name", json_sprintf("late%d", number),
                          "TaskTemplate", "ContainerSpec", "Image", "stable:1", "Mode", "Global"),
                NULL, NULL, "POST", "/services/create");
    sim_run(SIM_S(10));
}

void scenario_replaced_leader(void)
{
    cluster.plan = (struct plan){ .managers = 3,
                                  .workers = 1,
                                  .disk_ns = SIM_MS(1),
                                  .snapshot_entries = 1000,
                                  .trailing_entries = 100,
                                  .piece_bytes = 64 << 10,
                                  .small_cluster = 100,
                                  .stable = true };
    network = (struct network_settings){ .latency_ns = SIM_US(200),
                                         .send_buffer = 256 << 10,
                                         .packet_max = 1400 };
    scenario_form_cluster();
    sim_run(SIM_S(5));
    for (int i = 0; cluster.count.sessions_at_old_leader == 0; i++) {
        if (i == ATTEMPTS)
            sim_fail("no request has reached a replaced leader, so the scenario checks nothing");
        if (i > 0)
            sim_run(RETRY_NS);
        attempt(cluster.nodes[cluster.n_nodes - 1], i);
    }
    scenario_settle();
}
