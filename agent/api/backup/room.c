/* SPDX-License-Identifier: Apache-2.0
 * room.c - a request passes through these steps, of which the last three need Discard:
 *
 *   measure -> stop the users -> exchange the directories -> remove the former files
 *
 * The volumes that are next to each other share one disk. Each other volume is taken to have a disk to itself. */
#include "agent/api/backup/room.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

#include "agent/api/backup/stop_users.h"
#include "agent/api/volume/archive.h"
#include "agent/api/volume/users.h"
#include "agent/volume/copy/local.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/time.h"
#include "common/io/remove.h"
#include "common/io/size.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define MIB         (UINT64_C(1) << 20)
#define BYTES_MAX   (INT64_C(1) << 52)
#define SETTLE_MS   500 /* for removals in the background to free more space */
#define SETTLES_MAX 240
#define MEASURE_NS  (600 * SW_NS_PER_S)
#define DEADLINE_MS (UINT64_C(3600) * 1000)

struct disk {
    char *path;
    struct sw_strs names, dirs; /* of the volumes whose files can be discarded */
    char *first_name;
    uint64_t needed_bytes;
    uint64_t usable_bytes, discardable_bytes; /* measured; the latter only if it is needed */
};

struct disks {
    struct disk *v;
    size_t n;
};

struct room {
    const struct node_backup *b;
    struct http_request *req; /* NULL: none in progress */
    bool discard;
    struct sw_work *work;
    struct sw_strs requested; /* all volumes of the last request */
    struct sw_strs names;     /* of the volumes to discard */
    struct stop_users *users; /* or NULL */
    bool has_discarded;
};

uint64_t room_usable_bytes(const char *path)
{
    const struct local_copy_room room = local_copy_room(path);

    return room.available_bytes - SW_MIN(room.available_bytes, room.reserve_bytes / 2);
}

int room_check_transfer(const struct node_backup *b, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *own_disk = volume_own_disk(b->a->volumes, name);

    if (room_usable_bytes(own_disk != NULL ? own_disk : b->volumes_dir) > 0)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "node %s has no room for volume %s: its disk is almost full", b->a->hostname,
                      name);
}

/* ---- the request ----------------------------------------------------------------------------- */

struct room *room_new(const struct node_backup *b)
{
    struct room *r = sw_calloc(1, sizeof(*r));

    r->b = b;
    return r;
}

/* Return: the request, for the caller to answer. */
static struct http_request *end_request(struct room *r)
{
    sw_work_abandon(sw_steal(r->work));
    if (!r->has_discarded) {
        stop_users_free(sw_steal(r->users));
        sw_strs_fini(&r->names);
    }
    return sw_steal(r->req);
}

/* The markers also show what an earlier attempt has discarded. Return: release with sw_free(). */
static char *discarded_names(const struct room *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    struct sw_err marked;

    for (size_t i = 0; i < r->requested.n; i++) {
        if (volume_check_not_discarded(r->b->a->volumes, r->requested.v[i], &marked) < 0)
            sw_buf_printf(&names, "%s%s", names.len > 0 ? ", " : "", r->requested.v[i]);
    }
    return sw_strdup(sw_buf_str(&names));
}

/* @lack: why there is not enough room; or NULL. */
static void reply(struct room *r, const char *lack)
{
    SW_CLEANUP(sw_free_ptr) char *discarded = discarded_names(r);

    http_reply_json(end_request(r), 200,
                    CODEC_WRITE(room_reply_codec, Swarm__V1__RoomReply, .enough = lack == NULL,
                                .reason = CODEC_TEXT(lack), .discarded = discarded));
}

static void fail(struct room *r, const struct sw_err *failed)
{
    SW_CLEANUP(sw_free_ptr) char *discarded = discarded_names(r);
    struct sw_err err = *failed;

    if (*discarded != '\0')
        (void)sw_err_wrap(&err, "the former files of %.200s are discarded, so repeat the restore",
                          discarded);
    http_reply_err(end_request(r), &err);
}

static void interrupt(struct room *r)
{
    if (r->req != NULL)
        http_reply_error(end_request(r), 503, "the restore was interrupted on node %s",
                         r->b->a->hostname);
}

/* The transfer would make these checks only after the discard. */
static int check_volume(const struct room *r, const char *name, struct sw_err *err)
{
    const struct volume *by_copy = volume_replaced_by_copy(r->b->a->volumes, name);

    if (volume_check_importable(r->b->a, name, err) == 0)
        return volume_check_replaceable(r->b->a->volumes, name, err);
    if (by_copy != NULL && by_copy->driver->describe(by_copy).standby)
        err->code = SW_E_UNAVAILABLE; /* the leader knows of a failover before this node does */
    return err->code;
}

void room_free(struct room *r)
{
    if (r == NULL)
        return;
    interrupt(r);
    stop_users_free(r->users);
    sw_strs_fini(&r->requested);
    sw_strs_fini(&r->names);
    sw_free(r);
}

