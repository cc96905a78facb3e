/* SPDX-License-Identifier: Apache-2.0
 * pack.c - produce a tar stream from a directory tree, on demand. */
#include "cli/cmd/pack.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/pax/file.h"
#include "common/tar/tar.h"

struct pack {
    FTS *walk;
    char *root; /* the prefix of every path from fts(3) */
    char *last; /* replaces @root in the archive */
    const struct copy_plan *plan;
    struct sw_buf ready; /* headers and padding waiting to be read */
    int fd;              /* the file being read */
    uint64_t left;       /* bytes of it still to send, according to its header */
    size_t padding;
    uint64_t size, content_size;
    bool ended;
    enum pack_skip (*skips)(void *arg, const char *below); /* NULL: skip nothing */
    void *skips_arg;
    struct sw_err *why; /* NULL: pack_strict() was not called */
    json_t *links;      /* "DEVICE:INODE" -> its first name; NULL: pack_exact() was not called */
    uint64_t digest;    /* the sum of digest_of() for the entries so far */
    const char *path;   /* of @fd; belongs to @walk */
    struct sw_buf xattrs, extents;        /* for the current entry of pack_exact() */
    const struct pax_extent *next_extent; /* in @extents */
    struct pax_extent extent;             /* what is still to be read of the current one */
};

void pack_close(struct pack *p)
{
    if (p == NULL)
        return;
    if (p->walk != NULL)
        (void)fts_close(p->walk);
    if (p->fd >= 0)
        (void)close(p->fd);
    sw_buf_fini(&p->ready);
    sw_buf_fini(&p->xattrs);
    sw_buf_fini(&p->extents);
    json_decref(p->links);
    sw_free(p->root);
    sw_free(p->last);
    sw_free(p);
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

int pack_open(struct pack **out, const char *path, const struct copy_plan *plan, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *folder = NULL;
    struct pack *p = cli_alloc(sizeof(*p));
    char *roots[2] = { NULL, NULL };

    p->fd = -1;
    p->plan = plan;
    copy_cut(path, &folder, &p->last);
    p->root = cli_strdup(path);
    roots[0] = p->root;
    p->walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, by_name);
    if (p->walk == NULL) {
        pack_close(p);
        return sw_err_errno(err, errno, "open %s", path);
    }
    *out = p;
    return 0;
}

void pack_filter(struct pack *p, enum pack_skip (*skips)(void *arg, const char *below), void *arg)
{
    p->skips = skips;
    p->skips_arg = arg;
}

static bool is_skipped(const struct pack *p, FTS *walk, FTSENT *f)
{
    const char *below = f->fts_path + strlen(p->root);
    enum pack_skip how;

    while (*below == '/')
        below++;
    how = p->skips != NULL && *below != '\0' ? p->skips(p->skips_arg, below) : PACK_TAKE;
    if (how == PACK_SKIP_ALL && f->fts_info == FTS_D)
        (void)fts_set(walk, f, FTS_SKIP);
    return how != PACK_TAKE;
}

uint64_t pack_size(const struct pack *p)
{
    return p->size;
}

uint64_t pack_content_size(const struct pack *p)
{
    return p->content_size;
}

static char *name_of(const struct pack *p, const char *path)
{
    const char *below = path + strlen(p->root);
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    while (*below == '/')
        below++;
    if (*below == '\0')
        return copy_name(p->plan, p->last);
    name = cli_printf("%s%s%s", p->last, strcmp(p->last, "/") == 0 ? "" : "/", below);
    return copy_name(p->plan, name);
}

static bool set_type(struct tar_entry *e, const struct stat *st, const char *path)
{
    char target[4096];
    ssize_t n;

    switch (st->st_mode & S_IFMT) {
    case S_IFREG:
        e->type = TAR_FILE;
        e->size = (uint64_t)st->st_size;
        return true;
    case S_IFDIR:
        e->type = TAR_FOLDER;
        return true;
    case S_IFLNK:
        e->type = TAR_SYMLINK;
        n = readlink(path, target, sizeof(target));
        e->link = cli_strndup(target, n > 0 ? (size_t)n : 0);
        return n > 0;
    case S_IFIFO:
        e->type = TAR_FIFO;
        return true;
    case S_IFCHR:
    case S_IFBLK:
        e->type = S_ISCHR(st->st_mode) ? TAR_CHAR : TAR_BLOCK_DEVICE;
        e->major = (unsigned)major(st->st_rdev);
        e->minor = (unsigned)minor(st->st_rdev);
        return true;
    default: /* sockets cannot be archived */
        return false;
    }
}

void pack_strict(struct pack *p, struct sw_err *why)
{
    why->code = 0;
    p->why = why;
}

