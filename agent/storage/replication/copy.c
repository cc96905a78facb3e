/* SPDX-License-Identifier: Apache-2.0
 * copy.c - the control loop of one copy: collect the facts, decide, run the step as a job, and record its
 * result. Only device jobs write the record, and only the loop writes the note. */
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "agent/storage/replication/drbd/filesystem.h"
#include "agent/storage/replication/drbd/image.h"
#include "agent/storage/replication/replication_priv.h"
#include "agent/volume/staging.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define RETRY_FIRST_MS   250
#define RETRY_DOUBLINGS  5u
#define RETRY_DAMAGED_MS 600000 /* each attempt reads the whole file system */

static bool is_fs_step(enum replica_step step)
{
    return step >= REPLICA_FORMAT;
}

static bool has_unsaved_results(const struct volume_copy *c)
{
    return c->unsaved.formatted || c->unsaved.copied_out != 0;
}

bool copy_is_busy(const struct volume_copy *c)
{
    return c->fs_job != NULL || has_unsaved_results(c);
}

bool copy_is_damaged(const struct volume_copy *c)
{
    return c->failure.step == REPLICA_MOUNT && c->failure.err.code == SW_E_CORRUPT;
}

static const char *name_of(const struct volume_copy *c)
{
    return c->record->order != NULL ? c->record->order->name : c->id;
}

static int set_note(struct volume_copy *c, const Swarm__V1__ReplicaNote *note, struct sw_err *err)
{
    if (!pb_equal(note, &c->note) && replica_note_store(&c->device, note, err) < 0)
        return err->code;
    c->note = *note;
    c->device.port = note->port;
    return 0;
}

/* ---- the end of a step ---- */

static void record_failure(struct volume_copy *c, enum replica_step step, const struct sw_err *err)
{
    struct copy_failure *f = &c->failure;

    if (f->step != step)
        *f = (struct copy_failure){ .step = step };
    if (strcmp(f->err.msg, err->msg) != 0)
        log_warn("replication step failed volume=%s step=%s error=\"%s\"", name_of(c),
                 replica_step_name(step), err->msg);
    f->err = *err;
    f->retry_ms =
        uv_now(c->all->o.loop) + ((uint64_t)RETRY_FIRST_MS << SW_MIN(f->count, RETRY_DOUBLINGS));
    f->count++;
    if (copy_is_damaged(c))
        f->retry_ms += RETRY_DAMAGED_MS;
}

static int record_success(struct volume_copy *c, const struct replica_job *j, struct sw_err *err)
{
    const enum replica_step step = j->decision.step;
    Swarm__V1__ReplicaNote note = c->note;

    if (is_fs_step(step) && c->fs_job_is_void)
        return sw_err_set(err, SW_E_CANCELED, "the device was detached meanwhile");
    if (step == REPLICA_COPY_OUT) {
        if (c->order == NULL || c->order->to_local != j->order->to_local)
            return sw_err_set(err, SW_E_CANCELED, "the conversion was canceled");
        if (volume_staging_commit(c->staging, err) < 0)
            return err->code;
        c->unsaved.copied_out = j->order->to_local;
    }
    if (step == REPLICA_FORMAT)
        c->unsaved = (struct copy_results){ .formatted = true, .copied_in = j->record->copied_in };
    if (step == REPLICA_MOUNT || step == REPLICA_RESIZE)
        note.file_system_bytes = j->file_system.bytes;
    if (step == REPLICA_MOUNT)
        note.fs_errors = j->file_system.errors;
    if (step == REPLICA_VERIFY)
        note.verify = j->order->config->verify;
    if (step == REPLICA_EXAMINE) {
        note.examined = j->order->config->epoch;
        note.generation = j->generation;
        note.parent = j->parent;
    }
    while (step == REPLICA_MOUNT && note.mount_id == 0)
        sw_random(&note.mount_id, sizeof(note.mount_id));
    note.nobarrier |= step == REPLICA_MOUNT || step == REPLICA_REMOUNT;
    note.sealed |= step == REPLICA_SEAL;
    return set_note(c, &note, err);
}

static void end_step(struct volume_copy *c, const struct replica_job *j,
                     const struct sw_err *failed)
{
    struct sw_err err;

    if (j->repair) /* also after a failure; the next change of the note stores it */
        c->note.repaired = j->order->repair;
    if (failed != NULL || record_success(c, j, &err) < 0)
        record_failure(c, j->decision.step, failed != NULL ? failed : &err);
    else if (c->failure.step == j->decision.step)
        c->failure.step = REPLICA_WAIT;
    replication_poll_soon(c->all);
}

