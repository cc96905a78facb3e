/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/stage.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/image/disk.h"
#include "agent/image/remote.h"
#include "agent/image/store.h"
#include "agent/image/unpack/room.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/fd.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/base/user_ns.h"
#include "common/io/file.h"
#include "common/log/log.h"

static void stage_path(const struct stage *s, const char *name, char *out, size_t size)
{
    snprintf(out, size, "%s/tmp/%s/%s", s->dir, s->tmp, name);
}

static void blob_tmp_path(const struct stage *s, unsigned index, char *out, size_t size)
{
    char name[16];

    snprintf(name, sizeof(name), "%u", index);
    stage_path(s, name, out, size);
}

int stage_open(struct stage *s, const struct image_store *store, int cancel_fd, struct sw_err *err)
{
    struct sw_id id;
    char path[DISK_PATH_MAX];

    memset(s, 0, sizeof(*s));
    s->dir = store->dir;
    s->program = store->program;
    s->limits = store->opt.limits;
    s->cancel_fd = cancel_fd;
    s->child = (struct child)CHILD_INIT;
    sw_id_random(&id);
    sw_id_format(&id, s->tmp);
    snprintf(path, sizeof(path), "%s/tmp/%s", s->dir, s->tmp);
    return sw_dir_make(path, 0755, err);
}

void stage_close(struct stage *s)
{
    char path[DISK_PATH_MAX];
    struct sw_err ignored;

    child_close(&s->child);
    snprintf(path, sizeof(path), "%s/tmp/%s", s->dir, s->tmp);
    if (s->tmp[0] != '\0')
        (void)disk_remove_tree(path, &ignored); /* the next start removes what is left */
    sw_strs_fini(&s->layers);
    sw_free(s->moves);
}

int stage_child(struct stage *s, enum unpack_job job, int in, const char *dir, struct sw_err *err)
{
    char empty[DISK_PATH_MAX];
    struct child_job what = { .job = job, .in = in, .dir = dir, .limits = s->limits };

    if (s->child.pid == 0 && child_open(&s->child, s->program, err) < 0)
        return err->code;
    if (dir == NULL) {
        disk_empty_path(s->dir, empty, sizeof(empty));
        what.dir = empty;
    }
    return child_start(&s->child, &what, err);
}

int stage_read(struct stage *s, struct sw_err *err)
{
    return child_read(&s->child, s->cancel_fd, &s->frame, err);
}

/* ---- blobs ----------------------------------------------------------------------------------- */

int stage_blob_begin(struct stage *s, struct staged_blob *b, struct sw_err *err)
{
    char path[DISK_PATH_MAX];

    memset(b, 0, sizeof(*b));
    b->index = s->next_blob++;
    blob_tmp_path(s, b->index, path, sizeof(path));
    b->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (b->fd < 0)
        return sw_err_errno(err, errno, "create '%s'", path);
    sw_sha256_init(&b->hash);
    return 0;
}

int stage_blob_add(struct staged_blob *b, const void *data, size_t n, struct sw_err *err)
{
    int r;

    if (!room_is_left(b->fd)) {
        close(sw_steal_fd(&b->fd));
        return sw_err_set(err, -ENOSPC, ROOM_NONE);
    }
    sw_sha256_add(&b->hash, data, n);
    b->size += n;
    r = sw_write_all(b->fd, data, n);
    if (r < 0) {
        sw_err_errno(err, -r, "write image data");
        close(sw_steal_fd(&b->fd));
    }
    return r;
}

int stage_blob_end(struct staged_blob *b, struct sw_err *err)
{
    if (close(sw_steal_fd(&b->fd)) < 0)
        return sw_err_errno(err, errno, "write image data");
    disk_digest_end(&b->hash, b->digest);
    return 0;
}

int stage_blob_put(struct stage *s, struct staged_blob *b, const void *p, size_t n,
                   struct sw_err *err)
{
    int r = stage_blob_begin(s, b, err);

    if (r == 0)
        r = stage_blob_add(b, p, n, err);
    return r == 0 ? stage_blob_end(b, err) : r;
}

