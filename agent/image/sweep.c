/* SPDX-License-Identifier: Apache-2.0
 * sweep.c - remove what the index does not name. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agent/image/disk.h"
#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define PARTIAL_S (24 * 3600)

struct sweep {
    const char *dir;    /* the store's */
    struct sw_map keep; /* hex digests, borrowed from names */
    struct sw_strs names;
    unsigned removed;
    time_t partial_ttl_s; /* how long partial downloads are kept */
    struct sw_err err;
};

/* Return: 0; -errno. */
static int list(const char *dir, const char *kind, struct sw_strs *names)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, kind);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 ? -errno : sw_dir_names(fd, names);
}

int sweep_tmp(const char *dir, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    char path[DISK_PATH_MAX];
    struct sw_err left;
    int r = list(dir, "tmp", &names);

    for (size_t i = 0; i < names.n; i++) {
        snprintf(path, sizeof(path), "%s/tmp/%s", dir, names.v[i]);
        if (disk_remove_tree(path, &left) < 0) /* rubbish never keeps the store from opening */
            log_warn("image store: %s", left.msg);
    }
    return r < 0 ? sw_err_errno(err, -r, "open '%s/tmp'", dir) : 0;
}

/* A layer is renamed first: half a layer must never be found under its name. */
static int sweep_one(struct sweep *w, const char *kind, const char *name)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];

    snprintf(from, sizeof(from), "%s/%s/%s", w->dir, kind, name);
    if (strcmp(kind, "layer") != 0)
        return disk_remove_tree(from, &w->err);
    snprintf(to, sizeof(to), "%s/tmp/swept-%.80s", w->dir, name);
    if (rename(from, to) < 0)
        return sw_err_errno(&w->err, errno, "move '%s'", from);
    return disk_remove_tree(to, &w->err);
}

static void sweep_folder(struct sweep *w, const char *kind)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    (void)list(w->dir, kind, &names);
    for (size_t i = 0; i < names.n; i++) {
        if (sw_strmap_get(&w->keep, names.v[i]) == NULL && sweep_one(w, kind, names.v[i]) == 0)
            w->removed++;
    }
}

/* Removes old partial downloads. Newer ones are kept for the next pull to resume. */
static void sweep_partial(struct sweep *w)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    char path[DISK_PATH_MAX];
    time_t now = time(NULL);
    struct stat st;

    (void)list(w->dir, "partial", &names);
    for (size_t i = 0; i < names.n; i++) {
        snprintf(path, sizeof(path), "%s/partial/%s", w->dir, names.v[i]);
        if (sw_strmap_get(&w->keep, names.v[i]) != NULL ||
            (lstat(path, &st) == 0 && now - st.st_mtime >= w->partial_ttl_s))
            (void)disk_remove_tree(path, &w->err); /* the next sweep tries again */
    }
}

static void on_sweep(void *arg)
{
    const struct image_store *s = arg;
    struct sweep *w = s->sweep;

    sweep_partial(w);
    sweep_folder(w, "layer");
    sweep_folder(w, "blobs/sha256");
}

static void on_swept(void *arg)
{
    struct image_store *s = arg;
    struct sweep *w = sw_steal(s->sweep);

    if (w->err.code != 0)
        log_warn("images not swept: %s", w->err.msg);
    else if (w->removed > 0)
        log_info("images swept removed=%u", w->removed);
    sw_map_fini(&w->keep);
    sw_strs_fini(&w->names);
    sw_free(w);
    s->sweeping = false;
    s->stuck = false;
    store_settle(s);
}

static void keep(struct sweep *w, const char *digest)
{
    sw_strs_add(&w->names, digest + 7);
    sw_strmap_set(&w->keep, w->names.v[w->names.n - 1], w);
}

void sweep_start(struct image_store *s)
{
    struct sweep *w = sw_calloc(1, sizeof(*w));

    s->sweep_wanted = false;
    w->partial_ttl_s = s->sweep_partial ? 0 : PARTIAL_S;
    s->sweep_partial = false;
    w->dir = s->dir;
    for (size_t i = 0; i < s->n_images; i++) {
        const struct image *img = s->images[i];
        char chain[IMAGE_DIGEST_LEN + 1] = "";

        keep(w, img->id);
        keep(w, img->manifest);
        for (size_t k = 0; k < img->n_layers; k++) {
            disk_chain_add(chain, img->layers[k].digest);
            keep(w, img->layers[k].digest);
            keep(w, chain);
        }
        for (size_t k = 0; k < img->digests.n; k++) { /* indexes */
            const char *at = strchr(img->digests.v[k], '@');

            if (at != NULL && image_digest_is_valid(at + 1))
                keep(w, at + 1);
        }
    }
    s->sweeping = true;
    s->sweep = w;
    /* Pulls wait for the sweep, so it must not queue behind bulk work. */
    sw_work_queue(s->loop, SW_WORK_MAY_HANG, on_sweep, on_swept, s);
}
