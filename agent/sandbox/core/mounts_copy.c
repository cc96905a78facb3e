/* SPDX-License-Identifier: Apache-2.0
 * mounts_copy.c - an empty volume starts with what the image has at its mount point.
 *
 * How it works. A volume that is not empty counts as filled, so it must never hold a part of the
 * files. They are staged in a directory inside the volume, which may be a file system of its own:
 *
 *   1. Copy into STAGING/partial, and sync.
 *   2. Rename STAGING/partial to STAGING/complete.
 *   3. Move the entries of STAGING/complete into the volume, and remove STAGING.
 *
 * After a failure or a crash, the next container that mounts the volume discards "partial" or
 * finishes step 3. Nothing outside STAGING is ever removed or replaced. Locks make containers that
 * start at the same time wait until the volume is filled. They are on STAGING and in it, because an
 * application may lock the volume's own directory for as long as it runs. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"

#define STAGING   ".swarm-fill"
#define DIR_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

#define LOCK_WAIT_MS    (10 * 60 * 1000) /* enough for another container to copy tens of gigabytes */
#define LOCK_POLL_MS    20
#define FILL_TRIES      100 /* each further try follows a failed copy of another container */
#define STAGING_REMOVED 1

static int is_content(void *arg, int dir, const char *name)
{
    (void)arg;
    (void)dir;
    return strcmp(name, "lost+found") != 0 && strcmp(name, STAGING) != 0;
}

static bool is_empty(int dir)
{
    return copy_tree_each(dir, is_content, NULL) == 0;
}

