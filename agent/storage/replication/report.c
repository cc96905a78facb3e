/* SPDX-License-Identifier: Apache-2.0
 * report.c - what the leader learns about this machine and its copies. Figures that change all the time are
 * reported only in coarse steps. */
#include <sys/statvfs.h>
#include <uv.h>

#include "agent/base/problem/problem.h"
#include "agent/container/ctr.h"
#include "agent/storage/replication/drbd/filesystem.h"
#include "agent/storage/replication/drbd/metadata.h"
#include "agent/storage/replication/replication_priv.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define FREE_STEP_BYTES ((uint64_t)16 << 20)
#define USAGE_STEPS     200
/* Some steps fail once or twice in normal operation, such as an unmount while a container exits. */
#define SILENT_FAILURES  2
#define PROBLEM_FAILURES 8 /* about half a minute of retries */

/* ---- the machine ---- */

struct probe {
    char *dir;
    uint64_t free_bytes;
    struct kernel_release kernel_without_drbd;
};

static int probe_run(void *data, struct sw_err *err)
{
    struct probe *p = data;
    struct statvfs disk;

    if (sw_dir_make(p->dir, 0700, err) < 0)
        return err->code;
    if (statvfs(p->dir, &disk) == 0 && !(disk.f_flag & ST_RDONLY))
        p->free_bytes = disk.f_bavail * disk.f_frsize / FREE_STEP_BYTES * FREE_STEP_BYTES;
    p->kernel_without_drbd = kernels_newest_without_drbd("");
    return drbd_check_support(p->dir, err);
}

static void probe_free(void *data)
{
    sw_free(((struct probe *)data)->dir);
    sw_free(data);
}

static void on_probed(void *arg, void *data, const struct sw_err *failed)
{
    struct replication *all = arg;

    all->probe = NULL;
    all->probed = true;
    all->free_bytes = data != NULL ? ((const struct probe *)data)->free_bytes : 0;
    if (data != NULL)
        all->kernel_without_drbd = ((const struct probe *)data)->kernel_without_drbd;
    all->unsupported = failed != NULL ? *failed : (struct sw_err){ 0 };
    if (failed == NULL && all->o.check_policy(all->o.arg, &all->unsupported) == 0)
        all->unsupported.code = 0;
    replication_poll_soon(all);
}

void replication_probe(struct replication *all)
{
    struct sw_work_ops ops = { .work = probe_run,
                               .done = on_probed,
                               .free = probe_free,
                               .arg = all,
                               .what = "check for DRBD" };
    const uint64_t now_ms = uv_now(all->o.loop);
    struct sw_err err;
    struct probe *p;

    if (all->probe != NULL || now_ms < all->next_probe_ms)
        return;
    all->next_probe_ms = now_ms + REPLICATION_PROBE_MS;
    ops.data = p = sw_calloc(1, sizeof(*p));
    p->dir = sw_asprintf("%s/" REPLICA_DIR, all->o.state_dir);
    if (sw_work_start(&all->probe, all->o.loop, &ops, &err) < 0) {
        probe_free(p);
        on_probed(all, NULL, &err);
    }
}

int replication_check_supported(const struct replication *all, struct sw_err *err)
{
    if (all->unsupported.code != 0) {
        *err = all->unsupported;
        return err->code;
    }
    if (all->foreign_devices)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "other software uses DRBD on this node, and its settings would conflict");
    return 0;
}

/* ---- the copies ---- */

static void set_usage(const struct volume_copy *c, Swarm__V1__ReplicaReport *r)
{
    struct drbd_fs_usage u;

    if (c->report != NULL) {
        r->used_bytes = c->report->used_bytes;
        r->total_bytes = c->report->total_bytes;
        r->inodes_percent = c->report->inodes_percent;
    }
    if (c->fs_job != NULL || !drbd_fs_usage(&c->device, &u))
        return;
    if (u.total_bytes != r->total_bytes ||
        SW_MAX(u.used_bytes, r->used_bytes) - SW_MIN(u.used_bytes, r->used_bytes) >
            u.total_bytes / USAGE_STEPS) {
        r->used_bytes = u.used_bytes;
        r->total_bytes = u.total_bytes;
    }
    r->inodes_percent = u.inodes_percent;
}

static void set_proofs(const struct volume_copy *c, const struct drbd_status *s,
                       Swarm__V1__ReplicaReport *r)
{
    r->paired = c->record->paired;
    r->closed = c->record->closed;
    r->closed_kib = c->record->closed_kib;
    if (r->status == SWARM__V1__REPLICA_REPORT__STATUS__EXAMINED) {
        r->generation = c->note.generation;
        r->parent = c->note.parent;
        if (c->watch.position.seen.pairing == r->paired) {
            r->position_kib = c->watch.position.seen.kib[0];
            r->earlier_kib = c->watch.position.seen.kib[REPLICA_POSITIONS - 1];
        }
    }
    /* A comparison that ends early also ends the connection or a disk, and so this status. */
    if (r->status == SWARM__V1__REPLICA_REPORT__STATUS__READY && r->connected) {
        r->verified = s->verifying ? 0 : c->note.verify;
        r->marked_blocks = s->marked_kib * 1024 / DRBD_BLOCK_BYTES;
    }
    /* Rule 17: only a comparison marks blocks of a standby that has stayed attached and up to date. */
    if (r->status == SWARM__V1__REPLICA_REPORT__STATUS__READY && !s->primary &&
        s->disk == REPLICA_DISK_UP_TO_DATE && r->paired != 0 && c->note.connection == r->paired)
        r->marked_blocks = s->marked_kib * 1024 / DRBD_BLOCK_BYTES;
}

