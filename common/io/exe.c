/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/exe.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool sw_exe_is_replaced(pid_t pid, const char *path)
{
    struct stat installed;
    struct stat running;
    char exe[64];

    (void)snprintf(exe, sizeof(exe), "/proc/%d/exe", (int)pid); /* works for a deleted file too */
    return stat(path, &installed) == 0 && stat(exe, &running) == 0 &&
           (installed.st_dev != running.st_dev || installed.st_ino != running.st_ino);
}

bool sw_exe_is_deleted(pid_t pid)
{
    char exe[64], target[PATH_MAX] = "";

    (void)snprintf(exe, sizeof(exe), "/proc/%d/exe", (int)pid);
    return readlink(exe, target, sizeof(target) - 1) > 0 && strstr(target, " (deleted)") != NULL;
}

/* @line: "ADDRESSES rwxp OFFSET DEVICE INODE PATH". Source: proc_pid_maps(5). Shared memory and
 * memfds are marked as deleted too. */
static bool is_deleted_library(const char *line)
{
    const char *name = strrchr(line, '/');

    return name != NULL && strstr(line, " r-xp ") != NULL && strstr(name, ".so") != NULL &&
           strstr(name, "/memfd:") == NULL && strstr(name, " (deleted)\n") != NULL;
}

bool sw_exe_has_deleted_library(pid_t pid)
{
    char path[64], line[PATH_MAX + 128];
    bool found = false;
    FILE *maps;

    (void)snprintf(path, sizeof(path), "/proc/%d/maps", (int)pid);
    maps = fopen(path, "re");
    if (maps == NULL)
        return false;
    while (!found && fgets(line, sizeof(line), maps) != NULL)
        found = is_deleted_library(line);
    (void)fclose(maps);
    return found;
}
