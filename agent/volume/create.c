/* SPDX-License-Identifier: Apache-2.0
 * create.c - create a volume atomically: build it under a temporary name, then rename it.
 *
 * The files are synced in the background (common/io/syncer.h), and the API replies after that. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h> /* renameat2(2) */
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/volume/staging.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/io/syncer.h"
#include "common/log/log.h"
#include "proto/label_list.h"
#include "proto/pb.h"

/* ---- the record ------------------------------------------------------------------------------ */

bool volume_labels_are_anonymous(Swarm__V1__Label *const *labels, size_t n)
{
    return label_list_get(n, labels, VOLUME_ANONYMOUS) != NULL;
}

void volume_set_labels(size_t *n, Swarm__V1__Label ***list, Swarm__V1__Label *const *from,
                       size_t n_from)
{
    while (*n > 0)
        pb_free((*list)[--*n]);
    sw_free(sw_steal(*list));
    for (size_t i = 0; i < n_from; i++)
        label_list_add(n, list, from[i]->key, from[i]->value);
}

static int write_record(const char *dir, const struct volume_wish *w, bool imported,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" VOLUME_RECORD, dir);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__VolumeRecord *record = pb_new(&swarm__v1__volume_record__descriptor);

    record->created_ns = sw_now_ns();
    volume_set_labels(&record->n_labels, &record->labels, w->labels, w->n_labels);
    volume_set_labels(&record->n_options, &record->options, w->options, w->n_options);
    if (w->anonymous)
        label_list_add(&record->n_labels, &record->labels, VOLUME_ANONYMOUS, "");
    else if (w->n_options == 0)
        record->identity = volume_identity_new(w, imported ? record->created_ns : 0);
    return volume_write_message(path, record, err);
}

/* ---- the directory --------------------------------------------------------------------------- */

int volume_write_file(const char *path, const struct sw_buf *bytes, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : sw_write_all(fd, bytes->data, bytes->len);

    if (r == 0)
        return 0;
    (void)unlink(path);
    return sw_err_errno(err, -r, "write '%s'", path);
}

int volume_write_message(const char *path, const void *message, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    if (pb_pack(message, &bytes) < 0)
        sw_out_of_memory();
    return volume_write_file(path, &bytes, err);
}

/* Begins to sync the volume that was just renamed to @dir. */
static void sync_volume(const struct volumes *all, const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *record = sw_asprintf("%s/" VOLUME_RECORD, dir);

    sw_syncer_add(all->o.syncer, record);
    sw_syncer_add(all->o.syncer, dir);
    sw_syncer_add(all->o.syncer, all->dir);
}

static int fill(const char *dir, const struct volume_wish *w, bool imported, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/" VOLUME_DATA, dir);

    if (mkdir(dir, 0755) < 0 || mkdir(data, 0755) < 0)
        return sw_err_errno(err, errno, "make '%s'", data);
    return write_record(dir, w, imported, err);
}

int volume_make_directory_for(const char *dir, const struct volume_wish *w, struct sw_err *err)
{
    return fill(dir, w, true, err);
}

/* If a directory of that name already exists, for example one restored from a backup, it becomes
 * the volume and the new one is discarded. */
static int make(struct volumes *all, const struct volume_wish *w, struct sw_err *err)
{
    const char *name = w->name;
    SW_CLEANUP(sw_free_ptr) char *temporary = sw_asprintf("%s/" VOLUME_NEW "%s", all->dir, name);
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("%s/%s", all->dir, name);
    SW_CLEANUP(sw_free_ptr) char *marker = sw_asprintf("%s/" VOLUME_STANDALONE, temporary);
    struct sw_err ignored;
    int r;

    /* Invariants 3, 6 and 8. */
    assert(volume_find(all, name, VOLUME_FOR_COMMAND) == NULL);
    assert(volume_check_not_reserved(all, name, &ignored) == 0);
    r = fill(temporary, w, false, err);
    if (r == 0) /* without the marker, a prune merely needs the leader's release */
        (void)volume_write_file(marker, &(struct sw_buf)SW_BUF_INIT, &ignored);
    if (r == 0 && renameat2(AT_FDCWD, temporary, AT_FDCWD, target, RENAME_NOREPLACE) == 0) {
        r = volume_load(all, name, err);
        if (r == 0)
            sync_volume(all, target);
        else
            (void)volume_discard(all, name, &ignored);
        return r;
    }
    if (r == 0 && errno != EEXIST)
        r = sw_err_errno(err, errno, "make '%s'", target);
    (void)volume_discard(all, strrchr(temporary, '/') + 1, &ignored);
    return r == 0 ? volume_load(all, name, err) : r;
}

/* ---- create ---------------------------------------------------------------------------------- */

/* An empty directory must not be taken for the copy whose files have vanished. */
static int recreate_data(struct volumes *all, struct local_volume *v, const struct volume_wish *w,
                         struct sw_err *err)
{
    const bool is_former_id = v->identity != NULL && v->identity->id == w->id;
    const struct volume_wish copy = { .requested = w->requested, .id = is_former_id ? 0 : w->id };

    if (volume_check_not_reserved(all, v->base.name, err) < 0 ||
        volume_identity_revoke(all, v, err) < 0)
        return err->code;
    if (mkdir(v->path, 0755) < 0) {
        const int error = errno;

        volume_identity_end_revocation(all, v);
        return sw_err_errno(err, error, "make '%s'", v->path);
    }
    v->missing = false;
    volume_identity_replace(all, v, volume_identity_new(&copy, 0));
    volumes_notify(all);
    return 0;
}

