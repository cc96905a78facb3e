/* SPDX-License-Identifier: Apache-2.0
 * plugin.c - split the archive of "docker plugin create" into a config and a layer. */
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "agent/image/stage.h"
#include "common/io/file.h"

static int no_opaque_directories(int dir, struct sw_err *err)
{
    int fd = memfd_create("opaque", MFD_CLOEXEC);

    (void)dir;
    return fd >= 0 ? fd : sw_err_errno(err, errno, "read the plugin's rootfs");
}

/* A symbolic link in the archive would refer to a file of the host. */
static bool has_type(const char *path, mode_t type)
{
    struct stat st;

    return lstat(path, &st) == 0 && (st.st_mode & S_IFMT) == type;
}

int stage_plugin(struct stage *s, int in, struct sw_buf *config, struct staged_blob *b,
                 struct sw_err *err)
{
    char dir[DISK_PATH_MAX];
    char path[DISK_PATH_MAX + 16];

    if (stage_extract(s, in, dir, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "%s/config.json", dir);
    if (!has_type(path, S_IFREG))
        return sw_err_set(err, SW_E_INVALID,
                          "config not found: config.json must be a regular file");
    if (sw_file_read(path, MANIFEST_JSON_MAX, config, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "%s/rootfs", dir);
    if (!has_type(path, S_IFDIR))
        return sw_err_set(err, SW_E_INVALID, "no rootfs found: rootfs must be a directory");
    return stage_folder(s, path, no_opaque_directories, b, err);
}
