/* SPDX-License-Identifier: Apache-2.0
 *
 * A search runs on a thread, because I/O on a replicated volume can block, and cannot be interrupted. Its deadline is the
 * next review. Later searches leave out the volume on which it blocks, so a frozen volume costs one thread. */
#include "agent/cluster/adapters/kept_files.h"

#include <stdatomic.h>
#include <sys/stat.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/project/project.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/io/work.h"

#define KIND "kept-files"

struct search {
    struct sw_strs names, paths; /* of each volume, and of its directory PROJECT_KEPT */
    struct sw_strs found;        /* sorted */
    atomic_size_t at;            /* the index of the volume that the thread examines */
    atomic_bool is_late;
    struct sw_work *job;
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
    for (size_t i = 0; i < s->paths.n && !s->is_late; i++) {
        s->at = i;
        if (lstat(s->paths.v[i], &st) == 0)
            sw_strs_insert(&s->found, s->names.v[i]);
    }
    return 0;
}

static void on_searched(void *arg, void *data, const struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    struct kept_files_state *k = arg;
    struct search *s = data;

    (void)err;
    (void)sw_map_del(&k->searches, (uintptr_t)s);
    if (s->is_late)
        return;
    sw_strs_fini(&k->found);
    k->found = s->found;
    s->found = (struct sw_strs){ 0 };
    for (size_t i = 0; i < k->found.n; i++)
        sw_buf_printf(&list, "%s%s", i > 0 ? ", " : "", k->found.v[i]);
    if (k->found.n == 0)
        problem_clear(KIND, 0);
    else
        problem_set(
            KIND, 0, PROBLEM_WARNING,
            "a deploy has replaced files that a task had changed, or removed uploaded ones; "
            "they are in the directory \"" PROJECT_KEPT "\" of volume %s",
            sw_buf_str(&list));
}

static void search_free(void *data)
{
    struct search *s = data;

    sw_strs_fini(&s->names);
    sw_strs_fini(&s->paths);
    sw_strs_fini(&s->found);
    sw_free(s);
}

void kept_files_review(struct kept_files_state *k, struct uv_loop_s *loop, struct worker *w,
                       const struct volumes *volumes)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs blocked = { 0 };
    struct sw_work_ops ops = { .work = search,
                               .done = on_searched,
                               .free = search_free,
                               .arg = k,
                               .what = "look for kept files" };
    struct sw_err ignored;
    struct search *s;

    for (size_t it = 0; (s = sw_map_next(&k->searches, &it)) != NULL;) {
        s->is_late = true;
        sw_strs_add(&blocked, s->names.v[s->at]);
    }
    ops.data = s = sw_calloc(1, sizeof(*s));
    worker_each(w, add_volumes, &names);
    for (size_t i = 0; i < names.n; i++) {
        const struct volume *v = volume_find(volumes, names.v[i], VOLUME_FOR_FILES);
        const char *path;

        if (sw_strs_has(&blocked, names.v[i])) {
            if (sw_strs_has(&k->found, names.v[i]))
                sw_strs_insert(&s->found, names.v[i]);
        } else if (v != NULL && volume_files(v, &path, &ignored) == 0) {
            sw_strs_add(&s->names, names.v[i]);
            sw_strs_take(&s->paths, sw_asprintf("%s/" PROJECT_KEPT, path));
        }
    }
    if (s->paths.n == 0)
        on_searched(k, s, NULL);
    if (s->paths.n == 0 || sw_work_start(&s->job, loop, &ops, &ignored) < 0)
        search_free(s);
    else
        sw_map_set(&k->searches, (uintptr_t)s, s);
}

void kept_files_fini(struct kept_files_state *k)
{
    const struct search *s;

    for (size_t it = 0; (s = sw_map_next(&k->searches, &it)) != NULL;)
        sw_work_abandon(s->job);
    sw_map_fini(&k->searches);
    sw_strs_fini(&k->found);
}
