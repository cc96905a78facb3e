/* SPDX-License-Identifier: Apache-2.0
 * kernel.h - the installed kernels, and whether a reboot is due.
 *
 * These read files, so call them on a thread. @root is the prefix of all paths: "" on a real machine. */
#ifndef SWARM_AGENT_BASE_SOFTWARE_KERNEL_H
#define SWARM_AGENT_BASE_SOFTWARE_KERNEL_H

#include <limits.h>
#include <time.h>

#include "swarm/v1/objects.pb-c.h"

struct kernel_release {
    char name[NAME_MAX + 1]; /* as "uname -r" prints it; "": none */
};

/** kernel_running() - the release of the running kernel; its name is "" if uname(2) fails. */
struct kernel_release kernel_running(void);
/** kernel_newest() - the newest installed kernel, which the next boot will probably use. */
struct kernel_release kernel_newest(const char *root);
/** kernel_drbd() - whether the kernel @release has DRBD, built in or as a module. That is unknown if its lists
 * of modules cannot be read, as while it is being installed. */
Swarm__V1__NodeSoftware__Module kernel_drbd(const char *root, const char *release);
/** kernel_reboot_reason() - why a reboot is due. @boot_s: the time of the last boot, in seconds since 1970.
 * Return: NULL if none is due; otherwise release it with sw_free(). */
char *kernel_reboot_reason(const char *root, const struct kernel_release *newest, time_t boot_s);

#endif
