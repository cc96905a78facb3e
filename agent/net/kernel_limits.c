/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/kernel_limits.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/log/log.h"

#define NEIGHBORS_DEFAULT    1024 /* the kernel's default of gc_thresh3 */
#define CONNECTIONS_PER_ADDR 8
#define ENTRIES_MAX          (1L << 22)

static long round_up(size_t n)
{
    long entries = 1;

    while ((size_t)entries < n && entries < ENTRIES_MAX)
        entries *= 2;
    return entries;
}

/* The entries that swarmd adds are permanent and do not count against the limit. Those that count
 * are learned: by the node for its peers and for the backends of the routing mesh, and by the
 * containers for each other. The table is purged aggressively from half of its limit on. */
struct kernel_limits kernel_limits_needed(size_t peers, size_t addrs, size_t services)
{
    return (struct kernel_limits){
        .neighbors = round_up(2 * (peers + addrs)),
        .connections = round_up(CONNECTIONS_PER_ADDR * (peers + addrs + services)),
    };
}

/* @name is written with dots, as for sysctl(8). Return: a descriptor or -errno. */
static int sysctl_open(const char *dir, const char *name, int flags)
{
    char path[PATH_MAX];
    int len = snprintf(path, sizeof(path), "%s/%s", dir, name);
    int fd;

    if (len < 0 || (size_t)len >= sizeof(path))
        return -ENAMETOOLONG;
    for (char *dot = path + strlen(dir); (dot = strchr(dot, '.')) != NULL;)
        *dot = '/';
    fd = open(path, flags | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

/* Return: the value; -1 if it cannot be read. */
static long sysctl_read(const char *dir, const char *name)
{
    SW_CLEANUP(sw_close_ptr) int fd = sysctl_open(dir, name, O_RDONLY);
    char text[32] = "";

    return fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 ? sw_int_or(text, 0) : -1;
}

static int sysctl_write(const char *dir, const char *name, long value)
{
    SW_CLEANUP(sw_close_ptr) int fd = sysctl_open(dir, name, O_WRONLY | O_TRUNC);

    if (fd < 0)
        return fd;
    if (dprintf(fd, "%ld\n", value) < 0)
        return -errno;
    log_info("raised a kernel limit sysctl=%s value=%ld", name, value);
    return 0;
}

static int raise_limit(const char *dir, const char *name, long have, long entries,
                       struct sw_err *err)
{
    int r = have < entries ? sysctl_write(dir, name, entries) : 0;

    if (r == 0)
        return 0;
    return sw_err_set(err, SW_E_EXHAUSTED,
                      "%s is %ld, but this node's networks need %ld, and swarmd cannot raise it "
                      "(%s); set it on the host with sysctl",
                      name, have, entries, strerror(-r));
}

int kernel_limits_raise_neighbors(const char *dir, bool ipv6, long entries, struct sw_err *err)
{
    const char *soft =
        ipv6 ? "net.ipv6.neigh.default.gc_thresh2" : "net.ipv4.neigh.default.gc_thresh2";
    const char *hard =
        ipv6 ? "net.ipv6.neigh.default.gc_thresh3" : "net.ipv4.neigh.default.gc_thresh3";
    long have = sysctl_read(dir, hard);

    if (have < 0 && entries <= NEIGHBORS_DEFAULT)
        return 0;
    if (have < 0)
        return sw_err_set(err, SW_E_EXHAUSTED,
                          "%s is not visible in the network namespace of swarmd; make sure that "
                          "it is at least %ld on the host (the default is %d)",
                          hard, entries, NEIGHBORS_DEFAULT);
    if (raise_limit(dir, hard, have, entries, err) < 0)
        return err->code;
    return raise_limit(dir, soft, sysctl_read(dir, soft), entries / 2, err);
}

int kernel_limits_raise_conntrack(const char *dir, long entries, struct sw_err *err)
{
    static const char name[] = "net.netfilter.nf_conntrack_max";
    long have = sysctl_read(dir, name);

    if (have <= 0) /* the module is not loaded yet, or there is no limit */
        return 0;
    return raise_limit(dir, name, have, entries, err);
}
