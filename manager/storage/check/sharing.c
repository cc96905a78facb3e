/* SPDX-License-Identifier: Apache-2.0
 * sharing.c - directories to which a second service begins to write. The services of one stack share them on
 * purpose, unless the stack file has dropped one. A volume that two stacks declare is refused, and
 * so is a folder to which both would write. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/label.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/storage/claims/alias.h"
#include "manager/view/each.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/rename.h"
#include "manager/volume/shared_mount.h"
#include "proto/data_mount.h"

/* Only the files of a server are the same on all nodes. */
static bool can_meet(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                     const Swarm__V1__ServiceSpec *other, const Swarm__V1__Mount *m)
{
    if (data_mount_kind(m) == DATA_MOUNT_EXTERNAL)
        return true;
    view_each_node(node, v)
    {
        if (volume_drain_allows(spec->task, node->n) && volume_drain_allows(other->task, node->n))
            return true;
    }
    return false;
}

/* True if the nodes have seen that @s does not write to the host's @path, which may be NULL. */
static bool only_reads(const struct view_service *s, const char *path)
{
    const Swarm__V1__NodeMount *m;
    bool is_known = false;

    service_each_task(t, s)
    {
        const struct view_node *node = t->node;

        for (size_t i = 0; path != NULL && node != NULL && (m = node_mount_at(node->n, i)); i++) {
            if (strcmp(m->host_path, path) != 0 ||
                strcmp(m->service, s->s->spec->annotations->name) != 0)
                continue;
            if (!m->unchanged && m->content != MOUNT_CONTENT(SPECIAL))
                return false;
            is_known = true;
        }
    }
    return is_known;
}

/* @next: the service as it would be stored. */
static void check_mount(const struct data_change *c, const Swarm__V1__Service *next,
                        const Swarm__V1__Mount *m, struct data_answer *a)
{
    SW_CLEANUP(sw_free_ptr) char *place = shared_mount_describe(m);
    const char *stack = view_label(c->next->annotations, SW_LABEL_STACK);
    const char *name = c->next->annotations->name;

    view_each_service(s, c->view)
    {
        const char *its_stack = view_label(s->s->spec->annotations, SW_LABEL_STACK);

        if (s == c->service || !shared_mount_is_written_by(s->s->spec, m) ||
            rename_waits_for(next, s->o->key))
            continue;
        if (rename_is_dropped(c->view, c->dropped, s->o->key)
                ? c->prunes
                : stack != NULL && its_stack != NULL && strcmp(stack, its_stack) == 0)
            continue;
        if (!can_meet(c->view, c->next, s->s->spec, m) || only_reads(s, data_mount_host_path(m)))
            continue;
        check_warn(
            a, sw_asprintf("services %s and %s can both write to %s, which is safe only if their "
                           "programs expect that. Otherwise mount it read-only in %s, or give that "
                           "service a new, empty one",
                           name, s->s->spec->annotations->name, place, name));
        return;
    }
}

void warn_of_sharing(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ContainerSpec *container = c->next->task->container;
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    Swarm__V1__Service stored = SWARM__V1__SERVICE__INIT;
    const struct rename_file file = { c->dropped, c->deploy };
    Swarm__V1__ServiceSpec spec = *c->next;

    stored.spec = &spec;
    if (c->service == NULL)
        rename_begin(c->view, &stored, file);
    else
        rename_continue(c->view, &stored, c->service->s, file);
    /* A "docker stack deploy" may write the awaited service after it has created this one. */
    if (!c->prunes && (c->deploy == 0 || c->service != nullptr) &&
        rename_holds(c->view, &stored, &why))
        check_warn(a,
                   sw_asprintf("service %s is %s", c->next->annotations->name, sw_buf_str(&why)));
    for (size_t i = 0; i < container->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        const Swarm__V1__Mount *m = container->mounts[i];

        if (shared_mount_needs_one_writer(c->next, m) &&
            (c->service == NULL || !shared_mount_is_written_by(c->service->s->spec, m)))
            check_mount(c, &stored, m, a);
    }
    sw_free(stored.renamed_from);
}

/* ---- the volume of another stack ------------------------------------------------------------- */

/* Return: the next mount of @spec with the source of @m, from the index *@i; or NULL. */
static const Swarm__V1__Mount *next_like(const Swarm__V1__ServiceSpec *spec,
                                         const Swarm__V1__Mount *m, size_t *i)
{
    while (*i < spec->task->container->n_mounts) {
        const Swarm__V1__Mount *other = spec->task->container->mounts[(*i)++];

        if (other->type == m->type && strcmp(other->source, m->source) == 0)
            return other;
    }
    return NULL;
}

