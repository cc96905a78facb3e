/* SPDX-License-Identifier: Apache-2.0
 * replace.c - the state of a replacement is in the names of the root directory, so it survives a failover.
 *
 *   Step                                            Root directory afterwards
 *   1. Copy the new files in, if there is room.     _data            import.ready
 *   2. Copy the present files to a local volume.
 *   3. Rename _data, which creates the marker.      former.ID.KEPT   import.ready
 *   4. Without room: delete the former files,       restore.ID.KEPT
 *      and copy the new ones in.                    restore.ID.KEPT  import.ready
 *   5. Rename the new files.                        the marker       _data
 *   6. Delete the former files, if they are left.   restore.ID.KEPT  _data
 *
 * _data is thus either complete or absent. Versions that do not know the marker refuse a file system without
 * _data, so they start no container either. Step 3 needs neither a free block nor a free inode, and step 4 leaves
 * every block to the new files. The journal keeps the renames and deletions in order. */
#include "agent/storage/replication/drbd/replace.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/filesystem.h"
#include "agent/storage/replication/drbd/program.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/io/size.h"

#define MEASURE_NS (DRBD_FS_MEASURE_S * SW_NS_PER_S)
#define NONE       "-" /* in a marker, for no restore and for no kept volume */
#define READY      "import.ready"

static int run(const char *const *args, struct sw_err *err)
{
    return program_run(args, -1, DRBD_FS_PROGRAM_S, 0, err);
}

static char *path_of(const struct drbd_device *d, const char *name)
{
    return sw_asprintf("%s/" DRBD_MOUNT_POINT "/%s", d->run_dir, name);
}

static int remove_matching(const char *root, const char *pattern, struct sw_err *err)
{
    return run(PROGRAM_ARGS("find", root, "-maxdepth", "1", "-name", pattern, "-exec", "rm", "-rf",
                            "--one-file-system", "{}", "+"),
               err);
}

