/* SPDX-License-Identifier: Apache-2.0
 * volume.c - a copy as a volume of this node: its users, imports, and the local volumes of conversions. */
#include <uv.h>

#include "agent/container/ctr.h"
#include "agent/storage/replication/drbd/replace.h"
#include "agent/storage/replication/replication_priv.h"
#include "agent/volume/local.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/replica_size.h"

#define GROWTH_MS 60000 /* then a replacement continues with the size that the volume has */
#define STATE(x)  SWARM__V1__REPLICA_CONFIG__STATE__##x

bool copy_is_in_use(const struct volume_copy *c)
{
    const struct replication_options *o = &c->all->o;
    const char *standalone, *active;

    if (c->record->order == NULL)
        return true; /* its name is unknown */
    return !ctr_table_volume_holders(o->ctr_table, c->record->order->name, &standalone, &active) ||
           active != NULL || volume_replica_is_acquired(o->volumes, c->record->order->name);
}

/* ---- imports and restores ---- */

struct replace_job {
    struct drbd_device device;
    struct volume_replacement r; /* without done(), the job only reads the marker */
    struct sw_strs strings;      /* those of @r */
    char *volumes_dir;
    bool measures; /* it only sets @needed_bytes */
    uint64_t needed_bytes;
    struct volume_marker marker; /* the result */
};

static int replace_run(void *data, struct sw_err *err)
{
    struct replace_job *j = data;
    struct sw_err ignored; /* copy_read_marker() tries again */

    if (j->measures) {
        j->needed_bytes = drbd_fs_size_for(j->r.from);
        return 0;
    }
    if (j->r.done == NULL)
        return drbd_replace_recover(&j->device, &j->marker, err);
    if (drbd_replace(&j->device, &j->r, j->volumes_dir, &j->marker, err) == 0)
        return 0;
    /* Deleting a partial copy can take longer than the caller waits before it puts the former files back. */
    (void)drbd_replace_recover(&j->device, &j->marker, &ignored);
    return err->code;
}

static struct replace_job *new_job(const struct volume_copy *c, const struct volume_replacement *r)
{
    struct replace_job *j = sw_malloc(sizeof(*j));
    const char **strings[] = { &j->r.from, &j->r.id, &j->r.keep, &j->r.keep_as, &j->r.kept };

    *j = (struct replace_job){ .r = *r };
    j->volumes_dir = sw_asprintf("%s/volumes", c->all->o.state_dir);
    for (size_t i = 0; i < SW_ARRAY_LEN(strings); i++) {
        if (*strings[i] == NULL)
            continue;
        sw_strs_add(&j->strings, *strings[i]);
        *strings[i] = j->strings.v[j->strings.n - 1];
    }
    return j;
}

static void replace_free(void *data)
{
    struct replace_job *j = data;

    sw_strs_fini(&j->strings);
    sw_free(j->volumes_dir);
    sw_free(j);
}

static void end_replacement(struct volume_copy *c, const struct sw_err *failed)
{
    const struct volume_replacement r = c->replacement;
    struct sw_err err;

    c->replacement.done = NULL;
    if (c->waiting != NULL) {
        replace_free(sw_steal(c->waiting));
        c->needed_bytes = 0;
    }
    (void)sw_err_set(&err, SW_E_UNAVAILABLE,
                     "the replacement of the files was interrupted, and must be repeated");
    if (r.done != NULL)
        r.done(r.arg, c->fs_job_is_void ? &err : failed);
}

/* The job starts once the volume has grown. No container gets it meanwhile, because its marker is unknown. */
static void queue_job(struct volume_copy *c, const struct volume_replacement *r, bool measures)
{
    c->waiting = new_job(c, r);
    c->waiting->measures = measures;
    c->waiting_until_ms = uv_now(c->all->o.loop) + GROWTH_MS;
    c->marker_mount_id = 0;
    c->replacement = (struct volume_replacement){ .done = r->done, .arg = r->arg };
    replication_poll_soon(c->all);
}

static void on_replaced(void *arg, void *data, const struct sw_err *failed)
{
    const struct replace_job *j = data;
    struct volume_copy *c = arg;

    c->fs_job = NULL;
    if (failed == NULL && !c->fs_job_is_void && j->measures) {
        c->needed_bytes = j->needed_bytes;
        queue_job(c, &j->r, false);
        return;
    }
    if (failed == NULL && !c->fs_job_is_void) {
        c->marker = j->marker;
        c->marker_mount_id = c->note.mount_id;
        replication_poll_soon(c->all);
    }
    end_replacement(c, failed);
}

/* @j is owned. */
static int start_job(struct volume_copy *c, struct replace_job *j, struct sw_err *err)
{
    const struct sw_work_ops ops = { .work = replace_run,
                                     .done = on_replaced,
                                     .free = replace_free,
                                     .data = j,
                                     .arg = c,
                                     .what = "import into a replicated volume" };

    j->device = c->device;
    if (sw_work_start(&c->fs_job, c->all->o.loop, &ops, err) < 0) {
        replace_free(j);
        return err->code;
    }
    c->fs_job_is_void = false;
    return 0;
}

