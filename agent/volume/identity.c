/* SPDX-License-Identifier: Apache-2.0
 * identity.c - read, create and change the identity of a volume. save.c writes it.
 *
 * The identity is part of the record. A volume without a readable record has it in a separate file,
 * because a new record would override the driver options in its mounts.
 *
 * - A volume that is created, or found without an identity, gets a new id. "volume create" also
 *   sets "requested".
 * - If _data is missing and is created again, the volume gets a new id.
 * - An import or a restore sets imported_ns. An existing volume keeps its id.
 * - A move keeps the identity, and the target sets "move". If the identity has changed during
 *   the copy, the source closes the connection at the freeze, and the next one carries it.
 * - A task that starts with a stamp of a higher epoch stores that stamp.
 * - A task that has started with write access adds its slot to the writers. It does not wait for
 *   that. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/volume/claim.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "common/rules/service/project_volume.h"
#include "proto/pb.h"

Swarm__V1__VolumeIdentity *volume_identity_new(void)
{
    Swarm__V1__VolumeIdentity *identity = pb_new(&swarm__v1__volume_identity__descriptor);

    while (identity->id == 0)
        sw_random(&identity->id, sizeof(identity->id));
    return identity;
}

/* ---- revoked ids ----------------------------------------------------------------------------- */

/* The name contains the id, so a marker that outlasts a power failure does not affect the next id. */
static char *revocation_path(const struct volumes *all, const struct local_volume *v, uint64_t id)
{
    return sw_asprintf("%s/%s/revoked-%016llx", all->dir, v->base.name, (unsigned long long)id);
}

static bool is_revoked(const struct volumes *all, const struct local_volume *v)
{
    SW_CLEANUP(sw_free_ptr) char *path = revocation_path(all, v, v->identity->id);

    return access(path, F_OK) == 0;
}

int volume_identity_revoke(struct volumes *all, struct local_volume *v, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (v->identity == NULL)
        return 0;
    path = revocation_path(all, v, v->identity->id);
    fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return sw_err_errno(err, errno, "create '%s'", path);
    v->save.revoked_id = v->identity->id;
    return 0;
}

void volume_identity_end_revocation(struct volumes *all, struct local_volume *v)
{
    SW_CLEANUP(sw_free_ptr) char *path = revocation_path(all, v, v->save.revoked_id);

    if (v->save.revoked_id != 0)
        (void)unlink(path);
    v->save.revoked_id = 0;
}

/* ---- reading --------------------------------------------------------------------------------- */

static bool needs_identity(const struct local_volume *v)
{
    return v->record->n_options == 0 && !local_volume_is_anonymous(v);
}

/* @out is left alone if the file is absent, empty or malformed. */
static int read_message(const char *dir, const char *file, const ProtobufCMessageDescriptor *type,
                        void *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, file);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    int r = sw_file_read(path, VOLUME_RECORD_MAX, &bytes, err);

    if (r == 0 && bytes.len > 0)
        r = pb_unpack_exact(type, bytes.data, bytes.len, out, err);
    return r == SW_FILE_ABSENT || r == SW_E_PROTOCOL ? 0 : r;
}

static int read_identity(const struct volumes *all, const struct local_volume *v,
                         Swarm__V1__VolumeIdentity **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", all->dir, v->base.name);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *record = NULL;

    if (read_message(dir, VOLUME_RECORD, &swarm__v1__volume_record__descriptor, &record, err) < 0)
        return err->code;
    if (record == NULL)
        return read_message(dir, VOLUME_IDENTITY, &swarm__v1__volume_identity__descriptor, out,
                            err);
    *out = sw_steal(record->identity);
    return 0;
}

void volume_identity_load(struct volumes *all, struct local_volume *v)
{
    struct sw_err err;

    if (!needs_identity(v))
        return;
    if (v->record->identity != NULL)
        v->identity = pb_clone(v->record->identity);
    /* An I/O error may be temporary, so it must not lead to a new id. */
    if (!v->recorded && read_identity(all, v, &v->identity, &err) < 0) {
        log_error("cannot read the identity of a volume volume=%s: %s", v->base.name, err.msg);
        return;
    }
    if (v->identity != NULL && is_revoked(all, v))
        v->save.revoked_id = v->identity->id;
    if (v->identity == NULL || v->identity->id == 0 || v->save.revoked_id != 0) {
        volume_identity_renew(all, v, false);
        return;
    }
    volume_removed_drop(all, v->identity->id);
    volume_removed_drop(all, SW_REMOVED_UNWRITTEN(v->identity->id));
    v->save.written = true;
    if (all->loading && !all->unsynced)
        v->durable = pb_clone(v->identity);
    else
        volume_save(all, v, true);
}

bool volume_identity_was_replaced(const struct volumes *all, const struct local_volume *v)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeIdentity *stored = NULL;
    struct sw_err ignored;

    if (!needs_identity(v) || (v->identity != NULL && !v->save.written) ||
        read_identity(all, v, &stored, &ignored) < 0)
        return false;
    return stored == NULL || v->identity == NULL || !pb_equal(stored, v->identity);
}

/* ---- changes --------------------------------------------------------------------------------- */

void volume_identity_renew(struct volumes *all, struct local_volume *v, bool requested)
{
    if (!needs_identity(v))
        return;
    volume_save_cancel(all, v);
    pb_free(sw_steal(v->durable));
    pb_free(v->identity);
    v->identity = volume_identity_new();
    v->identity->requested = requested;
    volume_save(all, v, false);
}

void volume_identity_note_import(struct volumes *all, struct local_volume *v)
{
    v->missing = false;
    if (v->identity == NULL)
        return;
    v->identity->imported_ns = (uint64_t)sw_now_ns();
    volume_save(all, v, false);
}

/* ---- claims ---------------------------------------------------------------------------------- */

int volume_check_claim(struct volumes *all, const Swarm__V1__VolumeClaim *claim, struct sw_err *err)
{
    const struct local_volume *v = volume_refresh(all, claim->name);
    char hostname[VOLUME_HOSTNAME_BYTES];
    const struct volume_found found = { .exists = v != NULL ? !v->missing
                                                            : volume_get(all, &volume_driver_plugin,
                                                                         claim->name) != NULL,
                                        .identity = v != NULL ? v->identity : NULL,
                                        .moved_to = volume_moved_to(all, claim->name, hostname) };

    return volume_claim_check(claim, &found, err);
}

int volume_store_stamp(struct volumes *all, const Swarm__V1__VolumeClaim *claim, struct sw_err *err)
{
    struct local_volume *v = local_volume_get(all, claim->name);
    int error;

    if (v == NULL || v->identity == NULL || !volume_claim_has_newer_stamp(claim, v->durable))
        return 0;
    error = v->save.stamp_error;
    v->save.stamp_error = 0;
    if (error < 0)
        return sw_err_errno(err, -error, "record that this copy of volume %s is current",
                            v->base.name);
    if (volume_claim_has_newer_stamp(claim, v->identity)) {
        pb_free(v->identity->stamp);
        v->identity->stamp = pb_clone(claim->stamp);
        v->save.new_stamp = true;
        volume_save(all, v, false);
    }
    return VOLUME_PENDING;
}

void volume_store_writer(struct volumes *all, const Swarm__V1__VolumeClaim *claim)
{
    struct local_volume *v = local_volume_get(all, claim->name);

    if (v != NULL && v->identity != NULL && volume_claim_add_writer(claim, v->identity))
        volume_save(all, v, false);
}
