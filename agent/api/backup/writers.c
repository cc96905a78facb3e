/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/writers.h"

#include <string.h>

#include "agent/api/backup/hooks.h"
#include "agent/api/volume/users.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/settings/settings.h"

const char *writer_volume(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0' && !m->read_only
               ? m->source
               : NULL;
}

static const Swarm__V1__Mount *find_mount(const struct writer *w, const char *name)
{
    for (size_t i = 0; i < w->spec->n_mounts; i++) {
        const char *mounted = writer_volume(w->spec->mounts[i]);

        if (mounted != NULL && (name == NULL || strcmp(mounted, name) == 0))
            return w->spec->mounts[i];
    }
    return NULL;
}

bool writer_has_any(const struct writer *w, const struct sw_strs *names)
{
    for (size_t i = 0; i < names->n; i++) {
        if (find_mount(w, names->v[i]) != NULL ||
            backup_mounts_find(&w->mounts, names->v[i]) != NULL)
            return true;
    }
    return false;
}

/* ---- the list -------------------------------------------------------------------------------- */

struct search {
    const struct agent_api *a;
    struct writers *all;
};

static bool is_replaced_by(const struct writer *w, const struct writer *other)
{
    return !w->running && w->task != NULL && other->task != NULL &&
           w->task->service == other->task->service && w->task->slot == other->task->slot &&
           w->task->key < other->task->key;
}

static bool task_should_run(const struct worker_task *t)
{
    const Swarm__V1__TaskState state = t->status->state;

    if (state >= SWARM__V1__TASK_STATE__TASK_FAILED)
        return state <= SWARM__V1__TASK_STATE__TASK_REJECTED;
    return state <= SWARM__V1__TASK_STATE__TASK_RUNNING &&
           t->assigned->desired <= SWARM__V1__TASK_STATE__TASK_RUNNING;
}

/* @t: NULL for a standalone container. */
static void add(const struct search *s, const struct ctr *ctr, const struct worker_task *t)
{
    const Swarm__V1__AssignedTask *task = t != NULL ? t->assigned : NULL;
    SW_CLEANUP(backup_mounts_fini) struct backup_mounts mounts = { 0 };
    struct writers *all = s->all;
    struct ctr_info info;
    struct writer w;

    ctr_get_info(ctr, &info);
    backup_mounts_of(s->a, &info, &mounts);
    w = (struct writer){ .id = info.id,
                         .name = info.spec->name,
                         .spec = info.spec->container,
                         .task = task,
                         .running = hooks_find_sandbox(s->a, info.id) != NULL,
                         .pid = info.pid,
                         .mounts = mounts,
                         .should_run = t != NULL ? task_should_run(t) : info.restarting,
                         .started_ns = info.started_ns };
    if (find_mount(&w, NULL) == NULL && mounts.n == 0)
        return;
    for (size_t i = all->n; i-- > 0;) {
        if (all->v[i].spec == w.spec || is_replaced_by(&w, &all->v[i]))
            return;
        if (is_replaced_by(&all->v[i], &w)) {
            backup_mounts_fini(&all->v[i].mounts);
            all->v[i] = all->v[--all->n];
        }
    }
    sw_array_grow(all->v, all->n, 1);
    all->v[all->n++] = w;
    mounts = (struct backup_mounts){ 0 };
}

static void add_task(void *arg, const struct worker_task *t)
{
    const struct search *s = arg;
    const struct ctr *ctr = ctr_table_find(s->a->ctr_table, t->container_id);

    if (ctr != NULL)
        add(s, ctr, t);
}

static void add_standalone(void *arg, struct ctr *ctr)
{
    add(arg, ctr, NULL);
}

void writers_find(const struct agent_api *a, struct writers *out)
{
    struct search s = { a, out };

    worker_each(a->worker, add_task, &s);
    ctr_table_each(a->ctr_table, "", add_standalone, &s);
}

static void add_user(void *arg, const struct ctr *ctr, const struct ctr_info *info)
{
    struct search *s = arg;

    if (info->spec->owner[0] == '\0')
        add(s, ctr, NULL);
    else
        worker_visit_container(s->a->worker, info->id, add_task, s);
}

void writers_find_for(const struct agent_api *a, const struct sw_strs *names, struct writers *out)
{
    struct search s = { a, out };
    struct sw_err ignored; /* an unreadable record has no labels, and makes the pause fail */
    bool has_failed_task = false;

    for (size_t i = 0; i < names->n; i++)
        (void)volume_each_user(a, names->v[i], add_user, &s, &ignored);
    for (size_t i = 0; i < out->n; i++)
        has_failed_task |= out->v[i].should_run && !out->v[i].running;
    if (has_failed_task) /* it may have a successor with other volumes */
        writers_find(a, out);
}

