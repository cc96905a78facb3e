/* SPDX-License-Identifier: Apache-2.0
 * former_volumes.c - named volumes that a service stops using, usually because a name has changed. */
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/rules/label.h"
#include "manager/storage/check/parts.h"
#include "manager/view/predicates.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/record.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/data_mount.h"

struct place { /* of a volume's data; initialize with {0} */
    char *volume;
    uint64_t slot;
    const char *hostname;
};

static void place_fini(struct place *p)
{
    sw_free(p->volume);
}

static bool is_named(const Swarm__V1__Mount *m)
{
    return data_mount_kind(m) == DATA_MOUNT_NAMED || data_mount_kind(m) == DATA_MOUNT_REPLICATED;
}

static const Swarm__V1__Mount *mount_at(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->target, target) == 0)
            return c->mounts[i];
    }
    return NULL;
}

/* @id: that of the service with @spec, or NULL. */
static bool mounts_volume(const Swarm__V1__ServiceSpec *spec, const char *id,
                          const struct place *data, bool writable)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;

        if (c->mounts[i]->type == SWARM__V1__MOUNT__TYPE__VOLUME &&
            !(writable && c->mounts[i]->read_only))
            name = replicated_mount_name(c->mounts[i], spec->annotations, id, data->slot);
        if (name != NULL && strcmp(name, data->volume) == 0)
            return true;
    }
    return false;
}

/* Return: the name of a service that still writes to @data after the change, or NULL. */
static const char *writer_of(const struct data_change *c, const struct place *data)
{
    sw_list_each(l, view_list(c->view, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));

        if (s != c->service && mounts_volume(s->s->spec, s->o->id, data, true) &&
            !(c->prunes && rename_is_dropped(c->view, c->dropped, s->o->key)))
            return s->s->spec->annotations->name;
    }
    return NULL;
}

/* @or_may: a node with an incomplete list counts too. */
static const char *node_that_lists(const struct view *v, const char *volume, bool or_may)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (local_volume_on(node, volume) != NULL ||
            (or_may && node->n_tasks > 0 && !local_volume_list_is_complete(node)))
            return view_node_name(node);
    }
    return NULL;
}

/* Return: the hostname of a node on which a task may have written to @volume, or NULL. */
static const char *holder_of(const struct view *v, const char *volume)
{
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, volume);
    const Swarm__V1__Volume *record = volume_record(v, volume);

    if (replicated != NULL)
        return replicated->primary_hostname[0] != '\0' ? replicated->primary_hostname : NULL;
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->n_users > 0 && copy->has_data && copy->loss == VOLUME_LOSS(NONE))
            return copy->hostname;
    }
    return NULL;
}

/* Return: true if @m, a mount of @s, has data in one of its first slots. */
static bool find_data(const struct view *v, const struct view_service *s, const Swarm__V1__Mount *m,
                      struct place *out)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    uint64_t last = strstr(m->source, "{{") != NULL ? CHECK_SLOTS_MAX : 0;

    for (uint64_t slot = 0; slot <= last && out->hostname == NULL; slot++) {
        sw_free(out->volume);
        out->slot = slot;
        out->volume = replicated_mount_name(m, spec->annotations, s->o->id, slot);
        if (out->volume != NULL)
            out->hostname = holder_of(v, out->volume);
        if (out->volume != NULL && out->hostname == NULL && !volume_policy_follows(spec))
            out->hostname = node_that_lists(v, out->volume, true); /* it has no record */
    }
    return out->hostname != NULL;
}

/* True if @m of the next specification names a volume that exists nowhere. */
static bool is_new(const struct data_change *c, const Swarm__V1__Mount *m)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (!is_named(m) && strcmp(m->volume_driver, "replicated") != 0)
        return false;
    name = replicated_mount_name(m, c->next->annotations,
                                 c->service != NULL ? c->service->o->id : NULL, 1);
    return name != NULL && holder_of(c->view, name) == NULL &&
           node_that_lists(c->view, name, false) == NULL;
}

/* @source is the name under which @data can be mounted. @owner is the service that has written to it, or
 * NULL if that is the one that changes. */
static const char *warn_starts_empty(const struct data_change *c, const Swarm__V1__Mount *m,
                                     const struct place *data, const char *source,
                                     const char *owner, struct data_answer *a)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__TaskSpec *was = c->service != NULL ? c->service->s->spec->task : NULL;
    const char *writer = writer_of(c, data);

    sw_buf_printf(&text, "service %s starts with the new, empty volume %s at %s, and ",
                  c->next->annotations->name, m->source, m->target);
    if (owner != NULL)
        sw_buf_printf(&text, "service %s's", owner);
    sw_buf_printf(&text, "%s data stays in volume %s on %s", owner != NULL ? "" : "its",
                  data->volume, data->hostname);
    if (writer != NULL)
        sw_buf_printf(&text, ", which service %s still uses", writer);
    else if (volume_mount_is_of_project(m) || volume_is_of_project(was, source))
        sw_buf_puts(&text, ". To continue with that data, keep the former source of the mount");
    else
        sw_buf_printf(&text,
                      ". To continue with that data, mount %s instead (in a stack file, give the "
                      "volume \"name: %s\")",
                      source, source);
    return check_warn(a, sw_strdup(sw_buf_str(&text)));
}

/* Compares the next specification with that of @s, which is the same service or one that it replaces. */
static void compare(const struct data_change *c, const struct view_service *s,
                    struct data_answer *a)
{
    const Swarm__V1__ContainerSpec *was = s->s->spec->task->container;
    const bool is_own = s == c->service;
    const char *id = is_own ? s->o->id : NULL;

