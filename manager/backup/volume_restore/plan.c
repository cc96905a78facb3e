/* SPDX-License-Identifier: Apache-2.0
 * plan.c - decide which entries of a manifest a restore takes, and which node gets them. */
#include <assert.h>
#include <string.h>

#include "common/backup/choice.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/placement.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/mount.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

#define ENTRY_MAX_BYTES 16384 /* so that the record fits in a transaction */

struct item {
    const char *name;                      /* on the target; borrowed from the record */
    const Swarm__V1__ManifestEntry *entry; /* NULL for an empty volume */
    const Swarm__V1__VolumeCopy *replaced; /* the current copy whose place it takes, or NULL */
};

struct plan {
    const struct view *v;
    const Swarm__V1__Manifest *manifest;
    const struct restore_capacity *capacity; /* or NULL */
    Swarm__V1__VolumeRestore *r;
    struct item items[VOLUME_RESTORE_VOLUMES_MAX]; /* as r->volumes */
    const struct view_node *target;
};

static bool same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static bool is_planned(const struct plan *p, const char *name)
{
    for (size_t i = 0; i < p->r->n_volumes; i++) {
        if (strcmp(p->r->volumes[i]->name, name) == 0)
            return true;
    }
    return false;
}

/* Return: NULL if that node has been removed. */
static const struct view_node *source_of(const struct plan *p,
                                         const Swarm__V1__ManifestEntry *entry)
{
    assert(entry != NULL); /* empty volumes are added after the node is chosen */
    return view_as_node(view_by_id(p->v, VIEW_NODE, entry->node_id));
}

/* Return: NULL unless @name is a replicated volume whose primary works. */
static const struct view_node *primary_of(const struct plan *p, const char *name)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(p->v, name);

    return record != NULL && !replicated_volume_is_lost(record)
               ? view_node(p->v, record->config->primary)
               : NULL;
}

/* ---- the entries ----------------------------------------------------------------------------- */

static bool is_meant(const Swarm__V1__ManifestEntry *entry, const char *reference)
{
    return backup_entry_matches(entry, reference) && manifest_has_item(entry);
}

/* Of several copies, the current one is meant, unless a service has left data in another. The copies of a
 * replicated volume are from successive primaries, so the newest is meant. */
static int find_entry(const struct plan *p, const char *reference,
                      const Swarm__V1__ManifestEntry **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf choices = SW_BUF_INIT;
    const Swarm__V1__ManifestEntry *any = NULL, *used = NULL, *replicated = NULL;
    size_t n = 0, n_used = 0;

    for (size_t i = 0; i < p->manifest->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *entry = p->manifest->volumes[i];
        const char *state = entry->copy_state;

        if (!is_meant(entry, reference))
            continue;
        if (same(entry->driver, REPLICATED_DRIVER) &&
            (replicated == NULL ||
             manifest_time_ns(entry->captured_at) >= manifest_time_ns(replicated->captured_at)))
            replicated = entry;
        any = entry;
        sw_buf_printf(&choices, "%s%s/%s (%s)", n++ > 0 ? ", " : "",
                      strchr(reference, '/') != NULL ? entry->node_id : entry->hostname,
                      entry->name, state[0] != '\0' ? state : "unused");
        if (manifest_is_home(entry) || strcmp(state, "diverged") == 0) {
            used = entry;
            n_used++;
        }
    }
    if (n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "backup %s has no volume %s", p->r->backup_id,
                          reference);
    if (n > 1 && n_used != 1 && replicated == NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "backup %s has several copies of %s; name one of them: %s",
                          p->r->backup_id, reference, sw_buf_str(&choices));
    *out = replicated != NULL ? replicated : n == 1 ? any : used;
    return 0;
}

