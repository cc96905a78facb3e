/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/list_files.h"

#include <string.h>

#include "agent/storage/backup/helper/choose.h"
#include "agent/storage/backup/helper/item.h"
#include "common/backup/files.h"

/* Of several copies, the current one is meant, unless a service has left data in another. */
static int find_entry(const Swarm__V1__Manifest *m, const char *reference,
                      const Swarm__V1__ManifestEntry **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf choices = SW_BUF_INIT;
    size_t n_used = 0, n = 0;

    for (size_t i = 0; i < m->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *v = m->volumes[i];
        const bool used =
            strcmp(v->copy_state, "current") == 0 || strcmp(v->copy_state, "diverged") == 0;

        if (!backup_entry_matches(v, reference) || !manifest_has_item(v))
            continue;
        sw_buf_printf(&choices, " %s/%s", strchr(reference, '/') != NULL ? v->node_id : v->hostname,
                      v->name);
        if (n++ == 0 || used)
            *out = v;
        n_used += used;
    }
    if (n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "backup %s has no volume %s", m->id, reference);
    if (n > 1 && n_used != 1)
        return sw_err_set(err, SW_E_CONFLICT,
                          "backup %s has several copies of %s; name one of them:%s", m->id,
                          reference, sw_buf_str(&choices));
    return 0;
}

/* This process parses no archive, so the daemon has swarm-unpack do it. */
static int list_tar(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *path,
                    json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *escaped = engine_escape(path);
    SW_CLEANUP(sw_free_ptr)
    char *route = sw_asprintf("/snapshots/archive/list?path=%s&recursive=%d", escaped,
                              op->request->recursive != 0);

    return item_restore(op, entry, route, out, err);
}

static json_t *warnings_of(const Swarm__V1__Manifest *m)
{
    json_t *warnings = json_array();

    for (size_t i = 0; i < m->n_doubts; i++)
        (void)json_array_append_new(warnings, operation_text(m->doubts[i]));
    for (size_t i = 0; i < m->n_notes; i++)
        (void)json_array_append_new(warnings, operation_text(m->notes[i]));
    return warnings;
}

int list_files(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *m = NULL;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const Swarm__V1__ManifestEntry *entry = NULL;
    json_auto_t *list = NULL;

    if (backup_path_clean(op->request->file, &path, err) < 0 || choose_manifest(op, &m, err) < 0 ||
        find_entry(m, op->request->volume, &entry, err) < 0 ||
        list_tar(op, entry, path, &list, err) < 0)
        return err->code;
    if (*path != '\0' && json_array_size(json_object_get(list, "Files")) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "volume %s has no %s in backup %s", entry->name,
                          path, m->id);
    (void)json_object_update_new(list, json_pack("{s:s,s:s,s:s,s:o}", "ID", m->id, "Node",
                                                 entry->hostname, "SavedAt", entry->captured_at,
                                                 "Warnings", warnings_of(m)));
    *result = json_incref(list);
    return 0;
}
