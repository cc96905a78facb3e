/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/shutdown.h"

#include <stdatomic.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/filesystem.h"
#include "agent/storage/replication/drbd/status.h"
#include "agent/storage/replication/step.h"
#include "common/base/alloc.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define POLL_US 200000

struct replication_shutdown {
    char *bundles, *cgroup_parent;
    atomic_bool stop;     /* set by the caller's thread */
    atomic_bool watching; /* cleared by the other thread, as its last access */
    size_t n;
    struct drbd_device devices[];
};

static struct drbd_status status_of(const struct drbd_device *d)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    (void)drbd_status_read(&text, &ignored);
    return drbd_status_find(sw_buf_str(&text), d->minor);
}

static void fail_io(const struct replication_shutdown *s, const struct drbd_device *d,
                    const char *why)
{
    struct sw_err err;

    log_warn("killing the users of a replicated volume resource=%s reason=\"%s\"", d->resource,
             why);
    if (replica_fail_io(d, s->bundles, s->cgroup_parent, &err) < 0)
        log_error("cannot detach a replicated volume resource=%s: %s", d->resource, err.msg);
}

static void watch(void *arg)
{
    struct replication_shutdown *s = arg;

    while (!s->stop) {
        for (size_t i = 0; i < s->n; i++) {
            if (status_of(&s->devices[i]).suspended)
                fail_io(s, &s->devices[i], "it is frozen");
        }
        (void)usleep(POLL_US);
    }
    s->watching = false;
}

struct replication_shutdown *replication_shutdown_begin(const char *state_dir, const char *run_dir,
                                                        const char *cgroup_parent)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    struct replication_shutdown *s;

    replica_ids(run_dir, &ids);
    if (ids.n == 0)
        return NULL;
    s = sw_calloc(1, sizeof(*s) + ids.n * sizeof(s->devices[0]));
    s->bundles = sw_asprintf("%s/containers", state_dir);
    s->cgroup_parent = sw_strdup(cgroup_parent);
    for (size_t i = 0; i < ids.n; i++) {
        replica_device_init(&s->devices[s->n], state_dir, run_dir, ids.v[i]);
        if (replica_note_load(&s->devices[s->n]).minor != 0)
            s->n++;
    }
    s->watching = true;
    if (sw_work_detach(watch, s) < 0) {
        s->watching = false;
        for (size_t i = 0; i < s->n; i++)
            fail_io(s, &s->devices[i], "no thread is available");
    }
    return s;
}

/* As REPLICA_CLOSE. Without it, all blocks are compared after the reboot. */
static void close_pairing(struct drbd_device *d)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicaRecord *record = pb_new(&swarm__v1__replica_record__descriptor);
    const struct drbd_status s = status_of(d);
    struct replica_position position = replica_position_load(d);
    struct sw_err err;

    if (s.disk == REPLICA_DISK_NONE || replica_record_load(d, &record, &err) < 0 ||
        record->paired == record->closed || record->paired != replica_note_load(d).connection)
        return;
    /* The containers have written while they stopped, and swarmd has not seen that. */
    if (position.pairing == record->paired) {
        replica_position_advance(&position, record->paired, s.network_kib);
        (void)replica_position_store(d, position, &err);
    }
    record->closed_kib = position.pairing == record->paired ? position.kib[0] : 0;
    record->closed = record->paired;
    if (replica_record_store(d, record, &err) < 0)
        log_warn("cannot store the record of a replicated volume: %s", err.msg);
}

/* The disconnect comes before "down", which would tell the peer that it may continue alone. */
static int take_down(struct drbd_device *d, struct sw_err *err)
{
    if (drbd_fs_unmount(d, err) < 0 || drbd_setup(d, "secondary", NULL, err) < 0 ||
        drbd_disconnect(d, err) < 0)
        return err->code;
    close_pairing(d);
    return drbd_down(d, err);
}

void replication_shutdown_end(struct replication_shutdown *s)
{
    struct sw_err err;

    if (s == NULL)
        return;
    for (size_t i = 0; i < s->n; i++) {
        /* A device that stays in use would be suspended as soon as swarm-netd stops. */
        if (status_of(&s->devices[i]).exists && take_down(&s->devices[i], &err) < 0)
            fail_io(s, &s->devices[i], err.msg);
    }
    s->stop = true;
    while (s->watching) /* its commands have deadlines */
        (void)usleep(POLL_US / 10);
    sw_free(s->bundles);
    sw_free(s->cgroup_parent);
    sw_free(s);
}
