/* SPDX-License-Identifier: Apache-2.0
 *
 * The nodes come first, because the backup of a replicated volume is recorded with the node that was
 * its primary at the time. */
#include "manager/backup/data_places/data_places.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/rules/service/backup.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/volume_name.h"
#include "common/template/service.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/logs/untied.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/project.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

struct entry {
    char *key;
    struct data_place place;
    Swarm__V1__SnapshotVolume *newest_backup; /* of a replicated volume; owned */
};

struct node_search {
    const struct view *view;
    const struct view_node *node;
    struct sw_map *replicated;
    struct sw_map entries; /* by the name of a volume, or by a key that no volume can have */
    struct entry **order;
    size_t n;
    struct sw_map reported; /* by path_key(): the mounts that the node has reported */
    struct sw_strs keys;    /* of @reported */
};

static struct entry *entry_new(struct sw_map *map, const char *key)
{
    struct entry *e = sw_calloc(1, sizeof(*e));

    e->key = sw_strdup(key);
    sw_strmap_set(map, e->key, e);
    return e;
}

static void free_entries(struct sw_map *map)
{
    struct entry *e;

    for (size_t it = 0; (e = sw_map_next(map, &it)) != NULL;) {
        sw_strs_fini(&e->place.services);
        pb_free(e->newest_backup);
        sw_free(e->key);
        sw_free(e);
    }
    sw_map_fini(map);
}

static struct entry *replicated_entry(struct sw_map *map, const char *name)
{
    struct entry *e = sw_strmap_get(map, name);

    return e != NULL ? e : entry_new(map, name);
}

/* Return: the place with @key, which is new unless it has services. */
static struct data_place *place_of(struct node_search *s, const char *key,
                                   enum data_mount_kind kind)
{
    struct entry *e = sw_strmap_get(&s->entries, key);

    if (e == NULL) {
        e = entry_new(&s->entries, key);
        e->place.kind = kind;
        e->place.node = s->node;
        pb_add(&s->n, &s->order, e);
    }
    return &e->place;
}

static void add_writer(struct data_place *p, const struct view_service *service, const char *target)
{
    const struct sw_labels labels = service_labels(service->s->spec);
    const enum sw_mount_use use =
        sw_mount_is_data(&labels, target) ? sw_mount_use(&labels, target) : SW_MOUNT_DISPOSABLE;
    const enum sw_folder_backup choice = backup_choice_of(service->s->spec, target);

    if (p->services.n == 0 || choice > p->choice) {
        p->choice = choice;
        p->target = target;
    }
    p->use = p->services.n == 0 || p->use == use ? use : SW_MOUNT_DATA;
    sw_strs_insert(&p->services, service->s->spec->annotations->name);
}

/* One from before @since_ns is of earlier data with the same name. */
static void set_backup(struct data_place *p, const Swarm__V1__SnapshotVolume *backup,
                       int64_t since_ns)
{
    p->backup = backup;
    p->saved_ns = backup != NULL && backup->saved_ns > since_ns ? backup->saved_ns : 0;
}

static Swarm__V1__MountContent known_content(Swarm__V1__MountContent c)
{
    return c == MOUNT_CONTENT(EMPTY) || c == MOUNT_CONTENT(HAS_DATA) ? c : MOUNT_CONTENT(UNKNOWN);
}

/* ---- the volumes of a node ------------------------------------------------------------------- */

/* A copy that a move, a restore or a user has replaced is kept only as a precaution. */
static bool is_outdated(const struct node_search *s, const char *name)
{
    const Swarm__V1__VolumeCopy *copy =
        volume_copy_on(volume_record(s->view, name), s->node->o->key);

    return copy != NULL && strcmp(volume_copy_state(copy), "outdated") == 0;
}

static void add_volume(struct node_search *s, const Swarm__V1__NodeVolume *volume)
{
    const bool external = volume->mounted || volume->driver[0] != '\0';
    struct data_place *p;

    if (sw_backup_is_replaced(volume->name) || volume_ties_nothing(s->view, volume->name) ||
        volume_is_unwritten_on(s->view, s->node, volume->name))
        return;
    p = place_of(s, volume->name, external ? DATA_MOUNT_EXTERNAL : DATA_MOUNT_NAMED);
    p->volume = volume->name;
    p->remote = external;
    p->content = known_content(volume->content);
}

/* Return: NULL if the node does not list it. */
static struct data_place *find_volume(const struct node_search *s, const char *name)
{
    struct entry *e = sw_strmap_get(&s->entries, name);

    return e != NULL && e->place.kind != DATA_MOUNT_BIND ? &e->place : NULL;
}

static void add_backup(struct node_search *s, const Swarm__V1__SnapshotVolume *backup)
{
    struct data_place *p = find_volume(s, backup->name);
    struct entry *e;

    if (p != NULL && p->kind == DATA_MOUNT_NAMED)
        set_backup(p, backup, 0);
    if (replicated_volume_find(s->view, backup->name) == NULL)
        return;
    e = replicated_entry(s->replicated, backup->name);
    if (e->newest_backup != NULL && e->newest_backup->saved_ns >= backup->saved_ns)
        return;
    pb_free(e->newest_backup);
    e->newest_backup = pb_clone(backup);
}

