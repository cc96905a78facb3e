/* SPDX-License-Identifier: Apache-2.0
 * volume_out.c - write the working directory, which is a volume, as a pax archive.
 *
 * The volume is the root of this process, so a container that replaces a directory by a symbolic link
 * meanwhile cannot direct it to other files. As with tar, a file that is removed meanwhile is left
 * out, one that grows is cut and one that shrinks is filled with zeros. Sockets are left out. Any
 * other failure ends the job.
 *
 * The end-of-archive marker is not written here. swarmd adds it when it has checked that the volume
 * was not removed and that its users were paused all the time. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/strs.h"
#include "common/io/file.h"
#include "common/pax/file.h"

#define OUTPUT_BYTES  65536u /* written at once */
#define LEASE_WAIT_MS 10000  /* for each file */
#define LEASE_POLL_MS 10

struct linked_file { /* one with several names, of which the first has been written */
    char inode[40];  /* "DEVICE:NUMBER" */
    char path[];
};

struct writer {
    char path[PATH_MAX]; /* of the current file: "." or "./a/b" */
    struct sw_buf out;
    struct sw_buf xattrs;  /* the records of the current file */
    struct sw_buf extents; /* struct pax_extent, of the current file */
    struct sw_map linked;  /* by inode: struct linked_file, owned */
    struct frame_totals totals;
    bool compact;
};

static int fail_file(const struct writer *w, const char *what)
{
    return job_fail("%.300s: %s: %s", w->path, what, strerror(errno));
}

static bool has_vanished(void)
{
    return errno == ENOENT || errno == ENOTDIR || errno == ELOOP;
}

static int flush(struct writer *w, size_t at_least)
{
    int r;

    if (sw_buf_failed(&w->out))
        return job_fail("out of memory");
    if (w->out.len < at_least)
        return 0;
    r = sw_write_all(JOB_OUT, w->out.data, w->out.len);
    sw_buf_clear(&w->out);
    return r < 0 ? job_fail("write the archive: %s", strerror(-r)) : 0;
}

/* ---- headers --------------------------------------------------------------------------------- */

static void remember_link(struct writer *w, const char *inode)
{
    const size_t size = strlen(w->path) + 1;
    struct linked_file *f = sw_malloc(sizeof(*f) + size);

    memcpy(f->inode, inode, sizeof(f->inode));
    memcpy(f->path, w->path, size);
    sw_strmap_set(&w->linked, f->inode, f);
}

/* Turns @e into a hard link if its file has been written under another name. */
static void find_link(struct writer *w, struct pax_entry *e)
{
    const struct linked_file *first;
    char inode[sizeof(first->inode)] = "";

    if (S_ISDIR(e->st->st_mode) || e->st->st_nlink < 2)
        return;
    (void)snprintf(inode, sizeof(inode), "%" PRIx64 ":%" PRIx64, (uint64_t)e->st->st_dev,
                   (uint64_t)e->st->st_ino);
    first = sw_strmap_get(&w->linked, inode);
    if (first == NULL) {
        remember_link(w, inode);
        return;
    }
    *e = (struct pax_entry){ .st = e->st, .link = first->path, .hard_link = true };
}

/* The caller has set all of @e but the path and the extended attributes. */
static int write_header(struct writer *w, struct pax_entry *e)
{
    int r;

    sw_buf_clear(&w->xattrs);
    find_link(w, e);
    errno = e->hard_link ? 0 : -pax_read_xattrs(w->path, &w->xattrs);
    if (errno != 0 && !has_vanished())
        return fail_file(w, "read the extended attributes");
    e->path = w->path;
    e->compact = w->compact;
    e->xattrs = &w->xattrs;
    r = pax_add_header(&w->out, e);
    if (r < 0)
        return job_fail("%.300s: %s", w->path,
                        r == -E2BIG ? "its extended attributes are too large" : "out of memory");
    w->totals.entries++;
    return flush(w, OUTPUT_BYTES);
}

/* ---- regular files --------------------------------------------------------------------------- */

static int write_extent(struct writer *w, int fd, struct pax_extent x)
{
    for (uint64_t done = 0; done < x.len;) {
        const size_t wanted = (size_t)SW_MIN(x.len - done, (uint64_t)OUTPUT_BYTES);
        uint8_t *to = sw_buf_reserve(&w->out, wanted);
        ssize_t n;

        if (to == NULL)
            return job_fail("out of memory");
        n = pread(fd, to, wanted, (off_t)(x.offset + done));
        if (n < 0)
            return fail_file(w, "read");
        if (n == 0) {
            memset(to, 0, wanted);
            n = (ssize_t)wanted;
        }
        sw_buf_commit(&w->out, (size_t)n);
        done += (uint64_t)n;
        if (flush(w, OUTPUT_BYTES) != 0)
            return 1;
    }
    pax_add_padding(&w->out, x.len);
    w->totals.bytes += x.len;
    return 0;
}