static void on_device_job_done(void *arg, void *data, const struct sw_err *failed)
{
    struct volume_copy *c = arg;
    struct replica_job *j = data;

    c->device_job = NULL;
    if (c->image_bytes != j->image_bytes)
        c->all->next_probe_ms = 0; /* the free space has changed */
    if (c->image_bytes <
        j->image_bytes) /* the leader must not give that space away before the probe */
        c->all->free_bytes -= SW_MIN(c->all->free_bytes, j->image_bytes - c->image_bytes);
    c->image_bytes = j->image_bytes;
    if (j->stored) {
        pb_free(c->record);
        c->record = pb_clone(j->record);
    }
    if (j->decision.step == REPLICA_DELETE && failed == NULL)
        swarm__v1__replica_note__init(&c->note);
    end_step(c, j, failed);
}

static void on_fs_job_done(void *arg, void *data, const struct sw_err *failed)
{
    const struct replica_job *j = data;
    struct volume_copy *c = arg;

    c->fs_job = NULL;
    c->resizing = false;
    if (j->decision.step == REPLICA_FORMAT)
        c->needed_bytes = j->needed_bytes;
    end_step(c, j, failed);
    volume_staging_free(sw_steal(c->staging));
}

/* ---- the start of a step ---- */

static void put_order(Swarm__V1__ReplicaRecord *record, const Swarm__V1__ReplicaOrder *order)
{
    Swarm__V1__ReplicaOrder stored = *order;

    stored.n_labels = 0; /* the record has a fixed size */
    stored.secret = (char[]){ "" };
    pb_free(record->order);
    record->order = pb_clone(&stored);
}

/* If this job fails, the results are lost, and their steps are decided again. */
static void put_results(struct volume_copy *c, struct replica_job *j)
{
    if (c->unsaved.formatted) {
        j->record->formatted = true;
        j->record->copied_in = c->unsaved.copied_in;
    } else {
        j->record->copied_out = c->unsaved.copied_out;
        j->files = sw_asprintf("%s/volumes", c->all->o.state_dir);
    }
    c->unsaved = (struct copy_results){ 0 };
}

/* The note is written first, so that it never claims more than is true. */
static int prepare_note(struct volume_copy *c, const struct replica_decision *d, struct sw_err *err)
{
    Swarm__V1__ReplicaNote note = c->note;

    if (c->device.minor == 0 && (d->step == REPLICA_CREATE || d->step == REPLICA_UP))
        c->device.minor = replication_free_minor(c->all);
    if (d->step == REPLICA_UP) {
        swarm__v1__replica_note__init(&note);
        note.minor = c->device.minor;
    } else if (d->step == REPLICA_CONNECT) {
        assert(c->order != NULL); /* without an order, the copy is only taken down */
        note.connection = d->connection;
        note.sealed = false;
        note.verify = 0;
        note.port = c->order->port;
    } else if (d->step == REPLICA_MOUNT) {
        note.mount_id = 0;
    } else if (d->step == REPLICA_STOP_VERIFY) {
        note.verify = 0;
    }
    return set_note(c, &note, err);
}

static int prepare_job(struct volume_copy *c, struct replica_job *j, struct sw_err *err)
{
    const enum replica_step step = j->decision.step;

    if ((step == REPLICA_CREATE || step == REPLICA_UP || step == REPLICA_CONNECT) &&
        replication_check_supported(c->all, err) < 0)
        return err->code;
    if (prepare_note(c, &j->decision, err) < 0)
        return err->code;
    j->device = c->device;
    j->device.lock = c->all->lock;
    assert(c->order != NULL ||
           (step == REPLICA_ACCEPT ? has_unsaved_results(c) : step != REPLICA_FORMAT));
    if (step == REPLICA_ACCEPT && has_unsaved_results(c))
        put_results(c, j);
    else if (step == REPLICA_ACCEPT)
        put_order(j->record, c->order);
    if (step == REPLICA_FORMAT && c->order->from_local)
        return copy_in_begin(c, j, err);
    return step == REPLICA_COPY_OUT ? copy_out_begin(c, j, err) : 0;
}

