/* SPDX-License-Identifier: Apache-2.0
 * tree_digest.c - each directory gets a digest of its entries, with their full paths. The result is
 * computed from these digests in sorted order, so it does not depend on the timing of the threads.
 * Each group of hard links adds a digest of its paths.
 *
 * Where files never change in place, two kinds of stored note save work. A file's note holds the
 * digest of its content. A directory's note holds the digest of all its files, and is valid while
 * their inode numbers, sizes and timestamps are unchanged; then none of them is opened. */
#include "agent/build/copy/tree_digest.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/build/copy/tree_walk.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"

/* Only a privileged process can write trusted.* attributes. overlayfs copies the attribute when it
 * copies up a file for writing, so the note includes the inode number. */
#define ATTRIBUTE  "trusted.swarm.sum"
#define CAPABILITY "security.capability"

#define NOTED_MIN 8 /* a directory with fewer files gets no note */

struct file_note {
    uint8_t digest[SW_SHA256_BYTES];
    uint64_t inode;
};

struct folder_note {
    uint8_t digest[SW_SHA256_BYTES];
    uint8_t stamp[16]; /* any longer and the note would not fit in an ext4 inode */
};

struct name {
    uint64_t file[2]; /* device, inode */
    uint8_t path[SW_SHA256_BYTES];
};

struct digest_state {
    const struct tree_digest_options *o;
    pthread_mutex_t lock;
    struct sw_buf digests; /* one per directory; under @lock */
    struct sw_buf names;   /* a struct name per hard-linked file; under @lock */
};

struct folder {
    struct sw_sha256 entries; /* metadata of all entries */
    struct sw_sha256 stamp;   /* identity and timestamps of the files */
    struct sw_buf files;      /* "a\0b\0" */
    size_t n_files;
};

/* Context for reading the files of one directory. */
struct reading {
    const struct tree_digest_options *o;
    int dir;
    const char *path;
    uint8_t *block; /* TREE_WALK_BLOCK bytes */
};

/* ---- file content ---------------------------------------------------------------------------- */

void tree_digest_keep(int fd, struct sw_sha256 *sum)
{
    struct file_note k;
    struct stat st;

    sw_sha256_final(sum, k.digest);
    if (fstat(fd, &st) < 0)
        return;
    k.inode = st.st_ino;
    /* on failure the file is simply read again */
    (void)!fsetxattr(fd, ATTRIBUTE, &k, sizeof(k), 0);
}

static bool is_stopped(const struct tree_digest_options *o)
{
    return o->stop != NULL && atomic_load(o->stop);
}

/* Return: 0; -errno. */
static int digest_file(const struct reading *in, int fd, uint8_t out[SW_SHA256_BYTES])
{
    struct file_note k;
    struct sw_sha256 sum;
    struct stat st;

    if (in->o->kept && fgetxattr(fd, ATTRIBUTE, &k, sizeof(k)) == sizeof(k) &&
        fstat(fd, &st) == 0 && k.inode == st.st_ino) {
        memcpy(out, k.digest, sizeof(k.digest));
        return 0;
    }
    sw_sha256_init(&sum);
    for (ssize_t n = 1; n != 0;) {
        n = read(fd, in->block, TREE_WALK_BLOCK);
        if (n < 0 && errno != EINTR)
            return -errno;
        if (n > 0)
            sw_sha256_add(&sum, in->block, (size_t)n);
        if (is_stopped(in->o))
            return -ECANCELED;
    }
    sw_sha256_final(&sum, out);
    return 0;
}

