/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/files/files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/backup/helper/child.h"
#include "agent/storage/backup/helper/files/attributes.h"
#include "agent/storage/backup/helper/files/scratch.h"
#include "agent/storage/backup/helper/files/transfer.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/rules/name.h"

/* restic reads holes as zeros, and 0.14 writes them too. A restore would need the space for a moment. */
#define HOLES_ALLOWED_BYTES (INT64_C(256) << 20)

struct digest {
    char text[2 * SW_SHA256_BYTES + 1];
    int64_t bytes;
};

static int digest_file(const char *path, struct digest *out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    uint8_t data[65536], sum[SW_SHA256_BYTES];
    struct sw_sha256 hash;
    ssize_t n = -1;

    sw_sha256_init(&hash);
    out->bytes = 0;
    while (fd >= 0 && (n = read(fd, data, sizeof(data))) > 0) {
        sw_sha256_add(&hash, data, (size_t)n);
        out->bytes += n;
    }
    if (n < 0)
        return sw_err_errno(err, errno, "read %s", path);
    sw_sha256_final(&hash, sum);
    sw_hex(sum, sizeof(sum), out->text);
    return 0;
}

/* ---- saving ---- */

struct volume {
    const Swarm__V1__BackupRequestVolume *request;
    Swarm__V1__ManifestEntry *entry;
    struct jail_mount directory;
    char *attributes;        /* the file */
    char *attributes_target; /* its path in the snapshot */
    int64_t files;
};

struct saving {
    struct operation *op;
    struct scratch scratch;
    struct volume *volumes;
    size_t n;
};

static void saving_fini(struct saving *s)
{
    for (size_t i = 0; i < s->n; i++) {
        pb_free(s->volumes[i].entry);
        sw_free(s->volumes[i].attributes);
        sw_free(s->volumes[i].attributes_target);
    }
    sw_free(s->volumes);
    scratch_fini(&s->scratch);
}

/* Gives the entry all of an item but its snapshot, or else a reason. */
static void prepare(const struct saving *s, struct volume *v)
{
    const char *name = v->request->name;
    SW_CLEANUP(sw_free_ptr) char *file = sw_asprintf(FILES_VOLUMES "/%s", name);
    struct attributes_totals totals;
    struct digest digest;
    struct sw_err err;

    v->entry = pb_new(&swarm__v1__manifest_entry__descriptor);
    pb_set_string(&v->entry->name, name);
    pb_set_string(&v->entry->hostname, s->op->request->hostname);
    v->attributes = sw_asprintf("%s/%s", s->scratch.path, name);
    v->attributes_target = sw_asprintf(FILES_ATTRIBUTES "/%s", name);
    v->directory =
        (struct jail_mount){ .source = v->request->directory,
                             .no_links = v->request->no_links,
                             .copies = *v->request->copies != '\0' ? v->request->copies : NULL };
    if (attributes_record(s->op, &v->directory, v->attributes, &totals, &err) < 0 ||
        digest_file(v->attributes, &digest, &err) < 0) {
        operation_set_text(&v->entry->reason, err.msg);
    } else if (!v->request->required && totals.hole_bytes > HOLES_ALLOWED_BYTES &&
               totals.hole_bytes > totals.bytes / 2) {
        pb_set_string(&v->entry->reason, "its files consist mostly of holes");
    } else {
        pb_set_string(&v->entry->format, MANIFEST_FORMAT_FILES);
        pb_set_string(&v->entry->file, file);
        pb_set_string(&v->entry->sha256, digest.text);
        v->entry->size = totals.bytes + digest.bytes;
        v->files = totals.files;
    }
}

