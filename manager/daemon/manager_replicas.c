/* SPDX-License-Identifier: Apache-2.0
 * manager_replicas.c - connects the control loop for replicated volumes with the nodes' sessions. */
#include "manager/api/control/replicated/volume.h"
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/topic.h"
#include "manager/storage/replication/replicator.h"

static void *desired(void *arg, uint64_t node)
{
    return replicator_orders(driver_replicator(((struct manager *)arg)->driver), node);
}

static void on_report(void *arg, uint64_t node, const void *reports)
{
    const struct manager *m = arg;

    replicator_report(driver_replicator(m->driver), node, reports);
    driver_wake(m->driver);
}

static void on_orders_changed(void *arg, uint64_t node)
{
    const struct manager *m = arg;

    if (node != 0)
        dispatcher_mark_topic(m->dispatcher, SW_TOPIC_REPLICATED_VOLUMES, node);
    else
        dispatcher_mark_topic_all(m->dispatcher, SW_TOPIC_REPLICATED_VOLUMES);
}

void manager_replicas_init(struct manager *m)
{
    const struct dispatcher_topic topic = { .desired = desired,
                                            .on_report = on_report,
                                            .report_type = &swarm__v1__replica_reports__descriptor,
                                            .arg = m };

    dispatcher_set_topic(m->dispatcher, SW_TOPIC_REPLICATED_VOLUMES, &topic);
    replicator_watch_orders(driver_replicator(m->driver), on_orders_changed, m);
    replicator_set_converter(driver_replicator(m->driver), control_convert_services);
}
