/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/health.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/container/db.h"
#include "agent/problem/problem.h"
#include "agent/sandbox/container.h"
#include "agent/worker/policy.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/timer.h"

#define TICK_MS     1000
#define CHECK_TICKS 5
#define RUNTIME_TICKS                                                                              \
    5 /* minimum distance between two checks of the runtime, which start a process */

/* A disk counts as full below these, and until it has four times as much again. */
#define FULL_BYTES  (2u << 20)
#define FULL_INODES 64u

struct health {
    struct health_options o;
    struct sw_timer timer;
    uint64_t ticks;
    uint64_t runtime_due; /* the first tick at which the runtime may be checked again */
    bool task_failed;     /* since the runtime was last checked */
    bool check_now;
};

/* Return: true if @dir has a problem, which is then set. Root may use the reserved blocks. */
static bool check_space(const char *dir, const struct statvfs *fs)
{
    uint64_t factor = problem_is_set("disk-full", 0) ? 4 : 1;
    uint64_t bytes = (uint64_t)fs->f_bfree * fs->f_frsize;

    if (fs->f_blocks != 0 && bytes < factor * FULL_BYTES)
        problem_set("disk-full", 0, PROBLEM_TASKS,
                    "the file system of %s is full: free some space, for example with \"swarm "
                    "system prune\"",
                    dir);
    else if (fs->f_files != 0 && fs->f_ffree < factor * FULL_INODES)
        problem_set("disk-full", 0, PROBLEM_TASKS,
                    "the file system of %s has no free inodes: delete some files, for example with "
                    "\"swarm system prune\"",
                    dir);
    else
        return false;
    return true;
}

/* The directory of the containers may be a file system of its own. */
static void check_disk(const struct health *h)
{
    static const char *const below[] = { "", "/containers" };
    bool unwritable = false;
    bool full = false;

    for (size_t i = 0; i < SW_ARRAY_LEN(below) && !unwritable && !full; i++) {
        char dir[PATH_MAX];
        struct statvfs fs;

        (void)snprintf(dir, sizeof(dir), "%s%s", h->o.state_dir, below[i]);
        if (access(dir, W_OK) == 0 && statvfs(dir, &fs) == 0) {
            full = check_space(dir, &fs);
        } else if (errno != ENOENT || i == 0) {
            unwritable = true;
            problem_set("disk-unwritable", 0, PROBLEM_TASKS, "cannot write to %s: %s", dir,
                        strerror(errno));
        }
    }
    if (!unwritable)
        problem_clear("disk-unwritable", 0);
    if (!full)
        problem_clear("disk-full", 0);
}

/* Return: false if no file can be opened, so that other checks would fail for that reason. */
static bool check_descriptors(void)
{
    int fd = open("/", O_PATH | O_CLOEXEC);

    if (fd < 0 && (errno == EMFILE || errno == ENFILE)) {
        problem_set("open-files", 0, PROBLEM_TASKS, "swarmd cannot open any more files: raise %s",
                    errno == EMFILE ? "LimitNOFILE of its unit" : "the sysctl fs.file-max");
        return false;
    }
    if (fd >= 0)
        (void)close(fd);
    problem_clear("open-files", 0);
    return true;
}

static void check_policy(const struct health *h)
{
    struct sw_err err;

    if (policy_check(h->o.policy, NULL, &err) < 0)
        problem_set("policy", 0, PROBLEM_TASKS, "%s", err.msg);
    else
        problem_clear("policy", 0);
}

static void check_runtime(struct health *h)
{
    struct sw_err err;

    if (h->ticks < h->runtime_due || !(h->task_failed || problem_is_set("runtime", 0)))
        return;
    h->task_failed = false;
    h->runtime_due = h->ticks + RUNTIME_TICKS;
    if (container_host_check(h->o.host, &err) < 0)
        problem_set("runtime", 0, PROBLEM_TASKS, "cannot start containers: %s", err.msg);
    else
        problem_clear("runtime", 0);
}

static void check(struct health *h)
{
    h->check_now = false;
    check_disk(h);
    node_db_recheck(h->o.db);
    if (!check_descriptors())
        return;
    check_policy(h);
    check_runtime(h);
}

static void on_tick(void *arg)
{
    struct health *h = arg;

    if (++h->ticks % CHECK_TICKS == 0 || h->check_now)
        check(h);
    sw_timer_start(&h->timer, TICK_MS);
    if (problem_publish(sw_mono_ns(), sw_now_ns()))
        h->o.on_change(h->o.arg);
}

struct health *health_new(const struct health_options *o)
{
    struct health *h = sw_calloc(1, sizeof(*h));

    h->o = *o;
    sw_timer_init(&h->timer, o->loop, on_tick, h);
    if (!container_host_has(o->host, CONTAINER_HAS_MEMORY))
        problem_set("memory-cgroup", 0, PROBLEM_WARNING,
                    "memory limits are not enforced, because the kernel has no memory "
                    "cgroup: " CONTAINER_MEMORY_REMEDY);
    check(h);
    (void)problem_publish(sw_mono_ns(), sw_now_ns());
    sw_timer_start(&h->timer, TICK_MS);
    return h;
}

void health_free(struct health *h)
{
    if (h == NULL)
        return;
    sw_timer_fini(&h->timer);
    sw_free(h);
}

void health_task_failed(struct health *h)
{
    h->task_failed = true;
    h->check_now = true;
}
