/* SPDX-License-Identifier: Apache-2.0
 * send.c - the source of a copy: walk the volumes, and send what differs from the index.
 *
 * While containers run, a pass may read a file that is changing, or miss one that is being renamed.
 * The index nevertheless records exactly what was sent, so the next pass repairs that. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "agent/volume/copy/changes.h"
#include "agent/volume/copy/resume.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define BLOCKS_WANTED  (1u << 20) /* larger volumes get larger blocks, to bound the index */
#define PROGRESS_BYTES (8u << 20)

struct sender {
    struct copy_context c;
    bool reliable_ctime; /* of the present volume's file system */
    struct timespec started;
    uint64_t unsettled;
    uint64_t examined_bytes;
    uint64_t reported_bytes;
};

/* Progress counts disk space, not file sizes, so that holes do not distort it. */
static uint64_t used_bytes_of(const struct stat *st)
{
    return S_ISREG(st->st_mode) ? (uint64_t)st->st_blocks * 512 : 0;
}

static int report(struct sender *s, uint64_t examined_bytes, struct sw_err *err)
{
    if (examined_bytes < s->reported_bytes + PROGRESS_BYTES)
        return 0;
    s->reported_bytes = examined_bytes;
    if (copy_wire_put(&s->c.wire, COPY_PROGRESS, examined_bytes, NULL, 0, err) < 0)
        return err->code;
    return copy_wire_flush(&s->c.wire, err);
}

static bool is_before(const struct timespec *a, const struct timespec *b)
{
    return a->tv_sec != b->tv_sec ? a->tv_sec < b->tv_sec : a->tv_nsec < b->tv_nsec;
}

/* A ctime in the future is from before the clock was set back. */
static void note_if_changed(struct sender *s, const struct stat *st)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    s->unsettled += !is_before(&st->st_ctim, &s->started) && !is_before(&now, &st->st_ctim);
}

/* ---- the contents of a file ------------------------------------------------------------------ */

/* Reads @len bytes, at most a chunk, and sends the runs of blocks that have changed. */
static int send_range(struct sender *s, int fd, struct copy_edit *edit, uint64_t offset, size_t len,
                      struct sw_err *err)
{
    struct copy_context *c = &s->c;
    uint8_t digest[SW_KEYED_HASH_BYTES];
    size_t run = 0;
    int r = copy_read(fd, c->chunk, len, offset, err);

    for (size_t at = 0; r == 0 && at < len; at += c->block_bytes) {
        const size_t end = SW_MIN(at + c->block_bytes, len);
        const bool changed = copy_edit_set(edit, (offset + at) / c->block_bytes,
                                           copy_hash_block(c, c->chunk + at, end - at, digest));
        const size_t run_end = changed ? end : at;

        if (changed && end < len)
            continue;
        if (run_end > run)
            r = copy_wire_put(&c->wire, COPY_DATA, offset + run, c->chunk + run, run_end - run,
                              err);
        run = end;
    }
    return r;
}

/* @mask has a bit for each block of the chunk at @offset that may have changed. */
static int send_chunk(struct sender *s, const struct copy_inode *i, struct copy_edit *edit,
                      uint64_t offset, unsigned mask, struct sw_err *err)
{
    const size_t len = (size_t)SW_MIN(COPY_CHUNK, (uint64_t)i->st.st_size - offset);
    const size_t block = s->c.block_bytes;
    int r = copy_check_cancel(&s->c, err);

    for (size_t at = 0; r == 0 && at < len; at += block) {
        const size_t first = at;

        while (at < len && (mask & SW_BIT(at / block)) != 0)
            at += block;
        if (at > first)
            r = send_range(s, i->fd, edit, offset + first, SW_MIN(at, len) - first, err);
    }
    return r;
}

static int send_hole(struct sender *s, struct copy_edit *edit, uint64_t offset, uint64_t end,
                     struct sw_err *err)
{
    const uint64_t first = offset / s->c.block_bytes;
    const uint64_t end_le = htole64(copy_block_count(&s->c, end));

    if (!copy_edit_clear(edit, first, le64toh(end_le)))
        return 0;
    return copy_wire_put(&s->c.wire, COPY_HOLE, first, &end_le, sizeof(end_le), err);
}

