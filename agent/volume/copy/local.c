/* SPDX-License-Identifier: Apache-2.0
 * local.c - the steps of a local copy, and its use of disk space. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/volume/copy/local_priv.h"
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

/* The copies of this process that have a directory, including those that are being removed. */
static atomic_uint n_directories;

/* ---- lifetime -------------------------------------------------------------------------------- */

struct local_copy *local_copy_new(const char *dir, unsigned quiet_s)
{
    struct local_copy *c = sw_calloc(1, sizeof(*c));
    uint8_t key[SW_KEYED_HASH_KEY_BYTES];

    c->refs = 1;
    c->dir = sw_strdup(dir);
    c->dir_fd = -1;
    c->quiet_s = quiet_s;
    sw_random(key, sizeof(key));
    sw_keyed_hash_init(&c->hash, key);
    return c;
}

void local_copy_add(struct local_copy *c, const struct local_copy_source *source)
{
    const size_t i = c->n_volumes++;

    c->volumes = sw_realloc(c->volumes, c->n_volumes * sizeof(*c->volumes));
    c->volumes[i] = (struct local_volume){ .name = sw_strdup(source->name),
                                           .source = sw_strdup(source->path),
                                           .previous = sw_strdup(source->previous),
                                           .generation = source->generation,
                                           .live = source->live,
                                           .may_freeze = source->may_freeze,
                                           .inodes = sw_asprintf("%s/%zu.inodes", c->dir, i),
                                           .listing = sw_asprintf("%s/%zu.listing", c->dir, i),
                                           .tree = sw_asprintf("%s/%zu", c->dir, i) };
}

struct local_copy *local_copy_ref(struct local_copy *c)
{
    c->refs++;
    return c;
}

static void remove_directory(void *arg)
{
    struct sw_err ignored; /* the next start of swarmd tries again */

    (void)sw_remove_tree(arg, &ignored);
    sw_free(arg);
    n_directories--;
}

void local_copy_unref(struct local_copy *c)
{
    if (c == NULL || --c->refs > 0)
        return;
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];

        sw_free(v->name);
        sw_free(v->source);
        sw_free(v->previous);
        sw_free(v->inodes);
        sw_free(v->listing);
        sw_free(v->tree);
    }
    if (c->dir_fd < 0)
        sw_free(c->dir);
    else if (sw_work_detach(remove_directory, c->dir) < 0)
        remove_directory(c->dir);
    sw_close_ptr(&c->dir_fd);
    sw_free(c->volumes);
    sw_free(c);
}

void local_copy_cancel(struct local_copy *c)
{
    c->canceled = true;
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

static uint64_t usable_bytes(const struct local_copy *c)
{
    const struct local_copy_room room = local_copy_room(c->dir);

    return room.available_bytes - SW_MIN(room.available_bytes, room.reserve_bytes);
}

int local_reserve(struct local_copy *c, uint64_t bytes, struct sw_err *err)
{
    if (atomic_fetch_add(&c->unchecked_bytes, bytes) + bytes < CHECK_BYTES)
        return 0;
    c->unchecked_bytes = 0;
    if (usable_bytes(c) < bytes + CHECK_BYTES)
        return sw_err_set(err, -ENOSPC, "no room for the local copy: the disk is almost full");
    return 0;
}

static bool is_copied(const struct local_volume *v)
{
    return v->changed && !v->live;
}

/* Whether files of @v can be cloned, which takes no space at first (ioctl_ficlone(2)). */
static bool can_clone(const struct local_copy *c, const struct local_volume *v)
{
    SW_CLEANUP(sw_close_ptr) int from = open(c->dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    SW_CLEANUP(sw_close_ptr) int to = open(c->dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    struct stat source, target;

    return !v->may_freeze && from >= 0 && to >= 0 && stat(v->source, &source) == 0 &&
           fstat(to, &target) == 0 && source.st_dev == target.st_dev &&
           ioctl(to, FICLONE, from) == 0;
}

static int check_room(const struct local_copy *c, struct sw_err *err)
{
    uint64_t needed = CHECK_BYTES;
    uint64_t usable;

    for (size_t i = 0; i < c->n_volumes; i++) {
        if (is_copied(&c->volumes[i]) && !can_clone(c, &c->volumes[i]))
            needed += c->volumes[i].result.bytes;
    }
    for (int ms = 0;
         ms < REMOVAL_WAIT_MS && n_directories > 1 && !c->canceled && usable_bytes(c) < needed;
         ms += REMOVAL_POLL_MS)
        (void)poll(NULL, 0, REMOVAL_POLL_MS);
    usable = usable_bytes(c);
    if (usable < needed)
        return sw_err_set(err, -ENOSPC,
                          "no room for the local copy: it needs %" PRIu64 " MiB, and %" PRIu64
                          " MiB can be used",
                          needed >> 20, usable >> 20);
    return 0;
}

static int make_directory(struct local_copy *c, struct sw_err *err)
{
    if (mkdir(c->dir, 0700) == 0)
        c->dir_fd = open(c->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (c->dir_fd < 0)
        return sw_err_errno(err, errno, "create '%s'", c->dir);
    n_directories++;
    return check_room(c, err);
}

/* ---- the steps ------------------------------------------------------------------------------- */

static int run_pass(struct local_copy *c, struct local_volume *v, enum local_pass kind,
                    struct sw_err *err)
{
    return v->may_freeze ? local_pass_in_child(c, v, kind, err) : local_pass(c, v, kind, err);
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
        if (run_pass(c, v, LOCAL_SCAN, err) < 0)
            return err->code;
        v->changed = !has_fingerprint(v, v->previous);
        c->needs_pause |= is_copied(v);
    }
    c->scanned = true;
    return 0;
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
        if (run_pass(c, v, kind, err) < 0)
            return err->code;
        c->needs_pause |= !has_fingerprint(v, before.fingerprint);
    }
    return 0;
}

int local_copy_prepare(struct local_copy *c, struct sw_err *err)
{
    int64_t previous_ns = 0;

    if (!c->scanned) {
        c->instant_ns = sw_now_ns();
        if (scan_unchanged(c, err) < 0 || (c->needs_pause && make_directory(c, err) < 0))
            return err->code;
        if (!c->needs_pause)
            return 0;
    }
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
    if (c->dir_fd >= 0 && scan_unchanged(c, err) < 0)
        return err->code;
    if (c->needs_pause)
        return sw_err_set(err, -EAGAIN, "a volume changed while the others were copied");
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];

        if (is_copied(v) && local_listing_build(c, v, err) < 0)
            return sw_err_wrap(err, "volume %s", v->name);
        if (v->changed)
            v->result.path = v->live ? v->source : v->tree;
    }
    /* The copy need not be durable, but after a failed writeback it would be read with wrong contents. */
    if (c->dir_fd >= 0 && syncfs(c->dir_fd) < 0)
        return sw_err_errno(err, errno, "write the local copy");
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
