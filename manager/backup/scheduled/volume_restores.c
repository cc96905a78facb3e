/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/scheduled/volume_restores.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/leader/proposer.h"
#include "proto/pb.h"

#define POLL_MS  100
#define RETRY_NS (2 * SW_NS_PER_S)
/* A stage is given up when it has failed both this often and for this long. */
#define FAILURES_MAX 3
#define PATIENCE_NS  (60 * SW_NS_PER_S)

struct volume_restores {
    struct volume_restores_options o;
    struct view_observer observer;
    struct sw_timer poll;
    bool proposing;
    bool freed; /* while @proposing */

    /* The work on one stage of one restore. */
    uint64_t key; /* 0: none */
    Swarm__V1__VolumeRestore__Stage stage;
    struct snapshot_job *job;
    json_t *progress;
    bool commit_sent;
    unsigned failures;
    int64_t failing_ns, retry_ns; /* monotonic */
};

/* Return: NULL if the restore has left the stage that is being worked on. */
static const Swarm__V1__Resource *current(const struct volume_restores *all)
{
    const Swarm__V1__Resource *stored =
        resource_by_key(all->o.view, RESOURCE_VOLUME_RESTORE, all->key);

    return stored != NULL && volume_restore_of(all->o.view, stored)->stage == all->stage ? stored
                                                                                         : NULL;
}

static void end_stage(struct volume_restores *all)
{
    snapshot_job_cancel(sw_steal(all->job));
    json_decref(sw_steal(all->progress));
    all->key = 0;
    all->commit_sent = false;
    all->failures = 0;
    all->retry_ns = 0;
}

/* ---- writing --------------------------------------------------------------------------------- */

static struct txn *begin(const struct volume_restores *all)
{
    return txn_new(proposer_keys(all->o.proposer), sw_now_ns(), proposer_random());
}

static void on_proposed(void *arg, uint64_t index, const struct sw_err *err)
{
    struct volume_restores *all = arg;

    (void)index;
    (void)err;
    all->proposing = false;
    if (all->freed)
        sw_free(all);
}

/* If @x is not committed, the stage is repeated. */
static void propose(struct volume_restores *all, struct txn *x)
{
    struct sw_err ignored;

    all->proposing = proposer_propose_all(all->o.proposer, x, on_proposed, all, &ignored) == 0;
}

static void give_up(struct volume_restores *all, const Swarm__V1__Resource *stored, const char *why)
{
    struct txn *x = begin(all);

    log_warn("volume restore failed restore=%s error=\"%s\"", stored->name, why);
    volume_restore_fail(all->o.view, stored, why, x);
    propose(all, x);
}

static void on_failure(struct volume_restores *all, const Swarm__V1__Resource *stored,
                       const struct sw_err *cause)
{
    struct sw_err err = *cause;
    const bool permanent = err.code == SW_E_INVALID || err.code == SW_E_NOT_FOUND ||
                           err.code == SW_E_CONFLICT || err.code == SW_E_PRECONDITION ||
                           err.code == SW_E_FORBIDDEN || err.code == SW_E_PERMISSION ||
                           err.code == SW_E_UNSUPPORTED || err.code == SW_E_CORRUPT;

    if (all->failures++ == 0)
        all->failing_ns = sw_mono_ns();
    if (permanent ||
        (all->failures >= FAILURES_MAX && sw_mono_ns() - all->failing_ns > PATIENCE_NS)) {
        if (all->commit_sent && !permanent)
            (void)sw_err_wrap(
                &err, "the files may have been replaced, but the node has not confirmed it");
        give_up(all, stored, err.msg);
    } else if (all->stage != RESTORE_STAGE(ACTIVATING)) {
        sw_text_repair(err.msg);
        json_decref(all->progress);
        all->progress = json_pack("{s:s+}", "status", "trying again: ", err.msg);
        all->retry_ns = sw_mono_ns() + RETRY_NS;
    }
}

/* @result: of the stage's job; ACTIVATING has none. */
static void advance(struct volume_restores *all, const Swarm__V1__Resource *stored,
                    const json_t *result)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__VolumeRestore *next = pb_clone(volume_restore_of(all->o.view, stored));
    struct txn *x = begin(all);
    struct sw_err err;
    int r = 0;

    if (all->stage == RESTORE_STAGE(PLANNING))
        r = volume_restore_plan(all->o.view, result, next, &err);
    else if (all->stage == RESTORE_STAGE(RESTORING))
        volume_restore_committed(next, result);
    else
        r = volume_restore_activate(all->o.view, next, sw_now_ns(), x, &err);
    if (r < 0) {
        txn_free(x);
        on_failure(all, stored, &err);
        return;
    }
    resource_update(x, stored, next);
    propose(all, x);
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static void on_progress(void *arg, json_t *line)
{
    struct volume_restores *all = arg;

    if (json_object_get(line, "status") == NULL)
        return;
    all->commit_sent |= json_is_true(json_object_get(line, "commit"));
    json_decref(all->progress);
    all->progress = json_incref(line);
}

