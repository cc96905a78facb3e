/* SPDX-License-Identifier: Apache-2.0
 * privileges.c - user, capabilities and no_new_privs. Source: capabilities(7), prctl(2). */
#include "common/confine/confine.h"

#include <errno.h>
#include <grp.h>
#include <linux/capability.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

/* EPERM means that CAP_SETPCAP is missing; no_new_privs makes the bounding set irrelevant anyway. */
static int drop_bounding_set(void)
{
    for (unsigned long cap = 0; prctl(PR_CAPBSET_READ, cap, 0, 0, 0) >= 0; cap++)
        if (prctl(PR_CAPBSET_DROP, cap, 0, 0, 0) < 0)
            return errno == EPERM ? 0 : -1;
    return 0;
}

/* A capability cannot become inheritable once it has left the bounding set. */
static int make_inheritable(uint32_t set)
{
    struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct caps[2] = { 0 };

    if (syscall(SYS_capget, &head, caps) < 0)
        return -1;
    caps[0].inheritable = set;
    return (int)syscall(SYS_capset, &head, caps);
}

static int raise_ambient(uint32_t set)
{
    for (unsigned long cap = 0; cap < 32; cap++) {
        if ((set >> cap & 1) != 0 && prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, cap, 0, 0) < 0)
            return -1;
    }
    return 0;
}

int sw_confine_privileges(const struct sw_privileges *p, struct sw_err *err)
{
    struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
    const uint32_t ambient = p->ambient ? p->keep_caps : 0;
    struct __user_cap_data_struct caps[2] = {
        { .effective = p->keep_caps, .permitted = p->keep_caps, .inheritable = ambient }
    };

    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
    if (ambient != 0 && make_inheritable(ambient) < 0)
        return sw_err_errno(err, errno, "make capabilities inheritable");
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || drop_bounding_set() < 0)
        return sw_err_errno(err, errno, "drop the capability bounding set");
    if (p->change_user &&
        (prctl(PR_SET_KEEPCAPS, p->keep_caps != 0, 0, 0, 0) < 0 || setgroups(0, NULL) < 0 ||
         setresgid(p->gid, p->gid, p->gid) < 0 || setresuid(p->uid, p->uid, p->uid) < 0))
        return sw_err_errno(err, errno, "change to user %u", (unsigned)p->uid);
    if (syscall(SYS_capset, &head, caps) < 0 || raise_ambient(ambient) < 0)
        return sw_err_errno(err, errno, "drop capabilities");
    /* Changing the user resets these two attributes, so they come last. */
    if (p->no_ptrace && prctl(PR_SET_DUMPABLE, 0) < 0)
        return sw_err_errno(err, errno, "forbid ptrace");
    if (p->parent != 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        return sw_err_errno(err, errno, "set the parent-death signal");
    if (p->parent != 0 && getppid() != p->parent)
        return sw_err_set(err, -ESRCH, "the parent process has exited");
    return 0;
}