/* Invariants 1 and 2: no step begins while the device is being changed, and at most one does I/O on the volume. */
static void assert_job_is_free(const struct volume_copy *c, enum replica_step step)
{
    assert(c->device_job == NULL);
    assert(!is_fs_step(step) || c->fs_job == NULL);
}

static void start_step(struct volume_copy *c, const struct replica_decision *d)
{
    const struct replication_options *o = &c->all->o;
    const bool fs = is_fs_step(d->step);
    struct replica_job *j = sw_calloc(1, sizeof(*j));
    const struct sw_work_ops ops = { .work = replica_job_run,
                                     .done = fs ? on_fs_job_done : on_device_job_done,
                                     .free = replica_job_free,
                                     .data = j,
                                     .arg = c,
                                     .what = "change a replicated volume" };
    struct sw_err err;

    assert_job_is_free(c, d->step);
    j->decision = *d;
    j->order = c->order != NULL ? pb_clone(c->order) : NULL;
    j->record = pb_clone(c->record);
    j->bundles = sw_asprintf("%s/containers", o->state_dir);
    j->cgroup_parent = sw_strdup(o->cgroup_parent);
    j->image_bytes = c->image_bytes;
    j->position_kib = watch_carried_kib(&c->watch, c->record->paired);
    j->repair = d->step == REPLICA_MOUNT && c->order != NULL && c->order->repair != 0 &&
                c->order->repair != c->note.repaired;
    if (!fs)
        c->device_step = d->step;
    if (c->failure.step != d->step)
        log_info("replication step volume=%s step=%s epoch=%llu", name_of(c),
                 replica_step_name(d->step),
                 c->order != NULL ? (unsigned long long)c->order->config->epoch : 0);
    if (fs || d->step == REPLICA_ABANDON)
        c->fs_job_is_void = !fs;
    if (prepare_job(c, j, &err) < 0 ||
        sw_work_start(fs ? &c->fs_job : &c->device_job, o->loop, &ops, &err) < 0) {
        replica_job_free(j);
        record_failure(c, d->step, &err);
    } else if (d->step == REPLICA_RESIZE) {
        c->resizing = true;
    }
}

/* ---- deciding ---- */

static struct replica_facts facts_of(const struct volume_copy *c, const struct drbd_status *s)
{
    const Swarm__V1__ReplicaRecord *r = c->record;

    return (struct replica_facts){
        .accepted = r->order != NULL ? r->order->config->epoch : 0,
        .promoted_ns = r->order != NULL ? r->order->config->promoted_ns : 0,
        .confirmed_ns = r->order != NULL ? r->order->config->confirmed_ns : 0,
        .created = r->created,
        .paired = r->paired,
        .closed = r->closed,
        .closed_kib = r->closed_kib,
        .kept = r->kept,
        .formatted = r->formatted,
        .copied_out = r->copied_out,
        .connection = c->note.connection,
        .sealed = c->note.sealed,
        .verify = c->note.verify,
        .examined = c->note.examined,
        .image_bytes = r->created != 0 ? c->image_bytes : 0,
        .up = s->exists,
        .primary = s->primary,
        .suspended = s->suspended,
        .link = s->link,
        .disk = s->disk,
        .peer_disk = s->peer_disk,
        .verifying = s->verifying,
        .mounted = c->mounted,
        .fs_error = c->mounted && c->fs_error,
        .file_system_bytes = c->note.file_system_bytes,
        .in_use = s->primary && copy_is_in_use(c),
        .busy = copy_is_busy(c),
    };
}

/* Adds the cases that depend on how the steps are carried out. */
static struct replica_decision decide(const struct volume_copy *c, const struct replica_facts *f)
{
    struct replica_decision d = replica_decide(c->rolled_back ? NULL : c->order, f);

