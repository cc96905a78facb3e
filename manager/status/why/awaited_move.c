/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/awaited_move.h"

#include "common/base/alloc.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/move/forecast.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"

#define PENDING_MAX 64 /* a client waits for further pending tasks in any case */

/* Return: the excluded node from which the data of the pending task @t has yet to be moved, or NULL. @why is set for a folder,
 * which a forecast finds only through a running task. */
static const struct view_node *source_of_pending(const struct view *v, const struct view_task *t,
                                                 struct sw_buf *why)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const struct volume_slot slot = { t->service->o->name, t->t->slot };

    local_data_of(v, t, &data);
    for (size_t i = 0; i < data.n; i++) {
        const Swarm__V1__VolumeCopy *copy = volume_copy_of(volume_record(v, data.names[i]), slot);
        const struct view_node *node = copy != NULL ? view_node(v, copy->node) : NULL;

        if (node == NULL || volume_drain_allows(t->service->s->spec->task, node->n) ||
            !volume_drain_wants(v, node, NULL, t->service, data.names[i]))
            continue;
        if (folder_is_name(data.names[i]))
            sw_buf_printf(why,
                          "folder %s cannot be moved: stop the service, copy it to another node, "
                          "run \"swarm volume use NODE/%s\", and start the service",
                          data.names[i], data.names[i]);
        return node;
    }
    return NULL;
}

static const struct view_node *find_source(const struct view *v, const struct view_service *s,
                                           struct sw_buf *why)
{
    SW_CLEANUP(sw_map_fini) struct sw_map allowed = { 0 }; /* keys of nodes */
    const struct view_node *source = NULL;
    size_t pending = 0;

    for (struct sw_list *l = s->tasks.next; source == NULL && l != &s->tasks; l = l->next) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (inspect_waits_for_volume(t->t) && pending++ < PENDING_MAX)
            source = source_of_pending(v, t, why);
        if (t->node == NULL || !task_is_live(t->t) || sw_map_get(&allowed, t->t->node) != NULL)
            continue;
        if (volume_drain_allows(s->s->spec->task, t->node->n))
            sw_map_set(&allowed, t->t->node, &allowed);
        else if (volume_drain_keeps_task(v, t))
            source = t->node;
    }
    return source;
}

enum awaited_move awaited_move_explain(const struct view *v, const struct view_service *s,
                                       struct sw_buf *out)
{
    const struct view_node *source = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;

    if (s->s->spec->task->placement != NULL && local_data_any(v, s->s, s->s->spec->task))
        source = find_source(v, s, &why);
    if (source == NULL)
        return AWAITED_MOVE_NONE;
    if (why.len == 0 && !drain_is_blocked(v, source, s, &why)) {
        sw_buf_printf(out, "moving its volumes from %s, which its constraints exclude",
                      view_node_name(source));
        return AWAITED_MOVE_UNDER_WAY;
    }
    sw_buf_printf(out,
                  "its constraints exclude %s, but its tasks stay with their data there, because "
                  "%s. Remove that cause, or change the constraints. To start elsewhere without "
                  "the data, and no longer wait for it in an outage, set the service "
                  "labels " SW_LABEL_DRAIN_VOLUME "=leave and " SW_LABEL_LOST_VOLUME "=new",
                  view_node_name(source), sw_buf_str(&why));
    return AWAITED_MOVE_BLOCKED;
}
