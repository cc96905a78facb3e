/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/wire.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

#define CGROUP_DEPTH 64 /* of groups inside a container's; a descriptor each */

static const char *const names[] = {
    [CGROUP_CPU] = "cpu",         [CGROUP_CPUACCT] = "cpuacct", [CGROUP_CPUSET] = "cpuset",
    [CGROUP_MEMORY] = "memory",   [CGROUP_PIDS] = "pids",       [CGROUP_DEVICES] = "devices",
    [CGROUP_FREEZER] = "freezer", [CGROUP_BLKIO] = "blkio",     [CGROUP_SYSTEMD] = "systemd",
    [CGROUP_UNIFIED] = "unified",
};
_Static_assert(SW_ARRAY_LEN(names) == CGROUP_CONTROLLERS, "one name per controller");

const char *cgroup_controller_name(enum cgroup_controller c)
{
    return names[c];
}

bool cgroup_has(const struct cgroup *cg, enum cgroup_controller c)
{
    return cg->version == 2 || (cg->present & SW_BIT(c)) != 0;
}

static bool exists(const char *root, const char *sub, const char *file)
{
    char path[CGROUP_PATH_MAX];
    int n = snprintf(path, sizeof(path), "%s/%s/%s", root, sub, file);

    return n < (int)sizeof(path) && access(path, F_OK) == 0;
}

int cgroup_init(struct cgroup *cg, const char *root, const char *parent, const char *id,
                struct sw_err *err)
{
    struct cgroup c = { 0 };

    if (strlen(root) >= sizeof(c.root) || strlen(parent) >= sizeof(c.parent) ||
        strlen(id) >= sizeof(c.id))
        return sw_err_set(err, -ENAMETOOLONG, "cgroup path too long: %s/%s", root, parent);
    (void)snprintf(c.root, sizeof(c.root), "%s", root);
    while (*parent == '/')
        parent++;
    (void)snprintf(c.parent, sizeof(c.parent), "%s", parent);
    (void)snprintf(c.id, sizeof(c.id), "%s", id);
    if (exists(root, ".", "cgroup.controllers")) {
        c.version = 2;
    } else {
        c.version = 1;
        for (unsigned i = 0; i < CGROUP_CONTROLLERS; i++)
            if (exists(root, names[i], "cgroup.procs"))
                c.present |= SW_BIT(i);
        if (c.present == 0)
            return sw_err_set(err, -ENOENT, "no control groups are mounted below %s", root);
    }
    *cg = c;
    return 0;
}

int cgroup_dir(const struct cgroup *cg, enum cgroup_controller c, char out[CGROUP_PATH_MAX])
{
    int n = snprintf(out, CGROUP_PATH_MAX, "%s%s%s/%s/%s", cg->root, cg->version == 1 ? "/" : "",
                     cg->version == 1 ? names[c] : "", cg->parent, cg->id);

    return n < CGROUP_PATH_MAX ? 0 : -ENAMETOOLONG;
}

