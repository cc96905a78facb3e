/* SPDX-License-Identifier: Apache-2.0
 * lost_node.c - create the restores for all that is at home on a node which is down or was removed. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/backup.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/shown_text.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

struct search {
    const struct view *v;
    const char *node; /* as the request names it: by its ID, or by its hostname */
    const char *hostname;
    json_t *ids, *left; /* of the answer */
    Swarm__V1__Volume **todo;
    size_t n_todo;
    bool is_known; /* a record has the hostname */
};

static uint64_t node_of(const Swarm__V1__VolumeCopy *copy)
{
    return copy->node != 0 ? copy->node : copy->former_node;
}

static bool is_lost(const struct view *v, const Swarm__V1__VolumeCopy *copy, const char *name)
{
    const struct view_node *node = view_node(v, node_of(copy));

    return copy->has_data && volume_node_is_down(node) &&
           (strcmp(copy->hostname, name) == 0 ||
            (node != nullptr && strcmp(node->o->id, name) == 0));
}

static bool is_named(const struct search *s, const struct view_node *node)
{
    return strcmp(view_node_name(node), s->node) == 0 || strcmp(node->o->id, s->node) == 0;
}

const Swarm__V1__VolumeCopy *
volume_restore_lost_home(const struct view *v, const Swarm__V1__Volume *record, const char *node)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->n_users > 0 && is_lost(v, copy, node))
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

/* ---- data that is not a home ---- */

static void leave_copy(const struct search *s, const char *name, bool has_successor)
{
    SW_CLEANUP(sw_free_ptr)
    char *saved_as = folder_is_name(name) ? sw_backup_bind_name(name) : sw_strdup(name);

    if (has_successor && !folder_is_name(name))
        leave(s, sw_asprintf("%s has data on %s, but its tasks have continued without it: if it "
                             "has a backup, \"swarm volume restore %s/%s\" replaces their copy, "
                             "and with \"--name NEW\" creates another volume",
                             name, s->hostname, s->hostname, name));
    else
        leave(s, sw_asprintf("%s has data on %s, which is not its home: if it has a backup, run "
                             "\"swarm volume restore --name NEW %s/%s\"",
                             name, s->hostname, s->hostname, saved_as));
}

/* True if find_homes() decides about the copy of @name on @node. */
static bool is_recorded(const struct search *s, const struct view_node *node, const char *name)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(s->v, name), node->o->key);

    return replicated_volume_find(s->v, name) != NULL ||
           (copy != NULL && (copy->has_data || copy->outdated || copy->n_users > 0));
}

/* @skipped: the names that are not to be listed; it gets those that are. */
static void find_reported(const struct search *s, const struct view_node *node,
                          struct sw_strs *skipped)
{
    const Swarm__V1__NodeDescription *d = node->n->description;
    const Swarm__V1__NodeMount *m;
    char path[FOLDER_NAME_BYTES];

    for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
        const Swarm__V1__NodeVolume *volume = d->volumes[i];

        if (!volume->mounted && volume->content != MOUNT_CONTENT(EMPTY) &&
            !sw_backup_is_replaced(volume->name) && !is_recorded(s, node, volume->name) &&
            !sw_strs_has(skipped, volume->name))
            leave_copy(s, volume->name, false);
    }
    for (size_t i = 0; (m = node_mount_at(node->n, i)) != NULL; i++) {
        const struct view_service *service =
            view_as_service(view_by_name(s->v, VIEW_SERVICE, m->service));

        if (service == NULL || m->host_path[0] == '\0' || m->content != MOUNT_CONTENT(HAS_DATA) ||
            m->unchanged || m->remote)
            continue;
        const struct sw_labels labels = service_labels(service->s->spec);

        if (sw_mount_use(&labels, m->target) != SW_MOUNT_DATA ||
            !sw_mount_is_data(&labels, m->target) ||
            is_recorded(s, node, folder_name(m->host_path, path)) || sw_strs_has(skipped, path))
            continue;
        sw_strs_add(skipped, path);
        leave_copy(s, path, false);
    }
}

