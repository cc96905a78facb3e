/* SPDX-License-Identifier: Apache-2.0
 * stopping_writers.c - an index from the source of a mount to the stopping tasks that write to it.
 * It is empty unless such a task exists, and then costs a pending task one lookup per mount. */
#include "manager/service/scheduler/stopping_writers.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/task_status.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "proto/data_mount.h"

struct source { /* in by_source while it has mounts */
    char *key;
    struct sw_list mounts; /* writer_mount.link */
};

struct writer_mount {
    struct sw_list link;
    struct source *source;
    struct writer *writer;
};

struct writer {
    uint64_t task;
    int64_t since_ns; /* when it was told to stop */
    int64_t grace_ns;
    size_t n_mounts;
    struct writer_mount mounts[];
};

static bool is_bind(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__BIND;
}

static bool is_writable(const Swarm__V1__Mount *m)
{
    return !m->read_only && m->source[0] != '\0' &&
           (is_bind(m) || m->type == SWARM__V1__MOUNT__TYPE__VOLUME);
}

static bool is_template(const Swarm__V1__Mount *m)
{
    return strstr(m->source, "{{") != NULL;
}

/* Unrelated services often bind the same path, such as the API socket, so the key of a bind mount
 * includes the service's name. The caller frees it. */
static char *source_key(const Swarm__V1__Mount *m, const char *service, uint64_t slot)
{
    if (is_template(m))
        return sw_asprintf("slot %s %llu %s", service, (unsigned long long)slot, m->source);
    return is_bind(m) ? sw_asprintf("bind %s %s", service, m->source)
                      : sw_asprintf("volume %s", m->source);
}

/* For the tasks of removed services, as after a rename. Return: NULL unless @m binds a path that can hold data. */
static char *folder_key(const Swarm__V1__Mount *m)
{
    return data_mount_kind(m) == DATA_MOUNT_BIND && !is_template(m)
               ? sw_asprintf("folder %s", m->source)
               : NULL;
}

/* ---- the index ------------------------------------------------------------------------------- */

/* @key: owned. */
static struct source *source_get(struct stopping_writers *w, char *key)
{
    struct source *s = sw_strmap_get(&w->by_source, key);

    if (s != NULL) {
        sw_free(key);
        return s;
    }
    s = sw_calloc(1, sizeof(*s));
    s->key = key;
    sw_list_init(&s->mounts);
    sw_strmap_set(&w->by_source, key, s);
    return s;
}

static void writer_remove(struct stopping_writers *w, struct writer *writer)
{
    (void)sw_map_del(&w->by_task, writer->task);
    for (size_t i = 0; i < writer->n_mounts; i++) {
        struct source *s = writer->mounts[i].source;

        sw_list_del(&writer->mounts[i].link);
        if (sw_list_empty(&s->mounts)) {
            (void)sw_strmap_del(&w->by_source, s->key);
            sw_free(s->key);
            sw_free(s);
        }
    }
    sw_free(writer);
}

void stopping_writers_fini(struct stopping_writers *w)
{
    struct writer *writer;
    size_t it = 0;

    while ((writer = sw_map_next(&w->by_task, &it)) != NULL)
        writer_remove(w, writer);
    sw_map_fini(&w->by_task);
    sw_map_fini(&w->by_source);
    *w = (struct stopping_writers){ 0 };
}

/* A volume that was created with driver options keeps them, even if the mount has none. A
 * template is not expanded, so it may be any volume of the node. */
static bool may_be_remote(const Swarm__V1__Mount *m, const Swarm__V1__NodeDescription *node)
{
    if (m->replicated) /* only its primary can write to it */
        return false;
    if (is_bind(m) || m->n_volume_driver_opts > 0 ||
        (m->volume_driver[0] != '\0' && strcmp(m->volume_driver, "local") != 0))
        return true;
    for (size_t i = 0; node != NULL && i < node->n_volumes; i++) {
        if (node->volumes[i]->mounted &&
            (is_template(m) || strcmp(node->volumes[i]->name, m->source) == 0))
            return true;
    }
    return false;
}

/* @key: owned; may be NULL. */
static void writer_add_source(struct stopping_writers *w, struct writer *writer, char *key)
{
    struct writer_mount *m = &writer->mounts[writer->n_mounts];

    if (key == NULL)
        return;
    m->source = source_get(w, key);
    m->writer = writer;
    sw_list_push_back(&m->source->mounts, &m->link);
    writer->n_mounts++;
}

static void writer_add(struct stopping_writers *w, const Swarm__V1__Task *t,
                       const Swarm__V1__Annotations *service, const Swarm__V1__ContainerSpec *c,
                       const Swarm__V1__NodeDescription *node)
{
    struct writer *writer =
        sw_calloc(1, sizeof(*writer) + 2 * c->n_mounts * sizeof(writer->mounts[0]));

    sw_map_set(&w->by_task, t->meta->key, writer);
    writer->task = t->meta->key;
    writer->since_ns = (int64_t)t->meta->updated_ns;
    writer->grace_ns = status_longest_stop_ns(service, c);
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!is_writable(c->mounts[i]) || !may_be_remote(c->mounts[i], node))
            continue;
        writer_add_source(w, writer, source_key(c->mounts[i], service->name, t->slot));
        writer_add_source(w, writer, folder_key(c->mounts[i]));
    }
}

