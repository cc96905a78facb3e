/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/policy.h"

#include "common/base/macro.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/record.h"
#include "manager/volume/restored.h"
#include "proto/pb.h"

static const char *cluster_default(const struct view *v, const char *key)
{
    return view_label(view_annotations(VIEW_CLUSTER, view_cluster(v)), key);
}

bool volume_policy_defaults_changed(const Swarm__V1__Cluster *before,
                                    const Swarm__V1__Cluster *after)
{
    return before == NULL || after == NULL || !pb_equal(before->spec, after->spec);
}

bool volume_policy_follows(const Swarm__V1__ServiceSpec *spec)
{
    const char *label = view_label(spec->annotations, SW_LABEL_FOLLOW_VOLUME);

    return !mode_is_global(spec) &&
           (label == NULL || sw_setting_value(SW_LABEL_FOLLOW_VOLUME, label));
}

uint64_t volume_policy_replicas_per_node(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__Placement *p = spec->task->placement;

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        const Swarm__V1__PortConfig *port = spec->endpoint->ports[i];

        if (port->mode == SWARM__V1__PORT_CONFIG__MODE__HOST && port->published != 0)
            return 1;
    }
    return p != NULL ? p->max_replicas : 0;
}

bool volume_policy_home_is_full(const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__VolumeCopy *home, uint64_t last)
{
    const Swarm__V1__VolumeUser *user =
        volume_users_find(home->users, home->n_users, spec->annotations->name);
    const uint64_t most = volume_policy_replicas_per_node(spec);

    return most != 0 && user != NULL && user->n_slots >= most && user->slots[most - 1] <= last;
}

bool volume_policy_spreads(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__Placement *p = spec->task->placement;

    return volume_policy_replicas_per_node(spec) != 0 || (p != NULL && p->n_spread > 0);
}

/* Return: -1 if @spec (may be NULL) leaves the decision to other services. */
static int64_t own_wait_ns(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Volume *record,
                           int64_t default_ns)
{
    const char *label = spec != NULL ? view_label(spec->annotations, SW_LABEL_LOST_VOLUME) : NULL;

    if (label != NULL)
        return sw_lost_volume_ns(label);
    return spec == NULL || (record != NULL && local_volume_is_follower(spec, record->name))
               ? -1
               : default_ns;
}

int64_t volume_policy_wait_ns(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy)
{
    const int64_t default_ns = sw_lost_volume_ns(cluster_default(v, SW_LABEL_LOST_VOLUME));
    int64_t wait_ns = own_wait_ns(spec, record, default_ns);

    if (volume_restored_is_unused(v, copy) ||
        (copy != NULL && node_reboot_of(v, copy->node) != NULL))
        return SW_LOST_VOLUME_WAIT;
    for (size_t i = 0; copy != NULL && i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s != NULL)
            wait_ns = SW_MAX(wait_ns, own_wait_ns(s->s->spec, record, default_ns));
    }
    return wait_ns >= 0 ? wait_ns : default_ns;
}

bool volume_policy_drain_moves(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    struct sw_labels labels = service_labels(spec);
    const char *value = cluster_default(v, SW_LABEL_DRAIN_VOLUME);

    if (sw_label_get(&labels, SW_LABEL_DRAIN_VOLUME) != NULL)
        return sw_drain_moves_volumes(&labels);
    if (!volume_policy_follows(spec))
        return false;
    if (value != NULL)
        return sw_setting_value(SW_LABEL_DRAIN_VOLUME, value) != 0;
    return volume_policy_wait_ns(v, spec, NULL, NULL) != 0;
}

bool volume_policy_drain_moves_copy(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                    const Swarm__V1__Volume *record,
                                    const Swarm__V1__VolumeCopy *copy)
{
    bool has_writer = false;

    if (!volume_policy_drain_moves(v, spec))
        return false;
    if (copy == NULL || view_label(spec->annotations, SW_LABEL_DRAIN_VOLUME) != NULL ||
        !local_volume_is_follower(spec, record->name))
        return true;
    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s == NULL || local_volume_is_follower(s->s->spec, record->name))
            continue;
        if (volume_policy_drain_moves(v, s->s->spec))
            return true;
        has_writer = true;
    }
    return !has_writer;
}
