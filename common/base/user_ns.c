/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/user_ns.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"

#define INITIAL_USER_NS_INODE 0xeffffffdu /* constant since Linux 3.8 */

#define BECAUSE "; this node runs in a user namespace, "

static bool in_user_ns;

void sw_user_ns_detect(void)
{
    struct stat st;

    in_user_ns = stat("/proc/self/ns/user", &st) == 0 && st.st_ino != INITIAL_USER_NS_INODE;
}

bool sw_in_user_ns(void)
{
    return in_user_ns;
}

const char *sw_overlay_opaque_xattr(void)
{
    return in_user_ns ? "user.overlay.opaque" : "trusted.overlay.opaque";
}

/* MemTotal is the first line. Return: bytes; 0 if it cannot be read. */
static uint64_t meminfo_total(void)
{
    SW_CLEANUP(sw_close_ptr) int fd = open("/proc/meminfo", O_RDONLY | O_CLOEXEC);
    char text[64] = "";

    if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
        return 0;
    return sw_uint_or(text + strcspn(text, "0123456789"), 0) * 1024;
}

uint64_t sw_node_memory_bytes(void)
{
    const uint64_t limit = in_user_ns ? meminfo_total() : 0;
    struct sysinfo si;

    return limit == 0 && sysinfo(&si) == 0 ? (uint64_t)si.totalram * si.mem_unit : limit;
}

const char *sw_user_ns_hint(enum sw_user_ns_op op, int errnum)
{
    if (!in_user_ns)
        return "";
    if (op == SW_USER_NS_SET_ID && errnum == EINVAL)
        return BECAUSE "which does not map that user or group ID: use a lower ID, or extend "
                       "lxc.idmap on the host";
    if (op == SW_USER_NS_MKNOD && errnum == EPERM)
        return BECAUSE "where device nodes cannot be created: leave the file out";
    if (op == SW_USER_NS_XATTR && (errnum == EPERM || errnum == EINVAL))
        return BECAUSE "where trusted.* attributes and ACLs with unmapped IDs cannot be set: "
                       "remove the attribute, or use another node";
    if (op == SW_USER_NS_MOUNT && errnum == EPERM)
        return BECAUSE "where disks and network file systems cannot be mounted: mount it on the "
                       "host, pass it to the node and use a bind mount";
    if (op == SW_USER_NS_RLIMIT && errnum == EPERM)
        return BECAUSE "where hard limits cannot be raised: set lxc.prlimit on the host";
    if (op == SW_USER_NS_OOM_SCORE && errnum == EACCES)
        return BECAUSE "where the score cannot be lowered: raise that of other containers instead";
    return "";
}

int sw_user_ns_explain(enum sw_user_ns_op op, struct sw_err *err)
{
    const size_t len = strlen(err->msg);

    (void)snprintf(err->msg + len, sizeof(err->msg) - len, "%s", sw_user_ns_hint(op, -err->code));
    return err->code;
}
