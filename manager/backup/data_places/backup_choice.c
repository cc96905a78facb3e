/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/data_places/backup_choice.h"

#include <assert.h>
#include <string.h>

#include "common/rules/service/backup.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/folder.h"

static const char *label_at(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const char *value = NULL;

    for (size_t i = 0; c != NULL && value == NULL && i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->target, target) == 0)
            value = label_list_find(c->mounts[i]->volume_labels, c->mounts[i]->n_volume_labels,
                                    SW_LABEL_BACKUP);
    }
    if (c != NULL && value == NULL)
        value = label_list_find(c->labels, c->n_labels, SW_LABEL_BACKUP);
    return value != NULL ? value : view_label(spec->annotations, SW_LABEL_BACKUP);
}

enum sw_folder_backup backup_choice_of(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const struct sw_labels labels = service_labels(spec);

    return sw_folder_backup(&labels, target, label_at(spec, target));
}

/* A longer name has been cut, at the start of a UTF-8 sequence. */
bool folder_record_is_path(const Swarm__V1__Volume *record)
{
    return strstr(record->name, "{{") == NULL && strlen(record->name) < FOLDER_NAME_BYTES - 5;
}

/* A template may stand for any path with its prefix. */
static bool saves_path(const struct view *v, const Swarm__V1__ServiceSpec *spec, const char *path)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    assert(path != NULL);
    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *source = folder_path(spec->annotations, c->mounts[i]);
        char name[FOLDER_NAME_BYTES];
        size_t literal;

        if (bound_volume_may_be(v, spec->annotations, c->mounts[i], path))
            source = path;
        if (source == NULL || backup_choice_of(spec, c->mounts[i]->target) == SW_FOLDER_BACKUP_OFF)
            continue;
        literal = strcspn(folder_name(source, name), "{");
        if (strncmp(name, path, literal + (name[literal] == '\0')) == 0)
            return true;
    }
    return false;
}

static bool has_slot(const struct view_service *s, Swarm__V1__VolumeUser *user)
{
    service_each_task(t, s)
    {
        if (volume_users_have(&user, 1, (struct volume_slot){ user->service, t->t->slot }))
            return true;
    }
    return mode_replicas(s->s->spec) == 0;
}

static const char *target_of(const Swarm__V1__ServiceSpec *spec, const char *volume)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, volume) == 0)
            return c->mounts[i]->target;
    }
    return "";
}

bool backup_wants_home(const struct view *v, const Swarm__V1__Volume *record,
                       const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; i < home->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, home->users[i]);
        const Swarm__V1__ServiceSpec *spec = s != NULL ? s->s->spec : NULL;

        if (s != NULL && has_slot(s, home->users[i]) &&
            (folder_is_name(record->name)
                 ? saves_path(v, spec, record->name)
                 : sw_backup_mode(label_at(spec, target_of(spec, record->name))) != SW_BACKUP_OFF))
            return true;
    }
    return false;
}

bool backup_omits_folder(const struct view *v, const Swarm__V1__Volume *record,
                         const Swarm__V1__VolumeCopy *home)
{
    bool is_used = false;

    for (size_t i = 0; i < home->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, home->users[i]);

        if (s != NULL && saves_path(v, s->s->spec, record->name))
            return false;
        is_used |= s != NULL;
    }
    return is_used;
}