static bool stack_mounts(const struct view *v, const char *stack, const Swarm__V1__Mount *m)
{
    view_each_service(s, v)
    {
        const char *its_stack = next_like(s->s->spec, m, &(size_t){ 0 }) != NULL
                                    ? view_label(s->s->spec->annotations, SW_LABEL_STACK)
                                    : NULL;

        if (its_stack != NULL && strcmp(its_stack, stack) == 0)
            return true;
    }
    return false;
}

/* Return: the other stack that declares the volume of @m in the mounts of @other, or NULL. */
static const char *other_owner(const struct check_service *s, const Swarm__V1__Mount *m,
                               const Swarm__V1__ServiceSpec *other)
{
    const enum sw_mount_use use = folder_mount_use(s->spec->annotations, m);
    const Swarm__V1__Mount *its;

    for (size_t i = 0; use != SW_MOUNT_SHARED && (its = next_like(other, m, &i)) != NULL;) {
        const enum sw_mount_use its_use = folder_mount_use(other->annotations, its);
        const char *owner = check_stack_of_mount(its);

        if (owner != NULL && strcmp(owner, check_stack_of_mount(m)) != 0 &&
            !(m->read_only && its->read_only) && its_use != SW_MOUNT_SHARED &&
            !(use == SW_MOUNT_DISPOSABLE && its_use == SW_MOUNT_DISPOSABLE))
            return owner;
    }
    return NULL;
}

/* Appends the commands with which the services of other stacks declare the volume of @m shared. */
static void put_sharing(struct sw_buf *out, const struct check_cluster *k,
                        const struct check_service *s, const Swarm__V1__Mount *m)
{
    const char *before = ". You can instead declare it shared in the other services, which "
                         "restarts one with a single replica as an exclusive task; run: ";

    for (size_t n = k->deploy->n_specs; n < k->n; n++) {
        const Swarm__V1__ServiceSpec *other = k->services[n].spec;
        const Swarm__V1__Mount *its;

        if (other_owner(s, m, other) == NULL)
            continue;
        sw_buf_printf(out, "%sswarm service update --detach", before);
        for (size_t i = 0; (its = next_like(other, m, &i)) != NULL;) {
            SW_CLEANUP(sw_free_ptr) char *label = sw_asprintf(SW_LABEL_MOUNT "%s", its->target);

            sw_buf_puts(out, " --label-add");
            check_put_word(out, label);
            sw_buf_puts(out, "=shared");
        }
        sw_buf_printf(out, " %s", other->annotations->name);
        before = " && ";
    }
}

static void check_owner(const struct check_cluster *k, const struct check_service *s,
                        const Swarm__V1__Mount *m)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    SW_CLEANUP(sw_free_ptr) char *place = NULL;
    const char *stack = check_stack_of_mount(m);
    const char *owner = NULL;

    /* A name with the service or the task in it differs between stacks. */
    if (stack == NULL || m->source[0] == '\0' || data_mount_kind(m) == DATA_MOUNT_NONE ||
        strstr(m->source, ".Service.") != NULL || strstr(m->source, ".Task.ID") != NULL ||
        strstr(m->source, ".Task.Name") != NULL || stack_mounts(k->view, stack, m))
        return;
    for (size_t n = k->deploy->n_specs; owner == NULL && n < k->n; n++)
        owner = other_owner(s, m, k->services[n].spec);
    if (owner == NULL)
        return;
    name = sw_asprintf("%s_%s", stack, m->source);
    place = sw_asprintf("in stack %s", stack);
    sw_buf_printf(
        &text,
        "volume %s belongs to stack %s, and service %s would open it too\n"
        "  To use the same data in both stacks, if their programs expect that, declare the "
        "volume with \"external: true\" in this one",
        m->source, owner, s->spec->annotations->name);
    /* A folder that is declared shared would no longer keep its tasks on their node. */
    if (data_mount_host_path(m) == NULL &&
        bound_volume_path(k->view, m->source, (struct volume_slot){ "", 0 }, NULL) == NULL)
        put_sharing(&text, k, s, m);
    check_put_own_volume(&text, k->view, s, m, name, place);
    check_refuse(s, sw_strdup(sw_buf_str(&text)));
}

