/* SPDX-License-Identifier: Apache-2.0 */
#include "common/json/container.h"

#include <string.h>

#include "common/base/path.h"
#include "common/json/member.h"
#include "common/json/table.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"

/* ---- mounts ---------------------------------------------------------------------------------- */

static const char *const mount_types[] = { "bind",    "volume", "tmpfs", "npipe",
                                           "cluster", "image",  NULL };

static const char *const propagations[] = { "private", "rprivate", "shared", "rshared",
                                            "slave",   "rslave",   NULL };
static const char *const consistencies[] = { "default", "consistent", "cached", "delegated", NULL };
static const char *const volume_options[] = { "type", "o", "device", NULL }; /* as in mount(8) */

typedef Swarm__V1__Mount M;
static const struct codec_field bind_fields[] = {
    F_ONE_OF(M, propagation, "Propagation", propagations, "invalid MountPropagation"),
    F(M, non_recursive, "NonRecursive", CODEC_BOOL),
    F(M, create_mountpoint, "CreateMountpoint", CODEC_BOOL),
    F(M, read_only_top, "ReadOnlyNonRecursive", CODEC_BOOL),
    /* Read-only bind mounts are always recursive, or else the mount fails. */
    F(M, read_only_all, "ReadOnlyForceRecursive", CODEC_BOOL),
};
static const struct codec codec_bind =
    CODEC("BindOptions", swarm__v1__mount__descriptor, bind_fields);

static const struct codec_field local_driver_fields[] = {
    F(M, volume_driver, "Name", CODEC_STRING),
    F_KEYS(M, volume_driver_opts, "Options", volume_options),
};
static const struct codec codec_local_driver =
    CODEC("Driver", swarm__v1__mount__descriptor, local_driver_fields);

static const struct codec_field driver_fields[] = {
    F(M, volume_driver, "Name", CODEC_STRING),
    F_LIST(M, volume_driver_opts, "Options", CODEC_LABELS),
};
static const struct codec codec_driver =
    CODEC("Driver", swarm__v1__mount__descriptor, driver_fields);

/* Only the options of the local driver are known. */
static int read_driver(void *msg, const json_t *v, struct sw_err *err)
{
    const char *name = docker_json_str(v, "Name");

    if (!sw_driver_is_plugin(name))
        return codec_read(&codec_local_driver, msg, v, err);
    if (!sw_plugin_name_is_valid(name) && !codec_was_taken("Name", docker_json_get(v, "Name")))
        return sw_err_set(err, SW_E_INVALID, "invalid name of a volume driver: \"%s\"", name);
    return codec_read(&codec_driver, msg, v, err);
}

static int write_driver(const void *msg, json_t *o, const char *name)
{
    json_auto_t *driver = codec_write(&codec_driver, msg);

    return driver != NULL && json_object_size(driver) == 0 ? 0 : json_object_set(o, name, driver);
}

static int read_subpath(void *msg, const json_t *v, struct sw_err *err)
{
    const char *path = json_string_value(v);
    M *m = msg;

    if (path == NULL)
        return codec_type_error(v, NULL, "string", err);
    if (path[0] == '\0')
        return 0;
    if (!sw_path_is_local(path) && !codec_was_taken(NULL, v))
        return sw_err_set(
            err, SW_E_INVALID,
            "invalid mount config: subpath must be a relative path within the volume");
    m->subpath_enabled = m->type == SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->volume_subpath, path);
    return 0;
}

static int write_subpath(const void *msg, json_t *o, const char *name)
{
    const M *m = msg;

    return m->volume_subpath[0] == '\0'
               ? 0
               : json_object_set_new(o, name, json_string(m->volume_subpath));
}

static int read_image_subpath(void *msg, const json_t *v, struct sw_err *err)
{
    M *m = msg;

    if (m->type == SWARM__V1__MOUNT__TYPE__IMAGE || json_string_length(v) == 0 ||
        !codec_ignore(NULL))
        return read_subpath(msg, v, err);
    m->has_image_options = false;
    return 0;
}

static const struct codec_field image_fields[] = {
    F_CUSTOM("Subpath", read_image_subpath, write_subpath),
};
static const struct codec codec_image =
    CODEC("ImageOptions", swarm__v1__mount__descriptor, image_fields);

