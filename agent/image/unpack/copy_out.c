/* SPDX-License-Identifier: Apache-2.0
 * copy_out.c - write a container's files as a tar, for docker cp, docker export and docker commit.
 *
 * The process is chrooted into the directory and never follows symbolic links, so a container that
 * changes its files concurrently cannot redirect it elsewhere. The size of a file is written before
 * its data, so a file that grows is truncated and one that shrinks is padded with zeros. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "common/base/alloc.h"
#include "common/base/compare.h"
#include "common/base/macro.h"
#include "common/io/file.h"

#define DEPTH_MAX 1000

struct packing {
    const struct job_copy *how;
    struct archive *tar;
    struct archive_entry_linkresolver *links;
    struct frame_totals totals; /* the digest is not filled in */
    char *text;                 /* storage for @listed: "a/b\0c\0"; NULL without a list */
    const char **listed;
    size_t n_listed;
};

static bool is_mount(int dir, const char *name)
{
    struct statx x = { 0 };

    return statx(dir, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, 0, &x) == 0 &&
           (x.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

/* False for pseudo file systems and those held in memory, such as secrets and /dev. */
static bool is_on_disk(int fd)
{
    static const unsigned long others[] = { PROC_SUPER_MAGIC,    SYSFS_MAGIC,
                                            TMPFS_MAGIC,         RAMFS_MAGIC,
                                            CGROUP_SUPER_MAGIC,  DEVPTS_SUPER_MAGIC,
                                            CGROUP2_SUPER_MAGIC, 0x19800202 /* mqueue */ };
    struct statfs fs;

    if (fstatfs(fd, &fs) < 0)
        return false;
    for (size_t i = 0; i < SW_ARRAY_LEN(others); i++)
        if ((unsigned long)fs.f_type == others[i])
            return false;
    return true;
}

/* ---- one entry ------------------------------------------------------------------------------- */

static int fail_tar(struct packing *p, const char *path)
{
    return job_fail("%.300s: %s", path, archive_error_string(p->tar));
}

static int write_data(struct packing *p, int fd, const char *path, uint64_t size)
{
    static uint8_t block[65536];

    while (size > 0) {
        ssize_t n = read(fd, block, SW_MIN(size, (uint64_t)sizeof(block)));

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return job_fail("%.300s: read: %s", path, strerror(errno));
        if (n == 0)
            return 0;
        if (archive_write_data(p->tar, block, (size_t)n) < 0)
            return fail_tar(p, path);
        p->totals.bytes += (uint64_t)n;
        size -= (uint64_t)n;
    }
    return 0;
}

static void add_capability(struct archive_entry *e, int fd)
{
    static const char name[] = "security.capability";
    uint8_t value[64];
    ssize_t n = fgetxattr(fd, name, value, sizeof(value));

    if (n > 0)
        archive_entry_xattr_add_entry(e, name, value, (size_t)n);
}

/* @fd is the open file if the entry is a regular file, otherwise -1. */
static int write_entry(struct packing *p, int dir, const char *name, const char *path, int fd,
                       const struct stat *st)
{
    struct archive_entry *e = sw_allocated(archive_entry_new());
    struct archive_entry *sparse = NULL;
    char target[4096];
    int r = 0;

    archive_entry_copy_stat(e, st);
    if (p->how->no_times)
        archive_entry_set_mtime(e, 0, 0);
    /* The pax header of a long name would include these, and equal files would give two layers. */
    archive_entry_unset_atime(e);
    archive_entry_unset_ctime(e);
    archive_entry_unset_birthtime(e);
    if (p->how->no_owners) {
        archive_entry_set_uid(e, 0);
        archive_entry_set_gid(e, 0);
    }
    archive_entry_copy_pathname(e, path);
    if (S_ISLNK(st->st_mode)) {
        ssize_t n = readlinkat(dir, name, target, sizeof(target) - 1);

        target[n > 0 ? n : 0] = '\0';
        archive_entry_copy_symlink(e, target);
    }
    if (fd >= 0) {
        add_capability(e, fd);
        archive_entry_linkify(p->links, &e, &sparse);
    }
    if (archive_write_header(p->tar, e) < ARCHIVE_WARN)
        r = fail_tar(p, path);
    else if (fd >= 0 && archive_entry_size(e) > 0)
        r = write_data(p, fd, path, (uint64_t)st->st_size);
    archive_entry_free(e);
    return r;
}

/* O_NOATIME saves one disk write per file, but only the file's owner may use it. */
static int open_file(int dir, const char *name, uid_t owner)
{
    const int flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
    const int fd = openat(dir, name, owner == 0 ? flags | O_NOATIME : flags);

    return fd < 0 && errno == EPERM ? openat(dir, name, flags) : fd;
}

static int pack_file(struct packing *p, int dir, const char *name, const char *path, uid_t owner)
{
    SW_CLEANUP(sw_close_ptr) int fd = open_file(dir, name, owner);
    struct stat st;

    if (fd < 0 && errno == ENOENT)
        return 0;
    if (fd < 0 || fstat(fd, &st) < 0)
        return job_fail("%.300s: open: %s", path, strerror(errno));
    if (!S_ISREG(st.st_mode))
        return 0; /* it was replaced after the stat */
    if (p->how->one_mount && is_mount(dir, name))
        st.st_size = 0; /* a bind mount such as /etc/hosts covers an empty file */
    return write_entry(p, dir, name, path, fd, &st);
}

/* ---- whiteouts of a layer -------------------------------------------------------------------- */

/* Source: OCI image specification, layer.md (whiteouts); the kernel's overlayfs.rst. */
static int write_mark(struct packing *p, const char *folder, const char *prefix, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s%s%s", folder, prefix, name);
    const struct stat empty = { .st_mode = S_IFREG | 0644, .st_nlink = 1 };

    return write_entry(p, -1, "", path, -1, &empty);
}

static int write_whiteout(struct packing *p, const char *name, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *folder = sw_strndup(path, strlen(path) - strlen(name));

    return write_mark(p, folder, ".wh.", name);
}

static bool is_listed(const struct packing *p, const char *path)
{
    return p->n_listed > 0 &&
           bsearch(&path, p->listed, p->n_listed, sizeof(*p->listed), sw_compare_strings) != NULL;
}

static int read_text(struct packing *p, size_t size)
{
    p->text = sw_try_calloc(size + 1, 1);
    if (p->text == NULL)
        return job_fail("out of memory");
    for (size_t len = 0; len < size;) {
        ssize_t n = pread(JOB_ROOT, p->text + len, size - len, (off_t)len);

        if (n <= 0)
            return job_fail("read the list: %s", n < 0 ? strerror(errno) : "it is truncated");
        len += (size_t)n;
    }
    return 0;
}

/* Reads the list of opaque directories (UNPACK_DIFF) or of excluded entries (UNPACK_WITHOUT). */
static int read_list(struct packing *p)
{
    struct stat st;
    size_t size;
    size_t n = 0;

    if (fstat(JOB_ROOT, &st) < 0)
        return job_fail("read the list: %s", strerror(errno));
    size = (size_t)st.st_size;
    if (read_text(p, size) != 0)
        return 1;
    for (size_t at = 0; at < size; at++)
        n += p->text[at] == '\0';
    p->listed = sw_try_calloc(n + 1, sizeof(*p->listed));
    if (p->listed == NULL)
        return job_fail("out of memory");
    for (size_t at = 0; at < size; at += strlen(p->text + at) + 1)
        p->listed[p->n_listed++] = p->text + at;
    if (p->n_listed > 0)
        qsort(p->listed, p->n_listed, sizeof(*p->listed), sw_compare_strings);
    return 0;
}

/* ---- directories ----------------------------------------------------------------------------- */

static int pack_any(struct packing *p, int dir, const char *name, const char *path, unsigned depth);

static int pack_inside(struct packing *p, int fd, const char *path, unsigned depth)
{
    const char *slash = path[0] != '\0' && path[strlen(path) - 1] != '/' ? "/" : "";
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    int r = sw_dir_names(fd, &names); /* sorted as Docker sorts them */

    if (r < 0)
        return job_fail("%.300s: read the directory: %s", path, strerror(-r));
    for (size_t i = 0; i < names.n && r == 0; i++) {
        SW_CLEANUP(sw_free_ptr) char *inner = sw_asprintf("%s%s%s", path, slash, names.v[i]);

        r = pack_any(p, fd, names.v[i], inner, depth + 1);
    }
    return r;
}

static int pack_folder(struct packing *p, int dir, const char *name, const char *path,
                       const struct stat *st, unsigned depth)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    SW_CLEANUP(sw_free_ptr) char *shown = sw_asprintf("%s/", path);
    bool mount = depth > 0 && is_mount(dir, name);
    int r;

    if (fd < 0 && (errno == ENOENT || errno == ENOTDIR || errno == ELOOP))
        return 0; /* it was replaced after the stat */
    if (fd < 0)
        return job_fail("%.300s: open: %s", path, strerror(errno));
    if (depth == DEPTH_MAX)
        return job_fail("directories are nested too deeply");
    r = write_entry(p, dir, name, shown, -1, st);
    if (r == 0 && p->how->diff && is_listed(p, path))
        r = write_mark(p, shown, ".wh..wh..opq", "");
    if (r != 0 || (mount && (p->how->one_mount || !is_on_disk(fd))))
        return r;
    return pack_inside(p, fd, shown, depth);
}

static int pack_any(struct packing *p, int dir, const char *name, const char *path, unsigned depth)
{
    struct stat st;

    if (p->how->without && is_listed(p, path))
        return 0;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT) < 0)
        return errno == ENOENT ? 0 : job_fail("%.300s: %s", path, strerror(errno));
    if (S_ISDIR(st.st_mode))
        return pack_folder(p, dir, name, path, &st, depth);
    if (S_ISREG(st.st_mode))
        return pack_file(p, dir, name, path, st.st_uid);
    if (p->how->diff && S_ISCHR(st.st_mode) && st.st_rdev == 0)
        return write_whiteout(p, name, path);
    return S_ISSOCK(st.st_mode) ? 0 : write_entry(p, dir, name, path, -1, &st);
}

static int pack(struct packing *p, const struct job_copy *c)
{
    SW_CLEANUP(sw_close_ptr) int root = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (root < 0)
        return job_fail("open the directory: %s", strerror(errno));
    return c->name[0] == '\0' ? pack_inside(p, root, "", 0) : pack_any(p, root, c->name, c->as, 0);
}

int job_copy_out(const struct job_copy *c)
{
    struct packing p = { .how = c,
                         .tar = job_tar_new(),
                         .links = sw_allocated(archive_entry_linkresolver_new()) };
    int r = c->diff || c->without ? read_list(&p) : 0;

    archive_entry_linkresolver_set_strategy(p.links, ARCHIVE_FORMAT_TAR_PAX_RESTRICTED);
    if (r == 0)
        r = pack(&p, c);
    if (r == 0 && archive_write_close(p.tar) != ARCHIVE_OK)
        r = job_fail("write the archive: %s", archive_error_string(p.tar));
    if (r == 0)
        (void)job_done(&p.totals);
    archive_entry_linkresolver_free(p.links);
    archive_write_free(p.tar);
    sw_free(p.listed);
    sw_free(p.text);
    return r;
}
