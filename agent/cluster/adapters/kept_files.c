/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/kept_files.h"

#include <sys/stat.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/project/project.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/io/work.h"

#define KIND "kept-files"

/* It runs on a thread, because I/O on a replicated volume can block. */
struct search {
    struct sw_strs names, paths; /* of each volume, and of its directory PROJECT_KEPT */
    struct sw_buf found;
};

static void add_volumes(void *names, const struct worker_task *t)
{
    const Swarm__V1__ContainerSpec *c = t->spec != NULL ? t->spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (sw_project_mount_is_named(c->mounts[i]))
            sw_strs_insert(names, c->mounts[i]->source);
    }
}

static int search(void *data, struct sw_err *err)
{
    struct search *s = data;
    struct stat st;

    (void)err;
    for (size_t i = 0; i < s->paths.n; i++) {
        if (lstat(s->paths.v[i], &st) == 0)
            sw_buf_printf(&s->found, "%s%s", s->found.len > 0 ? ", " : "", s->names.v[i]);
    }
    return 0;
}

static void on_searched(void *arg, void *data, const struct sw_err *err)
{
    struct sw_work **job = arg;
    struct search *s = data; /* there is no deadline */

    (void)err;
    *job = NULL;
    if (s->found.len == 0)
        problem_clear(KIND, 0);
    else
        problem_set(
            KIND, 0, PROBLEM_WARNING,
            "a deploy has replaced files that a task had changed, or removed uploaded ones; "
            "they are in the directory \"" PROJECT_KEPT "\" of volume %s",
            sw_buf_str(&s->found));
}

static void search_free(void *data)
{
    struct search *s = data;

    sw_strs_fini(&s->names);
    sw_strs_fini(&s->paths);
    sw_buf_fini(&s->found);
    sw_free(s);
}

void kept_files_review(struct sw_work **job, struct uv_loop_s *loop, struct worker *w,
                       const struct volumes *volumes)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct sw_work_ops ops = { .work = search,
                               .done = on_searched,
                               .free = search_free,
                               .arg = job,
                               .what = "look for kept files" };
    struct sw_err ignored;
    struct search *s;

    if (*job != NULL)
        return;
    ops.data = s = sw_calloc(1, sizeof(*s));
    worker_each(w, add_volumes, &names);
    for (size_t i = 0; i < names.n; i++) {
        const struct volume *v = volume_find(volumes, names.v[i], VOLUME_FOR_FILES);
        const char *path;

        if (v == NULL || volume_files(v, &path, &ignored) < 0)
            continue;
        sw_strs_take(&s->names, sw_strdup(names.v[i]));
        sw_strs_take(&s->paths, sw_asprintf("%s/" PROJECT_KEPT, path));
    }
    if (s->paths.n == 0)
        problem_clear(KIND, 0);
    if (s->paths.n == 0 || sw_work_start(job, loop, &ops, &ignored) < 0)
        search_free(s);
}