/* If a process has a write lease on the file, open(2) fails with EWOULDBLOCK and the kernel asks that
 * process to release it (fcntl(2)). A blocking open would hang if a FIFO has replaced the file. */
static int open_file(const char *path)
{
    for (unsigned waited_ms = 0;; waited_ms += LEASE_POLL_MS) {
        const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

        if (fd >= 0 || errno != EWOULDBLOCK || waited_ms >= LEASE_WAIT_MS)
            return fd;
        (void)poll(NULL, 0, LEASE_POLL_MS);
    }
}

static int write_file(struct writer *w)
{
    SW_CLEANUP(sw_close_ptr) int fd = open_file(w->path);
    struct stat st;
    struct pax_entry e = { .st = &st };
    int r;

    if (fd < 0 && errno == EWOULDBLOCK)
        return job_fail("%.300s: a process holds a write lease on the file and has not released it "
                        "in %d s; a paused container cannot release a lease",
                        w->path, LEASE_WAIT_MS / 1000);
    if (fd < 0 || fstat(fd, &st) < 0)
        return has_vanished() ? 0 : fail_file(w, "open");
    if (!S_ISREG(st.st_mode))
        return 0; /* it has just been replaced */
    errno = -pax_find_extents(&e, fd, &w->extents);
    if (errno != 0)
        return fail_file(w, "look for holes");
    r = write_header(w, &e);
    for (size_t i = 0; r == 0 && i < e.n_extents; i++)
        r = write_extent(w, fd, e.extents[i]);
    return r;
}

/* ---- the tree -------------------------------------------------------------------------------- */

static int write_symlink(struct writer *w, const struct stat *st)
{
    static char target[PATH_MAX];
    const ssize_t n = readlinkat(AT_FDCWD, w->path, target, sizeof(target) - 1);

    if (n < 0)
        return errno == EINVAL || has_vanished() ? 0 : fail_file(w, "read the link");
    target[n] = '\0';
    return write_header(w, &(struct pax_entry){ .st = st, .link = target });
}

static int write_any(struct writer *w);

/* One byte of the path stays free, for the slash after the name of a directory. */
static int write_child(struct writer *w, size_t at, const char *name)
{
    const size_t size = strlen(name) + 1;

    if (at + size >= sizeof(w->path))
        return job_fail("%.300s...: the path is longer than %d bytes", w->path, PATH_MAX - 2);
    memcpy(w->path + at, name, size);
    return write_any(w);
}

/* The names are sorted, so that an unchanged volume gives the same archive. */
static int write_directory(struct writer *w, const struct stat *st)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const size_t at = strlen(w->path) + 1;
    int fd, r;

    memcpy(w->path + at - 1, "/", 2);
    fd = open(w->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    r = fd < 0 ? -errno : sw_dir_names(fd, &names);
    sw_close_ptr(&fd);
    errno = -r;
    if (r < 0)
        return has_vanished() ? 0 : fail_file(w, "read the directory");
    r = write_header(w, &(struct pax_entry){ .st = st });
    for (size_t i = 0; r == 0 && i < names.n; i++)
        r = write_child(w, at, names.v[i]);
    return r;
}

static int write_any(struct writer *w)
{
    struct stat st;

    if (lstat(w->path, &st) < 0)
        return has_vanished() ? 0 : fail_file(w, "stat");
    if (S_ISDIR(st.st_mode))
        return write_directory(w, &st);
    if (S_ISREG(st.st_mode))
        return write_file(w);
    if (S_ISLNK(st.st_mode))
        return write_symlink(w, &st);
    return S_ISSOCK(st.st_mode) ? 0 : write_header(w, &(struct pax_entry){ .st = &st });
}

static void writer_fini(struct writer *w)
{
    struct linked_file *f;

    for (size_t it = 0; (f = sw_map_next(&w->linked, &it)) != NULL;)
        sw_free(f);
    sw_map_fini(&w->linked);
    sw_buf_fini(&w->out);
    sw_buf_fini(&w->xattrs);
    sw_buf_fini(&w->extents);
}

int job_volume_out(bool compact)
{
    SW_CLEANUP(writer_fini) struct writer w = { .path = ".", .compact = compact };

    sw_map_init(&w.linked);
    if (write_any(&w) != 0 || flush(&w, 1) != 0)
        return 1;
    return job_done(&w.totals);
}