/* Several volumes have no common parent, and are small enough to be read again. */
static int save_snapshot(struct operation *op, struct volume *const *list, size_t n,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct jail_mount *mounts = sw_calloc(2 * n, sizeof(*mounts));
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(list[0]->entry);
    struct transfer_options o = { .mounts = mounts,
                                  .n_mounts = 2 * n,
                                  .parent = n == 1 ? list[0]->request->parent : "",
                                  .name = n == 1 ? name : NULL,
                                  .status = "saving" };
    struct transfer_result saved;
    int64_t files = 0;

    for (size_t i = 0; i < n; i++) {
        const struct volume *v = list[i];

        mounts[2 * i] = v->directory;
        mounts[2 * i].target = v->entry->file;
        mounts[2 * i + 1] =
            (struct jail_mount){ .source = v->attributes, .target = v->attributes_target };
        o.bytes += v->entry->size;
        files += v->files + 1;
    }
    if (transfer_save(op, &o, &saved, err) < 0) {
        for (size_t i = 0; i < n; i++)
            operation_set_text(&list[i]->entry->reason, err->msg);
        return err->code == RESTIC_UNREADABLE ? 0 : err->code;
    }
    for (size_t i = 0; i < n; i++) {
        pb_set_string(&list[i]->entry->snapshot, saved.snapshot);
        /* Otherwise files have come or gone meanwhile, and a restore cannot check their number. */
        if (saved.files == files)
            list[i]->entry->files = list[i]->files;
    }
    return 0;
}

static int save_all(const struct saving *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct volume **small = sw_calloc(s->n + 1, sizeof(struct volume *));
    int64_t small_bytes = 0;
    size_t n_small = 0;

    for (size_t i = 0; i < s->n; i++) {
        struct volume *v = &s->volumes[i];
        const int64_t size = v->entry->size;

        if (size == 0)
            continue;
        if (size <= SHARED_VOLUME_BYTES && small_bytes + size <= SHARED_SNAPSHOT_BYTES) {
            small[n_small++] = v;
            small_bytes += size;
        } else if (save_snapshot(s->op, &v, 1, err) < 0) {
            return err->code;
        }
    }
    return n_small > 0 ? save_snapshot(s->op, small, n_small, err) : 0;
}

int files_save(struct operation *op, json_t **result, struct sw_err *err)
{
    const Swarm__V1__BackupRequest *request = op->request;
    SW_CLEANUP(saving_fini)
    struct saving s = { .op = op,
                        .volumes = sw_calloc(request->n_volumes + 1, sizeof(*s.volumes)) };

    op->writes = true; /* under the lock of the operation that has asked for this one */
    if (scratch_init(&s.scratch, op, err) < 0)
        return err->code;
    for (size_t i = 0; i < request->n_volumes; i++) {
        if (sw_name_volume(request->volumes[i]->name, err) < 0 || operation_tick(op, err) < 0)
            return err->code;
        s.volumes[s.n].request = request->volumes[i];
        prepare(&s, &s.volumes[s.n++]);
    }
    if (save_all(&s, err) < 0)
        return err->code;
    *result = json_array();
    for (size_t i = 0; i < s.n; i++)
        (void)json_array_append_new(*result,
                                    codec_write(&manifest_entry_codec, s.volumes[i].entry));
    return 0;
}

/* ---- restoring ---- */

/* @volume: borrowed from @entry. It is the name in the snapshot, which need not be the target's. */
static int name_in_snapshot(const Swarm__V1__ManifestEntry *entry, const char **volume,
                            struct sw_err *err)
{
    const size_t len = strlen(FILES_VOLUMES "/");

    if (!manifest_has_item(entry) || !manifest_has_files(entry) ||
        strncmp(entry->file, FILES_VOLUMES "/", len) != 0 ||
        sw_name_volume(entry->file + len, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "the item is not the directory of a volume");
    *volume = entry->file + len;
    return 0;
}

/* restic succeeds also if nothing matches --include, so this shows that the snapshot has the volume. */
static int check_attributes(const Swarm__V1__ManifestEntry *entry, const char *path,
                            struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    struct digest digest;
    const int r = digest_file(path, &digest, err);

    if (r == -ENOENT || (r == 0 && strcmp(digest.text, entry->sha256) != 0))
        return sw_err_set(err, SW_E_CORRUPT, "the snapshot of %s differs from the manifest", name);
    return r;
}

static int check_file_count(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                            const char *directory, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    struct attributes_totals totals;

    if (attributes_record(op, &(struct jail_mount){ .source = directory }, NULL, &totals, err) < 0)
        return err->code;
    if (totals.files != entry->files)
        return sw_err_set(err, SW_E_CORRUPT, "restic has restored %lld files of %s instead of %lld",
                          (long long)totals.files, name, (long long)entry->files);
    return 0;
}

/* Restores the attributes into @attributes_dir, and the files of @target unless that is NULL. */
static int download(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *volume,
                    const char *attributes_dir, const struct files_target *target,
                    struct sw_err *err)
{
    const struct jail_mount mounts[] = { { .source = attributes_dir, .target = FILES_ATTRIBUTES },
                                         { .source = target != NULL ? target->directory : NULL,
                                           .target = entry->file } };
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    SW_CLEANUP(sw_free_ptr) char *attributes = sw_asprintf("%s/%s", attributes_dir, volume);
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    struct transfer_options o = { .mounts = mounts, .n_mounts = 1, .bytes = entry->size };

