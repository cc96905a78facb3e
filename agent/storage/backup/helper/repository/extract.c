/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/extract.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "agent/storage/backup/helper/files/files.h"
#include "agent/storage/backup/helper/files/scratch.h"
#include "agent/storage/backup/helper/files/transfer.h"
#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/json/member.h"
#include "common/rules/name.h"

#define TARGET "/extracted"

/* The paths become mounts, so each must be one of those that a backup writes. */
static int add_paths(const Swarm__V1__ManifestEntry *volume, struct sw_strs *paths,
                     struct sw_err *err)
{
    const bool has_files = manifest_has_files(volume);
    SW_CLEANUP(sw_free_ptr)
    char *file = sw_asprintf(has_files ? FILES_VOLUMES "/%s" : "/%s.tar", volume->name);

    if (sw_name_volume(volume->name, err) < 0 || strcmp(file, volume->file) != 0)
        return sw_err_set(err, SW_E_INVALID, "the manifest has an unknown kind of path");
    sw_strs_add(paths, file);
    if (has_files)
        sw_strs_take(paths, sw_asprintf(FILES_ATTRIBUTES "/%s", volume->name));
    return 0;
}

static int copy_paths(struct operation *op, const char *snapshot, const struct sw_strs *paths,
                      struct transfer_result *saved, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct jail_mount *mounts = sw_calloc(paths->n + 1, sizeof(*mounts));
    SW_CLEANUP(sw_strs_fini) struct sw_strs sources = { 0 };
    SW_CLEANUP(scratch_fini) struct scratch scratch = { 0 };
    struct transfer_options o = { .mounts = mounts, .n_mounts = 1, .to_scratch = true };

    if (scratch_init(&scratch, op, err) < 0)
        return err->code;
    mounts[0] = (struct jail_mount){ .source = scratch.path, .target = TARGET };
    if (transfer_restore(op, &o, snapshot, paths, TARGET, err) < 0)
        return err->code;
    for (size_t i = 0; i < paths->n; i++) {
        char resolved[PATH_MAX];

        sw_strs_take(&sources, sw_asprintf("%s%s", scratch.path, paths->v[i]));
        /* The snapshot may have a symbolic link in its place. */
        if (realpath(sources.v[i], resolved) == NULL || strcmp(resolved, sources.v[i]) != 0)
            return sw_err_set(err, SW_E_CORRUPT, "the snapshot lacks %s", paths->v[i]);
        mounts[i] = (struct jail_mount){ .source = sources.v[i], .target = paths->v[i] };
    }
    o = (struct transfer_options){ .mounts = mounts, .n_mounts = paths->n };
    return transfer_save(op, &o, saved, err);
}

static int verify_copy(struct operation *op, const Swarm__V1__Manifest *m, const char *snapshot,
                       const char *copy, struct sw_err *err)
{
    SW_CLEANUP(catalog_fini) struct catalog now = { 0 };

    if (catalog_load(&now, op, err) < 0)
        return err->code;
    for (size_t i = 0; i < m->n_volumes; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestEntry *entry = NULL;

        if (strcmp(m->volumes[i]->snapshot, snapshot) != 0)
            continue;
        entry = pb_clone(m->volumes[i]);
        pb_set_string(&entry->snapshot, copy);
        if (catalog_resolve(&now, entry, err) < 0 || item_verify(op, entry, err) < 0)
            return err->code;
    }
    return 0;
}

/* The manifest may name the snapshot by the ID that it had before "restic copy". */
int extract_volumes(struct operation *op, const struct catalog *c, const Swarm__V1__Manifest *m,
                    const char *snapshot, struct sw_err *err)
{
    const json_t *shared = json_object_get(c->snapshots, snapshot);
    const char *original = sw_json_text(shared, "original");
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *tags = sw_asprintf("--add=" TAG_COPY_OF "%s," TAG_COPY_OF "%s", snapshot,
                             manifest_is_id(original) ? original : snapshot);
    struct transfer_result saved = { 0 };

    for (size_t i = 0; i < m->n_volumes; i++) {
        if (strcmp(m->volumes[i]->snapshot, snapshot) == 0 &&
            add_paths(m->volumes[i], &paths, err) < 0)
            return err->code;
    }
    if (json_array_size(json_object_get(shared, "paths")) <= paths.n ||
        catalog_is_copy(c, snapshot))
        return EXTRACT_NOT_SHARED;
    if (copy_paths(op, snapshot, &paths, &saved, err) < 0 ||
        verify_copy(op, m, snapshot, saved.snapshot, err) < 0)
        return err->code;
    return restic_run_unlocking(op, RESTIC_ARGS("tag", "--quiet", saved.snapshot, tags), NULL, err);
}
