/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/install_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/api/backup/room.h"
#include "agent/volume/restore_path.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/run.h"
#include "common/io/size.h"

#define OUTPUT_MAX_BYTES (1u << 20)
#define PARTIAL          ".swarm-partial-restore" /* inside the target, which may be a mount point */

/* A symbolic link may be among the restored files of another bind mount, and so a container may have made it.
 * Return: the directory, which is created if necessary; < 0. */
static int open_target(const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir < 0)
        return sw_err_errno(err, errno, "open /");
    for (const char *s = path + strspn(path, "/"); *s != '\0'; s += strspn(s, "/")) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(s, strcspn(s, "/"));
        SW_CLEANUP(sw_close_ptr) int parent = sw_steal_fd(&dir);
        struct stat st;

        s += strlen(name);
        if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode))
            return sw_err_set(
                err, SW_E_CONFLICT,
                "%.*s is a symbolic link; check where it leads, and copy the files from the volume",
                (int)(s - path), path);
        if (mkdirat(parent, name, 0755) < 0 && errno != EEXIST)
            return sw_err_errno(err, errno, "create %.*s", (int)(s - path), path);
        dir = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (dir < 0)
            return sw_err_errno(err, errno, "open %.*s", (int)(s - path), path);
    }
    return sw_steal_fd(&dir);
}

static int check_empty(int dir, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const int r = sw_dir_names(dir, &names);

    if (r < 0)
        return sw_err_errno(err, -r, "read %s", path);
    if (names.n > (sw_strs_has(&names, "lost+found") ? 1 : 0))
        return sw_err_set(err, SW_E_CONFLICT, "%s is not empty", path);
    return 0;
}

/* --archive alone would ignore a failure to copy extended attributes. */
static int copy_files(const char *from_dir, const char *to_dir, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf errors = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/.", from_dir);
    SW_CLEANUP(sw_free_ptr) char *to = sw_asprintf("%s/.", to_dir);
    const char *const argv[] = {
        "cp", "--archive", "--preserve=xattr", "--no-target-directory", from, to, NULL
    };
    const struct sw_run_options o = { .argv = argv,
                                      .input_fd = -1,
                                      .errors = &errors,
                                      .max_bytes = OUTPUT_MAX_BYTES,
                                      .timeout_ms = INSTALL_COPY_MS };
    const int r = sw_run(&o, err);

    if (r > 0)
        (void)sw_err_set(err, SW_E_CONFLICT, "%.*s", (int)strcspn(sw_buf_str(&errors), "\n"),
                         sw_buf_str(&errors));
    return r != 0 ? err->code : 0;
}

static int check_room(const char *from, const char *to, struct sw_err *err)
{
    const uint64_t needed = sw_tree_count(from, UINT64_MAX, INT64_MAX).allocated_bytes;
    const uint64_t usable = room_usable_bytes(to);

    if (needed <= usable)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "%s has no room: the files need %" PRIu64 " MiB, and %" PRIu64
                      " MiB can be used",
                      to, (needed >> 20) + 1, usable >> 20);
}

/* After a failure, all entries are in @partial again. */
static int move_entries(const char *partial, int dir, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int from = open(partial, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const int r = from < 0 ? -errno : sw_dir_names(from, &names);

    if (r < 0)
        return sw_err_errno(err, -r, "read %s", partial);
    if (syncfs(from) < 0)
        return sw_err_errno(err, errno, "write %s", partial);
    for (size_t i = 0; i < names.n; i++) {
        if (renameat(from, names.v[i], dir, names.v[i]) == 0)
            continue;
        (void)sw_err_errno(err, errno, "move %s/%s", partial, names.v[i]);
        while (i-- > 0)
            (void)renameat(dir, names.v[i], from, names.v[i]);
        return err->code;
    }
    return 0;
}

/* The files appear in @to only when all are copied. The copy of the emptied @partial then gives @to the owner,
 * the mode and the extended attributes of @from. */
static int copy_whole(const char *from, const char *to, const char *partial, int dir,
                      struct sw_err *err)
{
    struct stat st;

    if (check_room(from, to, err) < 0 || sw_dir_make(partial, 0700, err) < 0 ||
        copy_files(from, partial, err) < 0 || move_entries(partial, dir, err) < 0 ||
        copy_files(partial, to, err) < 0)
        return err->code;
    if (rmdir(partial) < 0 || stat(from, &st) < 0 ||
        futimens(dir, (struct timespec[]){ st.st_atim, st.st_mtim }) < 0)
        return sw_err_errno(err, errno, "finish %s", to);
    return 0;
}

int install_exclude(const char *from, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", from, path);
    struct stat st;

    if (restore_path_check(from, NULL, path, err) < 0)
        return err->code == SW_E_NOT_FOUND ? 0 : err->code;
    return lstat(dir, &st) == 0 && S_ISDIR(st.st_mode) ? sw_remove_tree(dir, err) : 0;
}

/* The rename fails for another file system or a mount point. */
int install_files(const char *from, const char *to, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = open_target(to, err);
    SW_CLEANUP(sw_free_ptr) char *partial = sw_asprintf("%s/" PARTIAL, to);
    struct sw_err ignored; /* the next attempt removes it */

    if (dir < 0)
        return dir;
    if (sw_remove_tree(partial, err) < 0 || check_empty(dir, to, err) < 0)
        return err->code;
    if (rename(from, to) < 0 && copy_whole(from, to, partial, dir, err) < 0) {
        (void)sw_remove_tree(partial, &ignored);
        return err->code;
    }
    return syncfs(dir) < 0 ? sw_err_errno(err, errno, "write %s", to) : 0;
}