/* ---- the mounts that a node has reported ----------------------------------------------------- */

static char *path_key(const char *service, const char *target)
{
    return sw_asprintf("%s\n%s", service, target);
}

static struct data_place *place_of_report(struct node_search *s, const Swarm__V1__NodeMount *m)
{
    struct data_place *p = find_volume(s, m->volume);

    if (p != NULL)
        p->kind = DATA_MOUNT_FOLDER;
    else
        p = place_of(s, m->host_path, DATA_MOUNT_BIND);
    p->host_path = m->host_path;
    return p;
}

static void add_report(struct node_search *s, const Swarm__V1__NodeMount *m)
{
    const struct view_service *service =
        view_as_service(view_by_name(s->view, VIEW_SERVICE, m->service));
    struct data_place *p;

    if (m->host_path[0] == '\0') /* an anonymous volume, in a report that 1.9 has stored */
        return;
    if (!m->ended) {
        sw_strs_take(&s->keys, path_key(m->service, m->target));
        sw_strmap_set(&s->reported, s->keys.v[s->keys.n - 1], s);
    }
    if (service == NULL || m->content == MOUNT_CONTENT(SPECIAL) ||
        (m->ended && m->content == MOUNT_CONTENT(EMPTY)))
        return;
    p = place_of_report(s, m);
    p->ended = m->ended && (p->services.n == 0 || p->ended);
    p->unchanged = m->unchanged && (p->services.n == 0 || p->unchanged);
    p->incomplete |= m->incomplete;
    p->remote = m->remote;
    if (p->content != MOUNT_CONTENT(HAS_DATA))
        p->content = known_content(m->content);
    add_writer(p, service, m->target);
}

/* ---- the mounts of its tasks ----------------------------------------------------------------- */

char *data_places_expand(const struct view_task *t, const char *source)
{
    const Swarm__V1__Annotations *service = t->service->s->spec->annotations;
    char slot[24];
    const struct sw_template values = {
        .service_id = t->service->o->id,
        .service_name = service->name,
        .node_id = t->node->o->id,
        .node_hostname = node_hostname(t->node->n),
        .task_id = t->o->id,
        .task_slot = t->t->slot != 0 ? slot : t->node->o->id,
        .labels = service->labels,
        .n_labels = service->n_labels,
    };
    struct sw_err ignored;
    char *name = NULL;

    if (strstr(source, "{{") == NULL)
        return sw_strdup(source);
    (void)snprintf(slot, sizeof(slot), "%" PRIu64, t->t->slot);
    return sw_template_expand(source, &values, &name, &ignored) == 0 ? name : NULL;
}

static void add_volume_mount(struct node_search *s, const struct view_task *t,
                             const Swarm__V1__Mount *m)
{
    SW_CLEANUP(sw_free_ptr) char *name = data_places_expand(t, m->source);
    const char *path = data_mount_host_path(m);
    struct data_place *p = NULL;

    if (name != NULL && data_mount_kind(m) == DATA_MOUNT_NAMED)
        path = bound_volume_path_on(s->node, name);
    if (name != NULL)
        p = m->replicated ? &replicated_entry(s->replicated, name)->place : find_volume(s, name);
    if (p == NULL)
        return;
    if (p->kind == DATA_MOUNT_EXTERNAL && path != NULL) {
        p->kind = DATA_MOUNT_FOLDER;
        p->host_path = path;
        p->remote = false;
    }
    if (!sw_strs_has(&p->services, t->service->s->spec->annotations->name))
        p->unchanged = false;
    /* The copies of a global service have no record. */
    p->unchanged |= volume_mount_is_of_project(m) && p->content == MOUNT_CONTENT(EMPTY);
    add_writer(p, t->service, m->target);
}

static void add_unreported_bind(struct node_search *s, const struct view_task *t,
                                const Swarm__V1__Mount *m)
{
    SW_CLEANUP(sw_free_ptr) char *key = path_key(t->service->s->spec->annotations->name, m->target);
    struct data_place *p;

    if (sw_strmap_get(&s->reported, key) != NULL)
        return;
    p = place_of(s, m->source, DATA_MOUNT_BIND);
    p->ended = false;
    p->unchanged = false;
    p->host_path = m->source;
    add_writer(p, t->service, m->target);
}

/* A slot volume exists only once it is written. */
static void add_slot_volume(struct node_search *s, const struct view_task *t, const char *target)
{
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_slot_volume_name(t->service->s->spec->annotations->name, target, t->t->slot);
    struct data_place *p = find_volume(s, name);

    if (p != NULL)
        add_writer(p, t->service, target);
}

