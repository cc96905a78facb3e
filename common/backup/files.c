/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/files.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/json/table.h"

int backup_path_clean(const char *path, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf clean = SW_BUF_INIT;

    for (const char *s = path; *s != '\0'; s += strspn(s, "/")) {
        const size_t len = strcspn(s, "/");

        if (len == 2 && s[0] == '.' && s[1] == '.')
            return sw_err_set(err, SW_E_INVALID, "a path in a volume cannot contain \"..\"");
        if (len > 1 || (len == 1 && *s != '.'))
            sw_buf_printf(&clean, "%s%.*s", clean.len > 0 ? "/" : "", (int)len, s);
        s += len;
    }
    if (clean.len > BACKUP_PATH_MAX_BYTES)
        return sw_err_set(err, SW_E_INVALID, "the path is longer than %d bytes",
                          BACKUP_PATH_MAX_BYTES);
    *out = sw_strdup(sw_buf_str(&clean));
    return 0;
}

static const struct codec_field file_fields[] = {
    F_ALWAYS(Swarm__V1__BackupFile, path, "Path", CODEC_STRING),
    F_ALWAYS(Swarm__V1__BackupFile, mode, "Mode", CODEC_STRING),
    F_ALWAYS(Swarm__V1__BackupFile, uid, "UID", CODEC_U32),
    F_ALWAYS(Swarm__V1__BackupFile, gid, "GID", CODEC_U32),
    F_ALWAYS(Swarm__V1__BackupFile, size, "Size", CODEC_I64),
    F_ALWAYS(Swarm__V1__BackupFile, modified_at, "ModifiedAt", CODEC_STRING),
};
static const struct codec file_codec =
    CODEC("BackupFile", swarm__v1__backup_file__descriptor, file_fields);

static const struct codec_field files_fields[] = {
    F_LIST_ALWAYS(Swarm__V1__BackupFiles, files, "Files", CODEC_MSGS, &file_codec),
    F_ALWAYS(Swarm__V1__BackupFiles, truncated, "Truncated", CODEC_BOOL),
    F_IF(Swarm__V1__BackupFiles, id, "ID", CODEC_STRING, has_backup),
    F_IF(Swarm__V1__BackupFiles, node, "Node", CODEC_STRING, has_backup),
    F_IF(Swarm__V1__BackupFiles, saved_at, "SavedAt", CODEC_STRING, has_backup),
    F_LIST_IF(Swarm__V1__BackupFiles, warnings, "Warnings", CODEC_STRINGS, NULL, has_backup),
};
const struct codec backup_files_codec =
    CODEC("BackupFiles", swarm__v1__backup_files__descriptor, files_fields);

/* As in "tar -tv". Source: inode(7), "The file type and mode". */
static void format_mode(uint32_t mode, char out[11])
{
    out[0] = "hpc?d?b?-?l?s???"[mode >> 12 & 017];
    for (unsigned i = 0; i < 9; i++)
        out[1 + i] = "rwx-"[(mode & 0400u >> i) != 0 ? i % 3 : 3];
    if ((mode & 04000) != 0)
        out[3] = "Ss"[out[3] == 'x'];
    if ((mode & 02000) != 0)
        out[6] = "Ss"[out[6] == 'x'];
    if ((mode & 01000) != 0)
        out[9] = "Tt"[out[9] == 'x'];
    out[10] = '\0';
}

bool backup_files_add(Swarm__V1__BackupFiles *list, const struct backup_file *file)
{
    const int64_t mtime_s = SW_MIN(SW_MAX(file->mtime_s, 0), INT64_MAX / SW_NS_PER_S);
    char modified[SW_RFC3339_MAX], mode[11];
    Swarm__V1__BackupFile *added;

    if (list->n_files >= BACKUP_FILES_MAX) {
        list->truncated = true;
        return false;
    }
    sw_rfc3339(mtime_s * SW_NS_PER_S, modified);
    format_mode(file->mode, mode);
    added = pb_new(&swarm__v1__backup_file__descriptor);
    added->path = sw_strdup(file->path);
    sw_text_repair(added->path);
    pb_set_string(&added->mode, mode);
    added->uid = file->uid;
    added->gid = file->gid;
    added->size = file->size;
    pb_set_string(&added->modified_at, modified);
    pb_add(&list->n_files, &list->files, added);
    return true;
}
