/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/kept_files.h"

#include <sys/stat.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/local.h"
#include "agent/volume/project/project.h"
#include "common/base/alloc.h"

#define KIND "kept-files"

static void add_volumes(void *names, const struct worker_task *t)
{
    const Swarm__V1__ContainerSpec *c = t->spec != NULL ? t->spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (sw_project_mount_is_named(c->mounts[i]))
            sw_strs_insert(names, c->mounts[i]->source);
    }
}

void kept_files_review(struct worker *w, const struct volumes *volumes)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf found = SW_BUF_INIT;

    worker_each(w, add_volumes, &names);
    for (size_t i = 0; i < names.n; i++) {
        const struct local_volume *v = local_volume_find(volumes, names.v[i]);
        SW_CLEANUP(sw_free_ptr)
        char *path = v != NULL ? sw_asprintf("%s/" PROJECT_KEPT, v->path) : NULL;
        struct stat st;

        if (path != NULL && lstat(path, &st) == 0)
            sw_buf_printf(&found, "%s%s", found.len > 0 ? ", " : "", names.v[i]);
    }
    if (found.len == 0)
        problem_clear(KIND, 0);
    else
        problem_set(
            KIND, 0, PROBLEM_WARNING,
            "a deploy has replaced files that a task had changed, or removed uploaded ones; "
            "they are in the directory \"" PROJECT_KEPT "\" of volume %s",
            sw_buf_str(&found));
}