static int send_contents(struct sender *s, const struct copy_inode *i, struct copy_entry *file,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint16_t *masks = copy_find_changes(&s->c, i, file);
    SW_CLEANUP(copy_edit_fini) struct copy_edit edit = { .file = file };
    const uint64_t size = (uint64_t)i->st.st_size;
    uint64_t read_bytes = 0;
    uint64_t offset = 0;
    int r = 0;

    while (r == 0 && offset < size) {
        const uint64_t data = masks != NULL ? offset : copy_skip_hole(i, offset);

        if (data > offset) {
            r = send_hole(s, &edit, offset, SW_MIN(data, size), err);
            offset = data;
            continue;
        }
        r = send_chunk(s, i, &edit, offset, masks != NULL ? masks[offset / COPY_CHUNK] : ~0u, err);
        offset += COPY_CHUNK;
        read_bytes = SW_MIN(read_bytes + COPY_CHUNK, used_bytes_of(&i->st));
        if (r == 0)
            r = report(s, s->examined_bytes + read_bytes, err);
    }
    if (r == 0 && copy_edit_commit(&edit, copy_block_count(&s->c, size)) < 0)
        r = sw_err_set(err, -ENOMEM, "out of memory");
    return r < 0 ? r : copy_wire_put(&s->c.wire, COPY_END, 0, NULL, 0, err);
}

/* ---- one entry ------------------------------------------------------------------------------- */

static int send_dir(struct sender *s, const struct copy_inode *i, struct copy_entry *dir,
                    struct sw_err *err);

/* Makes *@e an entry of this kind. It keeps its blocks or children if it already is one. */
static void set_kind(struct copy_entry **e, const char *name, enum copy_kind kind)
{
    if (*e != NULL && (*e)->kind == kind)
        return;
    copy_entry_free(*e);
    *e = copy_entry_new(name, kind);
}

static int send_keep(struct sender *s, const struct copy_entry *e, struct sw_err *err)
{
    return copy_wire_put(&s->c.wire, COPY_KEEP, 0, e->name, strlen(e->name) + 1, err);
}

static int send_metadata(struct sender *s, enum copy_frame_type type, const struct copy_inode *i,
                         struct copy_entry *e, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;
    uint8_t before[SW_KEYED_HASH_BYTES];

    memcpy(before, e->metadata, sizeof(before));
    if (copy_inode_describe(i, &m, err) < 0 || copy_hash_metadata(&s->c, m, e->metadata, err) < 0)
        return err->code;
    if (type == COPY_SPECIAL && memcmp(before, e->metadata, sizeof(before)) == 0)
        return send_keep(s, e, err);
    m->patch = e->n_blocks > 0;
    pb_set_string(&m->name, e->name);
    return copy_wire_put_msg(&s->c.wire, type, m, err);
}

/* A link is sent in every pass, because the file that it refers to may have been replaced. */
static int send_link(struct sender *s, const char *first, struct copy_entry *e, struct sw_err *err)
{
    Swarm__V1__CopyEntry m = SWARM__V1__COPY_ENTRY__INIT;

    m.name = e->name;
    m.target = (char *)(uintptr_t)first;
    if (copy_hash_metadata(&s->c, &m, e->metadata, err) < 0)
        return err->code;
    return copy_wire_put_msg(&s->c.wire, COPY_LINK, &m, err);
}

static int send_file(struct sender *s, const struct copy_inode *i, const struct timespec *before,
                     struct copy_entry *file, struct sw_err *err)
{
    const enum copy_writers writers = copy_find_writers(i->fd);

    s->unsettled += writers == COPY_WRITERS_SOME;
    file->stamped = false;
    if (writers == COPY_WRITERS_NONE && s->reliable_ctime)
        copy_set_stamp(file, &i->st, before);
    if (send_metadata(s, COPY_FILE, i, file, err) < 0)
        return err->code;
    return send_contents(s, i, file, err);
}

/* Accounts for a file, symbolic link or special file that is now the same on the target. */
static int count_sent(struct sender *s, const struct stat *st, const struct copy_entry *e,
                      struct sw_err *err)
{
    s->examined_bytes += used_bytes_of(st);
    if (copy_walk_note_name(&s->c, st, err) < 0 ||
        copy_walk_charge(&s->c, e->n_blocks * sizeof(*e->blocks), err) < 0)
        return err->code;
    return report(s, s->examined_bytes, err);
}

