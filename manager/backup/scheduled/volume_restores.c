/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/scheduled/volume_restores.h"

#include <errno.h>

#include <string.h>

#include "common/backup/choice.h"
#include "common/backup/line.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/backup/scheduled/policy/record.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define POLL_MS  100 /* until the node has reported the volumes */
#define RETRY_NS (2 * SW_NS_PER_S)
/* A stage is given up when it has failed both this often and for this long. */
#define FAILURES_MAX           3
#define PATIENCE_NS            (60 * SW_NS_PER_S)
#define REPLICATED_PATIENCE_NS (600 * SW_NS_PER_S) /* for a failover, or a reboot of both nodes */

struct volume_restores {
    struct leader_loop *loop;
    const struct view *view;
    struct backup_sessions sessions;
    struct restore_capacity capacity;

    /* The work on one stage of one restore. */
    uint64_t key; /* 0: none */
    Swarm__V1__VolumeRestore__Stage stage;
    struct backup_job *job;
    json_t *result;       /* of the job, until the next stage is committed */
    struct sw_err reason; /* for giving up; code 0 otherwise */
    json_t *progress;
    bool commit_sent;
    unsigned failures;
    int64_t failing_ns, retry_ns; /* monotonic */
};

/* Return: NULL if the restore has left the stage that is being worked on. */
static const Swarm__V1__Resource *current(const struct volume_restores *all)
{
    const Swarm__V1__Resource *stored =
        resource_by_key(all->view, RESOURCE_VOLUME_RESTORE, all->key);

    return stored != NULL && volume_restore_of(all->view, stored)->stage == all->stage ? stored
                                                                                       : NULL;
}

