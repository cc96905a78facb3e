/* SPDX-License-Identifier: Apache-2.0
 * measure.c - compute the disk usage of volumes, and prune unused volumes. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/io/size.h"
#include "common/log/log.h"

struct volume_job {
    struct sw_list link; /* volumes.jobs */
    struct volumes *all;
    struct sw_sizes *counting;
    struct volume_size *v;
    size_t n;
    bool prune;
    volumes_done *done;
    void *arg;
};

static void job_free(struct volume_job *j)
{
    for (size_t i = 0; i < j->n; i++)
        sw_free(j->v[i].name);
    sw_free(j->v);
    sw_free(j);
}

/* Unlike local_volume_remove(), this counts ended tasks, so a job keeps its volume between its runs. */
static bool is_unused(const struct volumes *all, const char *name)
{
    const struct volume *v = volume_get(all, &volume_driver_local, name);
    bool known;

    return v != NULL && volume_need(all, v) == VOLUME_NOT_NEEDED &&
           volume_users(all, name, &known) == 0 && known;
}

/* Removes the measured volumes, except those that a container has started to use meanwhile. Return:
 * the number removed; they are moved to the front of the list. */
static size_t remove_measured(struct volume_job *j)
{
    uint64_t sum = 0;
    char reclaimed[24];
    struct sw_err err;
    size_t n = 0;

    assert(j->all->pruning); /* invariant 5 */
    for (size_t i = 0; i < j->n; i++) {
        struct volume_size one = j->v[i];

        if (!is_unused(j->all, one.name))
            continue;
        if (local_volume_remove(j->all, one.name, false, &err) == 0) {
            j->v[i] = j->v[n];
            j->v[n++] = one;
            sum += one.bytes;
        } else if (err.code != SW_E_CONFLICT && err.code != SW_E_NOT_FOUND) {
            log_warn("%s", err.msg);
        }
    }
    (void)snprintf(reclaimed, sizeof(reclaimed), "%" PRIu64, sum);
    volume_emit(j->all, "prune", NULL, "reclaimed", reclaimed);
    j->all->pruning = false;
    return n;
}

static void on_counted(void *arg, const uint64_t *bytes)
{
    struct volume_job *j = arg;

    for (size_t i = 0; i < j->n; i++)
        j->v[i].bytes = bytes[i];
    sw_list_del(&j->link);
    j->done(j->arg, j->v, j->prune ? remove_measured(j) : j->n);
    job_free(j);
}

void volume_jobs_forget(struct volumes *all)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&all->jobs)) != NULL) {
        struct volume_job *j = sw_list_entry(l, struct volume_job, link);

        sw_sizes_cancel(j->counting);
        j->done(j->arg, NULL, 0);
        job_free(j);
    }
}

static void start(struct volumes *all, bool prune,
                  bool (*wanted)(void *arg, const struct volume *v), volumes_done *done, void *arg)
{
    SW_CLEANUP(sw_free_ptr) const char **paths = sw_calloc(all->n + 1, sizeof(*paths));
    struct volume_job *j = sw_malloc(sizeof(*j));

    *j = (struct volume_job){ .all = all, .prune = prune, .done = done, .arg = arg };
    j->v = sw_calloc(all->n + 1, sizeof(*j->v));
    for (size_t i = 0; i < local_volumes_count(all); i++) {
        const struct local_volume *v = local_volumes_at(all, i);

        if (v->record->n_options > 0 || (wanted != NULL && !wanted(arg, &v->base)) ||
            (prune && !is_unused(all, v->base.name)))
            continue;
        j->v[j->n].name = sw_strdup(v->base.name);
        paths[j->n++] = v->path;
    }
    j->counting = sw_sizes_start(all->o.loop, paths, j->n, on_counted, j);
    sw_list_push_back(&all->jobs, &j->link);
}

void volumes_measure(struct volumes *all, bool (*wanted)(void *arg, const struct volume *v),
                     volumes_done *done, void *arg)
{
    start(all, false, wanted, done, arg);
}

int volumes_prune(struct volumes *all, bool (*wanted)(void *arg, const struct volume *v),
                  volumes_done *done, void *arg, struct sw_err *err)
{
    if (all->pruning)
        return sw_err_set(err, SW_E_CONFLICT, "a prune operation is already running");
    start(all, true, wanted, done, arg);
    all->pruning = true;
    return 0;
}
