/* SPDX-License-Identifier: Apache-2.0
 * volume_in.c - extract a tar into the working directory, which is empty and will become a volume.
 *
 * Unlike a layer (layer.c), a backup is restored exactly or not at all. A damaged header, a missing
 * end-of-archive marker, and an attribute that the file system refuses all end the job. The
 * directory is the root of this process, so no link leads out of it. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/posix_acl.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/input.h"
#include "agent/image/unpack/room.h"
#include "agent/image/unpack/tarpath.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/user_ns.h"
#include "common/pax/pax.h"
#include "common/pax/xattr.h"

#define NO_ROOM "the disk is too full for the volume"

#define ROOM_CHECK_BYTES (64u << 10) /* written between two checks */

/* What is set last: creating a file changes its directory's time, and would inherit its ACL. */
struct directory {
    struct sw_list link;
    struct timespec mtime;
    struct sw_buf default_acl;
    char path[];
};

struct reader {
    const struct job_limits *limits;
    const char *only; /* see job_volume_in() */
    bool has_root_entry;
    bool found; /* an entry was in @only */
    struct input *in;
    struct archive *tar; /* belongs to @in */
    int root;
    struct archive_entry *entry; /* the current one; belongs to @tar */
    char path[PATH_MAX];         /* of the entry; "." for the root */
    struct sw_list directories;
    struct frame_totals totals;
    uint64_t room_check_bytes; /* the value of totals.bytes from which the next check is due */
};

static int fail_file(const char *path, const char *what)
{
    return job_fail("%.300s: %s: %s", path, what, strerror(errno));
}

static int fail_archive(const struct reader *x)
{
    const char *why =
        input_error(x->in)[0] != '\0' ? input_error(x->in) : archive_error_string(x->tar);

    return job_fail("cannot read the archive: %s", why != NULL ? why : "it is damaged");
}

/* ---- attributes ------------------------------------------------------------------------------ */

static unsigned kernel_tag(int tag)
{
    switch (tag) {
    case ARCHIVE_ENTRY_ACL_USER_OBJ:
        return ACL_USER_OBJ;
    case ARCHIVE_ENTRY_ACL_USER:
        return ACL_USER;
    case ARCHIVE_ENTRY_ACL_GROUP_OBJ:
        return ACL_GROUP_OBJ;
    case ARCHIVE_ENTRY_ACL_GROUP:
        return ACL_GROUP;
    case ARCHIVE_ENTRY_ACL_MASK:
        return ACL_MASK;
    default:
        return ACL_OTHER;
    }
}

/* Unless the archive had the ACL as an extended attribute, converts its text to @acl. A name in the
 * text is of no use, because the user database that counts is inside some container. */
static int read_acl_text(const struct reader *x, int wanted, struct sw_buf *acl)
{
    int type, permissions, tag, id;
    const char *name;

    if (acl->len > 0 || archive_entry_acl_reset(x->entry, wanted) <= 0)
        return 0;
    while (archive_entry_acl_next(x->entry, wanted, &type, &permissions, &tag, &id, &name) ==
           ARCHIVE_OK) {
        const bool has_id = tag == ARCHIVE_ENTRY_ACL_USER || tag == ARCHIVE_ENTRY_ACL_GROUP;

        if (has_id && id < 0)
            return job_fail("%.300s: its ACL has a name instead of an ID; create the archive with "
                            "\"tar --xattrs\"",
                            x->path);
        if (acl->len > XATTR_SIZE_MAX)
            return job_fail("%.300s: its ACL is too long", x->path);
        xattr_acl_add(acl, kernel_tag(tag), (unsigned)permissions & 7, (uint32_t)id);
    }
    return 0;
}

static int set_acl(const char *path, const char *name, const struct sw_buf *acl)
{
    if (sw_buf_failed(acl))
        return job_fail("out of memory");
    return acl->len > 0 && lsetxattr(path, name, acl->data, acl->len, 0) < 0
               ? fail_file(path, "set the ACL")
               : 0;
}