static const struct codec_field volume_fields[] = {
    F(M, volume_nocopy, "NoCopy", CODEC_BOOL),
    F_LIST(M, volume_labels, "Labels", CODEC_LABELS),
    F_CUSTOM("Subpath", read_subpath, write_subpath),
    F_CUSTOM("DriverConfig", read_driver, write_driver),
};
static const struct codec codec_volume =
    CODEC("VolumeOptions", swarm__v1__mount__descriptor, volume_fields);

/* [["exec"]]. Docker allows only exec and noexec, so the last one decides. */
static int read_tmpfs_options(void *msg, const json_t *v, struct sw_err *err)
{
    M *m = msg;

    if (!json_is_array(v))
        return codec_type_error(v, NULL, "[][]string", err);
    for (size_t i = 0; i < json_array_size(v); i++) {
        const json_t *option = json_array_get(v, i);
        const char *name = json_string_value(json_array_get(option, 0));

        if (name == NULL)
            return codec_type_error(option, NULL, "[]string", err);
        if (json_array_size(option) > 1 ||
            (strcmp(name, "exec") != 0 && strcmp(name, "noexec") != 0)) {
            if (codec_ignore(name))
                continue;
            return sw_err_set(err, SW_E_INVALID,
                              "invalid mount config for type \"tmpfs\": invalid option: %s", name);
        }
        pb_set_string(&m->tmpfs_options, name);
    }
    return 0;
}

static int write_tmpfs_options(const void *msg, json_t *o, const char *name)
{
    const M *m = msg;

    return m->tmpfs_options[0] == '\0'
               ? 0
               : json_object_set_new(o, name, json_pack("[[s]]", m->tmpfs_options));
}

static const struct codec_field tmpfs_fields[] = {
    F(M, tmpfs_size, "SizeBytes", CODEC_I64),
    F(M, tmpfs_mode, "Mode", CODEC_U32),
    F_CUSTOM("Options", read_tmpfs_options, write_tmpfs_options),
};
static const struct codec codec_tmpfs =
    CODEC("TmpfsOptions", swarm__v1__mount__descriptor, tmpfs_fields);

static const struct codec_field mount_fields[] = {
    F_ENUM(M, type, "Type", mount_types, "invalid MountType"),
    F(M, source, "Source", CODEC_STRING),
    F(M, target, "Target", CODEC_STRING),
    F(M, read_only, "ReadOnly", CODEC_BOOL),
    F_ONE_OF_OR_IGNORED(M, consistency, "Consistency", consistencies, "invalid MountConsistency"),
    F_PART_IF(M, has_bind_options, "BindOptions", codec_bind),
    F_PART_IF(M, has_volume_options, "VolumeOptions", codec_volume),
    F_PART_IF(M, has_tmpfs_options, "TmpfsOptions", codec_tmpfs),
    F_PART_IF(M, has_image_options, "ImageOptions", codec_image),
    F_IGNORED("ClusterOptions"),
};
const struct codec codec_mount = CODEC("Mount", swarm__v1__mount__descriptor, mount_fields);

/* ---- health, limits -------------------------------------------------------------------------- */

typedef Swarm__V1__HealthConfig Health;
static const struct codec_field health_fields[] = {
    F_LIST(Health, test, "Test", CODEC_STRINGS),
    F(Health, interval_ns, "Interval", CODEC_I64),
    F(Health, timeout_ns, "Timeout", CODEC_I64),
    F(Health, start_period_ns, "StartPeriod", CODEC_I64),
    F(Health, start_interval_ns, "StartInterval", CODEC_I64),
    F(Health, retries, "Retries", CODEC_I32),
};
const struct codec codec_health =
    CODEC("HealthConfig", swarm__v1__health_config__descriptor, health_fields);

static const struct codec_field ulimit_fields[] = {
    F(Swarm__V1__Ulimit, name, "Name", CODEC_STRING),
    F_ALWAYS(Swarm__V1__Ulimit, hard, "Hard", CODEC_I64),
    F_ALWAYS(Swarm__V1__Ulimit, soft, "Soft", CODEC_I64),
};
const struct codec codec_ulimit = CODEC("Ulimit", swarm__v1__ulimit__descriptor, ulimit_fields);