/* mv(1) cannot exchange two directories before coreutils 9.5. */
static int rename_in_child(const char *from, const char *to, unsigned flags, struct sw_err *err)
{
    const pid_t pid = fork();
    int status = 0, error;

    if (pid == 0) {
        closefrom(0); /* above all, the lock of the state directory */
        _exit(renameat2(AT_FDCWD, from, AT_FDCWD, to, flags) < 0 ? errno : 0);
    }
    if (pid < 0 || TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
        error = errno;
    else
        error = WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
    return error != 0 ? sw_err_errno(err, error, "rename '%s'", from) : 0;
}

/* ---- the marker ---- */

static char *marker_path(const struct drbd_device *d, const char *kind,
                         const struct volume_marker *m)
{
    return sw_asprintf("%s/" DRBD_MOUNT_POINT "/%s.%s.%s", d->run_dir, kind, m->id, m->kept);
}

struct drbd_root drbd_root_parse(const char *listing)
{
    struct drbd_root root = { 0 };
    bool has_files = false;

    for (const char *end; (end = strchr(listing, '\n')) != NULL; listing = end + 1) {
        SW_CLEANUP(sw_free_ptr) char *line = sw_strndup(listing, (size_t)(end - listing));
        struct volume_marker m = { 0 };
        char kind[8];
        int n = 0;

        /* With a symbolic link, the other node could give a task any directory of this one. */
        has_files |= strcmp(line, "_data/") == 0;
        root.has_staged |= strncmp(line, "import", strlen("import")) == 0;
        if (root.has_former || /* it is newer than any other marker */
            sscanf(line, "%7[a-z].%64[0-9A-Za-z-].%95[0-9A-Za-z_.@-]%n", kind, m.id, m.kept, &n) !=
                3)
            continue;
        root.has_former = strcmp(kind, "former") == 0 && strcmp(line + n, "/") == 0;
        if (root.has_former || (strcmp(kind, "restore") == 0 && line[n] == '\0'))
            root.marker = m;
    }
    root.marker.incomplete = !has_files;
    return root;
}

int drbd_root_read(const struct drbd_device *d, struct drbd_root *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = path_of(d, "");
    SW_CLEANUP(sw_buf_fini) struct sw_buf listing = SW_BUF_INIT;

    if (program_read(PROGRAM_ARGS("ls", "-p", "--escape", dir), DRBD_FS_PROGRAM_S, &listing, err) <
        0)
        return err->code;
    *out = drbd_root_parse(sw_buf_str(&listing));
    if (out->marker.incomplete && out->marker.id[0] == '\0')
        return sw_err_set(err, SW_E_CORRUPT, "the file system has no directory _data");
    return 0;
}

/* One of the two forms of the marker exists at all times. ext4 reuses the blocks only after the sync. */
static int remove_former(const struct drbd_device *d, const struct volume_marker *m,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *root = path_of(d, "");
    SW_CLEANUP(sw_free_ptr) char *dir = marker_path(d, "former", m);
    SW_CLEANUP(sw_free_ptr) char *file = marker_path(d, "restore", m);

    if (run(PROGRAM_ARGS("find", dir, "-xdev", "-ignore_readdir_race", "-mindepth", "1", "-delete"),
            err) < 0 ||
        remove_matching(root, "restore.*", err) < 0 || run(PROGRAM_ARGS("touch", file), err) < 0 ||
        run(PROGRAM_ARGS("rmdir", dir), err) < 0)
        return err->code;
    return drbd_fs_sync(root, err);
}

static int remove_leftovers(const struct drbd_device *d, const struct drbd_root *root,
                            struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = path_of(d, "");

    if (root->has_staged && remove_matching(dir, "import*", err) < 0)
        return err->code;
    return root->has_former ? remove_former(d, &root->marker, err) : 0;
}

int drbd_replace_recover(const struct drbd_device *d, struct volume_marker *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = path_of(d, "");
    struct drbd_root root = { 0 };
    struct sw_err ignored; /* the next replacement tries again */

    /* The last rename must be durable before anybody learns of it. */
    if (drbd_root_read(d, &root, err) < 0 ||
        (root.marker.id[0] != '\0' && run(PROGRAM_ARGS("sync", dir), err) < 0))
        return err->code;
    (void)remove_leftovers(d, &root, &ignored);
    *out = root.marker;
    return 0;
}

/* ---- the steps ---- */

/* Return: 1 if the new files fit beside the present ones; 0 if they fit only in their place; < 0. */
static int check_room(const char *root, const struct volume_replacement *r, struct sw_err *err)
{
    const struct sw_tree_usage need = sw_tree_count(r->from, UINT64_MAX, sw_mono_ns() + MEASURE_NS);
    struct statvfs fs; /* ext4 answers from memory */
    uint64_t total_bytes;

    if (statvfs(root, &fs) < 0)
        return sw_err_errno(err, errno, "statvfs '%s'", root);
    /* The size was measured on another file system. ext4's reserve is the tolerance, unless an import would
     * delete the only copy of the present files. */
    total_bytes = (fs.f_blocks - (r->discard ? fs.f_bfree - fs.f_bavail : 0)) * fs.f_frsize;
    if (need.allocated_bytes > total_bytes || need.inodes > fs.f_files)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the volume is too small for %" PRIu64 " MiB in %" PRIu64
                          " files; enlarge it with \"swarm volume resize\"",
                          need.allocated_bytes >> 20, need.inodes);
    if (need.incomplete && r->discard)
        return 1; /* they may not fit at all, so the present files stay until they are copied */
    return need.allocated_bytes < fs.f_bavail * fs.f_frsize && need.inodes < fs.f_ffree;
}