int stage_blob_read(struct stage *s, const struct staged_blob *b, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char path[DISK_PATH_MAX];
    int r;

    if (b->size > MANIFEST_JSON_MAX)
        return sw_err_set(err, SW_E_INVALID, "the document is larger than %zu bytes",
                          MANIFEST_JSON_MAX);
    blob_tmp_path(s, b->index, path, sizeof(path));
    r = sw_file_read(path, MANIFEST_JSON_MAX, &text, err);
    if (r != 0)
        return r < 0 ? r : sw_err_set(err, SW_E_INTERNAL, "'%s' vanished", path);
    *out = text.len == 0 ? sw_strdup("") : sw_buf_steal(&text);
    return *out == NULL ? sw_err_set(err, -ENOMEM, "read image data") : 0;
}

int stage_blob_open(const struct stage *s, const struct staged_blob *b, struct sw_err *err)
{
    char path[DISK_PATH_MAX];
    int fd;

    blob_tmp_path(s, b->index, path, sizeof(path));
    fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 ? fd : sw_err_errno(err, errno, "open '%s'", path);
}

int stage_blob_inflate(struct stage *s, int in, struct staged_blob *b, struct sw_err *err)
{
    int r = stage_blob_begin(s, b, err);

    if (r == 0)
        r = stage_child(s, UNPACK_INFLATE, in, NULL, err);
    while (r == 0 && (r = stage_read(s, err)) == 0 && s->frame.type != FRAME_DONE)
        if (s->frame.type == FRAME_DATA)
            r = stage_blob_add(b, s->frame.payload, s->frame.len, err);
    if (r == 0)
        r = child_wait(&s->child, s->cancel_fd, err);
    if (r == 0)
        r = stage_blob_end(b, err);
    sw_close_ptr(&b->fd);
    return r;
}

bool stage_blob_is_kept(const struct stage *s, const char *digest)
{
    for (size_t i = 0; i < s->n_moves; i++)
        if (strcmp(s->moves[i].digest, digest) == 0)
            return true;
    return false;
}

void stage_blob_keep(struct stage *s, const struct staged_blob *b)
{
    if (stage_blob_is_kept(s, b->digest))
        return;
    sw_array_grow(s->moves, s->n_moves, 1);
    s->moves[s->n_moves].index = b->index;
    strcpy(s->moves[s->n_moves++].digest, b->digest);
}

int stage_document(struct stage *s, struct staged_blob *b, const void *p, size_t n,
                   struct sw_err *err)
{
    int r = stage_blob_put(s, b, p, n, err);

    if (r == 0)
        stage_blob_keep(s, b);
    return r;
}

int stage_blob_adopt(struct stage *s, struct staged_blob *b, const char *path, const char *digest,
                     uint64_t size, struct sw_err *err)
{
    char to[DISK_PATH_MAX];

    memset(b, 0, sizeof(*b));
    b->fd = -1;
    b->index = s->next_blob++;
    b->size = size;
    strcpy(b->digest, digest);
    blob_tmp_path(s, b->index, to, sizeof(to));
    return link(path, to) == 0 ? 0 : sw_err_errno(err, errno, "link '%s'", path);
}

const char *stage_blob_media_type(struct stage *s, const struct staged_blob *b)
{
    struct sw_err ignored;
    SW_CLEANUP(sw_close_ptr) int fd = stage_blob_open(s, b, &ignored);
    uint8_t magic[4] = { 0 };

    if (fd >= 0 && read(fd, magic, sizeof(magic)) == sizeof(magic)) {
        if (magic[0] == 0x1f && magic[1] == 0x8b)
            return MEDIA_DOCKER_LAYER_GZ;
        if (memcmp(magic, "\x28\xb5\x2f\xfd", 4) == 0)
            return MEDIA_OCI_LAYER_ZSTD;
    }
    return MEDIA_DOCKER_LAYER;
}

/* ---- layers ---------------------------------------------------------------------------------- */

/* The folder came from the child and may be anything: no links, never above the layer. */
static int set_opaque(int root, const char *path, struct sw_err *err)
{
    struct open_how how = { .flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                            .resolve =
                                RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS };
    SW_CLEANUP(sw_close_ptr)
    int fd = (int)syscall(SYS_openat2, root, *path == '\0' ? "." : path, &how, sizeof(how));

    if (fd < 0 && (errno == ENOENT || errno == ENOTDIR || errno == ELOOP))
        return 0; /* replaced by something that hides all below anyway, or reached by a link */
    if (fd < 0 || fsetxattr(fd, sw_overlay_opaque_xattr(), "y", 1, 0) < 0)
        return sw_err_errno(err, errno, "%.200s: mark as opaque", path);
    return 0;
}

