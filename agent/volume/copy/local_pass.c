/* SPDX-License-Identifier: Apache-2.0
 * local_pass.c - one walk through a volume: compute its fingerprint, and copy the changed inodes.
 *
 * An inode is *stable* if every later change must give it another ctime. The copy of a stable inode
 * has the source's ctime as its atime, which an archive does not include. That is its *stamp*, by which
 * the next pass recognizes it with two calls of stat(2). */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/volume/copy/local_priv.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define KEY_BYTES   40
#define INODE_BYTES 4096 /* of disk space for an inode and its last block, roughly */

struct pass {
    struct local_copy *c;
    const struct local_volume *v;
    struct local_copy_result *result;
    enum local_pass kind;
    int inodes;    /* -1 in a scan */
    FILE *listing; /* NULL in a scan */
    bool reliable_ctime;
    bool all_stable;
    struct sw_sha256 fingerprint, rest;
    unsigned depth;
    char *
        path; /* in the volume, of the entry that is being visited or has failed; "" for the root */
};

static void pass_fini(struct pass *p)
{
    if (p->listing != NULL)
        (void)fclose(p->listing);
    sw_close_ptr(&p->inodes);
    sw_free(p->path);
}

/* ---- stability ------------------------------------------------------------------------------- */

/* Afterwards a change of the file needs a new write(2) or a page fault, and both set the ctime. */
static int wait_for_writes(int fd, struct sw_err *err)
{
    const unsigned flags =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;

    /* This takes the inode's lock, which a buffered write holds. On XFS, every read does. */
    (void)lseek(fd, 0, SEEK_DATA);
    /* Writeback write-protects the pages in all mappings. */
    return sync_file_range(fd, 0, 0, flags) < 0 ? sw_err_errno(err, errno, "write back") : 0;
}

/* @before: the time by CLOCK_REALTIME_COARSE before @i was opened. */
static int make_stable(const struct pass *p, const struct copy_inode *i,
                       const struct timespec *before, bool *stable, struct sw_err *err)
{
    *stable = p->reliable_ctime && copy_ctime_is_past(&i->st, before);
    if (!*stable || !S_ISREG(i->st.st_mode))
        return 0;
    if (p->kind != LOCAL_FINAL && i->st.st_ctim.tv_sec <= before->tv_sec - p->c->quiet_s)
        return wait_for_writes(i->fd, err);
    *stable = copy_find_writers(i->fd) == COPY_WRITERS_NONE;
    return 0;
}

/* A ctime in the future is from before the clock was set back. */
static bool has_changed_since(const struct stat *st, int64_t since_ns)
{
    const int64_t seconds = SW_MAX(SW_MIN(st->st_ctim.tv_sec, INT64_MAX / SW_NS_PER_S - 1), 0);
    const int64_t ctime_ns = seconds * SW_NS_PER_S + st->st_ctim.tv_nsec;

    return ctime_ns > since_ns && ctime_ns <= sw_now_ns();
}

/* Whether a write to the file may have been in progress at the first scan or since. */
static bool is_recent(const struct pass *p, const struct stat *st)
{
    return S_ISREG(st->st_mode) &&
           st->st_ctim.tv_sec >= p->c->scanned_ns / SW_NS_PER_S - p->c->quiet_s - 1;
}

/* A copy that is mounted over each name of a file would not be saved as a hard link. */
static bool is_busy(const struct pass *p, const struct stat *st)
{
    return is_recent(p, st) && st->st_nlink == 1;
}