static void replace(struct sw_buf *b, const void *value, size_t len)
{
    sw_buf_clear(b);
    sw_buf_add(b, value, len);
}

/* @d: NULL unless the entry is a directory. */
static int set_xattrs(const struct reader *x, struct directory *d)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf acl = SW_BUF_INIT;
    const char *escaped;
    const void *value;
    size_t len;

    (void)archive_entry_xattr_reset(x->entry);
    while (archive_entry_xattr_next(x->entry, &escaped, &value, &len) == ARCHIVE_OK) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(escaped);

        pax_decode_xattr_name(name);
        if (strcmp(name, XATTR_ACL_ACCESS) == 0)
            replace(&acl, value, len);
        else if (d != NULL && strcmp(name, XATTR_ACL_DEFAULT) == 0)
            replace(&d->default_acl, value, len);
        else if (xattr_is_portable(name) && lsetxattr(x->path, name, value, len, 0) < 0)
            return job_fail("%.300s: set the extended attribute %.100s: %s%s", x->path, name,
                            strerror(errno), sw_user_ns_hint(SW_USER_NS_XATTR, errno));
    }
    if (read_acl_text(x, ARCHIVE_ENTRY_ACL_TYPE_ACCESS, &acl) != 0 ||
        (d != NULL && read_acl_text(x, ARCHIVE_ENTRY_ACL_TYPE_DEFAULT, &d->default_acl) != 0))
        return 1;
    return set_acl(x->path, XATTR_ACL_ACCESS, &acl);
}

/* @fd: of the file, which saves looking up @path again; or -1. */
static int set_mtime(const char *path, int fd, struct timespec mtime)
{
    const struct timespec times[2] = { { .tv_nsec = UTIME_OMIT }, mtime };

    return (fd >= 0 ? futimens(fd, times) : utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW)) <
                   0
               ? fail_file(path, "set the time")
               : 0;
}

/* The owner comes first, because chown(2) clears the set-user-ID bit and the file capabilities.
 * @fd: as for set_mtime(). */
static int set_attributes(struct reader *x, int fd)
{
    const long compact_ns = pax_compact_nanoseconds(archive_entry_uname(x->entry));
    const struct timespec mtime = { archive_entry_mtime(x->entry),
                                    compact_ns != 0 ? compact_ns
                                                    : archive_entry_mtime_nsec(x->entry) };
    const uint64_t uid = (uint64_t)archive_entry_uid(x->entry);
    const uint64_t gid = (uint64_t)archive_entry_gid(x->entry);
    const mode_t type = archive_entry_filetype(x->entry);
    const mode_t mode = archive_entry_perm(x->entry) & 07777;
    struct directory *d;
    struct stat st;
    /* fchown(2) and fchmod(2) each cost several times as much as fstat(2). */
    const bool is_known = fd >= 0 && fstat(fd, &st) == 0;
    const bool has_owner = is_known && st.st_uid == uid && st.st_gid == gid;
    const bool has_mode = is_known && (st.st_mode & 07777) == mode;

    if (uid >= UINT32_MAX || gid >= UINT32_MAX)
        return job_fail("%.300s: the owner is out of range", x->path);
    if (!has_owner &&
        (fd >= 0 ? fchown(fd, (uid_t)uid, (gid_t)gid)
                 : fchownat(AT_FDCWD, x->path, (uid_t)uid, (gid_t)gid, AT_SYMLINK_NOFOLLOW)) < 0)
        return job_fail("%.300s: set the owner: %s%s", x->path, strerror(errno),
                        sw_user_ns_hint(SW_USER_NS_SET_ID, errno));
    if (type != S_IFLNK && !has_mode &&
        (fd >= 0 ? fchmod(fd, mode) : fchmodat(AT_FDCWD, x->path, mode, 0)) < 0)
        return fail_file(x->path, "set the mode");
    if (type != S_IFDIR)
        return set_xattrs(x, NULL) != 0 ? 1 : set_mtime(x->path, fd, mtime);
    d = sw_calloc(1, sizeof(*d) + strlen(x->path) + 1);
    d->mtime = mtime;
    memcpy(d->path, x->path, strlen(x->path));
    sw_list_push_back(&x->directories, &d->link);
    return set_xattrs(x, d);
}

