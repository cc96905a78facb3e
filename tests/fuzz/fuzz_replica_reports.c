// uses: sim_model manager_volume_replicator
/* SPDX-License-Identifier: Apache-2.0
 * Workers' reports of their replicated volumes. They must never give a volume one node in both roles, or make the
 * leader write without end. One worker reports all copies, and then another takes over the last one. */
#include <assert.h>

#include "manager/storage/replication/replicator.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static int64_t step(void *arg, struct model *m, struct txn *x)
{
    return replicator_step(arg, m->now_ns, x);
}

static void watch(void *arg, struct model *m, const struct view_change *c)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(m->view, "data");

    assert(record == NULL || record->config->primary == 0 ||
           record->config->primary != record->config->standby);
    replicator_note(arg, c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaReports *reports = NULL;
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct sw_err err;
    struct model m;
    struct txn *x;
    uint64_t node, other;

    if (pb_unpack(&swarm__v1__replica_reports__descriptor, data, size, &reports, &err) < 0)
        return 0;
    model_init(&m, 1);
    node = model_node(&m, "worker", 1, 1);
    other = model_node(&m, "other", 1, 1);
    m.arg = replicator_new(m.view, &m.rnd);
    m.step = step;
    m.watch = watch;
    replicator_start(m.arg, m.sched);
    record.config = &config;
    x = model_begin(&m);
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "data", &record);
    model_commit(&m, x);
    replicator_report(m.arg, node, reports);
    model_advance(&m, MODEL_S(3));
    if (reports->n_copies > 1) {
        Swarm__V1__ReplicaReports first = *reports, last = *reports;

        first.n_copies--;
        last.n_copies = 1;
        last.copies += first.n_copies;
        replicator_report(m.arg, node, &first);
        replicator_report(m.arg, other, &last);
        model_advance(&m, MODEL_S(3));
    }
    pb_free(replicator_orders(m.arg, node));
    pb_free(replicator_orders(m.arg, other));
    replicator_free(m.arg);
    model_fini(&m);
    return 0;
}
