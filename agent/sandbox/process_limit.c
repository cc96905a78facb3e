/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/process_limit.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/xattr.h>

#include "agent/sandbox/host.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/io/file.h"

#define HOST_RESERVE_MAX UINT64_C(4096)
#define RESERVED_PIDS    300 /* the kernel does not reuse the lowest PIDs */
#define COMMAND_NEEDS    32  /* a shell, and a program with some threads */
/* The value of pids.max that swarmd wrote. As an attribute of the cgroup, it survives a restart of swarmd. */
#define WRITTEN_XATTR "user.swarm.pids_max"

/* The number that follows the first @prefix in a file. */
static uint64_t read_number(const char *path, const char *prefix, uint64_t dflt)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;
    const char *at;

    if (sw_file_read(path, 256, &text, &ignored) != 0)
        return dflt;
    at = strstr(sw_buf_str(&text), prefix);
    return at != NULL ? sw_uint_or(at + strlen(prefix), dflt) : dflt;
}

static struct process_usage kernel_usage(void)
{
    const uint64_t pids = read_number("/proc/sys/kernel/pid_max", "", UINT64_MAX) - RESERVED_PIDS;
    const uint64_t threads = read_number("/proc/sys/kernel/threads-max", "", UINT64_MAX);

    return (struct process_usage){ read_number("/proc/loadavg", "/", 0), SW_MIN(pids, threads) };
}

static uint64_t limit_of(const struct cgroup *cg)
{
    return cgroup_read_u64(cg, CGROUP_PIDS, "pids.max", UINT64_MAX);
}

static uint64_t available(struct process_usage u)
{
    return u.limit > u.used ? u.limit - u.used : 0;
}

uint64_t process_limit_used(const struct cgroup *cg)
{
    return cgroup_read_u64(cg, CGROUP_PIDS, "pids.current", 0);
}

bool process_limit_is_near(struct process_usage node)
{
    return available(node) <= node.limit / 10;
}

struct process_usage process_limit_nearest(const struct cgroup *cg, struct process_usage kernel)
{
    struct process_usage nearest = kernel;
    struct cgroup up = *cg;

    up.id[0] = '\0';
    for (;;) {
        const struct process_usage u = { process_limit_used(&up), limit_of(&up) };
        char *slash = strrchr(up.parent, '/');

        if (available(u) < available(nearest))
            nearest = u;
        if (up.parent[0] == '\0')
            return nearest;
        *(slash != NULL ? slash : up.parent) = '\0';
    }
}

/* The attribute has both values during the change, in case the write fails or swarmd is killed. */
static bool replace_limit(const struct cgroup *cg, const char *dir, uint64_t old, uint64_t wanted)
{
    const uint64_t both[] = { wanted, old };
    int r;

    if (setxattr(dir, WRITTEN_XATTR, both, sizeof(both), 0) < 0)
        return false;
    r = wanted == UINT64_MAX ? cgroup_write(cg, CGROUP_PIDS, "pids.max", "max")
                             : cgroup_writef(cg, CGROUP_PIDS, "pids.max", "%" PRIu64, wanted);
    if (r == 0)
        (void)setxattr(dir, WRITTEN_XATTR, &wanted, sizeof(wanted), 0);
    return r == 0;
}

/* A limit that was not set by this function is kept. @wanted: UINT64_MAX for none.
 * Return: false if it has to be tried again. */
static bool set_limit(const struct cgroup *cg, uint64_t wanted)
{
    uint64_t written[] = { UINT64_MAX, UINT64_MAX };
    char dir[CGROUP_PATH_MAX];
    char text[32];
    const ssize_t n = cgroup_read(cg, CGROUP_PIDS, "pids.max", text, sizeof(text));
    uint64_t current;

    if (n < 0)
        return n == -ENOENT;
    current = sw_uint_or(text, UINT64_MAX);
    if (current == wanted || cgroup_dir(cg, CGROUP_PIDS, dir) < 0)
        return true;
    (void)getxattr(dir, WRITTEN_XATTR, written, sizeof(written));
    if (current != UINT64_MAX && current != written[0] && current != written[1])
        return true;
    return replace_limit(cg, dir, current, wanted);
}

void process_limit_reserve(const struct cgroup *parent, uint64_t kernel_limit)
{
    struct cgroup root = *parent;
    uint64_t limit;

    if (parent->parent[0] == '\0')
        return;
    root.parent[0] = '\0';
    limit = limit_of(&root); /* it has one if the node is itself a container */
    limit = SW_MIN(limit, kernel_limit);
    (void)set_limit(parent, limit - SW_MIN(limit / 10, HOST_RESERVE_MAX));
}

struct process_usage process_limit_review(const struct container_host *host)
{
    const struct process_usage kernel = kernel_usage();
    struct cgroup parent;
    struct sw_err ignored;

    if (host_cgroup(host, "", &parent, &ignored) < 0)
        return kernel;
    process_limit_reserve(&parent, kernel.limit);
    return process_limit_nearest(&parent, kernel);
}

bool process_limit_restrict(const struct cgroup *cg)
{
    const struct process_usage node = process_limit_nearest(cg, kernel_usage());
    const uint64_t used = process_limit_used(cg);

    if (used < node.limit - node.limit / 4)
        return false;
    (void)set_limit(cg, used + available(node) - node.limit / 20);
    return true;
}

bool process_limit_unrestrict(const struct cgroup *cg)
{
    return set_limit(cg, UINT64_MAX);
}

bool process_limit_reached_by_others(const struct container *c)
{
    const struct cgroup *cg = container_cgroup(c);
    const struct process_usage node = process_limit_nearest(cg, kernel_usage());

    return process_limit_is_near(node) && available(node) < COMMAND_NEEDS &&
           process_limit_used(cg) < node.limit / 10;
}
