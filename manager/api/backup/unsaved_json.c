/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/backup/unsaved_json.h"

#include "common/base/alloc.h"
#include "manager/backup/data_places/data_places.h"
#include "manager/status/why/text.h"
#include "manager/volume/record.h"

/* Return: NULL if there is nothing to say; otherwise release it with sw_free(). */
static char *reason_of(const struct data_place *p)
{
    const bool anonymous = p->kind == DATA_MOUNT_ANONYMOUS;

    if (!(anonymous || p->host_path != NULL) || p->choice == BACKUP_CHOICE_OFF || p->remote)
        return NULL;
    if (anonymous ? p->content != MOUNT_CONTENT(HAS_DATA) && !p->incomplete
                  : p->content == MOUNT_CONTENT(EMPTY))
        return NULL;
    /* An unchanged path is named too, because a restore holds the service until it is there. */
    if (!anonymous && p->choice == BACKUP_CHOICE_NONE)
        return sw_asprintf("set the service label " SW_LABEL_MOUNT
                           "%s=backup to save it, or =disposable to leave it out",
                           p->target);
    if (anonymous && p->ended)
        return sw_strdup("its task has ended, and a backup has at most the newest data of each "
                         "slot; import it into a named volume");
    return NULL;
}

static void on_place(void *list, const struct data_place *p)
{
    SW_CLEANUP(sw_free_ptr) char *reason = reason_of(p);
    const bool anonymous = p->kind == DATA_MOUNT_ANONYMOUS;
    json_t *services;

    if (reason == NULL)
        return;
    services = json_array();
    for (size_t i = 0; i < p->services.n; i++)
        (void)json_array_append_new(services, why_text(p->services.v[i]));
    (void)json_array_append_new(list, json_pack("{s:s,s:o,s:s,s:o,s:o,s:o}", "NodeID",
                                                p->node->o->id, "Hostname", why_hostname(p->node),
                                                "Type", anonymous ? "anonymous" : "bind", "Name",
                                                why_text(anonymous ? p->target : p->host_path),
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