static void end_stage(void *arg)
{
    struct volume_restores *all = arg;

    backup_job_cancel(sw_steal(all->job));
    json_decref(sw_steal(all->result));
    json_decref(sw_steal(all->progress));
    all->reason.code = 0;
    all->key = 0;
    all->commit_sent = false;
    all->failures = 0;
    all->retry_ns = 0;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void give_up(struct volume_restores *all, const Swarm__V1__Resource *stored,
                    const struct sw_err *reason)
{
    log_warn("volume restore failed restore=%s error=\"%s\"", stored->name, reason->msg);
    all->reason = *reason;
    leader_loop_wake(all->loop, 0);
}

static void on_failure(struct volume_restores *all, const Swarm__V1__Resource *stored,
                       const struct sw_err *cause)
{
    struct sw_err err = *cause;
    const bool permanent = !volume_restore_may_retry(err.code);
    const Swarm__V1__VolumeRestore *r = volume_restore_of(all->view, stored);
    int64_t patience_ns = PATIENCE_NS;

    for (size_t i = 0; i < r->n_volumes; i++) {
        if (r->volumes[i]->replicated)
            patience_ns = REPLICATED_PATIENCE_NS;
    }
    if (all->failures++ == 0)
        all->failing_ns = sw_mono_ns();
    if (permanent ||
        (all->failures >= FAILURES_MAX && sw_mono_ns() - all->failing_ns > patience_ns)) {
        if (all->commit_sent && (!permanent || err.code == SW_E_INTERNAL))
            (void)sw_err_wrap(
                &err, "the files may have been replaced, but the node has not confirmed it");
        else if (all->stage == RESTORE_STAGE(RESTORING) &&
                 (err.code == -EIO || err.code == SW_E_CORRUPT))
            (void)sw_err_set(
                &err, cause->code,
                "%s; \"swarm snapshot verify %s\" checks that backup, and --at selects another",
                cause->msg, r->backup_id);
        give_up(all, stored, &err);
    } else if (all->stage != RESTORE_STAGE(ACTIVATING)) {
        (void)sw_err_wrap(&err, "trying again");
        json_decref(all->progress);
        all->progress = BACKUP_LINE(.status = err.msg);
        all->retry_ns = sw_mono_ns() + RETRY_NS;
    }
    leader_loop_wake(all->loop, POLL_MS);
}

static int plan(const struct volume_restores *all, Swarm__V1__VolumeRestore *r, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *manifest = NULL;

    if (codec_decode(&manifest_codec, all->result, &manifest, err) < 0)
        return err->code;
    return volume_restore_plan(all->view, manifest, &all->capacity, r, err);
}

static void advance(struct volume_restores *all, const Swarm__V1__Resource *stored, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__VolumeRestore *next = pb_clone(volume_restore_of(all->view, stored));
    struct sw_err err;
    int r = 0;

    if (all->stage == RESTORE_STAGE(PLANNING)) {
        r = plan(all, next, &err);
    } else if (all->stage == RESTORE_STAGE(RESTORING)) {
        volume_restore_committed(next, all->result);
        volume_restore_import_host_names(all->view, next, x);
    } else {
        r = volume_restore_activate(all->view, next, sw_now_ns(), x, &err);
    }
    if (r < 0) {
        leader_loop_discard(all->loop);
        json_decref(sw_steal(all->result));
        on_failure(all, stored, &err);
        return;
    }
    if (next->stage == RESTORE_STAGE(COMPLETE))
        backup_record_restore(all->view, next, x);
    resource_update(x, stored, next);
}

/* Return: true if @x moves the restore to another node. What has failed on the former one no longer counts. */
static bool follow_primary(struct volume_restores *all, const Swarm__V1__Resource *stored,
                           struct txn *x)
{
    const Swarm__V1__VolumeRestore *r = volume_restore_of(all->view, stored);
    const struct view_node *primary = volume_restore_new_primary(all->view, r);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *next = NULL;

    if (primary == NULL || all->result != NULL)
        return false;
    backup_job_cancel(sw_steal(all->job));
    all->reason.code = 0;
    all->failures = 0;
    next = pb_clone(r);
    next->node = primary->o->key;
    pb_set_string(&next->hostname, view_node_name(primary));
    resource_update(x, stored, next);
    return true;
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static void on_progress(void *arg, json_t *line)
{
    struct volume_restores *all = arg;

    if (backup_line_read(line).status == NULL)
        return;
    all->commit_sent |= backup_line_read(line).commit;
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
        all->result = json_incref(result);
    leader_loop_wake(all->loop, 0);
}

static int add_volumes(Swarm__V1__BackupRequest *request, const Swarm__V1__VolumeRestore *r,
                       struct sw_err *err)
{
    for (size_t i = 0; i < r->n_volumes; i++) {
        Swarm__V1__BackupRequestVolume *volume =
            pb_new(&swarm__v1__backup_request_volume__descriptor);
        json_auto_t *entry = json_loads(r->volumes[i]->entry, 0, NULL);

        pb_add(&request->n_volumes, &request->volumes, volume);
        pb_set_string(&volume->name, r->volumes[i]->name);
        volume->empty = r->volumes[i]->entry[0] == '\0';
        if (!volume->empty && codec_decode(&manifest_entry_codec, entry, &volume->item, err) < 0)
            return err->code;
    }
    return 0;
}

static int start_job(struct volume_restores *all, const Swarm__V1__Resource *stored,
                     struct sw_err *err)
{
    const Swarm__V1__VolumeRestore *r = volume_restore_of(all->view, stored);
    const struct view_node *node = view_node(all->view, r->node);
    struct backup_job_options job = { .on_progress = on_progress, .done = on_job_done, .arg = all };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *request = pb_new(&swarm__v1__backup_request__descriptor);

    if (r->stage == RESTORE_STAGE(PLANNING)) {
        const bool any = r->lost_node[0] != '\0';

        job.operation = "manifest";
        pb_set_string(&request->id, r->backup_id);
        pb_set_string(&request->volume, any ? BACKUP_ANY_VOLUME : r->references[0]);
        for (size_t i = any ? 0 : 1; i < r->n_references; i++)
            pb_add(&request->n_other_volumes, &request->other_volumes, sw_strdup(r->references[i]));
    } else if (node != NULL) {
        job.operation = "restore-volumes";
        pb_set_string(&request->restore, stored->name);
        pb_set_string(&request->target, node->o->id);
        pb_set_string(&request->file, r->path);
        request->discard = r->discard;
        if (add_volumes(request, r, err) < 0)
            return err->code;
    } else {
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s was removed", r->hostname);
    }
    job.parameters = request;
    return backup_job_start(&all->job, &all->sessions, &job, err);
}

/* ---- the loop -------------------------------------------------------------------------------- */

static int64_t step(void *arg, struct txn *x)
{
    struct volume_restores *all = arg;
    const Swarm__V1__Resource *stored = volume_restore_next(all->view);
    const Swarm__V1__VolumeRestore *r;
    struct sw_err err;

    if (stored == NULL || stored != current(all))
        end_stage(all);
    if (stored == NULL || follow_primary(all, stored, x) || all->job != NULL)
        return LEADER_LOOP_NEVER;
    if (sw_mono_ns() < all->retry_ns)
        return (all->retry_ns - sw_mono_ns()) / SW_NS_PER_MS + 1;
    r = volume_restore_of(all->view, stored);
    all->key = stored->meta->key;
    all->stage = r->stage;
    if (all->reason.code != 0) {
        volume_restore_fail(all->view, stored, all->reason.msg, x);
    } else if (r->restored_ns != view_cluster(all->view)->restored_ns) {
        (void)sw_err_set(&err, SW_E_CANCELED, "the cluster was restored from a backup meanwhile");
        give_up(all, stored, &err);
    } else if (all->result != NULL || r->stage == RESTORE_STAGE(ACTIVATING)) {
        advance(all, stored, x);
    } else if (start_job(all, stored, &err) < 0) {
        on_failure(all, stored, &err);
    }
    return LEADER_LOOP_NEVER;
}

static bool on_change(void *arg, const struct view_change *c)
{
    const struct volume_restores *all = arg;

    return resource_changed(c, RESOURCE_VOLUME_RESTORE) != NULL ||
           (all->key != 0 && resource_changed(c, RESOURCE_REPLICATED_VOLUME) != NULL);
}

static bool is_needed(const struct view *v)
{
    return resource_after(v, RESOURCE_VOLUME_RESTORE, 0) != NULL;
}

const struct leader_loop_ops volume_restores_loop_ops = {
    .is_needed = is_needed,
    .stop = end_stage,
    .on_change = on_change,
    .step = step,
    .free = sw_free,
};

struct volume_restores *volume_restores_new(struct leader_loop *loop,
                                            const struct backup_sessions *sessions,
                                            const struct restore_capacity *capacity)
{
    struct volume_restores *all = sw_malloc(sizeof(*all));

    *all = (struct volume_restores){
        .loop = loop, .view = sessions->view, .sessions = *sessions, .capacity = *capacity
    };
    return all;
}

json_t *volume_restores_progress(const struct volume_restores *all, uint64_t key)
{
    return all->key == key && current(all) != NULL ? all->progress : NULL;
}

bool volume_restores_may_have_committed(const struct volume_restores *all, uint64_t key)
{
    return all->key == key && all->commit_sent;
}
