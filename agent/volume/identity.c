/* SPDX-License-Identifier: Apache-2.0
 * identity.c - read, create and change the identity of a volume. save.c writes it.
 *
 * The identity is part of the record. A volume without a readable record has it in a separate file,
 * because a new record would override the driver options in its mounts.
 *
 * - A volume that is created gets the id of its task's claim, or else a new one, as does a volume that
 *   is found without an identity. "volume create" also sets "requested".
 * - If _data is missing and is created again, the volume gets another id.
 * - An import or a restore sets a new token and, unless it is of one path, imported_ns. An existing
 *   volume keeps its id.
 * - A move keeps the identity, and the target sets "move". If the identity has changed during
 *   the copy, the source closes the connection at the freeze, and the next one carries it.
 * - A task that starts, or whose claim changes while it runs, stores the token of that claim.
 * - "for_reader" is set at the creation for a task's read-only mount. A token or a writable mount
 *   clears it. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/volume/claim.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "common/rules/service/project_files.h"
#include "proto/pb.h"

uint64_t volume_random_id(void)
{
    uint64_t id = 0;

    while (id == 0)
        sw_random(&id, sizeof(id));
    return id;
}

Swarm__V1__VolumeIdentity *volume_identity_new(const struct volume_wish *w, int64_t imported_ns)
{
    Swarm__V1__VolumeIdentity *identity = pb_new(&swarm__v1__volume_identity__descriptor);

    identity->id = w->id != 0 ? w->id : volume_random_id();
    identity->requested = w->requested;
    identity->for_reader = w->for_reader;
    identity->imported_ns = (uint64_t)imported_ns;
    identity->token = imported_ns != 0 ? volume_random_id() : 0;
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
        volume_identity_replace(all, v, volume_identity_new(&(struct volume_wish){ 0 }, 0));
        return;
    }
    volume_removed_drop(all, v->identity->id);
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

void volume_identity_replace(struct volumes *all, struct local_volume *v,
                             Swarm__V1__VolumeIdentity *identity)
{
    if (!needs_identity(v)) {
        pb_free(identity);
        return;
    }
    volume_save_cancel(all, v);
    pb_free(sw_steal(v->durable));
    pb_free(v->identity);
    v->identity = identity;
    volume_removed_drop(all, identity->id);
    volume_save(all, v, false);
}

/* Return: true if @v had the label; its record must then be saved. */
static bool drop_import_label(struct local_volume *v)
{
    Swarm__V1__VolumeRecord *r = v->record;
    size_t at = 0;

    while (at < r->n_labels && strcmp(r->labels[at]->key, SW_LABEL_PROJECT_IMPORTED) != 0)
        at++;
    if (at == r->n_labels)
        return false;
    pb_free(r->labels[at]);
    for (r->n_labels--; at < r->n_labels; at++)
        r->labels[at] = r->labels[at + 1];
    return true;
}

/* The former token may be retired, which would let a prune delete the new files. */
void volume_identity_note_import(struct volumes *all, struct local_volume *v, bool whole)
{
    v->missing = false;
    if (v->identity == NULL)
        return;
    (void)drop_import_label(v);
    if (whole)
        v->identity->imported_ns = (uint64_t)sw_now_ns();
    volume_claim_set_token(v->identity, volume_random_id());
    volume_save(all, v, false);
}

/* ---- claims ---------------------------------------------------------------------------------- */

bool local_volume_is_for_reader(const struct local_volume *v)
{
    return v->identity != NULL && v->identity->for_reader;
}

int volume_check_claim(struct volumes *all, const Swarm__V1__VolumeClaim *claim, bool unwritten,
                       struct sw_err *err)
{
    const struct local_volume *v = volume_refresh(all, claim->name);
    char hostname[VOLUME_HOSTNAME_BYTES];
    struct volume_found found = { .exists = v != NULL ? !v->missing
                                                      : volume_get(all, &volume_driver_plugin,
                                                                   claim->name) != NULL,
                                  .empty = unwritten,
                                  .identity = v != NULL ? v->identity : NULL,
                                  .moved_to = volume_moved_to(all, claim->name, hostname) };

    if (volume_claim_check(claim, &found, err) == 0)
        return 0;
    found.empty = v != NULL && volume_path_is_empty(v->path); /* rarely needed */
    return volume_claim_check(claim, &found, err);
}

/* Reports a failed write once. The next call makes another attempt. */
static int await_save(struct volumes *all, struct local_volume *v, struct sw_err *err)
{
    const int error = v->save.error;

    v->save.error = 0;
    if (error < 0)
        return sw_err_errno(err, -error, "record that volume %s is about to be written",
                            v->base.name);
    volume_saves_resume(all);
    return VOLUME_PENDING;
}

void volume_store_claim(struct volumes *all, const Swarm__V1__VolumeClaim *claim)
{
    struct local_volume *v = local_volume_get(all, claim->name);

    if (v != NULL && v->identity != NULL &&
        (volume_claim_apply(claim, v->identity) || v->save.error < 0))
        volume_save(all, v, false);
}

/* It compares with the identity and not with a claim, because another task may have stored its own since. */
int volume_await_token(struct volumes *all, const char *name, struct sw_err *err)
{
    struct local_volume *v = local_volume_get(all, name);

    if (v == NULL || v->identity == NULL ||
        (v->durable != NULL && v->durable->token == v->identity->token &&
         v->durable->slot == v->identity->slot))
        return 0;
    return await_save(all, v, err);
}

static int clear_for_reader(struct volumes *all, struct local_volume *v, struct sw_err *err)
{
    const Swarm__V1__VolumeIdentity *stored = v->durable != NULL ? v->durable : v->record->identity;

    if (local_volume_is_for_reader(v)) {
        v->identity->for_reader = false;
        volume_save(all, v, false);
        volumes_notify(all);
    }
    return stored != NULL && stored->for_reader ? await_save(all, v, err) : 0;
}

int volumes_admit_writer(struct volumes *all, const Swarm__V1__ContainerSpec *c, struct sw_err *err)
{
    int result = 0;

    for (size_t i = 0; result >= 0 && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        struct local_volume *v;
        int r;

        if (volume_mount_driver(m) != &volume_driver_local)
            continue;
        v = m->read_only ? local_volume_get(all, m->source) : volume_refresh(all, m->source);
        if (v == NULL || v->identity == NULL)
            continue;
        if (drop_import_label(v)) {
            volume_save(all, v, false);
            result = VOLUME_PENDING;
        }
        r = m->read_only ? 0 : clear_for_reader(all, v, err);
        if (r != 0)
            result = r;
    }
    return result;
}
