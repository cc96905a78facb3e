/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/backup.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/storage/backup/helper/images.h"
#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/prune.h"
#include "agent/storage/backup/helper/restic.h"
#include "agent/storage/backup/helper/volumes.h"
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
        int r = candidate->own ? catalog_read(candidate, b->op, err) : 0;

        if (r == SW_E_DEADLINE || r == SW_E_CANCELED)
            return r;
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
    if (restic_run(b->op, RESTIC_ARGS("unlock"), NULL, err) < 0 ||
        catalog_load(&b->catalog, b->op, err) < 0 || find_previous(b, err) < 0 ||
        engine_call(b->op, "GET", "/nodes", NULL, &nodes, err) < 0)
        return err->code;
    if (!json_is_array(nodes))
        return sw_err_set(err, SW_E_PROTOCOL, "the list of nodes is not JSON");
    text = sw_allocated(json_dumps(nodes, JSON_COMPACT));
    b->manifest = pb_new(&swarm__v1__manifest__descriptor);
    b->manifest->version = MANIFEST_VERSION;
    b->manifest->complete = true;
    b->manifest->state = pb_new(&swarm__v1__manifest_entry__descriptor);
    pb_set_string(&b->manifest->cluster_id, b->op->request->cluster_id);
    pb_set_string(&b->manifest->restored_from, b->op->request->restored_from);
    pb_set_string(&b->manifest->node_id, b->op->request->node_id);
    pb_set_string(&b->manifest->created_at, now);
    pb_set_string(&b->manifest->nodes, text);
    return 0;
}

static int save_state(struct backup *b, struct sw_err *err)
{
    const struct engine_request source = { .method = "GET",
                                           .path = "/swarm/backup",
                                           .with_state_key = true };
    Swarm__V1__ManifestEntry *entry = b->manifest->state;
    int r = item_save(b->op, &source, "cluster.backup", entry, err);

    return r == ITEM_SOURCE_FAILED
               ? sw_err_set(err, SW_E_UNAVAILABLE, "read the cluster state: %s", entry->error)
               : r;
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

static int save_manifest(struct backup *b, Swarm__V1__ManifestEntry *item, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog now = { 0 };
    SW_CLEANUP(sw_free_ptr) char *tags = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *parsed = NULL;
    json_auto_t *object = NULL;
    char *text;
    int r;

    if (catalog_load(&now, b->op, err) < 0 || check_entries(b, &now, err) < 0)
        return err->code;
    tags =
        sw_asprintf(TAG_MANIFEST "," TAG_CLUSTER "%s," TAG_SEQUENCE "%lld", b->manifest->cluster_id,
                    now.n > 0 ? (long long)now.backups[0].sequence + 1 : 1);
    object = codec_write(&manifest_codec, b->manifest);
    text = sw_allocated(json_dumps(object, JSON_INDENT(1)));
    if (strlen(text) > MANIFEST_MAX_BYTES)
        r = sw_err_set(err, -EFBIG, "the manifest exceeds %zu MiB: exclude some volumes",
                       MANIFEST_MAX_BYTES >> 20);
    else
        r = manifest_decode(text, strlen(text), &parsed, err);
    if (r == 0)
        r = item_save_text(b->op, text, MANIFEST_FILE, tags, item, err);
    sw_free(text);
    return r;
}

/* The images follow the state at once, because a later deploy may make them unneeded and removable. */
int backup_create(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(backup_fini) struct backup b = { .op = op };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManifestEntry *item = pb_new(&swarm__v1__manifest_entry__descriptor);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupResult *made = pb_new(&swarm__v1__backup_result__descriptor);
    struct sw_err failure;

    if (begin(&b, err) < 0 || save_state(&b, err) < 0 || images_save(&b, err) < 0 ||
        volumes_save(&b, err) < 0 || save_manifest(&b, item, err) < 0)
        return err->code;
    for (size_t i = 0; i < b.manifest->n_warnings; i++) {
        SW_CLEANUP(sw_free_ptr) char *id = sw_asprintf("warning %zu", i + 1);

        operation_status(op, id, b.manifest->warnings[i]);
    }
    item->snapshot[MANIFEST_ID_CHARS] = '\0';
    pb_set_string(&made->id, item->snapshot);
    pb_set_string(&made->warning, b.volume_warning != NULL ? b.volume_warning : "");
    made->manifest = sw_steal(b.manifest);
    pb_set_string(&made->manifest->nodes, "");
    if (prune_and_check(op, &failure) < 0) {
        operation_status(op, "repository", failure.msg);
        operation_set_text(&made->maintenance_error, failure.msg);
        made->locked = failure.code == -EBUSY;
    }
    *result = codec_write(&backup_result_codec, made);
    return 0;
}
