/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/migrate/conversions.h"

#include "manager/volume/batch.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/project.h"
#include "proto/pb.h"

/* In the state of a cluster that had leaders of 1.9 and 2.0, one record can have parts of both formats. */
static bool is_old(const Swarm__V1__Volume *record)
{
    bool found = record->epoch != 0 || record->chosen_epoch != 0;

    for (size_t i = 0; !found && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        found = (copy->n_users > 0 && copy->token == 0) || copy->epoch != 0 ||
                copy->stamp != NULL || copy->candidate || copy->unwritten || copy->no_data;
    }
    return found;
}

static bool is_of_project(const struct view *v, const Swarm__V1__Volume *record,
                          const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; i < home->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, home->users[i]);

        if (s != NULL && volume_is_of_project(s->s->spec->task, record->name))
            return true;
    }
    return false;
}

static void convert_copy(const struct volume_batch *b, const Swarm__V1__Volume *record,
                         Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__NodeVolume *reported =
        local_volume_on(view_node(b->view, copy->node), record->name);
    const bool has_files = reported != NULL && reported->content != MOUNT_CONTENT(EMPTY);

    if (copy->no_data || (copy->unwritten && !has_files))
        copy->has_data = false;
    else if (copy->n_users + copy->n_departed > 0) /* a first task may not have been reported */
        copy->has_data = true;
    else
        copy->has_data |=
            has_files && (copy->candidate || volume_identity_is_used(reported->identity));
    if (copy->n_users > 0) {
        copy->outdated = false;
        copy->ties_when_written =
            !copy->has_data || folder_is_name(record->name) || is_of_project(b->view, record, copy);
        copy->written = copy->has_data && (copy->listed || copy->identity != NULL);
        copy->id = volume_copy_id(copy);
        copy->last_move = copy->identity != NULL ? copy->identity->move : 0;
        copy->token = volume_batch_random(b);
    }
    copy->epoch = copy->successor = 0;
    copy->candidate = copy->unwritten = copy->no_data = copy->leaving = false;
    pb_free(sw_steal(copy->stamp));
}

static void convert(const struct volume_batch *b, Swarm__V1__Volume *record)
{
    record->epoch = record->chosen_epoch = 0;
    for (size_t i = 0; i < record->n_copies; i++)
        convert_copy(b, record, record->copies[i]);
    /* Nobody has given up the data in an import, or in the copy of an earlier service. */
    for (size_t i = 0; i < record->n_copies; i++) {
        for (size_t k = 0; k < record->n_copies && volume_copy_holds(record->copies[i]); k++)
            volume_edit_diverge(record->copies[i], record->copies[k], b->now_ns);
    }
}

void convert_volume_records(const struct view *v, int64_t now_ns, struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = now_ns, .txn = x };

    sw_list_each(l, view_list(v, VIEW_VOLUME))
    {
        const Swarm__V1__Volume *record = sw_list_entry(l, struct view_object, link)->msg;

        if (is_old(record))
            convert(&b, volume_batch_edit(&b, record->name));
    }
    volume_batch_write(&b, true);
}
