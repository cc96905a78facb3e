/* SPDX-License-Identifier: Apache-2.0
 * node_update.c - the volumes and folders of the tasks that a drain, a label or a role takes off a node. */
#include "common/base/alloc.h"
#include "manager/storage/check/parts.h"
#include "manager/storage/move/forecast.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"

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

void check_node_update(const struct data_change *c, struct data_answer *a)
{
    drain_forecast(&(struct drain_query){ .view = c->view,
                                          .node = c->node,
                                          .next = c->next_node,
                                          .visit = warn,
                                          .arg = &(struct visit){ c, a } });
}
