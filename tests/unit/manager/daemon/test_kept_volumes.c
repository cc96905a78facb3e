/* SPDX-License-Identifier: Apache-2.0
 * Which kept anonymous volumes the leader releases. The dispatcher is a mock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager/daemon/manager_kept_volumes.h"
#include "manager/dispatcher/topic.h"
#include "proto/pb.h"
#include "swarm/v1/anonymous_volume.pb-c.h"
#include "tests/sim/model.h"

static struct dispatcher_topic registered;

void dispatcher_set_topic(struct dispatcher *d, enum sw_topic topic,
                          const struct dispatcher_topic *handler)
{
    (void)d, (void)topic;
    registered = *handler;
}

void dispatcher_mark_topic(struct dispatcher *d, enum sw_topic topic, uint64_t node)
{
    (void)d, (void)topic, (void)node;
}

static bool is_released(uint64_t node, const char *service_id, int64_t created_ns)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ServicePaths *report = pb_new(&swarm__v1__service_paths__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServicePaths *answer = NULL;
    Swarm__V1__ServicePath *path = pb_new(&swarm__v1__service_path__descriptor);

    pb_set_string(&path->service_id, service_id);
    pb_set_string(&path->target, "/data");
    path->created_ns = created_ns;
    pb_add(&report->n_paths, &report->paths, path);
    registered.on_report(registered.arg, node, report);
    answer = registered.desired(registered.arg, node);
    return answer != NULL;
}

static void unknown_service_is_released_only_after_the_join_and_the_restore(void **state)
{
    static struct model m;
    struct kept_volumes *k;
    Swarm__V1__Cluster *cluster;
    struct txn *x;
    uint64_t node;
    uint64_t db;
    int64_t joined_ns;

    (void)state;
    model_init(&m, 1);
    node = model_node(&m, "node", 1, 1);
    db = model_create(&m, VIEW_SERVICE, build_service("db", 0));
    joined_ns = (int64_t)view_node(m.view, node)->n->meta->created_ns;
    k = kept_volumes_new(m.view, NULL);
    assert_false(is_released(node, view_object(m.view, db)->id, joined_ns + 1));
    assert_false(is_released(node, "unknown", joined_ns - 1));
    assert_true(is_released(node, "unknown", joined_ns + 1));

    x = model_begin(&m);
    cluster = txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));
    cluster->restored_ns = (uint64_t)joined_ns + 10;
    model_commit(&m, x);
    assert_false(is_released(node, "unknown", joined_ns + 1));
    assert_true(is_released(node, "unknown", joined_ns + 11));
    kept_volumes_free(k);
    model_fini(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unknown_service_is_released_only_after_the_join_and_the_restore),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
