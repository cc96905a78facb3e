/* SPDX-License-Identifier: Apache-2.0
 * local.c - the steps of a local copy, and its use of disk space. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/base/disk/space.h"
#include "agent/volume/copy/local_priv.h"
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/remove.h"
#include "common/io/work.h"

#define RESERVE_MAX_BYTES (UINT64_C(4) << 30)
#define CHECK_BYTES       (1u << 20)
#define REMOVAL_WAIT_MS   120000 /* for the space of earlier copies */
#define REMOVAL_POLL_MS   50
#define PASSES_MAX        5
#define SHORT_PASS_NS     (100 * SW_NS_PER_MS)

/* The copies of this process that were canceled, and whose directories may still exist. */
static atomic_uint n_obsolete;

/* ---- lifetime -------------------------------------------------------------------------------- */

static size_t add_place(struct local_copy *c, const char *dir)
{
    sw_array_grow(c->places, c->n_places, 1);
    c->places[c->n_places] = (struct local_place){ .dir = sw_strdup(dir), .fd = -1 };
    return c->n_places++;
}

static void set_place(struct local_copy *c, size_t i, size_t place)
{
    struct local_volume *v = &c->volumes[i];
    const char *dir = c->places[place].dir;

    sw_free(v->inodes);
    sw_free(v->listing);
    sw_free(v->tree);
    v->place = place;
    v->inodes = sw_asprintf("%s/%zu.inodes", dir, i);
    v->listing = sw_asprintf("%s/%zu.listing", dir, i);
    v->tree = sw_asprintf("%s/%zu", dir, i);
}

struct local_copy *local_copy_new(const char *dir, unsigned quiet_s)
{
    struct local_copy *c = sw_calloc(1, sizeof(*c));
    uint8_t key[SW_KEYED_HASH_KEY_BYTES];

    c->refs = 1;
    (void)add_place(c, dir);
    c->quiet_s = quiet_s;
    sw_random(key, sizeof(key));
    sw_keyed_hash_init(&c->hash, key);
    return c;
}

void local_copy_add(struct local_copy *c, const struct local_copy_source *source)
{
    const size_t i = c->n_volumes++;

    sw_array_grow(c->volumes, c->n_volumes, 0);
    c->volumes[i] = (struct local_volume){ .name = sw_strdup(source->name),
                                           .source = sw_strdup(source->path),
                                           .previous = sw_strdup(source->previous),
                                           .generation = source->generation,
                                           .live = source->live,
                                           .may_freeze = source->may_freeze };
    set_place(c, i, 0);
}

void local_copy_set_resolved(struct local_copy *c, size_t i, const char *path)
{
    sw_free(c->volumes[i].source);
    c->volumes[i].source = sw_strdup(path);
    c->volumes[i].no_links = true;
}

void local_copy_skip(struct local_copy *c, size_t i)
{
    c->volumes[i].live = true;
}

void local_copy_place(struct local_copy *c, size_t i, const char *dir)
{
    set_place(c, i, add_place(c, dir));
}

void local_copy_set_partial(struct local_copy *c)
{
    c->partial = true;
}

const char *local_copy_busy_files(const struct local_copy *c, size_t i)
{
    return c->partial && !c->volumes[i].live ? c->volumes[i].listing : NULL;
}

struct local_copy *local_copy_ref(struct local_copy *c)
{
    c->refs++;
    return c;
}

static void announce(struct local_place *place, int64_t bytes, int64_t inodes)
{
    disk_add_temporary(place->device, DISK_BYTES, bytes);
    disk_add_temporary(place->device, DISK_INODES, inodes);
    place->bytes += bytes;
    place->inodes += inodes;
}

static void destroy(void *arg)
{
    struct local_copy *c = arg;
    struct sw_err ignored; /* the next start of swarmd tries again */

    for (size_t i = 0; i < c->n_places; i++) {
        if (c->places[i].fd >= 0)
            (void)sw_remove_tree(c->places[i].dir, &ignored);
        announce(&c->places[i], -c->places[i].bytes, -c->places[i].inodes);
        sw_close_ptr(&c->places[i].fd);
        sw_free(c->places[i].dir);
    }
    sw_free(c->places);
    sw_free(c);
    n_obsolete--;
}

