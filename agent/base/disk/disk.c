/* SPDX-License-Identifier: Apache-2.0
 * How it works. A check locates the places, and then measures each of their file systems. A measurement
 * that crosses a limit starts a count of the contents. Each of the three is a job that owns its data,
 * and the problems are derived anew whenever one ends. No job has a deadline, since it could not
 * be interrupted: the checks notice one that does not end. */
#include "agent/base/disk/disk.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/base/disk/message.h"
#include "agent/base/problem/problem.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define PLACES_PER_CHECK  256 /* with more, they are not located at every check */
#define COUNT_ENTRIES_MAX 500000
#define RECOUNT_NS        (600 * SW_NS_PER_S)
#define RECOUNT_PERCENT   2
#define NO_RESPONSE       "it does not respond"

struct file_system {
    struct sw_list link; /* disk_monitor.file_systems */
    struct disk_monitor *m;
    char *mount_point;
    struct sw_work *measuring;
    unsigned waited_checks;  /* for @measuring */
    char *failure;           /* why @space is outdated, or NULL */
    struct disk_space space; /* the last one that could be measured */
    struct disk_space told;  /* at the last on_usage(); zeroed if it was unknown */

    struct sw_work *counting;
    /* When the last count began. The levels are the highest since the file system was fine. */
    struct disk_space counted;
    int64_t counted_ns;
    struct disk_contents contents;
};

struct disk_monitor {
    struct disk_monitor_options o;
    struct sw_list file_systems; /* in the order of the mounts of @places */
    struct disk_places *places;  /* the last that were located; NULL at first */
    struct sw_work *locating;
    const struct disk_places *pending; /* the data of @locating */
    size_t age_checks;                 /* since @locating was started */
    bool has_volumes;                  /* the last job was given the volumes */
    bool warned;
};

#define each_file_system(l, m) sw_list_each(l, &(m)->file_systems)
#define file_system_of(l)      sw_list_entry(l, struct file_system, link)

/* ---- problems -------------------------------------------------------------------------------- */

static bool is_worse(const struct disk_amount *a, const struct disk_amount *b)
{
    return a->level > b->level;
}

/* Of equally bad file systems the first one is named, so that the message does not alternate. */
static void judge_kind(const struct disk_monitor *m, const char *kind, enum disk_level from)
{
    SW_CLEANUP(sw_free_ptr) char *message = NULL;
    struct disk_finding worst = { .level = DISK_FINE };
    unsigned affected = 0;

    each_file_system(l, m)
    {
        const struct file_system *fs = file_system_of(l);
        const struct disk_amount *of = fs->space.of;
        enum disk_resource r =
            is_worse(&of[DISK_INODES], &of[DISK_BYTES]) ? DISK_INODES : DISK_BYTES;

        affected += of[r].level >= from;
        if (of[r].level > worst.level)
            worst = (struct disk_finding){ .mount_point = fs->mount_point,
                                           .resource = r,
                                           .level = of[r].level,
                                           .percent = disk_percent(&fs->counted.of[r]),
                                           .parts = fs->contents.largest[r] };
    }
    if (affected == 0) {
        problem_clear(kind, 0);
        return;
    }
    worst.others = affected - 1;
    if (from == DISK_FILLING)
        worst.level = DISK_FILLING;
    message = disk_message(&worst);
    problem_set(kind, 0, worst.level == DISK_EXHAUSTED ? PROBLEM_TASKS : PROBLEM_WARNING, "%s",
                message);
}

static void judge_unknown(const struct disk_monitor *m)
{
    const char *path = NULL, *why = NO_RESPONSE;

    each_file_system(l, m)
    {
        if (path == NULL && file_system_of(l)->failure != NULL) {
            path = file_system_of(l)->mount_point;
            why = file_system_of(l)->failure;
        }
    }
    if (path == NULL && m->locating != NULL && m->age_checks >= DISK_PATIENCE_CHECKS)
        path = m->pending->v[atomic_load(&m->pending->current)].path;
    if (path == NULL)
        problem_clear("disk-unknown", 0);
    else
        problem_set(
            "disk-unknown", 0, PROBLEM_WARNING,
            "cannot measure the free space at %.160s: %s; check the disk or the file server", path,
            why);
}

