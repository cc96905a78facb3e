/* SPDX-License-Identifier: Apache-2.0
 * mounts.c - Compose's meaning of host paths and mounts without a source. A mount that is already
 * deployed stays as it is, because its replacement could be empty. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/deploy/plan/steps.h"
#include "cli/project/plan.h"
#include "common/base/macro.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"

#define CREATES "BindOptions.CreateMountpoint"

static const json_t *deployed_mount(const struct deploy_plan *p, const json_t *spec,
                                    const char *target)
{
    const json_t *service = json_object_get(p->cluster->services, js_str(spec, "Name"));
    const json_t *old;
    size_t i;

    json_array_foreach(js_get(service, "Spec." PROJECT_MOUNTS), i, old)
    {
        if (sw_container_path_equal(js_str(old, "Target"), target))
            return old;
    }
    return NULL;
}

/* ---- host paths ------------------------------------------------------------------------------ */

bool plan_writes_host_path(const json_t *mount)
{
    return js_is(mount, "Type", "bind") && !js_bool(mount, "ReadOnly") &&
           !text_suffix(js_str(mount, "Source"), ".sock");
}

/* A directory in place of one of these would damage the node. */
static bool is_system_path(const char *path)
{
    static const char *const trees[] = { "/dev",          "/etc/localtime", "/etc/machine-id",
                                         "/etc/timezone", "/proc",          "/run",
                                         "/sys",          "/var/run" };

    for (size_t i = 0; i < SW_ARRAY_LEN(trees); i++) {
        if (sw_container_path_contains(trees[i], path))
            return true;
    }
    return false;
}

static bool project_writes_to(const struct deploy_plan *p, const char *path)
{
    const json_t *spec, *mount;
    size_t i, k;

    json_array_foreach(p->services, i, spec)
    {
        json_array_foreach(js_get(spec, PROJECT_MOUNTS), k, mount)
        {
            if (plan_writes_host_path(mount) &&
                sw_container_path_equal(js_str(mount, "Source"), path))
                return true;
        }
    }
    return false;
}

/* If swarmd's node lacks one of these, the container starts without the mount. */
static bool is_optional_file(const struct deploy_plan *p, const char *path)
{
    return p->cluster->is_swarmd && text_prefix(path, "/etc/") && is_system_path(path);
}

static bool may_create_directory(const struct deploy_plan *p, const json_t *mount)
{
    const char *source = js_str(mount, "Source");

    return !is_system_path(source) && !text_suffix(source, ".sock") &&
           (js_bool(mount, "ReadOnly") || project_writes_to(p, source));
}

/* The deployed service may have been rejected for the lack of a path that it only reads. */
static bool may_have_failed_on(const struct deploy_plan *p, const char *service,
                               const json_t *mount)
{
    const char *source = js_str(mount, "Source");

    return js_is(p->cluster->record, "State", "failed") &&
           js_is(p->cluster->record, "Failure.Service", service) &&
           (is_optional_file(p, source) || !project_writes_to(p, source));
}

static void create_host_path(struct deploy_plan *p, const json_t *spec, json_t *mount,
                             const json_t *old)
{
    const char *name = js_str(spec, "Name");
    const char *source = js_str(mount, "Source");
    const char *target = js_str(mount, "Target");

    if (!js_array_has(json_object_get(p->source->creatable, name), target))
        return;
    if (js_is(old, "Source", source) &&
        (js_bool(old, CREATES) || !may_have_failed_on(p, name, mount))) {
        if (js_bool(old, CREATES))
            js_set_bool(mount, CREATES, true);
    } else if (is_optional_file(p, source)) {
        js_set_bool(mount, CREATES, true);
    } else if (may_create_directory(p, mount)) {
        js_set_bool(mount, CREATES, true);
        strv_take(
            &p->notes,
            cli_printf(
                "%s: not sent; service %s gets an empty directory if its node lacks this path",
                source, name));
    }
}

/* ---- mounts without a source ----------------------------------------------------------------- */

/* Return: the value of the label for the mount at @target; "" if there is none. */
static const char *declared_use(const json_t *spec, const char *target)
{
    const json_t *value;
    const char *key;

    json_object_foreach(js_get(spec, "Labels"), key, value)
    {
        if (sw_mount_label_is_for(key, target))
            return js_text(value);
    }
    return "";
}

static void adapt_sourceless(const struct deploy_plan *p, const json_t *spec, json_t *mount,
                             const json_t *old)
{
    const char *target = js_str(mount, "Target");
    SW_CLEANUP(sw_free_ptr)
    char *prefix = project_volume_name(js_str(spec, "Name"), target + (*target == '/'));
    SW_CLEANUP(sw_free_ptr) char *name = cli_printf("%s.{{.Task.Slot}}", prefix);
    const char *use = declared_use(spec, target);

    /* Release 1.9 wrote the name into the mount, and its removal would replace the tasks. */
    if (js_is(old, "Source", name) && strcmp(use, "disposable") != 0) {
        js_set_str(mount, "Source", name);
        js_put(js_obj(mount, "VolumeOptions.Labels"), STACK_LABEL, p->command->stack);
    }
}

void plan_adapt_mounts(struct deploy_plan *p, json_t *spec, json_t *relative)
{
    json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, PROJECT_MOUNTS), i, mount)
    {
        const json_t *old = deployed_mount(p, spec, js_str(mount, "Target"));

        if (js_is(mount, "Type", "bind") &&
            json_object_get(relative, js_str(mount, "Target")) == NULL)
            create_host_path(p, spec, mount, old);
        /* Named volumes and project mounts have options. */
        else if (js_is(mount, "Type", "volume") && js_get(mount, "VolumeOptions") == NULL)
            adapt_sourceless(p, spec, mount, old);
        /* "stack deploy" keeps a trailing slash, and its removal would replace the tasks. */
        if (old != NULL && js_is(old, "Source", js_str(mount, "Source")) &&
            js_get(mount, "VolumeOptions.Subpath") == NULL)
            js_set_str(mount, "Target", js_str(old, "Target"));
    }
}

bool plan_may_write_data(const json_t *spec)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, PROJECT_MOUNTS), i, mount)
    {
        const char *source = js_str(mount, "Source");
        const char *target = js_str(mount, "Target");
        const bool is_of_task =
            *source == '\0' && (sw_mount_is_node_modules(target) ||
                                strcmp(declared_use(spec, target), "disposable") == 0);

        if (js_is(mount, "Type", "bind")
                ? plan_writes_host_path(mount) &&
                      (!is_system_path(source) || text_prefix(source, "/run/media/"))
                : !js_is(mount, "Type", "tmpfs") && !js_bool(mount, "ReadOnly") && !is_of_task)
            return true;
    }
    return false;
}