bool room_is_busy(const struct room *r)
{
    return r != NULL && r->req != NULL;
}

static void start_work(struct room *r, struct sw_work_ops job)
{
    struct sw_err err;

    job.arg = r;
    job.deadline_ms = DEADLINE_MS;
    if (sw_work_start(&r->work, r->b->a->loop, &job, &err) == 0)
        return;
    job.free(job.data);
    fail(r, &err);
}

/* ---- discarding ------------------------------------------------------------------------------ */

static int remove_dirs(void *data, struct sw_err *err)
{
    const struct sw_strs *dirs = data;

    for (size_t i = 0; i < dirs->n; i++) {
        SW_CLEANUP(sw_close_ptr) int dir = open(dirs->v[i], O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        /* Otherwise a power failure could leave the volume with a part of its files, and without the marker. */
        if (dir < 0 || syncfs(dir) < 0)
            return sw_err_errno(err, errno, "sync '%s'", dirs->v[i]);
        if (sw_remove_tree(dirs->v[i], err) < 0)
            return err->code;
    }
    return 0;
}

static void dirs_free(void *data)
{
    sw_strs_fini(data);
    sw_free(data);
}

static void on_removed(void *arg, void *data, const struct sw_err *failed)
{
    struct room *r = arg;

    (void)data;
    r->work = NULL;
    if (failed != NULL)
        fail(r, failed);
    else
        reply(r, NULL);
}

static void on_stopped(void *arg, const struct sw_err *failed)
{
    struct sw_strs *dirs = sw_calloc(1, sizeof(*dirs));
    struct room *r = arg;
    struct sw_err err;

    /* Once more, because measuring and stopping can take minutes. */
    for (size_t i = 0; failed == NULL && i < r->requested.n; i++) {
        if (check_volume(r, r->requested.v[i], &err) < 0)
            failed = &err;
    }
    for (size_t i = 0; failed == NULL && i < r->names.n; i++) {
        char *old;

        if (volume_discard_files(r->b->a->volumes, r->names.v[i], &old, &err) < 0) {
            failed = &err;
            break;
        }
        log_warn("files of a volume discarded for a restore volume=%s", r->names.v[i]);
        sw_strs_take(dirs, old);
        r->has_discarded = true;
    }
    if (failed != NULL) {
        dirs_free(dirs); /* the next start removes them */
        fail(r, failed);
        return;
    }
    start_work(r, (struct sw_work_ops){ .work = remove_dirs,
                                        .done = on_removed,
                                        .free = dirs_free,
                                        .data = dirs,
                                        .what = "discard the present files" });
}

static void discard(struct room *r, const struct disks *all)
{
    struct sw_err err;

    /* An earlier request has made the room that it could, and something else has taken it since. */
    if (r->has_discarded) {
        (void)sw_err_set(&err, SW_E_CONFLICT,
                         "the disk of node %s has filled up during the restore", r->b->a->hostname);
        fail(r, &err);
        return;
    }
    for (size_t i = 0; i < all->n; i++) {
        const struct disk *d = &all->v[i];

        for (size_t k = 0; d->needed_bytes > d->usable_bytes && k < d->names.n; k++)
            sw_strs_add(&r->names, d->names.v[k]);
    }
    r->users = stop_users_new(r->b->a, &r->names, on_stopped, r);
}

/* ---- measuring ------------------------------------------------------------------------------- */

static void disks_free(void *data)
{
    struct disks *all = data;

    for (size_t i = 0; i < all->n; i++) {
        sw_free(all->v[i].path);
        sw_free(all->v[i].first_name);
        sw_strs_fini(&all->v[i].names);
        sw_strs_fini(&all->v[i].dirs);
    }
    sw_free(all->v);
    sw_free(all);
}

static void measure_disk(struct disk *d, int64_t deadline_ns)
{
    uint64_t before = d->usable_bytes = room_usable_bytes(d->path);

    for (unsigned i = 0; i < SETTLES_MAX && d->needed_bytes > d->usable_bytes; i++) {
        (void)poll(NULL, 0, SETTLE_MS);
        d->usable_bytes = room_usable_bytes(d->path);
        if (d->usable_bytes <= before)
            break;
        before = d->usable_bytes;
    }
    for (size_t i = 0; i < d->dirs.n && d->needed_bytes > d->usable_bytes; i++)
        d->discardable_bytes +=
            sw_tree_count(d->dirs.v[i], UINT64_MAX, deadline_ns).allocated_bytes;
    if (d->discardable_bytes >
        0) { /* on a full disk, the first of that space refills the reserve */
        const struct local_copy_room room = local_copy_room(d->path);
        const uint64_t missing =
            room.reserve_bytes / 2 - SW_MIN(room.reserve_bytes / 2, room.available_bytes);

        d->discardable_bytes -= SW_MIN(d->discardable_bytes, missing);
    }
}

static int measure(void *data, struct sw_err *err)
{
    const int64_t deadline_ns = sw_mono_ns() + MEASURE_NS;
    const struct disks *all = data;

    (void)err;
    for (size_t i = 0; i < all->n; i++)
        measure_disk(&all->v[i], deadline_ns);
    return 0;
}

static bool is_too_small(const struct disk *d)
{
    return d->needed_bytes > d->usable_bytes + d->discardable_bytes;
}

/* Return: the disk that lacks room, and rather one on which a discard does not help; or NULL. */
static const struct disk *find_short(const struct disks *all)
{
    const struct disk *found = NULL;

    for (size_t i = 0; i < all->n; i++) {
        if (all->v[i].needed_bytes > all->v[i].usable_bytes &&
            (found == NULL || is_too_small(&all->v[i])))
            found = &all->v[i];
    }
    return found;
}

static void on_measured(void *arg, void *data, const struct sw_err *failed)
{
    const struct disk *d = failed == NULL ? find_short(data) : NULL;
    SW_CLEANUP(sw_free_ptr) char *lack = NULL;
    struct room *r = arg;
    struct sw_err err;

    r->work = NULL;
    if (d != NULL)
        lack = sw_asprintf("node %s has no room for volume %.100s: the restore needs %" PRIu64
                           " MiB, and %" PRIu64 " MiB can be used",
                           r->b->a->hostname, d->first_name, (d->needed_bytes + MIB - 1) / MIB,
                           d->usable_bytes / MIB);
    if (d != NULL && is_too_small(d)) {
        (void)sw_err_set(&err, SW_E_CONFLICT, "%s%s; free some space, or choose another node", lack,
                         d->discardable_bytes >= MIB
                             ? ", and its present files are too small to make up for that"
                             : "");
        failed = &err;
    }
    if (failed != NULL)
        fail(r, failed);
    else if (d == NULL || !r->discard)
        reply(r, lack);
    else
        discard(r, data);
}

/* The files of a replicated volume are kept outside it. */
static int add_replicated(struct disk *d, const struct volume *v, struct sw_err *err)
{
    uint64_t bytes = 0;
    const int r = volume_bytes_to_keep(v, &bytes, err);

    d->needed_bytes += bytes;
    return r;
}

static int add_volume(struct room *r, struct disks *all, const Swarm__V1__ManifestEntry *wanted,
                      struct sw_err *err)
{
    const struct volumes *volumes = r->b->a->volumes;
    const int64_t bytes = wanted->bytes;
    const char *name = wanted->name;
    SW_CLEANUP(sw_free_ptr) char *dir = NULL;
    struct disk *d = &all->v[0];
    struct sw_err ignored; /* there is nothing to discard then */
    char *own_disk;

    if (*name == '\0' || bytes < 0 || bytes > BYTES_MAX ||
        all->v[0].needed_bytes > (uint64_t)BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "each volume needs a Name, and its size in Bytes");
    if (check_volume(r, name, err) < 0)
        return err->code;
    sw_strs_add(&r->requested, name);
    own_disk = volume_own_disk(volumes, name);
    if (own_disk != NULL) {
        d = &all->v[all->n++];
        d->path = own_disk;
    }
    if (d->first_name == NULL)
        d->first_name = sw_strdup(name);
    d->needed_bytes += (uint64_t)bytes;
    if (volume_replaced_by_copy(volumes, name) != NULL)
        return add_replicated(d, volume_replaced_by_copy(volumes, name), err);
    if (volume_find(volumes, name, VOLUME_FOR_FILES) != NULL && !sw_strs_has(&d->names, name) &&
        volume_find_files(r->b->a, name, &dir, &ignored) == 0) {
        sw_strs_add(&d->names, name);
        sw_strs_add(&d->dirs, dir);
    }
    return 0;
}

static int read_request(struct room *r, struct disks *all, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RoomRequest *body = NULL;

    if (backup_read_body(r->req, &room_request_codec, &body, err) < 0)
        return err->code;
    r->discard = body->discard;
    all->v = sw_calloc(body->n_volumes + 1, sizeof(*all->v));
    all->v[all->n++].path = sw_strdup(r->b->volumes_dir);
    for (size_t i = 0; i < body->n_volumes; i++) {
        if (add_volume(r, all, body->volumes[i], err) < 0)
            return err->code;
    }
    return 0;
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct room *r = arg;

    (void)end_request(r);
    http_abort(req);
}

void room_answer(struct room *r, struct http_request *req)
{
    struct disks *all = sw_calloc(1, sizeof(*all));
    struct sw_err err;

    interrupt(r);
    r->req = req;
    sw_strs_fini(&r->requested);
    if (read_request(r, all, &err) < 0) {
        disks_free(all);
        fail(r, &err);
        return;
    }
    http_on_close(req, on_client_gone, r);
    start_work(r, (struct sw_work_ops){ .work = measure,
                                        .done = on_measured,
                                        .free = disks_free,
                                        .data = all,
                                        .what = "measure the free space" });
}
