/* SPDX-License-Identifier: Apache-2.0
 * receiver.c - the target of a copy: ask for passes, verify and sync them, and decide how many. */
#include "agent/volume/copy/receiver.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/volume/copy/resume.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

#define RESERVE_BYTES    (256ull << 20) /* left free, but at most a twentieth of the disk */
#define CHECK_BYTES      (1u << 20)     /* written between two checks of the free space */
#define SHORT_PASS_MS    500
#define SHORT_PASS_BYTES (16u << 20)
#define PASSES_MAX       10 /* while containers run, and again when the source is frozen */

/* ---- free space ------------------------------------------------------------------------------ */

/* Return: how many bytes the copy may still write. Managers, containers and the node's own records
 * use the same disk, and fail when it is full. */
static uint64_t room_bytes(const struct copy_receiver *r)
{
    struct statfs fs;
    uint64_t reserve;
    uint64_t available;

    if (fstatfs(r->dir, &fs) < 0 || fs.f_blocks == 0)
        return UINT64_MAX;
    if (fs.f_ffree < SW_MIN(fs.f_files / 20, 4096))
        return 0;
    reserve = SW_MIN(RESERVE_BYTES, fs.f_blocks * (uint64_t)fs.f_bsize / 20);
    available = fs.f_bavail * (uint64_t)fs.f_bsize;
    return available > reserve ? available - reserve : 0;
}

int copy_receiver_reserve(struct copy_receiver *r, size_t bytes, struct sw_err *err)
{
    r->unchecked_bytes += bytes;
    if (r->unchecked_bytes < CHECK_BYTES)
        return 0;
    r->unchecked_bytes = 0;
    if (room_bytes(r) < bytes + CHECK_BYTES)
        return sw_err_set(err, -ENOSPC, "the disk of the target node is almost full");
    return 0;
}

static int check_room(const struct copy_receiver *r, uint64_t needed, struct sw_err *err)
{
    const uint64_t room = room_bytes(r);

    if (needed > room)
        return sw_err_set(err, -ENOSPC,
                          "not enough disk space on the target node: %llu MiB are needed, and "
                          "%llu MiB are available",
                          (unsigned long long)(needed >> 20) + 1, (unsigned long long)room >> 20);
    return 0;
}

/* ---- the start of a connection --------------------------------------------------------------- */

/* An anonymous volume has no identity on the source. */
static void set_move(Swarm__V1__VolumeIdentity **identity, uint64_t move)
{
    if (*identity != NULL &&
        protobuf_c_message_get_packed_size(&(*identity)->base) > VOLUME_IDENTITY_BYTES_MAX)
        pb_free(sw_steal(*identity));
    if (*identity == NULL)
        *identity = pb_new(&swarm__v1__volume_identity__descriptor);
    while ((*identity)->id == 0)
        sw_random(&(*identity)->id, sizeof((*identity)->id));
    (*identity)->move = move;
}

/* Driver options would let the source choose what a container on this node mounts. */
static int create_volume(const struct copy_receiver *r, const char *name, Swarm__V1__CopyVolume *v,
                         struct sw_err *err)
{
    Swarm__V1__VolumeRecord *record = v->record;
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/%s/" COPY_ROOT, r->c.o.dir, name);
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("%s/%s/%s", r->c.o.dir, name, record != NULL ? "volume.pb" : "identity.pb");
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;

