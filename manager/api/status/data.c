/* SPDX-License-Identifier: Apache-2.0
 * data.c - everything that holds data, and what protects it against the loss of a node. */
#include "manager/api/backup/status_json.h"
#include "manager/api/status/sections.h"
#include "manager/status/why/text.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"

#define WORK_OF_PLACE (4 * API_WORK_OBJECT)

struct writing {
    struct status_data *s;
    struct api_list *list;
};

static void set_name(json_t *item, const struct data_place *p)
{
    if (p->kind == DATA_MOUNT_BIND) {
        api_put_text(item, "Type", "bind");
        api_put_text(item, "Name", p->host_path);
    } else {
        api_put_text(item, "Type", "volume");
        api_put_text(item, "Name", p->volume);
        api_put_text(item, "Device", p->host_path);
    }
}

static void set_protection(json_t *item, const struct api *a, const struct data_place *p)
{
    const bool is_unknown =
        p->kind == DATA_MOUNT_REPLICATED &&
        unconfirmed_volume(api_unconfirmed(a), a->view, replicated_volume_find(a->view, p->volume));
    const bool excluded = p->backup != NULL && p->backup->excluded[0] != '\0';
    json_t *list = json_array();

    if (p->has_standby && !is_unknown)
        (void)json_array_append_new(list, json_string("replication"));
    if (p->saved_ns != 0 && !excluded)
        (void)json_array_append_new(list, json_string("backup"));
    (void)json_object_set_new(item, "Protection", list);
    api_put_text(item, "Replication", is_unknown ? "unknown" : p->replication);
    api_put_time(item, "SavedAt", (uint64_t)p->saved_ns);
    api_put_flag(item, "BackupFailed", p->backup != NULL && p->backup->error[0] != '\0');
    api_put_flag(item, "BackupExcluded", excluded);
    api_put_flag(item, "External", p->remote);
    if (p->use != SW_MOUNT_DATA)
        api_put_text(item, "Declared", p->use == SW_MOUNT_SHARED ? "shared" : "disposable");
}

static void on_place(void *arg, const struct data_place *p)
{
    json_t *item = json_object();

    set_name(item, p);
    if (p->node != NULL) {
        api_put_text(item, "NodeID", p->node->o->id);
        api_put_text(item, "Hostname", view_node_name(p->node));
        api_put_flag(item, "NodeDown", volume_node_is_down(p->node));
    }
    (void)json_object_set_new(item, "Services", why_texts(p->services.v, p->services.n));
    api_put_text(item, "Content",
                 p->content == MOUNT_CONTENT(HAS_DATA) ? "data"
                 : p->content == MOUNT_CONTENT(EMPTY)  ? "empty"
                                                       : "unknown");
    api_put_flag(item, "Unchanged", p->unchanged);
    api_put_flag(item, "Ended", p->ended);
    set_protection(item, ((struct writing *)arg)->list->a, p);
    api_list_add(((struct writing *)arg)->list, item);
}

static void on_gap(void *arg, const struct view_node *node)
{
    const struct status_data *s = ((struct writing *)arg)->s;

    (void)json_array_append_new(s->incomplete, why_hostname(node));
}

bool status_data_step(struct status_data *s, struct api_list *l)
{
    const struct data_places_visitor visitor = { on_place, on_gap, &(struct writing){ s, l } };
    size_t examined;

    if (s->incomplete == NULL) {
        s->incomplete = json_array();
        status_write_member(l, "Backups", api_backup_summary_json(l->a));
        status_open_list(l, "Data", "Items");
    }
    examined = data_places_step(&s->places, l->a->view, &visitor);
    l->work += examined * WORK_OF_PLACE;
    if (examined == 0)
        status_close_list(
            l, json_pack("{s:O,s:o*}", "IncompleteNodes", s->incomplete, "Outdated",
                         s->places.outdated.n > 0 ? api_warnings_json(&s->places.outdated) : NULL));
    return examined > 0;
}

void status_data_fini(struct status_data *s)
{
    data_places_fini(&s->places);
    json_decref(s->incomplete);
}