void refuse_other_stacks_volumes(const struct check_cluster *k)
{
    SW_CLEANUP(sw_map_fini) struct sw_map sources = { 0 }; /* of the services outside the deploy */

    for (size_t i = k->deploy->n_specs; i < k->n; i++) {
        const Swarm__V1__ContainerSpec *c = k->services[i].spec->task->container;

        for (size_t n = 0; n < c->n_mounts; n++)
            sw_strmap_set(&sources, c->mounts[n]->source, c->mounts[n]);
    }
    for (const struct check_service *s = k->services; s < k->services + k->deploy->n_specs; s++) {
        const Swarm__V1__ContainerSpec *c = s->spec->task->container;

        for (size_t i = 0; s->is_examined && i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
            if (sw_strmap_get(&sources, c->mounts[i]->source) != NULL)
                check_owner(k, s, c->mounts[i]);
        }
    }
}

/* ---- the folder of another stack ------------------------------------------------------------- */

/* Return: a service of another stack that writes to the folder of @m; NULL if none does, or the stack of @s does already. */
static const struct view_service *foreign_writer(const struct check_cluster *k,
                                                 const struct check_service *s,
                                                 const Swarm__V1__Mount *m)
{
    const char *stack = stack_name_of(s->spec->annotations);
    const struct view_service *found = nullptr;

    view_each_service(other, k->view)
    {
        const Swarm__V1__ServiceSpec *spec = other->s->spec;

        if (!shared_mount_is_written_by(spec, m))
            continue;
        if (stack_owns(stack, spec->annotations))
            return nullptr;
        /* A volume with the same name is either external, or refused as a volume. */
        if (found == nullptr && stack_name_of(spec->annotations) != nullptr &&
            (m->type == SWARM__V1__MOUNT__TYPE__BIND ||
             next_like(spec, m, &(size_t){ 0 }) == nullptr) &&
            can_meet(k->view, s->spec, spec, m) && !only_reads(other, data_mount_host_path(m)))
            found = other;
    }
    return found;
}

static void check_folder(const struct check_cluster *k, const struct check_service *s,
                         const Swarm__V1__Mount *m)
{
    const char *stack = stack_name_of(s->spec->annotations);
    const Swarm__V1__ServiceSpec *declared =
        s->facts->declared != nullptr ? s->facts->declared : s->spec;
    const struct view_service *writer = stack != nullptr ? foreign_writer(k, s, m) : nullptr;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *name = nullptr;
    SW_CLEANUP(sw_free_ptr) char *own = nullptr;

    if (writer == nullptr)
        return;
    sw_buf_printf(
        &text,
        "folder %s belongs to stack %s, and service %s would write to it too\n"
        "  To use the same data in both stacks, mount it read-only. If their programs "
        "expect another writer, you can instead give the service the label " SW_LABEL_MOUNT
        "%s=shared, and a constraint unless all nodes have the same files there\n"
        "  To start empty, mount another directory at %s in stack %s",
        data_mount_host_path(m), stack_name_of(writer->s->spec->annotations),
        s->spec->annotations->name, m->target, m->target, stack);
    name = alias_name_of(k->view, declared, source_mount_at(declared, m->target), m->target);
    own = name != nullptr && folder_is_name(name) ? sw_asprintf("%s-%s", name, stack) : nullptr;
    /* Before a task has used the folder, "stack claim" would take both names for typing errors. */
    if (own != nullptr && source_is_valid(own) && !source_is_known(k->view, own) &&
        source_is_known(k->view, name)) {
        sw_buf_printf(&text, ", or run: swarm stack claim %s", stack);
        check_put_word(&text, own);
        check_put_word(&text, name);
    }
    check_refuse(s, sw_strdup(sw_buf_str(&text)));
}

/* Return: the key under which the mounts of the same folder meet, borrowed from @keys; NULL unless @m is a folder. */
static const char *folder_key(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m,
                              struct sw_strs *keys)
{
    const char *path = folder_path(spec->annotations, m);
    char name[FOLDER_NAME_BYTES];

    if (path == nullptr || !shared_mount_needs_one_writer(spec, m))
        return nullptr;
    sw_strs_add(keys, folder_name(path, name));
    return keys->v[keys->n - 1];
}

void refuse_other_stacks_folders(const struct check_cluster *k)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs keys = {};
    SW_CLEANUP(sw_map_fini) struct sw_map folders = {}; /* of the services outside the deploy */

    for (size_t i = k->n; i-- > 0;) {
        const struct check_service *s = &k->services[i];
        const Swarm__V1__ContainerSpec *c = s->spec->task->container;

        for (size_t n = 0; n < c->n_mounts && n < CHECK_MOUNTS_MAX; n++) {
            const char *key = folder_key(s->spec, c->mounts[n], &keys);

            if (key != nullptr && i >= k->deploy->n_specs)
                sw_strmap_set(&folders, key, c->mounts[n]);
            else if (key != nullptr && s->is_examined && sw_strmap_get(&folders, key) != nullptr)
                check_folder(k, s, c->mounts[n]);
        }
    }
}