void local_copy_unref(struct local_copy *c)
{
    if (c == NULL || --c->refs > 0)
        return;
    local_copy_cancel(c);
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];

        sw_free(v->name);
        sw_free(v->source);
        sw_free(v->previous);
        sw_free(v->inodes);
        sw_free(v->listing);
        sw_free(v->tree);
    }
    sw_free(c->volumes);
    if (!c->has_copies || sw_work_detach(destroy, c) < 0)
        destroy(c);
}

void local_copy_cancel(struct local_copy *c)
{
    if (!atomic_exchange(&c->canceled, true))
        n_obsolete++;
}

int local_check_cancel(const struct local_copy *c, struct sw_err *err)
{
    return c->canceled ? sw_err_set(err, SW_E_CANCELED, "the copy was canceled") : 0;
}

/* ---- disk space ------------------------------------------------------------------------------ */

struct local_copy_room local_copy_room(const char *path)
{
    struct statvfs fs;

    if (statvfs(path, &fs) < 0)
        return (struct local_copy_room){ 0, RESERVE_MAX_BYTES };
    return (struct local_copy_room){
        .available_bytes = fs.f_favail < fs.f_files / 50 ? 0 : fs.f_bavail * fs.f_frsize,
        .reserve_bytes = SW_MIN(fs.f_blocks * fs.f_frsize / 20, RESERVE_MAX_BYTES),
    };
}

uint64_t local_copy_usable_bytes(const char *path)
{
    const struct local_copy_room room = local_copy_room(path);

    return room.available_bytes - SW_MIN(room.available_bytes, room.reserve_bytes + CHECK_BYTES);
}

int local_reserve(struct local_copy *c, uint64_t bytes, struct sw_err *err)
{
    if (atomic_fetch_add(&c->unchecked_bytes, bytes) + bytes < CHECK_BYTES)
        return 0;
    c->unchecked_bytes = 0;
    if (local_copy_usable_bytes(c->writing_to) < bytes)
        return sw_err_set(err, -ENOSPC, "no room for the local copy: the disk is almost full");
    return 0;
}

bool local_copy_can_clone(const char *source, const char *dir)
{
    SW_CLEANUP(sw_close_ptr) int from = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    SW_CLEANUP(sw_close_ptr) int to = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    struct stat of_source, of_copy;

    return from >= 0 && to >= 0 && stat(source, &of_source) == 0 && fstat(to, &of_copy) == 0 &&
           of_source.st_dev == of_copy.st_dev && ioctl(to, FICLONE, from) == 0;
}

void local_copy_wait_for_removals(const struct local_copy *c)
{
    for (int ms = 0; ms < REMOVAL_WAIT_MS && n_obsolete > 0 && !c->canceled; ms += REMOVAL_POLL_MS)
        (void)poll(NULL, 0, REMOVAL_POLL_MS);
}

/* Call it before the copy of @v is written. */
static int open_place(struct local_copy *c, struct local_volume *v, struct sw_err *err)
{
    struct local_place *place = &c->places[v->place];
    struct stat st;

    c->has_copies = true;
    c->writing_to = place->dir;
    if (place->fd < 0 && mkdir(place->dir, 0700) == 0)
        place->fd = open(place->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (place->fd < 0 || fstat(place->fd, &st) < 0)
        return sw_err_errno(err, errno, "create '%s'", place->dir);
    place->device = st.st_dev;
    if (!v->announced)
        announce(place, (int64_t)(c->partial ? v->result.recent_bytes : v->result.bytes),
                 (int64_t)(c->partial ? v->result.n_busy : v->result.n_entries));
    v->announced = true;
    return 0;
}

/* ---- the steps ------------------------------------------------------------------------------- */

static bool is_copied(const struct local_volume *v)
{
    return v->changed && !v->live;
}

static bool has_fingerprint(const struct local_volume *v, const char *fingerprint)
{
    return fingerprint[0] != '\0' && strcmp(v->result.fingerprint, fingerprint) == 0;
}

/* Sets @c->needs_pause if it finds another volume to copy. */
static int scan_unchanged(struct local_copy *c, struct sw_err *err)
{
    c->needs_pause = false;
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];

        if (v->changed)
            continue;
        if (local_run_pass(c, v, LOCAL_SCAN, err) < 0)
            return err->code;
        v->changed = !has_fingerprint(v, v->previous);
        c->needs_pause |= is_copied(v);
    }
    return 0;
}