static void on_job_done(void *arg, json_t *result, const struct sw_err *failed)
{
    struct volume_restores *all = arg;
    const Swarm__V1__Resource *stored = current(all);

    all->job = NULL;
    if (stored != NULL && failed != NULL)
        on_failure(all, stored, failed);
    else if (stored != NULL)
        advance(all, stored, result);
}

static json_t *restore_body(const char *id, const Swarm__V1__VolumeRestore *r,
                            const struct view_node *node)
{
    json_t *volumes = json_array();

    for (size_t i = 0; i < r->n_volumes; i++)
        (void)json_array_append_new(volumes,
                                    json_pack("{s:s,s:b,s:o*}", "Name", r->volumes[i]->name,
                                              "Empty", r->volumes[i]->entry[0] == '\0', "Item",
                                              json_loads(r->volumes[i]->entry, 0, NULL)));
    return json_pack("{s:s,s:s,s:o}", "Restore", id, "Target", node->o->id, "Volumes", volumes);
}

static int start_job(struct volume_restores *all, const Swarm__V1__Resource *stored,
                     struct sw_err *err)
{
    const Swarm__V1__VolumeRestore *r = volume_restore_of(all->o.view, stored);
    const struct view_node *node = view_node(all->o.view, r->node);
    struct snapshot_job_options job = { .on_progress = on_progress,
                                        .done = on_job_done,
                                        .arg = all };
    json_auto_t *body = NULL;

    if (r->stage == RESTORE_STAGE(PLANNING)) {
        job.operation = "manifest";
        body = json_pack("{s:s,s:s}", "ID", r->backup_id, "Volume", r->references[0]);
    } else if (node != NULL) {
        job.operation = "restore-volumes";
        body = restore_body(stored->name, r, node);
    } else {
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s was removed", r->hostname);
    }
    job.body = body;
    return snapshot_job_start(&all->job, &all->o.sessions, &job, err);
}

/* ---- the loop -------------------------------------------------------------------------------- */

/* Followers poll too while there is a restore, and so notice when they have been elected. */
static void on_poll(void *arg)
{
    struct volume_restores *all = arg;
    const Swarm__V1__Resource *stored = volume_restore_next(all->o.view);
    const bool has_work = stored != NULL && all->o.is_leader(all->o.sessions.arg);
    const Swarm__V1__VolumeRestore *r;
    struct sw_err err;

    if (stored != NULL)
        sw_timer_start(&all->poll, POLL_MS);
    if (!has_work || stored != current(all))
        end_stage(all);
    if (!has_work || all->job != NULL || all->proposing || sw_mono_ns() < all->retry_ns)
        return;
    r = volume_restore_of(all->o.view, stored);
    all->key = stored->meta->key;
    all->stage = r->stage;
    if (r->restored_ns != view_cluster(all->o.view)->restored_ns)
        give_up(all, stored, "the cluster was restored from a backup meanwhile");
    else if (r->stage == RESTORE_STAGE(ACTIVATING))
        advance(all, stored, NULL);
    else if (start_job(all, stored, &err) < 0)
        on_failure(all, stored, &err);
}

static void poll_soon(void *arg, const struct view *v)
{
    struct volume_restores *all = arg;

    (void)v;
    sw_timer_start(&all->poll, 0);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    if (resource_changed(c, RESOURCE_VOLUME_RESTORE) != NULL)
        poll_soon(arg, v);
}

struct volume_restores *volume_restores_new(const struct volume_restores_options *o)
{
    struct volume_restores *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    all->observer =
        (struct view_observer){ .on_change = on_change, .on_reset = poll_soon, .arg = all };
    view_observe(o->view, &all->observer);
    sw_timer_init(&all->poll, o->loop, on_poll, all);
    if (volume_restore_next(o->view) != NULL)
        poll_soon(all, o->view);
    return all;
}

void volume_restores_free(struct volume_restores *all)
{
    if (all == NULL)
        return;
    end_stage(all);
    view_unobserve(&all->observer);
    sw_timer_fini(&all->poll);
    all->freed = true;
    if (!all->proposing)
        sw_free(all);
}

json_t *volume_restores_progress(const struct volume_restores *all, uint64_t key)
{
    return all->key == key && current(all) != NULL ? all->progress : NULL;
}

bool volume_restores_may_have_committed(const struct volume_restores *all, uint64_t key)
{
    return all->key == key && all->commit_sent;
}
