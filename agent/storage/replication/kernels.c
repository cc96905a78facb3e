/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/kernels.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/base/problem/problem.h"
#include "common/base/alloc.h"

/* A removed kernel may leave its directory of modules behind, so it must also have an image. */
static struct kernel_release newest_installed(const char *root)
{
    SW_CLEANUP(sw_free_ptr) char *modules = sw_asprintf("%s/lib/modules", root);
    struct kernel_release newest = { "" };
    DIR *dir = opendir(modules);
    const struct dirent *entry;

    if (dir == NULL)
        return newest;
    while ((entry = readdir(dir)) != NULL) {
        SW_CLEANUP(sw_free_ptr)
        char *image = sw_asprintf("%s/boot/vmlinuz-%s", root, entry->d_name);

        if (strverscmp(entry->d_name, newest.name) > 0 && access(image, F_OK) == 0)
            (void)snprintf(newest.name, sizeof(newest.name), "%s", entry->d_name);
    }
    (void)closedir(dir);
    return newest;
}

/* Return: false also if the list can't be read, as while the kernel is being installed. */
static bool list_lacks_drbd(const char *root, const char *release, const char *list)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/lib/modules/%s/%s", root, release, list);
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;
    bool found = false;

    if (file == NULL)
        return false;
    while (!found && getline(&line, &size, file) >= 0)
        found = strstr(line, "/drbd.ko") != NULL;
    free(line);
    (void)fclose(file);
    return !found;
}

struct kernel_release kernels_newest_without_drbd(const char *root)
{
    struct kernel_release newest = newest_installed(root);
    struct utsname running;

    if (uname(&running) < 0 || strcmp(running.release, newest.name) == 0 ||
        !list_lacks_drbd(root, newest.name, "modules.dep") ||
        !list_lacks_drbd(root, newest.name, "modules.builtin"))
        newest.name[0] = '\0';
    return newest;
}

void kernels_update_problem(const struct kernel_release *lacking, bool has_copy)
{
    if (has_copy && lacking->name[0] != '\0')
        problem_set("drbd-module", 0, PROBLEM_WARNING,
                    "Linux %.64s has no module drbd, so this node's replicated volumes will not "
                    "work after a reboot: run \"swarm node add --replication\" for this node again",
                    lacking->name);
    else
        problem_clear("drbd-module", 0);
}
