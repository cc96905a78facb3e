/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/other_mounts.h"

#include <string.h>
#include <strings.h>

#include "common/rules/service/volume.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "proto/data_mount.h"

/* @found: NULL if the node has not reported the mount. */
static int refuse(const char *service, const char *target, const char *path,
                  const Swarm__V1__NodeMount *found, struct sw_err *err)
{
    return sw_err_set(
        err, SW_E_PRECONDITION,
        "service %s %s data in the host's %s; to give that data up, add the label " SW_LABEL_MOUNT
        "%s=disposable",
        service, found != NULL && found->content == MOUNT_CONTENT(HAS_DATA) ? "has" : "may have",
        path, target);
}

/* The node has expanded the templates of @m, so it may report one path for each task. */
static int check_path(const struct view_node *node, const char *service, const Swarm__V1__Mount *m,
                      bool runs, struct sw_err *err)
{
    const char *path = data_mount_host_path(m);
    const Swarm__V1__NodeMount *found;
    bool reported = false;

    for (size_t i = 0; (found = node_mount_at(node->n, i)) != NULL; i++) {
        if (found->host_path[0] == '\0' || strcasecmp(found->service, service) != 0 ||
            (strcmp(found->host_path, path) != 0 &&
             (found->ended || strcmp(found->target, m->target) != 0)))
            continue;
        if (node_mount_may_have_data(found))
            return refuse(service, m->target, path, found, err);
        reported = true;
    }
    if (reported || (!runs && !node_mounts_are_truncated(node->n)))
        return 0;
    return refuse(service, m->target, path, NULL, err);
}

int other_mounts_check(const struct view *v, const struct view_node *node,
                       const struct view_service *s, const struct view_task *t, struct sw_err *err)
{
    (void)v;
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const bool runs = t != NULL && !status_ended(t->t);

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (folder_path(spec->annotations, m) != NULL && !volume_policy_follows(spec) &&
            check_path(node, spec->annotations->name, m, runs, err) < 0)
            return err->code;
    }
    return 0;
}
