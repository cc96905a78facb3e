/* SPDX-License-Identifier: Apache-2.0
 * unpack.c - extract a tar stream into a directory without following symbolic links. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/os.h"
#include "cli/cmd/pack.h"
#include "common/base/array.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/tar/tar.h"

/* A directory's mode and time are set at the end, because extracting its files changes the time and
 * needs write permission. */
struct folder {
    char *name;
    mode_t mode;
    int64_t mtime_s;
};

struct unpack {
    const struct copy_plan *plan;
    struct tar_reader tar;
    int root;
    int file; /* the file being written */
    struct timespec times[2];
    struct folder *folders;
    size_t n, cap;
};

void unpack_close(struct unpack *u)
{
    if (u == NULL)
        return;
    for (size_t i = 0; i < u->n; i++)
        sw_free(u->folders[i].name);
    sw_free(u->folders);
    tar_fini(&u->tar);
    if (u->file >= 0)
        (void)close(u->file);
    if (u->root >= 0)
        (void)close(u->root);
    sw_free(u);
}

/* ---- names ----------------------------------------------------------------------------------- */

/* Opens the parent directory of @name, creating missing directories, and returns its descriptor.
 * @last: the final component, returned; "" for the root itself. */
static int open_parent(struct unpack *u, const char *name, char **last, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };
    int at = fcntl(u->root, F_DUPFD_CLOEXEC, 0);

    text_split(name, '/', &parts);
    for (size_t i = parts.n; i-- > 0;) {
        if (strcmp(parts.v[i], "..") == 0) {
            (void)close(at);
            return sw_err_set(err, SW_E_INVALID, "\"%s\" is outside of \"%s\"", name,
                              u->plan->folder);
        }
        if (*parts.v[i] == '\0' || strcmp(parts.v[i], ".") == 0)
            strv_remove(&parts, i);
    }
    for (size_t i = 0; i + 1 < parts.n && at >= 0; i++) {
        int next;

        (void)mkdirat(at, parts.v[i], 0755);
        next = openat(at, parts.v[i], O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (next < 0)
            (void)sw_err_errno(err, errno, "open %s in %s", name, u->plan->folder);
        (void)close(at);
        at = next;
    }
    *last = cli_strdup(parts.n > 0 ? parts.v[parts.n - 1] : "");
    return at >= 0 ? at : err->code;
}