static int open_file(const struct cgroup *cg, enum cgroup_controller c, const char *file, int flags)
{
    char path[CGROUP_PATH_MAX];
    size_t len;
    int fd;

    if (!cgroup_has(cg, c))
        return -ENOENT;
    if (cgroup_dir(cg, c, path) < 0)
        return -ENAMETOOLONG;
    len = strlen(path);
    if (snprintf(path + len, sizeof(path) - len, "/%s", file) >= (int)(sizeof(path) - len))
        return -ENAMETOOLONG;
    fd = open(path, flags | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

int cgroup_write(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                 const char *text)
{
    size_t len = strlen(text);
    int fd = open_file(cg, c, file, O_WRONLY | O_TRUNC);
    int r = 0;

    if (fd < 0)
        return fd;
    if (write(fd, text, len) != (ssize_t)len)
        r = -errno;
    (void)close(fd);
    return r;
}

int cgroup_writef(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                  const char *fmt, ...)
{
    char text[128];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    return cgroup_write(cg, c, file, text);
}

ssize_t cgroup_read(const struct cgroup *cg, enum cgroup_controller c, const char *file, char *out,
                    size_t size)
{
    int fd = open_file(cg, c, file, O_RDONLY);
    size_t len = 0;
    ssize_t n = 0;

    if (fd < 0)
        return fd;
    while (len + 1 < size) {
        n = read(fd, out + len, size - 1 - len);
        if (n <= 0)
            break;
        len += (size_t)n;
    }
    if (n < 0)
        n = -errno;
    (void)close(fd);
    out[len] = '\0';
    return n < 0 ? n : (ssize_t)len;
}

bool cgroup_read_text(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                      char *out, size_t size)
{
    if (cgroup_read(cg, c, file, out, size) >= 0)
        return true;
    out[0] = '\0';
    return false;
}

uint64_t cgroup_read_u64(const struct cgroup *cg, enum cgroup_controller c, const char *file,
                         uint64_t dflt)
{
    char text[64];

    if (cgroup_read(cg, c, file, text, sizeof(text)) <= 0)
        return dflt;
    if (strncmp(text, "max", 3) == 0)
        return UINT64_MAX;
    return sw_uint_or(text, dflt);
}

uint64_t cgroup_key_u64(const char *text, const char *key, uint64_t dflt)
{
    size_t len = strlen(key);

    for (const char *p = text; p != NULL && *p != '\0'; p = strchr(p, '\n')) {
        if (*p == '\n')
            p++;
        if (strncmp(p, key, len) == 0 && p[len] == ' ')
            return sw_uint_or(p + len + 1, 0);
    }
    return dflt;
}

uint64_t cgroup_key_scaled(const char *text, const char *key, uint64_t factor, uint64_t dflt)
{
    uint64_t value = cgroup_key_u64(text, key, UINT64_MAX);

    return value != UINT64_MAX ? value * factor : dflt;
}

/* Below it may be groups that the container made, empty once its processes are dead. */
static int remove_dir(int at, const char *name, int depth)
{
    struct dirent *e;
    DIR *d;
    int fd;

    if (unlinkat(at, name, AT_REMOVEDIR) == 0 || errno == ENOENT)
        return 0;
    if (errno != EBUSY || depth == 0)
        return -errno;
    fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    d = fd >= 0 ? fdopendir(fd) : NULL;
    if (d == NULL) {
        if (fd >= 0)
            (void)close(fd);
        return -EBUSY;
    }
    while ((e = readdir(d)) != NULL)
        if (e->d_type == DT_DIR && e->d_name[0] != '.')
            (void)remove_dir(fd, e->d_name, depth - 1);
    (void)closedir(d);
    return unlinkat(at, name, AT_REMOVEDIR) == 0 || errno == ENOENT ? 0 : -errno;
}

/* Whatever our umask: programs of any user size their heaps by the limits they find here. */
static int new_dir(const char *path)
{
    if (mkdir(path, 0755) < 0)
        return -1;
    (void)chmod(path, 0755);
    return 0;
}

/* mkdir of <hierarchy>/<parent>/<id>; the parent once. A left-over of an earlier run is replaced
 * when it is empty: it may be frozen, and since Linux 6.14 what is cloned into a group that
 * cgroup.kill has ended once is killed at birth. */
static int make_dir(const struct cgroup *cg, enum cgroup_controller c)
{
    char path[CGROUP_PATH_MAX];
    char *cut;

    if (cgroup_dir(cg, c, path) < 0)
        return -ENAMETOOLONG;
    if (new_dir(path) == 0)
        return 0;
    if (errno == EEXIST)
        return cg->id[0] == '\0' || remove_dir(AT_FDCWD, path, CGROUP_DEPTH) < 0 ||
                       new_dir(path) == 0 || errno == EEXIST
                   ? 0
                   : -errno;
    if (errno != ENOENT)
        return -errno;
    /* every component of a nested parent */
    for (cut = path + strlen(cg->root) + 1; (cut = strchr(cut, '/')) != NULL; cut++) {
        *cut = '\0';
        if (new_dir(path) < 0 && errno != EEXIST)
            return -errno;
        *cut = '/';
    }
    return new_dir(path) == 0 || errno == EEXIST ? 0 : -errno;
}

/* cpuset is the one controller that must be filled in before a process can enter. */
static int inherit_cpuset(const struct cgroup *cg)
{
    static const char *const files[] = { "cpuset.cpus", "cpuset.mems" };
    struct cgroup up = *cg;
    char text[256];
    int r;

    if (cg->id[0] != '\0') {
        up.id[0] = '\0';
    } else {
        char *slash = strrchr(up.parent, '/');

        if (up.parent[0] == '\0')
            return 0;
        *(slash != NULL ? slash : up.parent) = '\0';
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        if (cgroup_read(cg, CGROUP_CPUSET, files[i], text, sizeof(text)) > 1)
            continue;
        if (cgroup_read(&up, CGROUP_CPUSET, files[i], text, sizeof(text)) <= 1) {
            r = inherit_cpuset(&up);
            if (r < 0)
                return r;
            (void)cgroup_read(&up, CGROUP_CPUSET, files[i], text, sizeof(text));
        }
        r = cgroup_write(cg, CGROUP_CPUSET, files[i], text);
        if (r < 0)
            return r;
    }
    return 0;
}

int cgroup_make_parent(const struct cgroup *parent)
{
    int r = 0;

    if (parent->version == 2)
        return make_dir(parent, CGROUP_UNIFIED);
    for (unsigned i = 0; i < CGROUP_CONTROLLERS && r == 0; i++)
        if (cgroup_has(parent, (enum cgroup_controller)i))
            r = make_dir(parent, (enum cgroup_controller)i);
    return r;
}

int cgroup_create(const struct cgroup *cg, const struct container_resources *limits,
                  struct sw_err *err)
{
    char off[64];
    int r = 0;

    if (cg->version == 2) {
        r = make_dir(cg, CGROUP_UNIFIED);
        if (r == 0)
            /* swarmd logged missing controllers at startup */
            (void)cgroup_v2_enable(cg, off, sizeof(off));
    } else {
        for (unsigned i = 0; i < CGROUP_CONTROLLERS && r == 0; i++) {
            if (!cgroup_has(cg, (enum cgroup_controller)i))
                continue;
            r = make_dir(cg, (enum cgroup_controller)i);
            if (r == 0 && i == CGROUP_CPUSET)
                r = inherit_cpuset(cg);
        }
    }
    if (r < 0)
        r = sw_err_errno(err, -r, "make cgroup %s/%s", cg->parent, cg->id);
    else
        r = cgroup_limit(cg, limits, err);
    if (r < 0)
        (void)cgroup_remove(cg);
    return r;
}

/* Move all threads of @pid in one hierarchy, and create the group if it is missing. */
static int move_process(const struct cgroup *cg, enum cgroup_controller c, pid_t pid)
{
    int r = 0;

    /* another process may be creating the group too */
    for (int tries = 0; tries < 3; tries++) {
        r = cgroup_writef(cg, c, "cgroup.procs", "%d", (int)pid);
        if (r != -ENOENT && r != -ENODEV)
            break;
        (void)make_dir(cg, c);
    }
    return r;
}

int cgroup_shelter(const struct cgroup *cg, pid_t pid)
{
    static const enum cgroup_controller watched[] = { CGROUP_SYSTEMD, CGROUP_UNIFIED };
    int r = 0;

    for (size_t i = cg->version == 2 ? 1 : 0; r >= 0 && i < SW_ARRAY_LEN(watched); i++)
        if (cgroup_has(cg, watched[i]))
            r = move_process(cg, watched[i], pid);
    return r;
}

int cgroup_prioritize(const struct cgroup *cg, pid_t pid, struct sw_err *err)
{
    int r = cgroup_shelter(cg, pid);

    if (r == 0 && cg->version == 1 && cgroup_has(cg, CGROUP_CPU))
        r = move_process(cg, CGROUP_CPU, pid);
    if (r < 0)
        return sw_err_errno(err, -r, "move it to the cgroup %s/%s", cg->parent, cg->id);
    /* The defaults are 100 and 1024. */
    r = cg->version == 2 ? cgroup_write(cg, CGROUP_UNIFIED, "cpu.weight", "10000")
                         : cgroup_write(cg, CGROUP_CPU, "cpu.shares", "102400");
    if (r == -ENOENT)
        return sw_err_set(err, r, "the cgroup %s has no cpu controller", cg->parent);
    return r < 0 ? sw_err_errno(err, -r, "set the weight of %s/%s", cg->parent, cg->id) : 0;
}

bool cgroup_has_memory(const struct cgroup *cg)
{
    return cg->version == 2 ? cgroup_v2_offers(cg, "memory") : cgroup_has(cg, CGROUP_MEMORY);
}

int cgroup_limit(const struct cgroup *cg, const struct container_resources *limits,
                 struct sw_err *err)
{
    return cg->version == 2 ? cgroup_v2_limit(cg, limits, err) : cgroup_v1_limit(cg, limits, err);
}

bool cgroup_cpu_quota(const struct container_resources *l, int64_t *quota, uint64_t *period)
{
    *period = l->cpu_period_us != 0 ? l->cpu_period_us : 100000;
    *quota = l->cpu_quota_us;
    if (l->nano_cpus > 0) {
        *quota = (int64_t)((uint64_t)l->nano_cpus * *period / 1000000000u);
        if (*quota < 1000) { /* the kernel's smallest: make the period longer instead */
            *period = 1000000;
            *quota = SW_MAX((int64_t)((uint64_t)l->nano_cpus / 1000u), 1000);
        }
    } else if (l->nano_cpus < 0) {
        *quota = -1;
    }
    return *quota != 0;
}

int cgroup_devices(const struct cgroup *cg, const char *const *rules, struct sw_err *err)
{
    int fd;
    int r;

    if (cg->version == 2) {
        fd = cgroup_fd(cg);
        if (fd < 0)
            return sw_err_errno(err, -fd, "open cgroup");
        r = cgroup_bpf_devices(fd, rules, err);
        (void)close(fd);
        return r;
    }
    if (!cgroup_has(cg, CGROUP_DEVICES))
        return 0;
    r = cgroup_write(cg, CGROUP_DEVICES, "devices.deny", "a");
    for (size_t i = 0; r == 0 && cgroup_device_defaults[i] != NULL; i++)
        r = cgroup_write(cg, CGROUP_DEVICES, "devices.allow", cgroup_device_defaults[i]);
    if (r < 0)
        return sw_err_errno(err, -r, "set device policy");
    for (; rules != NULL && *rules != NULL; rules++) {
        r = cgroup_write(cg, CGROUP_DEVICES, "devices.allow", *rules);
        if (r < 0)
            return sw_err_errno(err, -r, "allow device '%s'", *rules);
    }
    return 0;
}

int cgroup_fd(const struct cgroup *cg)
{
    char path[CGROUP_PATH_MAX];
    int fd;

    if (!cgroup_has(cg, CGROUP_UNIFIED))
        return -EOPNOTSUPP;
    if (cgroup_dir(cg, CGROUP_UNIFIED, path) < 0)
        return -ENAMETOOLONG;
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

int cgroup_join(const struct cgroup *cg, struct sw_err *err)
{
    for (unsigned i = 0; i < CGROUP_CONTROLLERS && cg->version == 1; i++) {
        enum cgroup_controller c = (enum cgroup_controller)i;
        int r;

        if (!cgroup_has(cg, c) || c == CGROUP_UNIFIED)
            continue;
        /* "tasks" moves one thread, this one, without the lock that "cgroup.procs" takes */
        r = cgroup_write(cg, c, "tasks", "0");
        if (r < 0)
            return sw_err_errno(err, -r, "enter cgroup %s", names[i]);
    }
    return 0;
}

int cgroup_freeze(const struct cgroup *cg, bool freeze, struct sw_err *err)
{
    char text[128];
    int r;

    if (cg->version == 2) {
        r = cgroup_write(cg, CGROUP_UNIFIED, "cgroup.freeze", freeze ? "1" : "0");
        if (r == 0 && cgroup_read(cg, CGROUP_UNIFIED, "cgroup.events", text, sizeof(text)) > 0)
            r = cgroup_key_u64(text, "frozen", freeze) == (uint64_t)freeze ? 0 : CGROUP_PENDING;
    } else {
        const char *want = freeze ? "FROZEN" : "THAWED";

        r = cgroup_write(cg, CGROUP_FREEZER, "freezer.state", want);
        if (r == 0 && cgroup_read(cg, CGROUP_FREEZER, "freezer.state", text, sizeof(text)) > 0)
            r = strncmp(text, want, 6) == 0 ? 0 : CGROUP_PENDING;
    }
    return r < 0 ? sw_err_errno(err, -r, "%s cgroup", freeze ? "freeze" : "thaw") : r;
}

void cgroup_thaw_if_marked(const struct cgroup *cg, int bundle)
{
    struct sw_err ignored; /* the file stays, for another attempt */

    if (faccessat(bundle, WIRE_THAW, F_OK, 0) == 0 && cgroup_freeze(cg, false, &ignored) >= 0)
        (void)unlinkat(bundle, WIRE_THAW, 0);
}

bool cgroup_is_frozen(const struct cgroup *cg)
{
    char text[8];
    long n = cg->version == 2
                 ? cgroup_read(cg, CGROUP_UNIFIED, "cgroup.freeze", text, sizeof(text))
                 : cgroup_read(cg, CGROUP_FREEZER, "freezer.self_freezing", text, sizeof(text));

    return n > 0 && text[0] == '1';
}

/* A hierarchy the container is in for certain, to list its processes. */
static enum cgroup_controller any_hierarchy(const struct cgroup *cg)
{
    static const enum cgroup_controller order[] = { CGROUP_PIDS,  CGROUP_FREEZER, CGROUP_MEMORY,
                                                    CGROUP_CPU,   CGROUP_DEVICES, CGROUP_CPUACCT,
                                                    CGROUP_BLKIO, CGROUP_UNIFIED };

    for (size_t i = 0; i < SW_ARRAY_LEN(order); i++)
        if (cgroup_has(cg, order[i]))
            return order[i];
    return CGROUP_SYSTEMD;
}

int cgroup_pids(const struct cgroup *cg, pid_t **out, size_t *n, struct sw_err *err)
{
    int fd = open_file(cg, any_hierarchy(cg), "cgroup.procs", O_RDONLY);
    FILE *f = fd >= 0 ? fdopen(fd, "r") : NULL;
    pid_t *pids = NULL;
    size_t cap = 0;
    size_t len = 0;
    long pid;

    if (f == NULL) {
        if (fd >= 0)
            (void)close(fd);
        return sw_err_errno(err, fd < 0 ? -fd : ENOMEM, "list processes");
    }
    while (fscanf(f, "%ld", &pid) == 1) {
        if (!sw_array_try_reserve(pids, len, cap)) {
            sw_free(pids);
            (void)fclose(f);
            return sw_err_set(err, -ENOMEM, "list processes");
        }
        pids[len++] = (pid_t)pid;
    }
    (void)fclose(f);
    *out = pids;
    *n = len;
    return 0;
}

void cgroup_remove_own(const struct cgroup *cg)
{
    static const char *const ids[] = { CGROUP_SHELTER, CGROUP_NETD, CGROUP_MANAGER, CGROUP_PIN };
    struct cgroup child = *cg;

    for (size_t i = 0; i < SW_ARRAY_LEN(ids); i++) {
        (void)snprintf(child.id, sizeof(child.id), "%s", ids[i]);
        (void)cgroup_remove(&child);
    }
}

int cgroup_remove(const struct cgroup *cg)
{
    int one;
    char path[CGROUP_PATH_MAX];
    int r = 0;

    if (cg->id[0] == '\0')
        cgroup_remove_own(cg);
    for (unsigned i = 0; i < CGROUP_CONTROLLERS; i++) {
        if (cg->version == 2 ? i != CGROUP_UNIFIED : !cgroup_has(cg, (enum cgroup_controller)i))
            continue;
        if (cgroup_dir(cg, (enum cgroup_controller)i, path) < 0)
            return -ENAMETOOLONG;
        one = remove_dir(AT_FDCWD, path, cg->id[0] != '\0' ? CGROUP_DEPTH : 0);
        if (one < 0)
            r = one;
    }
    return r;
}

bool cgroup_exists(const struct cgroup *cg)
{
    char path[CGROUP_PATH_MAX];

    for (unsigned i = 0; i < CGROUP_CONTROLLERS; i++)
        if (cgroup_has(cg, (enum cgroup_controller)i) &&
            cgroup_dir(cg, (enum cgroup_controller)i, path) == 0 && access(path, F_OK) == 0)
            return true;
    return false;
}

static uint64_t read_oom_kills(const struct cgroup *cg, uint64_t dflt)
{
    char text[512];
    const char *file = cg->version == 2 ? "memory.events" : "memory.oom_control";

    if (cgroup_read(cg, CGROUP_MEMORY, file, text, sizeof(text)) <= 0)
        return dflt;
    return cgroup_key_u64(text, "oom_kill", dflt);
}

uint64_t cgroup_oom_kills(const struct cgroup *cg)
{
    return read_oom_kills(cg, 0);
}

void cgroup_read_stats(const struct cgroup *cg, uint64_t dflt, struct container_stats *out)
{
    *out = (struct container_stats){ .oom_kills = read_oom_kills(cg, dflt) };
    if (cg->version == 2)
        cgroup_v2_stats(cg, dflt, out);
    else
        cgroup_v1_stats(cg, dflt, out);
}

int cgroup_stats(const struct cgroup *cg, struct container_stats *out, struct sw_err *err)
{
    if (!cgroup_exists(cg))
        return sw_err_set(err, -ENOENT, "no cgroup %s/%s", cg->parent, cg->id);
    cgroup_read_stats(cg, 0, out);
    return 0;
}

void cgroup_children(const struct cgroup *cg, void (*each)(const char *id, void *data), void *data)
{
    struct cgroup up = *cg;
    char path[CGROUP_PATH_MAX];

    up.id[0] = '\0';
    for (unsigned i = 0; i < CGROUP_CONTROLLERS; i++) {
        struct dirent *e;
        DIR *d;

        if (cg->version == 2 ? i != CGROUP_UNIFIED : !cgroup_has(cg, (enum cgroup_controller)i))
            continue;
        if (cgroup_dir(&up, (enum cgroup_controller)i, path) < 0)
            continue;
        d = opendir(path);
        if (d == NULL)
            continue;
        while ((e = readdir(d)) != NULL)
            if (e->d_type == DT_DIR && strlen(e->d_name) == CONTAINER_ID_CHARS)
                each(e->d_name, data);
        (void)closedir(d);
    }
}