void pack_exact(struct pack *p, struct sw_err *why)
{
    pack_strict(p, why);
    p->links = json_object();
}

static int fail_exact(const char *path, int error, struct sw_err *err)
{
    if (error == ENOENT || error == EAGAIN)
        return sw_err_set(err, -EAGAIN, "%s changed while it was read", path);
    return sw_err_errno(err, error, "read %s", path);
}

/* The ctime also shows a write whose program has restored the mtime. */
static uint64_t digest_of(const FTSENT *f)
{
    const struct stat *st = f->fts_statp;
    const int64_t values[] = { (int64_t)sw_hash_bytes(f->fts_path, strlen(f->fts_path)),
                               st->st_size,
                               OS_MTIME(st).tv_sec,
                               OS_MTIME(st).tv_nsec,
                               OS_CTIME(st).tv_sec,
                               OS_CTIME(st).tv_nsec };

    return sw_hash_bytes(values, sizeof(values));
}

struct survey {
    uint64_t digest, bytes, entries;
    char newest[PATH_MAX]; /* the entry with the latest ctime */
    double newest_s;
};

static int survey_entry(const FTSENT *f, struct survey *s, struct sw_err *err)
{
    const struct stat *st = f->fts_statp;
    double changed_s;

    if (f->fts_info == FTS_ERR || f->fts_info == FTS_DNR || f->fts_info == FTS_NS)
        return fail_exact(f->fts_path, f->fts_errno, err);
    changed_s = (double)OS_CTIME(st).tv_sec + (double)OS_CTIME(st).tv_nsec / 1e9;
    s->digest += digest_of(f);
    s->entries++;
    s->bytes += S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0;
    if (changed_s >= s->newest_s) {
        s->newest_s = changed_s;
        (void)snprintf(s->newest, sizeof(s->newest), "%s", f->fts_path);
    }
    return 0;
}