static bool exists(int dir, const char *name)
{
    struct stat st;

    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Return: a descriptor of the directory, which is created if it is missing; -errno. */
static int make_dir(int parent, const char *name)
{
    int fd;

    if (mkdirat(parent, name, 0700) < 0 && errno != EEXIST)
        return -errno;
    fd = openat(parent, name, DIR_FLAGS);
    return fd >= 0 ? fd : -errno;
}

/* A file server may not support locks at all, so other errors are ignored. Return: 0; -ETIME. */
static int wait_for_lock(int fd)
{
    for (int ms = 0; flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK; ms += LOCK_POLL_MS) {
        if (ms >= LOCK_WAIT_MS)
            return -ETIME;
        (void)usleep(LOCK_POLL_MS * 1000);
    }
    return 0;
}

/* On NFS, a lock on a directory is local to the node; only one on a file excludes other nodes.
 * @file: receives the descriptor of that file, if it can be opened.
 * Return: 0; STAGING_REMOVED if the previous holder of the lock has removed @staging; -ETIME. */
static int lock_staging(int volume, int staging, int *file)
{
    struct stat locked, current;

    if (wait_for_lock(staging) < 0)
        return -ETIME;
    if (fstat(staging, &locked) < 0 ||
        fstatat(volume, STAGING, &current, AT_SYMLINK_NOFOLLOW) < 0 ||
        locked.st_ino != current.st_ino)
        return STAGING_REMOVED;
    (void)mknodat(staging, "lock", S_IFREG | 0600, 0);
    *file = inroot_open_regular(staging, "lock", O_RDWR);
    return *file >= 0 ? wait_for_lock(*file) : 0;
}

static int discard_partial(int staging)
{
    int r = copy_tree_remove(staging, "partial");

    return r == 0 ? copy_tree_remove(staging, "links") : r;
}

/* Steps 1 and 2. */
static int stage(int from, int volume, int staging, char *failed)
{
    SW_CLEANUP(sw_close_ptr) int partial = make_dir(staging, "partial");
    SW_CLEANUP(sw_close_ptr) int links = make_dir(staging, "links");
    int r;

    if (partial < 0 || links < 0)
        return partial < 0 ? partial : links;
    r = copy_tree(from, partial, links, failed);
    if (r == 0) /* now, because the container that finishes step 3 may have another image */
        r = copy_tree_attributes(from, volume);
    return r == 0 && renameat(staging, "partial", staging, "complete") < 0 ? -errno : r;
}

/* RENAME_NOREPLACE would be simpler, but NFS does not have it. */
static int move_entry(void *arg, int complete, const char *name)
{
    const int volume = *(int *)arg;

    return exists(volume, name) || renameat(complete, name, volume, name) == 0 ? 0 : -errno;
}

/* Step 3, if there is a complete copy. */
static int publish(int volume, int staging)
{
    SW_CLEANUP(sw_close_ptr) int complete = openat(staging, "complete", DIR_FLAGS);
    int r = complete >= 0 ? copy_tree_each(complete, move_entry, &volume) : 0;

    return r == 0 && complete >= 0 && fsync(volume) < 0 && errno != EINVAL ? -errno : r;
}

/* @from: -1 only cleans up after an earlier attempt. @failed: see copy_tree().
 * Return: 0; STAGING_REMOVED if another container has finished or failed meanwhile; -errno. */
static int fill_through_staging(int from, int volume, char *failed)
{
    SW_CLEANUP(sw_close_ptr) int staging = make_dir(volume, STAGING);
    SW_CLEANUP(sw_close_ptr) int lock = -1;
    bool staged = false;
    struct stat st;
    int r;

    if (staging == -ENOENT)
        return STAGING_REMOVED;
    if (staging < 0) /* a file with that name is the user's, so the volume is not empty */
        return staging == -ENOTDIR ? 0 : staging;
    r = lock_staging(volume, staging, &lock);
    if (r != 0)
        return r;
    r = discard_partial(staging);
    if (r == -ESTALE && !is_empty(volume))
        return 0; /* another node has finished while we waited for the lock */
    if (r == 0 && from >= 0 && !exists(staging, "complete") && is_empty(volume)) {
        r = stage(from, volume, staging, failed);
        staged = true;
    }
    if (r == 0)
        r = publish(volume, staging);
    if (r < 0 && exists(staging, "complete"))
        return r;
    (void)discard_partial(staging);
    sw_close_ptr(&lock); /* NFS cannot remove a directory that holds an open file */
    (void)copy_tree_remove(volume, STAGING);
    if (r == 0 && staged && fstat(from, &st) == 0) /* step 3 has changed the times */
        (void)futimens(volume, (const struct timespec[]){ st.st_atim, st.st_mtim });
    return r;
}

/* Like fill_through_staging(), but creates the staging directory only if there is something to copy. */
static int fill(int from, int volume, char *failed)
{
    /* The order of the tests matters: the staging directory exists from before the first entry appears
     * until after the last. */
    const bool was_empty = is_empty(volume);

    if (exists(volume, STAGING))
        return fill_through_staging(from, volume, failed);
    if (from < 0 || !was_empty)
        return 0;
    return is_empty(from) ? copy_tree_attributes(from, volume)
                          : fill_through_staging(from, volume, failed);
}

int mounts_copy_up(int from, int to, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int source = from >= 0 ? openat(from, ".", DIR_FLAGS) : -1;
    SW_CLEANUP(sw_close_ptr) int volume = -1;
    char failed[COPY_TREE_FAILED_BYTES] = "";
    int r = STAGING_REMOVED;

    if (from >= 0 && source < 0)
        return sw_err_errno(err, errno, "copy");
    if (from < 0 && !exists(to, STAGING))
        return 0;
    volume = openat(to, ".", DIR_FLAGS);
    if (volume < 0)
        return sw_err_errno(err, errno, "copy");
    for (int i = 0; i < FILL_TRIES && r == STAGING_REMOVED; i++)
        r = fill(source, volume, failed);
    if (r == STAGING_REMOVED)
        r = -ENOENT;
    if (r == -ETIME)
        return sw_err_set(
            err, r,
            "another container has been filling it for %d minutes, or has locked " STAGING " in it",
            LOCK_WAIT_MS / 60000);
    if (r >= 0 || r == -EROFS)
        return 0;
    return sw_err_errno(err, -r, "copy %s from the image (the volume option nocopy disables this)",
                        failed[0] != '\0' ? failed : "the directory");
}

int mounts_fill(int root, const char *target, int to, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int from = inroot_open(root, target, O_PATH | O_DIRECTORY, 0);

    return mounts_copy_up(from, to, err) < 0 ? sw_err_wrap(err, "fill volume for '%s'", target) : 0;
}