    if (has_unsaved_results(c))
        return (struct replica_decision){ .step = REPLICA_ACCEPT };
    if (d.step == REPLICA_FORMAT && c->needed_bytes > c->order->usable_bytes)
        d.step = REPLICA_WAIT; /* for the order to create a larger volume */
    /* A former primary must stop even if its disk cannot store the order that says so. */
    if (d.step == REPLICA_ACCEPT && c->failure.step != REPLICA_WAIT && f->primary &&
        (c->order->node != c->order->config->primary || f->disk == REPLICA_DISK_NONE))
        return replica_decide(NULL, f);
    /* Likewise a copy is taken down even if it cannot close its pairing. */
    if (d.step == REPLICA_CLOSE && c->failure.step == REPLICA_CLOSE) {
        struct replica_facts closed = *f;
        struct replica_decision next;

        closed.closed = f->paired;
        next = replica_decide(c->order, &closed);
        if (next.step == REPLICA_DOWN)
            return next;
    }
    /* The previous swarmd ended before it had checked the mount. No container has got it. */
    if (f->mounted && c->note.mount_id == 0 && !f->busy && (d.usable || d.step == REPLICA_COPY_OUT))
        return (struct replica_decision){ .step = REPLICA_MOUNT };
    if (d.step == REPLICA_WAIT && d.usable && !c->note.nobarrier)
        d.step = REPLICA_REMOUNT;
    return d;
}

void copy_advance(struct volume_copy *c, const struct drbd_status *s)
{
    struct replica_decision d;
    struct replica_facts f;

    if (c->device_job != NULL || (s->changing && c->report != NULL))
        return;
    if (c->fs_job == NULL) { /* the lookup could make an unmount fail */
        c->mounted = s->exists && drbd_fs_is_mounted(&c->device);
        c->fs_error = c->mounted && drbd_fs_has_error(&c->device, c->note.fs_errors);
    }
    c->rolled_back &= s->exists;
    if (s->link == REPLICA_STANDALONE && !s->changing) /* REPLICA_CLOSE needs the final value */
        watch_read_position(c, s);
    f = facts_of(c, s);
    d = s->changing ? (struct replica_decision){ .step = REPLICA_WAIT } : decide(c, &f);
    if (d.step == REPLICA_WAIT && !f.busy)
        c->failure.step = REPLICA_WAIT;
    copy_update_report(c, s, &f, d.status);
    if (d.step != REPLICA_WAIT &&
        (d.step != c->failure.step || uv_now(c->all->o.loop) >= c->failure.retry_ms))
        start_step(c, &d);
    f.busy &= !c->resizing;
    c->usable = c->resizing && !s->changing ? decide(c, &f).usable : d.usable;
    copy_read_marker(c);
    copy_remove_converted(c);
    copy_publish(c);
}

void copy_set_order(struct volume_copy *c, const Swarm__V1__ReplicaOrder *order)
{
    if (pb_equal(order, c->order))
        return;
    pb_free(c->order);
    c->order = order != NULL ? pb_clone(order) : NULL;
    c->usable = false;
    c->failure.retry_ms = 0;
    copy_publish(c);
}

void copy_note_rollback(struct volume_copy *c)
{
    struct sw_err err;

    c->rolled_back = true;
    c->note.connection = 0;
    if (c->note.minor != 0 && replica_note_store(&c->device, &c->note, &err) < 0)
        log_warn("cannot record the rollback volume=%s: %s", name_of(c), err.msg);
}

struct volume_copy *copy_load(struct replication *all, const char *id)
{
    struct volume_copy *c = sw_calloc(1, sizeof(*c));
    struct sw_err err;

    c->all = all;
    (void)snprintf(c->id, sizeof(c->id), "%s", id);
    replica_device_init(&c->device, all->o.state_dir, all->o.run_dir, id);
    c->record = pb_new(&swarm__v1__replica_record__descriptor);
    if (replica_record_load(&c->device, &c->record, &err) < 0)
        log_warn("cannot load the record of a replicated volume: %s", err.msg);
    c->note = replica_note_load(&c->device);
    watch_init(c);
    c->path = sw_asprintf("%s/" DRBD_FILES, c->device.run_dir);
    replica_image_size(&c->device, &c->image_bytes);
    /* The previous swarmd may have grown only the files. */
    if (c->note.minor != 0 && drbd_loops_grow(c->note.minor, &err) < 0)
        log_warn("cannot check the loop devices volume=%s: %s", name_of(c), err.msg);
    sw_list_push_back(&all->copies, &c->link);
    return c;
}

void copy_free(struct volume_copy *c)
{
    sw_work_abandon(c->device_job);
    sw_work_abandon(c->fs_job);
    watch_fini(c);
    copy_unpublish(c);
    volume_staging_free(c->staging);
    sw_list_del(&c->link);
    pb_free(c->order);
    pb_free(c->record);
    pb_free(c->report);
    sw_free(c->path);
    sw_free(c);
}
