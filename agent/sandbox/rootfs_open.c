/* SPDX-License-Identifier: Apache-2.0
 * rootfs_open.c - mounts a stopped container's root as a detached overlay, for cp and export.
 *
 * It is not in core/ because it starts a thread, which the shim does not. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/core/rootfs.h"
#include "agent/sandbox/spec_parts.h"
#include "common/base/alloc.h"

struct file_system {
    int fd; /* its root; -1 for a mount of another type */
    char path[32];
};

struct open_job {
    const struct rootfs_options *opts;
    struct container_mount *mounts;   /* a shallow copy */
    struct file_system *file_systems; /* one for each of @mounts */
    size_t n_mounts;
    const struct userns *users;
    const char *scratch;
    struct sw_err *err;
    int result;
};

/* Return: a detached mount of @from that shows the owners as the container sees them. */
static int clone_source(int from, const struct container_mount *m, const struct userns *users,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int clone = mounts_clone(from, !m->non_recursive);

    if (clone < 0)
        return sw_err_errno(err, -clone, "mount %s", m->target);
    if (m->keep_owners && userns_map_mount(users, clone, m->source, err) < 0)
        return err->code;
    return sw_steal_fd(&clone);
}

/* Return: an O_PATH descriptor; < 0 if the source cannot be opened, which the start reports. */
static int open_source(const struct container_mount *m)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(m->source, O_PATH | O_CLOEXEC);
    struct sw_err ignored;

    return fd >= 0 && m->subpath != NULL ? mounts_resolve_subpath(fd, m->subpath, &ignored)
                                         : sw_steal_fd(&fd);
}

static int bind_one(int root, const struct container_mount *m, const struct userns *users,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int from = open_source(m);
    SW_CLEANUP(sw_close_ptr) int at = -1;
    SW_CLEANUP(sw_close_ptr) int clone = -1;
    struct stat st;
    int r = 0;

    if (from < 0 || fstat(from, &st) < 0)
        return 0; /* starting the container reports the missing source */
    at = S_ISDIR(st.st_mode) ? inroot_mkdirs(root, m->target) : inroot_mkfile(root, m->target);
    if (at < 0)
        return sw_err_errno(err, -at, "make %s", m->target);
    clone = clone_source(from, m, users, err);
    if (clone < 0)
        return clone;
    if (m->read_only)
        r = mounts_set_attr(clone, !m->read_only_top, MOUNT_ATTR_RDONLY, 0);
    if (r == 0)
        r = mounts_attach(clone, at);
    return r < 0 ? sw_err_errno(err, -r, "mount %s", m->target) : 0;
}

static int fill_one(int root, const struct container_mount *m, const struct userns *users,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = m->copy_up ? open_source(m) : -1;
    SW_CLEANUP(sw_close_ptr) int to = -1;
    struct stat st;

    if (dir < 0 || fstat(dir, &st) < 0 || !S_ISDIR(st.st_mode))
        return 0;
    to = clone_source(dir, m, users, err);
    return to < 0 ? to : mounts_fill(root, m->target, to, err);
}

/* Mounts the file system of mount number @i, and turns that into a bind mount of it. */
static int open_file_system(const struct open_job *job, size_t i, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s-volumes", job->opts->work);
    struct container_mount *m = &job->mounts[i];
    struct file_system *fs = &job->file_systems[i];

    fs->fd = mounts_new_volume(m->fs_type, m->source, spec_text(m->fs_options), err);
    if (fs->fd < 0)
        return sw_err_wrap(err, "mount %s volume '%s' for '%s'", m->fs_type, m->source, m->target);
    /* Network file systems do not support idmapped mounts; they see the node's IDs. */
    (void)userns_map_mount(job->users, fs->fd, "", &(struct sw_err){ 0 });
    /* Before Linux 6.15, only an attached mount can be cloned. */
    if ((mkdir(dir, 0700) < 0 && errno != EEXIST) ||
        move_mount(fs->fd, "", AT_FDCWD, dir, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return sw_err_errno(err, errno, "mount %s", m->target);
    (void)snprintf(fs->path, sizeof(fs->path), "/proc/self/fd/%d", fs->fd);
    m->type = CONTAINER_MOUNT_BIND;
    m->source = fs->path;
    m->non_recursive = true; /* the next file system is attached on top of this one */
    return 0;
}

/* Parents come before children, as in the sandbox. */
static int each_bind(struct open_job *job, int root,
                     int (*act)(int root, const struct container_mount *m,
                                const struct userns *users, struct sw_err *err))
{
    size_t left = job->n_mounts;

    job->result = 0;
    for (size_t depth = 0; left > 0 && job->result == 0; depth++) {
        for (size_t i = 0; i < job->n_mounts && job->result == 0; i++) {
            if (spec_path_depth(job->mounts[i].target) != depth)
                continue;
            left--;
            if (job->mounts[i].type == CONTAINER_MOUNT_BIND)
                job->result = act(root, &job->mounts[i], job->users, job->err);
        }
    }
    return job->result;
}

static void *open_run(void *arg)
{
    struct open_job *job = arg;
    SW_CLEANUP(sw_close_ptr) int root = -1;

    if (unshare(CLONE_FS | CLONE_NEWNS) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0) {
        job->result = sw_err_errno(job->err, errno, "leave the mount namespace");
        return NULL;
    }
    for (size_t i = 0; i < job->n_mounts && job->result == 0; i++) {
        if (job->mounts[i].type == CONTAINER_MOUNT_FS)
            job->result = open_file_system(job, i, job->err);
    }
    if (job->result == 0)
        job->result = userns_create_as_root(job->users, job->err);
    if (job->result < 0)
        return NULL;
    root = rootfs_mount(job->opts, job->scratch, job->err);
    if (root < 0) {
        job->result = root;
        return NULL;
    }
    /* Populate all new volumes first, because a mount may hide the image's files for another. */
    if (each_bind(job, root, fill_one) < 0 || each_bind(job, root, bind_one) < 0)
        return NULL;
    job->result =
        open_tree(root, "", AT_EMPTY_PATH | AT_RECURSIVE | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (job->result < 0)
        job->result = sw_err_errno(job->err, errno, "detach overlay");
    return NULL; /* the namespace ends with the thread; the clone survives */
}

int rootfs_open(const struct rootfs_options *opts, const struct container_mount *mounts, size_t n,
                const char *scratch, struct sw_err *err)
{
    static const struct userns none = USERNS_INIT;
    SW_CLEANUP(sw_free_ptr) struct container_mount *copies = sw_calloc(n + 1, sizeof(*copies));
    SW_CLEANUP(sw_free_ptr) struct file_system *fs = sw_calloc(n + 1, sizeof(*fs));
    struct open_job job = { .opts = opts,
                            .mounts = copies,
                            .file_systems = fs,
                            .n_mounts = n,
                            .users = opts->users != NULL ? opts->users : &none,
                            .scratch = scratch,
                            .err = err };
    pthread_t thread;
    int r;

    for (size_t i = 0; i < n; i++) {
        copies[i] = mounts[i];
        fs[i].fd = -1;
    }
    r = pthread_create(&thread, NULL, open_run, &job);
    if (r != 0)
        return sw_err_errno(err, r, "start a thread");
    (void)pthread_join(thread, NULL);
    for (size_t i = 0; i < n; i++)
        sw_close_ptr(&fs[i].fd);
    return job.result;
}
