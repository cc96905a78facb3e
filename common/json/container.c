/* SPDX-License-Identifier: Apache-2.0 */
#include "common/json/container.h"

#include "common/json/table.h"
#include "swarm/v1/objects.pb-c.h"

/* ---- mounts ---------------------------------------------------------------------------------- */

static const char *const mount_types[] = { "bind",    "volume", "tmpfs", "npipe",
                                           "cluster", "image",  NULL };

static const char *const propagations[] = { "private", "rprivate", "shared", "rshared",
                                            "slave",   "rslave",   NULL };
static const char *const consistencies[] = { "default", "consistent", "cached", "delegated", NULL };
static const char *const drivers[] = { "local", NULL };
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

static const struct codec_field driver_fields[] = {
    F_ONE_OF(M, volume_driver, "Name", drivers, "volume driver not supported by swarmd"),
    F_KEYS(M, volume_driver_opts, "Options", volume_options),
};
static const struct codec codec_driver =
    CODEC("Driver", swarm__v1__mount__descriptor, driver_fields);

static const struct codec_field volume_fields[] = {
    F(M, volume_nocopy, "NoCopy", CODEC_BOOL),
    F_LIST(M, volume_labels, "Labels", CODEC_LABELS),
    F_FORMER(M, volume_subpath, "Subpath", CODEC_STRING),
    { .json = "DriverConfig", .kind = CODEC_PART, .sub = &codec_driver },
};
static const struct codec codec_volume =
    CODEC("VolumeOptions", swarm__v1__mount__descriptor, volume_fields);

static const struct codec_field tmpfs_fields[] = {
    F(M, tmpfs_size, "SizeBytes", CODEC_I64),
    F(M, tmpfs_mode, "Mode", CODEC_U32),
};
static const struct codec codec_tmpfs =
    CODEC("TmpfsOptions", swarm__v1__mount__descriptor, tmpfs_fields);

static const struct codec_field mount_fields[] = {
    F_ENUM(M, type, "Type", mount_types, "invalid MountType"),
    F(M, source, "Source", CODEC_STRING),
    F(M, target, "Target", CODEC_STRING),
    F(M, read_only, "ReadOnly", CODEC_BOOL),
    F_ONE_OF(M, consistency, "Consistency", consistencies, "invalid MountConsistency"),
    F_PART_IF(M, has_bind_options, "BindOptions", codec_bind),
    F_PART_IF(M, has_volume_options, "VolumeOptions", codec_volume),
    F_PART_IF(M, has_tmpfs_options, "TmpfsOptions", codec_tmpfs),
    F_REFUSED("ClusterOptions"),
    F_REFUSED("ImageOptions"),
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
