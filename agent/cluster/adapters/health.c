/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/health.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/base/disk/disk.h"
#include "agent/base/disk/places.h"
#include "agent/base/problem/problem.h"
#include "agent/cluster/adapters/kept_files.h"
#include "agent/cluster/adapters/volume_options.h"
#include "agent/container/db.h"
#include "agent/container/monitor/exhaustion.h"
#include "agent/container/policy.h"
#include "agent/sandbox/container.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/io/work.h"

#define TICK_MS     1000
#define CHECK_TICKS 5
#define RUNTIME_TICKS                                                                              \
    5 /* minimum distance between two checks of the runtime, which start a process */

struct health {
    struct health_options o;
    struct sw_timer timer;
    struct disk_monitor *disks;
    struct sw_work *probing; /* see check_writable() */
    struct kept_files_state kept;
    uint64_t ticks;
    uint64_t runtime_due; /* the first tick at which the runtime may be checked again */
    bool task_failed;     /* since the runtime was last checked */
    bool check_now;
};

static void publish(void *arg)
{
    const struct health *h = arg;

    if (problem_publish(sw_mono_ns(), sw_now_ns()))
        h->o.on_change(h->o.arg);
}

/* The directory of the containers may be a file system of its own. */
static int probe_writable(void *state_dir, struct sw_err *err)
{
    static const char *const below[] = { "", "/containers" };

    for (size_t i = 0; i < SW_ARRAY_LEN(below); i++) {
        char dir[PATH_MAX];

        (void)snprintf(dir, sizeof(dir), "%s%s", (const char *)state_dir, below[i]);
        if (access(dir, W_OK) < 0 && (errno != ENOENT || i == 0))
            return sw_err_set(err, -errno, "cannot write to %s: %s", dir, strerror(errno));
    }
    return 0;
}

static void on_probed(void *arg, void *state_dir, const struct sw_err *err)
{
    struct health *h = arg;

    (void)state_dir;
    h->probing = NULL;
    if (err != NULL)
        problem_set("disk-unwritable", 0, PROBLEM_TASKS, "%s", err->msg);
    else
        problem_clear("disk-unwritable", 0);
    publish(h);
}

/* A probe that hangs is not repeated. The disk monitor reports a file system that does not respond,
 * and a lack of threads. */
static void check_writable(struct health *h)
{
    struct sw_work_ops ops = { .work = probe_writable,
                               .done = on_probed,
                               .free = sw_free,
                               .arg = h,
                               .what = "check the state directory" };
    struct sw_err ignored;

    if (h->probing != NULL)
        return;
    ops.data = sw_strdup(h->o.state_dir);
    if (sw_work_start(&h->probing, h->o.loop, &ops, &ignored) < 0)
        sw_free(ops.data);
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
    check_writable(h);
    node_db_recheck(h->o.db);
    if (!check_descriptors())
        return;
    disk_monitor_check(h->disks);
    check_policy(h);
    check_runtime(h);
    ctr_table_check_exhaustion(h->o.containers);
    if (h->o.worker == NULL)
        return;
    volume_options_review(h->o.worker, h->o.volumes);
    kept_files_review(&h->kept, h->o.loop, h->o.worker, h->o.volumes);
}

static void on_tick(void *arg)
{
    struct health *h = arg;

    if (++h->ticks % CHECK_TICKS == 0 || h->check_now)
        check(h);
    sw_timer_start(&h->timer, TICK_MS);
    publish(h);
}

static void add_volume(void *places, const struct volume *v)
{
    const char *dir = v->driver->describe(v).host_directory;

    if (dir != NULL)
        disk_places_add_volume(places, v->name, dir);
}

static void list_volumes(void *arg, struct disk_places *places)
{
    volumes_each(((const struct health *)arg)->o.volumes, NULL, add_volume, places);
}

static void on_disk_usage(void *arg)
{
    const struct health *h = arg;

    h->o.on_disk_usage(h->o.arg);
}

static struct disk_monitor *watch_disks(struct health *h)
{
    const struct disk_monitor_options o = { .loop = h->o.loop,
                                            .state_dir = h->o.state_dir,
                                            .threshold_percent = h->o.disk_threshold_percent,
                                            .list_volumes = list_volumes,
                                            .on_usage = on_disk_usage,
                                            .on_judged = publish,
                                            .arg = h };

    return disk_monitor_new(&o);
}

struct health *health_new(const struct health_options *o)
{
    struct health *h = sw_calloc(1, sizeof(*h));

    h->o = *o;
    h->disks = watch_disks(h);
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
    sw_work_abandon(h->probing);
    kept_files_fini(&h->kept);
    disk_monitor_free(h->disks);
    sw_free(h);
}

void health_task_failed(struct health *h)
{
    h->task_failed = true;
    h->check_now = true;
}

const struct disk_monitor *health_disks(const struct health *h)
{
    return h->disks;
}
