/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/backup/unsaved_json.h"

#include "common/base/alloc.h"
#include "manager/backup/data_places/data_places.h"
#include "manager/status/why/text.h"
#include "manager/volume/record.h"

/* A restore holds the service until the files of such a folder are there. */
static bool is_unsaved(const struct data_place *p)
{
    return p->host_path != NULL && p->choice == SW_FOLDER_BACKUP_IF_WRITTEN && p->unchanged &&
           p->backup == NULL;
}

static void on_place(void *list, const struct data_place *p)
{
    SW_CLEANUP(sw_free_ptr) char *reason = NULL;
    json_t *services;

    if (!is_unsaved(p))
        return;
    reason = sw_asprintf("no task has changed it; set the service label " SW_LABEL_MOUNT
                         "%s=backup to save it, or =disposable to leave it out",
                         p->target);
    services = json_array();
    for (size_t i = 0; i < p->services.n; i++)
        (void)json_array_append_new(services, why_text(p->services.v[i]));
    (void)json_array_append_new(list, json_pack("{s:s,s:o,s:s,s:o,s:o,s:o}", "NodeID",
                                                p->node->o->id, "Hostname", why_hostname(p->node),
                                                "Type", "bind", "Name", why_text(p->host_path),
                                                "Services", services, "Reason", why_text(reason)));
}

static void on_gap(void *list, const struct view_node *node)
{
    (void)json_array_append_new(list,
                                json_pack("{s:s,s:o,s:s,s:s}", "NodeID", node->o->id, "Hostname",
                                          why_hostname(node), "Type", "unknown", "Reason",
                                          "it has not reported all of its volumes and mounts"));
}

json_t *api_backup_unsaved_json(const struct view *v)
{
    SW_CLEANUP(data_places_fini) struct data_places places = { 0 };
    const struct data_places_visitor visitor = { on_place, on_gap, json_array() };

    while (data_places_step(&places, v, &visitor) > 0)
        continue;
    return visitor.arg;
}
