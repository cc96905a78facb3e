/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/manager_kept_volumes.h"

#include "common/rules/service/volume.h"
#include "manager/dispatcher/topic.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"
#include "swarm/v1/anonymous_volume.pb-c.h"

#define REPORT_BYTES_MAX ((size_t)64 * 1024) /* the rest follows when the first are deleted */

struct kept_volumes {
    const struct view *view;
    struct dispatcher *dispatcher;
    struct sw_map reports; /* node key -> ServicePaths, owned */
};

/* A service that the store lacks was removed only if the store had it. That is certain if it got a task on
 * the node after both the join and the last restore. The end of a task proves nothing, because the node
 * ends the tasks that a restored store lacks. */
static bool was_in_this_store(const struct view *v, uint64_t node,
                              const Swarm__V1__ServicePath *path)
{
    const struct view_node *n = view_node(v, node);
    const Swarm__V1__Cluster *cluster = view_cluster(v);

    return n != NULL && cluster != NULL && path->created_ns > (int64_t)n->n->meta->created_ns &&
           path->created_ns > (int64_t)cluster->restored_ns;
}

static bool is_released(const struct view *v, uint64_t node, const Swarm__V1__ServicePath *path)
{
    const struct view_service *s = view_as_service(view_by_id(v, VIEW_SERVICE, path->service_id));
    const struct sw_labels labels = service_labels(s != NULL ? s->s->spec : NULL);

    return s == NULL ? was_in_this_store(v, node, path)
                     : sw_mount_use(&labels, path->target) == SW_MOUNT_DISPOSABLE;
}

static void *desired(void *arg, uint64_t node)
{
    const struct kept_volumes *k = arg;
    const Swarm__V1__ServicePaths *kept = sw_map_get(&k->reports, node);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ServicePaths *released = pb_new(&swarm__v1__service_paths__descriptor);

    for (size_t i = 0; kept != NULL && i < kept->n_paths; i++) {
        if (is_released(k->view, node, kept->paths[i]))
            pb_add(&released->n_paths, &released->paths, pb_clone(kept->paths[i]));
    }
    return released->n_paths > 0 ? sw_steal(released) : NULL;
}

static void on_report(void *arg, uint64_t node, const void *message)
{
    const Swarm__V1__ServicePaths *report = message;
    struct kept_volumes *k = arg;
    Swarm__V1__ServicePaths part = SWARM__V1__SERVICE_PATHS__INIT;
    size_t bytes = 0;

    part.paths = report->paths;
    while (part.n_paths < report->n_paths) {
        bytes += protobuf_c_message_get_packed_size(&part.paths[part.n_paths]->base) + 32;
        if (bytes > REPORT_BYTES_MAX)
            break;
        part.n_paths++;
    }
    pb_free(sw_map_del(&k->reports, node));
    if (part.n_paths > 0)
        sw_map_set(&k->reports, node, pb_clone(&part));
    dispatcher_mark_topic(k->dispatcher, SW_TOPIC_KEPT_VOLUMES, node);
}

static bool may_release(const Swarm__V1__Service *before, const Swarm__V1__Service *after)
{
    return before != NULL &&
           (after == NULL || !pb_equal(before->spec->annotations, after->spec->annotations));
}

static void on_change(void *arg, const struct view_change *c)
{
    struct kept_volumes *k = arg;
    uint64_t node;

    if (c->kind == VIEW_NODE && c->after == NULL)
        pb_free(sw_map_del(&k->reports, c->key));
    if (c->kind != VIEW_SERVICE || k->reports.len == 0 || !may_release(c->before, c->after))
        return;
    for (size_t it = 0; sw_map_next_key(&k->reports, &it, &node) != NULL;)
        dispatcher_mark_topic(k->dispatcher, SW_TOPIC_KEPT_VOLUMES, node);
}

struct kept_volumes *kept_volumes_new(const struct view *v, struct dispatcher *d)
{
    struct kept_volumes *k = sw_calloc(1, sizeof(*k));
    const struct dispatcher_topic topic = { .desired = desired,
                                            .on_change = on_change,
                                            .on_report = on_report,
                                            .report_type = &swarm__v1__service_paths__descriptor,
                                            .arg = k };

    k->view = v;
    k->dispatcher = d;
    dispatcher_set_topic(d, SW_TOPIC_KEPT_VOLUMES, &topic);
    return k;
}

void kept_volumes_free(struct kept_volumes *k)
{
    void *report;

    if (k == NULL)
        return;
    for (size_t it = 0; (report = sw_map_next(&k->reports, &it)) != NULL;)
        pb_free(report);
    sw_map_fini(&k->reports);
    sw_free(k);
}
