/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/claims/alias.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/rules/label.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/project_files.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/folder.h"
#include "manager/volume/project.h"
#include "proto/label_list.h"
#include "proto/pb.h"

char *alias_name_of(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                    const Swarm__V1__Mount *m, const char *target)
{
    const Swarm__V1__Mount place = { .target = (char *)(uintptr_t)target };

    if (!source_is_unnamed(m) && m->type != SWARM__V1__MOUNT__TYPE__TMPFS)
        return source_of(v, spec, m, target);
    return folder_mount_use(spec->annotations, &place) != SW_MOUNT_DISPOSABLE ? sw_strdup("")
                                                                              : nullptr;
}

Swarm__V1__StackAlias *alias_find(const Swarm__V1__StackClaims *all, const char *service,
                                  const char *target, const char *name)
{
    for (size_t i = 0; i < all->n_aliases; i++) {
        Swarm__V1__StackAlias *a = all->aliases[i];

        if (strcmp(a->name, name) == 0 && strcmp(a->service, service) == 0 &&
            (*service == '\0' || sw_container_path_equal(a->target, target)))
            return a;
    }
    return nullptr;
}

bool alias_has_source(const Swarm__V1__StackClaims *all, const char *source)
{
    for (size_t i = 0; i < all->n_aliases; i++) {
        if (strcmp(all->aliases[i]->source, source) == 0)
            return true;
    }
    return false;
}

static bool is_of_project(const Swarm__V1__Mount *m)
{
    return m != nullptr && volume_mount_is_of_project(m);
}

bool alias_can_replace(const Swarm__V1__Mount *declared, const Swarm__V1__Mount *data)
{
    return !is_of_project(declared) || is_of_project(data);
}

/* ---- the mount ------------------------------------------------------------------------------- */

static Swarm__V1__Mount *folder_mount(const Swarm__V1__StackAlias *a)
{
    Swarm__V1__Mount *m =
        a->mount != nullptr ? pb_clone(a->mount) : pb_new(&swarm__v1__mount__descriptor);

    /* The source of a claim may be shortened. That of a mount may depend on the name of its service. */
    if (m->type == SWARM__V1__MOUNT__TYPE__BIND &&
        (a->mount == nullptr || strstr(m->source, "{{") != nullptr))
        pb_set_string(&m->source, a->source);
    if (a->mount == nullptr)
        m->has_bind_options = m->create_mountpoint = true;
    return m;
}

/* The volume exists, so its own options apply. */
static void take_options(Swarm__V1__Mount *m, const Swarm__V1__Mount *data)
{
    pb_set_string(&m->volume_driver, data->volume_driver);
    while (m->n_volume_driver_opts > 0)
        pb_free(m->volume_driver_opts[--m->n_volume_driver_opts]);
    for (size_t i = 0; i < data->n_volume_driver_opts; i++)
        pb_add(&m->n_volume_driver_opts, &m->volume_driver_opts,
               pb_clone(data->volume_driver_opts[i]));
}

static Swarm__V1__Mount *volume_mount(const Swarm__V1__StackAlias *a,
                                      const Swarm__V1__Mount *declared, const char *stack)
{
    const bool is_named = *a->name != '\0' && !folder_is_name(a->name);
    Swarm__V1__Mount *m = is_named ? pb_clone(declared) : pb_new(&swarm__v1__mount__descriptor);

    if (!is_named) {
        m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        m->has_volume_options = m->subpath_enabled = true;
        label_list_add(&m->n_volume_labels, &m->volume_labels, SW_LABEL_STACK, stack);
    }
    pb_set_string(&m->source, a->source);
    if (a->mount == nullptr)
        return m;
    take_options(m, a->mount);
    if (is_of_project(a->mount) && !is_of_project(m) && *m->volume_subpath != '\0') {
        SW_CLEANUP(sw_free_ptr) char *below = sw_asprintf(SW_PROJECT_ROOT "/%s", m->volume_subpath);

        pb_set_string(&m->volume_subpath, below);
    } else if (a->mount->subpath_enabled && *a->mount->volume_subpath != '\0' &&
               (!is_named || (is_of_project(a->mount) && !is_of_project(m)))) {
        pb_set_string(&m->volume_subpath, a->mount->volume_subpath);
        m->has_volume_options = m->subpath_enabled = true;
    }
    return m;
}

