/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/backup.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/repository/damage.h"
#include "agent/storage/backup/helper/repository/prune.h"
#include "agent/storage/backup/helper/repository/state.h"
#include "agent/storage/backup/helper/restic.h"
#include "agent/storage/backup/helper/volumes.h"
#include "common/backup/node_files.h"
#include "common/base/time.h"
#include "common/json/member.h"

static void backup_fini(struct backup *b)
{
    catalog_fini(&b->catalog);
    pb_free(b->manifest);
}

/* A manifest that cannot be read must not prevent all further backups. */
static int find_previous(struct backup *b, struct sw_err *err)
{
    for (size_t i = 0; i < b->catalog.n && b->previous == NULL; i++) {
        struct catalog_backup *candidate = &b->catalog.backups[i];
        int r = candidate->own && candidate->kept == NULL ? catalog_read(candidate, b->op, err) : 0;

        if (r == SW_E_DEADLINE || r == SW_E_CANCELED)
            return r;
        damage_prevent_reuse(b->op, candidate->manifest);
        b->previous = candidate->manifest;
    }
    return 0;
}

static int begin(struct backup *b, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    json_auto_t *nodes = NULL;
    char now[SW_RFC3339_MAX];

    sw_rfc3339(sw_now_ns(), now);
    if (damage_repair(b->op, err) < 0 || catalog_load(&b->catalog, b->op, err) < 0 ||
        find_previous(b, err) < 0 || engine_call(b->op, "GET", "/nodes", NULL, &nodes, err) < 0)
        return err->code;
    if (!json_is_array(nodes))
        return sw_err_set(err, SW_E_PROTOCOL, "the list of nodes is not JSON");
    text = sw_allocated(json_dumps(nodes, JSON_COMPACT));
    b->manifest = pb_new(&swarm__v1__manifest__descriptor);
    b->manifest->version = MANIFEST_VERSION;
    b->manifest->complete = true;
    b->manifest->manual = b->op->request->manual;
    b->manifest->state = pb_new(&swarm__v1__manifest_entry__descriptor);
    pb_set_string(&b->manifest->cluster_id, b->op->request->cluster_id);
    pb_set_string(&b->manifest->restored_from, b->op->request->restored_from);
    pb_set_string(&b->manifest->node_id, b->op->request->node_id);
    pb_set_string(&b->manifest->created_at, now);
    pb_set_string(&b->manifest->nodes, text);
    return 0;
}

/* This is the first write of a run, so it meets any stale lock. A repair may have removed the key. */
static int save_state(struct backup *b, struct sw_err *err)
{
    int r;

    assert(b->manifest != NULL);
    r = state_save(b->op, b->manifest->state, err);
    if (r == -EBUSY && (r = restic_run(b->op, RESTIC_ARGS("unlock"), NULL, err)) == 0)
        r = state_save(b->op, b->manifest->state, err);
    if (r < 0)
        return r;
    return state_store_key(b->op, b->repairs ? NULL : &b->catalog, err);
}

/* No lock is held between two restic processes, so a snapshot may have been removed meanwhile. */
static int check_entries(struct backup *b, const struct catalog *now, struct sw_err *err)
{
    Swarm__V1__ManifestEntry *entry;

    for (size_t i = 0; (entry = manifest_entry_at(b->manifest, i)) != NULL; i++) {
        if (entry->snapshot[0] != '\0' && catalog_resolve(now, entry, err) < 0)
            return err->code;
        if (entry->error[0] != '\0')
            b->manifest->complete = false;
    }
    return 0;
}

/* @now: gets what the repository has afterwards. It borrows from @item. */
static int save_manifest(struct backup *b, struct catalog *now, Swarm__V1__ManifestEntry *item,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *tags = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *parsed = NULL;
    json_auto_t *object = NULL;
    char *text;
    int r;

    if (catalog_load(now, b->op, err) < 0 || check_entries(b, now, err) < 0)
        return err->code;
    tags = sw_asprintf(TAG_MANIFEST "," TAG_CLUSTER "%s," TAG_SEQUENCE "%lld",
                       b->manifest->cluster_id, (long long)catalog_next_sequence(now));
    object = codec_write(&manifest_codec, b->manifest);
    text = sw_allocated(json_dumps(object, JSON_INDENT(1)));
    if (strlen(text) > MANIFEST_MAX_BYTES)
        r = sw_err_set(err, -EFBIG, "the manifest exceeds %zu MiB: exclude some volumes",
                       MANIFEST_MAX_BYTES >> 20);
    else
        r = manifest_decode(text, strlen(text), &parsed, err);
    if (r == 0)
        r = item_save_text(b->op, text, MANIFEST_FILE, tags, item, err);
    if (r == 0)
        catalog_add(now, b->op, item->snapshot, text);
    sw_free(text);
    return r;
}

/* Without these steps, the next run would fail in the same way. Return: the code of @err. */
static int handle_failure(struct backup *b, struct sw_err *err)
{
    struct sw_err failure;
    int r;

    if (err->code == SW_E_CORRUPT)
        damage_suspect(b->op, "the repository has damaged or missing data");
    if (err->code != -ENOSPC)
        return err->code;
    r = prune_when_full(b->op, b->manifest, &failure);
    if (r < 0)
        operation_status(b->op, "repository", failure.msg);
    if (r == PRUNE_REMOVED)
        return sw_err_wrap(err,
                           "the repository is full; expired backups were removed, so try again");
    return sw_err_wrap(err, "the repository is full; keep fewer backups, or remove some");
}

/* The images follow the state at once, because a later deploy may make them unneeded and removable. */
int backup_create(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(backup_fini) struct backup b = { .op = op, .repairs = op->damage->needs_repair };
    SW_CLEANUP(catalog_fini) struct catalog now = { 0 };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManifestEntry *item = pb_new(&swarm__v1__manifest_entry__descriptor);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupResult *made = pb_new(&swarm__v1__backup_result__descriptor);
    struct sw_err failure;

    if (begin(&b, err) < 0 || save_state(&b, err) < 0 || images_save(&b, err) < 0 ||
        node_files_save(&b, err) < 0 || volumes_save(&b, err) < 0 ||
        save_manifest(&b, &now, item, err) < 0)
        return handle_failure(&b, err);
    for (size_t i = 0; i < b.manifest->n_warnings; i++) {
        SW_CLEANUP(sw_free_ptr) char *id = sw_asprintf("warning %zu", i + 1);

        operation_status(op, id, b.manifest->warnings[i]);
    }
    pb_set_string(&made->id, now.backups[0].id);
    pb_set_string(&made->warning, b.volume_warning != NULL ? b.volume_warning : "");
    made->manifest = sw_steal(b.manifest);
    pb_set_string(&made->manifest->nodes, "");
    node_files_hide(made->manifest);
    if (prune_expired(op, &now, &failure) < 0) {
        operation_status(op, "repository", failure.msg);
        operation_set_text(&made->maintenance_error, failure.msg);
        made->locked = failure.code == -EBUSY;
    }
    *result = codec_write(&backup_result_codec, made);
    return 0;
}
