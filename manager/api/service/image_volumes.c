/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/image_volumes.h"

#include <string.h>

#include <jansson.h>

#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"
#include "common/rules/service/volume_name.h"
#include "manager/view/service_labels.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/project.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define VOLUMES_MAX  32
#define WARNINGS_MAX 3

static bool has_control_character(const char *text)
{
    while ((unsigned char)*text >= ' ' && *text != 0x7f)
        text++;
    return *text != '\0';
}

static bool is_for_data(const Swarm__V1__Mount *m, const struct sw_labels *labels)
{
    const enum data_mount_kind kind = data_mount_kind(m);

    return !m->read_only && kind != DATA_MOUNT_NONE && kind != DATA_MOUNT_ANONYMOUS &&
           sw_unnamed_mount_is_data(labels, m->target) &&
           sw_mount_use(labels, m->target) == SW_MOUNT_DATA;
}

/* True if @target is below @path, or has the same parent other than the root. */
static bool is_near(const char *target, const char *path)
{
    size_t len = strlen(path);
    SW_CLEANUP(sw_free_ptr) char *parent = NULL;

    while (len > 0 && path[len - 1] == '/')
        len--;
    while (len > 0 && path[len - 1] != '/')
        len--;
    parent = sw_strndup(path, len);
    return sw_container_path_contains(len > 1 ? parent : path, target);
}

/* A mount above @path is always meant for it. Any other is not if the service covers another VOLUME, as
 * with the two of MongoDB. A bind or project mount far from @path is usually for configuration or logs. */
static const Swarm__V1__Mount *mount_meant_for(const Swarm__V1__ServiceSpec *spec, const char *path,
                                               bool covers_another)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const struct sw_labels labels = service_labels(spec);
    const Swarm__V1__Mount *beside = NULL;

    if (!sw_slot_volume_applies(&labels, path) || !sw_unnamed_mount_is_data(&labels, path) ||
        local_volume_has_mount_at(c, path) || sw_mount_use(&labels, path) != SW_MOUNT_DATA)
        return NULL;
    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (!is_for_data(m, &labels))
            continue;
        if (sw_container_path_contains(m->target, path))
            return m;
        if (beside == NULL &&
            ((data_mount_kind(m) != DATA_MOUNT_BIND && !volume_mount_is_of_project(m)) ||
             is_near(m->target, path)))
            beside = m;
    }
    return covers_another ? NULL : beside;
}

void image_volumes_warn(const char *volumes, const Swarm__V1__ServiceSpec *spec,
                        const Swarm__V1__ServiceSpec *was, struct sw_strs *out)
{
    json_auto_t *list = volumes != NULL ? json_loads(volumes, 0, NULL) : NULL;
    const size_t n = SW_MIN(json_array_size(list), (size_t)VOLUMES_MAX);
    const size_t limit = out->n + WARNINGS_MAX;
    bool covers_one = false;

    if (n == 0 || (was != NULL && pb_equal(spec->task, was->task)))
        return;
    for (size_t i = 0; i < n; i++) {
        const char *path = json_string_value(json_array_get(list, i));

        if (path == NULL || has_control_character(path))
            return;
        covers_one |= !sw_container_path_is_temporary(path) &&
                      local_volume_has_mount_at(spec->task->container, path);
    }
    for (size_t i = 0; i < n && out->n < limit; i++) {
        const char *path = json_string_value(json_array_get(list, i));
        const Swarm__V1__Mount *m = mount_meant_for(spec, path, covers_one);

        if (m != NULL)
            sw_strs_take(
                out, sw_asprintf(
                         "The image declares VOLUME %s, and the mount at %s does not hold what is "
                         "written there. Each replica keeps that in a local volume of its own.",
                         path, m->target));
    }
}