static int add_implied(struct sw_buf *implied, const char *path, struct sw_err *err)
{
    sw_buf_add(implied, path, strlen(path) + 1);
    if (implied->len > STAGE_IMPLIED_MAX)
        return sw_err_set(err, SW_E_INVALID, "the layer has too many directories without an entry");
    return sw_buf_failed(implied) ? sw_err_set(err, -ENOMEM, "unpack layer") : 0;
}

/* The stage is synced as a whole before it is committed. */
static int write_implied(int root, const struct sw_buf *implied, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(root, "../" STAGE_IMPLIED_FILE, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : sw_write_all(fd, implied->data, implied->len);

    return r < 0 ? sw_err_errno(err, -r, "write image data") : 0;
}

static void warn_adapted(const struct frame *f)
{
    uint64_t counts[2] = { 0 };

    memcpy(counts, f->payload, SW_MIN(f->len, sizeof(counts)));
    log_warn("a layer has files that this node's user namespace cannot represent "
             "devices_skipped=%llu owners_replaced_by_root=%llu",
             (unsigned long long)counts[0], (unsigned long long)counts[1]);
}

static int unpack_frames(struct stage *s, int root, struct frame_totals *totals,
                         struct sw_buf *implied, struct sw_err *err)
{
    for (;;) {
        int r = stage_read(s, err);

        if (r == 0 && s->frame.type == FRAME_DONE)
            return frame_unpack_totals(&s->frame, totals)
                       ? 0
                       : sw_err_set(err, SW_E_PROTOCOL, "archive reader sent a malformed result");
        if (r == 0 && s->frame.type == FRAME_OPAQUE)
            r = set_opaque(root, (const char *)s->frame.payload, err);
        else if (r == 0 && s->frame.type == FRAME_IMPLIED)
            r = add_implied(implied, (const char *)s->frame.payload, err);
        else if (r == 0 && s->frame.type == FRAME_ADAPTED)
            warn_adapted(&s->frame);
        else if (r == 0)
            r = sw_err_set(err, SW_E_PROTOCOL, "archive reader sent an unexpected frame");
        if (r < 0)
            return r;
    }
}

static int unpack(struct stage *s, int blob, const char *fs, bool plain,
                  struct frame_totals *totals, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int root = open(fs, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_buf_fini) struct sw_buf implied = SW_BUF_INIT;
    int r;

    if (root < 0)
        return sw_err_errno(err, errno, "open '%s'", fs);
    r = stage_child(s, plain ? UNPACK_PLAIN_LAYER : UNPACK_LAYER, blob, fs, err);
    if (r == 0)
        r = unpack_frames(s, root, totals, &implied, err);
    if (r == 0 && implied.len > 0)
        r = write_implied(root, &implied, err);
    return r == 0 ? child_wait(&s->child, s->cancel_fd, err) : r;
}

int stage_extract(struct stage *s, int in, char out[DISK_PATH_MAX], struct sw_err *err)
{
    struct frame_totals totals;

    stage_path(s, "extracted", out, DISK_PATH_MAX);
    return sw_dir_make(out, 0755, err) < 0 ? err->code : unpack(s, in, out, false, &totals, err);
}

static int check_diff_id(const char *expected, const char *got, struct sw_err *err)
{
    return expected[0] == '\0' || strcmp(expected, got) == 0
               ? 0
               : sw_err_set(err, SW_E_INVALID, "digest mismatch: expected %s, got %s", expected,
                            got);
}

static int stage_unpacked(struct stage *s, const char *digest, int blob, const char *diff_id,
                          struct disk_layer_meta *meta, struct sw_err *err)
{
    char fs[DISK_PATH_MAX];
    struct frame_totals totals = { 0 };
    bool plain = strcmp(digest, diff_id) == 0; /* we have hashed the blob ourselves */

    stage_path(s, digest + 7, fs, sizeof(fs) - strlen("/fs"));
    strcat(fs, "/fs");
    if (sw_dir_make(fs, 0755, err) < 0 || unpack(s, blob, fs, plain, &totals, err) < 0)
        return err->code;
    strcpy(meta->diff_id, digest);
    if (!plain)
        sw_hex(totals.sha256, sizeof(totals.sha256), meta->diff_id + strlen("sha256:"));
    meta->bytes = totals.bytes;
    return check_diff_id(diff_id, meta->diff_id, err) < 0 ? err->code
                                                          : stage_layer_keep(s, digest, meta, err);
}

int stage_layer_new(const struct stage *s, const char *digest, char out[DISK_PATH_MAX],
                    struct sw_err *err)
{
    stage_path(s, digest + 7, out, DISK_PATH_MAX);
    return sw_dir_make(out, 0755, err);
}

void stage_layer_path(const struct stage *s, const char *digest, char out[DISK_PATH_MAX])
{
    disk_layer_path(s->dir, digest, out, DISK_PATH_MAX);
    if (!disk_exists(out))
        stage_path(s, digest + 7, out, DISK_PATH_MAX);
}

int stage_layer_keep(struct stage *s, const char *digest, const struct disk_layer_meta *meta,
                     struct sw_err *err)
{
    char layer[DISK_PATH_MAX];
    int r;

    stage_path(s, digest + 7, layer, sizeof(layer));
    r = disk_layer_meta_write(layer, meta, err);
    if (r == 0)
        sw_strs_add(&s->layers, digest);
    return r;
}

bool stage_layer_is_there(const struct stage *s, const char *digest, struct disk_layer_meta *meta)
{
    char path[DISK_PATH_MAX];
    struct sw_err absent;

    disk_layer_path(s->dir, digest, path, sizeof(path));
    if (disk_layer_meta_read(path, meta, &absent) == 0)
        return true;
    stage_path(s, digest + 7, path, sizeof(path)); /* it may be staged already */
    return disk_layer_meta_read(path, meta, &absent) == 0;
}

int stage_layer(struct stage *s, const char *digest, const struct staged_blob *b,
                const char *diff_id, struct disk_layer_meta *meta, struct sw_err *err)
{
    char path[DISK_PATH_MAX];
    SW_CLEANUP(sw_close_ptr) int blob = -1;

    if (stage_layer_is_there(s, digest, meta))
        return check_diff_id(diff_id, meta->diff_id, err);
    if (b != NULL)
        blob_tmp_path(s, b->index, path, sizeof(path));
    else
        disk_blob_path(s->dir, digest, path, sizeof(path));
    blob = open(path, O_RDONLY | O_CLOEXEC);
    if (blob < 0)
        return sw_err_errno(err, errno, "open layer %s", digest);
    return stage_unpacked(s, digest, blob, diff_id, meta, err);
}

int stage_layer_stream(struct stage *s, const char *digest, int in, const char *diff_id,
                       struct sw_err *err)
{
    struct disk_layer_meta meta;

    return stage_unpacked(s, digest, in, diff_id, &meta, err);
}

/* ---- commit ---------------------------------------------------------------------------------- */

/* Renaming onto what is there already means that another stage brought the same. */
static int move_into_place(const char *from, const char *to, struct sw_err *err)
{
    if (disk_exists(to) || rename(from, to) == 0 || errno == EEXIST || errno == ENOTEMPTY)
        return 0;
    return sw_err_errno(err, errno, "move '%s'", to);
}

int stage_commit(struct stage *s, bool later, struct sw_err *err)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    bool sync = s->layers.n + s->n_moves > 0 && !later;
    int r = sync ? disk_sync(s->dir, err) : 0;

    for (size_t i = 0; r == 0 && i < s->layers.n; i++) {
        stage_path(s, s->layers.v[i] + 7, from, sizeof(from));
        disk_layer_path(s->dir, s->layers.v[i], to, sizeof(to));
        r = move_into_place(from, to, err);
    }
    for (size_t i = 0; r == 0 && i < s->n_moves; i++) {
        blob_tmp_path(s, s->moves[i].index, from, sizeof(from));
        disk_blob_path(s->dir, s->moves[i].digest, to, sizeof(to));
        r = move_into_place(from, to, err);
    }
    return r == 0 && sync ? disk_sync(s->dir, err) : r;
}

