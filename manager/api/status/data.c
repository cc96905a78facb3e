/* SPDX-License-Identifier: Apache-2.0
 * data.c - everything that holds data, and what protects it against the loss of a node. */
#include "manager/api/backup/status_json.h"
#include "manager/api/status/sections.h"
#include "manager/status/why/text.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"

#define WORK_OF_PLACE (4 * API_WORK_OBJECT)

struct writing {
    struct status_data *s;
    struct api_list *list;
};

static void set_flag(json_t *item, const char *name, bool value)
{
    if (value)
        (void)json_object_set_new(item, name, json_true());
}

static void set_name(json_t *item, const struct data_place *p)
{
    if (p->kind == DATA_MOUNT_BIND) {
        status_set_text(item, "Type", "bind");
        status_set_text(item, "Name", p->host_path);
    } else if (p->kind == DATA_MOUNT_ANONYMOUS) {
        status_set_text(item, "Type", "anonymous");
        status_set_text(item, "Name", p->target);
        status_set_text(item, "Volume", p->volume);
    } else {
        status_set_text(item, "Type", "volume");
        status_set_text(item, "Name", p->volume);
        status_set_text(item, "Device", p->host_path);
    }
}

static void set_protection(json_t *item, const struct data_place *p)
{
    const bool excluded = p->backup != NULL && p->backup->excluded[0] != '\0';
    json_t *list = json_array();

    if (p->has_standby)
        (void)json_array_append_new(list, json_string("replication"));
    if (p->saved_ns != 0 && !excluded)
        (void)json_array_append_new(list, json_string("backup"));
    (void)json_object_set_new(item, "Protection", list);
    status_set_text(item, "Replication", p->replication);
    if (p->saved_ns != 0)
        api_set_time(item, "SavedAt", (uint64_t)p->saved_ns);
    set_flag(item, "BackupFailed", p->backup != NULL && p->backup->error[0] != '\0');
    set_flag(item, "BackupExcluded", excluded);
    set_flag(item, "External", p->remote);
    if (p->use != SW_MOUNT_DATA)
        status_set_text(item, "Declared", p->use == SW_MOUNT_SHARED ? "shared" : "disposable");
}

static void on_place(void *arg, const struct data_place *p)
{
    json_t *services = json_array();
    json_t *item = json_object();

    set_name(item, p);
    if (p->node != NULL) {
        status_set_text(item, "NodeID", p->node->o->id);
        status_set_text(item, "Hostname", view_node_name(p->node));
        set_flag(item, "NodeDown", volume_node_is_down(p->node));
    }
    for (size_t i = 0; i < p->services.n; i++)
        (void)json_array_append_new(services, why_text(p->services.v[i]));
    (void)json_object_set_new(item, "Services", services);
    status_set_text(item, "Content",
                    p->content == MOUNT_CONTENT(HAS_DATA) ? "data"
                    : p->content == MOUNT_CONTENT(EMPTY)  ? "empty"
                                                          : "unknown");
    set_flag(item, "Unchanged", p->unchanged);
    set_flag(item, "Ended", p->ended);
    set_protection(item, p);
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
