/* SPDX-License-Identifier: Apache-2.0
 * save.c - write and sync the identities of volumes on a thread, one batch at a time.
 *
 * A batch holds the directories open, so it cannot write to a later volume with the same name.
 *
 * If swarmd is killed during a batch, the next one may read an identity that is only in the page
 * cache. The file UNSYNCED exists during that time, and makes it sync all identities before it reports
 * them. That file needs no sync: after a power failure, whatever can be read is on disk. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define UNSYNCED  ".unsynced"
#define BATCH_MAX 16 /* volumes; limits the open descriptors and the delay of the next batch */

struct save_item {
    struct local_volume *volume; /* loop thread only; NULL if the save was cancelled */
    Swarm__V1__VolumeIdentity *identity;
    int dir;
    bool recorded;
    struct sw_buf contents; /* empty if the file only needs a sync */
    int result;             /* 0 or -errno */
};

struct save_batch {
    struct volumes *all; /* loop thread only; NULL after volumes_free() */
    char *volumes_dir;
    struct save_item items[BATCH_MAX];
    size_t n;
};

struct save_waiter {
    struct sw_list link; /* volumes.save_waiters */
    void (*done)(void *arg);
    void *arg;
};

/* ---- on a thread ----------------------------------------------------------------------------- */

static int sync_path(const char *path)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);

    return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

static int save_one(const struct save_item *item)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/proc/self/fd/%d/%s", item->dir,
                             item->recorded ? VOLUME_RECORD : VOLUME_IDENTITY);
    struct sw_err err;
    struct stat st;
    int r;

    if (item->contents.len == 0) {
        r = sync_path(path);
        return r == 0 && fsync(item->dir) < 0 ? -errno : r;
    }
    if (fstat(item->dir, &st) < 0)
        return -errno;
    r = sw_file_write(path, item->contents.data, item->contents.len, 0600, &err);
    if (!item->recorded) /* the directory's mtime serves as the volume's creation time */
        (void)futimens(item->dir, (struct timespec[]){ st.st_atim, st.st_mtim });
    return r;
}

static void save_all(void *arg)
{
    struct save_batch *b = arg;
    int r;

    for (size_t i = 0; i < b->n; i++) {
        if (b->items[i].result == 0)
            b->items[i].result = save_one(&b->items[i]);
    }
    r = sync_path(b->volumes_dir);
    for (size_t i = 0; r < 0 && i < b->n; i++)
        b->items[i].result = r;
}

/* ---- the marker ------------------------------------------------------------------------------ */

static char *marker_path(const struct volumes *all)
{
    return sw_asprintf("%s/" UNSYNCED, all->dir);
}

void volumes_mark_unsynced(struct volumes *all)
{
    SW_CLEANUP(sw_free_ptr) char *path = marker_path(all);
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (all->unsynced)
        return;
    fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    all->unsynced = fd >= 0;
}

static void mark_synced(struct volumes *all)
{
    SW_CLEANUP(sw_free_ptr) char *path = marker_path(all);

    (void)unlink(path);
    all->unsynced = false;
}

/* ---- batches --------------------------------------------------------------------------------- */

static void start_batch(struct volumes *all);

static void finish_item(struct volumes *all, struct save_item *item)
{
    struct local_volume *v = item->volume;

    if (item->result == 0) {
        pb_free(v->durable);
        v->durable = sw_steal(item->identity);
        volume_identity_end_revocation(all, v);
    } else if (!v->save.failed) {
        log_warn("cannot save the identity of a volume volume=%s: %s", v->base.name,
                 strerror(-item->result));
    }
    v->save.failed = item->result < 0;
    if (!sw_list_empty(&v->save.link))
        return; /* it has changed again meanwhile */
    /* After a failed fsync(2), only writing the file again is reliable. */
    v->save.written = !v->save.failed;
    v->save.error = item->result;
    if (v->save.failed)
        sw_list_push_back(&all->failed, &v->save.link);
}

