/* SPDX-License-Identifier: Apache-2.0
 * squash.c - --squash: merge the layers that a stage added into one layer on top of its base.
 *
 * The base is mounted as an overlay with an empty upper directory. Files that the added layers
 * deleted are removed from it, and the merged content of the added layers is copied onto it. The
 * upper directory is then the squashed layer. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/build/copy/copy_priv.h"
#include "agent/build/copy/tree_copy.h"
#include "agent/build/copy/tree_walk.h"
#include "agent/build/priv.h"
#include "agent/container/changes.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/base/path.h"
#include "common/io/remove.h"
#include "common/io/work.h"

struct squash {
    struct stage_work *w;
    squash_done *done;
    char *dir;
    struct sw_strs base, more; /* base and added layers, lowest first */
    int result;
    struct sw_err err;

    int whole; /* mount of the complete image */
    int to;    /* mount of the base, which is modified to match */
};

static void squash_free(struct squash *s)
{
    sw_strs_fini(&s->base);
    sw_strs_fini(&s->more);
    sw_free(s->dir);
    sw_free(s);
}

/* ---- on a thread ------------------------------------------------------------------------------ */

static bool is_there(int root, const char *path)
{
    int fd = inroot_open(root, path, O_PATH | O_NOFOLLOW, 0);

    if (fd >= 0)
        (void)close(fd);
    return fd >= 0;
}

/* Removes @path from the base, unless it exists in the complete image. */
static int drop(const struct squash *s, const char *path, struct sw_err *err)
{
    const char *slash = strrchr(path, '/');
    SW_CLEANUP(sw_free_ptr)
    char *parent = slash != NULL ? sw_strndup(path, (size_t)(slash - path)) : sw_strdup(".");
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    char full[64 + 256];

    if (is_there(s->whole, path))
        return 0;
    dir = inroot_open(s->to, parent, O_PATH | O_DIRECTORY, 0);
    if (dir < 0)
        return 0; /* its parent has already been removed */
    if (unlinkat(dir, sw_path_base(path), 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR)
        return sw_err_errno(err, errno, "remove %.200s", path);
    (void)snprintf(full, sizeof(full), "/proc/self/fd/%d/%s", dir, sw_path_base(path));
    return sw_remove_tree(full, err);
}

static int on_entry(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    bool gone = S_ISCHR(e->st->st_mode) && e->st->st_rdev == 0;

    return gone ? drop((const struct squash *)arg, e->path, err) : 0;
}

struct hidden {
    const struct squash *s;
    const char *folder;
};

static int on_hidden(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    const struct hidden *in = arg;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", in->folder, e->path);

    return drop(in->s, path, err);
}

/* Handles an opaque directory: removes from the base every entry below it that the image lacks. */
static int drop_hidden(const struct squash *s, const char *folder, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = inroot_open(s->to, folder, O_RDONLY | O_DIRECTORY, 0);
    struct hidden in = { s, folder };
    const struct tree_walker how = { .entry = on_hidden, .arg = &in };

    return fd >= 0 ? tree_walk(fd, "", &how, err) : 0;
}

static int drop_all_hidden(const struct squash *s, int layer, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int list = changes_opaque(layer, err);
    char text[4096];
    size_t have = 0;
    off_t at = 0;
    ssize_t n;
    int r = list < 0 ? list : 0;

    while (r == 0 && (n = pread(list, text, sizeof(text), at)) > 0) {
        have = strnlen(text, (size_t)n);
        if (have == (size_t)n)
            return sw_err_set(err, -ENAMETOOLONG, "squash layers");
        r = drop_hidden(s, text, err);
        at += (off_t)have + 1;
    }
    return r;
}

static int drop_gone(struct squash *s, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int layer = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const struct tree_walker how = { .entry = on_entry, .arg = s };
    int r = layer >= 0 ? tree_walk(layer, "", &how, err) : sw_err_errno(err, errno, "open a layer");

    return r == 0 ? drop_all_hidden(s, layer, err) : r;
}

static int merge(struct squash *s, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs all = { 0 };
    SW_CLEANUP(sw_close_ptr) int from = -1;
    struct tree_copy_options o = { .as = "", .keep_owner = true };
    int r = 0;

    for (size_t i = 0; i < s->base.n; i++)
        sw_strs_add(&all, s->base.v[i]);
    for (size_t i = 0; i < s->more.n; i++)
        sw_strs_add(&all, s->more.v[i]);
    s->whole = copy_step_open_layers(s->dir, &all, "whole", err);
    from = s->whole < 0 ? s->whole : copy_step_open_layers(s->dir, &s->more, "more", err);
    s->to = from < 0 ? from : copy_step_open_layers(s->dir, &s->base, "upper", err);
    if (s->to < 0)
        return s->to;
    for (size_t i = 0; r == 0 && i < s->more.n; i++)
        r = drop_gone(s, s->more.v[i], err);
    o.to = s->to;
    return r == 0 ? tree_copy(from, "", &o, err) : r;
}

static void on_thread(void *arg)
{
    struct squash *s = arg;

    s->result = merge(s, &s->err);
    sw_close_ptr(&s->whole);
    sw_close_ptr(&s->to);
}

/* ---- on the loop ------------------------------------------------------------------------------ */

static void on_merged(void *arg)
{
    struct squash *s = arg;
    SW_CLEANUP(sw_free_ptr) char *upper = sw_asprintf("%s/upper", s->dir);

    if (build_waited(s->w->b))
        s->done(s->w, upper, s->result < 0 ? &s->err : NULL);
    squash_free(s);
}

static int add_layers(const struct build *b, const char *id, size_t skip, struct sw_strs *out,
                      struct sw_err *err)
{
    struct image_config *image = NULL;
    int r = id[0] != '\0' ? image_resolve(b->all->o.images, id, &image, err) : 0;

    for (size_t i = skip; image != NULL && i < image->n_lower; i++)
        sw_strs_add(out, image->lower[i]);
    image_config_free(image);
    return r;
}

int squash_start(struct stage_work *w, squash_done *done, struct sw_err *err)
{
    struct squash *s = sw_calloc(1, sizeof(*s));
    int r;

    s->w = w;
    s->done = done;
    s->whole = s->to = -1;
    s->dir = sw_asprintf("%s/squashed", w->b->dir);
    r = add_layers(w->b, w->from, 0, &s->base, err);
    if (r == 0)
        r = add_layers(w->b, w->base, s->base.n, &s->more, err);
    if (r < 0) {
        squash_free(s);
        return r;
    }
    w->b->waiting++;
    sw_work_queue(w->b->all->o.loop, SW_WORK_BULK, on_thread, on_merged, s);
    return BUILD_LATER;
}