static int add_file(const struct reading *in, const char *name, struct sw_sha256 *sum,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(in->dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    uint8_t digest[SW_SHA256_BYTES];
    uint8_t capability[64];
    uint8_t len;
    ssize_t n;
    int r = fd < 0 ? -errno : digest_file(in, fd, digest);

    if (is_stopped(in->o))
        return sw_err_set(err, SW_E_CANCELED, "canceled");
    if (r < 0)
        return sw_err_errno(err, -r, "read %.200s%s%.100s", in->path, *in->path != '\0' ? "/" : "",
                            name);
    sw_sha256_add(sum, digest, sizeof(digest));
    n = fgetxattr(fd, CAPABILITY, capability, sizeof(capability));
    len = n > 0 ? (uint8_t)n : 0;
    sw_sha256_add(sum, &len, sizeof(len));
    sw_sha256_add(sum, capability, len);
    return 0;
}

static int digest_files(const struct reading *in, struct folder *f, uint8_t out[SW_SHA256_BYTES],
                        struct sw_err *err)
{
    const bool noted = in->o->kept && f->n_files >= NOTED_MIN;
    const char *name = (const char *)f->files.data;
    uint8_t stamp[SW_SHA256_BYTES];
    struct folder_note k;
    struct sw_sha256 sum;

    sw_sha256_final(&f->stamp, stamp);
    if (noted && fgetxattr(in->dir, ATTRIBUTE, &k, sizeof(k)) == sizeof(k) &&
        memcmp(k.stamp, stamp, sizeof(k.stamp)) == 0) {
        memcpy(out, k.digest, sizeof(k.digest));
        return 0;
    }
    sw_sha256_init(&sum);
    for (size_t i = 0; i < f->n_files; i++, name += strlen(name) + 1) {
        if (add_file(in, name, &sum, err) < 0)
            return err->code;
    }
    sw_sha256_final(&sum, out);
    memcpy(k.digest, out, sizeof(k.digest));
    memcpy(k.stamp, stamp, sizeof(k.stamp));
    if (noted)
        (void)!fsetxattr(in->dir, ATTRIBUTE, &k, sizeof(k), 0);
    return 0;
}

/* ---- hard links ------------------------------------------------------------------------------ */

static void add_name(struct digest_state *s, const struct tree_walk_entry *e)
{
    struct name n = { .file = { e->st->st_dev, e->st->st_ino } };

    sw_sha256(e->path, strlen(e->path), n.path);
    (void)pthread_mutex_lock(&s->lock);
    sw_buf_add(&s->names, &n, sizeof(n));
    (void)pthread_mutex_unlock(&s->lock);
}

static int by_file(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct name));
}

/* A file whose other links are all outside the tree counts as an ordinary file. */
static void digest_names(struct digest_state *s)
{
    struct name *v = (void *)s->names.data;
    const size_t n = s->names.len / sizeof(*v);

    if (n > 0)
        qsort(v, n, sizeof(*v), by_file);
    for (size_t first = 0, end = 0; first < n; first = end) {
        uint8_t digest[SW_SHA256_BYTES];
        struct sw_sha256 sum;

        sw_sha256_init(&sum);
        for (; end < n && memcmp(v[end].file, v[first].file, sizeof(v->file)) == 0; end++)
            sw_sha256_add(&sum, v[end].path, sizeof(v->path));
        sw_sha256_final(&sum, digest);
        if (end - first > 1)
            sw_buf_add(&s->digests, digest, sizeof(digest));
    }
}

/* ---- directories ----------------------------------------------------------------------------- */

static struct folder *folder_new(void)
{
    struct folder *f = sw_calloc(1, sizeof(*f));

    sw_sha256_init(&f->entries);
    sw_sha256_init(&f->stamp);
    sw_buf_init(&f->files);
    return f;
}

static void folder_free(void *note)
{
    struct folder *f = note;

    if (f != NULL)
        sw_buf_fini(&f->files);
    sw_free(f);
}

static void list_file(struct folder *f, const struct tree_walk_entry *e)
{
    const uint64_t facts[] = { e->st->st_ino,
                               (uint64_t)e->st->st_size,
                               (uint64_t)e->st->st_ctim.tv_sec,
                               (uint64_t)e->st->st_ctim.tv_nsec,
                               (uint64_t)e->st->st_mtim.tv_sec,
                               (uint64_t)e->st->st_mtim.tv_nsec };

    sw_sha256_add(&f->stamp, facts, sizeof(facts));
    sw_buf_add(&f->files, e->name, strlen(e->name) + 1);
    f->n_files++;
}

