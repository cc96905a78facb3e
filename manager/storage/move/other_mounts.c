/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/other_mounts.h"

#include <string.h>
#include <strings.h>

#include "common/rules/service/volume.h"
#include "manager/view/level.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "proto/data_mount.h"

static const Swarm__V1__NodeMount *mount_at(const struct view_node *node, size_t i)
{
    const Swarm__V1__NodeDescription *d = node->n->description;

    return d != NULL && i < d->n_mounts ? d->mounts[i] : NULL;
}

/* Return: the node's report about @m, or NULL. The node has expanded its templates. */
static const Swarm__V1__NodeMount *find_path(const struct view_node *node, const char *service,
                                             const Swarm__V1__Mount *m)
{
    const Swarm__V1__NodeMount *found;

    for (size_t i = 0; (found = mount_at(node, i)) != NULL; i++) {
        if (found->host_path[0] == '\0' || strcasecmp(found->service, service) != 0)
            continue;
        if (strcmp(found->host_path, data_mount_host_path(m)) == 0 ||
            (!found->ended && strcmp(found->target, m->target) == 0))
            break;
    }
    return found;
}

static int check_path(const struct view_node *node, const char *service, const Swarm__V1__Mount *m,
                      bool runs, struct sw_err *err)
{
    const Swarm__V1__NodeMount *found = find_path(node, service, m);
    Swarm__V1__MountContent content =
        found != NULL ? found->content : SWARM__V1__MOUNT_CONTENT__MOUNT_UNKNOWN;

    if (found == NULL ? !runs && level_of_node(node->n) >= SW_LEVEL_MOUNTS : found->remote)
        return 0;
    if (content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY ||
        content == SWARM__V1__MOUNT_CONTENT__MOUNT_SPECIAL)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "service %s %s data in the host's %s; to leave that behind, add the "
                      "label " SW_LABEL_MOUNT "%s=disposable (or =shared)",
                      service,
                      content == SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA ? "has" : "may have",
                      data_mount_host_path(m), m->target);
}

static int check_anonymous(const struct view_node *node, const Swarm__V1__ServiceSpec *spec,
                           struct sw_err *err)
{
    const struct sw_labels labels = service_labels(spec);
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = mount_at(node, i)) != NULL; i++) {
        if (m->host_path[0] == '\0' && !m->ended &&
            m->content == SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA &&
            strcasecmp(m->service, spec->annotations->name) == 0 &&
            sw_mount_use(&labels, m->target) != SW_MOUNT_DISPOSABLE)
            return sw_err_set(err, SW_E_PRECONDITION,
                              "service %s has data in an anonymous volume; to leave that behind, "
                              "add the label " SW_LABEL_MOUNT "%s=disposable",
                              spec->annotations->name, m->target);
    }
    return 0;
}

int other_mounts_check(const struct view_node *node, const struct view_service *s,
                       const struct view_task *t, struct sw_err *err)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const bool runs = t != NULL && !status_ended(t->t);

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (data_mount_host_path(m) != NULL && !m->read_only &&
            folder_mount_use(spec->annotations, m) == SW_MOUNT_DATA &&
            folder_of_mount(spec->annotations, m) == NULL &&
            check_path(node, spec->annotations->name, m, runs, err) < 0)
            return err->code;
    }
    return check_anonymous(node, spec, err);
}