    for (size_t i = 0; i < was->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        SW_CLEANUP(place_fini) struct place data = { 0 };
        const Swarm__V1__Mount *m = was->mounts[i];
        const Swarm__V1__Mount *next = mount_at(c->next, m->target);
        const char *line;

        if (m->read_only || !is_named(m) || check_is_declared(s->s->spec, m->target, false) ||
            check_is_declared(c->next, m->target, false) || !find_data(c->view, s, m, &data) ||
            mounts_volume(c->next, id, &data, false))
            continue;
        if (next != NULL && is_new(c, next)) {
            /* With the name of one slot's volume, all replicas would write to that. */
            line = warn_starts_empty(c, next, &data,
                                     strstr(m->source, ".Slot") != NULL ? m->source : data.volume,
                                     is_own ? NULL : s->s->spec->annotations->name, a);
            if (a->without_data == NULL &&
                volume_policy_wait_ns(c->view, c->next, NULL, NULL) == SW_LOST_VOLUME_WAIT)
                a->without_data = line;
        } else if (is_own) {
            (void)check_warn(a,
                             sw_asprintf("service %s no longer mounts volume %s, whose data "
                                         "stays on %s until you remove it",
                                         c->next->annotations->name, data.volume, data.hostname));
        }
    }
}

/* ---- a stack with a new name ----------------------------------------------------------------- */

/* Return: what follows the name of @stack in @name, from the underscore; NULL if it has another prefix. */
static const char *suffix_in(const char *stack, const char *name)
{
    size_t len = strlen(stack);

    return strncmp(name, stack, len) == 0 && name[len] == '_' ? name + len : NULL;
}

/* Return: the user of @record that is STACK + @service, if the volume is STACK + @volume; or NULL. */
static const char *user_in_other_stack(const Swarm__V1__Volume *record, const char *volume,
                                       const char *service)
{
    size_t len = strlen(record->name);

    if (len <= strlen(volume) || strcmp(record->name + len - strlen(volume), volume) != 0)
        return NULL;
    len -= strlen(volume);
    for (size_t i = 0; i < record->n_copies; i++) {
        for (size_t k = 0; k < record->copies[i]->n_users; k++) {
            const char *user = record->copies[i]->users[k]->service;

            if (strncasecmp(user, record->name, len) == 0 && strcasecmp(user + len, service) == 0)
                return user;
        }
    }
    return NULL;
}

/* A file is often deployed under several names on purpose, so only a volume that is no longer used counts. */
static void check_other_stacks(const struct data_change *c, const char *stack,
                               const Swarm__V1__Mount *m, struct data_answer *a)
{
    const char *service = suffix_in(stack, c->next->annotations->name);
    const char *volume = suffix_in(stack, m->source);

    if (service == NULL || volume == NULL || m->read_only ||
        check_is_declared(c->next, m->target, false))
        return;
    sw_list_each(l, view_list(c->view, VIEW_VOLUME))
    {
        const Swarm__V1__Volume *record = sw_list_entry(l, struct view_object, link)->msg;
        const char *user = user_in_other_stack(record, volume, service);
        struct place data = { .volume = record->name };

        if (user == NULL || view_by_name(c->view, VIEW_SERVICE, user) != NULL)
            continue;
        data.hostname = holder_of(c->view, record->name);
        if (data.hostname == NULL || writer_of(c, &data) != NULL)
            continue;
        if (is_new(c, m))
            (void)warn_starts_empty(c, m, &data, data.volume, user, a);
        return;
    }
}

/* Return: the stack that has created @record, or NULL. */
static const char *stack_of(const Swarm__V1__ReplicatedVolume *record)
{
    const Swarm__V1__Annotations labelled = { .labels = record->labels,
                                              .n_labels = record->n_labels };

    return view_label(&labelled, SW_LABEL_STACK);
}

/* The record of a replicated volume does not name its former users. It may be that of an unrelated
 * application, so the advice has a condition. */
static void check_replicated_of_other_stacks(const struct data_change *c, const char *stack,
                                             const Swarm__V1__Mount *m, struct data_answer *a)
{
    const char *volume = suffix_in(stack, m->source);

    if (volume == NULL || m->read_only || check_is_declared(c->next, m->target, false))
        return;
    replicated_volume_each(r, c->view)
    {
        const char *former = stack_of(replicated_volume_of(c->view, r));
        const char *suffix = former != NULL ? suffix_in(former, r->name) : NULL;

        if (suffix == NULL || strcmp(suffix, volume) != 0 || holder_of(c->view, r->name) == NULL)
            continue;
        if (!is_new(c, m))
            return;
        if (writer_of(c, &(struct place){ .volume = r->name }) != NULL)
            continue;
        (void)check_warn(
            a,
            sw_asprintf("service %s starts with the new, empty volume %s at %s, and no service "
                        "writes to the replicated volume %s. If stack %s was renamed to %s, give "
                        "the volume \"name: %s\" in the stack file to continue with that data",
                        c->next->annotations->name, m->source, m->target, r->name, former, stack,
                        r->name));
        return;
    }
}

void check_former_volumes(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ContainerSpec *next = c->next->task->container;
    const char *stack = view_label(c->next->annotations, SW_LABEL_STACK);
    const struct view_service *s;

    if (c->service != NULL) {
        compare(c, c->service, a);
        return;
    }
    for (const char *rest = c->dropped; (s = rename_next_dropped(c->view, &rest)) != NULL;) {
        if (rename_runs_same_program(s->s->spec, c->next))
            compare(c, s, a);
    }
    for (size_t i = 0; stack != NULL && i < next->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        const size_t before = a->warnings.n;

        check_other_stacks(c, stack, next->mounts[i], a);
        if (a->warnings.n == before) /* a converted volume can have both records */
            check_replicated_of_other_stacks(c, stack, next->mounts[i], a);
    }
}