/* A full file system is still filling, or else that problem would seem to be resolved. */
static void judge(const struct disk_monitor *m)
{
    judge_kind(m, "disk-full", DISK_FULL);
    if (m->o.threshold_percent < 100)
        judge_kind(m, "disk-filling", DISK_FILLING);
    judge_unknown(m);
}

/* ---- usage ----------------------------------------------------------------------------------- */

static struct disk_space known_space(const struct file_system *fs)
{
    return fs->failure == NULL ? fs->space : (struct disk_space){ 0 };
}

Swarm__V1__NodeUsage *disk_monitor_usage(const struct disk_monitor *m)
{
    Swarm__V1__NodeUsage *usage = pb_new(&swarm__v1__node_usage__descriptor);

    each_file_system(l, m)
    {
        const struct file_system *fs = file_system_of(l);
        const struct disk_space space = known_space(fs);
        Swarm__V1__FileSystemUsage *u;

        if (fs->failure == NULL && space.of[DISK_BYTES].total == 0)
            continue; /* not measured yet, or without a size, like proc(5) */
        u = pb_new(&swarm__v1__file_system_usage__descriptor);
        pb_set_string(&u->mount_point, fs->mount_point);
        sw_text_repair(u->mount_point);
        u->size_bytes = space.of[DISK_BYTES].total;
        u->available_bytes = space.of[DISK_BYTES].available;
        u->inodes = space.of[DISK_INODES].total;
        u->available_inodes = space.of[DISK_INODES].available;
        pb_add(&usage->n_file_systems, &usage->file_systems, u);
    }
    return usage;
}

static bool differs(uint64_t a, uint64_t b, uint64_t total)
{
    return SW_MAX(a, b) - SW_MIN(a, b) > total / 1000;
}

static void tell_usage(struct file_system *fs, bool always)
{
    const struct disk_space space = known_space(fs);
    bool changed = always;

    for (enum disk_resource r = 0; r < DISK_RESOURCES; r++) {
        const struct disk_amount *was = &fs->told.of[r], *is = &space.of[r];

        changed |= was->level != is->level || differs(was->total, is->total, is->total) ||
                   differs(was->available, is->available, is->total);
    }
    if (!changed)
        return;
    fs->told = space;
    fs->m->o.on_usage(fs->m->o.arg);
}

/* @why: copied; NULL if the measurement has succeeded. */
static void set_failure(struct file_system *fs, const char *why)
{
    const bool changed = (why != NULL) != (fs->failure != NULL);

    sw_free(fs->failure);
    fs->failure = sw_strdup(why);
    tell_usage(fs, changed);
}

/* ---- counting the contents ------------------------------------------------------------------- */

struct count {
    struct disk_places *places;
    struct disk_space space;
    struct disk_contents contents;
};

static int count_work(void *data, struct sw_err *err)
{
    struct count *c = data;

    (void)err;
    disk_contents_count(c->places, &c->space, COUNT_ENTRIES_MAX, &c->contents);
    return 0;
}

static void count_free(void *data)
{
    disk_places_free(((struct count *)data)->places);
    sw_free(data);
}

static void on_counted(void *arg, void *data, const struct sw_err *err)
{
    struct file_system *fs = arg;

    (void)err;
    fs->counting = NULL;
    fs->contents = ((const struct count *)data)->contents;
    judge(fs->m);
    problem_complete("disk-full");
    problem_complete("disk-filling");
    fs->m->o.on_judged(fs->m->o.arg);
}

static bool is_count_due(const struct file_system *fs, enum disk_resource r)
{
    const struct disk_amount *was = &fs->counted.of[r], *is = &fs->space.of[r];

    if (is_worse(is, was))
        return true;
    return is->level != DISK_FINE && sw_mono_ns() - fs->counted_ns >= RECOUNT_NS &&
           abs((int)disk_percent(is) - (int)disk_percent(was)) >= RECOUNT_PERCENT;
}