/* ---- images ---------------------------------------------------------------------------------- */

/* Below this total blob size, starting more swarm-unpack processes costs more than it saves. */
#define WORTH_BYTES ((uint64_t)4 << 20)

struct unpacking {
    const struct stage_image *what;
    bool missing[MANIFEST_LAYERS_MAX];
};

static int unpack_one(void *arg, struct stage *s, [[maybe_unused]] unsigned lane, size_t i,
                      struct sw_err *err)
{
    const struct unpacking *u = arg;
    struct disk_layer_meta meta;
    int r = !u->missing[i]
                ? 0
                : stage_layer(s, u->what->manifest->items[i].digest, u->what->layer_blobs[i],
                              u->what->facts->diff_ids[i], &meta, err);

    return r == 0 || r == SW_E_CANCELED ? r : sw_err_wrap(err, "layer %zu", i + 1);
}

/* Fills @missing, and returns whether unpacking in parallel is worthwhile. */
static bool find_missing(const struct stage *s, const struct manifest *m, bool *missing)
{
    struct disk_layer_meta meta;
    uint64_t bytes = 0;
    size_t n = 0;

    for (size_t i = 0; i < m->n_items; i++) {
        missing[i] = !stage_layer_is_there(s, m->items[i].digest, &meta);
        for (size_t k = 0; k < i; k++)
            missing[i] = missing[i] && strcmp(m->items[k].digest, m->items[i].digest) != 0;
        n += missing[i];
        bytes += missing[i] ? m->items[i].size : 0;
    }
    return n > 1 && bytes >= WORTH_BYTES;
}

