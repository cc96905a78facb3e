/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/size.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/base/time.h"
#include "common/io/work.h"

#define SIZE_DEPTH 64 /* each level holds a descriptor open */

struct sw_sizes {
    struct sw_work *work;
    atomic_bool canceled;
    struct sw_strs paths;
    uint64_t *bytes;
    void (*done)(void *arg, const uint64_t *bytes);
    void *arg;
};

/* ---- the thread ------------------------------------------------------------------------------ */

struct counting {
    const atomic_bool *canceled; /* NULL: the two limits apply instead */
    uint64_t max_inodes;
    int64_t deadline_ns;
    dev_t dev;
    struct sw_map linked; /* inodes with several links that were already counted */
    uint64_t bytes;
    struct sw_tree_usage usage;
};

static void count_dir(struct counting *c, int fd, int depth);

static void count_inode(struct counting *c, const struct stat *st)
{
    c->usage.allocated_bytes += (uint64_t)st->st_blocks * 512;
    c->usage.inodes++;
}

static bool must_stop(struct counting *c)
{
    if (c->canceled != NULL)
        return atomic_load(c->canceled);
    c->usage.incomplete = c->usage.inodes >= c->max_inodes || sw_mono_ns() >= c->deadline_ns;
    return c->usage.incomplete;
}

static void count_entry(struct counting *c, int dir, const char *name, int depth)
{
    struct stat st;
    int fd;

    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || st.st_dev != c->dev)
        return;
    if (S_ISDIR(st.st_mode)) {
        count_inode(c, &st);
        fd = depth < SIZE_DEPTH ? openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
                                : -1;
        if (fd >= 0)
            count_dir(c, fd, depth + 1);
        return;
    }
    if (st.st_nlink > 1) {
        if (sw_map_get(&c->linked, st.st_ino) != NULL)
            return;
        (void)sw_map_put(&c->linked, st.st_ino, c);
    }
    c->bytes += (uint64_t)st.st_size;
    count_inode(c, &st);
}

/* Closes @fd. */
static void count_dir(struct counting *c, int fd, int depth)
{
    DIR *d = fdopendir(fd);
    const struct dirent *e;

    if (d == NULL) {
        (void)close(fd);
        return;
    }
    while ((e = readdir(d)) != NULL && !must_stop(c))
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            count_entry(c, fd, e->d_name, depth);
    (void)closedir(d);
}

static void count(struct counting *c, const char *path)
{
    struct stat st;
    int fd;

    if (stat(path, &st) < 0)
        return;
    count_inode(c, &st);
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    c->dev = st.st_dev;
    sw_map_init(&c->linked);
    count_dir(c, fd, 0);
    sw_map_fini(&c->linked);
}

static void count_all(void *arg)
{
    const struct sw_sizes *s = arg;

    for (size_t i = 0; i < s->paths.n; i++) {
        struct counting c = { .canceled = &s->canceled };

        count(&c, s->paths.v[i]);
        s->bytes[i] = c.bytes;
    }
}

struct sw_tree_usage sw_tree_count(const char *path, uint64_t max_inodes, int64_t deadline_ns)
{
    struct counting c = { .max_inodes = max_inodes, .deadline_ns = deadline_ns };

    count(&c, path);
    return c.usage;
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void on_counted(void *arg)
{
    struct sw_sizes *s = arg;

    if (!atomic_load(&s->canceled))
        s->done(s->arg, s->bytes);
    sw_strs_fini(&s->paths);
    sw_free(s->bytes);
    sw_free(s);
}

void sw_sizes_cancel(struct sw_sizes *s)
{
    if (s == NULL)
        return;
    atomic_store(&s->canceled, true);
    sw_work_cancel(s->work);
}

struct sw_sizes *sw_sizes_start(struct uv_loop_s *loop, const char *const *paths, size_t n,
                                void (*done)(void *arg, const uint64_t *bytes), void *arg)
{
    struct sw_sizes *s = sw_calloc(1, sizeof(*s));

    atomic_init(&s->canceled, false);
    s->done = done;
    s->arg = arg;
    s->bytes = sw_calloc(n + 1, sizeof(*s->bytes));
    for (size_t i = 0; i < n; i++)
        sw_strs_add(&s->paths, paths[i]);
    s->work = sw_work_queue(loop, SW_WORK_BULK, count_all, on_counted, s);
    return s;
}