static void count_if_due(struct file_system *fs)
{
    struct sw_work_ops ops = { .work = count_work,
                               .done = on_counted,
                               .free = count_free,
                               .arg = fs,
                               .what = "count the contents of a file system" };
    struct count *c;
    struct sw_err ignored; /* the message then names no contents */

    if (fs->space.of[DISK_BYTES].level == DISK_FINE &&
        fs->space.of[DISK_INODES].level == DISK_FINE) {
        memset(&fs->counted, 0, sizeof(fs->counted));
        memset(&fs->contents, 0, sizeof(fs->contents));
    }
    if (!is_count_due(fs, DISK_BYTES) && !is_count_due(fs, DISK_INODES))
        return;
    if (fs->counting == NULL) {
        ops.data = c = sw_calloc(1, sizeof(*c));
        c->places = disk_places_on(fs->m->places, fs->mount_point);
        c->space = fs->space;
        if (sw_work_start(&fs->counting, fs->m->o.loop, &ops, &ignored) < 0)
            count_free(c);
    }
    fs->counted_ns = sw_mono_ns();
    for (enum disk_resource r = 0; r < DISK_RESOURCES; r++) {
        const enum disk_level highest = SW_MAX(fs->counted.of[r].level, fs->space.of[r].level);

        fs->counted.of[r] = fs->space.of[r];
        fs->counted.of[r].level = highest;
    }
}

/* ---- measuring ------------------------------------------------------------------------------- */

struct measurement {
    char *path;
    struct disk_query query;
    struct disk_space space;
};

static int measure_work(void *data, struct sw_err *err)
{
    struct measurement *j = data;

    return disk_space_measure(&j->query, &j->space, err);
}

static void measurement_free(void *data)
{
    sw_free(((struct measurement *)data)->path);
    sw_free(data);
}

static void on_measured(void *arg, void *data, const struct sw_err *err)
{
    struct file_system *fs = arg;

    fs->measuring = NULL;
    if (err != NULL && err->code == -ENOENT)
        return; /* a volume was removed after it had been located */
    if (err == NULL) {
        fs->space = ((const struct measurement *)data)->space;
        count_if_due(fs);
    }
    set_failure(fs, err != NULL ? strerror(-err->code) : NULL);
    judge(fs->m);
    if (fs->counting == NULL) /* otherwise the message is about to change */
        fs->m->o.on_judged(fs->m->o.arg);
}

static void measure(struct file_system *fs, const struct disk_mount *mount)
{
    struct measurement *j = sw_calloc(1, sizeof(*j));
    const struct sw_work_ops ops = { .work = measure_work,
                                     .done = on_measured,
                                     .free = measurement_free,
                                     .data = j,
                                     .arg = fs,
                                     .what = "measure" };
    struct sw_err err;

    j->path = sw_strdup(mount->path);
    j->query = (struct disk_query){ j->path, mount->holds_state, fs->m->o.threshold_percent };
    j->space = fs->space;
    fs->waited_checks = 0;
    if (sw_work_start(&fs->measuring, fs->m->o.loop, &ops, &err) == 0)
        return;
    measurement_free(j);
    set_failure(fs, err.msg);
}

static void measure_all(struct disk_monitor *m)
{
    size_t i = 0;

    each_file_system(l, m)
    {
        if (file_system_of(l)->measuring == NULL)
            measure(file_system_of(l), &m->places->mounts[i]);
        i++;
    }
}

/* ---- locating the places --------------------------------------------------------------------- */

static void file_system_free(struct file_system *fs)
{
    sw_list_del(&fs->link);
    sw_work_abandon(fs->measuring);
    sw_work_abandon(fs->counting);
    sw_free(fs->mount_point);
    sw_free(fs->failure);
    sw_free(fs);
}

