/* SPDX-License-Identifier: Apache-2.0
 * tree_walk.c - a thread that finds a subdirectory hands it to a new thread if the thread budget
 * allows, and otherwise descends itself.
 *
 * A thread that waits for the subdirectories it handed over returns its share of the budget
 * meanwhile. Thus one deep directory among shallow ones is still walked in parallel. */
#include "agent/build/copy/tree_walk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/io/file.h"

#define DEPTH_MAX    1000
#define THREADS_MAX  4   /* more would only wait for file system locks */
#define HANDED_MAX   16  /* subdirectories in flight before the parent waits for the first */
#define HANDED_DEPTH 16  /* no handover below this depth, since each level may block a thread */
#define PARALLEL_MIN 200 /* entries visited before more threads are worthwhile */

struct walk {
    const struct tree_walker *how;
    struct sw_map without; /* index into how->without */
    atomic_int spare;      /* thread budget; briefly negative when a waiter resumes early */
    atomic_size_t seen;
    atomic_bool failed;
    struct sw_err err; /* the first error */
};

/* A directory that entry() has visited. */
struct folder {
    struct walk *w;
    struct tree_walk_entry e;
    struct stat st;
    char *path;
    void *note;
    uv_thread_t thread; /* if it was handed over */
};

static int index_without(struct walk *w, struct sw_err *err)
{
    const struct sw_buf *paths = w->how->without;

    for (size_t at = 0; paths != NULL && at < paths->len;) {
        const char *path = (const char *)paths->data + at;

        if (sw_strmap_put(&w->without, path, w) < 0)
            return sw_err_set(err, -ENOMEM, "copy files");
        at += strlen(path) + 1;
    }
    return 0;
}

/* Records the first error. The other threads stop at their next entry. */
static void fail(struct walk *w, const struct sw_err *err)
{
    if (!atomic_exchange(&w->failed, true))
        w->err = *err;
}

static void folder_free(struct folder *f)
{
    if (f->note != NULL)
        f->w->how->drop(f->note);
    sw_free(f->path);
    sw_free(f);
}

static void inside(struct walk *w, const struct tree_walk_entry *of, int dir);

static void go_in(struct folder *f)
{
    const struct tree_walker *how = f->w->how;
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(f->e.dir, f->e.name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const struct tree_walk_entry of = {
        .path = f->path, .depth = f->e.depth + 1, .in = f->note, .block = f->e.block
    };
    struct sw_err err;
    int r = fd < 0 ? sw_err_errno(&err, errno, "read the directory %.300s", f->path) : 0;

    if (r == 0)
        inside(f->w, &of, fd);
    if (r == 0 && how->left != NULL && !atomic_load(&f->w->failed))
        r = how->left(how->arg, &f->e, &err);
    if (r < 0)
        fail(f->w, &err);
}

/* ---- other threads --------------------------------------------------------------------------- */

static void go_in_thread(void *arg)
{
    struct folder *f = arg;

    go_in(f);
    sw_free(f->e.block);
    atomic_fetch_add(&f->w->spare, 1);
}

static bool hand_over(struct folder *f)
{
    struct walk *w = f->w;
    uint8_t *own = f->e.block;

    if (atomic_load(&w->seen) < PARALLEL_MIN || f->e.depth >= HANDED_DEPTH)
        return false;
    if (atomic_fetch_sub(&w->spare, 1) > 0) {
        f->e.block = sw_malloc(TREE_WALK_BLOCK);
        if (uv_thread_create(&f->thread, go_in_thread, f) == 0)
            return true;
        sw_free(f->e.block);
        f->e.block = own;
    }
    atomic_fetch_add(&w->spare, 1);
    return false;
}

static void join_folder(struct folder *f)
{
    atomic_fetch_add(&f->w->spare, 1);
    (void)uv_thread_join(&f->thread);
    atomic_fetch_sub(&f->w->spare, 1);
    folder_free(f);
}

/* ---- entries --------------------------------------------------------------------------------- */

/* @e is borrowed, but ownership of its path moves to the struct folder. */
static int visit_folder(struct walk *w, const struct tree_walk_entry *e, char **path,
                        struct folder **out, struct sw_err *err)
{
    struct folder *f = sw_calloc(1, sizeof(*f));
    int r;

    *f = (struct folder){ .w = w, .e = *e, .st = *e->st, .path = sw_steal(*path) };
    f->e.st = &f->st;
    f->e.note = &f->note;
    r = w->how->entry(w->how->arg, &f->e, err);
    if (r < 0)
        folder_free(f);
    else
        *out = f;
    return r;
}

/* @of holds the path of @dir and the fields that its entries share. @out is set for a directory. */
static int visit(struct walk *w, const struct tree_walk_entry *of, int dir, const char *name,
                 struct folder **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = *of->path != '\0' ? sw_asprintf("%s/%s", of->path, name) : sw_strdup(name);
    const struct tree_walker *how = w->how;
    struct stat st;
    const struct tree_walk_entry e = { dir, name, path, &st, of->depth, of->in, NULL, of->block };

    if (how->stop != NULL && atomic_load(how->stop))
        return sw_err_set(err, SW_E_CANCELED, "canceled");
    if (sw_strmap_get(&w->without, path) != NULL)
        return 0;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return sw_err_errno(err, errno, "read %.300s", path);
    atomic_fetch_add(&w->seen, 1);
    return S_ISDIR(st.st_mode) ? visit_folder(w, &e, &path, out, err)
                               : how->entry(how->arg, &e, err);
}

static void visit_all(struct walk *w, const struct tree_walk_entry *of, int dir,
                      const char *const *names, size_t n)
{
    struct folder *handed[HANDED_MAX];
    size_t first = 0;
    size_t next = 0;

    for (size_t i = 0; i < n && !atomic_load(&w->failed); i++) {
        struct folder *f = NULL;
        struct sw_err err;

        if (visit(w, of, dir, names[i], &f, &err) < 0)
            fail(w, &err);
        if (f == NULL)
            continue;
        if (next - first == HANDED_MAX)
            join_folder(handed[first++ % HANDED_MAX]);
        if (i + 1 < n && hand_over(f)) {
            handed[next++ % HANDED_MAX] = f;
        } else {
            go_in(f);
            folder_free(f);
        }
    }
    while (first < next)
        join_folder(handed[first++ % HANDED_MAX]);
}

static void inside(struct walk *w, const struct tree_walk_entry *of, int dir)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct sw_err err;
    int r = of->depth > DEPTH_MAX ? -ELOOP : sw_dir_names(dir, &names);

    if (r < 0) {
        (void)sw_err_errno(&err, -r, "read the directory %.300s", of->path);
        fail(w, &err);
        return;
    }
    visit_all(w, of, dir, (const char *const *)names.v, names.n);
}

/* One more than the processors, because a finished thread is replaced only at the next
 * directory. */
unsigned tree_walk_threads(void)
{
    return SW_MIN(uv_available_parallelism() + 1, (unsigned)THREADS_MAX);
}

int tree_walk(int dir, const char *name, const struct tree_walker *how, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *block = sw_malloc(TREE_WALK_BLOCK);
    struct walk w = { .how = how, .spare = (int)how->threads - 1 };
    const struct tree_walk_entry top = { .path = "", .in = how->top, .block = block };
    int r = index_without(&w, err);

    if (r == 0 && *name != '\0')
        visit_all(&w, &top, dir, &name, 1);
    else if (r == 0)
        inside(&w, &top, dir);
    if (w.failed) {
        *err = w.err;
        r = err->code;
    }
    sw_map_fini(&w.without);
    return r;
}
