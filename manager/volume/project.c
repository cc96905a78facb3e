/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/project.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/placement.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/project_labels.h"
#include "manager/view/label/list.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"

#define GROUP_VOLUMES_MAX 256

bool volume_mount_is_of_project(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME &&
           label_list_find(m->volume_labels, m->n_volume_labels, SW_LABEL_PROJECT_PATH) != NULL;
}

bool volume_is_of_project(const Swarm__V1__TaskSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (volume_mount_is_of_project(c->mounts[i]) && strcmp(c->mounts[i]->source, name) == 0)
            return true;
    }
    return false;
}

bool volume_project_is_unwritten(const struct view *v, const Swarm__V1__TaskSpec *spec,
                                 const char *name)
{
    const Swarm__V1__Volume *record = volume_record(v, name);

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (record->copies[i]->has_data)
            return false;
    }
    return volume_is_of_project(spec, name);
}

void volume_group_names(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const char *at = view_label(spec->annotations, SW_LABEL_VOLUME_GROUP);

    while (at != NULL && *at != '\0' && out->n < GROUP_VOLUMES_MAX) {
        const size_t len = strcspn(at, ", ");

        if (len > 0 && !folder_is_name(at))
            sw_strs_take(out, sw_strndup(at, len));
        at += len + (at[len] != '\0');
    }
}

static bool have_same_label(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b,
                            const char *key)
{
    const char *first = view_label(a->annotations, key), *second = view_label(b->annotations, key);

    return first != NULL && second != NULL && *first != '\0' && strcmp(first, second) == 0;
}

bool volume_services_share_node(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b)
{
    return have_same_label(a, b, SW_LABEL_VOLUME_GROUP) ||
           have_same_label(a, b, SW_LABEL_NODE_GROUP);
}