/* Return: the current copy of the slots that had the data of @entry, or NULL. */
static const Swarm__V1__VolumeCopy *find_replaced(const struct plan *p,
                                                  const Swarm__V1__ManifestEntry *entry)
{
    const Swarm__V1__Volume *record = volume_record(p->v, entry->name);
    const Swarm__V1__VolumeCopy *only = NULL, *successor = NULL;
    size_t n_current = 0;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const bool is_source = same(entry->hostname, copy->hostname);

        if (copy->n_users > 0) {
            only = copy;
            n_current++;
        }
        if (is_source && copy->n_users > 0)
            return copy;
        /* An entry has no state if no service followed the volume when it was saved. */
        if (is_source && same(entry->copy_state, "") &&
            strcmp(volume_copy_state(copy), "unused") == 0)
            return NULL;
        if (is_source && copy->n_departed > 0)
            successor = volume_copy_of(record, (struct volume_slot){ copy->departed[0]->service,
                                                                     copy->departed[0]->slots[0] });
    }
    if (successor != NULL)
        return successor;
    /* A copy that no replica had used, such as that of a global service, replaces only itself. */
    return n_current == 1 && !same(entry->copy_state, "unused") ? only : NULL;
}

static int add_item(struct plan *p, struct item item, struct sw_err *err)
{
    json_auto_t *stored = codec_write(&manifest_entry_codec, item.entry);
    char text[ENTRY_MAX_BYTES] = "";
    Swarm__V1__RestoredVolume *volume;

    if (is_planned(p, item.name))
        return sw_err_set(err, SW_E_CONFLICT, "volume %s is named twice", item.name);
    if (p->r->n_volumes == VOLUME_RESTORE_VOLUMES_MAX)
        return sw_err_set(err, SW_E_PRECONDITION, "the tasks have more than %d volumes",
                          VOLUME_RESTORE_VOLUMES_MAX);
    if (moving_volume_find(p->v, item.name, 0) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s is being moved: see \"swarm volume moves\"", item.name);
    (void)json_object_del(stored, "ReplicaHostNames");
    if (stored != NULL && json_dumpb(stored, NULL, 0, JSON_COMPACT) >= sizeof(text)) {
        (void)json_object_del(stored, "Labels");
        pb_add(&p->r->n_notes, &p->r->notes,
               sw_asprintf("the labels of volume %s are too large to restore", item.name));
    }
    if (stored != NULL && json_dumpb(stored, text, sizeof(text) - 1, JSON_COMPACT) >= sizeof(text))
        return sw_err_set(err, SW_E_PRECONDITION, "the manifest's entry for %s is too large",
                          item.name);
    volume = pb_new(&swarm__v1__restored_volume__descriptor);
    pb_set_string(&volume->name, item.name);
    pb_set_string(&volume->entry, text);
    pb_set_string(&volume->replaces, item.replaced != NULL ? item.replaced->hostname : "");
    volume->saved_ns = item.entry != NULL ? manifest_time_ns(item.entry->captured_at) : 0;
    volume->replicated = primary_of(p, item.name) != NULL;
    if (item.entry != NULL && p->r->path[0] == '\0') {
        for (size_t i = 0; i < SW_MIN(item.entry->n_host_names, HOST_NAMES_SAVED); i++)
            pb_add(&volume->n_host_names, &volume->host_names, pb_clone(item.entry->host_names[i]));
    }
    item.name = volume->name;
    p->items[p->r->n_volumes] = item;
    pb_add(&p->r->n_volumes, &p->r->volumes, volume);
    return 0;
}

/* ---- the node -------------------------------------------------------------------------------- */

/* Return: a node that has the volume, or NULL. */
static const struct view_node *find_holder(const struct plan *p, const char *name)
{
    view_each_node(node, p->v)
    {
        if (local_volume_on(node, name) != NULL)
            return node;
    }
    return NULL;
}

