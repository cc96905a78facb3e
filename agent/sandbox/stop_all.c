/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/stop_all.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <swarm/v1/shim.pb-c.h>
#include <sys/socket.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/cgroup.h"
#include "agent/sandbox/core/wire.h"
#include "agent/sandbox/shimlink.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"

#define KILL_MS 10000 /* how long to wait for a killed container */

struct stop_all { /* one connection per shim; -1 once it is closed */
    struct pollfd *shims;
    size_t n;
    unsigned ran;
};

/* The shim enforces the grace period. A @grace_ms of -1 selects the container's own. */
static int ask_to_stop(int fd, int64_t grace_ms)
{
    Swarm__V1__ShimStop stop = SWARM__V1__SHIM_STOP__INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    stop.grace_ms = grace_ms;
    if (wire_add_request(&b, &stop.base) < 0)
        return -ENOMEM;
    return send(fd, b.data, b.len, MSG_NOSIGNAL) == (ssize_t)b.len ? 0 : -EIO;
}

static void stop_one(void *arg, int dir, const char *id)
{
    struct stop_all *h = arg;
    int fd;

    (void)id;
    if (faccessat(dir, WIRE_EXIT, F_OK, 0) == 0 || faccessat(dir, WIRE_SPEC, F_OK, 0) < 0)
        return; /* it has already exited, or was never created */
    (void)wire_interrupted_write(dir);
    fd = shimlink_connect(dir);
    if (fd < 0)
        return;
    sw_array_grow(h->shims, h->n, 1);
    h->ran++;
    if (ask_to_stop(fd, -1) < 0)
        (void)close(fd); /* kill_rest() kills it later */
    else
        h->shims[h->n++] = (struct pollfd){ .fd = fd, .events = POLLIN };
}

/* Wait until every shim has closed its connection, which it does on exit. Its events are
 * discarded. */
static void wait_for_shims(struct stop_all *h, int64_t limit_ms)
{
    int64_t end = sw_mono_ms() + limit_ms;
    char rest[4096];

    for (size_t open = h->n; open > 0;) {
        int64_t left = end - sw_mono_ms();

        if (left <= 0 || (poll(h->shims, h->n, (int)SW_MIN(left, 1000)) < 0 && errno != EINTR))
            return;
        open = 0;
        for (size_t i = 0; i < h->n; i++) {
            struct pollfd *p = &h->shims[i];
            ssize_t n = p->fd >= 0 && p->revents != 0 ? recv(p->fd, rest, sizeof(rest), 0) : 1;

            if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
                sw_close_ptr(&p->fd);
            open += p->fd >= 0;
        }
    }
}

/* Kill the processes that a dead shim left behind. Their cgroup is below the node's parent or
 * the container's own. */
static void kill_rest(void *parent, int dir, const char *id)
{
    char own[128];
    ssize_t n = readlinkat(dir, WIRE_CGROUP, own, sizeof(own) - 1);
    const char *const parents[] = { parent, n > 0 ? own : parent };
    struct cgroup cg;
    struct sw_err err;

    own[SW_MAX(n, 0)] = '\0';
    for (size_t i = 0; i < SW_ARRAY_LEN(parents); i++) {
        if (cgroup_init(&cg, CGROUP_ROOT, parents[i], id, &err) < 0 || !cgroup_exists(&cg))
            continue;
        for (int tries = 0; tries < KILL_MS / 10 && cgroup_kill(&cg) > 0; tries++)
            (void)usleep(10000);
        (void)cgroup_remove(&cg);
    }
}