/* The data of a service that does not follow it has no record. Only the node's report has it, until the node is removed. */
static void find_unrecorded(const struct search *s)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs skipped = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs untied = { 0 };
    bool is_removed = s->is_known;

    view_each(o, s->v, VIEW_SERVICE)
    {
        const Swarm__V1__ServiceSpec *spec = ((const Swarm__V1__Service *)o->msg)->spec;
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
        bool writes = false;

        local_data_of_slot(s->v, spec, o->id, 1, &data);
        for (size_t i = 0; i < data.n_disposable; i++)
            sw_strs_add(&skipped, data.disposable[i]);
        for (size_t i = 0; i < data.n; i++) {
            if (data.flags[i] & LOCAL_NOT_DATA)
                sw_strs_add(&skipped, data.names[i]);
            else
                writes |= (data.flags[i] & LOCAL_WRITABLE) != 0;
        }
        if (writes && !volume_policy_follows(spec) && !mode_is_job(spec))
            sw_strs_add(&untied, spec->annotations->name);
    }
    view_each_node(node, s->v)
    {
        if (!is_named(s, node))
            continue;
        is_removed = false;
        if (volume_node_is_down(node))
            find_reported(s, node, &skipped);
    }
    for (size_t i = 0; is_removed && i < untied.n; i++)
        leave(s, sw_asprintf("it is not known whether service %s had data on %s: if a backup has "
                             "it, run \"swarm volume restore --name NEW %s/VOLUME\"",
                             untied.v[i], s->hostname, s->hostname));
}

/* ---- homes ---- */

/* Adds the restores of an earlier request to the answer, and their volumes to @names. Return: the number of all
 * active restores; SW_E_CONFLICT if @request asks for another backup or node than one of the former. */
static int find_active(const struct search *s, const Swarm__V1__VolumeRestore *request,
                       struct sw_strs *names, struct sw_err *err)
{
    int n = 0;

    resource_each(stored, s->v, RESOURCE_VOLUME_RESTORE)
    {
        const Swarm__V1__VolumeRestore *r = volume_restore_of(s->v, stored);

        n += r->stage < RESTORE_STAGE(COMPLETE);
        if (r->stage >= RESTORE_STAGE(COMPLETE) || strcmp(r->lost_node, s->node) != 0)
            continue;
        /* Planning stores the whole ID of the backup. */
        if (strncmp(r->backup_id, request->backup_id, strlen(request->backup_id)) != 0 ||
            (request->node != 0 && request->node != r->node))
            return sw_err_set(err, SW_E_CONFLICT,
                              "%s is already being restored with another --at or --node: leave "
                              "them out, or first run \"swarm volume restore --cancel %s\"",
                              s->hostname, stored->name);
        (void)json_array_append_new(s->ids, json_string(stored->name));
        for (size_t i = 0; i < r->n_references; i++)
            sw_strs_add(names, volume_restore_name_in(r->references[i]));
    }
    return n;
}

