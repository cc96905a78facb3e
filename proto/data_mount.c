/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/data_mount.h"

#include <string.h>

#include "common/base/macro.h"

/* Each with all that is below it. */
static const char *const system_trees[] = {
    "/boot",
    "/dev",
    "/etc/localtime",
    "/etc/machine-id",
    "/etc/timezone",
    "/lib/modules",
    "/proc",
    "/run",
    "/sys",
    "/usr/lib/modules",
    "/var/lock",
    "/var/run",
    "/var/lib/containerd",
};

/* Monitoring and backup tools mount these. A folder below one of them may be a service's own. */
static const char *const system_folders[] = {
    "/",
    "/etc",
    "/tmp",
    "/usr",
    "/var",
    "/var/lib",
    "/var/lib/docker",
    "/var/lib/docker/containers",
    "/var/lib/docker/volumes",
    "/var/lib/swarm",
    "/var/lib/swarm/containers",
    "/var/lib/swarm/volumes",
    "/var/log",
};

static bool ends_with(const char *text, size_t len, const char *suffix)
{
    size_t n = strlen(suffix);

    return len >= n && memcmp(text + len - n, suffix, n) == 0;
}

bool data_mount_is_system_path(const char *path)
{
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/')
        len--;
    for (size_t i = 0; i < SW_ARRAY_LEN(system_trees); i++) {
        size_t n = strlen(system_trees[i]);

        if (strncmp(path, system_trees[i], n) == 0 && (path[n] == '\0' || path[n] == '/'))
            return strncmp(path, "/run/media/", strlen("/run/media/")) != 0; /* mounted disks */
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(system_folders); i++) {
        if (len == strlen(system_folders[i]) && memcmp(path, system_folders[i], len) == 0)
            return true;
    }
    return ends_with(path, len, ".sock") || ends_with(path, len, ".socket");
}

const char *data_mount_option(const Swarm__V1__Mount *m, const char *key)
{
    for (size_t i = 0; i < m->n_volume_driver_opts; i++) {
        if (strcmp(m->volume_driver_opts[i]->key, key) == 0)
            return m->volume_driver_opts[i]->value;
    }
    return "";
}

static bool has_flag(const char *flags, const char *flag)
{
    for (;;) {
        size_t len = strcspn(flags, ",");

        if (len == strlen(flag) && memcmp(flags, flag, len) == 0)
            return true;
        if (flags[len] == '\0')
            return false;
        flags += len + 1;
    }
}

static enum data_mount_kind volume_kind(const Swarm__V1__Mount *m)
{
    if (m->replicated)
        return DATA_MOUNT_REPLICATED;
    if (m->volume_driver[0] != '\0' && strcmp(m->volume_driver, "local") != 0)
        return DATA_MOUNT_EXTERNAL;
    if (m->n_volume_driver_opts == 0)
        return m->source[0] != '\0' ? DATA_MOUNT_NAMED : DATA_MOUNT_ANONYMOUS;
    if (has_flag(data_mount_option(m, "o"), "bind") || has_flag(data_mount_option(m, "o"), "rbind"))
        return data_mount_is_system_path(data_mount_option(m, "device")) ? DATA_MOUNT_NONE
                                                                         : DATA_MOUNT_FOLDER;
    return strcmp(data_mount_option(m, "type"), "tmpfs") == 0 ? DATA_MOUNT_NONE
                                                              : DATA_MOUNT_EXTERNAL;
}

enum data_mount_kind data_mount_kind(const Swarm__V1__Mount *m)
{
    if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME)
        return volume_kind(m);
    return m->type == SWARM__V1__MOUNT__TYPE__BIND && !data_mount_is_system_path(m->source)
               ? DATA_MOUNT_BIND
               : DATA_MOUNT_NONE;
}

const char *data_mount_host_path(const Swarm__V1__Mount *m)
{
    enum data_mount_kind kind = data_mount_kind(m);

    if (kind == DATA_MOUNT_FOLDER)
        return data_mount_option(m, "device");
    return kind == DATA_MOUNT_BIND ? m->source : NULL;
}
