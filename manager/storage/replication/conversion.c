/* SPDX-License-Identifier: Apache-2.0
 * conversion.c - cancels a conversion that keeps failing, because its tasks are stopped meanwhile.
 *
 * The volume and the mounts of its services return to their former driver in one transaction, as they do
 * when a user requests the opposite conversion. */
#include "manager/volume/replicated/conversion.h"
#include "common/base/alloc.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/each.h"

#define FAILING_NS      (30 * SW_NS_PER_S) /* a node repeats a failed step several times meanwhile */
#define FAILURE_KEPT_NS (3600 * SW_NS_PER_S) /* how long the failure is a problem */

void replicator_set_converter(struct replicator *r, replicator_converter *convert)
{
    r->convert = convert;
}

/* A restore also sets from_local, but has no former driver to return to. Return: for sw_free(), or NULL. */
static char *failure_of(const struct review *w)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;
    const Swarm__V1__ReplicaReport *copy =
        replicator_copy(w->r, record->config->primary, record->id);

    if (!replicated_volume_is_confirmed(w->r->view, record))
        return NULL;
    if (record->from_local && record->conversion_requested) {
        if (replicated_volume_namesake(w->r->view, w->volume->name, 0) == NULL)
            return NULL;
        if (record->config->state == REPLICA_STATE(PENDING))
            return sw_strdup(record->unavailable);
        if (copy == NULL)
            return sw_asprintf("%s does not report its copy", record->primary_hostname);
    } else if (record->to_local == 0 || copy == NULL || copy->copied_out == record->to_local) {
        return NULL;
    }
    return copy->error[0] != '\0' ? sw_asprintf("%s: %s", record->primary_hostname, copy->error)
                                  : NULL;
}

/* The services are converted from what the view has. */
static bool changes_services(const struct view *v, const struct txn *x)
{
    view_each(o, v, VIEW_SERVICE)
    {
        uint64_t key = o->key;

        if (txn_peek(x, key) != NULL || txn_is_deleted(x, key))
            return true;
    }
    return false;
}

bool conversion_cancel_if_failing(struct review *w, const Swarm__V1__Resource *stored,
                                  struct txn *x)
{
    SW_CLEANUP(sw_free_ptr) char *why = failure_of(w);
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    struct replicator *r = w->r;
    const bool stays_replicated = !w->record->from_local;
    int64_t *since_ns = &w->volume->conversion_failing_ns;
    struct sw_err ignored;

    if (why == NULL) {
        *since_ns = 0;
        return false;
    }
    if (*since_ns == 0)
        *since_ns = r->now_ns;
    w->unsettled = true;
    if (r->now_ns - *since_ns < FAILING_NS || r->convert == NULL || changes_services(r->view, x) ||
        r->convert(r->view, stored->name, stays_replicated, x, &ignored) < 0)
        return false;
    *since_ns = 0;
    text = sw_asprintf("the conversion was canceled, and the volume stays %s: %s",
                       stays_replicated ? REPLICATED_DRIVER : "local", why);
    replicated_conversion_note_failure(r->view, stored->name, text, r->now_ns, x);
    if (stays_replicated) {
        w->record->to_local = 0;
        resource_update(x, stored, w->record);
    } else {
        resource_delete(x, stored);
        review_retire(r, w->record, x);
    }
    return true;
}

bool conversion_failure_is_recent(const struct review *w)
{
    return w->record->conversion_failed_ns != 0 &&
           w->r->now_ns < (int64_t)w->record->conversion_failed_ns + FAILURE_KEPT_NS;
}