static void add_to_result(struct pass *p, const char *name, const struct stat *st)
{
    const uint64_t fields[] = { p->depth,
                                st->st_dev,
                                st->st_ino,
                                st->st_mode,
                                (uint64_t)st->st_size,
                                (uint64_t)st->st_ctim.tv_sec,
                                (uint64_t)st->st_ctim.tv_nsec };
    const uint64_t n_names = S_ISDIR(st->st_mode) ? 1 : SW_MAX(st->st_nlink, 1u);
    const uint64_t bytes = (uint64_t)st->st_blocks * 512 / n_names;

    sw_sha256_add(&p->fingerprint, name, strlen(name) + 1);
    sw_sha256_add(&p->fingerprint, fields, sizeof(fields));
    sw_sha256_add(&p->rest, name, strlen(name) + 1);
    if (!is_busy(p, st))
        sw_sha256_add(&p->rest, fields, sizeof(fields));
    p->result->n_busy += is_busy(p, st);
    p->result->bytes += bytes;
    p->result->n_entries++;
    p->result->small_bytes += st->st_size <= (off_t)LOCAL_SMALL_BYTES ? bytes : 0;
    p->result->recent_bytes += is_recent(p, st) ? bytes : 0;
    p->result->changed_in_pause |= (p->kind == LOCAL_FINAL || p->kind == LOCAL_COMPARE) &&
                                   has_changed_since(st, p->c->instant_ns);
}

static bool copies(const struct pass *p)
{
    return p->kind == LOCAL_COPY || p->kind == LOCAL_FINAL;
}

/* Return: true if the entry is a regular file that this kind of pass need not open, and has been dealt with. */
static bool visit_by_name(struct pass *p, int dir, const char *name)
{
    struct stat st;

    if (p->kind == LOCAL_SCAN || (copies(p) && !p->c->partial) ||
        fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode) ||
        (copies(p) && is_busy(p, &st)))
        return false;
    add_to_result(p, name, &st);
    /* Setting the atime to its present value changes only the ctime. */
    if (p->kind == LOCAL_MARK && p->reliable_ctime && is_recent(p, &st) &&
        utimensat(dir, name, (struct timespec[]){ st.st_atim, { .tv_nsec = UTIME_OMIT } },
                  AT_SYMLINK_NOFOLLOW) < 0)
        p->result->unreliable_ctime |= errno != ENOENT;
    return true;
}

/* ---- the copy of an inode -------------------------------------------------------------------- */

static void make_key(const struct stat *st, char key[KEY_BYTES])
{
    (void)snprintf(key, KEY_BYTES, "%" PRIx64 "-%" PRIx64, (uint64_t)st->st_dev,
                   (uint64_t)st->st_ino);
}

/* A partial copy has no tree, and lists its files as local_copy_busy_files() describes. */
static FILE *tree_listing(const struct pass *p)
{
    return p->c->partial ? NULL : p->listing;
}

static void list_file(const struct pass *p, const char *name, const char *key)
{
    local_listing_add_file(tree_listing(p), name, key);
    if (p->c->partial)
        (void)fprintf(p->listing, ".%s%c%s/%s%c", p->path, '\0', p->v->inodes, key, '\0');
}

