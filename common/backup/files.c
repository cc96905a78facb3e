/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/files.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"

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

json_t *backup_files_new(void)
{
    return sw_allocated(json_pack("{s:[],s:b}", "Files", "Truncated", false));
}

void backup_files_set_truncated(json_t *list)
{
    (void)json_object_set_new(list, "Truncated", json_true());
}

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

bool backup_files_add(json_t *list, const struct backup_file *file)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_strdup(file->path);
    json_t *files = json_object_get(list, "Files");
    const int64_t mtime_s = SW_MIN(SW_MAX(file->mtime_s, 0), INT64_MAX / SW_NS_PER_S);
    char modified[SW_RFC3339_MAX], mode[11];

    if (json_array_size(files) >= BACKUP_FILES_MAX) {
        backup_files_set_truncated(list);
        return false;
    }
    sw_text_repair(path);
    sw_rfc3339(mtime_s * SW_NS_PER_S, modified);
    format_mode(file->mode, mode);
    (void)json_array_append_new(files, json_pack("{s:s,s:s,s:I,s:I,s:I,s:s}", "Path", path, "Mode",
                                                 mode, "UID", (json_int_t)file->uid, "GID",
                                                 (json_int_t)file->gid, "Size",
                                                 (json_int_t)file->size, "ModifiedAt", modified));
    return true;
}