static int finish_directories(struct reader *x)
{
    sw_list_each(l, &x->directories)
    {
        const struct directory *d = sw_list_entry(l, struct directory, link);

        if (set_acl(d->path, XATTR_ACL_DEFAULT, &d->default_acl) != 0 ||
            set_mtime(d->path, -1, d->mtime) != 0)
            return 1;
        job_alive(x->limits);
    }
    return 0;
}

/* ---- files ----------------------------------------------------------------------------------- */

static int write_data(struct reader *x, int fd)
{
    const void *block;
    la_int64_t offset, end = 0;
    size_t n;
    int r;

    while ((r = archive_read_data_block(x->tar, &block, &n, &offset)) == ARCHIVE_OK) {
        if (n == 0)
            continue;
        if (x->totals.bytes >= x->room_check_bytes) {
            if (!room_is_left(fd))
                return job_fail(NO_ROOM);
            x->room_check_bytes = x->totals.bytes + ROOM_CHECK_BYTES;
        }
        if (offset != end && lseek(fd, offset, SEEK_SET) < 0)
            return fail_file(x->path, "seek");
        errno = -sw_write_all(fd, block, n);
        if (errno != 0)
            return fail_file(x->path, "write");
        end = offset + (la_int64_t)n;
        x->totals.bytes += n;
    }
    if (r != ARCHIVE_EOF)
        return fail_archive(x);
    /* A hole at the end has no data. */
    if (end != archive_entry_size(x->entry) && ftruncate(fd, archive_entry_size(x->entry)) < 0)
        return fail_file(x->path, "set the size");
    return 0;
}

/* @original: the target of a hard link, or NULL. Return: -1 with errno; a descriptor for a regular
 * file; otherwise 0. */
static int create(const struct reader *x, const char *original)
{
    const mode_t type = archive_entry_filetype(x->entry);
    const char *target = archive_entry_symlink(x->entry);

    if (original != NULL)
        return linkat(AT_FDCWD, original, AT_FDCWD, x->path, 0);
    if (type == S_IFREG) /* the set-ID bits wait for the owner */
        return openat(AT_FDCWD, x->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                      archive_entry_perm(x->entry) & 0777);
    if (type == S_IFDIR)
        return mkdirat(AT_FDCWD, x->path, 0700);
    if (type == S_IFLNK)
        return symlinkat(target != NULL ? target : "", AT_FDCWD, x->path);
    return mknodat(AT_FDCWD, x->path, type | 0600, archive_entry_rdev(x->entry));
}

/* An archive need not have entries for directories. Failures show when the file is created. */
static void make_parents(char *path)
{
    for (char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdirat(AT_FDCWD, path, 0755);
        *slash = '/';
    }
}

/* Like create(). A later entry replaces an earlier one, as "tar --append" expects. */
static int create_anyway(struct reader *x, const char *original)
{
    const int r = create(x, original);

    if (r >= 0 || (errno != ENOENT && errno != EEXIST))
        return r;
    if (errno == ENOENT)
        make_parents(x->path);
    else if (unlinkat(AT_FDCWD, x->path, 0) < 0)
        return errno == EISDIR && original == NULL && archive_entry_filetype(x->entry) == S_IFDIR
                   ? 0
                   : -1;
    return create(x, original);
}

static int extract_hard_link(struct reader *x, const char *target)
{
    char original[PATH_MAX];

    if (!tarpath_clean(target, original, sizeof(original)))
        return job_fail("%.300s: the target of the hard link is outside of the volume", x->path);
    if (tarpath_below(original, x->only) == NULL) /* its data has been skipped */
        return job_fail(
            "%.200s is a hard link to %.200s: restore that, or a directory that has both", x->path,
            original);
    if (strcmp(original, x->path) == 0) /* tar was given the same file twice */
        return 0;
    return create_anyway(x, original) < 0 ? fail_file(x->path, "create the hard link") : 0;
}