/* Removes whatever is in the way of the entry. Return: 0; 1 if the directory already exists. */
static int clear(int at, const char *name, const struct tar_entry *e, struct sw_err *err)
{
    bool folder = e->type == TAR_FOLDER;
    struct stat st;

    if (fstatat(at, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    if (S_ISDIR(st.st_mode) && !folder)
        return sw_err_set(err, SW_E_INVALID, "cannot overwrite directory \"%s\" with non-directory",
                          name);
    if (!S_ISDIR(st.st_mode) && folder)
        return sw_err_set(err, SW_E_INVALID, "cannot overwrite non-directory \"%s\" with directory",
                          name);
    if (folder)
        return 1;
    return unlinkat(at, name, 0) < 0 ? sw_err_errno(err, errno, "remove %s", name) : 0;
}

/* ---- entries --------------------------------------------------------------------------------- */

static void remember(struct unpack *u, const char *name, const struct tar_entry *e)
{
    sw_array_reserve(u->folders, u->n, u->cap);
    u->folders[u->n++] = (struct folder){ cli_strdup(name), (mode_t)e->mode, e->mtime_s };
}

static int make_link(struct unpack *u, int at, const char *name, const struct tar_entry *e,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *target = copy_name(u->plan, e->link);
    SW_CLEANUP(sw_free_ptr) char *last = NULL;
    SW_CLEANUP(sw_close_ptr) int folder = open_parent(u, target, &last, err);

    if (folder < 0)
        return err->code;
    return linkat(folder, last, at, name, 0);
}

/* Return: 0; -1 with errno set; another negative value with @err filled. */
static int make(struct unpack *u, int at, const char *name, const struct tar_entry *e,
                struct sw_err *err)
{
    dev_t device = makedev(e->major, e->minor);

    switch (e->type) {
    case TAR_FILE:
        u->file = openat(at, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
        return u->file < 0 ? -1 : fchmod(u->file, (mode_t)e->mode);
    case TAR_FOLDER:
        return mkdirat(at, name, 0700);
    case TAR_SYMLINK:
        return symlinkat(e->link, at, name);
    case TAR_LINK:
        return make_link(u, at, name, e, err);
    case TAR_FIFO:
        return mkfifoat(at, name, (mode_t)e->mode);
    case TAR_CHAR:
        return mknodat(at, name, S_IFCHR | (mode_t)e->mode, device);
    case TAR_BLOCK_DEVICE:
        return mknodat(at, name, S_IFBLK | (mode_t)e->mode, device);
    }
    return sw_err_set(err, SW_E_PROTOCOL, "unknown type of archive entry");
}

static int on_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    struct unpack *u = arg;
    SW_CLEANUP(sw_free_ptr) char *name = copy_name(u->plan, e->path);
    SW_CLEANUP(sw_free_ptr) char *last = NULL;
    SW_CLEANUP(sw_close_ptr) int at = open_parent(u, name, &last, err);
    int r;

    if (at < 0)
        return err->code;
    if (*last == '\0') /* the destination itself keeps its mode */
        return 0;
    r = clear(at, last, e, err);
    if (r < 0)
        return r;
    err->code = 0;
    if (r == 0 && make(u, at, last, e, err) < 0)
        return err->code < 0 ? err->code : sw_err_errno(err, errno, "create %s", name);
    u->times[0] = u->times[1] = (struct timespec){ .tv_sec = e->mtime_s };
    if (e->type == TAR_FOLDER)
        remember(u, name, e);
    else if (e->type != TAR_FILE && e->type != TAR_LINK)
        (void)utimensat(at, last, u->times, AT_SYMLINK_NOFOLLOW);
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    const struct unpack *u = arg;
    int r = sw_write_all(u->file, data, n);

    return r < 0 ? sw_err_errno(err, -r, "write to %s", u->plan->folder) : 0;
}

static int on_end(void *arg, struct sw_err *err)
{
    struct unpack *u = arg;
    int r = 0;

    if (u->file < 0)
        return 0;
    (void)futimens(u->file, u->times);
    if (close(u->file) < 0)
        r = sw_err_errno(err, errno, "write to %s", u->plan->folder);
    u->file = -1;
    return r;
}

/* ---- the archive ----------------------------------------------------------------------------- */

int unpack_open(struct unpack **out, const struct copy_plan *plan, struct sw_err *err)
{
    struct unpack *u = cli_alloc(sizeof(*u));

    u->plan = plan;
    u->file = -1;
    u->tar =
        (struct tar_reader){ .on_entry = on_entry, .on_data = on_data, .on_end = on_end, .arg = u };
    u->root = open(plan->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (u->root < 0) {
        unpack_close(u);
        return sw_err_errno(err, errno, "open %s", plan->folder);
    }
    *out = u;
    return 0;
}

int unpack_push(struct unpack *u, const char *data, size_t n, struct sw_err *err)
{
    return tar_push(&u->tar, data, n, err);
}

int unpack_end(struct unpack *u, struct sw_err *err)
{
    if (tar_close(&u->tar, err) < 0)
        return err->code;
    for (size_t i = u->n; i-- > 0;) {
        const struct folder *f = &u->folders[i];
        struct timespec times[2] = { { .tv_sec = f->mtime_s }, { .tv_sec = f->mtime_s } };
        SW_CLEANUP(sw_free_ptr) char *last = NULL;
        SW_CLEANUP(sw_close_ptr) int at = open_parent(u, f->name, &last, err);

        if (at < 0)
            return err->code;
        if (fchmodat(at, last, f->mode, 0) < 0 || utimensat(at, last, times, 0) < 0)
            return sw_err_errno(err, errno, "set the mode of %s", f->name);
    }
    return 0;
}
