/* SPDX-License-Identifier: Apache-2.0
 * container_remove.c - what must be gone afterwards: processes, cgroups, files. On worker threads.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/rootfs.h"
#include "agent/sandbox/host.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/io/remove.h"
#include "common/io/trash.h"
#include "common/io/work.h"

#define END_TRIES   2000 /* of END_WAIT_US: four seconds */
#define END_WAIT_US 2000
#define DIR_TRIES   50
#define LEASES_MAX  256

/* Kills and removes one cgroup. Thread-safe. */
static int end_cgroup(const struct cgroup *cg, struct sw_err *err)
{
    int r = 0;

    if (!cgroup_exists(cg))
        return 0;
    for (int i = 0; i < END_TRIES; i++) {
        if (i > 0)
            (void)usleep(END_WAIT_US);
        r = cgroup_remove(cg);
        if (r == 0)
            return 0;
        if (r == -EBUSY && cgroup_kill(cg) < 0)
            break;
    }
    return sw_err_errno(err, -r, "remove cgroup of %.12s", cg->id);
}

/* ---- one container ---- */

struct remove_job {
    struct cgroup cg;
    struct sw_trash *trash; /* NULL: remove the files in this job */
    char *bundle;
    int status;
    struct sw_err err;
    void (*done)(int status, const struct sw_err *err, void *data);
    void *data;
};

static void remove_work(void *arg)
{
    struct remove_job *job = arg;

    struct sw_err cgroup_err;
    int cgroup_status = end_cgroup(&job->cg, &cgroup_err);

    job->status = job->trash != NULL ? sw_trash_put(job->trash, job->bundle) : -EXDEV;
    /* a shim that is just ending may still write its last file */
    for (int i = 0; job->status < 0 && i < DIR_TRIES; i++) {
        job->status = sw_remove_tree(job->bundle, &job->err);
        if (job->status != -ENOTEMPTY)
            break;
        (void)usleep(END_WAIT_US);
    }
    if (job->status == 0 && cgroup_status < 0) { /* the files are gone all the same */
        job->status = cgroup_status;
        job->err = cgroup_err;
    }
}

static void remove_after(void *arg)
{
    struct remove_job *job = arg;

    if (job->done != NULL)
        job->done(job->status, &job->err, job->data);
    sw_trash_unref(job->trash);
    sw_free(job->bundle);
    sw_free(job);
}