static int create(struct volumes *all, const struct volume_wish *w, struct sw_err *err)
{
    const char *name = w->name;
    struct local_volume *v;

    if (sw_name_volume(name, err) < 0)
        return err->code;
    if (w->driver != NULL && w->driver[0] != '\0' && strcmp(w->driver, "local") != 0)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "error looking up volume plugin %s: plugin \"%s\" not found", w->driver,
                          w->driver);
    v = volume_refresh(all, name);
    if (v != NULL)
        return v->missing ? recreate_data(all, v, w, err) : 0;
    if (volume_check_not_reserved(all, name, err) < 0 ||
        volume_check_not_of_plugin(all, name, err) < 0 ||
        volume_check_not_replicated(all, name, err) < 0 ||
        volume_options_check(w->options, w->n_options, err) < 0)
        return err->code;
    if (!w->anonymous && w->n_options == 0)
        volumes_mark_unsynced(all);
    if (make(all, w, err) < 0)
        return err->code;
    volume_emit(all, "create", name, "driver", "local");
    volumes_notify(all);
    return 0;
}

const char *volume_random_name(char out[VOLUME_RANDOM_BYTES])
{
    uint8_t random[VOLUME_RANDOM_BYTES / 2];

    sw_random(random, sizeof(random));
    sw_hex(random, sizeof(random), out);
    return out;
}

int local_volume_create(struct volumes *all, const struct volume_wish *w,
                        const struct local_volume **out, struct sw_err *err)
{
    if (create(all, w, err) < 0)
        return sw_err_wrap(err, "create %s", w->name);
    *out = local_volume_find(all, w->name);
    return 0;
}

int volume_take(struct volumes *all, const char *name, const char *dir, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("%s/%s", all->dir, name);
    struct sw_err nonfatal;

    /* If the disk is full, the volume only lacks its record. */
    (void)write_record(dir, &(struct volume_wish){ .anonymous = true }, false, &nonfatal);
    if (renameat2(AT_FDCWD, dir, AT_FDCWD, target, RENAME_NOREPLACE) < 0)
        return sw_err_errno(err, errno, "move it to '%s'", all->dir);
    sync_volume(all, target);
    if (volume_load(all, name, &nonfatal) < 0)
        log_warn("volume was moved but could not be loaded volume=%s error=\"%s\"", name,
                 nonfatal.msg);
    return 0;
}

/* ---- volumes of a container ------------------------------------------------------------------ */

static bool is_named_local_volume(const Swarm__V1__Mount *m)
{
    return volume_mount_driver(m) == &volume_driver_local && m->source[0] != '\0';
}

struct volume_wish volume_wish_of(const Swarm__V1__Mount *m)
{
    return (struct volume_wish){ .name = m->source,
                                 .driver = m->volume_driver,
                                 .labels = m->volume_labels,
                                 .n_labels = m->n_volume_labels,
                                 .options = m->volume_driver_opts,
                                 .n_options = m->n_volume_driver_opts };
}

/* Whether the volume @v has every driver option that @m asks for. */
bool local_volume_has_options(const struct local_volume *v, Swarm__V1__Label *const *options,
                              size_t n)
{
    size_t found = 0;

    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < v->record->n_options; k++)
            found += pb_equal(options[i], v->record->options[k]);
    }
    return found == n;
}

bool volume_has_other_options(const struct volumes *all, const char *name,
                              const Swarm__V1__Mount *m)
{
    const struct local_volume *v = is_named_local_volume(m) ? local_volume_find(all, name) : NULL;

    return v != NULL && v->recorded &&
           !local_volume_has_options(v, m->volume_driver_opts, m->n_volume_driver_opts);
}

void volumes_settle(const struct volumes *all, Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];
        const struct local_volume *v =
            is_named_local_volume(m) ? local_volume_find(all, m->source) : NULL;

        if (v == NULL || !v->recorded)
            continue;
        if (!local_volume_has_options(v, m->volume_driver_opts, m->n_volume_driver_opts))
            log_warn("existing volume keeps its driver options, not those of the mount volume=%s",
                     v->base.name);
        volume_set_labels(&m->n_volume_driver_opts, &m->volume_driver_opts, v->record->options,
                          v->record->n_options);
    }
}

static bool is_only_read(const Swarm__V1__ContainerSpec *c, const char *name)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && strcmp(c->mounts[i]->source, name) == 0)
            return false;
    }
    return true;
}

static struct volume_wish wish_for(const Swarm__V1__Mount *m, const Swarm__V1__ContainerSpec *c,
                                   const struct volume_claims *task)
{
    struct volume_wish w = volume_wish_of(m);

    w.for_reader = task != NULL && is_only_read(c, m->source);
    for (size_t i = 0; task != NULL && i < task->n; i++) {
        if (!task->v[i]->must_exist && strcmp(task->v[i]->name, m->source) == 0)
            w.id = task->v[i]->id;
    }
    return w;
}

int volumes_provide(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                    const struct volume_claims *task, struct sw_err *err)
{
    const struct local_volume *ignored;
    int r = 0;

    for (size_t i = 0; r == 0 && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const struct volume_wish w = wish_for(m, c, task);
        struct local_volume *v;

        if (!is_named_local_volume(m))
            continue;
        if (volume_check_not_reserved(all, m->source, err) < 0 ||
            volume_check_not_discarded(all, m->source, err) < 0)
            return err->code;
        v = volume_refresh(all, m->source);
        if (v == NULL)
            r = local_volume_create(all, &w, &ignored, err);
        else if (v->missing)
            r = recreate_data(all, v, &w, err);
    }
    return r;
}