int local_copy_scan(struct local_copy *c, struct sw_err *err)
{
    c->scanned_ns = c->instant_ns = sw_now_ns();
    if (scan_unchanged(c, err) < 0)
        return err->code;
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];

        v->result.path = v->changed ? v->source : NULL;
        v->scanned_stable = v->result.fingerprint[0] != '\0';
        memcpy(v->scanned_digest, v->digest, sizeof(v->digest));
        v->scanned_rest = v->result.rest;
    }
    c->scanned = true;
    return 0;
}

bool local_rest_has_changed(const struct local_volume *v)
{
    return !v->scanned_rest.stable ||
           memcmp(v->result.rest.digest, v->scanned_rest.digest, SW_SHA256_BYTES) != 0;
}

/* If a pass finds the fingerprints of the previous one, each entry was unchanged from one visit to the
 * next. The copies then show the instant between the two passes. */
static int copy_changed(struct local_copy *c, enum local_pass kind, struct sw_err *err)
{
    c->instant_ns = sw_now_ns();
    c->needs_pause = false;
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];
        const struct local_copy_result before = v->result;

        if (!is_copied(v))
            continue;
        if (open_place(c, v, err) < 0 || local_run_pass(c, v, kind, err) < 0)
            return err->code;
        c->needs_pause |= !has_fingerprint(v, before.fingerprint);
        v->modified |= c->partial && local_rest_has_changed(v);
    }
    return 0;
}

int local_copy_prepare(struct local_copy *c, struct sw_err *err)
{
    int64_t previous_ns = 0;

    if (!c->scanned && local_copy_scan(c, err) < 0)
        return err->code;
    /* The first pass is never the last: a file may change between its stat(2) and its last read. */
    for (unsigned pass = 0; pass < PASSES_MAX; pass++) {
        const int64_t began_ns = sw_mono_ns();
        int64_t took_ns;

        if (copy_changed(c, LOCAL_COPY, err) < 0)
            return err->code;
        c->pass_ns = took_ns = sw_mono_ns() - began_ns;
        if (pass > 0 && (!c->needs_pause || took_ns < SHORT_PASS_NS || took_ns > previous_ns / 2))
            break;
        previous_ns = took_ns;
    }
    return 0;
}

bool local_copy_needs_pause(const struct local_copy *c)
{
    return c->needs_pause;
}

int64_t local_copy_expected_pause_ns(const struct local_copy *c)
{
    return c->pass_ns;
}

int local_copy_final_pass(struct local_copy *c, struct sw_err *err)
{
    return copy_changed(c, LOCAL_FINAL, err);
}

int local_copy_finish(struct local_copy *c, struct sw_err *err)
{
    /* A volume that is still unchanged was also unchanged during the pause. */
    if (c->has_copies && scan_unchanged(c, err) < 0)
        return err->code;
    if (c->needs_pause)
        return sw_err_set(err, -EAGAIN, "a volume changed while the others were copied");
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];

        if (is_copied(v) && !c->partial &&
            (open_place(c, v, err) < 0 || local_listing_build(c, v, err) < 0))
            return sw_err_wrap(err, "volume %s", v->name);
        if (v->changed)
            v->result.path = v->live || c->partial ? v->source : v->tree;
    }
    /* The copy need not be durable, but after a failed writeback it would be read with wrong contents. */
    for (size_t i = 0; i < c->n_places; i++) {
        if (c->places[i].fd >= 0 && syncfs(c->places[i].fd) < 0)
            return sw_err_errno(err, errno, "write the local copy");
    }
    return 0;
}

const struct local_copy_result *local_copy_result(const struct local_copy *c, size_t i)
{
    return &c->volumes[i].result;
}

int64_t local_copy_instant_ns(const struct local_copy *c)
{
    return c->instant_ns;
}
