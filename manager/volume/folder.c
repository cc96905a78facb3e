/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/folder.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/container_path.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "manager/volume/prune/name_patterns.h"
#include "proto/data_mount.h"

const char *folder_name(const char *path, char out[FOLDER_NAME_BYTES])
{
    size_t len = 0;

    for (; *path != '\0' && len < FOLDER_NAME_BYTES - 1; path++) {
        if (*path != '/' || len == 0 || out[len - 1] != '/')
            out[len++] = *path;
    }
    /* Do not keep a part of a UTF-8 sequence. */
    for (char next = *path; len > 1 && (next & 0xc0) == 0x80;)
        next = out[--len];
    if (len > 1 && out[len - 1] == '/')
        len--;
    out[len] = '\0';
    return out;
}

/* True if @source depends on the node, and expands to @path on @node. */
static bool is_node_template_of(const char *source, const char *path, const struct view_service *s,
                                const struct view_node *node)
{
    SW_CLEANUP(sw_free_ptr) char *here = volume_pattern_expand(source, s->s->spec, s->o->id, node);
    SW_CLEANUP(sw_free_ptr) char *any = volume_pattern_expand(source, s->s->spec, s->o->id, NULL);

    return here != NULL && (any == NULL || strcmp(here, any) != 0) &&
           volume_pattern_matches(here, path);
}

/* folder_name() for the path that @node reports in @m for @s, which may be NULL. If the path is the expansion of a source
 * that depends on the node, the record is named after that source. */
static const char *folder_name_of_report(const struct view_service *s, const struct view_node *node,
                                         const Swarm__V1__NodeMount *m, char out[FOLDER_NAME_BYTES])
{
    const Swarm__V1__ContainerSpec *c = s != NULL ? s->s->spec->task->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const char *source = data_mount_host_path(c->mounts[i]);

        if (source != NULL && strstr(source, "{{") != NULL &&
            is_node_template_of(source, m->host_path, s, node))
            return folder_name(source, out);
    }
    return folder_name(m->host_path, out);
}

enum sw_mount_use folder_mount_use(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m)
{
    const struct sw_labels labels = service_labels_only(service);

    return sw_mount_use(&labels, m->target);
}

bool folder_mount_is_data(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m)
{
    const struct sw_labels labels = service_labels_only(service);

    return sw_mount_is_data(&labels, m->target);
}

bool folder_mount_has_data(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m)
{
    const struct sw_labels labels = service_labels_only(service);

    return !m->read_only && sw_mount_use(&labels, m->target) == SW_MOUNT_DATA &&
           sw_unnamed_mount_is_data(&labels, m->target);
}

const char *folder_path(const Swarm__V1__Annotations *service, const Swarm__V1__Mount *m)
{
    const char *path = data_mount_host_path(m);

    return path != NULL && folder_is_name(path) && folder_mount_has_data(service, m) ? path : NULL;
}

bool folder_is_exempt(const struct view_node *node, const char *name)
{
    const Swarm__V1__NodeDescription *d =
        node != NULL && folder_is_name(name) ? node->n->description : NULL;
    char reported[FOLDER_NAME_BYTES];

    for (size_t i = 0; d != NULL && i < d->n_remote_mounts; i++) {
        if (sw_container_path_contains(d->remote_mounts[i], name))
            return true;
    }
    for (size_t i = 0; d != NULL && i < d->n_mounts; i++) {
        const Swarm__V1__NodeMount *m = d->mounts[i];

        if ((m->remote || m->content == SWARM__V1__MOUNT_CONTENT__MOUNT_SPECIAL) &&
            strcmp(folder_name(m->host_path, reported), name) == 0)
            return true;
    }
    return false;
}

static bool has_folder_at(const Swarm__V1__ServiceSpec *spec, const struct view_node *node,
                          const Swarm__V1__NodeMount *reported)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];

        if (!sw_container_path_equal(m->target, reported->target))
            continue;
        if (data_mount_kind(m) != DATA_MOUNT_NAMED)
            return folder_path(spec->annotations, m) != NULL;
        return folder_mount_has_data(spec->annotations, m) &&
               bound_volume_path_on(node, reported->volume) != NULL;
    }
    return false;
}

/* A service that is still a user of a home does not count as removed, because it may continue under another name. */
static bool has_home(const Swarm__V1__Volume *record, const char *service)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (volume_users_find(record->copies[i]->users, record->copies[i]->n_users, service) !=
            NULL)
            return true;
    }
    return false;
}

bool folder_is_written(const struct view *v, const struct view_node *node, const char *name,
                       bool of_removed)
{
    char reported[FOLDER_NAME_BYTES];
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; (m = node_mount_or_former_at(node->n, i)) != NULL; i++) {
        const struct view_service *s;

        /* A path that is waiting for its first search has not been changed yet. */
        if (!node_mount_may_have_data(m) ||
            (m->content == MOUNT_CONTENT(UNKNOWN) && !m->incomplete))
            continue;
        s = view_as_service(view_by_name(v, VIEW_SERVICE, m->service));
        if (strcmp(folder_name_of_report(s, node, m, reported), name) == 0 &&
            (s != NULL ? volume_policy_follows(s->s->spec) && has_folder_at(s->s->spec, node, m)
                       : of_removed || has_home(volume_record(v, name), m->service)))
            return true;
    }
    return false;
}

uint64_t folder_token(const struct view *v, const struct view_node *node, const char *name)
{
    char reported[FOLDER_NAME_BYTES];
    const Swarm__V1__NodeMount *m;
    uint64_t sum = 0;

    for (size_t i = 0; (m = node_mount_or_former_at(node->n, i)) != NULL; i++) {
        const struct view_service *s = view_as_service(view_by_name(v, VIEW_SERVICE, m->service));

        if (strcmp(folder_name_of_report(s, node, m, reported), name) == 0)
            sum += m->token;
    }
    return sum;
}

const Swarm__V1__VolumeCopy *folder_copy_of(const struct view *v, const char *path,
                                            struct volume_slot slot)
{
    char name[FOLDER_NAME_BYTES];

    return volume_copy_of(volume_record(v, folder_name(path, name)), slot);
}