static void find_homes(struct search *s, const struct sw_strs *active)
{
    view_each(o, s->v, VIEW_VOLUME)
    {
        Swarm__V1__Volume *record = o->msg;
        const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(s->v, record->name);
        SW_CLEANUP(sw_free_ptr) char *saved_as = NULL;

        for (size_t i = 0; i < record->n_copies; i++) {
            const Swarm__V1__VolumeCopy *copy = record->copies[i];

            s->is_known |= strcmp(copy->hostname, s->hostname) == 0;
            if (copy->n_users == 0 && !copy->outdated && is_lost(s->v, copy, s->node))
                leave_copy(s, record->name, copy->n_departed > 0);
        }
        if (volume_restore_lost_home(s->v, record, s->node) == NULL ||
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

/* A volume that was moved or restored since the backup is saved under another node. But so is the copy of another
 * replica, also if that has been removed meanwhile. */
static bool may_be_saved_elsewhere(const Swarm__V1__Volume *record,
                                   const Swarm__V1__VolumeCopy *home)
{
    return volume_count_homes(record) == 1 && home->slot == 0 &&
           (home->last_move != 0 || home->identity == NULL || home->identity->imported_ns != 0);
}

/* Names the volume todo[@first] in @r, and all that tasks use with it, which it moves behind it. Return: the index
 * after them. */
static size_t take_group(struct search *s, size_t first, Swarm__V1__VolumeRestore *r)
{
    size_t end = first + 1;

    for (size_t i = first; i < end; i++) {
        const Swarm__V1__Volume *record = s->todo[i];
        const Swarm__V1__VolumeCopy *home = volume_restore_lost_home(s->v, record, s->node);

        pb_add(&r->n_references, &r->references,
               may_be_saved_elsewhere(record, home)
                   ? sw_strdup(record->name)
                   : sw_asprintf("%s/%s", s->hostname, record->name));
        for (size_t k = end; k < s->n_todo; k++) {
            Swarm__V1__Volume *other = s->todo[k];

            if (share_a_slot(home, volume_restore_lost_home(s->v, other, s->node))) {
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

    view_each_node(node, s->v)
    {
        if (!is_named(s, node))
            continue;
        if (!volume_node_is_down(node))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "node %s is not down: if it has just failed, wait until \"swarm node "
                              "ls\" shows Down, and repeat this; if it works, use \"swarm volume "
                              "move\", which loses no writes",
                              s->hostname);
        is_known = true;
    }
    return is_known ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "node %.100s not found", s->hostname);
}

/* Machines from one disk image often have the same hostname, and one of them may be down only for a reboot. */
static int check_one_machine(const struct search *s, struct sw_err *err)
{
    const Swarm__V1__VolumeCopy *first = nullptr;

    view_each(o, s->v, VIEW_VOLUME)
    {
        const Swarm__V1__Volume *record = o->msg;

        for (size_t i = 0; i < record->n_copies; i++) {
            const Swarm__V1__VolumeCopy *copy = record->copies[i];
            const struct view_node *listed;

            if (copy->n_users == 0 || !is_lost(s->v, copy, s->node))
                continue;
            first = first != nullptr ? first : copy;
            listed = view_node(s->v, node_of(copy));
            listed = listed != nullptr ? listed : view_node(s->v, node_of(first));
            if (node_of(copy) != node_of(first) && listed != nullptr)
                return sw_err_set(
                    err, SW_E_CONFLICT,
                    "several machines with the hostname %.100s have data and are down "
                    "or removed: name one by its ID in \"swarm node ls\", such as %s",
                    s->hostname, listed->o->id);
        }
    }
    return 0;
}

static int create_all(struct search *s, const char *id, const Swarm__V1__VolumeRestore *request,
                      struct txn *x, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs active = { 0 };
    int n = find_active(s, request, &active, err);
    size_t next = 0;

    if (n < 0)
        return n;
    if (check_one_machine(s, err) < 0)
        return err->code;
    find_homes(s, &active);
    find_unrecorded(s);
    if (s->n_todo + json_array_size(s->ids) + json_array_size(s->left) == 0)
        return check_node(s, err);
    for (; next < s->n_todo && n < VOLUME_RESTORES_ACTIVE_MAX; n++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = pb_clone(request);
        SW_CLEANUP(sw_free_ptr) char *own = sw_asprintf("%.*s%02d", SW_ID_CHARS - 2, id, n);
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
    const struct view_node *by_id = view_as_node(view_by_id(v, VIEW_NODE, request->lost_node));
    struct search s = { .v = v,
                        .node = request->lost_node,
                        .hostname = by_id != nullptr ? view_node_name(by_id) : request->lost_node,
                        .ids = json_array(),
                        .left = json_array() };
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
