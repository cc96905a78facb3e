/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/copy/resume.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/io/file.h"

#define BLOCKS_PER_FRAME 4096

/* ---- on the target --------------------------------------------------------------------------- */

static int hash_file(struct copy_context *c, const struct copy_inode *i, struct copy_entry *file,
                     struct sw_err *err)
{
    SW_CLEANUP(copy_edit_fini) struct copy_edit edit = { .file = file };
    const uint64_t size = (uint64_t)i->st.st_size;
    const size_t block = c->block_bytes;
    uint8_t digest[SW_KEYED_HASH_BYTES];

    for (uint64_t offset = 0; (offset = copy_skip_hole(i, offset)) < size; offset += COPY_CHUNK) {
        const size_t len = (size_t)SW_MIN(COPY_CHUNK, size - offset);

        if (copy_check_cancel(c, err) < 0 || copy_read(i->fd, c->chunk, len, offset, err) < 0)
            return err->code;
        for (size_t at = 0; at < len; at += block)
            (void)copy_edit_set(&edit, (offset + at) / block,
                                copy_hash_block(c, c->chunk + at, SW_MIN(block, len - at), digest));
    }
    if (copy_edit_commit(&edit, copy_block_count(c, size)) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    return 0;
}

static int send_file(struct copy_context *c, const struct copy_inode *i, struct copy_entry *file,
                     struct sw_err *err)
{
    int r = hash_file(c, i, file, err);

    if (r == 0)
        r = copy_wire_put(&c->wire, COPY_HAVE_FILE, 0, file->name, strlen(file->name) + 1, err);
    for (size_t at = 0; r == 0 && at < file->n_blocks; at += BLOCKS_PER_FRAME)
        r = copy_wire_put(&c->wire, COPY_HAVE_BLOCKS, 0, file->blocks + at,
                          SW_MIN(BLOCKS_PER_FRAME, file->n_blocks - at) * sizeof(*file->blocks),
                          err);
    return r < 0 ? r : copy_wire_put(&c->wire, COPY_END, 0, NULL, 0, err);
}

static int send_dir(struct copy_context *c, int fd, struct copy_entry *dir, uint64_t *used_bytes,
                    struct sw_err *err);

static int send_entry(struct copy_context *c, int dir, struct copy_entry *e, uint64_t *used_bytes,
                      struct sw_err *err)
{
    SW_CLEANUP(copy_inode_fini) struct copy_inode i = { .fd = -1 };
    int r = copy_inode_open(&i, dir, e->name, err);

    if (r != 0)
        return r < 0 ? r : sw_err_set(err, SW_E_CORRUPT, "another process is using the copy");
    if (S_ISDIR(i.st.st_mode)) {
        e->kind = COPY_KIND_DIR;
        r = copy_wire_put(&c->wire, COPY_HAVE_DIR, 0, e->name, strlen(e->name) + 1, err);
        return r < 0 ? r : send_dir(c, i.fd, e, used_bytes, err);
    }
    if (!S_ISREG(i.st.st_mode) || copy_walk_first_name(c, &i.st) != NULL)
        return 0;
    e->kind = COPY_KIND_FILE;
    *used_bytes += (uint64_t)i.st.st_blocks * 512;
    return copy_walk_note_name(c, &i.st, err) < 0 ? err->code : send_file(c, &i, e, err);
}

static int send_dir(struct copy_context *c, int fd, struct copy_entry *dir, uint64_t *used_bytes,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct copy_cursor cursor = copy_cursor_start(dir);
    int r = sw_dir_names(fd, &names);

    if (r < 0)
        return sw_err_errno(err, -r, "read the directory");
    for (size_t i = 0; i < names.n; i++) {
        /* What stays a link in the index is unknown to the sender, and will be replaced. */
        struct copy_entry *e = copy_entry_new(names.v[i], COPY_KIND_LINK);

        copy_cursor_put(&cursor, e);
        if (copy_walk_enter(c, e->name, err) < 0 || send_entry(c, fd, e, used_bytes, err) < 0)
            return err->code;
        copy_walk_leave(c);
    }
    return copy_wire_put(&c->wire, COPY_END, 0, NULL, 0, err);
}

int copy_resume_send(struct copy_context *c, uint64_t *used_bytes, struct sw_err *err)
{
    for (size_t i = 0; i < c->o.n_names; i++) {
        SW_CLEANUP(copy_inode_fini) struct copy_inode root = { .fd = -1 };

        if (copy_walk_start(c, i, &root, err) < 0 ||
            send_dir(c, root.fd, c->roots[i], used_bytes, err) < 0)
            return copy_walk_fail(c, err);
    }
    return copy_wire_flush(&c->wire, err);
}

/* ---- on the source --------------------------------------------------------------------------- */

static int receive_file(struct copy_context *c, struct copy_entry *file, struct sw_err *err)
{
    SW_CLEANUP(copy_edit_fini) struct copy_edit edit = { .file = file };
    struct copy_block block;
    struct copy_frame f;
    uint64_t next = 0;

    for (;;) {
        if (copy_wire_get(&c->wire, &f, err) < 0 || copy_walk_charge(c, f.len, err) < 0)
            return err->code;
        if (f.type == COPY_END)
            break;
        if (f.type != COPY_HAVE_BLOCKS || f.len % sizeof(block) != 0)
            return copy_frame_refuse(&f, err);
        for (size_t at = 0; at < f.len; at += sizeof(block)) {
            uint64_t number;

            memcpy(&block, f.payload + at, sizeof(block));
            number = le64toh(block.number_le);
            if (number < next || number > INT64_MAX)
                return copy_frame_refuse(&f, err);
            (void)copy_edit_set(&edit, number, block.digest);
            next = number + 1;
        }
    }
    return copy_edit_commit(&edit, next) < 0 ? sw_err_set(err, -ENOMEM, "out of memory") : 0;
}

static int receive_dir(struct copy_context *c, struct copy_entry *dir, struct sw_err *err)
{
    struct copy_cursor cursor = copy_cursor_start(dir);
    struct copy_frame f;

    while (copy_wire_get(&c->wire, &f, err) == 0) {
        const bool is_dir = f.type == COPY_HAVE_DIR;
        struct copy_entry *e;

        if (f.type == COPY_END)
            return 0;
        if ((!is_dir && f.type != COPY_HAVE_FILE) ||
            !copy_cursor_accepts(&cursor, copy_frame_name(&f)))
            return copy_frame_refuse(&f, err);
        e = copy_entry_new(copy_frame_name(&f), is_dir ? COPY_KIND_DIR : COPY_KIND_FILE);
        copy_cursor_put(&cursor, e);
        if (copy_walk_enter(c, e->name, err) < 0 ||
            (is_dir ? receive_dir(c, e, err) : receive_file(c, e, err)) < 0)
            break;
        copy_walk_leave(c);
    }
    return err->code;
}

int copy_resume_receive(struct copy_context *c, struct sw_err *err)
{
    for (size_t i = 0; i < c->o.n_names; i++) {
        if (receive_dir(c, c->roots[i], err) < 0)
            return err->code;
    }
    return 0;
}
