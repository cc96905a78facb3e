/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/slot_volumes.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/crypto/anonymous_volume.h"
#include "common/rules/service/volume.h"
#include "manager/status/problems/anonymous.h"
#include "manager/status/problems/mount_advice.h"
#include "manager/status/why/text.h"
#include "manager/view/description.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/node_mounts.h"

#define TASKS_MAX   1000
#define ENTRIES_MAX 5000 /* of reports, counted for each task; each costs a hash */

static bool needs_named_volume(const struct view_task *t, const char *target)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const struct sw_labels labels = service_labels(spec);

    return sw_mount_use(&labels, target) == SW_MOUNT_DATA &&
           !anonymous_has_other_mount(spec->task, target) &&
           !anonymous_has_other_mount(view_task_spec(t, NULL), target);
}

/* Return: the number of entries that were examined. */
static size_t add_task(const struct view_task *t, bool is_last, json_t *notes)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs targets = { 0 };
    const char *hostname = node_hostname(t->node->n);
    const Swarm__V1__NodeMount *m;
    size_t n = 0;

    for (size_t i = 0; (m = node_mount_at(t->node->n, i)) != NULL; i++) {
        SW_CLEANUP(sw_free_ptr) char *text = NULL;
        char name[SW_ANONYMOUS_VOLUME_BYTES];

        if (!node_mount_is_anonymous_data(m) ||
            strcmp(m->service, t->service->s->spec->annotations->name) != 0)
            continue;
        n++;
        if (sw_strs_has(&targets, m->target) || !needs_named_volume(t, m->target))
            continue;
        sw_anonymous_volume_name(t->t->status->container_id, m->target, name);
        /* An ended task may have had an image with another VOLUME than a running one. */
        if (is_last ? m->ended && !status_ended(t->t) : strcmp(name, m->volume) != 0)
            continue;
        sw_strs_add(&targets, m->target);
        text = sw_asprintf("%sslot %" PRIu64 " has the anonymous volume %s/%s at %s",
                           is_last ? "" : "an earlier task of ", t->t->slot,
                           description_hostname_is_plain(hostname) ? hostname : t->node->o->id,
                           name, m->target);
        (void)json_array_append_new(notes, why_text(text));
    }
    return n;
}

void why_slot_volumes(const struct view_service *s, json_t *notes)
{
    SW_CLEANUP(sw_map_fini) struct sw_map slots = { 0 };
    const size_t before = json_array_size(notes);
    struct sw_list *l = s->tasks.prev;
    size_t entries = 0;

    if (!mount_advice_has_slots(s->s->spec))
        return;
    for (size_t n = 0; l != &s->tasks && n < TASKS_MAX && entries < ENTRIES_MAX; n++, l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (t->node == NULL || !local_volume_task_has_run(t->t) ||
            t->t->status->container_id[0] == '\0')
            continue;
        entries += add_task(t, sw_map_get(&slots, t->t->slot) == NULL, notes);
        sw_map_set(&slots, t->t->slot, &slots);
    }
    if (l != &s->tasks && json_array_size(notes) > before)
        (void)json_array_append_new(
            notes, why_text("the anonymous volumes of older tasks are not listed"));
}
