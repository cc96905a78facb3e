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
    json_decref(b->manifest);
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
    const json_t *request = b->op->request;
    char now[SW_RFC3339_MAX];
    json_t *nodes = NULL;

    sw_rfc3339(sw_now_ns(), now);
    if (restic_run(b->op, RESTIC_ARGS("unlock"), NULL, err) < 0 ||
        catalog_load(&b->catalog, b->op, err) < 0 || find_previous(b, err) < 0 ||
        engine_call(b->op, "GET", "/nodes", NULL, &nodes, err) < 0)
        return err->code;
    b->manifest =
        json_pack("{s:i,s:s,s:s,s:s,s:b,s:{},s:[],s:[],s:[],s:[],s:o}", "Version", MANIFEST_VERSION,
                  "ClusterID", sw_json_text(request, "ClusterID"), "NodeID",
                  sw_json_text(request, "NodeID"), "CreatedAt", now, "Complete", true, "State",
                  "Volumes", "Images", "Excluded", "Warnings", "Nodes", nodes);
    return b->manifest == NULL ? sw_err_set(err, SW_E_PROTOCOL, "the list of nodes is not JSON")
                               : 0;
}

static int save_state(struct backup *b, struct sw_err *err)
{
    const struct engine_request source = { .method = "GET",
                                           .path = "/swarm/backup",
                                           .with_state_key = true };
    json_t *entry = json_object_get(b->manifest, "State");
    int r = item_save(b->op, &source, "cluster.backup", entry, err);

    return r == ITEM_SOURCE_FAILED ? sw_err_set(err, SW_E_UNAVAILABLE, "read the cluster state: %s",
                                                sw_json_text(entry, "Error"))
                                   : r;
}

/* No lock is held between two restic processes, so a snapshot may have been removed meanwhile. */
static int check_entries(struct backup *b, const struct catalog *now, struct sw_err *err)
{
    json_auto_t *entries = manifest_entries(b->manifest);
    json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        if (json_object_get(entry, "Snapshot") != NULL && catalog_resolve(now, entry, err) < 0)
            return err->code;
        if (json_object_get(entry, "Error") != NULL)
            (void)json_object_set(b->manifest, "Complete", json_false());
    }
    return 0;
}

static int save_manifest(struct backup *b, json_t *item, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog now = { 0 };
    SW_CLEANUP(sw_free_ptr) char *tags = NULL;
    json_auto_t *parsed = NULL;
    char *text;
    int r;

    if (catalog_load(&now, b->op, err) < 0 || check_entries(b, &now, err) < 0)
        return err->code;
    tags = sw_asprintf(TAG_MANIFEST "," TAG_CLUSTER "%s," TAG_SEQUENCE "%lld",
                       sw_json_text(b->manifest, "ClusterID"),
                       now.n > 0 ? (long long)now.backups[0].sequence + 1 : 1);
    text = sw_allocated(json_dumps(b->manifest, JSON_INDENT(1)));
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
    json_auto_t *item = json_object();
    const json_t *warning;
    struct sw_err failure;
    size_t i;

    if (begin(&b, err) < 0 || save_state(&b, err) < 0 || images_save(&b, err) < 0 ||
        volumes_save(&b, err) < 0 || save_manifest(&b, item, err) < 0)
        return err->code;
    json_array_foreach(json_object_get(b.manifest, "Warnings"), i, warning)
    {
        SW_CLEANUP(sw_free_ptr) char *id = sw_asprintf("warning %zu", i + 1);

        operation_status(op, id, json_string_value(warning));
    }
    (void)json_object_del(b.manifest, "Nodes");
    *result = json_pack("{s:s#,s:O}", "ID", sw_json_text(item, "Snapshot"), MANIFEST_ID_CHARS,
                        "Manifest", b.manifest);
    (void)json_object_set(*result, "Warning", b.volume_warning);
    if (prune_and_check(op, &failure) < 0) {
        operation_status(op, "repository", failure.msg);
        (void)json_object_set_new(*result, "MaintenanceError", operation_text(failure.msg));
        (void)json_object_set_new(*result, "Locked", json_boolean(failure.code == -EBUSY));
    }
    return 0;
}