/* Return: the file system, which is in no list. */
static struct file_system *take_file_system(struct disk_monitor *m, const char *mount_point)
{
    struct file_system *fs;

    each_file_system(l, m)
    {
        if (strcmp(file_system_of(l)->mount_point, mount_point) == 0) {
            sw_list_del(l);
            return file_system_of(l);
        }
    }
    fs = sw_calloc(1, sizeof(*fs));
    fs->m = m;
    fs->mount_point = sw_strdup(mount_point);
    return fs;
}

static void follow_places(struct disk_monitor *m)
{
    struct file_system *current[DISK_MOUNTS_MAX];
    const size_t n = m->places->n_mounts;
    bool removed;

    for (size_t i = 0; i < n; i++)
        current[i] = take_file_system(m, m->places->mounts[i].mount_point);
    removed = !sw_list_empty(&m->file_systems);
    sw_list_each_safe(l, &m->file_systems) file_system_free(file_system_of(l));
    for (size_t i = 0; i < n; i++)
        sw_list_push_back(&m->file_systems, &current[i]->link);
    if (removed)
        m->o.on_usage(m->o.arg);
    if (m->places->left_out != NULL && !m->warned)
        log_warn("more than %d file systems hold volumes; not measuring path=%s", DISK_MOUNTS_MAX,
                 m->places->left_out);
    m->warned = m->places->left_out != NULL;
}

static int locate_work(void *data, struct sw_err *err)
{
    (void)err;
    disk_places_locate(*(struct disk_places **)data);
    return 0;
}

static void locate_free(void *data)
{
    disk_places_free(*(struct disk_places **)data);
    sw_free(data);
}

static void locate(struct disk_monitor *m);

static void on_located(void *arg, void *data, const struct sw_err *err)
{
    struct disk_monitor *m = arg;

    (void)err;
    m->locating = NULL;
    disk_places_free(m->places);
    m->places = sw_steal(*(struct disk_places **)data);
    follow_places(m);
    if (m->has_volumes)
        measure_all(m);
    else
        locate(m);
}

/* The first job gets no volumes, so that one that hangs cannot keep the state from being measured. */
static void locate(struct disk_monitor *m)
{
    struct disk_places *places = disk_places_new(m->o.state_dir);
    const struct sw_work_ops ops = { .work = locate_work,
                                     .done = on_located,
                                     .free = locate_free,
                                     .data = sw_memdup(&places, sizeof(struct disk_places *)),
                                     .arg = m,
                                     .what = "find the file systems" };
    struct sw_err err;

    m->has_volumes = m->places != NULL;
    if (m->has_volumes)
        m->o.list_volumes(m->o.arg, places);
    m->pending = places;
    if (sw_work_start(&m->locating, m->o.loop, &ops, &err) == 0) {
        m->age_checks = 0;
        return;
    }
    locate_free(ops.data);
    measure_all(m); /* which reports the same error */
}

void disk_monitor_check(struct disk_monitor *m)
{
    each_file_system(l, m)
    {
        struct file_system *fs = file_system_of(l);

        if (fs->measuring != NULL && ++fs->waited_checks == DISK_PATIENCE_CHECKS)
            set_failure(fs, NO_RESPONSE);
    }
    m->age_checks++;
    if (m->locating == NULL &&
        (m->places == NULL || m->age_checks > m->places->n / PLACES_PER_CHECK))
        locate(m);
    else
        measure_all(m);
    judge(m);
}

struct disk_monitor *disk_monitor_new(const struct disk_monitor_options *o)
{
    struct disk_monitor *m = sw_calloc(1, sizeof(*m));

    m->o = *o;
    sw_list_init(&m->file_systems);
    return m;
}

void disk_monitor_free(struct disk_monitor *m)
{
    if (m == NULL)
        return;
    sw_work_abandon(m->locating);
    sw_list_each_safe(l, &m->file_systems) file_system_free(file_system_of(l));
    disk_places_free(m->places);
    sw_free(m);
}