/* The tasks of a removed service get their origin at once, and their desired state in later
 * rounds. */
static bool is_stopping(const Swarm__V1__Task *t)
{
    return ((t->origin != NULL && one_off_of(t) == NULL) || !status_wanted(t)) && t->node != 0 &&
           !status_ended(t) && status_state(t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED;
}

void stopping_writers_note(struct stopping_writers *w, const struct specs *specs,
                           const struct nodes *nodes, uint64_t task, const Swarm__V1__Task *after)
{
    struct writer *known = w->by_task.len > 0 ? sw_map_get(&w->by_task, task) : NULL;
    const Swarm__V1__Annotations *service;
    const struct spec *spec;
    uint32_t node;

    if (after == NULL || !is_stopping(after)) {
        if (known != NULL)
            writer_remove(w, known);
        return;
    }
    spec = known == NULL ? specs_lookup(specs, after->service, after->spec_version) : NULL;
    if (spec == NULL || spec->task->container == NULL || spec->task->container->n_mounts == 0)
        return;
    service = after->origin != NULL
                  ? after->origin->annotations
                  : (spec->svc->msg != NULL ? spec->svc->msg->spec->annotations : NULL);
    node = nodes_find(nodes, after->node);
    if (service == NULL || node == NODES_NONE)
        return;
    writer_add(w, after, service, spec->task->container, nodes->rare[node].msg->description);
}

/* ---- pending tasks --------------------------------------------------------------------------- */

static bool has_active_task(const struct service_specs *svc)
{
    for (size_t i = 0; i < svc->cap_counts; i++) {
        if (svc->counts[i].n > 0)
            return true;
    }
    return false;
}

static int64_t deadline_of(struct writer *writer, int64_t now_ns)
{
    /* An earlier leader's clock may have been ahead. */
    writer->since_ns = SW_MIN(writer->since_ns, now_ns);
    return writer->since_ns + STOPPING_WRITERS_LIMIT_NS +
           SW_MIN(SW_MAX(writer->grace_ns, 0), INT64_MAX / 4);
}

/* Return: a task that may still write to @s, or NULL. @removed: only one whose service was removed. */
static const struct view_task *find_writer(struct stopping_writers *w, const struct view *v,
                                           const struct source *s, bool removed, int64_t now_ns)
{
    sw_list_each(l, &s->mounts)
    {
        struct writer *writer = sw_list_entry(l, struct writer_mount, link)->writer;
        const struct view_task *t = view_task(v, writer->task);
        int64_t deadline_ns = deadline_of(writer, now_ns);

        if (t == NULL || t->node == NULL || view_task_is_away(t) || deadline_ns <= now_ns ||
            (removed && t->service != NULL))
            continue;
        if (w->deadline_ns == 0 || deadline_ns < w->deadline_ns)
            w->deadline_ns = deadline_ns;
        return t;
    }
    return NULL;
}

bool stopping_writers_check(struct stopping_writers *w, const struct filter_run *f,
                            const struct view_task *t, int64_t now_ns, struct sw_buf *why)
{
    const Swarm__V1__ContainerSpec *c = f->spec->task->container;

    if (w->by_source.len == 0 || c == NULL || f->svc->msg == NULL)
        return false;
    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        SW_CLEANUP(sw_free_ptr) char *key = NULL;
        SW_CLEANUP(sw_free_ptr) char *folder = NULL;
        const struct view_task *writer;
        const struct source *by_name;
        const struct source *by_folder;

        if (!is_writable(m))
            continue;
        key = source_key(m, f->svc->msg->spec->annotations->name, t->t->slot);
        folder = folder_key(m);
        by_name = sw_strmap_get(&w->by_source, key);
        by_folder = folder != NULL ? sw_strmap_get(&w->by_source, folder) : NULL;
        if ((by_name == NULL && by_folder == NULL) || (!is_template(m) && has_active_task(f->svc)))
            continue;
        writer = by_name != NULL ? find_writer(w, f->view, by_name, false, now_ns) : NULL;
        if (writer == NULL && by_folder != NULL)
            writer = find_writer(w, f->view, by_folder, true, now_ns);
        if (writer != NULL) {
            sw_buf_printf(why, "waiting for volume %s: task %s" SW_TASK_WAIT_STOPPING " on %s",
                          m->source, writer->o->id, view_node_name(writer->node));
            return true;
        }
    }
    return false;
}

bool stopping_writers_expire(struct stopping_writers *w, int64_t now_ns)
{
    bool expired = w->deadline_ns != 0 && w->deadline_ns <= now_ns;

    if (expired || w->by_source.len == 0)
        w->deadline_ns = 0;
    return expired;
}
