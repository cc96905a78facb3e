/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/step.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/sandbox/stop_all.h"
#include "agent/storage/replication/drbd/image.h"
#include "agent/storage/replication/drbd/metadata.h"
#include "agent/storage/replication/marked.h"
#include "common/base/macro.h"
#include "common/io/remove.h"
#include "proto/pb.h"
#include "proto/replica_size.h"

static int store(struct replica_job *j, struct sw_err *err)
{
    j->stored = replica_record_store(&j->device, j->record, err) == 0;
    return j->stored ? 0 : err->code;
}

static int accept_order(struct replica_job *j, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = -1;

    /* A record that was unreadable at the start must not be overwritten. It is loaded instead. */
    if (j->record->sequence == 0) {
        const int r = replica_record_load(&j->device, &j->record, err);

        j->stored = j->record->sequence != 0;
        if (r < 0 || j->stored)
            return r;
    }
    /* The new local volume of a conversion must be durable before the record says that it exists. */
    if (j->files != NULL && ((dir = open(j->files, O_RDONLY | O_CLOEXEC)) < 0 || fsync(dir) < 0))
        return sw_err_errno(err, errno, "sync '%s'", j->files);
    return store(j, err);
}

/* Until the second store, the images do not count, even if the files exist. */
static int create(struct replica_job *j, struct sw_err *err)
{
    Swarm__V1__ReplicaRecord *r = j->record;

    r->created = r->paired = r->closed = r->closed_kib = r->copied_in = 0;
    r->formatted = false;
    if (store(j, err) < 0 ||
        drbd_create(&j->device, j->order->size_bytes, j->decision.keep_image, err) < 0)
        return err->code;
    r->created = j->order->config->epoch;
    if (replica_record_store(&j->device, r, err) == 0)
        return 0;
    r->created = 0;
    r->sequence--;
    return err->code;
}

/* The volume may have grown while this copy was away. */
static int up(struct replica_job *j, struct sw_err *err)
{
    if (drbd_images_reserve(j->device.dir, j->order->size_bytes, false, err) < 0 &&
        drbd_images_reserve(j->device.dir, j->order->usable_bytes, false, err) < 0)
        return err->code;
    return drbd_up(&j->device, err);
}

static int outdate(struct replica_job *j, struct sw_err *err)
{
    return drbd_setup(&j->device, "outdate", NULL, err);
}

static int connect_peer(struct replica_job *j, struct sw_err *err)
{
    j->record->paired = j->decision.paired;
    if (store(j, err) < 0)
        return err->code;
    return drbd_connect(&j->device, j->order->secret, j->decision.discard, j->decision.checksums,
                        err);
}

static int skip_sync(struct replica_job *j, struct sw_err *err)
{
    return drbd_setup(&j->device, "new-current-uuid", "--clear-bitmap", err);
}

static int seal(struct replica_job *j, struct sw_err *err)
{
    return drbd_seal(&j->device, err);
}

static int disconnect(struct replica_job *j, struct sw_err *err)
{
    return drbd_disconnect(&j->device, err);
}

static int close_pairing(struct replica_job *j, struct sw_err *err)
{
    if (j->record->closed != j->record->paired)
        j->record->closed_kib = j->position_kib;
    j->record->closed = j->record->paired;
    return store(j, err);
}

static int examine(struct replica_job *j, struct sw_err *err)
{
    if (drbd_read_generation(j->device.dir, &j->generation, &j->parent, err) < 0)
        return err->code;
    return close_pairing(j, err);
}

static int verify(struct replica_job *j, struct sw_err *err)
{
    return drbd_verify(&j->device, err);
}

static int stop_verify(struct replica_job *j, struct sw_err *err)
{
    return drbd_verify_stop(&j->device, err);
}

static int keep(struct replica_job *j, struct sw_err *err)
{
    j->record->kept = j->order->config->keep;
    return marked_keep(j->device.dir, j->record->kept, err) < 0 ? err->code : store(j, err);
}

static int discard(struct replica_job *j, struct sw_err *err)
{
    j->record->kept = 0;
    return marked_discard(j->device.dir, err) < 0 ? err->code : store(j, err);
}

static int resume(struct replica_job *j, struct sw_err *err)
{
    return drbd_setup(&j->device, "resume-io", NULL, err);
}

static int promote(struct replica_job *j, struct sw_err *err)
{
    return drbd_setup(&j->device, "primary", j->decision.force ? "--force" : NULL, err);
}

static int demote(struct replica_job *j, struct sw_err *err)
{
    return drbd_setup(&j->device, "secondary", NULL, err);
}

/* The detach and the resume complete the suspended writes as successful, although the other copy may lack
 * them. No process may see that result, so SIGKILL comes first. The processes exit only after the resume.
 * The second kill is for a container that was being created during the first. */
int replica_fail_io(const struct drbd_device *d, const char *bundles, const char *cgroup_parent,
                    struct sw_err *err)
{
    const dev_t device = makedev(DRBD_MAJOR, d->minor);

    if (container_kill_users(bundles, cgroup_parent, device, err) < 0 ||
        drbd_disconnect(d, err) < 0 || drbd_setup(d, "detach", "--force", err) < 0 ||
        container_kill_users(bundles, cgroup_parent, device, err) < 0)
        return err->code;
    return drbd_setup(d, "resume-io", NULL, err);
}

