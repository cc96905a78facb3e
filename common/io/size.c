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
#include "common/io/work.h"

#define SIZE_DEPTH 64 /* each level holds a descriptor open */

struct sw_sizes {
    struct sw_work *work;
    atomic_bool canceled;
    char **paths;
    uint64_t *bytes;
    size_t n;
    void (*done)(void *arg, const uint64_t *bytes);
    void *arg;
};

/* ---- the thread ------------------------------------------------------------------------------ */

struct counting {
    const atomic_bool *canceled;
    dev_t dev;
    struct sw_map linked; /* inodes with several links that were already counted */
    uint64_t bytes;
};

static void count_dir(struct counting *c, int fd, int depth);

static void count_entry(struct counting *c, int dir, const char *name, int depth)
{
    struct stat st;
    int fd;

    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || st.st_dev != c->dev)
        return;
    if (S_ISDIR(st.st_mode)) {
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
    while (!atomic_load(c->canceled) && (e = readdir(d)) != NULL)
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            count_entry(c, fd, e->d_name, depth);
    (void)closedir(d);
}

static uint64_t count(const char *path, const atomic_bool *canceled)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct counting c = { .canceled = canceled };
    struct stat st;

    if (fd < 0)
        return 0;
    if (fstat(fd, &st) < 0) {
        (void)close(fd);
        return 0;
    }
    c.dev = st.st_dev;
    sw_map_init(&c.linked);
    count_dir(&c, fd, 0);
    sw_map_fini(&c.linked);
    return c.bytes;
}

static void count_all(void *arg)
{
    const struct sw_sizes *s = arg;

    for (size_t i = 0; i < s->n; i++)
        s->bytes[i] = count(s->paths[i], &s->canceled);
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void sizes_free(struct sw_sizes *s)
{
    for (size_t i = 0; i < s->n; i++)
        sw_free(s->paths[i]);
    sw_free(s->paths);
    sw_free(s->bytes);
    sw_free(s);
}

static void on_counted(void *arg)
{
    struct sw_sizes *s = arg;

    if (!atomic_load(&s->canceled))
        s->done(s->arg, s->bytes);
    sizes_free(s);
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
    s->paths = sw_calloc(n + 1, sizeof(*s->paths));
    s->bytes = sw_calloc(n + 1, sizeof(*s->bytes));
    for (; s->n < n; s->n++)
        s->paths[s->n] = sw_strdup(paths[s->n]);
    s->work = sw_work_queue(loop, SW_WORK_BULK, count_all, on_counted, s);
    return s;
}