/* Return: the node on which the volume belongs; NULL if that is down or was removed. */
static const struct view_node *home_of(const struct plan *p, const struct item *item)
{
    const Swarm__V1__VolumeCopy *copy = item->replaced;
    const struct view_node *home = source_of(p, item->entry);

    if (primary_of(p, item->name) != NULL)
        return primary_of(p, item->name);
    if (replicated_volume_find(p->v, item->name) != NULL)
        return NULL;
    if (copy != NULL)
        home = view_node(p->v, copy->node != 0 ? copy->node : copy->former_node);
    return volume_node_is_down(home) ? NULL : home;
}

static bool mounts_replicated(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (c->mounts[i]->replicated &&
            replicated_source_yields(v, spec, c->mounts[i]->source, name))
            return true;
    }
    return false;
}

/* A replicated volume that is lost is restored as a local one, whose node becomes its new primary. */
static int check_new_primary(const struct plan *p, const char *name, const struct view_node *node,
                             struct sw_err *err)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(p->v, name);

    if (!replicated_volume_is_lost(record))
        return 0;
    if (replicated_volume_is_member(record, node->o->key))
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "node %s has a copy of volume %s; promote that, or remove the volume first",
            view_node_name(node), name);
    view_each_service(service, p->v)
    {
        const Swarm__V1__Service *s = service->s;

        if (mounts_replicated(p->v, s->spec, name) &&
            !volume_drain_allows(s->spec->task, view_node_msg(node)))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "the constraints of service %s exclude node %s",
                              s->spec->annotations->name, view_node_name(node));
    }
    return 0;
}

static int check_node(const struct plan *p, const struct view_node *node, struct sw_err *err)
{
    if (volume_node_is_down(node))
        return sw_err_set(err, SW_E_PRECONDITION, "node %s is down", view_node_name(node));
    for (size_t i = 0; i < p->r->n_volumes; i++) {
        const Swarm__V1__VolumeCopy *copy = p->items[i].replaced;
        const Swarm__V1__Volume *record = volume_record(p->v, p->r->volumes[i]->name);
        const struct view_node *primary = primary_of(p, p->r->volumes[i]->name);

        if (check_new_primary(p, p->r->volumes[i]->name, node, err) < 0)
            return err->code;
        if (primary != NULL && primary != node)
            return sw_err_set(err, SW_E_PRECONDITION,
                              "volume %s is replicated, and can only be restored on its primary %s",
                              p->r->volumes[i]->name, view_node_name(primary));
        if (copy == NULL || copy->node == node->o->key)
            continue;
        if (node_is_drained(node->n))
            return sw_err_set(err, SW_E_PRECONDITION, "node %s is drained", view_node_name(node));
        for (size_t k = 0; k < copy->n_users; k++) {
            const struct view_service *s = volume_user_service(p->v, record, copy->users[k]);

            if (s != NULL && !volume_drain_allows(s->s->spec->task, view_node_msg(node)))
                return sw_err_set(err, SW_E_PRECONDITION,
                                  "the constraints of service %s exclude node %s",
                                  s->s->spec->annotations->name, view_node_name(node));
        }
    }
    return 0;
}

/* A node that has a volume of that name may have another replica's data, so only a user who names the volume can
 * choose it. */
static int check_substitute(const struct plan *p, const struct view_node *node, struct sw_err *err)
{
    for (size_t i = 0; i < p->r->n_volumes; i++) {
        const Swarm__V1__VolumeCopy *copy =
            volume_copy_on(volume_record(p->v, p->r->volumes[i]->name), node->o->key);

        /* The node's list can be minutes late. */
        if (local_volume_on(node, p->r->volumes[i]->name) != NULL ||
            (copy != NULL && copy->n_users > 0 && copy->has_data))
            return sw_err_set(err, SW_E_CONFLICT, "node %s has another volume named %s",
                              view_node_name(node), p->r->volumes[i]->name);
    }
    return check_node(p, node, err);
}

static const char *node_group_of(const struct view_service *s)
{
    const char *group = view_label(s->s->spec->annotations, SW_LABEL_NODE_GROUP);

    return group != NULL ? group : "";
}