int container_remove(struct container_host *host, const char *id, const char *bundle,
                     void (*done)(int status, const struct sw_err *err, void *data), void *data,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = open(bundle, O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct remove_job job = { .done = done, .data = data };

    if (strlen(id) != CONTAINER_ID_CHARS) /* "" would be all of them */
        return sw_err_set(err, SW_E_INVALID, "invalid container id");
    if (host_cgroup_of(host, id, dir, &job.cg, err) < 0)
        return err->code;
    job.bundle = sw_strdup(bundle);
    job.trash = sw_trash_ref(host->trash);
    /* The job waits for processes to exit, and deletes the files if the trash is full. */
    sw_work_queue(host->loop, SW_WORK_MAY_HANG, remove_work, remove_after,
                  sw_memdup(&job, sizeof(job)));
    return 0;
}

/* ---- all that nobody knows ---- */

struct sweep_job {
    struct cgroup parent;
    bool (*known)(const char *id, void *data);
    struct sw_strs ids;
    unsigned ended;
    void (*done)(unsigned ended, void *data);
    void *data;
};

static void sweep_found(const char *id, void *data)
{
    struct sweep_job *job = data;

    if (!sw_strs_has(&job->ids, id) && !job->known(id, job->data))
        sw_strs_add(&job->ids, id);
}

static void sweep_work(void *arg)
{
    struct sweep_job *job = arg;
    struct cgroup cg = job->parent;
    struct sw_err err;

    for (size_t i = 0; i < job->ids.n; i++) {
        (void)snprintf(cg.id, sizeof(cg.id), "%s", job->ids.v[i]);
        if (end_cgroup(&cg, &err) == 0)
            job->ended++;
    }
}

static void sweep_after(void *arg)
{
    struct sweep_job *job = arg;

    if (job->done != NULL)
        job->done(job->ended, job->data);
    sw_strs_fini(&job->ids);
    sw_free(job);
}

int container_host_sweep(struct container_host *host, bool (*known)(const char *id, void *data),
                         void (*done)(unsigned ended, void *data), void *data, struct sw_err *err)
{
    struct sweep_job job = { .known = known, .done = done, .data = data };

    if (host_cgroup(host, "", &job.parent, err) < 0) /* the host may be gone before the job */
        return err->code;
    cgroup_children(&job.parent, sweep_found, &job);
    sw_work_queue(host->loop, SW_WORK_MAY_HANG, sweep_work, sweep_after,
                  sw_memdup(&job, sizeof(job)));
    return 0;
}

/* ---- the root directory ---- */

int container_root_open(struct container *c, struct sw_err *err)
{
    char path[64];
    int fd;

    (void)snprintf(path, sizeof(path), "/proc/%d/root", container_pid(c));
    fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fd : sw_err_errno(err, errno, "open the container's root");
}

/* Reserve a work directory for a temporary mount. Mounting an overlay empties its work directory,
 * even if another mount is using it, so each mount locks the first free one of "<work>-0",
 * "<work>-1" and so on. @path is returned; release it with sw_free(). Return: the descriptor that
 * holds the lock. */
static int lease_work(const char *work, char **path, struct sw_err *err)
{
    for (unsigned i = 0; i < LEASES_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *own = sw_asprintf("%s-%u", work, i);
        SW_CLEANUP(sw_close_ptr) int fd = -1;

        if (mkdir(own, 0700) == 0 || errno == EEXIST)
            fd = open(own, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0) {
            *path = sw_steal(own);
            return sw_steal_fd(&fd);
        }
        if (errno != EWOULDBLOCK)
            return sw_err_errno(err, errno, "make '%s'", own);
    }
    return sw_err_set(err, SW_E_UNAVAILABLE,
                      "%d copy operations on this container are in progress: try again later",
                      LEASES_MAX);
}

int container_root_mount(const struct container_spec *spec, const struct userns_map *ids,
                         int *lease, struct sw_err *err)
{
    SW_CLEANUP(userns_close) struct userns users = USERNS_INIT;
    SW_CLEANUP(sw_free_ptr) char *work = NULL;
    SW_CLEANUP(sw_close_ptr) int held = lease_work(spec->work, &work, err);
    struct rootfs_options o = {
        .lower = spec->lower, .upper = spec->upper, .work = work, .users = &users
    };
    int fd;

    if (held < 0 || userns_open(&users, ids, 0, 0, err) < 0)
        return err->code;
    while (spec->lower[o.lower_len] != NULL)
        o.lower_len++;
    fd = rootfs_open(&o, spec->mounts, spec->mounts_len, spec->upper, err);
    if (fd >= 0)
        *lease = sw_steal_fd(&held);
    return fd;
}

struct close_job {
    size_t n;
    int fds[];
};

static void close_job_run(void *arg)
{
    struct close_job *job = arg;

    for (size_t i = 0; i < job->n; i++)
        sw_close_ptr(&job->fds[i]);
    sw_free(job);
}

void container_root_close(const int *fds, size_t n)
{
    struct close_job *job;

    while (n > 0 && fds[n - 1] < 0)
        n--;
    if (n == 0)
        return;
    job = sw_malloc(sizeof(*job) + n * sizeof(*fds));
    job->n = n;
    memcpy(job->fds, fds, n * sizeof(*fds));
    if (sw_work_detach(close_job_run, job) < 0)
        close_job_run(job);
}