static void wake_waiters(struct volumes *all)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&all->save_waiters)) != NULL) {
        struct save_waiter *w = sw_list_entry(l, struct save_waiter, link);

        w->done(w->arg);
        sw_free(w);
    }
}

static void on_saved(void *arg)
{
    struct save_batch *b = arg;
    struct volumes *all = b->all;
    bool changed = false;

    for (struct save_item *item = b->items; item < b->items + b->n; item++) {
        if (all != NULL && item->volume != NULL)
            finish_item(all, item);
        changed |= item->volume != NULL && item->result == 0;
        pb_free(item->identity);
        sw_close_ptr(&item->dir);
        sw_buf_fini(&item->contents);
    }
    sw_free(b->volumes_dir);
    sw_free(b);
    if (all == NULL)
        return;
    all->batch = NULL;
    start_batch(all);
    if (changed)
        volumes_notify(all);
    if (all->batch == NULL)
        wake_waiters(all);
}

static void prepare_item(const struct volumes *all, struct local_volume *v, struct save_item *item)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", all->dir, v->base.name);
    Swarm__V1__VolumeRecord record = *v->record;

    item->volume = v;
    item->identity = record.identity = pb_clone(v->identity);
    item->recorded = v->recorded;
    item->dir = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (item->dir < 0)
        item->result = -errno;
    else if (!v->save.written)
        item->result = pb_pack(v->recorded ? &record.base : &item->identity->base, &item->contents);
}

static void start_batch(struct volumes *all)
{
    struct save_batch *b;
    struct sw_list *l;

    if (all->batch != NULL || all->loading)
        return;
    if (sw_list_empty(&all->unsaved)) {
        if (all->unsynced && sw_list_empty(&all->failed))
            mark_synced(all);
        return;
    }
    volumes_mark_unsynced(all);
    b = all->batch = sw_calloc(1, sizeof(*b));
    b->all = all;
    b->volumes_dir = sw_strdup(all->dir);
    while (b->n < BATCH_MAX && (l = sw_list_pop_front(&all->unsaved)) != NULL)
        prepare_item(all, sw_list_entry(l, struct local_volume, save.link), &b->items[b->n++]);
    sw_work_queue(all->o.loop, SW_WORK_SHORT, save_all, on_saved, b);
}

/* The latest change goes first, so that a task does not wait for the volumes found at startup. */
void volume_save(struct volumes *all, struct local_volume *v, bool written)
{
    v->save.written = written;
    v->save.error = 0;
    sw_list_del(&v->save.link);
    sw_list_push_front(&all->unsaved, &v->save.link);
    start_batch(all);
}

void volume_save_cancel(struct volumes *all, struct local_volume *v)
{
    sw_list_del(&v->save.link);
    for (size_t i = 0; all->batch != NULL && i < all->batch->n; i++) {
        if (all->batch->items[i].volume == v)
            all->batch->items[i].volume = NULL;
    }
}

void volume_saves_resume(struct volumes *all)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&all->failed)) != NULL)
        sw_list_push_back(&all->unsaved, l);
    start_batch(all);
}

void volumes_wait_saved(struct volumes *all, void (*done)(void *arg), void *arg)
{
    struct save_waiter *w = sw_malloc(sizeof(*w));

    *w = (struct save_waiter){ .done = done, .arg = arg };
    sw_list_push_back(&all->save_waiters, &w->link);
    if (all->batch == NULL)
        wake_waiters(all);
}

void volume_saves_init(struct volumes *all)
{
    SW_CLEANUP(sw_free_ptr) char *path = marker_path(all);

    sw_list_init(&all->unsaved);
    sw_list_init(&all->failed);
    sw_list_init(&all->save_waiters);
    all->unsynced = !volume_path_is_missing(path);
}

void volume_saves_fini(struct volumes *all)
{
    if (all->batch != NULL)
        all->batch->all = NULL;
    wake_waiters(all);
}