/* Adds the names of the services that use the volumes, and their node groups. */
static void find_users(const struct plan *p, struct sw_strs *services, struct sw_strs *groups)
{
    for (size_t i = 0; i < p->r->n_volumes; i++) {
        const Swarm__V1__VolumeCopy *copy = p->items[i].replaced;

        for (size_t k = 0; copy != NULL && k < copy->n_users; k++) {
            const struct view_service *s =
                volume_user_service(p->v, volume_record(p->v, p->items[i].name), copy->users[k]);

            if (s != NULL)
                sw_strs_insert(services, s->o->name);
            if (s != NULL && node_group_of(s)[0] != '\0')
                sw_strs_insert(groups, node_group_of(s));
        }
    }
}

/* The tasks must follow the data, so this keeps replicas apart and a node group together. */
static uint64_t cost_of(const struct view_node *node, const struct sw_strs *services,
                        const struct sw_strs *groups)
{
    bool has_replica = false, has_group = false;
    uint64_t n = 1;

    node_each_task(t, node)
    {
        if (t->service == NULL || !status_wanted(t->t))
            continue;
        n++;
        has_replica |= sw_strs_has(services, t->service->o->name);
        has_group |= sw_strs_has(groups, node_group_of(t->service));
    }
    return (uint64_t)has_replica << 33 | (uint64_t)!has_group << 32 | n;
}

/* The report does not say which file system has the volumes, so each must have room. */
static bool has_room(const struct plan *p, const struct view_node *node)
{
    const Swarm__V1__NodeUsage *usage = p->capacity->node_usage(p->capacity->arg, node->o->key);
    uint64_t left = UINT64_MAX;

    for (size_t i = 0; usage != NULL && i < usage->n_file_systems; i++)
        left = SW_MIN(left, usage->file_systems[i]->available_bytes);
    for (size_t i = 0; i < p->r->n_volumes; i++) {
        const uint64_t bytes = (uint64_t)SW_MAX(p->items[i].entry->bytes, 0);

        if (bytes > left)
            return false;
        left -= bytes;
    }
    return true;
}

static bool can_run(const struct plan *p, const struct view_node *node,
                    const struct sw_strs *services)
{
    struct scheduler *s = p->capacity->scheduler(p->capacity->arg);
    SW_CLEANUP(sw_free_ptr)
    struct inspect_member *members = sw_calloc(services->n + 1, sizeof(*members));
    struct sw_err ignored;

    for (size_t i = 0; i < services->n; i++)
        members[i] =
            (struct inspect_member){ view_by_name(p->v, VIEW_SERVICE, services->v[i])->key, true };
    return s == NULL || !inspect_load(s, p->v) ||
           inspect_group(s, p->v, members, services->n, node->o->key, &ignored) == 0;
}

/* More than any cost_of(). Neither shortage is a refusal, because the data is better restored than not. */
static uint64_t cost_of_shortage(const struct plan *p, const struct view_node *node,
                                 const struct sw_strs *services)
{
    return p->capacity == NULL
               ? 0
               : (uint64_t)!has_room(p, node) << 35 | (uint64_t)!can_run(p, node, services) << 34;
}

/* Prefers a reinstalled machine with the former hostname. Among equals, the fewest tasks decide. */
static int choose_substitute(struct plan *p, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs services = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs groups = { 0 };
    struct sw_err why = { .msg = "no node is active" };
    uint64_t lowest = UINT64_MAX;

    assert(p->items[0].entry != NULL);
    find_users(p, &services, &groups);
    view_each_node(node, p->v)
    {
        uint64_t cost = same(p->items[0].entry->hostname, view_node_name(node))
                            ? 0
                            : cost_of(node, &services, &groups);

        if (cost < lowest)
            cost |= cost_of_shortage(p, node, &services);
        if (cost < lowest && !volume_node_is_down(node) && node_is_active(node->n) &&
            check_substitute(p, node, &why) == 0) {
            p->target = node;
            lowest = cost;
        }
    }
    if (p->target == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the node of %s is gone, and no other is suitable (%s); see also --node",
                          p->r->references[0], why.msg);
    return 0;
}