/* Unpacks the layers in parallel if that is worthwhile. stage_image_layers() does the rest, one by one. */
static int unpack_ahead(struct stage *s, const struct stage_image *what, struct sw_err *err)
{
    struct unpacking u = { .what = what };

    return find_missing(s, what->manifest, u.missing)
               ? stage_parallel(s, what->manifest->n_items, unpack_one, &u, err)
               : 0;
}

static int stage_image_layers(struct stage *s, const struct stage_image *what, struct image *img,
                              struct sw_err *err)
{
    const struct manifest *m = what->manifest;

    for (size_t i = 0; i < m->n_items; i++) {
        struct image_layer *l = &img->layers[i];
        const struct staged_blob *b = what->layer_blobs[i];
        struct disk_layer_meta meta;
        int r;

        strcpy(l->digest, m->items[i].digest);
        l->size = m->items[i].size;
        l->media_type = sw_strdup(m->items[i].media_type);
        img->n_layers++;
        r = stage_layer(s, l->digest, b, what->facts->diff_ids[i], &meta, err);
        if (r < 0)
            return r == SW_E_CANCELED ? r : sw_err_wrap(err, "layer %zu", i + 1);
        strcpy(l->diff_id, meta.diff_id); /* the config of a plugin may not have it */
        l->disk_size = meta.bytes;
        if (b != NULL)
            stage_blob_keep(s, b);
    }
    return 0;
}

int stage_image(struct stage *s, const struct stage_image *what, struct image **out,
                struct sw_err *err)
{
    const struct manifest *m = what->manifest;
    struct image *img;
    int r;

    if (m->n_items != what->facts->n_diff_ids)
        return sw_err_set(err, SW_E_INVALID, "the image has %zu layers, its config names %zu",
                          m->n_items, what->facts->n_diff_ids);
    if (m->n_items > s->limits.layers)
        return sw_err_set(err, SW_E_INVALID, "the image has more than %u layers", s->limits.layers);
    if (unpack_ahead(s, what, err) < 0)
        return err->code;
    img = sw_calloc(1, sizeof(*img));
    strcpy(img->id, m->config.digest);
    strcpy(img->manifest, what->manifest_digest);
    img->manifest_size = what->manifest_size;
    img->config_size = m->config.size;
    img->created_ns = what->facts->created_ns;
    img->manifest_type = sw_strdup(*m->media_type == '\0' ? MEDIA_OCI_MANIFEST : m->media_type);
    img->architecture = sw_strdup(what->facts->architecture);
    img->os = sw_strdup(what->facts->os);
    img->layers = sw_calloc(m->n_items + 1, sizeof(*img->layers));
    r = stage_image_layers(s, what, img, err);
    if (r == 0)
        r = stage_attribute_layers(s, img, err);
    if (r < 0) {
        image_free(img);
        return r;
    }
    *out = img;
    return 0;
}