/* @declared may be NULL. Return: for pb_free(). */
static Swarm__V1__Mount *aliased_mount(const Swarm__V1__StackAlias *a,
                                       const Swarm__V1__Mount *declared, const char *stack)
{
    Swarm__V1__Mount *m =
        folder_is_name(a->source) ? folder_mount(a) : volume_mount(a, declared, stack);

    pb_set_string(&m->target, declared != nullptr ? declared->target : a->target);
    m->read_only = declared != nullptr && declared->read_only;
    return m;
}

/* ---- a specification ------------------------------------------------------------------------- */

/* True if @name is the data of an alias, and not what a file calls so. Take the aliases data2 -> data and data -> data-2:
 * a service that has "data" from the first must not get the second, when a client sends its specification back. */
static bool is_result(const struct view *v, const Swarm__V1__StackClaims *all,
                      const Swarm__V1__ServiceSpec *spec, const char *target, const char *name,
                      bool is_stored)
{
    const struct view_service *s = view_service_by_name(v, spec->annotations->name);
    SW_CLEANUP(sw_free_ptr)
    char *has = s != nullptr
                    ? alias_name_of(v, s->s->spec, source_mount_at(s->s->spec, target), target)
                    : nullptr;

    return alias_has_source(all, name) && (is_stored || (has != nullptr && strcmp(has, name) == 0));
}

static const Swarm__V1__StackAlias *alias_for(const struct view *v,
                                              const Swarm__V1__StackClaims *all,
                                              const Swarm__V1__ServiceSpec *spec,
                                              const char *target, bool is_stored)
{
    const Swarm__V1__Mount *m = source_mount_at(spec, target);
    SW_CLEANUP(sw_free_ptr) char *name = alias_name_of(v, spec, m, target);
    const Swarm__V1__StackAlias *a;

    if (name == nullptr)
        return nullptr;
    a = alias_find(all, spec->annotations->name, target, name);
    if (a == nullptr && !is_result(v, all, spec, target, name, is_stored))
        a = alias_find(all, "", "", name);
    if (a == nullptr || strcmp(a->source, name) == 0)
        return nullptr;
    return a->mount != nullptr ? (alias_can_replace(m, a->mount) ? a : nullptr)
           : is_of_project(m) && folder_is_name(a->source) ? nullptr
                                                           : a;
}

Swarm__V1__ServiceSpec *aliases_apply(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                      bool is_stored)
{
    const char *stack = stack_name_of(spec->annotations);
    const Swarm__V1__StackClaims *all = claims_stored(v, stack);
    Swarm__V1__ContainerSpec *c = spec->task->container;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *declared = nullptr;

    if (all->n_aliases == 0)
        return nullptr;
    declared = pb_clone(spec);
    for (size_t i = 0; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];
        const Swarm__V1__StackAlias *a = source_mount_at(spec, m->target) == m
                                             ? alias_for(v, all, declared, m->target, is_stored)
                                             : nullptr;

        if (a != nullptr) {
            c->mounts[i] = aliased_mount(a, m, stack);
            pb_free(m);
        }
    }
    for (size_t i = 0; i < all->n_aliases; i++) {
        const Swarm__V1__StackAlias *a = all->aliases[i];

        if (strcmp(a->service, spec->annotations->name) == 0 &&
            source_mount_at(spec, a->target) == nullptr &&
            alias_for(v, all, declared, a->target, is_stored) == a)
            pb_add(&c->n_mounts, &c->mounts, aliased_mount(a, nullptr, stack));
    }
    return pb_equal(declared, spec) ? nullptr : sw_steal(declared);
}