void writers_fini(struct writers *all)
{
    for (size_t i = 0; i < all->n; i++)
        backup_mounts_fini(&all->v[i].mounts);
    sw_free(all->v);
}

/* ---- labels ---------------------------------------------------------------------------------- */

static const char *find_label(Swarm__V1__Label *const *labels, size_t n, const char *key)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(labels[i]->key, key) == 0)
            return labels[i]->value;
    }
    return NULL;
}

const char *writer_label(const struct writer *w, const char *key)
{
    const char *value = find_label(w->spec->labels, w->spec->n_labels, key);

    if (value == NULL && w->task != NULL)
        value = find_label(w->task->service_labels, w->task->n_service_labels, key);
    return value;
}

int64_t writers_pause_limit_ns(const struct writers *all, const struct sw_strs *names)
{
    int64_t limit_ns = INT64_MAX;

    for (size_t i = 0; i < all->n; i++) {
        const char *value = writer_label(&all->v[i], SW_LABEL_BACKUP_MAX_PAUSE);

        if (value != NULL && writer_has_any(&all->v[i], names))
            limit_ns = SW_MIN(limit_ns, sw_setting_value(SW_LABEL_BACKUP_MAX_PAUSE, value));
    }
    return limit_ns != INT64_MAX ? limit_ns : sw_setting_value(SW_LABEL_BACKUP_MAX_PAUSE, NULL);
}

static struct sw_label service_label(const void *task, size_t i)
{
    const Swarm__V1__Label *l = ((const Swarm__V1__AssignedTask *)task)->service_labels[i];

    return (struct sw_label){ l->key, l->value };
}

static const char *label_at(const struct writer *w, const char *target)
{
    for (size_t i = 0; i < w->spec->n_mounts; i++) {
        const Swarm__V1__Mount *m = w->spec->mounts[i];
        const char *value = find_label(m->volume_labels, m->n_volume_labels, SW_LABEL_BACKUP);

        if (value != NULL && strcmp(m->target, target) == 0)
            return value;
    }
    return writer_label(w, SW_LABEL_BACKUP);
}

static enum sw_folder_backup choice_of(const struct writer *w, const struct backup_mount *m)
{
    const struct sw_labels labels = { .n = w->task != NULL ? w->task->n_service_labels : 0,
                                      .at = service_label,
                                      .source = w->task };

    return w->task != NULL ? sw_folder_backup(&labels, m->target, label_at(w, m->target))
                           : SW_FOLDER_BACKUP_OFF;
}

static enum sw_backup_mode mode_of_mount(const struct writer *w, const struct backup_mount *m)
{
    if (choice_of(w, m) == SW_FOLDER_BACKUP_OFF)
        return SW_BACKUP_OFF;
    return sw_backup_mode(label_at(w, m->target)) == SW_BACKUP_LIVE ? SW_BACKUP_LIVE : SW_BACKUP_ON;
}

bool writers_declare_backup(const struct writers *all, const char *name)
{
    for (size_t i = 0; i < all->n; i++) {
        const struct writer *w = &all->v[i];

        for (size_t k = 0; k < w->mounts.n; k++) {
            if (strcmp(w->mounts.v[k].name, name) == 0 &&
                choice_of(w, &w->mounts.v[k]) == SW_FOLDER_BACKUP_DECLARED)
                return true;
        }
    }
    return false;
}

/* The labels of an existing volume never change, so an edit of a stack file shows only in the mounts. */
enum sw_backup_mode writers_mode(const struct writers *all, const char *name,
                                 Swarm__V1__Label *const *labels, size_t n_labels)
{
    const char *own = find_label(labels, n_labels, SW_LABEL_BACKUP);
    enum sw_backup_mode safest = SW_BACKUP_OFF;
    bool has_writer = false;

    for (size_t i = 0; i < all->n; i++) {
        const Swarm__V1__Mount *m = find_mount(&all->v[i], name);
        const struct backup_mounts *mounts = &all->v[i].mounts;
        const char *value;

        for (size_t k = 0; k < mounts->n; k++) {
            if (strcmp(mounts->v[k].name, name) != 0)
                continue;
            safest = SW_MIN(safest, mode_of_mount(&all->v[i], &mounts->v[k]));
            has_writer = true;
        }
        if (m == NULL)
            continue;
        value = find_label(m->volume_labels, m->n_volume_labels, SW_LABEL_BACKUP);
        if (value == NULL)
            value = own != NULL ? own : writer_label(&all->v[i], SW_LABEL_BACKUP);
        safest = SW_MIN(safest, sw_backup_mode(value));
        has_writer = true;
    }
    return has_writer ? safest : sw_backup_mode(own);
}