static int survey(const struct pack *p, bool checks_access, struct survey *s, struct sw_err *err)
{
    FTS *walk = fts_open((char *[]){ p->root, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    FTSENT *f;
    int r = 0;

    if (walk == NULL)
        return fail_exact(p->root, errno, err);
    for (errno = 0; r == 0 && (f = fts_read(walk)) != NULL; errno = 0) {
        if (f->fts_info == FTS_DP || is_skipped(p, walk, f))
            continue;
        r = checks_access && f->fts_info == FTS_F && access(f->fts_accpath, R_OK) < 0
                ? fail_exact(f->fts_path, errno, err)
                : survey_entry(f, s, err);
    }
    if (errno != 0)
        r = fail_exact(p->root, errno, err);
    (void)fts_close(walk);
    return r;
}

int pack_measure(const struct pack *p, uint64_t *bytes, uint64_t *entries, struct sw_err *err)
{
    struct survey s = { 0 };

    if (survey(p, true, &s, err) < 0)
        return err->code;
    *bytes = s.bytes;
    *entries = s.entries;
    return 0;
}

/* Return: the name under which the file of @st has been sent, borrowed; NULL if @name is its first. */
static const char *find_link(struct pack *p, const struct stat *st, const char *name)
{
    char inode[48];

    if (S_ISDIR(st->st_mode) || st->st_nlink < 2)
        return NULL;
    (void)snprintf(inode, sizeof(inode), "%jx:%jx", (uintmax_t)st->st_dev, (uintmax_t)st->st_ino);
    if (json_object_get(p->links, inode) != NULL)
        return js_text(json_object_get(p->links, inode));
    json_object_set_new(p->links, inode, json_string_nocheck(name));
    return NULL;
}

/* Like tar_put(), with all that pack_exact() keeps. Return: 0; -errno. */
static int put_exact(struct pack *p, const FTSENT *f, const struct tar_entry *plain)
{
    const char *first = find_link(p, f->fts_statp, plain->path);
    struct pax_entry e = { .path = plain->path,
                           .st = f->fts_statp,
                           .link = first != NULL ? first : plain->link,
                           .hard_link = first != NULL,
                           .compact = true,
                           .xattrs = &p->xattrs };
    int r = 0;

    sw_buf_clear(&p->xattrs);
    if (!e.hard_link)
        r = pax_read_xattrs(f->fts_accpath, &p->xattrs);
    if (r == 0 && !e.hard_link && plain->type == TAR_FILE)
        r = pax_find_extents(&e, p->fd, &p->extents);
    p->next_extent = e.extents;
    p->extent.len = p->left = 0;
    for (size_t i = 0; i < e.n_extents; i++)
        p->left += e.extents[i].len;
    p->content_size += plain->size - p->left; /* holes, or a file that has been sent */
    return r < 0 ? r : pax_add_header(&p->ready, &e);
}

static void fail(struct pack *p, const char *path, int error)
{
    if (p->why == NULL)
        fprintf(stderr, "%s: %s\n", path, strerror(error));
    else if (p->why->code == 0 && p->links != NULL)
        (void)fail_exact(path, error, p->why);
    else if (p->why->code == 0)
        (void)sw_err_set(p->why, -error, "error checking context: read %s: %s", path,
                         strerror(error));
}

static void add(struct pack *p, const FTSENT *f)
{
    const struct stat *st = f->fts_statp;
    SW_CLEANUP(tar_entry_fini)
    struct tar_entry e = {
        .mode = st->st_mode & 07777, .uid = st->st_uid, .gid = st->st_gid, .mtime_s = st->st_mtime
    };
    int r = 0;

    if (f->fts_info == FTS_DP)
        return;
    if (f->fts_info == FTS_ERR || f->fts_info == FTS_DNR || f->fts_info == FTS_NS) {
        fail(p, f->fts_path, f->fts_errno);
        return;
    }
    p->digest += digest_of(f);
    if (!set_type(&e, st, f->fts_accpath)) {
        if (e.type == TAR_SYMLINK)
            fail(p, f->fts_path, errno);
        return;
    }
    e.path = name_of(p, f->fts_path);
    if (e.type == TAR_FILE) {
        p->path = f->fts_path;
        p->fd = open(f->fts_accpath, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        if (p->fd < 0) {
            fail(p, f->fts_path, errno);
            return;
        }
    }
    p->left = e.size;
    p->extent = (struct pax_extent){ 0, e.size };
    if (p->links != NULL)
        r = put_exact(p, f, &e);
    else
        tar_put(&p->ready, &e);
    if (r < 0)
        fail(p, f->fts_path, -r);
    p->padding = tar_padding(p->left);
}

static void next(struct pack *p)
{
    static const char zeros[TAR_BLOCK];
    FTSENT *f;

    if (p->fd >= 0) {
        (void)close(p->fd);
        p->fd = -1;
    }
    sw_buf_add(&p->ready, zeros, p->padding);
    p->padding = 0;
    while (p->ready.len == 0) {
        f = p->why == NULL || p->why->code == 0 ? fts_read(p->walk) : NULL;
        if (f == NULL) {
            if (p->links != NULL && p->why->code == 0) {
                /* Each entry was examined before it was read, so all are of one instant if they are still the same. */
                struct survey s = { 0 };

                if (survey(p, false, &s, p->why) == 0 && s.digest != p->digest)
                    (void)fail_exact(s.newest, EAGAIN, p->why);
            }
            tar_put_end(&p->ready);
            p->ended = true;
            return;
        }
        if (!is_skipped(p, p->walk, f))
            add(p, f);
    }
}

/* A file that has shrunk is padded with zeros, because its header has already been sent. */
static size_t read_file(struct pack *p, char *out, size_t room)
{
    size_t want;
    ssize_t n;

    if (p->extent.len == 0)
        p->extent = *p->next_extent++;
    want = (size_t)SW_MIN((uint64_t)room, p->extent.len);
    do
        n = pread(p->fd, out, want, (off_t)p->extent.offset);
    while (n < 0 && errno == EINTR);
    if ((n < 0 && p->why != NULL) || (n == 0 && p->links != NULL))
        fail(p, p->path, n < 0 ? errno : EAGAIN);
    if (n <= 0) {
        memset(out, 0, want);
        n = (ssize_t)want;
    }
    p->extent.offset += (uint64_t)n;
    p->extent.len -= (uint64_t)n;
    p->left -= (uint64_t)n;
    p->content_size += (uint64_t)n;
    return (size_t)n;
}

ssize_t pack_read(void *pack, char *out, size_t room)
{
    struct pack *p = pack;
    size_t n;

    if (p->ready.len == 0 && p->left == 0 && !p->ended)
        next(p);
    if (p->why != NULL && p->why->code != 0) {
        errno = -p->why->code;
        return -1;
    }
    if (p->ready.len > 0) {
        n = SW_MIN(room, p->ready.len);
        memcpy(out, p->ready.data, n);
        sw_buf_consume(&p->ready, n);
    } else {
        n = p->left > 0 ? read_file(p, out, room) : 0;
    }
    p->size += n;
    return (ssize_t)n;
}

void pack_put(struct sw_buf *out, const struct tar_entry *e, const void *content)
{
    static const char zeros[TAR_BLOCK];

    tar_put(out, e);
    sw_buf_add(out, content, (size_t)e->size);
    sw_buf_add(out, zeros, tar_padding(e->size));
}
