/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/files/spool.h"

#include <fcntl.h>
#include <unistd.h>

#include "agent/storage/backup/helper/files/files.h"
#include "agent/storage/backup/helper/files/transfer.h"
#include "common/base/fd.h"

void spool_fini(struct spool *s)
{
    scratch_fini(&s->scratch);
    sw_map_fini(&s->entries);
    sw_strs_fini(&s->names);
    *s = (struct spool){ .op = s->op };
}

static bool write_file(const struct spool *s, const char *name, const struct sw_buf *data)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", s->scratch.path, name);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    return fd >= 0 && sw_write_all(fd, data->data, data->len) == 0;
}

bool spool_add(struct spool *s, const char *name, const struct sw_buf *data,
               Swarm__V1__ManifestEntry *entry)
{
    const int64_t len = (int64_t)data->len;
    struct sw_err ignored;

    if (s->bytes + len > SHARED_SNAPSHOT_BYTES || scratch_room(s->op) < len)
        return false;
    if (s->scratch.dir == NULL && scratch_init(&s->scratch, s->op, &ignored) < 0) {
        scratch_fini(&s->scratch);
        return false;
    }
    if (!write_file(s, name, data))
        return false;
    if (!sw_strs_has(&s->names, name))
        sw_strs_add(&s->names, name);
    sw_strmap_set(&s->entries, s->names.v[sw_strs_index(&s->names, name)], entry);
    s->bytes += len;
    return true;
}

bool spool_is_filled(const struct spool *s)
{
    return s->bytes > SHARED_SNAPSHOT_BYTES / 2;
}

int spool_flush(struct spool *s, struct sw_err *err)
{
    const size_t n = s->names.n;
    SW_CLEANUP(sw_free_ptr) struct jail_mount *mounts = sw_calloc(n + 1, sizeof(*mounts));
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    Swarm__V1__ManifestEntry *entry;
    struct transfer_result saved;

    if (n == 0)
        return 0;
    for (size_t i = 0; i < n; i++) {
        sw_strs_take(&paths, sw_asprintf("%s/%s", s->scratch.path, s->names.v[i]));
        sw_strs_take(&paths, sw_asprintf("/%s", s->names.v[i]));
        mounts[i] = (struct jail_mount){ .source = paths.v[2 * i], .target = paths.v[2 * i + 1] };
    }
    if (transfer_save(s->op, &(struct transfer_options){ .mounts = mounts, .n_mounts = n }, &saved,
                      err) < 0)
        return err->code;
    if (saved.files != (int64_t)n)
        return sw_err_set(err, SW_E_PROTOCOL, "restic has stored %lld of %zu archives",
                          (long long)saved.files, n);
    for (size_t it = 0; (entry = sw_map_next(&s->entries, &it)) != NULL;) {
        SW_CLEANUP(sw_free_ptr) char *shown = manifest_entry_name(entry);

        if (entry->snapshot[0] != '\0' || entry->file[0] == '\0') /* it was read again */
            continue;
        pb_set_string(&entry->snapshot, saved.snapshot);
        operation_status(s->op, shown, "saved");
    }
    spool_fini(s);
    return 0;
}
