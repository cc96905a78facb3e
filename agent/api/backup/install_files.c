/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/install_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/file.h"
#include "common/io/run.h"

#define OUTPUT_MAX_BYTES (1u << 20)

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
    return r != 0 ? sw_err_wrap(err, "%s has only a part of the files", to_dir) : 0;
}

/* The rename fails for another file system or a mount point. */
int install_files(const char *from, const char *to, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = open_target(to, err);

    if (dir < 0)
        return dir;
    if (check_empty(dir, to, err) < 0 || (rename(from, to) < 0 && copy_files(from, to, err) < 0))
        return err->code;
    return syncfs(dir) < 0 ? sw_err_errno(err, errno, "write %s", to) : 0;
}
