/* SPDX-License-Identifier: Apache-2.0
 * data.c - everything that holds data, and what protects it against the loss of a node.
 *
 * The nodes come first, because the backup of a replicated volume is recorded with the node that was
 * its primary at the time. */
#include <string.h>

#include "common/rules/service/backup.h"
#include "manager/api/backup/status_json.h"
#include "manager/api/status/sections.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/status/why/text.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

#define WORK_OF_VOLUME (4 * API_WORK_OBJECT)

static json_t *new_item(const char *type, const char *name, const struct view_node *node)
{
    json_t *o = json_pack("{s:s,s:[]}", "Type", type, "Protection");

    status_set_text(o, "Name", name);
    if (node != NULL) {
        status_set_text(o, "NodeID", node->o->id);
        status_set_text(o, "Hostname", volume_node_name(node));
    }
    return o;
}

static void add_protection(json_t *item, const char *protection)
{
    (void)json_array_append_new(json_object_get(item, "Protection"), json_string(protection));
}

/* @backup may be NULL. One from before @since_ns is of earlier data with the same name. */
static void add_backup(json_t *item, const Swarm__V1__SnapshotVolume *backup, int64_t since_ns)
{
    if (backup == NULL)
        return;
    if (backup->error[0] != '\0')
        (void)json_object_set_new(item, "BackupFailed", json_true());
    if (backup->excluded[0] != '\0')
        (void)json_object_set_new(item, "BackupExcluded", json_true());
    if (backup->saved_ns <= since_ns)
        return;
    api_set_time(item, "SavedAt", (uint64_t)backup->saved_ns);
    if (backup->excluded[0] == '\0')
        add_protection(item, "backup");
}

/* ---- local volumes --------------------------------------------------------------------------- */

/* A copy that a move, a restore or a user has replaced is kept only as a precaution. */
static bool is_replaced(const struct view *v, const struct view_node *node, const char *name)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(v, name), node->o->key);

    return sw_backup_is_replaced(name) ||
           (copy != NULL && strcmp(volume_copy_state(copy), "outdated") == 0);
}

static json_t *local_item(const struct view_node *node, const Swarm__V1__NodeVolume *volume,
                          const Swarm__V1__SnapshotVolume *backup)
{
    json_t *item = new_item("volume", volume->name, node);

    if (volume_node_is_down(node))
        (void)json_object_set_new(item, "NodeDown", json_true());
    if (volume->mounted || volume->driver[0] != '\0')
        (void)json_object_set_new(item, "External", json_true());
    else
        add_backup(item, backup, 0);
    return item;
}

static void remember_backup(struct status_data *s, const Swarm__V1__SnapshotVolume *backup)
{
    Swarm__V1__SnapshotVolume *known = sw_strmap_get(&s->backups, backup->name);

    if (known != NULL && known->saved_ns >= backup->saved_ns)
        return;
    pb_free(sw_strmap_del(&s->backups, backup->name));
    known = pb_clone(backup);
    sw_strmap_set(&s->backups, known->name, known);
}

static void add_node(struct status_data *s, struct api_list *l, const struct view_node *node)
{
    const struct view *v = l->a->view;
    const Swarm__V1__NodeDescription *d = node->n->description;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotNode *saved = backup_node_volumes(v, node);
    SW_CLEANUP(sw_map_fini) struct sw_map by_name = { 0 };

    for (size_t i = 0; i < saved->n_volumes; i++) {
        sw_strmap_set(&by_name, saved->volumes[i]->name, saved->volumes[i]);
        if (replicated_volume_find(v, saved->volumes[i]->name) != NULL)
            remember_backup(s, saved->volumes[i]);
    }
    for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
        const char *name = d->volumes[i]->name;

        if (!is_replaced(v, node, name))
            api_list_add(l, local_item(node, d->volumes[i], sw_strmap_get(&by_name, name)));
    }
    if (d != NULL && !local_volume_list_is_complete(node))
        (void)json_array_append_new(s->incomplete, why_hostname(node));
    l->work += (saved->n_volumes + (d != NULL ? d->n_volumes : 0)) * WORK_OF_VOLUME;
}

/* ---- replicated volumes ---------------------------------------------------------------------- */

static bool has_two_current_copies(const char *state)
{
    return strcmp(state, "protected") == 0 || strcmp(state, "pinned") == 0 ||
           strcmp(state, "switching") == 0;
}

static void add_replicated(const struct status_data *s, struct api_list *l,
                           const Swarm__V1__Resource *stored)
{
    const struct view *v = l->a->view;
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, stored->name);
    const char *state;
    json_t *item;

    if (record == NULL || record->config->state == REPLICA_STATE(REMOVING))
        return;
    state = replicated_volume_state(v, record);
    item = new_item("volume", stored->name, NULL);
    status_set_text(item, "Replication", state);
    if (has_two_current_copies(state))
        add_protection(item, "replication");
    add_backup(item, sw_strmap_get(&s->backups, stored->name), (int64_t)stored->meta->created_ns);
    api_list_add(l, item);
}

/* ---- the section ----------------------------------------------------------------------------- */

bool status_data_step(struct status_data *s, struct api_list *l)
{
    const struct view *v = l->a->view;
    const Swarm__V1__Resource *stored;

    if (s->nodes.view == NULL) {
        view_cursor_open(&s->nodes, v, VIEW_NODE);
        s->incomplete = json_array();
        status_write_member(l, "Backups", api_backup_summary_json(l->a));
        status_open_list(l, "Data", "Items");
    }
    if (!s->nodes_done) {
        const struct view_node *node = view_as_node(api_list_advance(l, &s->nodes));

        if (node != NULL)
            add_node(s, l, node);
        s->nodes_done = node == NULL;
        return true;
    }
    stored = resource_after(v, RESOURCE_REPLICATED_VOLUME, s->replicated_key);
    if (stored == NULL) {
        status_close_list(l, json_pack("{s:O}", "IncompleteNodes", s->incomplete));
        return false;
    }
    s->replicated_key = stored->meta->key;
    add_replicated(s, l, stored);
    return true;
}

void status_data_fini(struct status_data *s)
{
    Swarm__V1__SnapshotVolume *backup;

    for (size_t it = 0; (backup = sw_map_next(&s->backups, &it)) != NULL;)
        pb_free(backup);
    sw_map_fini(&s->backups);
    view_cursor_close(&s->nodes);
    json_decref(s->incomplete);
}
