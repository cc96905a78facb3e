/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/preflight/user_ns.h"

#include <errno.h>
#include <grp.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/sandbox/core/mounts.h"

#define NOBODY 65534 /* the user and group of the confined helper programs */

/* The kernel refuses a new procfs or sysfs unless one is mounted without anything covering parts of
 * it. LXC provides those, and an AppArmor profile that allows mounts, if nesting is enabled. The
 * descriptors are closed when the process exits. Return: 0 or a positive errno. */
static int try_mounts(void)
{
    const unsigned attrs = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC | MOUNT_ATTR_NODEV;
    int r;

    if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return errno;
    r = mounts_new_fs("proc", NULL, attrs);
    if (r >= 0)
        r = mounts_new_fs("sysfs", NULL, attrs | MOUNT_ATTR_RDONLY);
    return r < 0 ? -r : 0;
}

/* Only a child is in the new PID namespace. */
static int nesting_error(void)
{
    const pid_t pid = fork();
    int status = 0;

    if (pid == 0)
        _exit(try_mounts());
    if (pid > 0)
        (void)TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
    return WIFEXITED(status) ? WEXITSTATUS(status) : 0;
}

void preflight_probe_user_ns(struct preflight_user_ns *out)
{
    struct rlimit limit;

    out->memlock_limited =
        getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_max != RLIM_INFINITY;
    out->nesting_error = nesting_error();
    if (setgroups(0, NULL) < 0 || setresgid(NOBODY, NOBODY, NOBODY) < 0 ||
        setresuid(NOBODY, NOBODY, NOBODY) < 0)
        out->ids_error = errno;
}