static int replace_files(struct volume_replica *v, const struct volume_replacement *r,
                         struct sw_err *err)
{
    struct volume_copy *c = sw_container_of(v, struct volume_copy, volume);

    if (volume_replica_check_usable(v, err) < 0)
        return err->code;
    queue_job(c, r, c->order->grows && r->from != NULL);
    return 0;
}

static void continue_replacement(struct volume_copy *c)
{
    const bool has_room =
        c->usable && c->report != NULL &&
        c->note.file_system_bytes >= c->needed_bytes + replica_used_bytes(c->report);
    struct sw_err err = { 0 };

    if (c->fs_job != NULL || (!has_room && uv_now(c->all->o.loop) < c->waiting_until_ms))
        return;
    c->needed_bytes = 0;
    c->fs_job_is_void = !c->usable;
    if (!c->usable || start_job(c, sw_steal(c->waiting), &err) < 0)
        end_replacement(c, &err);
}

void copy_read_marker(struct volume_copy *c)
{
    struct sw_err ignored; /* the next observation tries again */

    if (c->waiting != NULL)
        continue_replacement(c);
    else if (c->usable && c->fs_job == NULL && c->marker_mount_id != c->note.mount_id)
        (void)start_job(c, new_job(c, &(struct volume_replacement){ 0 }), &ignored);
}

/* ---- conversions ---- */

int copy_in_begin(const struct volume_copy *c, struct replica_job *j, struct sw_err *err)
{
    const struct local_volume *v = local_volume_find(c->all->o.volumes, c->order->name);

    if (v == NULL || v->missing || v->durable == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "there is no local volume %s without driver options",
                          c->order->name);
    j->files = sw_strdup(v->path);
    j->record->copied_in = v->durable->id;
    return 0;
}

static bool has_converted_volume(const struct volume_copy *c)
{
    const struct local_volume *v =
        c->record->copied_in != 0 ? local_volume_find(c->all->o.volumes, c->record->order->name)
                                  : NULL;

    return v != NULL && v->identity != NULL && v->identity->id == c->record->copied_in;
}

/* The identity protects a volume that has got the name since. */
void copy_remove_converted(const struct volume_copy *c)
{
    const Swarm__V1__ReplicaOrder *o = c->record->order;
    struct sw_err ignored; /* the next observation tries again */

    if (c->order != NULL && has_converted_volume(c) && o->config->state != STATE(CREATING) &&
        (c->note.mount_id != 0 || o->config->state == STATE(PROTECTED)) &&
        volume_remove_converted(c->all->o.volumes, o->name, &ignored) == 0)
        log_info("local volume replaced by its replicated copy volume=%s", o->name);
}

int copy_out_begin(struct volume_copy *c, struct replica_job *j, struct sw_err *err)
{
    const struct volume_wish w = { .name = c->order->name,
                                   .labels = c->order->labels,
                                   .n_labels = c->order->n_labels };

    volume_staging_free(sw_steal(c->staging));
    if (volume_staging_new_converted(&c->staging, c->all->o.volumes, &w, err) < 0)
        return err->code;
    j->files = sw_strdup(volume_staging_path(c->staging));
    return 0;
}

/* ---- the entry ---- */

/* The caller may look up the path on the loop, so the last observation is not recent enough. */
static bool is_usable(const struct volume_replica *v)
{
    const struct volume_copy *c =
        (const void *)((const char *)v - offsetof(struct volume_copy, volume));
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    return c->usable && (!copy_is_busy(c) || c->resizing) &&
           c->marker_mount_id == c->note.mount_id && drbd_status_read(&text, &ignored) == 0 &&
           !drbd_status_find(sw_buf_str(&text), c->note.minor).suspended;
}

void copy_publish(struct volume_copy *c)
{
    const Swarm__V1__ReplicaOrder *o = c->order;

    if (o == NULL || o->name[0] == '\0') {
        volume_replica_unpublish(c->all->o.volumes, &c->volume);
        return;
    }
    c->volume = (struct volume_replica){
        .base = c->volume.base,
        .path = c->path,
        .peer = o->peer_hostname,
        .labels = o->labels,
        .n_labels = o->n_labels,
        .size_bytes = o->size_bytes,
        .mount_id = c->note.mount_id,
        .primary = o->node == o->config->primary,
        .unmount_due = o->moving || o->config->state == STATE(SWITCHING) ||
                       o->config->state == STATE(REMOVING) ||
                       o->config->state == STATE(RECOVERING) || c->fs_error || !c->mounted,
        .converting = o->from_local || o->to_local != 0 || has_converted_volume(c),
        .marker = &c->marker,
        .is_usable = is_usable,
        .replace_files = replace_files,
    };
    volume_replica_publish(c->all->o.volumes, &c->volume, o->name);
}

void copy_unpublish(struct volume_copy *c)
{
    volume_replica_unpublish(c->all->o.volumes, &c->volume);
    c->fs_job_is_void = true;
    end_replacement(c, NULL);
}