    if (record != NULL && record->n_options > 0)
        return sw_err_set(err, SW_E_PROTOCOL, "the other node sent driver options for %s", name);
    set_move(record != NULL ? &record->identity : &v->identity, r->c.o.move);
    if (pb_pack(record != NULL ? &record->base : &v->identity->base, &packed) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (sw_dir_make(data, 0755, err) < 0)
        return err->code;
    return sw_file_write(path, packed.data, packed.len, 0600, err);
}

static int receive_hello(struct copy_receiver *r, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyHello *h = NULL;
    struct copy_context *c = &r->c;
    uint64_t used_bytes = 0;
    struct copy_frame f;

    if (copy_wire_get(&c->wire, &f, err) < 0 ||
        pb_unpack(&swarm__v1__copy_hello__descriptor, f.payload, f.len, &h, err) < 0)
        return err->code;
    if (f.type != COPY_HELLO || h->key.len != SW_KEYED_HASH_KEY_BYTES ||
        h->n_volumes != c->o.n_names || h->block_bytes < COPY_BLOCK_MIN ||
        COPY_CHUNK % h->block_bytes != 0)
        return copy_frame_refuse(&f, err);
    sw_keyed_hash_init(&c->hash, h->key.data);
    c->block_bytes = h->block_bytes;
    atomic_store(&c->o.control->total_bytes, h->used_bytes);
    for (size_t i = 0; i < h->n_volumes; i++) {
        if (create_volume(r, c->o.names[i], h->volumes[i], err) < 0)
            return err->code;
    }
    if (copy_resume_send(c, &used_bytes, err) < 0)
        return err->code;
    return check_room(r, h->used_bytes - SW_MIN(h->used_bytes, used_bytes), err);
}

int copy_receiver_new(struct copy_receiver **out, const struct copy_options *o, struct sw_err *err)
{
    struct copy_receiver *r = sw_calloc(1, sizeof(*r));
    int result;

    r->dir = -1;
    copy_context_init(&r->c, o);
    result = sw_dir_make(o->dir, 0700, err);
    /* syncfs(2) reports the write errors that have occurred since its descriptor was opened. */
    if (result == 0 && (r->dir = open(o->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        result = sw_err_errno(err, errno, "open '%s'", o->dir);
    if (result == 0)
        result = receive_hello(r, err);
    if (result < 0) {
        copy_receiver_free(r);
        return result;
    }
    *out = r;
    return 0;
}

void copy_receiver_free(struct copy_receiver *r)
{
    if (r == NULL)
        return;
    copy_context_fini(&r->c);
    sw_close_ptr(&r->dir);
    sw_free(r);
}

/* ---- one pass -------------------------------------------------------------------------------- */

int copy_receiver_get(struct copy_receiver *r, struct copy_frame *out, struct sw_err *err)
{
    for (;;) {
        int result = copy_check_cancel(&r->c, err);

        if (result >= 0)
            result = copy_wire_get(&r->c.wire, out, err);
        if (result < 0 || out->type != COPY_PROGRESS)
            return result;
        atomic_store(&r->c.o.control->examined_bytes, out->value);
    }
}

/* The disk is compared with the receiver's index, and that with the sender's. */
static int verify_volume(struct copy_receiver *r, size_t i, uint64_t *unsettled, struct sw_err *err)
{
    SW_CLEANUP(copy_inode_fini) struct copy_inode root = { .fd = -1 };
    const uint64_t memory_bytes = r->c.memory_bytes;
    uint8_t digest[SW_SHA256_BYTES];
    struct copy_frame f;

    r->c.memory_bytes = 0;
    if (copy_walk_start(&r->c, i, &root, err) < 0 ||
        copy_verify_dir(&r->c, &root, r->c.roots[i], err) < 0)
        return err->code;
    r->c.memory_bytes = memory_bytes;
    copy_index_digest(r->c.roots[i], digest);
    if (copy_receiver_get(r, &f, err) < 0)
        return err->code;
    if (f.type != COPY_VERIFY || f.len != sizeof(digest))
        return copy_frame_refuse(&f, err);
    if (memcmp(f.payload, digest, sizeof(digest)) != 0)
        return sw_err_set(err, SW_E_CORRUPT,
                          "verification failed: the copy has different contents");
    *unsettled += SW_MIN(f.value, UINT32_MAX);
    return 0;
}

static int receive_volume(struct copy_receiver *r, size_t i, struct sw_err *err)
{
    SW_CLEANUP(copy_inode_fini) struct copy_inode root = { .fd = -1 };

    if (copy_walk_start(&r->c, i, &root, err) < 0)
        return err->code;
    r->root = root.fd;
    return copy_receive_root(r, r->c.roots[i], err);
}

int copy_receiver_pass(struct copy_receiver *r, bool final, struct copy_result *out,
                       struct sw_err *err)
{
    struct copy_control *control = r->c.o.control;
    uint64_t unsettled = 0;

    r->data_bytes = r->c.memory_bytes = 0;
    atomic_store(&control->examined_bytes, 0);
    atomic_fetch_add(&control->pass, 1);
    if (copy_wire_put(&r->c.wire, COPY_PASS, final, NULL, 0, err) < 0 ||
        copy_wire_flush(&r->c.wire, err) < 0)
        return err->code;
    for (size_t i = 0; i < r->c.o.n_names; i++) {
        if (receive_volume(r, i, err) < 0 || verify_volume(r, i, &unsettled, err) < 0)
            return copy_walk_fail(&r->c, err);
    }
    atomic_store(&control->total_bytes, atomic_load(&control->examined_bytes));
    if (syncfs(r->dir) < 0)
        return sw_err_errno(err, errno, "sync the copy");
    *out = (struct copy_result){ r->data_bytes, unsettled };
    return 0;
}

/* ---- how many passes ------------------------------------------------------------------------- */

int copy_receiver_catch_up(struct copy_receiver *r, struct sw_err *err)
{
    uint64_t previous_bytes = 0;

    for (unsigned pass = 1; pass <= PASSES_MAX; pass++) {
        const int64_t started_ns = sw_mono_ns();
        struct copy_result result = { 0 };

        if (copy_receiver_pass(r, false, &result, err) < 0)
            return err->code;
        if (sw_mono_ns() - started_ns < SHORT_PASS_MS * SW_NS_PER_MS ||
            (pass >= 2 && result.data_bytes <= SHORT_PASS_BYTES))
            break;
        /* The containers write about as fast as the copy proceeds. */
        if (pass >= 3 && result.data_bytes > previous_bytes / 4 * 3)
            break;
        previous_bytes = result.data_bytes;
    }
    return 0;
}

int copy_receiver_finish(struct copy_receiver *r, struct sw_err *err)
{
    for (unsigned pass = 1; pass <= PASSES_MAX; pass++) {
        struct copy_result result = { 0 };

        if (copy_receiver_pass(r, true, &result, err) < 0)
            return err->code;
        if (result.unsettled == 0)
            return 0;
    }
    return sw_err_set(err, SW_E_CONFLICT,
                      "a process on the source node still writes to the volume, for example "
                      "through a bind mount");
}