/* Finds what needs the administrator, although no step fails. */
static int check_obstacles(const struct volume_copy *c, const struct replica_facts *f,
                           struct sw_err *err)
{
    const char *standalone = NULL, *active = NULL;

    if (f->fs_error)
        return sw_err_set(err, SW_E_CORRUPT,
                          "its file system has had an error, and is checked once its tasks have "
                          "stopped");
    if (c->usable && c->marker.incomplete)
        return sw_err_set(err, SW_E_CONFLICT, "it " VOLUME_INCOMPLETE);
    if (c->order != NULL && c->order->from_local && f->in_use)
        (void)ctr_table_volume_holders(c->all->o.ctr_table, c->order->name, &standalone, &active);
    if (standalone != NULL && standalone == active)
        return sw_err_set(err, SW_E_CONFLICT,
                          "stop the container %.12s, which uses the local volume", standalone);
    return 0;
}

/* /proc/drbd shows no progress once a resynchronization has ended, but the state SYNCING lasts a little longer. */
static unsigned synced_percent(const Swarm__V1__ReplicaOrder *stored, const struct drbd_status *s)
{
    if (stored != NULL && stored->config->state == SWARM__V1__REPLICA_CONFIG__STATE__SYNCING &&
        s->disk == REPLICA_DISK_UP_TO_DATE && s->peer_disk == REPLICA_DISK_UP_TO_DATE)
        return 100;
    return s->synced_percent;
}

void copy_update_report(struct volume_copy *c, const struct drbd_status *s,
                        const struct replica_facts *f, Swarm__V1__ReplicaReport__Status status)
{
    const Swarm__V1__ReplicaOrder *stored = c->record->order;
    const bool failing = copy_is_damaged(c) ||
                         (c->failure.step != REPLICA_WAIT && c->failure.count > SILENT_FAILURES);
    Swarm__V1__ReplicaReport r = SWARM__V1__REPLICA_REPORT__INIT;
    struct sw_err obstacle;

    r.id = c->id;
    if (stored != NULL) {
        r.name = stored->name;
        r.accepted = stored->config;
        r.node = stored->node;
        r.grows = stored->grows;
    }
    r.status = status;
    r.image_bytes = f->image_bytes;
    r.needed_bytes = c->needed_bytes;
    r.connected = f->link == REPLICA_CONNECTED;
    r.inconsistent = f->disk == REPLICA_DISK_INCONSISTENT;
    r.frozen = f->suspended;
    r.copied_out = f->copied_out;
    r.file_system_bytes = f->file_system_bytes;
    r.in_use = f->mounted && f->in_use;
    r.synced_percent = synced_percent(stored, s);
    r.fs_error = f->fs_error;
    r.damaged = copy_is_damaged(c);
    r.mount_fails = failing && c->failure.step == REPLICA_MOUNT;
    r.repaired = c->note.repaired;
    set_proofs(c, s, &r);
    if (failing)
        r.error = c->failure.err.msg;
    else if (check_obstacles(c, f, &obstacle) < 0)
        r.error = obstacle.msg;
    if (f->mounted)
        set_usage(c, &r);
    pb_free(c->report);
    c->report = stored != NULL || failing ? pb_clone(&r) : NULL;
}

/* The leader opens a problem only for a failure that makes the volume unavailable or degraded. */
static void update_step_problem(struct replication *all)
{
    sw_list_each(l, &all->copies)
    {
        const struct volume_copy *c = copy_of(l);
        const struct copy_failure *f = &c->failure;

        if (f->step == REPLICA_WAIT || f->count < PROBLEM_FAILURES || c->report == NULL ||
            c->report->status != SWARM__V1__REPLICA_REPORT__STATUS__READY)
            continue;
        problem_set("replication-step", 0, PROBLEM_WARNING,
                    "the step \"%s\" of replicated volume %.80s keeps failing%s: %s",
                    replica_step_name(f->step), c->report->name,
                    f->step == REPLICA_REMOUNT
                        ? ", so losing the standby can make it hang until a reboot; "
                          "\"swarm volume move\" mounts it again"
                        : "",
                    f->err.msg);
        return;
    }
    problem_clear("replication-step", 0);
}

void replication_report(struct replication *all)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicaReports *reports = pb_new(&swarm__v1__replica_reports__descriptor);
    struct sw_err err;

    sw_list_each(l, &all->copies)
    {
        struct volume_copy *c = copy_of(l);
        Swarm__V1__ReplicaReport r;

        if (c->report == NULL)
            continue;
        r = *c->report;
        watch_add_to_report(&c->watch, &r);
        pb_add(&reports->n_copies, &reports->copies, pb_clone(&r));
    }
    if (replication_check_supported(all, &err) < 0)
        pb_set_string(&reports->unsupported, err.msg);
    reports->free_bytes = all->free_bytes;
    kernels_update_problem(&all->kernel_without_drbd, reports->n_copies > 0);
    update_step_problem(all);
    if (pb_equal(reports, all->sent))
        return;
    all->o.report(all->o.arg, reports);
    pb_free(all->sent);
    all->sent = sw_steal(reports);
}