static int choose_target(struct plan *p, struct sw_err *err)
{
    p->target = view_node(p->v, p->r->node);
    if (p->r->node != 0 && p->target == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node was removed");
    for (size_t i = 0; p->r->node == 0 && i < p->r->n_volumes; i++) {
        const struct view_node *home = home_of(p, &p->items[i]);

        if (home != NULL && p->target != NULL && home != p->target)
            return sw_err_set(err, SW_E_CONFLICT,
                              "the volumes are on different nodes: restore them separately");
        if (home != NULL)
            p->target = home;
    }
    if (p->target == NULL)
        return choose_substitute(p, err);
    return (p->r->lost_node[0] != '\0' ? check_substitute : check_node)(p, p->target, err);
}

/* ---- the other volumes of the same tasks ----------------------------------------------------- */

static int add_companion(struct plan *p, const struct item *of, const char *name,
                         const Swarm__V1__VolumeCopy *copy, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *reference = sw_asprintf("%s/%s", of->entry->node_id, name);
    struct item item = { .name = name, .replaced = copy };
    struct sw_err absent;

    if (copy == NULL || !copy->has_data || is_planned(p, name) || copy->node == p->target->o->key)
        return 0;
    if (!volume_copy_is_unavailable(p->v, copy))
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "the same tasks also use volume %s on %s: restore it too, or restore in place "
            "and then use \"swarm volume move\"",
            name, copy->hostname);
    if (local_volume_on(p->target, name) != NULL)
        return 0;
    if (p->r->lost_node[0] != '\0')
        return sw_err_set(err, SW_E_PRECONDITION, "the same tasks also use volume %s on %s", name,
                          copy->hostname);
    if (find_entry(p, reference, &item.entry, &absent) < 0)
        pb_add(
            &p->r->n_notes, &p->r->notes,
            sw_asprintf("the tasks also use volume %s, which is not in the backup and starts empty",
                        name));
    return add_item(p, item, err);
}

/* Tasks can change their node only with all their volumes. */
static int add_companions_of(struct plan *p, const struct item *item,
                             const Swarm__V1__VolumeUser *user, struct sw_err *err)
{
    const struct view_service *s = volume_user_service(p->v, volume_record(p->v, item->name), user);

    for (size_t k = 0; s != NULL && k < user->n_slots; k++) {
        const struct volume_slot slot = { user->service, user->slots[k] };
        SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

        local_volumes_of_slot(p->v, s->s->spec, s->o->id, slot.number, &volumes);
        for (size_t i = 0; i < volumes.n; i++) {
            const Swarm__V1__VolumeCopy *copy =
                volume_copy_of(volume_record(p->v, volumes.names[i]), slot);

            if (add_companion(p, item->entry != NULL ? item : &p->items[0], volumes.names[i], copy,
                              err) < 0)
                return err->code;
        }
    }
    return 0;
}

static int add_companions(struct plan *p, struct sw_err *err)
{
    for (size_t i = 0; i < p->r->n_volumes; i++) {
        const Swarm__V1__VolumeCopy *copy = p->items[i].replaced;

        for (size_t k = 0; copy != NULL && copy->node != p->target->o->key && k < copy->n_users;
             k++) {
            if (add_companions_of(p, &p->items[i], copy->users[k], err) < 0)
                return err->code;
        }
    }
    return check_node(p, p->target, err);
}

/* It cannot be restored in place, so it is no reason to refuse. */
static void note_mount(const struct plan *p, const Swarm__V1__ManifestEntry *entry)
{
    SW_CLEANUP(sw_free_ptr)
    char *note = sw_asprintf("the containers also write to %s, which stays as it is", entry->name);

    for (size_t i = 0; i < p->r->n_notes; i++) {
        if (strcmp(p->r->notes[i], note) == 0)
            return;
    }
    pb_add(&p->r->n_notes, &p->r->notes, sw_steal(note));
}

