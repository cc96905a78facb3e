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

static int64_t wait_ns_or(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                          int64_t default_ns)
{
    const char *label = view_label(spec->annotations, SW_LABEL_LOST_VOLUME);
    int64_t wait_ns;

    if (volume_restored_is_unused(v, copy) ||
        (copy != NULL && node_reboot_of(v, copy->node) != NULL))
        return SW_LOST_VOLUME_WAIT;
    if (label != NULL)
        return sw_lost_volume_ns(label);
    label = cluster_default(v, SW_LABEL_LOST_VOLUME);
    wait_ns = label != NULL ? sw_lost_volume_ns(label) : default_ns;
    for (size_t i = 0; copy != NULL && i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        label = s != NULL ? view_label(s->s->spec->annotations, SW_LABEL_LOST_VOLUME) : NULL;
        if (label != NULL)
            wait_ns = SW_MAX(wait_ns, sw_lost_volume_ns(label));
    }
    return wait_ns;
}

int64_t volume_policy_wait_ns(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy)
{
    return wait_ns_or(v, spec, record, copy, sw_lost_volume_ns(NULL));
}

bool volume_policy_awaits_blank(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy)
{
    return wait_ns_or(v, spec, record, copy, 0) == SW_LOST_VOLUME_WAIT;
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
    if (!volume_policy_drain_moves(v, spec))
        return false;
    if (copy == NULL || view_label(spec->annotations, SW_LABEL_DRAIN_VOLUME) != NULL ||
        !local_volume_is_follower(spec, record->name))
        return true;
    if (volume_copy_was_only_read(v, copy))
        return false;
    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s != NULL && !local_volume_is_follower(s->s->spec, record->name) &&
            volume_policy_drain_moves(v, s->s->spec))
            return true;
    }
    return !volume_copy_has_writer(v, record, copy);
}
