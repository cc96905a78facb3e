/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/files/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/storage/backup/helper/child.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define RESERVE_MAX_BYTES (UINT64_C(4) << 30) /* as for the local copy of a volume */

static int remove_in_child(struct operation *op, void *path, struct sw_err *err)
{
    (void)op;
    return sw_remove_tree(path, err);
}

/* A canceled operation has no heartbeats to send, so it can block. */
static void remove_directory(struct operation *op, char *path)
{
    const struct child_options o = { .run = remove_in_child, .data = path, .what = "remove" };
    struct sw_err ignored; /* the next scratch_init() tries again */

    if (child_run(op, &o, &ignored) < 0)
        (void)sw_remove_tree(path, &ignored);
}

/* Return: a descriptor; -1 with errno. */
static int open_locked(const char *path)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 ? sw_steal_fd(&fd) : -1;
}

static void remove_abandoned(struct operation *op, const char *parent)
{
    SW_CLEANUP(sw_close_ptr) int dir = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (dir < 0 || sw_dir_names(dir, &names) < 0)
        return;
    for (size_t i = 0; i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", parent, names.v[i]);
        SW_CLEANUP(sw_close_ptr) int lock = open_locked(path);

        if (lock >= 0)
            remove_directory(op, path);
    }
}

int scratch_init(struct scratch *s, struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *parent = sw_asprintf("%s/" BACKUP_SCRATCH_DIR, op->work_dir);
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/XXXXXX", parent);
    /* Otherwise another process could take the new directory for abandoned before it is locked. */
    SW_CLEANUP(sw_close_ptr) int creating = operation_lock(op, "scratch.lock", LOCK_EX, err);

    if (creating < 0 || sw_dir_make(parent, 0700, err) < 0)
        return err->code;
    remove_abandoned(op, parent);
    if (mkdtemp(dir) == NULL)
        return sw_err_errno(err, errno, "create a directory in %s", parent);
    *s = (struct scratch){ .op = op,
                           .dir = dir,
                           .name = strrchr(dir, '/') + 1,
                           .path = sw_asprintf("%s/" BACKUP_SCRATCH_FILES, dir),
                           .lock = open_locked(dir) };
    dir = NULL;
    if (s->lock < 0)
        return sw_err_errno(err, errno, "lock %s", s->dir);
    return sw_dir_make(s->path, 0700, err) < 0 ? err->code : 0;
}

void scratch_fini(struct scratch *s)
{
    if (s->dir == NULL)
        return;
    remove_directory(s->op, s->dir);
    sw_close_ptr(&s->lock);
    sw_free(s->dir);
    sw_free(s->path);
    *s = (struct scratch){ 0 };
}

int64_t scratch_room(const struct operation *op)
{
    struct statvfs fs;

    if (statvfs(op->work_dir, &fs) < 0 || fs.f_favail < fs.f_files / 50)
        return -1;
    return (int64_t)(fs.f_bavail * fs.f_frsize) -
           (int64_t)SW_MIN(fs.f_blocks * fs.f_frsize / 20, RESERVE_MAX_BYTES);
}