/* A database whose tables and log are from different times is corrupt. */
static int check_group(const struct plan *p, const struct item *item, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf others = SW_BUF_INIT;
    const char *group = item->entry->group;

    for (size_t i = 0; i < p->manifest->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *entry = p->manifest->volumes[i];

        if (group[0] != '\0' && same(entry->group, group) &&
            same(entry->node_id, item->entry->node_id) && !entry->live &&
            !is_planned(p, entry->name)) {
            if (sw_backup_is_mount(entry->name))
                note_mount(p, entry);
            else
                sw_buf_printf(&others, " %s", entry->name);
        }
    }
    if (others.len == 0 || item->entry->live)
        return 0;
    return sw_err_set(
        err, SW_E_PRECONDITION,
        "the containers of volume %s also write to other volumes; add --only to leave those "
        "as they are, or name them too:%s",
        item->name, sw_buf_str(&others));
}

/* ---- the plan -------------------------------------------------------------------------------- */

/* When the node with the data has been removed, newer backups may still have a stale copy from another node. */
static int check_not_stale(const struct plan *p, const char *reference,
                           const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    const Swarm__V1__Volume *record =
        strchr(reference, '/') == NULL ? volume_record(p->v, reference) : NULL;

    if (record == NULL ||
        (!same(entry->copy_state, "outdated") && !same(entry->copy_state, "unused") &&
         !same(entry->copy_state, "unwritten")))
        return 0;
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->n_users + copy->n_departed > 0 && copy->has_data &&
            !same(entry->hostname, copy->hostname))
            return sw_err_set(
                err, SW_E_CONFLICT,
                "backup %s has only the %s copy %s/%s: name that, or %s/%s for the last "
                "backup of the copy that was in use",
                p->r->backup_id, entry->copy_state, entry->hostname, reference, copy->hostname,
                reference);
    }
    return 0;
}

/* A node without a copy of a replicated volume can have an unrelated local one of that name. */
static int check_not_namesake(const struct plan *p, const char *reference,
                              const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    if (strchr(reference, '/') != NULL || replicated_volume_find(p->v, reference) == NULL ||
        same(entry->driver, REPLICATED_DRIVER) || manifest_is_home(entry))
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "backup %s has only the unused local volume %s/%s: name that, or choose a "
                      "backup of the replicated one with --at",
                      p->r->backup_id, entry->hostname, reference);
}

static int add_reference(struct plan *p, const char *reference, struct sw_err *err)
{
    struct item item = { .name = p->r->new_name };
    const struct view_node *holder;

    if (find_entry(p, reference, &item.entry, err) < 0 ||
        check_not_stale(p, reference, item.entry, err) < 0 ||
        check_not_namesake(p, reference, item.entry, err) < 0)
        return err->code;
    if (sw_backup_is_mount(item.name[0] != '\0' ? item.name : item.entry->name))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "a bind mount or an anonymous volume can only be restored as a new "
                          "volume: choose a name of your own with --name");
    if (item.name[0] == '\0') {
        item.name = item.entry->name;
        item.replaced =
            replicated_volume_find(p->v, item.name) == NULL ? find_replaced(p, item.entry) : NULL;
    } else if (replicated_volume_find(p->v, item.name) != NULL) {
        return sw_err_set(err, SW_E_CONFLICT, "a replicated volume is already named %s", item.name);
    } else if ((holder = find_holder(p, item.name)) != NULL) {
        return sw_err_set(err, SW_E_CONFLICT, "node %s already has a volume named %s",
                          view_node_name(holder), item.name);
    }
    return add_item(p, item, err);
}

static bool has_id_of(const Swarm__V1__ManifestEntry *entry, const Swarm__V1__VolumeCopy *copy)
{
    return copy->id != 0 && sw_uint_or(entry->copy_id, 0) == copy->id;
}