static int each_bundle(const char *bundles, void (*visit)(void *arg, int dir, const char *id),
                       void *arg, struct sw_err *err)
{
    DIR *d = opendir(bundles);
    const struct dirent *e;

    if (d == NULL)
        return errno == ENOENT ? 0 : sw_err_errno(err, errno, "read '%s'", bundles);
    while ((e = readdir(d)) != NULL) {
        int dir;

        if (strlen(e->d_name) != CONTAINER_ID_CHARS)
            continue;
        dir = openat(dirfd(d), e->d_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (dir < 0)
            continue;
        visit(arg, dir, e->d_name);
        (void)close(dir);
    }
    (void)closedir(d);
    return 0;
}

int container_stop_all(const char *bundles, const char *cgroup_parent, int64_t limit_ms,
                       struct sw_err *err)
{
    struct stop_all h = { 0 };
    int r = each_bundle(bundles, stop_one, &h, err);

    if (h.ran > 0)
        log_info("stopping containers count=%u", h.ran);
    wait_for_shims(&h, limit_ms);
    for (size_t i = 0; i < h.n; i++) {
        if (h.shims[i].fd < 0)
            continue;
        log_warn("a container took longer than %lld s to stop: killed", (long long)limit_ms / 1000);
        (void)ask_to_stop(h.shims[i].fd, 0);
    }
    wait_for_shims(&h, KILL_MS);
    for (size_t i = 0; i < h.n; i++)
        sw_close_ptr(&h.shims[i].fd);
    sw_free(h.shims);
    if (r == 0)
        r = each_bundle(bundles, kill_rest, (void *)(uintptr_t)cgroup_parent, err);
    return r < 0 ? r : (int)h.ran;
}

/* ---- the running shims ---- */

struct shim_search {
    void (*visit)(void *arg, const char *id, pid_t shim);
    void *arg;
};

static void visit_shim(void *arg, int dir, const char *id)
{
    const struct shim_search *s = arg;
    SW_CLEANUP(sw_close_ptr) int fd = shimlink_connect(dir);
    struct sw_unix_cred peer;
    struct sw_err ignored;

    if (fd >= 0 && sw_unix_cred(fd, &peer, &ignored) == 0)
        s->visit(s->arg, id, peer.pid);
}

int container_each_shim(const char *bundles, void (*visit)(void *arg, const char *id, pid_t shim),
                        void *arg, struct sw_err *err)
{
    return each_bundle(bundles, visit_shim, &(struct shim_search){ visit, arg }, err);
}

/* ---- the users of one file system ---- */

#define MOUNTINFO_MAX_BYTES ((size_t)16 << 20)

struct user_search {
    const char *parent;
    char field[32]; /* how mountinfo continues after the mount's parent: " MAJOR:MINOR /" */
    struct sw_err *err;
    int result;
};

/* A mount of the whole file system does not count: monitoring agents see every mount of the host.
 * Source: proc_pid_mountinfo(5). */
static bool mounts_subdirectory(struct user_search *s, pid_t pid)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/proc/%d/mountinfo", (int)pid);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err err;
    const int r = sw_file_read(path, MOUNTINFO_MAX_BYTES, &text, &err);

    if (r < 0 && r != -EINVAL && r != -ESRCH) /* those mean that it has exited */
        s->result = sw_err_set(s->err, r, "%s", err.msg);
    for (const char *at = sw_buf_str(&text); (at = strstr(at, s->field)) != NULL; at++) {
        if (at[strlen(s->field)] != ' ')
            return true;
    }
    return false;
}

static void kill_if_user(struct user_search *s, const char *parent, const char *id)
{
    SW_CLEANUP(sw_free_ptr) pid_t *pids = NULL;
    struct sw_err ignored;
    struct cgroup cg;
    size_t n = 0, i = 0;
    int r = cgroup_init(&cg, CGROUP_ROOT, parent, id, &ignored);

    if (r == 0)
        r = cgroup_pids(&cg, &pids, &n, &ignored);
    while (i < n && !mounts_subdirectory(s, pids[i]))
        i++;
    if (i < n)
        r = cgroup_kill(&cg);
    if (r < 0 && r != -ENOENT && r != -ENODEV)
        s->result = sw_err_errno(s->err, -r, "kill container %s", id);
}

static void visit_kill_user(void *arg, int dir, const char *id)
{
    struct user_search *s = arg;
    char own[128] = "";

    kill_if_user(s, s->parent, id);
    if (readlinkat(dir, WIRE_CGROUP, own, sizeof(own) - 1) > 0)
        kill_if_user(s, own, id);
}

/* The bundles may be on the disk that has failed, so the node's cgroup is listed too. */
int container_kill_users(const char *bundles, const char *cgroup_parent, dev_t device,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *cgroups = sw_asprintf(CGROUP_ROOT "/%s", cgroup_parent);
    struct user_search s = { .parent = cgroup_parent, .err = err };

    (void)snprintf(s.field, sizeof(s.field), " %u:%u /", major(device), minor(device));
    if (each_bundle(cgroups, visit_kill_user, &s, err) < 0 ||
        each_bundle(bundles, visit_kill_user, &s, err) < 0)
        return err->code;
    return s.result;
}
