/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/claims/source.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/rules/label.h"
#include "common/rules/name.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume_name.h"
#include "common/template/service.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/view/service_labels.h"
#include "manager/view/slot_mount.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/project.h"
#include "manager/volume/replicated/record.h"
#include "proto/data_mount.h"

Swarm__V1__Mount *source_mount_at(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (sw_container_path_equal(c->mounts[i]->target, target))
            return c->mounts[i];
    }
    return nullptr;
}

bool source_is_unnamed(const Swarm__V1__Mount *m)
{
    return m == nullptr || slot_mount_is_added(m) ||
           (data_mount_kind(m) == DATA_MOUNT_ANONYMOUS && !m->read_only &&
            !volume_mount_is_of_project(m));
}

/* Return: @text with all templates but the slot expanded, for sw_free(); NULL if it depends on a task or a node. */
static char *expand(const struct view *v, const Swarm__V1__ServiceSpec *spec, const char *text)
{
    const struct view_object *stored = view_by_name(v, VIEW_SERVICE, spec->annotations->name);
    const struct sw_template values = { .service_id = stored != nullptr ? stored->id : nullptr,
                                        .service_name = spec->annotations->name,
                                        .task_slot = SOURCE_SLOT,
                                        .labels = spec->annotations->labels,
                                        .n_labels = spec->annotations->n_labels };
    struct sw_err ignored;
    char *out;

    return sw_template_expand(text, &values, &out, &ignored) == 0 ? out : nullptr;
}

char *source_of(const struct view *v, const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Mount *m,
                const char *target)
{
    const struct sw_labels labels = service_labels(spec);
    SW_CLEANUP(sw_free_ptr) char *name = nullptr;
    char folder[FOLDER_NAME_BYTES];
    const char *path;

    if (sw_mount_use(&labels, target) == SW_MOUNT_DISPOSABLE)
        return nullptr;
    /* A slot volume begins with the name of its service, which may not have been validated yet. */
    if (source_is_unnamed(m))
        return sw_slot_volume_applies(&labels, target) && !folder_is_name(spec->annotations->name)
                   ? slot_mount_source(spec, target)
                   : nullptr;
    path = folder_path(spec->annotations, m);
    if (path == nullptr && data_mount_kind(m) != DATA_MOUNT_NAMED &&
        data_mount_kind(m) != DATA_MOUNT_REPLICATED)
        return nullptr;
    name = expand(v, spec, path != nullptr ? path : m->source);
    if (name != nullptr && path != nullptr)
        return sw_strdup(folder_name(name, folder));
    return name != nullptr && !folder_is_name(name) && source_is_valid(name) ? sw_steal(name)
                                                                             : nullptr;
}

char *source_in_slot(const char *source, uint64_t slot)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;

    for (const char *at; (at = strstr(source, SOURCE_SLOT)) != nullptr;
         source = at + strlen(SOURCE_SLOT))
        sw_buf_printf(&name, "%.*s%" PRIu64, (int)(at - source), source, slot);
    sw_buf_puts(&name, source);
    return sw_strdup(sw_buf_str(&name));
}

bool source_has_name(const char *source, const char *name)
{
    const char *at = strstr(source, SOURCE_SLOT);

    if (at == nullptr)
        return strcmp(source, name) == 0;
    if (strncmp(source, name, (size_t)(at - source)) != 0)
        return false;
    for (uint64_t slot = 0; slot <= SOURCE_SLOTS_MAX; slot++) {
        SW_CLEANUP(sw_free_ptr) char *its = source_in_slot(source, slot);

        if (strcmp(its, name) == 0)
            return true;
    }
    return false;
}

bool source_is_valid(const char *source)
{
    SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(source, 1);
    struct sw_err ignored;

    return folder_is_name(name) ? strlen(source) < FOLDER_NAME_BYTES
                                : *name != '\0' && sw_name_volume(name, &ignored) == 0;
}

bool source_is_known(const struct view *v, const char *source)
{
    const uint64_t last = strstr(source, SOURCE_SLOT) != nullptr ? SOURCE_SLOTS_MAX : 0;
    SW_CLEANUP(sw_free_ptr) char *first = source_in_slot(source, 1);

    for (uint64_t slot = 0; slot <= last; slot++) {
        SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(source, slot);

        if (volume_record(v, name) != nullptr || replicated_volume_find(v, name) != nullptr)
            return true;
    }
    view_each_node(node, v)
    {
        if (local_volume_on(node, first) != nullptr)
            return true;
    }
    return false;
}

bool source_is_unused_import(const struct view *v, const struct view_node *node,
                             const Swarm__V1__NodeVolume *there)
{
    const Swarm__V1__Volume *record;
    const Swarm__V1__VolumeCopy *copy;

    if (there == nullptr || there->identity == nullptr || there->identity->imported_ns == 0 ||
        there->content == MOUNT_CONTENT(EMPTY))
        return false;
    record = volume_record(v, there->name);
    copy = volume_copy_on(record, node->o->key);
    return !volume_has_current_copy(record) && (copy == nullptr || !copy->outdated);
}

static uint64_t node_with_import(const struct view *v, const char *name)
{
    view_each_node(node, v)
    {
        if (source_is_unused_import(v, node, local_volume_on(node, name)))
            return node->o->key;
    }
    return 0;
}

uint64_t source_data_node(const struct view *v, const char *name, const char *service)
{
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, name);
    const char *path = bound_volume_path(
        v, name, (struct volume_slot){ service != nullptr ? service : "", 1 }, nullptr);
    char folder[FOLDER_NAME_BYTES];
    const Swarm__V1__Volume *record =
        volume_record(v, path != nullptr ? folder_name(path, folder) : name);

    if (replicated != nullptr)
        return view_node(v, replicated->config->primary) != nullptr ? replicated->config->primary
                                                                    : 0;
    for (size_t i = 0; record != nullptr && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const struct view_node *node = view_node(v, copy->node);
        const Swarm__V1__NodeVolume *there = local_volume_on(node, record->name);

        if (node == nullptr || !copy->has_data || copy->n_users == 0 ||
            (service != nullptr &&
             volume_users_find(copy->users, copy->n_users, service) == nullptr))
            continue;
        /* An ordinary volume ties its writer before that has written anything. */
        if (there == nullptr || there->content != MOUNT_CONTENT(EMPTY))
            return copy->node;
    }
    return volume_has_current_copy(record) ? 0 : node_with_import(v, name);
}

const char *source_replicated_stack(const struct view *v, const char *name)
{
    const Swarm__V1__ReplicatedVolume *r = replicated_volume_find(v, name);

    return r != nullptr ? label_list_find(r->labels, r->n_labels, SW_LABEL_STACK) : nullptr;
}

bool source_exists(const struct view *v, const char *name)
{
    if (source_data_node(v, name, nullptr) != 0 || replicated_volume_find(v, name) != nullptr)
        return true;
    view_each_node(node, v)
    {
        const Swarm__V1__NodeVolume *there = local_volume_on(node, name);

        if (there != nullptr &&
            (there->content != MOUNT_CONTENT(EMPTY) ||
             (there->identity != nullptr &&
              (there->identity->requested || there->identity->imported_ns != 0))))
            return true;
    }
    return false;
}