/* A move keeps the ID. Return: the one entry in which @home was saved as a home, on whichever node; or NULL. */
static const Swarm__V1__ManifestEntry *
find_by_id(const struct plan *p, const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *home)
{
    const Swarm__V1__ManifestEntry *found = nullptr;
    size_t n = 0;

    for (size_t i = 0; i < record->n_copies; i++) {
        /* "volume use" has given another replica the copy that a move had left behind. */
        if (record->copies[i] != home && record->copies[i]->n_users > 0 &&
            record->copies[i]->id == home->id)
            return nullptr;
    }
    for (size_t i = 0; i < p->manifest->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *entry = p->manifest->volumes[i];

        if (is_meant(entry, record->name) && manifest_is_home(entry) && has_id_of(entry, home)) {
            found = entry;
            n++;
        }
    }
    return n == 1 ? found : nullptr;
}

/* With a home for each replica, a copy with another ID may be that of another replica, which was on this node then. */
static bool may_be_of_other_replica(const Swarm__V1__ManifestEntry *entry,
                                    const Swarm__V1__Volume *record,
                                    const Swarm__V1__VolumeCopy *home)
{
    return (volume_count_homes(record) > 1 || home->slot > 1) && home->id != 0 &&
           sw_uint_or(entry->copy_id, 0) != 0 && !has_id_of(entry, home);
}

/* Rule 10. */
static int add_lost(struct plan *p, const char *reference, struct sw_err *err)
{
    const char *name = volume_restore_name_in(reference), *lost = p->r->lost_node;
    const Swarm__V1__Volume *record = volume_record(p->v, name);
    SW_CLEANUP(sw_free_ptr) char *there = sw_asprintf("%s/%s", lost, name);
    const char *const choices[] = { there, reference };
    struct item item = { .name = name };
    struct sw_err absent;

    if (p->r->new_name[0] != '\0') /* only a damaged record has both */
        return sw_err_set(err, SW_E_INVALID, "a lost node's volumes keep their names");
    item.replaced = volume_restore_lost_home(p->v, record, lost);
    if (item.replaced == NULL)
        return sw_err_set(err, SW_E_CONFLICT, "%s has returned, or is no longer the home of %s",
                          lost, name);
    if ((item.entry = find_by_id(p, record, item.replaced)) != nullptr)
        return add_item(p, item, err);
    /* Otherwise, what its tasks have used before this copy. */
    for (size_t i = 0; i < SW_ARRAY_LEN(choices); i++) {
        if (find_entry(p, choices[i], &item.entry, &absent) < 0 ||
            !(manifest_is_home(item.entry) || has_id_of(item.entry, item.replaced)))
            continue;
        if (may_be_of_other_replica(item.entry, record, item.replaced))
            return sw_err_set(err, SW_E_CONFLICT,
                              "backup %s has another copy of %s than the lost one, perhaps that of "
                              "another replica: to use it anyway, run \"swarm volume restore --at "
                              "%s %s/%s\"",
                              p->r->backup_id, name, p->r->backup_id, item.entry->hostname, name);
        return add_item(p, item, err);
    }
    return sw_err_set(err, SW_E_NOT_FOUND, "backup %s lacks %s", p->r->backup_id, there);
}

/* A restored copy beside the home would hold the volume, and so stop its tasks. */
static int check_not_beside_home(const struct plan *p, struct sw_err *err)
{
    for (size_t i = 0; p->r->new_name[0] == '\0' && i < p->r->n_volumes; i++) {
        const char *name = p->items[i].name;
        const Swarm__V1__Volume *record = volume_record(p->v, name);
        const Swarm__V1__VolumeCopy *there = volume_copy_on(record, p->target->o->key);

        if (p->items[i].replaced == NULL && replicated_volume_find(p->v, name) == NULL &&
            volume_has_current_copy(record) && (there == NULL || there->n_users == 0))
            return sw_err_set(err, SW_E_CONFLICT,
                              "tasks use another copy of %s than this one: restore it with --name, "
                              "or replace theirs by naming its node with --node",
                              name);
    }
    return 0;
}