/* A task that has ended shows that its service uses a volume here, as far as it still mounts it. */
static void add_task(struct node_search *s, const struct view_task *t)
{
    const bool ended = status_ended(t->t);
    const Swarm__V1__TaskSpec *spec = ended ? t->service->s->spec->task : view_task_spec(t, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;
    const Swarm__V1__TaskData *data = t->t->status != NULL ? t->t->status->data : NULL;

    for (size_t i = 0; data != NULL && i < data->n_image_volumes; i++)
        add_slot_volume(s, t, data->image_volumes[i]);
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const enum data_mount_kind kind = m->read_only ? DATA_MOUNT_NONE : data_mount_kind(m);

        if (kind == DATA_MOUNT_ANONYMOUS) {
            add_slot_volume(s, t, m->target);
        } else if (kind == DATA_MOUNT_BIND) {
            if (!ended)
                add_unreported_bind(s, t, m);
        } else if (kind != DATA_MOUNT_NONE) {
            add_volume_mount(s, t, m);
        }
    }
}

/* ---- the backups of folders ------------------------------------------------------------------ */

static void add_folder_backups(const struct node_search *s, const Swarm__V1__SnapshotNode *all)
{
    SW_CLEANUP(sw_map_fini) struct sw_map saved = { 0 };

    for (size_t i = 0; i < all->n_volumes; i++) {
        /* A volume of that name would have taken the place of the folder. */
        if (sw_backup_is_bind(all->volumes[i]->name) &&
            find_volume(s, all->volumes[i]->name) == NULL)
            sw_strmap_set(&saved, all->volumes[i]->name, all->volumes[i]);
    }
    for (size_t i = 0; saved.len > 0 && i < s->n; i++) {
        struct data_place *p = &s->order[i]->place;
        SW_CLEANUP(sw_free_ptr) char *name = NULL;

        if (p->host_path == NULL || p->choice == SW_FOLDER_BACKUP_OFF)
            continue;
        name = sw_backup_bind_name(p->host_path);
        set_backup(p, sw_strmap_get(&saved, name), 0);
    }
}

/* ---- steps ----------------------------------------------------------------------------------- */

static size_t visit_node(struct data_places *list, const struct view *v,
                         const struct view_node *node, const struct data_places_visitor *visitor)
{
    const Swarm__V1__NodeDescription *d = node->n->description;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotNode *saved = backup_node_volumes(v, node);
    struct node_search s = { .view = v, .node = node, .replicated = &list->replicated };
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
        const char *name = d->volumes[i]->name;

        if (!is_outdated(&s, name))
            add_volume(&s, d->volumes[i]);
        else if (!volume_node_is_down(node) && moving_volume_find(v, name, 0) == NULL)
            sw_strs_take(&list->outdated, sw_asprintf("%s/%s", view_node_name(node), name));
    }
    for (size_t i = 0; i < saved->n_volumes; i++)
        add_backup(&s, saved->volumes[i]);
    for (size_t i = 0; (m = node_mount_at(node->n, i)) != NULL; i++)
        add_report(&s, m);
    node_each_task(t, node)
    {
        if (t->service != NULL)
            add_task(&s, t);
    }
    add_folder_backups(&s, saved);
    for (size_t i = 0; i < s.n; i++)
        visitor->on_place(visitor->arg, &s.order[i]->place);
    if (d != NULL && (!local_volume_list_is_complete(node) || node_mounts_are_truncated(node->n)))
        visitor->on_gap(visitor->arg, node);
    free_entries(&s.entries);
    sw_free(s.order);
    sw_map_fini(&s.reported);
    sw_strs_fini(&s.keys);
    return 1 + s.n + saved->n_volumes + node->n_tasks;
}

static bool has_two_current_copies(const char *state)
{
    return strcmp(state, "protected") == 0 || strcmp(state, "pinned") == 0 ||
           strcmp(state, "switching") == 0;
}

static void visit_replicated(struct data_places *list, const struct view *v,
                             const Swarm__V1__Resource *stored,
                             const struct data_places_visitor *visitor)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, stored->name);
    struct entry *e;

    if (record == NULL || record->config->state == REPLICA_STATE(REMOVING))
        return;
    e = replicated_entry(&list->replicated, stored->name);
    e->place.kind = DATA_MOUNT_REPLICATED;
    e->place.volume = stored->name;
    e->place.replication = replicated_volume_state(v, record);
    e->place.has_standby = has_two_current_copies(e->place.replication);
    set_backup(&e->place, e->newest_backup, (int64_t)stored->meta->created_ns);
    visitor->on_place(visitor->arg, &e->place);
}

size_t data_places_step(struct data_places *list, const struct view *v,
                        const struct data_places_visitor *visitor)
{
    const Swarm__V1__Resource *stored;

    if (!list->nodes_done) {
        const struct view_node *node = view_as_node(view_after(v, VIEW_NODE, list->key));

        list->nodes_done = node == NULL;
        list->key = node != NULL ? node->o->key : 0;
        return node != NULL ? visit_node(list, v, node, visitor) : 1;
    }
    stored = resource_after(v, RESOURCE_REPLICATED_VOLUME, list->key);
    if (stored == NULL)
        return 0;
    list->key = stored->meta->key;
    visit_replicated(list, v, stored, visitor);
    return 1;
}

void data_places_fini(struct data_places *list)
{
    free_entries(&list->replicated);
    sw_strs_fini(&list->outdated);
}
