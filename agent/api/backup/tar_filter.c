/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/tar_filter.h"

#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/tar/tar.h"

#define GNU_SPARSE 'S'

struct tar_filter {
    char *prefix;
    struct tar_root root;
    struct tar_reader tar;
    char block[TAR_BLOCK];
    size_t block_len;
    struct sw_buf *out; /* during tar_filter_feed() */
    bool began, has_entry, ended;
    struct tar_sample sample;
};

void tar_sample_add(struct tar_sample *s, const char *path, int64_t mtime_s)
{
    size_t at = s->n;

    if (strlen(path) >= sizeof(s->v[0].path))
        return;
    if (s->n < TAR_SAMPLE_MAX) {
        s->n++;
    } else {
        for (size_t i = at = TAR_SAMPLE_MAX / 2; i < TAR_SAMPLE_MAX; i++)
            at = s->v[i].mtime_s < s->v[at].mtime_s ? i : at;
        if (mtime_s <= s->v[at].mtime_s)
            return;
    }
    memcpy(s->v[at].path, path, strlen(path) + 1);
    s->v[at].mtime_s = mtime_s;
}

const struct tar_sample *tar_filter_sample(const struct tar_filter *f)
{
    return &f->sample;
}

static void put_directory(struct tar_filter *f, const char *path, size_t len, struct tar_root d)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%.*s/", (int)len, path);

    tar_put(f->out, &(struct tar_entry){ .type = TAR_FOLDER,
                                         .path = name,
                                         .mode = d.mode,
                                         .uid = d.uid,
                                         .gid = d.gid,
                                         .mtime_s = d.mtime_s });
}

/* They get the owner of the first entry. PostgreSQL requires mode 0700 of the last. */
static void put_prefix_directories(struct tar_filter *f, const struct tar_entry *first)
{
    const size_t len = strlen(f->prefix);

    for (size_t i = 1; i <= len; i++) {
        if (i == len || f->prefix[i] == '/')
            put_directory(f, f->prefix, i,
                          (struct tar_root){ first->uid, first->gid, i == len ? 0700 : 0755,
                                             first->mtime_s });
    }
}

/* A new header would lose what struct tar_entry lacks: extended attributes, ACLs, the map of a sparse file. */
static int refuse_format(struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID,
                      "the archive of a subdirectory must have the ustar format");
}

static int put_with_prefix(struct tar_filter *f, struct tar_entry e, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", f->prefix, e.path);
    SW_CLEANUP(sw_free_ptr) char *link = sw_asprintf("%s/%s", f->prefix, e.link);

    if (e.type < TAR_FILE || e.type > TAR_FIFO)
        return refuse_format(err);
    e.path = path;
    if (e.type == TAR_LINK)
        e.link = link;
    tar_put(f->out, &e);
    return 0;
}

static int on_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/%s/", e->path);
    struct tar_filter *f = arg;

    if (path[1] == '/' || strstr(path, "/../") != NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "its archive has a path that is absolute or has \"..\"");
    if (e->type == TAR_FILE || e->type == GNU_SPARSE)
        tar_sample_add(&f->sample, e->path, e->mtime_s);
    if (!f->has_entry)
        put_prefix_directories(f, e);
    f->has_entry = true;
    return f->prefix[0] != '\0' ? put_with_prefix(f, *e, err) : 0;
}

struct tar_filter *tar_filter_new(const char *prefix, struct tar_root root)
{
    struct tar_filter *f = sw_calloc(1, sizeof(*f));

    f->prefix = sw_strdup(prefix);
    f->root = root;
    f->tar = (struct tar_reader){ .on_entry = on_entry, .arg = f, .list_only = true };
    return f;
}

void tar_filter_free(struct tar_filter *f)
{
    if (f == NULL)
        return;
    sw_free(f->prefix);
    tar_fini(&f->tar);
    sw_free(f);
}

static int on_block(struct tar_filter *f, struct sw_err *err)
{
    static const char zeros[TAR_BLOCK];
    const bool is_file_data = f->tar.busy;

    if (f->tar.left == 0 && memcmp(f->block, zeros, TAR_BLOCK) == 0) {
        f->ended = true;
        return 0;
    }
    if (f->ended)
        return sw_err_set(err, SW_E_INVALID, "its output goes on after the end of the archive");
    if (!f->began)
        put_directory(f, ".", 1, f->root);
    f->began = true;
    if (tar_push(&f->tar, f->block, TAR_BLOCK, err) < 0)
        return err->code == SW_E_PROTOCOL
                   ? sw_err_set(err, SW_E_INVALID, "its output is not an uncompressed tar archive")
                   : err->code;
    /* The reader also takes a block of zeros with a checksum for the end, and would ignore the rest. */
    f->ended = f->tar.ended;
    if (f->prefix[0] != '\0' && (f->tar.extra_type == 'x' || f->tar.extra_type == 'g'))
        return refuse_format(err);
    if (!f->ended && (f->prefix[0] == '\0' || is_file_data))
        sw_buf_add(f->out, f->block, TAR_BLOCK);
    return 0;
}

int tar_filter_feed(struct tar_filter *f, const uint8_t *p, size_t len, struct sw_buf *out,
                    struct sw_err *err)
{
    f->out = out;
    for (size_t n; len > 0; p += n, len -= n) {
        n = SW_MIN(len, TAR_BLOCK - f->block_len);
        memcpy(f->block + f->block_len, p, n);
        f->block_len = (f->block_len + n) % TAR_BLOCK;
        if (f->block_len == 0 && on_block(f, err) < 0)
            return err->code;
    }
    return 0;
}

int tar_filter_finish(struct tar_filter *f, struct sw_buf *out, struct sw_err *err)
{
    if (!f->has_entry)
        return sw_err_set(err, SW_E_INVALID, "its output is not a tar archive with files");
    if (!f->ended || f->block_len != 0)
        return sw_err_set(err, SW_E_INVALID, "its archive is incomplete");
    tar_put_end(out);
    return 0;
}