static int send_inode(struct sender *s, const char *name, const struct copy_inode *i,
                      const struct timespec *before, struct copy_entry **e, struct sw_err *err)
{
    const char *first = copy_walk_first_name(&s->c, &i->st);
    const enum copy_kind kind = first != NULL            ? COPY_KIND_LINK
                                : S_ISDIR(i->st.st_mode) ? COPY_KIND_DIR
                                : S_ISREG(i->st.st_mode) ? COPY_KIND_FILE
                                                         : COPY_KIND_SPECIAL;
    int r;

    set_kind(e, name, kind);
    if (kind == COPY_KIND_LINK)
        return send_link(s, first, *e, err);
    if (kind == COPY_KIND_DIR)
        return send_dir(s, i, *e, err);
    note_if_changed(s, &i->st);
    r = kind == COPY_KIND_FILE ? send_file(s, i, before, *e, err)
                               : send_metadata(s, COPY_SPECIAL, i, *e, err);
    return r < 0 ? r : count_sent(s, &i->st, *e, err);
}

/* *@e is the entry of the index before and after; NULL if the target has none. */
static int send_entry(struct sender *s, int dir, const char *name, struct copy_entry **e,
                      struct sw_err *err)
{
    SW_CLEANUP(copy_inode_fini) struct copy_inode i = { .fd = -1 };
    struct timespec before;
    int r;

    if (*e != NULL && (*e)->stamped && fstatat(dir, name, &i.st, AT_SYMLINK_NOFOLLOW) == 0 &&
        copy_has_stamp(*e, &i.st) && copy_walk_first_name(&s->c, &i.st) == NULL)
        return send_keep(s, *e, err) < 0 ? err->code : count_sent(s, &i.st, *e, err);
    (void)clock_gettime(CLOCK_REALTIME_COARSE, &before);
    r = copy_inode_open(&i, dir, name, err);
    if (r <= 0)
        return r < 0 ? r : send_inode(s, name, &i, &before, e, err);
    s->unsettled++; /* it is gone or leased, and a later pass decides */
    copy_entry_free(sw_steal(*e));
    return 0;
}

static void drop_before(struct copy_cursor *cursor, const char *name)
{
    struct copy_entry *gone;

    while ((gone = copy_cursor_take_before(cursor, name)) != NULL)
        copy_entry_free(gone);
}

static int send_dir(struct sender *s, const struct copy_inode *i, struct copy_entry *dir,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct copy_cursor cursor = copy_cursor_start(dir);
    int r = sw_dir_names(i->fd, &names);

    if (r < 0 && r != -ENOENT)
        return sw_err_errno(err, -r, "read the directory");
    note_if_changed(s, &i->st);
    if (send_metadata(s, COPY_DIR, i, dir, err) < 0)
        return err->code;
    for (size_t k = 0; k < names.n; k++) {
        SW_CLEANUP(copy_entry_free_ptr) struct copy_entry *e = NULL;

        /* readdir(3) can return a name twice if it is removed and created again meanwhile. */
        if (k > 0 && strcmp(names.v[k], names.v[k - 1]) == 0)
            continue;
        drop_before(&cursor, names.v[k]);
        e = copy_cursor_take(&cursor, names.v[k]);
        if (copy_walk_enter(&s->c, names.v[k], err) < 0 ||
            send_entry(s, i->fd, names.v[k], &e, err) < 0)
            return err->code;
        copy_walk_leave(&s->c);
        if (e != NULL)
            copy_cursor_put(&cursor, sw_steal(e));
    }
    drop_before(&cursor, NULL);
    return copy_wire_put(&s->c.wire, COPY_END, 0, NULL, 0, err);
}

/* ---- passes ---------------------------------------------------------------------------------- */

static int send_volume(struct sender *s, size_t i, struct sw_err *err)
{
    SW_CLEANUP(copy_inode_fini) struct copy_inode root = { .fd = -1 };
    uint8_t digest[SW_SHA256_BYTES];

    if (copy_walk_start(&s->c, i, &root, err) < 0)
        return err->code;
    s->reliable_ctime = copy_fs_has_reliable_ctime(root.fd);
    s->unsettled = 0;
    if (send_dir(s, &root, s->c.roots[i], err) < 0 ||
        copy_wire_put(&s->c.wire, COPY_PROGRESS, s->examined_bytes, NULL, 0, err) < 0 ||
        copy_wire_flush(&s->c.wire, err) < 0)
        return err->code;
    copy_index_digest(s->c.roots[i], digest);
    return copy_wire_put(&s->c.wire, COPY_VERIFY, s->unsettled, digest, sizeof(digest), err);
}

