/* SPDX-License-Identifier: Apache-2.0
 * node_update.c - the volumes and folders of the tasks that a drain, a label or a role takes off a node. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/storage/check/parts.h"
#include "manager/storage/move/forecast.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/node_mounts.h"

#define LABEL "set the service label " SW_LABEL_DRAIN_VOLUME "=move"

struct visit {
    const struct data_change *change;
    struct data_answer *answer;
};

/* Return: for sw_free(). */
static char *describe(const struct drain_forecast *f, const struct view_node *node)
{
    switch (f->outcome) {
    case DRAIN_MOVES:
        return sw_strdup(volume_node_is_down(node) ? "it cannot be moved while the node is down"
                                                   : "it is moved, which restarts its tasks");
    case DRAIN_STAYS:
        return sw_asprintf("its tasks stay there, because it cannot be moved: %s", f->reason);
    case DRAIN_WAITS:
        return sw_strdup("it stays there, and its tasks stay pending. To move it, " LABEL
                         ", or run \"swarm volume move\"");
    case DRAIN_UNKNOWN:
        return sw_strdup(
            "it is unknown whether it can be moved, because the node has too many volumes to "
            "examine. If it cannot, its tasks stay there");
    case DRAIN_LEAVES:
        break;
    }
    return sw_strdup("it stays there, and its tasks start elsewhere without the data. To return to "
                     "it and give up what they write meanwhile, undo this change and run \"swarm "
                     "volume use\"; to take it along next time, " LABEL);
}

static bool warn(void *arg, const struct drain_forecast *f)
{
    const struct visit *v = arg;
    SW_CLEANUP(sw_free_ptr) char *result = describe(f, v->change->node);

    if (f->is_new)
        check_warn(v->answer,
                   sw_asprintf("%s %s of service %s is on %s: %s", folder_noun(f->volume),
                               f->volume, f->service->s->spec->annotations->name,
                               view_node_name(v->change->node), result));
    return v->answer->warnings.n > CHECK_LINES_MAX;
}

/* Such a volume has no home, because the leader knows only that it has driver options. */
static void warn_of_bound_volumes(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__NodeMount *found;

    for (size_t i = 0; (found = node_mount_at(c->node->n, i)) != NULL; i++) {
        const struct view_service *s =
            view_as_service(view_by_name(c->view, VIEW_SERVICE, found->service));
        const Swarm__V1__ContainerSpec *spec = s != NULL ? s->s->spec->task->container : NULL;

        if (spec == NULL || found->ended || mode_is_global(s->s->spec) ||
            !node_mount_may_have_data(found))
            continue;
        for (size_t k = 0; k < spec->n_mounts; k++) {
            const Swarm__V1__Mount *m = spec->mounts[k];
            const Swarm__V1__NodeVolume *volume = local_volume_on(c->node, m->source);

            if (strcmp(m->target, found->target) == 0 && volume != NULL && volume->mounted &&
                check_only_names(s->s->spec, m->source))
                check_warn(a, sw_asprintf("volume %s of service %s is bound to %s on %s, and its "
                                          "tasks may start elsewhere "
                                          "without it; if that data may be lost, set the service "
                                          "label " SW_LABEL_MOUNT "%s=disposable",
                                          m->source, found->service, found->host_path,
                                          view_node_name(c->node), m->target));
        }
    }
}

void check_node_update(const struct data_change *c, struct data_answer *a)
{
    drain_forecast(&(struct drain_query){ .view = c->view,
                                          .node = c->node,
                                          .next = c->next_node,
                                          .visit = warn,
                                          .arg = &(struct visit){ c, a } });
    if (c->next_node->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN &&
        !node_is_drained(c->node->n))
        warn_of_bound_volumes(c, a);
}
