/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/copy/context.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/macro.h"
#include "proto/pb.h"

#define INODE_KEY_MAX 40
#define PATH_SHOWN    200 /* bytes at the end of a path that an error message includes */

struct first_name {
    char key[INODE_KEY_MAX];
    char path[];
};

void copy_context_init(struct copy_context *c, const struct copy_options *o)
{
    *c = (struct copy_context){ .o = *o, .wire.fd = o->socket, .volume = "" };
    c->memory_max = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) / 4;
    c->chunk = sw_malloc(COPY_CHUNK);
    c->roots = sw_calloc(o->n_names + 1, sizeof(struct copy_entry *));
    for (size_t i = 0; i < o->n_names; i++)
        c->roots[i] = copy_entry_new(COPY_ROOT, COPY_KIND_DIR);
}

static void forget_names(struct copy_context *c)
{
    void *name;

    for (size_t it = 0; (name = sw_map_next(&c->inodes, &it)) != NULL;)
        sw_free(name);
    sw_map_fini(&c->inodes);
    sw_map_init(&c->inodes);
}

void copy_context_fini(struct copy_context *c)
{
    for (size_t i = 0; i < c->o.n_names; i++)
        copy_entry_free(c->roots[i]);
    sw_free(c->roots);
    sw_free(c->chunk);
    forget_names(c);
    sw_buf_fini(&c->path);
    copy_wire_fini(&c->wire);
}

int copy_check_cancel(const struct copy_context *c, struct sw_err *err)
{
    if (atomic_load(&c->o.control->cancel))
        return sw_err_set(err, SW_E_UNAVAILABLE, "the copy was interrupted");
    return 0;
}

/* ---- the walk -------------------------------------------------------------------------------- */

int copy_walk_start(struct copy_context *c, size_t i, struct copy_inode *root, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s/" COPY_ROOT, c->o.dir, c->o.names[i]);

    c->volume = c->o.names[i];
    c->depth = 0;
    sw_buf_clear(&c->path);
    forget_names(c);
    root->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root->fd < 0 || fstat(root->fd, &root->st) < 0)
        return sw_err_errno(err, errno, "open");
    return 0;
}

int copy_walk_charge(struct copy_context *c, size_t bytes, struct sw_err *err)
{
    c->memory_bytes += bytes;
    if (c->memory_bytes > c->memory_max)
        return sw_err_set(err, SW_E_EXHAUSTED,
                          "the list of files needs more than a quarter of the node's memory");
    return 0;
}

int copy_walk_enter(struct copy_context *c, const char *name, struct sw_err *err)
{
    sw_buf_putc(&c->path, '/');
    sw_buf_puts(&c->path, name);
    if (sw_buf_failed(&c->path))
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (++c->depth > COPY_DEPTH_MAX)
        return sw_err_set(err, SW_E_UNSUPPORTED, "more than %d levels of directories",
                          COPY_DEPTH_MAX);
    if (copy_check_cancel(c, err) < 0)
        return err->code;
    return copy_walk_charge(c, sizeof(struct copy_entry) + strlen(name), err);
}

void copy_walk_leave(struct copy_context *c)
{
    while (c->path.data[--c->path.len] != '/')
        continue;
    c->path.data[c->path.len] = '\0';
    c->depth--;
}

int copy_walk_fail(const struct copy_context *c, struct sw_err *err)
{
    size_t skip = c->path.len > PATH_SHOWN ? c->path.len - PATH_SHOWN : 0;

    if (err->code == SW_E_UNAVAILABLE)
        return err->code;
    return sw_err_wrap(err, "%s%s%s", c->volume, skip > 0 ? "/..." : "",
                       sw_buf_str(&c->path) + skip);
}

static bool has_other_names(const struct stat *st)
{
    return st->st_nlink > 1 && !S_ISDIR(st->st_mode);
}

static void inode_key(const struct stat *st, char out[INODE_KEY_MAX])
{
    (void)snprintf(out, INODE_KEY_MAX, "%" PRIx64 ":%" PRIx64, (uint64_t)st->st_dev,
                   (uint64_t)st->st_ino);
}

const char *copy_walk_first_name(const struct copy_context *c, const struct stat *st)
{
    const struct first_name *first;
    char key[INODE_KEY_MAX];

    if (!has_other_names(st))
        return NULL;
    inode_key(st, key);
    first = sw_strmap_get(&c->inodes, key);
    return first != NULL ? first->path : NULL;
}

int copy_walk_note_name(struct copy_context *c, const struct stat *st, struct sw_err *err)
{
    struct first_name *first;

    if (!has_other_names(st) || copy_walk_first_name(c, st) != NULL)
        return 0;
    first = sw_malloc(sizeof(*first) + c->path.len);
    inode_key(st, first->key);
    memcpy(first->path, c->path.data + 1, c->path.len); /* without the slash, with the NUL */
    if (sw_strmap_put(&c->inodes, first->key, first) < 0) {
        sw_free(first);
        return sw_err_set(err, -ENOMEM, "out of memory");
    }
    return copy_walk_charge(c, sizeof(*first) + c->path.len, err);
}

/* ---- digests --------------------------------------------------------------------------------- */

int copy_hash_metadata(const struct copy_context *c, const Swarm__V1__CopyEntry *m,
                       uint8_t out[SW_KEYED_HASH_BYTES], struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;
    Swarm__V1__CopyEntry verified = *m;

    verified.name = NULL;
    verified.patch = false;
    verified.atime_s = 0;
    verified.atime_ns = 0;
    if (pb_pack(&verified, &packed) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    sw_keyed_hash(&c->hash, sw_buf_str(&packed), packed.len, out);
    return 0;
}

const uint8_t *copy_hash_block(const struct copy_context *c, const uint8_t *p, size_t len,
                               uint8_t out[SW_KEYED_HASH_BYTES])
{
    len = copy_trim_zeros(p, len);
    if (len == 0)
        return NULL;
    sw_keyed_hash(&c->hash, p, len, out);
    return out;
}

uint64_t copy_block_count(const struct copy_context *c, uint64_t size)
{
    return (size + c->block_bytes - 1) / c->block_bytes;
}

/* ---- file contents --------------------------------------------------------------------------- */

size_t copy_trim_zeros(const uint8_t *p, size_t len)
{
    static const uint8_t zeros[256];

    while (len >= sizeof(zeros) && memcmp(p + len - sizeof(zeros), zeros, sizeof(zeros)) == 0)
        len -= sizeof(zeros);
    while (len > 0 && p[len - 1] == 0)
        len--;
    return len;
}

int copy_read(int fd, uint8_t *buffer, size_t len, uint64_t offset, struct sw_err *err)
{
    size_t done = 0;

    while (done < len) {
        ssize_t n = pread(fd, buffer + done, len - done, (off_t)(offset + done));

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return sw_err_errno(err, errno, "read");
        if (n == 0)
            break;
        done += (size_t)n;
    }
    memset(buffer + done, 0, len - done);
    return 0;
}

uint64_t copy_skip_hole(const struct copy_inode *file, uint64_t offset)
{
    off_t data;

    if (file->st.st_blocks * 512 >= file->st.st_size)
        return offset;
    data = lseek(file->fd, (off_t)offset, SEEK_DATA);
    if (data < 0)
        return errno == ENXIO ? SW_MAX(offset, (uint64_t)file->st.st_size) : offset;
    return (uint64_t)data / COPY_CHUNK * COPY_CHUNK;
}
