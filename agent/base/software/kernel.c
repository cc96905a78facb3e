/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/software/kernel.h"

#include <dirent.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "common/base/alloc.h"

#define MODULE(state) SWARM__V1__NODE_SOFTWARE__MODULE__##state

struct kernel_release kernel_running(void)
{
    struct kernel_release running = { "" };
    struct utsname system;

    if (uname(&system) == 0)
        (void)snprintf(running.name, sizeof(running.name), "%s", system.release);
    return running;
}

/* Debian and openSUSE have the image in /boot. Arch has it only beside the modules. */
static bool stat_image(const char *root, const char *release, struct stat *out)
{
    SW_CLEANUP(sw_free_ptr) char *in_boot = sw_asprintf("%s/boot/vmlinuz-%s", root, release);
    SW_CLEANUP(sw_free_ptr) char *beside = sw_asprintf("%s/lib/modules/%s/vmlinuz", root, release);

    return stat(in_boot, out) == 0 || stat(beside, out) == 0;
}

/* The name goes into JSON, which must be UTF-8. */
static bool is_printable(const char *name)
{
    while (*name > ' ' && *name <= '~')
        name++;
    return *name == '\0';
}

/* A removed kernel may leave its directory of modules behind, so it must also have an image. */
struct kernel_release kernel_newest(const char *root)
{
    SW_CLEANUP(sw_free_ptr) char *modules = sw_asprintf("%s/lib/modules", root);
    struct kernel_release newest = { "" };
    DIR *dir = opendir(modules);
    const struct dirent *entry;
    struct stat image;

    if (dir == NULL)
        return newest;
    while ((entry = readdir(dir)) != NULL) {
        if (entry->d_name[0] != '.' && is_printable(entry->d_name) &&
            strverscmp(entry->d_name, newest.name) > 0 && stat_image(root, entry->d_name, &image))
            (void)snprintf(newest.name, sizeof(newest.name), "%s", entry->d_name);
    }
    (void)closedir(dir);
    return newest;
}

static Swarm__V1__NodeSoftware__Module search_list(const char *root, const char *release,
                                                   const char *list)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/lib/modules/%s/%s", root, release, list);
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;
    bool found = false;

    if (file == NULL)
        return MODULE(UNKNOWN);
    while (!found && getline(&line, &size, file) >= 0)
        found = strstr(line, "/drbd.ko") != NULL;
    free(line);
    (void)fclose(file);
    return found ? MODULE(PRESENT) : MODULE(ABSENT);
}

Swarm__V1__NodeSoftware__Module kernel_drbd(const char *root, const char *release)
{
    const Swarm__V1__NodeSoftware__Module loadable = search_list(root, release, "modules.dep");
    const Swarm__V1__NodeSoftware__Module built_in = search_list(root, release, "modules.builtin");

    if (loadable == MODULE(PRESENT) || built_in == MODULE(PRESENT))
        return MODULE(PRESENT);
    return loadable == built_in ? loadable : MODULE(UNKNOWN);
}

char *kernel_reboot_reason(const char *root, const struct kernel_release *newest, time_t boot_s)
{
    SW_CLEANUP(sw_free_ptr) char *flag = sw_asprintf("%s/run/reboot-required", root);
    struct stat image;

    /* The package manager keeps the modification time of the build. A change time in the future says
     * only that the clock was wrong, and would outlast a reboot. */
    if (newest->name[0] != '\0' && stat_image(root, newest->name, &image) &&
        image.st_ctime > boot_s && image.st_ctime <= time(NULL) + 1)
        return sw_asprintf("Linux %s was installed after the last boot", newest->name);
    return access(flag, F_OK) == 0 ? sw_strdup("/run/reboot-required exists") : NULL;
}