/* The parents of @only keep their attributes, but nothing that is not a directory can take their place. */
static bool is_wanted(struct reader *x)
{
    if (tarpath_below(x->path, x->only) != NULL) {
        x->found = true;
        return true;
    }
    return tarpath_below(x->only, x->path) != NULL && archive_entry_hardlink(x->entry) == NULL &&
           archive_entry_filetype(x->entry) == S_IFDIR;
}

static int extract(struct reader *x)
{
    const char *name = archive_entry_pathname(x->entry);
    int r;

    if (name == NULL)
        return job_fail("an entry has no valid name");
    if (!tarpath_clean(name, x->path, sizeof(x->path)))
        return job_fail("%.300s: the path is outside of the volume, or too long", name);
    if (!is_wanted(x))
        return 0;
    x->has_root_entry |= x->path[0] == '\0';
    if (x->path[0] == '\0')
        memcpy(x->path, ".", 2);
    if (archive_entry_hardlink(x->entry) != NULL)
        return extract_hard_link(x, archive_entry_hardlink(x->entry));
    r = create_anyway(x, NULL);
    if (r < 0)
        return job_fail("%.300s: create: %s%s", x->path, strerror(errno),
                        sw_user_ns_hint(SW_USER_NS_MKNOD, errno));
    if (archive_entry_filetype(x->entry) == S_IFREG) {
        SW_CLEANUP(sw_close_ptr) int fd = r;

        return write_data(x, fd) != 0 ? 1 : set_attributes(x, fd);
    }
    return set_attributes(x, -1);
}

/* ---- the archive ----------------------------------------------------------------------------- */

/* libarchive warns about a name that is not ASCII, and keeps its bytes (see main.c). Any
 * other warning means that it has dropped a part of the header. Only the text tells them apart. */
static bool is_intact(const struct reader *x, int result)
{
    const char *why = archive_error_string(x->tar);

    return result == ARCHIVE_OK ||
           (result == ARCHIVE_WARN && why != NULL && strstr(why, "can't be converted") != NULL);
}

static int extract_all(struct reader *x)
{
    int r;

    while ((r = archive_read_next_header(x->tar, &x->entry)) != ARCHIVE_EOF) {
        if (!is_intact(x, r))
            return fail_archive(x);
        if (x->totals.entries++ % 64 == 0 && !room_is_left(x->root))
            return job_fail(NO_ROOM);
        if (extract(x) != 0)
            return 1;
    }
    /* libarchive takes the end of the input for the end of the archive if it is between two entries. */
    if (archive_filter_bytes(x->tar, 0) - archive_read_header_position(x->tar) < 2 * PAX_BLOCK)
        return job_fail("the archive is incomplete: it has no end-of-archive marker");
    /* A file of zeros, as a crash can leave, is a valid tar. An export has at least the root. */
    if (x->totals.entries == 0)
        return job_fail("the archive has no entries: it contains only zeros");
    if (!x->found)
        return job_fail("the backup of the volume has no %.300s: see \"swarm snapshot files\"",
                        x->only);
    return 0;
}

static void reader_fini(struct reader *x)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&x->directories)) != NULL) {
        struct directory *d = sw_list_entry(l, struct directory, link);

        sw_buf_fini(&d->default_acl);
        sw_free(d);
    }
    sw_close_ptr(&x->root);
    input_close(x->in);
}

int job_volume_in(const struct job_limits *limits, const char *only)
{
    SW_CLEANUP(reader_fini) struct reader x = { .limits = limits, .only = only };

    sw_list_init(&x.directories);
    x.root = openat(AT_FDCWD, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (x.root < 0)
        return fail_file(".", "open");
    x.in = input_open(limits, INPUT_WHOLE);
    x.tar = x.in != NULL ? input_tar(x.in) : NULL;
    if (x.tar == NULL || extract_all(&x) != 0 || finish_directories(&x) != 0)
        return 1;
    if (!x.has_root_entry && frame_write(1, FRAME_IMPLIED, ".", 1) < 0)
        return 1;
    return job_done(&x.totals);
}