/* The directory "import" takes a block, so step 4 does without. */
static int stage(const struct drbd_device *d, const char *from, bool has_room, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = path_of(d, "import");
    SW_CLEANUP(sw_free_ptr) char *ready = path_of(d, READY);
    SW_CLEANUP(sw_free_ptr) char *staged = NULL;
    unsigned long long random;

    /* A cp of an earlier swarmd may still be writing to its own directory. */
    sw_random(&random, sizeof(random));
    staged = sw_asprintf("%s%c%llx", dir, has_room ? '/' : '.', random);
    if ((has_room && run(PROGRAM_ARGS("mkdir", dir), err) < 0) ||
        drbd_fs_copy(from, staged, err) < 0)
        return err->code;
    return rename_in_child(staged, ready, 0, err);
}

/* The local volume gets its name only when it is complete. */
static int keep(const char *files, const struct volume_replacement *r, const char *volumes_dir,
                struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/_data", r->keep);

    if (drbd_fs_copy(files, data, err) < 0 ||
        rename_in_child(r->keep, r->keep_as, RENAME_NOREPLACE, err) < 0)
        return err->code;
    return drbd_fs_sync(volumes_dir, err);
}

/* Steps 1 to 4. @m is updated. An import with room needs only step 1. */
static int prepare(const struct drbd_device *d, const struct volume_replacement *r,
                   const char *volumes_dir, struct volume_marker *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *root = path_of(d, "");
    SW_CLEANUP(sw_free_ptr)
    char *from = m->incomplete ? marker_path(d, "restore", m) : path_of(d, "_data");
    SW_CLEANUP(sw_free_ptr) char *to = NULL;
    const bool has_files = !m->incomplete;
    const int room = check_room(root, r, err);
    bool staged;

    if (room < 0)
        return room;
    if (has_files && r->id == NULL && (room || !r->discard))
        return stage(d, r->from, true, err);
    staged = has_files && room && stage(d, r->from, true, err) == 0; /* the room is an estimate */
    if (has_files && r->keep != NULL && keep(from, r, volumes_dir, err) < 0)
        return err->code;

    /* Without files, the volume that an earlier attempt has kept is still the one with the former files. */
    if (has_files)
        (void)snprintf(m->kept, sizeof(m->kept), "%s", r->keep != NULL ? r->kept : NONE);
    (void)snprintf(m->id, sizeof(m->id), "%s", r->id != NULL ? r->id : NONE);
    m->incomplete = true;
    to = marker_path(d, has_files ? "former" : "restore", m);
    if (rename_in_child(from, to, 0, err) < 0)
        return err->code;
    if (staged)
        return r->hold ? drbd_fs_sync(root, err) : 0;
    if (remove_leftovers(d, &(struct drbd_root){ *m, .has_former = has_files, .has_staged = room },
                         err) < 0)
        return err->code;
    return stage(d, r->from, false, err);
}

int drbd_replace(const struct drbd_device *d, const struct volume_replacement *r,
                 const char *volumes_dir, struct volume_marker *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *files = path_of(d, "_data");
    SW_CLEANUP(sw_free_ptr) char *ready = path_of(d, READY);
    struct drbd_root root = { 0 };
    int result;

    if (drbd_root_read(d, &root, err) < 0)
        return err->code;
    if (r->from == NULL)
        result = drbd_fs_sync(volumes_dir, err);
    else if ((result = remove_leftovers(d, &root, err)) == 0)
        result = prepare(d, r, volumes_dir, &root.marker, err);
    if (result < 0)
        return result;
    if (r->hold) {
        *out = root.marker;
        return 0;
    }
    result = rename_in_child(ready, files,
                             !root.marker.incomplete && r->discard ? RENAME_EXCHANGE : 0, err);
    if (result == -ENOTEMPTY)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the volume is not empty; use --replace to discard its files");
    if (result == -ENOENT)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the volume was mounted again meanwhile");
    return result < 0 || drbd_fs_sync(files, err) < 0 ? err->code
                                                      : drbd_replace_recover(d, out, err);
}
