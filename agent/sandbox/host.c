/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/host.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/core/wire.h"
#include "agent/sandbox/seccomp.h"
#include "agent/sandbox/skeleton.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "common/io/trash.h"
#include "common/log/log.h"

#define TRASH_MAX 64 /* bundles; beyond that, container_remove() removes the files itself */

#define HOST_REAP_MS 20
#define HOST_CGROUP  "swarm" /* the default cgroup parent */

/* ---- the shim program ---- */

/* The program is executed through a detached read-only mount of itself: what runs as root inside a
 * container for the moment before execve(2) can then not be opened for writing by way of
 * /proc/<pid>/exe, whatever the container's capabilities are (CVE-2019-5736). */
static int open_shim(const char *path, struct sw_err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV,
                               .propagation = MS_PRIVATE };
    SW_CLEANUP(sw_close_ptr)
    int fd = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);

    if (fd < 0)
        return sw_err_errno(err, errno, "open '%s'", path);
    if (mount_setattr(fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
        return sw_err_errno(err, errno, "protect '%s'", path);
    return sw_steal_fd(&fd);
}

int host_spawn(struct container_host *host, const char *bundle, int control, int files, pid_t *pid,
               struct sw_err *err)
{
    char name[] = "swarm-shim";
    char *argv[] = { name, (char *)(uintptr_t)bundle, NULL };
    char *env[] = { NULL };
    posix_spawn_file_actions_t fa;
    posix_spawnattr_t at;
    char path[32];
    sigset_t set;
    int r;

    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", host->shim);
    (void)posix_spawn_file_actions_init(&fa);
    (void)posix_spawnattr_init(&at);
    (void)posix_spawn_file_actions_adddup2(&fa, control, 3);
    if (files >= 0)
        (void)posix_spawn_file_actions_adddup2(&fa, files, MOUNTS_FILES_FD);
    else
        (void)posix_spawn_file_actions_addclose(&fa, MOUNTS_FILES_FD);
    for (int fd = 0; fd < 3; fd++)
        (void)posix_spawn_file_actions_addopen(&fa, fd, "/dev/null", O_RDWR, 0);
    (void)sigfillset(&set);
    (void)posix_spawnattr_setsigdefault(&at, &set);
    (void)sigemptyset(&set);
    (void)posix_spawnattr_setsigmask(&at, &set);
    (void)posix_spawnattr_setflags(&at, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK |
                                            POSIX_SPAWN_SETSID);
    r = posix_spawn(pid, path, &fa, &at, argv, env);
    (void)posix_spawn_file_actions_destroy(&fa);
    (void)posix_spawnattr_destroy(&at);
    (void)close(control);
    return r != 0 ? sw_err_errno(err, r, "start swarm-shim") : 0;
}

/* ---- reaping: libuv reaps only what it started itself ---- */

static void on_reap(void *arg)
{
    struct container_host *h = arg;
    size_t left = 0;

    for (size_t i = 0; i < h->ended_len; i++) {
        pid_t r = waitpid(h->ended[i], NULL, WNOHANG);

        if (r == 0 || (r < 0 && errno == EINTR))
            h->ended[left++] = h->ended[i];
    }
    h->ended_len = left;
    if (left > 0)
        sw_timer_start(&h->reap, HOST_REAP_MS);
}

void host_reap(struct container_host *h, pid_t pid)
{
    if (pid <= 0 || waitpid(pid, NULL, WNOHANG) != 0)
        return;
    sw_array_reserve(h->ended, h->ended_len, h->ended_cap);
    h->ended[h->ended_len++] = pid;
    if (!sw_timer_is_running(&h->reap))
        sw_timer_start(&h->reap, HOST_REAP_MS);
}

/* ---- the host ---- */

int host_cgroup(const struct container_host *h, const char *id, struct cgroup *out,
                struct sw_err *err)
{
    return cgroup_init(out, h->cgroup_root, h->cgroup_parent, id, err);
}

int host_cgroup_of(const struct container_host *h, const char *id, int dir, struct cgroup *out,
                   struct sw_err *err)
{
    char parent[sizeof(out->parent)];
    ssize_t n = readlinkat(dir, WIRE_CGROUP, parent, sizeof(parent) - 1);

    if (n <= 0)
        return host_cgroup(h, id, out, err);
    parent[n] = '\0';
    return cgroup_init(out, h->cgroup_root, parent, id, err);
}

void container_host_shelter(const struct container_host *h, pid_t pid)
{
    struct cgroup cg;
    struct sw_err err;
    int r = host_cgroup(h, CGROUP_SHELTER, &cg, &err);

    if (r == 0)
        r = cgroup_shelter(&cg, pid);
    if (r < 0)
        log_debug("process stays in the cgroup of swarmd pid=%d error=%d", (int)pid, r);
}

void container_host_prioritize(const struct container_host *h, const char *name, pid_t pid)
{
    struct cgroup cg;
    struct sw_err err;

    if (host_cgroup(h, name, &cg, &err) == 0 && cgroup_prioritize(&cg, pid, &err) < 0)
        log_warn("cannot raise the CPU weight of swarm-%s: %s", name, err.msg);
}

int container_host_check(struct container_host *h, struct sw_err *err)
{
    const struct container_resources no_limits = { 0 };
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    struct cgroup cg;
    char id[32];
    pid_t pid;
    int r;

    if (null < 0)
        return sw_err_errno(err, errno, "open /dev/null");
    r = host_spawn(h, "--version", null, -1, &pid, err);
    if (r < 0)
        return r;
    host_reap(h, pid);
    (void)snprintf(id, sizeof(id), "check-%d", (int)getpid());
    r = host_cgroup(h, id, &cg, err);
    if (r == 0)
        r = cgroup_create(&cg, &no_limits, err);
    if (r == 0)
        (void)cgroup_remove(&cg);
    return r;
}

int host_filter(struct container_host *h, uint64_t capabilities, const struct sw_buf **out,
                struct sw_err *err)
{
    struct sw_buf program = SW_BUF_INIT;
    struct host_filter *f;

    for (f = h->filters; f < h->filters + SW_MIN(h->filters_compiled, HOST_FILTERS); f++) {
        if (f->capabilities == capabilities) {
            *out = &f->program;
            return 0;
        }
    }
    if (seccomp_compile(NULL, capabilities, &program, NULL, err) < 0) {
        sw_buf_fini(&program);
        return err->code;
    }
    f = &h->filters[h->filters_compiled++ % HOST_FILTERS];
    sw_buf_fini(&f->program);
    *f = (struct host_filter){ capabilities, program };
    *out = &f->program;
    return 0;
}

static void read_boot_id(struct container_host *h)
{
    FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");

    if (f == NULL)
        return;
    if (fgets(h->boot_id, sizeof(h->boot_id), f) != NULL)
        h->boot_id[strcspn(h->boot_id, "\n")] = '\0';
    (void)fclose(f);
}

static void enable_controllers(const struct cgroup *parent)
{
    const char *suffix = strrchr(parent->parent, '.');
    char off[64];

    if (cgroup_make_parent(parent) < 0)
        return;
    if (cgroup_v2_enable(parent, off, sizeof(off))[0] != '\0')
        log_warn("cgroup controllers off for containers: %s; their limits cannot be enforced", off);
    if (suffix != NULL && strcmp(suffix, ".service") == 0 && cgroup_v2_pin_controllers(parent) < 0)
        log_warn("cannot create the cgroup %s/" CGROUP_PIN ": \"systemctl set-property\" would "
                 "remove the limits of containers",
                 parent->parent);
}

static int init_dir(struct container_host *h, const char *dir, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *trash = sw_asprintf("%s/trash", dir);
    int r;

    h->skeleton = sw_asprintf("%s/skeleton", dir);
    r = sw_dir_make(dir, 0700, err);
    if (r == 0)
        r = skeleton_make(h->skeleton, err);
    return r < 0 ? r : sw_trash_new(&h->trash, trash, "", TRASH_MAX, err);
}

static int host_init(struct container_host *h, const struct container_host_options *o,
                     struct sw_err *err)
{
    struct cgroup cg;

    (void)snprintf(h->cgroup_root, sizeof(h->cgroup_root), "%s",
                   o->cgroup_root != NULL ? o->cgroup_root : CGROUP_ROOT);
    (void)snprintf(h->cgroup_parent, sizeof(h->cgroup_parent), "%s",
                   o->cgroup_parent != NULL ? o->cgroup_parent : HOST_CGROUP);
    if (host_cgroup(h, "", &cg, err) < 0 || host_init_isolation(h, o->userns_remap, err) < 0)
        return err->code;
    h->cgroup_version = cg.version;
    read_boot_id(h);
    if (cg.version == 2)
        enable_controllers(&cg);
    h->shim = open_shim(o->shim_path, err);
    if (h->shim < 0)
        return h->shim;
    sw_timer_init(&h->reap, h->loop, on_reap, h);
    sw_timer_unref(&h->reap);
    return o->dir != NULL ? init_dir(h, o->dir, err) : 0;
}

int container_host_new(struct container_host **out, struct uv_loop_s *loop,
                       const struct container_host_options *opts, struct sw_err *err)
{
    struct container_host *h = sw_calloc(1, sizeof(*h));

    h->loop = loop;
    h->shim = -1;
    if (host_init(h, opts, err) < 0) {
        container_host_free(h);
        return err->code;
    }
    *out = h;
    return 0;
}

void container_host_free(struct container_host *h)
{
    if (h == NULL)
        return;
    for (size_t i = 0; i < HOST_FILTERS; i++)
        sw_buf_fini(&h->filters[i].program);
    sw_trash_unref(h->trash);
    sw_timer_fini(&h->reap);
    sw_close_ptr(&h->shim);
    sw_free(h->skeleton);
    sw_free(h->ended);
    sw_free(h);
}

int container_host_cgroup_version(const struct container_host *h)
{
    return h->cgroup_version;
}

bool container_host_has(const struct container_host *h, enum container_feature feature)
{
    static const struct {
        enum cgroup_controller in;
        const char *v1[2];
        const char *v2[2];
    } files[] = {
        [CONTAINER_HAS_BLOCK_WEIGHT] = { CGROUP_BLKIO,
                                         { "blkio.weight", "blkio.bfq.weight" },
                                         { "io.weight", "io.bfq.weight" } },
        [CONTAINER_HAS_BLOCK_WEIGHT_DEVICE] = { CGROUP_BLKIO,
                                                { "blkio.weight_device",
                                                  "blkio.bfq.weight_device" },
                                                { "io.weight", "io.bfq.weight" } },
        [CONTAINER_HAS_SWAPPINESS] = { CGROUP_MEMORY, { "memory.swappiness" }, { NULL } },
        [CONTAINER_HAS_OOM_KILL_DISABLE] = { CGROUP_MEMORY, { "memory.oom_control" }, { NULL } },
    };
    const char *const *names;
    struct cgroup cg;
    struct sw_err err;
    char text[16];

    if (host_cgroup(h, "", &cg, &err) < 0)
        return false;
    if (feature == CONTAINER_HAS_MEMORY)
        return cgroup_has_memory(&cg);
    if (cgroup_make_parent(&cg) < 0)
        return false;
    names = h->cgroup_version == 2 ? files[feature].v2 : files[feature].v1;
    for (int i = 0; i < 2 && names[i] != NULL; i++)
        if (cgroup_read(&cg, files[feature].in, names[i], text, sizeof(text)) >= 0)
            return true;
    return false;
}