/* A volume that has only one path of its data must never become the one that tasks use. */
static int check_path(const struct plan *p, struct sw_err *err)
{
    const struct item *item = &p->items[0];

    if (p->r->path[0] == '\0' || p->r->new_name[0] != '\0')
        return 0;
    if (replicated_volume_find(p->v, item->name) != NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s is replicated, so a path can be restored only with --name",
                          item->name);
    if (local_volume_on(p->target, item->name) == NULL ||
        (item->replaced != NULL && item->replaced->node != p->target->o->key))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "a path is restored into the current copy of volume %s, which node %s "
                          "does not have: use --name, or restore the whole volume",
                          item->name, view_node_name(p->target));
    return 0;
}

static void add_warnings(const struct plan *p)
{
    const Swarm__V1__Manifest *m = p->manifest;
    Swarm__V1__VolumeRestore *r = p->r;
    bool stale = false;

    for (size_t i = 0; i < m->n_notes; i++)
        pb_add(&r->n_warnings, &r->warnings, sw_strdup(m->notes[i]));
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *entry = p->items[i].entry;

        if (entry == NULL || entry->error[0] == '\0')
            continue;
        stale = true;
        pb_add(&r->n_warnings, &r->warnings,
               sw_asprintf("backup %s is partial, and has volume %s only as of %.19sZ: %s", m->id,
                           entry->name, entry->captured_at, entry->error));
    }
    if (!m->complete && !stale)
        pb_add(&r->n_warnings, &r->warnings,
               sw_asprintf("backup %s is partial: it could not save another volume or an image",
                           m->id));
}

/* Rule 4. The first @n_named volumes are those of the request. */
static void assert_only_named_data_is_replaced(const struct plan *p, size_t n_named)
{
    for (size_t i = 0; i < p->r->n_volumes; i++) {
        if (i >= n_named || p->r->new_name[0] != '\0')
            assert(local_volume_on(p->target, p->items[i].name) == NULL);
        if (i >= n_named)
            assert(volume_copy_is_unavailable(p->v, p->items[i].replaced));
    }
}

int volume_restore_plan(const struct view *v, const Swarm__V1__Manifest *manifest,
                        const struct restore_capacity *capacity, Swarm__V1__VolumeRestore *r,
                        struct sw_err *err)
{
    struct plan p = { .v = v, .manifest = manifest, .capacity = capacity, .r = r };

    while (r->n_volumes > 0) /* items[] has the same positions */
        pb_free(r->volumes[--r->n_volumes]);
    pb_set_string(&r->backup_id, manifest->id);
    if (manifest->n_doubts > 0)
        return sw_err_set(err, SW_E_CONFLICT, "%s", manifest->doubts[0]);
    for (size_t i = 0; i < r->n_references; i++) {
        if ((r->lost_node[0] != '\0' ? add_lost : add_reference)(&p, r->references[i], err) < 0)
            return err->code;
    }
    if (choose_target(&p, err) < 0 || check_not_beside_home(&p, err) < 0 ||
        check_path(&p, err) < 0 || add_companions(&p, err) < 0)
        return err->code;
    for (size_t i = 0; !r->only && r->new_name[0] == '\0' && r->path[0] == '\0' && i < r->n_volumes;
         i++) {
        if (p.items[i].entry != NULL && check_group(&p, &p.items[i], err) < 0)
            return err->code;
    }
    assert_only_named_data_is_replaced(&p, r->n_references);
    add_warnings(&p);
    r->node = p.target->o->key;
    pb_set_string(&r->hostname, view_node_name(p.target));
    r->stage = RESTORE_STAGE(RESTORING);
    return 0;
}
