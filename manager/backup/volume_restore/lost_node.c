/* SPDX-License-Identifier: Apache-2.0
 * lost_node.c - create the restores for all that is at home on a node which is down or was removed. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/shown_text.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

struct search {
    const struct view *v;
    const char *hostname;
    json_t *ids, *left; /* of the answer */
    Swarm__V1__Volume **todo;
    size_t n_todo;
    bool is_known; /* a record has the hostname */
};

const Swarm__V1__VolumeCopy *volume_restore_lost_home(const struct view *v,
                                                      const Swarm__V1__Volume *record,
                                                      const char *hostname)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->n_users > 0 && copy->has_data && strcmp(copy->hostname, hostname) == 0 &&
            volume_node_is_down(view_node(v, copy->node != 0 ? copy->node : copy->former_node)))
            return copy;
    }
    return NULL;
}

/* @text is owned. */
static void leave(const struct search *s, char *text)
{
    SW_CLEANUP(sw_free_ptr) char *shown = sw_shown_copy(text);

    (void)json_array_append_new(s->left, json_string(shown));
    sw_free(text);
}

/* Adds the restores of an earlier request to the answer, and their volumes to @names. Return: the number of all
 * active restores. */
static size_t find_active(const struct search *s, struct sw_strs *names)
{
    size_t n = 0;

    resource_each(stored, s->v, RESOURCE_VOLUME_RESTORE)
    {
        const Swarm__V1__VolumeRestore *r = volume_restore_of(s->v, stored);

        n += r->stage < RESTORE_STAGE(COMPLETE);
        if (r->stage >= RESTORE_STAGE(COMPLETE) || strcmp(r->lost_node, s->hostname) != 0)
            continue;
        (void)json_array_append_new(s->ids, json_string(stored->name));
        for (size_t i = 0; i < r->n_references; i++)
            sw_strs_add(names, volume_restore_name_in(r->references[i]));
    }
    return n;
}

static void find_homes(struct search *s, const struct sw_strs *active)
{
    sw_list_each(l, view_list(s->v, VIEW_VOLUME))
    {
        Swarm__V1__Volume *record = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(s->v, record->name);
        SW_CLEANUP(sw_free_ptr) char *saved_as = NULL;

        for (size_t i = 0; i < record->n_copies; i++)
            s->is_known |= strcmp(record->copies[i]->hostname, s->hostname) == 0;
        if (volume_restore_lost_home(s->v, record, s->hostname) == NULL ||
            sw_strs_has(active, record->name) || (replicated != NULL && !replicated->from_local))
            continue;
        if (!folder_is_name(record->name)) {
            pb_add(&s->n_todo, &s->todo, record);
            continue;
        }
        saved_as = sw_backup_bind_name(record->name);
        leave(s, sw_asprintf("%s is a folder of the host: run \"swarm volume restore --name NEW "
                             "%s/%s\", copy the files of NEW to that path on a node, and run "
                             "\"swarm volume use NODE/%s\"",
                             record->name, s->hostname, saved_as, record->name));
    }
    replicated_volume_each(stored, s->v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(s->v, stored);

        if (replicated_volume_is_lost(record) && strcmp(record->primary_hostname, s->hostname) == 0)
            leave(s, sw_asprintf("%s is replicated, and its standby may have newer data than a "
                                 "backup: see \"swarm volume inspect %s\"",
                                 stored->name, stored->name));
    }
}

static bool share_a_slot(const Swarm__V1__VolumeCopy *a, const Swarm__V1__VolumeCopy *b)
{
    for (size_t i = 0; i < a->n_users; i++) {
        for (size_t k = 0; k < a->users[i]->n_slots; k++) {
            if (volume_users_have(
                    b->users, b->n_users,
                    (struct volume_slot){ a->users[i]->service, a->users[i]->slots[k] }))
                return true;
        }
    }
    return false;
}

/* Names the volume todo[@first] in @r, and all that tasks use with it, which it moves behind it. Return: the index
 * after them. */
static size_t take_group(struct search *s, size_t first, Swarm__V1__VolumeRestore *r)
{
    size_t end = first + 1;

    for (size_t i = first; i < end; i++) {
        const Swarm__V1__Volume *record = s->todo[i];
        const Swarm__V1__VolumeCopy *home = volume_restore_lost_home(s->v, record, s->hostname);

        /* A volume that was moved since the backup is saved under another node. But once a node is
         * removed, newer backups may have only other copies. */
        pb_add(&r->n_references, &r->references,
               home->node != 0 && volume_count_homes(record) == 1
                   ? sw_strdup(record->name)
                   : sw_asprintf("%s/%s", s->hostname, record->name));
        for (size_t k = end; k < s->n_todo; k++) {
            Swarm__V1__Volume *other = s->todo[k];

            if (share_a_slot(home, volume_restore_lost_home(s->v, other, s->hostname))) {
                s->todo[k] = s->todo[end];
                s->todo[end++] = other;
            }
        }
    }
    return end;
}

/* For a hostname at which nothing was found. */
static int check_node(const struct search *s, struct sw_err *err)
{
    bool is_known = s->is_known;

    sw_list_each(l, view_list(s->v, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (strcmp(view_node_name(node), s->hostname) != 0)
            continue;
        if (!volume_node_is_down(node))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "node %s is not down, and has newer data than any backup: see "
                              "\"swarm volume move\"",
                              s->hostname);
        is_known = true;
    }
    return is_known ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "node %.100s not found", s->hostname);
}

static int create_all(struct search *s, const char *id, const Swarm__V1__VolumeRestore *request,
                      struct txn *x, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs active = { 0 };
    size_t n = find_active(s, &active), next = 0;

    find_homes(s, &active);
    if (s->n_todo + json_array_size(s->ids) + json_array_size(s->left) == 0)
        return check_node(s, err);
    for (; next < s->n_todo && n < VOLUME_RESTORES_ACTIVE_MAX; n++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = pb_clone(request);
        SW_CLEANUP(sw_free_ptr) char *own = sw_asprintf("%.*s%02zu", SW_ID_CHARS - 2, id, n);
        struct sw_err why;

        r->only = true; /* it names all volumes of the tasks that have data there */
        next = take_group(s, next, r);
        if (volume_restore_create(s->v, own, r, x, &why) == 0)
            (void)json_array_append_new(s->ids, json_string(own));
        else
            leave(s, sw_asprintf("%s: %s", r->references[0], why.msg));
    }
    if (next < s->n_todo)
        leave(s, sw_asprintf("%zu more volumes, because only %d restores can wait: repeat the "
                             "command",
                             s->n_todo - next, VOLUME_RESTORES_ACTIVE_MAX));
    return 0;
}

int volume_restore_lost_node(const struct view *v, const char *id,
                             const Swarm__V1__VolumeRestore *request, struct txn *x, json_t *answer,
                             struct sw_err *err)
{
    struct search s = {
        .v = v, .hostname = request->lost_node, .ids = json_array(), .left = json_array()
    };
    int r;

    (void)json_object_set_new(answer, "IDs", s.ids);
    (void)json_object_set_new(answer, "NotRestored", s.left);
    if (request->n_references > 0 || request->new_name[0] != '\0' || request->path[0] != '\0' ||
        request->only || request->discard)
        return sw_err_set(err, SW_E_INVALID,
                          "a lost node is restored whole: name only a backup and a target node");
    r = create_all(&s, id, request, x, err);
    sw_free(s.todo);
    return r;
}
