/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/project_job.h"

#include <assert.h>
#include <fcntl.h>
#include <string.h>

#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/user.h"
#include "common/base/alloc.h"
#include "common/rules/service/container_path.h"

static void add_mount_point(struct project_update *u, const char *target, const char *path)
{
    if (!sw_container_path_contains(target, path))
        return;
    while (*(target += strspn(target, "/")) != '\0') {
        const size_t n = strcspn(target, "/");

        target += n;
        path += strspn(path, "/") + n;
    }
    if (path[strspn(path, "/")] != '\0')
        sw_strs_take(&u->mount_points, sw_asprintf("%s%s", u->subpath, path));
}

struct project_job *project_job_new(const struct container_spec *spec,
                                    const Swarm__V1__ContainerSpec *c, size_t index)
{
    const struct container_mount *m = &spec->mounts[index];
    struct project_job *job = sw_calloc(1, sizeof(*job));
    struct project_update *u = &job->update;

    u->volume = sw_strdup(m->source);
    u->subpath = sw_strdup(m->subpath);
    u->read_only = m->read_only;
    for (size_t i = 0; i < spec->mounts_len; i++)
        add_mount_point(u, m->target, spec->mounts[i].target);
    for (size_t i = 0; i < c->n_secrets + c->n_configs; i++) {
        const Swarm__V1__FileTarget *file =
            i < c->n_secrets ? c->secrets[i]->file : c->configs[i - c->n_secrets]->file;

        if (file != NULL)
            add_mount_point(u, m->target, file->name);
    }
    if (spec->cwd != NULL) /* the sandbox creates it too */
        add_mount_point(u, m->target, spec->cwd);
    job->user = sw_strdup(spec->user != NULL ? spec->user : "");
    for (size_t i = 0; spec->lower[i] != NULL; i++)
        sw_strs_add(&job->layers, spec->lower[i]);
    return job;
}

void project_job_set_archive(struct project_job *job, struct fetched_archive *archive)
{
    assert(archive->is_complete && job->archive == nullptr);
    job->archive = fetched_archive_ref(archive);
    job->update.archive = archive->bytes;
}

/* The container's root is not mounted yet, so this uses the topmost layer that has @file. An unknown user
 * counts as root here, and the sandbox reports it. */
static struct user resolve_in_layers(const struct sw_strs *layers, const char *file,
                                     const char *who)
{
    struct sw_err ignored;
    struct user user;

    for (size_t i = layers->n; i-- > 0;) {
        SW_CLEANUP(sw_close_ptr) int root = open(layers->v[i], O_PATH | O_DIRECTORY | O_CLOEXEC);
        SW_CLEANUP(sw_close_ptr) int fd = root >= 0 ? inroot_open(root, file, O_PATH, 0) : -1;

        if ((fd >= 0 || i == 0) && user_resolve(root, who, NULL, 0, &user, &ignored) == 0)
            return user;
    }
    return (struct user){ 0 };
}

int project_job_run(void *arg, struct sw_err *err)
{
    struct project_job *job = arg;
    const size_t n = strcspn(job->user, ":");
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(job->user, n);
    SW_CLEANUP(sw_free_ptr) char *group = sw_asprintf("0%s", job->user + n);
    const struct user user = resolve_in_layers(&job->layers, "/etc/passwd", name);
    int r;

    job->update.is_root = user.uid == 0;
    if (user.uid != 0 || job->update.uid == 0) {
        job->update.uid = user.uid;
        job->update.gid = strlen(job->user) > n + 1
                              ? resolve_in_layers(&job->layers, "/etc/group", group).gid
                              : user.gid;
    }
    r = project_update(&job->update, err);
    job->needs_archive = r == PROJECT_NEEDS_ARCHIVE;
    if (r == 0)
        r = project_take_over_import(&job->update, err);
    return r < 0 ? r : 0;
}

void project_job_free(void *arg)
{
    struct project_job *job = arg;

    sw_buf_init(&job->update.archive);
    fetched_archive_unref(job->archive);
    project_update_fini(&job->update);
    sw_strs_fini(&job->layers);
    sw_free(job->user);
    sw_free(job);
}
