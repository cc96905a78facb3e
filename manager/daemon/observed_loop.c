/* SPDX-License-Identifier: Apache-2.0
 * observed_loop.c - run manager/status/problems/observed.h on the leader, with samples from the dispatcher and
 * from Raft. */

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/image/copies.h"
#include "manager/status/problems/observed.h"

/* A leader whose timer is this late also reads heartbeats and Raft messages late. */
#define STALLED_NS SW_NS_PER_S

struct observed_loop {
    struct manager *m;
    struct observed *observed; /* NULL on a follower */
    int64_t due_ns;            /* monotonic */
};

static struct observed_sample sample(void *arg, const Swarm__V1__Node *n)
{
    const struct manager *m = arg;
    struct observed_sample s = { 0 };

    s.heard = dispatcher_take_clock(m->dispatcher, n->meta->key, &s.offset_ns);
    s.refuses_image = image_copies_lacks_space(m->dispatcher, n->meta->key);
    if (n->manager != NULL) {
        struct consensus_member member = manager_raft_member(m, n->manager->raft_id);

        s.reachable = member.reachable;
        s.disk_low = member.disk_low;
    }
    return s;
}

/* Rounds are counted, so an earlier step runs none. The next one repeats what was not committed. */
static int64_t step(void *arg, struct txn *x)
{
    struct observed_loop *l = arg;
    const struct observed_source source = { sample, l->m };
    const int64_t late_ns = sw_mono_ns() - l->due_ns;

    if (late_ns < 0)
        return -late_ns / SW_NS_PER_MS + 1;
    l->due_ns = sw_mono_ns() + OBSERVED_ROUND_MS * SW_NS_PER_MS;
    if (late_ns <= STALLED_NS && !manager_is_clearing(l->m))
        observed_round(l->observed, l->m->view, &source, sw_now_ns(), x);
    return OBSERVED_ROUND_MS;
}

static void start(void *arg)
{
    struct observed_loop *l = arg;

    l->observed = observed_new();
    l->due_ns = sw_mono_ns() + OBSERVED_ROUND_MS * SW_NS_PER_MS;
}

static void stop(void *arg)
{
    observed_free(sw_steal(((struct observed_loop *)arg)->observed));
}

const struct leader_loop_ops observed_loop_ops = {
    .start = start, .stop = stop, .step = step, .free = sw_free
};

void *observed_loop_new(void *manager, struct leader_loop *loop)
{
    struct observed_loop *l = sw_calloc(1, sizeof(*l));

    (void)loop;
    l->m = manager;
    return l;
}
