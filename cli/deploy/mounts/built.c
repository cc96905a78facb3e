/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/mounts/built.h"

#include <unistd.h>

#include "cli/project/path.h"
#include "common/rules/service/volume.h"

static bool is_declared(const json_t *spec, const char *target)
{
    const json_t *value;
    const char *key;

    json_object_foreach(js_get(spec, "Labels"), key, value)
    {
        if (sw_mount_label_is_for(key, target))
            return true;
    }
    return false;
}

/* The image may then have only a copy of those files, as of the samples in a directory for uploads. */
static bool project_has(const struct deploy_mounts *m, const struct project_mount *outer,
                        const char *path)
{
    if (project_git_find(&m->git, outer->path) == nullptr)
        return access(path, F_OK) == 0;
    return project_git_find(&m->git, path) != nullptr ||
           project_contains_any(path, &m->choices->upload) ||
           project_nearest(&m->choices->upload, path) != nullptr;
}

static void label_below(const struct deploy_mounts *m, const struct project_mount *outer)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(outer->spec, PROJECT_MOUNTS), i, mount)
    {
        const char *target = js_str(mount, "Target");
        SW_CLEANUP(sw_free_ptr) char *rest = project_target_below(outer->mount, mount);
        SW_CLEANUP(sw_free_ptr) char *path = nullptr;
        SW_CLEANUP(sw_free_ptr) char *label = nullptr;

        if (rest == nullptr || !js_is(mount, "Type", "volume") ||
            *js_str(mount, "Source") != '\0' || js_get(mount, "VolumeOptions") != nullptr ||
            js_bool(mount, "ReadOnly") || sw_mount_is_node_modules(target) ||
            is_declared(outer->spec, target))
            continue;
        path = project_join(outer->path, rest);
        label = cli_printf(SW_LABEL_MOUNT "%s", target);
        if (!project_has(m, outer, path))
            js_put(js_obj(outer->spec, "Labels"), label, "image");
    }
}

void built_label_mounts(const struct deploy_mounts *m)
{
    for (size_t i = 0; i < m->plan.n_mounts; i++) {
        if (source_builds(m->source, js_str(m->plan.mounts[i].spec, "Name")))
            label_below(m, &m->plan.mounts[i]);
    }
}
