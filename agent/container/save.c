/* SPDX-License-Identifier: Apache-2.0
 * save.c - writing and erasing a container's record, and what is kept in it across a power failure.
 *
 * Only the records of standalone containers without AutoRemove are synced. After a power failure,
 * the managers assign tasks again, and build steps and AutoRemove containers are removed. */
#include "agent/container/ctr_priv.h"
#include "agent/container/wal.h"
#include "common/base/time.h"
#include "proto/pb.h"

static bool is_durable(const struct ctr *ctr)
{
    const Swarm__V1__ContainerConfig *spec = ctr_spec(ctr);

    return spec->owner[0] == '\0' && (spec->options == NULL || !spec->options->auto_remove);
}

/* ---- the record ------------------------------------------------------------------------------ */

/* @r: the result of the write, which is returned. */
static int written(struct ctr *ctr, int r)
{
    ctr->unsaved = r < 0;
    if (r < 0 && is_durable(ctr)) {
        ctr->table->has_unsaved = true;
        ctr->table->write_failed_ns = sw_mono_ns();
    } else if (is_durable(ctr)) {
        wal_sync(ctr->table->wal);
    }
    return r;
}

int ctr_save(struct ctr *ctr)
{
    if (ctr->stage == CTR_REMOVING)
        return 0; /* the record may be erased already and must not come back */
    return written(ctr, records_put(&ctr->table->records, ctr->id, ctr->record));
}

int ctr_erase(struct ctr *ctr)
{
    return written(ctr, records_erase(&ctr->table->records, ctr->id));
}

void ctr_erase_later(struct ctr *ctr)
{
    if (ctr_erase(ctr) < 0)
        sw_strs_insert(&ctr->table->unerased, ctr->id);
}

int ctr_table_flush(struct ctr_table *table, int64_t since_ns, struct sw_err *err)
{
    struct sw_strs *unerased = &table->unerased;

    if (!table->has_unsaved)
        return 0;
    while (unerased->n > 0 && records_erase(&table->records, unerased->v[0]) == 0)
        sw_strs_remove(unerased, 0);
    table->has_unsaved = unerased->n > 0;
    sw_list_each(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (!ctr->unsaved || !is_durable(ctr) || ctr->stage == CTR_REMOVING)
            continue;
        ctr->unsaved = records_put(&table->records, ctr->id, ctr->record) < 0;
        table->has_unsaved |= ctr->unsaved;
    }
    wal_sync(table->wal);
    return table->has_unsaved && table->write_failed_ns >= since_ns
               ? sw_err_set(err, SW_E_INTERNAL, "the worker's database can't be written")
               : 0;
}

/* ---- the last run ---------------------------------------------------------------------------- */

void ctr_save_run(struct ctr *ctr)
{
    const bool exited = ctr->stage == CTR_DEAD;
    const int64_t finished_ns = exited ? ctr->finished_ns : 0;
    Swarm__V1__ContainerRun *run = ctr->record->last_run;

    if (!is_durable(ctr) || ctr->started_ns == 0 || (exited && !ctr->exit.started) ||
        (run != NULL && run->started_ns == ctr->started_ns && run->finished_ns == finished_ns))
        return;
    if (run == NULL)
        run = ctr->record->last_run = pb_new(&swarm__v1__container_run__descriptor);
    run->started_ns = ctr->started_ns;
    run->finished_ns = finished_ns;
    run->exit_code = exited ? ctr->exit.code : 0;
    run->oom_killed = exited && ctr->exit.oom_killed;
    (void)ctr_save(ctr);
}

/* Whether the bundle has lost the status of the recorded run: it has none, or that of an earlier
 * run. A status without a start time is real if it is that of a later start that failed. */
static bool bundle_is_stale(const struct container_exit *found, const Swarm__V1__ContainerRun *run)
{
    if (found->started_ns != 0)
        return found->started_ns < run->started_ns;
    return found->finished_ns == 0 || found->lost || found->interrupted ||
           found->code == CONTAINER_EXIT_LOST;
}

static void restore_exit(struct ctr *ctr, const Swarm__V1__ContainerRun *run)
{
    const bool finished = run->finished_ns != 0;

    ctr->exit = (struct container_exit){ .code = finished ? run->exit_code : CONTAINER_EXIT_LOST,
                                         .oom_killed = run->oom_killed,
                                         .started = true,
                                         .interrupted = !finished && !ctr->exit.lost,
                                         .lost = !finished && ctr->exit.lost,
                                         .started_ns = run->started_ns,
                                         .finished_ns = finished ? run->finished_ns : sw_now_ns() };
    ctr->started_ns = ctr->exit.started_ns;
    ctr->finished_ns = ctr->exit.finished_ns;
}

void ctr_restore_run(struct ctr *ctr)
{
    const Swarm__V1__ContainerRun *run = ctr->record->last_run;

    if (!is_durable(ctr) || (ctr->stage != CTR_DEAD && ctr->stage != CTR_RUNNING))
        return;
    if (ctr->stage == CTR_DEAD && run != NULL && bundle_is_stale(&ctr->exit, run))
        restore_exit(ctr, run);
    /* It was only created. Earlier versions recorded neither a creation time nor runs. */
    if (ctr->stage == CTR_DEAD && run == NULL && ctr->record->created_ns != 0 &&
        ctr->exit.started_ns == 0 &&
        (ctr->exit.lost || ctr->exit.interrupted || ctr->exit.code == CONTAINER_EXIT_LOST)) {
        ctr->exit = (struct container_exit){ 0 };
        ctr->finished_ns = 0;
    }
    ctr_save_run(ctr);
}