/* Return: true if the entry has a copy with its stamp, and is now listed. */
static bool keep_if_unchanged(struct pass *p, int dir, const char *name)
{
    struct stat st, copy;
    char key[KEY_BYTES];

    if (!copies(p) || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return false;
    make_key(&st, key);
    if (fstatat(p->inodes, key, &copy, AT_SYMLINK_NOFOLLOW) < 0 || copy.st_atim.tv_sec == 0 ||
        copy.st_atim.tv_sec != st.st_ctim.tv_sec || copy.st_atim.tv_nsec != st.st_ctim.tv_nsec ||
        copy.st_size != st.st_size || copy.st_mode != st.st_mode)
        return false;
    add_to_result(p, name, &st);
    list_file(p, name, key);
    return true;
}

/* An inode number may have been reused for another type, so only a regular file is kept.
 * Return: a descriptor for copy_inode_apply(); -1 with errno set. */
static int open_copy(int inodes, const char *key, const Swarm__V1__CopyEntry *m, uint64_t *old_size)
{
    struct stat old;

    if (fstatat(inodes, key, &old, AT_SYMLINK_NOFOLLOW) == 0) {
        if (S_ISREG(old.st_mode) && S_ISREG(m->mode)) {
            *old_size = (uint64_t)old.st_size;
            return openat(inodes, key, O_WRONLY | O_CLOEXEC);
        }
        (void)unlinkat(inodes, key, 0);
    }
    if (S_ISREG(m->mode))
        return openat(inodes, key, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if ((S_ISLNK(m->mode) ? symlinkat(m->target, inodes, key)
                          : mknodat(inodes, key, m->mode & S_IFMT, m->device)) < 0)
        return -1;
    return openat(inodes, key, O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

static int copy_file(const struct pass *p, const char *name, const struct copy_inode *i,
                     bool stable, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char key[KEY_BYTES];
    struct local_file f = {
        .source = i, .inodes = p->inodes, .key = key, .start_writeback = p->kind != LOCAL_FINAL
    };

    make_key(&i->st, key);
    if (local_reserve(p->c, INODE_BYTES, err) < 0 || copy_inode_describe(i, &m, err) < 0)
        return err->code;
    f.fd = fd = open_copy(p->inodes, key, m, &f.old_size);
    if (fd < 0)
        return sw_err_errno(err, errno, "create the local copy");
    if (S_ISREG(m->mode) && local_file_update(p->c, &f, err) < 0)
        return err->code;
    m->atime_s = stable ? (uint64_t)i->st.st_ctim.tv_sec : 0;
    m->atime_ns = (uint32_t)i->st.st_ctim.tv_nsec;
    list_file(p, name, key);
    return copy_inode_apply(fd, m, err);
}

/* ---- the walk -------------------------------------------------------------------------------- */

static int visit(struct pass *p, int dir, const char *name, struct sw_err *err);

static int visit_entry(struct pass *p, int dir, const char *name, struct sw_err *err)
{
    const size_t len = strlen(p->path), name_bytes = strlen(name) + 1;

    p->path = sw_realloc(p->path, len + 1 + name_bytes);
    p->path[len] = '/';
    memcpy(p->path + len + 1, name, name_bytes);
    if (!visit_by_name(p, dir, name) && !keep_if_unchanged(p, dir, name) &&
        visit(p, dir, name, err) < 0)
        return err->code;
    p->path[len] = '\0';
    return 0;
}

/* The names are not sorted, which would take memory. An unchanged directory keeps its order. */
static int visit_entries(struct pass *p, DIR *d, struct sw_err *err)
{
    while (local_check_cancel(p->c, err) == 0) {
        const struct dirent *e;

        errno = 0;
        e = readdir(d);
        if (e == NULL)
            return errno != 0 ? sw_err_errno(err, errno, "read the directory") : 0;
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0 &&
            visit_entry(p, dirfd(d), e->d_name, err) < 0)
            break;
    }
    return err->code;
}

static int visit_dir(struct pass *p, const char *name, struct copy_inode *i, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;
    DIR *d;
    int r;

    if (p->depth > COPY_DEPTH_MAX)
        return sw_err_set(err, SW_E_UNSUPPORTED, "more than %d levels of directories",
                          COPY_DEPTH_MAX);
    if (copy_inode_describe(i, &m, err) < 0)
        return err->code;
    d = fdopendir(i->fd);
    if (d == NULL)
        return sw_err_errno(err, errno, "read the directory");
    i->fd = -1;
    if (p->depth > 0)
        local_listing_begin_dir(tree_listing(p), name);
    p->depth++;
    r = visit_entries(p, d, err);
    p->depth--;
    local_listing_end_dir(tree_listing(p), m);
    (void)closedir(d);
    return r;
}

static int visit(struct pass *p, int dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(copy_inode_fini) struct copy_inode i = { .fd = -1 };
    struct timespec before;
    bool stable;
    int r;

    (void)clock_gettime(CLOCK_REALTIME_COARSE, &before);
    r = copy_inode_open(&i, dir, name, err);
    p->result->has_mount |= r == SW_E_UNSUPPORTED;
    if (r == SW_E_UNSUPPORTED || (r == 0 && S_ISSOCK(i.st.st_mode)))
        return 0; /* an export has neither mounted file systems nor sockets */
    if (r == COPY_LEASED && p->kind == LOCAL_FINAL)
        return sw_err_set(err, SW_E_CONFLICT, "a paused process holds a write lease on the file");
    if (r > 0) {
        p->all_stable = p->result->rest.stable = false;
        p->result->changed_in_pause |= p->kind == LOCAL_FINAL;
        return 0;
    }
    if (r < 0 || make_stable(p, &i, &before, &stable, err) < 0)
        return err->code;
    p->all_stable &= stable;
    p->result->rest.stable &= stable || is_busy(p, &i.st);
    add_to_result(p, name, &i.st);
    if (S_ISDIR(i.st.st_mode))
        return visit_dir(p, name, &i, err);
    if (!copies(p) || (p->c->partial && !is_busy(p, &i.st)))
        return 0;
    return copy_file(p, name, &i, stable, err);
}

/* ---- a pass ---------------------------------------------------------------------------------- */

/* fdatasync(2) does not write the ctime, so after a power failure a file can have new contents with its
 * old ctime. A fingerprint is therefore valid only within one boot. */
static void begin_fingerprint(struct pass *p, const struct local_volume *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf boot_id = SW_BUF_INIT;
    struct sw_err ignored;

    p->all_stable =
        sw_file_read(LOCAL_COPY_BOOT_ID, 64, &boot_id, &ignored) == 0 && boot_id.len > 0;
    sw_sha256_init(&p->fingerprint);
    sw_sha256_add(&p->fingerprint, sw_buf_str(&boot_id), boot_id.len);
    sw_sha256_add(&p->fingerprint, &v->generation, sizeof(v->generation));
}

static int open_output(struct pass *p, const struct local_volume *v, struct sw_err *err)
{
    if (mkdir(v->inodes, 0700) == 0 || errno == EEXIST)
        p->inodes = open(v->inodes, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (p->inodes >= 0 && (unlink(v->listing) == 0 || errno == ENOENT))
        p->listing = fopen(v->listing, "we");
    return p->listing == NULL ? sw_err_errno(err, errno, "create the local copy") : 0;
}

static int walk(struct pass *p, const struct local_volume *v, struct sw_err *err)
{
    struct open_how how = { .flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                            .resolve = v->no_links ? RESOLVE_NO_SYMLINKS : 0 };
    SW_CLEANUP(sw_close_ptr)
    int root = (int)syscall(SYS_openat2, AT_FDCWD, v->source, &how, sizeof(how));
    struct stat opened, now;

    if (root < 0 || fstat(root, &opened) < 0)
        return sw_err_errno(err, errno, "open");
    p->reliable_ctime = copy_fs_has_reliable_ctime(root);
    p->result->unreliable_ctime = !p->reliable_ctime;
    if ((copies(p) && open_output(p, v, err) < 0) || visit(p, root, ".", err) < 0)
        return err->code;
    if (p->listing != NULL && (fflush(p->listing) != 0 || ferror(p->listing)))
        return sw_err_set(err, -EIO, "cannot write the listing of the local copy");
    /* A volume is renamed before its files are deleted. */
    if (stat(v->source, &now) < 0 || now.st_ino != opened.st_ino || now.st_dev != opened.st_dev)
        return sw_err_set(err, SW_E_CONFLICT, "it was removed or replaced meanwhile");
    return 0;
}

int local_pass(struct local_copy *c, struct local_volume *v, enum local_pass kind,
               struct sw_err *err)
{
    SW_CLEANUP(pass_fini)
    struct pass p = { .c = c, .v = v, .result = &v->result, .kind = kind, .inodes = -1 };

    v->result = (struct local_copy_result){ .rest.stable = true };
    p.path = sw_strdup("");
    sw_sha256_init(&p.rest);
    begin_fingerprint(&p, v);
    if (walk(&p, v, err) < 0)
        return sw_err_wrap(err, "volume %s%.200s", v->name, p.path);
    sw_sha256_final(&p.fingerprint, v->digest);
    sw_sha256_final(&p.rest, v->result.rest.digest);
    if (p.all_stable && kind != LOCAL_COMPARE && kind != LOCAL_MARK)
        sw_hex(v->digest, sizeof(v->digest), v->result.fingerprint);
    return 0;
}

int local_run_pass(struct local_copy *c, struct local_volume *v, enum local_pass kind,
                   struct sw_err *err)
{
    return v->may_freeze ? local_pass_in_child(c, v, kind, err) : local_pass(c, v, kind, err);
}