    sw_strs_take(&paths, sw_asprintf(FILES_ATTRIBUTES "/%s", volume));
    if (target != NULL) {
        for (size_t i = 0; target->paths != NULL && i < target->paths->n; i++)
            sw_strs_take(&paths, sw_asprintf("%s/%s", entry->file, target->paths->v[i]));
        if (paths.n == 1)
            sw_strs_add(&paths, entry->file);
        o.n_mounts = 2;
        o.name = name;
        o.status = target->status;
        o.to_scratch = target->is_scratch;
        o.keep_alive = target->keep_alive;
        o.arg = target->arg;
    }
    if (transfer_restore(op, &o, entry->snapshot, &paths, "/", err) < 0)
        return err->code;
    return check_attributes(entry, attributes, err);
}

int files_restore(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                  const struct files_target *target, struct sw_err *err)
{
    SW_CLEANUP(scratch_fini) struct scratch scratch = { 0 };
    SW_CLEANUP(sw_free_ptr) char *attributes = NULL;
    const bool whole = target->paths == NULL || target->paths->n == 0;
    const char *volume = "";

    if (name_in_snapshot(entry, &volume, err) < 0 || scratch_init(&scratch, op, err) < 0 ||
        download(op, entry, volume, scratch.path, target, err) < 0)
        return err->code;
    attributes = sw_asprintf("%s/%s", scratch.path, volume);
    if (attributes_apply(op, target->directory, attributes, err) < 0)
        return err->code;
    return whole && entry->files > 0 ? check_file_count(op, entry, target->directory, err) : 0;
}

int files_read_through(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    SW_CLEANUP(scratch_fini) struct scratch scratch = { 0 };
    SW_CLEANUP(restic_free_ptr) struct restic *restic = NULL;
    const char *volume = "";
    int64_t bytes = 0;
    char data[65536];
    ssize_t n;

    if (name_in_snapshot(entry, &volume, err) < 0 || scratch_init(&scratch, op, err) < 0 ||
        download(op, entry, volume, scratch.path, NULL, err) < 0 ||
        restic_start(&restic, op,
                     RESTIC_ARGS("dump", "--no-lock", "--quiet", entry->snapshot, entry->file),
                     err) < 0)
        return err->code;
    while ((n = restic_read(restic, data, sizeof(data), err)) > 0) {
        bytes += n;
        operation_progress(op, name, "reading", SW_MIN(bytes, entry->size), entry->size);
    }
    return n < 0 ? err->code : restic_finish(restic, NULL, err);
}

int files_probe(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(scratch_fini) struct scratch scratch = { 0 };
    const char *volume = "";

    (void)result;
    if (name_in_snapshot(op->request->item, &volume, err) < 0 ||
        scratch_init(&scratch, op, err) < 0)
        return err->code;
    return download(op, op->request->item, volume, scratch.path, NULL, err);
}

static int sync_in_child(struct operation *op, void *fd, struct sw_err *err)
{
    (void)op;
    return syncfs(*(const int *)fd) < 0 ? sw_err_errno(err, errno, "syncfs") : 0;
}

int files_stage(struct operation *op, json_t **result, struct sw_err *err)
{
    const Swarm__V1__BackupRequest *request = op->request;
    const struct sw_strs paths = { .v = request->paths, .n = request->n_paths };
    const struct files_target target = { .directory = request->directory,
                                         .paths = &paths,
                                         .status = "restoring" };
    /* It is opened before the first write, so that syncfs(2) reports all write errors. */
    SW_CLEANUP(sw_close_ptr) int dir = open(request->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    (void)result;
    if (dir < 0)
        return sw_err_errno(err, errno, "open %s", request->directory);
    if (files_restore(op, request->item, &target, err) < 0)
        return err->code;
    return child_run(
        op, &(struct child_options){ sync_in_child, &dir, 0, "write the files to the disk", true },
        err);
}
