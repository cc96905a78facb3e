/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/exe.h"

#include <stdio.h>
#include <sys/stat.h>

bool sw_exe_is_replaced(pid_t pid, const char *path)
{
    struct stat installed;
    struct stat running;
    char exe[64];

    (void)snprintf(exe, sizeof(exe), "/proc/%d/exe", (int)pid); /* works for a deleted file too */
    return stat(path, &installed) == 0 && stat(exe, &running) == 0 &&
           (installed.st_dev != running.st_dev || installed.st_ino != running.st_ino);
}
