/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/data_places/backup_choice.h"

#include <string.h>

#include "common/rules/service/backup.h"
#include "manager/view/service_labels.h"

static const char *label_in(Swarm__V1__Label **labels, size_t n)
{
    return view_label(&(Swarm__V1__Annotations){ .labels = labels, .n_labels = n },
                      SW_LABEL_BACKUP);
}

static const char *label_at(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const char *value = NULL;

    for (size_t i = 0; c != NULL && value == NULL && i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->target, target) == 0)
            value = label_in(c->mounts[i]->volume_labels, c->mounts[i]->n_volume_labels);
    }
    if (c != NULL && value == NULL)
        value = label_in(c->labels, c->n_labels);
    return value != NULL ? value : view_label(spec->annotations, SW_LABEL_BACKUP);
}

enum sw_folder_backup backup_choice_of(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const struct sw_labels labels = service_labels(spec);

    return sw_folder_backup(&labels, target, label_at(spec, target));
}
