/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/failed_drain.h"

#include "manager/service/scheduler/volume_drain.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/record.h"

static bool is_failure(const Swarm__V1__VolumeMove *move, const struct view_node *node)
{
    return move->for_drain && move->source == node->o->key &&
           move->drain_version == node->n->spec_base && move->stage >= MOVE_STAGE(ABORTING) &&
           !move->canceled;
}

bool failed_drain_is_possible(const struct view *v, const struct view_node *node)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (is_failure(move, node))
            return true;
    }
    return false;
}

/* A retry may fail in the same way, so it supersedes only an attempt that found no target. A group can
 * fall apart, so that is asked for each volume. */
static bool is_superseded(const struct view *v, size_t i, const char *name)
{
    const Swarm__V1__VolumeMove *move = moving_volume_at(v, i);
    const Swarm__V1__VolumeMove *later;

    while ((later = moving_volume_at(v, ++i)) != NULL) {
        if (later->for_drain && later->source == move->source &&
            (move->target == 0 || later->canceled) && moving_volume_includes(later, name))
            return true;
    }
    return false;
}

/* Return: a service that wants the volume @name moved from @node, preferably one that writes to
 * it; or NULL. */
static const struct view_service *waiting_service(const struct view *v, const char *name,
                                                  const struct view_node *node)
{
    const Swarm__V1__Volume *record = volume_record(v, name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);
    const struct view_service *found = NULL;

    for (size_t i = 0; copy != NULL && i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s == NULL || !volume_drain_wants(v, node, NULL, s, name))
            continue;
        if (!local_volume_is_follower(s->s->spec, name))
            return s;
        found = s;
    }
    return found;
}

const Swarm__V1__VolumeMove *failed_drain_find(const struct view *v, const struct view_node *node,
                                               struct sw_buf *out)
{
    if (!failed_drain_is_possible(v, node))
        return NULL;
    for (size_t i = view_cluster(v)->n_volume_moves; i-- > 0;) {
        const Swarm__V1__VolumeMove *move = moving_volume_at(v, i);

        if (!is_failure(move, node))
            continue;
        for (size_t k = 0; k < move->n_volumes; k++) {
            const struct view_service *s = waiting_service(v, move->volumes[k], node);

            if (s == NULL || is_superseded(v, i, move->volumes[k]))
                continue;
            if (out != NULL)
                sw_buf_printf(out, "%s %s of service %s cannot be moved: %s",
                              folder_noun(move->volumes[k]), move->volumes[k],
                              s->s->spec->annotations->name, move->error);
            return move;
        }
    }
    return NULL;
}