/* It fails, and is repeated, until the containers have exited. */
static int abandon(struct replica_job *j, struct sw_err *err)
{
    if (replica_fail_io(&j->device, j->bundles, j->cgroup_parent, err) < 0 ||
        drbd_fs_unmount(&j->device, err) < 0)
        return err->code;
    return drbd_down(&j->device, err);
}

static int down(struct replica_job *j, struct sw_err *err)
{
    return drbd_down(&j->device, err);
}

static int grow_image(struct replica_job *j, struct sw_err *err)
{
    if (drbd_images_reserve(j->device.dir, j->order->size_bytes, false, err) < 0)
        return err->code;
    return drbd_loops_grow(j->device.minor, err);
}

static int delete_files(struct replica_job *j, struct sw_err *err)
{
    if (sw_remove_tree(j->device.dir, err) < 0)
        return err->code;
    pb_free(j->record);
    j->record = pb_new(&swarm__v1__replica_record__descriptor);
    j->stored = true;
    return sw_remove_tree(j->device.run_dir, err);
}

static int format(struct replica_job *j, struct sw_err *err)
{
    const uint64_t bytes = j->order->usable_bytes;
    const uint64_t needed = j->order->grows && j->files != NULL ? drbd_fs_size_for(j->files) : 0;
    struct drbd_fs_usage u;

    if (needed > bytes) {
        j->needed_bytes = needed;
        return sw_err_set(err, -ENOSPC, "the files need a larger volume, which is being created");
    }
    if (drbd_fs_format(&j->device, bytes, j->order->grows, j->files, err) == 0)
        return 0;
    /* The files were measured on another file system, which may compress them. */
    if (needed != 0 && drbd_fs_is_mounted(&j->device) && drbd_fs_usage(&j->device, &u) &&
        (u.used_bytes > u.total_bytes / 20 * 19 || u.inodes_percent > 95))
        j->needed_bytes = 2 * bytes;
    return err->code;
}

static int mount_volume(struct replica_job *j, struct sw_err *err)
{
    return drbd_fs_mount(&j->device, j->repair, &j->file_system, err);
}

static int remount(struct replica_job *j, struct sw_err *err)
{
    return drbd_fs_disable_barriers(&j->device, err);
}

static int unmount(struct replica_job *j, struct sw_err *err)
{
    return drbd_fs_unmount(&j->device, err);
}

static int resize(struct replica_job *j, struct sw_err *err)
{
    j->file_system.bytes = j->order->usable_bytes;
    if (drbd_resize(&j->device, j->decision.force, err) < 0)
        return err->code;
    return drbd_fs_grow(&j->device, j->order->usable_bytes, err);
}

static int copy_out(struct replica_job *j, struct sw_err *err)
{
    return drbd_fs_copy_out(&j->device, j->files, err);
}

static const struct {
    const char *name;
    int (*run)(struct replica_job *j, struct sw_err *err);
} steps[] = {
    [REPLICA_WAIT] = { "wait", NULL },
    [REPLICA_ACCEPT] = { "store", accept_order },
    [REPLICA_CREATE] = { "create", create },
    [REPLICA_UP] = { "attach", up },
    [REPLICA_OUTDATE] = { "outdate", outdate },
    [REPLICA_CONNECT] = { "connect", connect_peer },
    [REPLICA_SKIP_SYNC] = { "skip-sync", skip_sync },
    [REPLICA_SEAL] = { "seal", seal },
    [REPLICA_DISCONNECT] = { "disconnect", disconnect },
    [REPLICA_CLOSE] = { "close", close_pairing },
    [REPLICA_EXAMINE] = { "examine", examine },
    [REPLICA_VERIFY] = { "verify", verify },
    [REPLICA_STOP_VERIFY] = { "stop-verify", stop_verify },
    [REPLICA_KEEP] = { "keep-blocks", keep },
    [REPLICA_DISCARD] = { "discard-blocks", discard },
    [REPLICA_RESUME] = { "resume", resume },
    [REPLICA_PROMOTE] = { "promote", promote },
    [REPLICA_DEMOTE] = { "demote", demote },
    [REPLICA_ABANDON] = { "abandon", abandon },
    [REPLICA_DOWN] = { "down", down },
    [REPLICA_GROW_IMAGE] = { "grow", grow_image },
    [REPLICA_DELETE] = { "delete", delete_files },
    [REPLICA_FORMAT] = { "format", format },
    [REPLICA_MOUNT] = { "mount", mount_volume },
    [REPLICA_REMOUNT] = { "remount", remount },
    [REPLICA_UNMOUNT] = { "unmount", unmount },
    [REPLICA_RESIZE] = { "resize", resize },
    [REPLICA_COPY_OUT] = { "copy-out", copy_out },
};
static_assert(SW_ARRAY_LEN(steps) == REPLICA_STEPS, "one row per step");

const char *replica_step_name(enum replica_step step)
{
    return steps[step].name;
}

int replica_job_run(void *job, struct sw_err *err)
{
    struct replica_job *j = job;
    const int r = steps[j->decision.step].run(j, err);

    replica_image_size(&j->device, &j->image_bytes);
    return r;
}

void replica_job_free(void *job)
{
    struct replica_job *j = job;

    pb_free(j->order);
    pb_free(j->record);
    sw_free(j->bundles);
    sw_free(j->cgroup_parent);
    sw_free(j->files);
    sw_free(j);
}
