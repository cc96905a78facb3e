/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/logs/untied.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"

enum writer : uint8_t { /* the highest among the users decides */
                        WRITER_NONE,
                        WRITER_NOT_DATA,
                        WRITER_UNKNOWN,
                        WRITER_DATA,
};

static enum writer writer_of(const struct view *v, const char *name,
                             const Swarm__V1__VolumeUser *user)
{
    const struct view_service *s = view_as_service(view_by_name(v, VIEW_SERVICE, user->service));
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    if (s != nullptr && user->n_slots > 0)
        local_volumes_of_slot(v, s->s->spec, s->o->id, user->slots[0], &volumes);
    for (size_t i = 0; i < volumes.n; i++) {
        if (strcmp(volumes.names[i], name) == 0)
            return !(volumes.flags[i] & LOCAL_WRITABLE) ? WRITER_NONE
                   : volumes.flags[i] & LOCAL_NOT_DATA  ? WRITER_NOT_DATA
                                                        : WRITER_DATA;
    }
    return WRITER_UNKNOWN;
}

static bool ties_nothing(const struct view *v, const Swarm__V1__Volume *record)
{
    enum writer highest = WRITER_NONE;

    for (size_t i = 0; highest != WRITER_DATA && i < record->n_copies; i++) {
        for (size_t k = 0; k < record->copies[i]->n_users; k++) {
            const enum writer writer = writer_of(v, record->name, record->copies[i]->users[k]);

            highest = writer > highest ? writer : highest;
        }
    }
    return highest == WRITER_NOT_DATA || (highest != WRITER_DATA && record->ties_nothing);
}

/* The copies that were left behind have data from now on, but the tasks have long continued without them. */
static void diverge_others(const struct volume_batch *b, Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        copy->has_data |= copy->n_users == 0 && volume_identity_is_used(copy->identity);
    }
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->n_users > 0)
            volume_decide_others(b, record, record->copies[i], VOLUME_OTHERS_DIVERGE);
    }
}

void volume_untied_update(const struct volume_batch *b, Swarm__V1__Volume *record)
{
    const bool was_untied = record->ties_nothing;

    record->ties_nothing = !folder_is_name(record->name) && ties_nothing(b->view, record);
    if (was_untied && !record->ties_nothing)
        diverge_others(b, record);
    for (size_t i = 0; record->ties_nothing && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        copy->has_data = copy->written = false;
        copy->ties_when_written = copy->n_users > 0;
        volume_edit_set_outdated(copy, false);
    }
}

bool volume_ties_nothing(const struct view *v, const char *name)
{
    const Swarm__V1__Volume *record = volume_record(v, name);

    return record != nullptr && record->ties_nothing;
}
