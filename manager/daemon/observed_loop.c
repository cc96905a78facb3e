/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/observed_loop.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "manager/status/problems/observed.h"

/* A leader whose timer is this late also reads heartbeats and Raft messages late. */
#define STALLED_NS SW_NS_PER_S

struct observed_loop {
    struct manager *m;
    struct observed *observed; /* NULL on a follower */
    struct sw_timer timer;
    int64_t due_ns; /* monotonic */
    bool proposing;
};

static struct observed_sample sample(void *arg, const Swarm__V1__Node *n)
{
    const struct manager *m = arg;
    struct consensus_member members[CONSENSUS_MEMBERS_MAX];
    const size_t n_members =
        n->manager != NULL ? consensus_members(m->consensus, members, CONSENSUS_MEMBERS_MAX) : 0;
    struct observed_sample s = { 0 };
    const enum dispatcher_clock clock =
        dispatcher_take_clock(m->dispatcher, n->meta->key, &s.offset_ns);

    s.heard = clock != DISPATCHER_CLOCK_NO_HEARTBEAT;
    s.has_clock = clock == DISPATCHER_CLOCK_MEASURED;
    for (size_t i = 0; i < n_members && i < CONSENSUS_MEMBERS_MAX; i++) {
        if (members[i].member == n->manager->raft_id) {
            s.reachable = members[i].reachable;
            s.disk_low = members[i].disk_low;
        }
    }
    return s;
}

/* The next round repeats what was not committed. */
static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    (void)index;
    ((struct observed_loop *)arg)->proposing = false;
    if (err->code != 0)
        log_debug("observed problems of nodes not stored: %s", err->msg);
}

static void schedule(struct observed_loop *l)
{
    l->due_ns = sw_mono_ns() + OBSERVED_ROUND_MS * SW_NS_PER_MS;
    sw_timer_start(&l->timer, OBSERVED_ROUND_MS);
}

static void run(void *arg)
{
    struct observed_loop *l = arg;
    struct manager *m = l->m;
    const bool stalled = sw_mono_ns() - l->due_ns > STALLED_NS;
    struct sw_err err;
    struct txn *x;

    schedule(l);
    if (stalled || l->proposing || manager_is_clearing(m))
        return;
    x = txn_new(proposer_keys(m->proposer), sw_now_ns(), proposer_random());
    observed_round(l->observed, m->view, &(struct observed_source){ sample, m }, sw_now_ns(), x);
    if (txn_len(x) == 0) {
        txn_free(x);
        return;
    }
    l->proposing = true;
    if (proposer_propose_all(m->proposer, x, on_decided, l, &err) < 0)
        on_decided(l, 0, &err);
}

struct observed_loop *observed_loop_new(struct manager *m)
{
    struct observed_loop *l = sw_calloc(1, sizeof(*l));

    l->m = m;
    sw_timer_init(&l->timer, m->loop, run, l);
    return l;
}

void observed_loop_restart(struct observed_loop *l)
{
    if (l->m->stopping)
        return;
    observed_free(sw_steal(l->observed));
    sw_timer_stop(&l->timer);
    if (!l->m->leading)
        return;
    l->observed = observed_new();
    schedule(l);
}

void observed_loop_stop(struct observed_loop *l)
{
    sw_timer_fini(&l->timer);
}

void observed_loop_free(struct observed_loop *l)
{
    observed_free(l->observed);
    sw_free(l);
}