static int add_link(struct folder *f, const struct tree_walk_entry *e, struct sw_err *err)
{
    char target[PATH_MAX];
    const ssize_t n = readlinkat(e->dir, e->name, target, sizeof(target));

    if (n < 0)
        return sw_err_errno(err, errno, "read %.300s", e->path);
    sw_sha256_add(&f->entries, target, (size_t)n);
    sw_sha256_add(&f->entries, "", 1);
    return 0;
}

static int on_entry(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    struct digest_state *s = arg;
    struct folder *f = e->in;
    const mode_t mode = e->st->st_mode;
    const uint64_t facts[] = { mode, s->o->owners ? e->st->st_uid : 0,
                               s->o->owners ? e->st->st_gid : 0,
                               S_ISCHR(mode) || S_ISBLK(mode) ? e->st->st_rdev : 0 };

    sw_sha256_add(&f->entries, e->path, strlen(e->path) + 1);
    sw_sha256_add(&f->entries, facts, sizeof(facts));
    if (S_ISLNK(mode))
        return add_link(f, e, err);
    if (S_ISREG(mode))
        list_file(f, e);
    if (S_ISREG(mode) && e->st->st_nlink > 1)
        add_name(s, e);
    if (!S_ISDIR(mode))
        return 0;
    *e->note = folder_new();
    return 0;
}

/* Completes the digest of directory @e after all of its entries have been visited. */
static int add_folder(struct digest_state *s, const struct tree_walk_entry *e, struct folder *f,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(e->dir, e->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const struct reading in = { s->o, fd, e->path, e->block };
    uint8_t digest[SW_SHA256_BYTES];

    if (fd < 0)
        return sw_err_errno(err, errno, "read the directory %.300s", e->path);
    if (sw_buf_failed(&f->files))
        return sw_err_set(err, -ENOMEM, "copy files");
    if (digest_files(&in, f, digest, err) < 0)
        return err->code;
    sw_sha256_add(&f->entries, digest, sizeof(digest));
    sw_sha256_final(&f->entries, digest);
    (void)pthread_mutex_lock(&s->lock);
    sw_buf_add(&s->digests, digest, sizeof(digest));
    (void)pthread_mutex_unlock(&s->lock);
    return 0;
}

static int on_left(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    return add_folder(arg, e, *e->note, err);
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, SW_SHA256_BYTES);
}

static int walk(struct digest_state *s, int dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *block = sw_malloc(TREE_WALK_BLOCK);
    const struct tree_walk_entry top = { .dir = dir, .name = ".", .path = "", .block = block };
    const struct tree_walker how = { .without = s->o->without,
                                     .stop = s->o->stop,
                                     .threads = tree_walk_threads(),
                                     .entry = on_entry,
                                     .left = on_left,
                                     .drop = folder_free,
                                     .top = folder_new(),
                                     .arg = s };
    int r = tree_walk(dir, name, &how, err);

    if (r == 0)
        r = add_folder(s, &top, how.top, err);
    if (r == 0)
        digest_names(s);
    folder_free(how.top);
    return r;
}

int tree_digest(struct sw_sha256 *sum, int dir, const char *name,
                const struct tree_digest_options *o, struct sw_err *err)
{
    struct digest_state s = { o, PTHREAD_MUTEX_INITIALIZER, SW_BUF_INIT, SW_BUF_INIT };
    int r = walk(&s, dir, name, err);
    const uint64_t len = s.digests.len;
    const uint8_t whole = *name == '\0'; /* a file differs from a directory with only that file */

    if (r == 0 && (sw_buf_failed(&s.digests) || sw_buf_failed(&s.names)))
        r = sw_err_set(err, -ENOMEM, "copy files");
    if (r == 0) {
        qsort(s.digests.data, len / SW_SHA256_BYTES, SW_SHA256_BYTES, by_bytes);
        sw_sha256_add(sum, &whole, sizeof(whole));
        sw_sha256_add(sum, &len, sizeof(len));
        sw_sha256_add(sum, s.digests.data, len);
    }
    sw_buf_fini(&s.digests);
    sw_buf_fini(&s.names);
    return r;
}