static int serve_pass(struct sender *s, struct sw_err *err)
{
    static const struct timespec ticks = { 0, 2 * SW_NS_PER_MS * COPY_TICK_MS };
    struct copy_frame f;

    if (copy_wire_get(&s->c.wire, &f, err) < 0)
        return err->code;
    if (f.type != COPY_PASS)
        return copy_frame_refuse(&f, err);
    if (f.value != 0 && !atomic_load(&s->c.o.control->frozen))
        return sw_err_set(err, SW_E_UNAVAILABLE, "the volumes are not frozen");
    /* The last writes of the containers must not look like writes during this pass. */
    if (f.value != 0)
        (void)nanosleep(&ticks, NULL);
    (void)clock_gettime(CLOCK_REALTIME_COARSE, &s->started);
    s->c.memory_bytes = s->examined_bytes = s->reported_bytes = 0;
    for (size_t i = 0; i < s->c.o.n_names; i++) {
        if (send_volume(s, i, err) < 0)
            return copy_walk_fail(&s->c, err);
    }
    return copy_wire_flush(&s->c.wire, err);
}

/* ---- the start of a connection --------------------------------------------------------------- */

static int measure_dir(struct copy_context *c, int fd, uint64_t *bytes, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    int r = sw_dir_names(fd, &names);

    if (r < 0 && r != -ENOENT)
        return sw_err_errno(err, -r, "read the directory");
    for (size_t k = 0; k < names.n; k++) {
        SW_CLEANUP(copy_inode_fini) struct copy_inode i = { .fd = -1 };

        if (fstatat(fd, names.v[k], &i.st, AT_SYMLINK_NOFOLLOW) < 0 ||
            copy_walk_first_name(c, &i.st) != NULL)
            continue;
        *bytes += used_bytes_of(&i.st);
        if (copy_walk_enter(c, names.v[k], err) < 0 || copy_walk_note_name(c, &i.st, err) < 0)
            return err->code;
        r = S_ISDIR(i.st.st_mode) ? copy_inode_open(&i, fd, names.v[k], err) : 0;
        if (r < 0 || (r == 0 && S_ISDIR(i.st.st_mode) && measure_dir(c, i.fd, bytes, err) < 0))
            return err->code;
        copy_walk_leave(c);
    }
    return 0;
}

static int send_hello(struct copy_context *c, Swarm__V1__CopyVolume **volumes, struct sw_err *err)
{
    Swarm__V1__CopyHello hello = SWARM__V1__COPY_HELLO__INIT;
    uint8_t key[SW_KEYED_HASH_KEY_BYTES];

    for (size_t i = 0; i < c->o.n_names; i++) {
        SW_CLEANUP(copy_inode_fini) struct copy_inode root = { .fd = -1 };

        if (copy_walk_start(c, i, &root, err) < 0 ||
            measure_dir(c, root.fd, &hello.used_bytes, err) < 0)
            return copy_walk_fail(c, err);
    }
    c->memory_bytes = 0;
    c->block_bytes = COPY_BLOCK_MIN;
    while (c->block_bytes < COPY_CHUNK && hello.used_bytes / c->block_bytes > BLOCKS_WANTED)
        c->block_bytes *= 2;
    sw_random(key, sizeof(key));
    sw_keyed_hash_init(&c->hash, key);
    hello.key = (ProtobufCBinaryData){ sizeof(key), key };
    hello.block_bytes = c->block_bytes;
    hello.n_volumes = c->o.n_names;
    hello.volumes = volumes;
    if (copy_wire_put_msg(&c->wire, COPY_HELLO, &hello, err) < 0)
        return err->code;
    return copy_wire_flush(&c->wire, err);
}

int copy_send(const struct copy_options *o, Swarm__V1__CopyVolume **volumes, struct sw_err *err)
{
    struct sender s = { 0 };
    int r;

    copy_context_init(&s.c, o);
    r = send_hello(&s.c, volumes, err);
    if (r == 0)
        r = copy_resume_receive(&s.c, err);
    while (r == 0)
        r = serve_pass(&s, err);
    copy_context_fini(&s.c);
    return r;
}
