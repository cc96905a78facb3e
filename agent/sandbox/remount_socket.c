/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/remount_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/spec.h"
#include "common/base/alloc.h"

struct remount {
    int mount_ns;
    int clone; /* a detached mount of the new socket */
    const struct stat *socket;
    const char *target;
    int result; /* 1: replaced; 0: left alone; -errno */
};

static int replace(const struct remount *job)
{
    SW_CLEANUP(sw_close_ptr) int target = -1;
    struct stat old;
    int r;

    if (unshare(CLONE_FS) < 0 || setns(job->mount_ns, CLONE_NEWNS) < 0)
        return -errno;
    if (stat(job->target, &old) < 0 || !S_ISSOCK(old.st_mode) || old.st_nlink > 0 ||
        old.st_dev != job->socket->st_dev || old.st_uid != job->socket->st_uid)
        return 0;
    /* The kernel does not mount anything on top of a deleted file. */
    if (umount2(job->target, MNT_DETACH) < 0)
        return -errno;
    target = open(job->target, O_PATH | O_CLOEXEC);
    if (target < 0)
        return -errno;
    r = mounts_attach(job->clone, target);
    return r < 0 ? r : 1;
}

/* Runs on a thread of its own, which ends in the container's namespace. */
static void *replace_run(void *arg)
{
    struct remount *job = arg;

    job->result = replace(job);
    return NULL;
}

static int remount_one(const Swarm__V1__ShimMount *m, int mount_ns, const struct stat *socket)
{
    SW_CLEANUP(sw_close_ptr) int source = -1;
    SW_CLEANUP(sw_close_ptr) int clone = -1;
    struct remount job = { .mount_ns = mount_ns, .socket = socket, .target = m->target };
    pthread_t thread;
    struct stat st;
    int r;

    if (m->tmpfs || m->fs_type[0] != '\0' || m->file[0] != '\0' || m->n_layers > 0)
        return 0;
    source = open(m->source, O_PATH | O_CLOEXEC);
    if (source < 0 || fstat(source, &st) < 0 || st.st_dev != socket->st_dev ||
        st.st_ino != socket->st_ino)
        return 0;
    job.clone = clone = mounts_clone(source, false);
    if (clone < 0)
        return clone;
    r = mounts_set_attr(clone, false, m->read_only ? MOUNT_ATTR_RDONLY : 0, MS_PRIVATE);
    if (r == 0)
        r = -pthread_create(&thread, NULL, replace_run, &job);
    if (r != 0)
        return r;
    (void)pthread_join(thread, NULL);
    return job.result;
}

int container_remount_socket(const char *bundle, int mount_ns, const char *path, struct sw_err *err)
{
    Swarm__V1__ShimSpec *spec;
    struct stat socket;
    int replaced = 0;

    if (stat(path, &socket) < 0)
        return sw_err_errno(err, errno, "stat '%s'", path);
    spec = spec_read(bundle);
    if (spec == NULL)
        return 0; /* the container has been removed */
    for (size_t i = 0; i < spec->n_mounts && replaced >= 0; i++) {
        int r = remount_one(spec->mounts[i], mount_ns, &socket);

        replaced = r >= 0
                       ? replaced + r
                       : sw_err_errno(err, -r, "mount '%s' at '%s'", path, spec->mounts[i]->target);
    }
    swarm__v1__shim_spec__free_unpacked(spec, NULL);
    return replaced;
}
