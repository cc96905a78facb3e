/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/list_files.h"

#include <assert.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/storage/backup/helper/choose.h"
#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/rules/service/project_files.h"
#include "proto/label_list.h"

#define PATHS_MAX_BYTES ((size_t)512 << 10) /* the list must fit in one RPC message */

/* Of several copies, the current one is meant, unless a service has left data in another. */
static int find_entry(const Swarm__V1__Manifest *m, const char *reference,
                      const Swarm__V1__ManifestEntry **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf choices = SW_BUF_INIT;
    size_t n_used = 0, n = 0;

    for (size_t i = 0; i < m->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *v = m->volumes[i];
        const bool used = manifest_is_home(v) || strcmp(v->copy_state, "diverged") == 0;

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
int list_files_of_tar(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *path,
                      bool recursive, Swarm__V1__BackupFiles **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *escaped = engine_escape(path);
    SW_CLEANUP(sw_free_ptr)
    char *route = sw_asprintf("/snapshots/archive/list?path=%s&recursive=%d", escaped, recursive);
    json_auto_t *reply = NULL;

    if (item_restore(op, entry, route, &reply, err) < 0)
        return err->code;
    return codec_decode(&backup_files_codec, reply, out, err);
}

/* Source: Go's io/fs.FileMode. */
static uint32_t mode_of(const json_t *node)
{
    static const struct {
        const char *name;
        uint32_t mode;
    } types[] = { { "file", S_IFREG },   { "dir", S_IFDIR },     { "symlink", S_IFLNK },
                  { "fifo", S_IFIFO },   { "chardev", S_IFCHR }, { "dev", S_IFBLK },
                  { "socket", S_IFSOCK } };
    const uint32_t go = (uint32_t)sw_json_int(node, "mode");
    uint32_t mode = (go & 0777) | ((go & 1u << 23) != 0 ? S_ISUID : 0) |
                    ((go & 1u << 22) != 0 ? S_ISGID : 0) | ((go & 1u << 20) != 0 ? S_ISVTX : 0);

    for (size_t i = 0; i < SW_ARRAY_LEN(types); i++) {
        if (strcmp(sw_json_text(node, "type"), types[i].name) == 0)
            mode |= types[i].mode;
    }
    return mode;
}

struct listing {
    const char *root; /* of the volume in the snapshot */
    Swarm__V1__BackupFiles *list;
    size_t path_bytes;
};

/* The first line of "restic ls" is the snapshot, which has no "path". Return: false if the list is full. */
static bool add_line(struct listing *l, const char *line, size_t len)
{
    json_auto_t *node = json_loadb(line, len, 0, NULL);
    const char *path = sw_json_text(node, "path");
    const size_t skip = strlen(l->root);

    if (strncmp(path, l->root, skip) != 0 || path[skip] != '/')
        return true;
    l->path_bytes += strlen(path + skip);
    if (l->path_bytes > PATHS_MAX_BYTES) {
        l->list->truncated = true;
        return false;
    }
    return backup_files_add(
        l->list, &(struct backup_file){ .path = path + skip + 1,
                                        .mode = mode_of(node),
                                        .uid = (uint32_t)sw_json_int(node, "uid"),
                                        .gid = (uint32_t)sw_json_int(node, "gid"),
                                        .size = sw_json_int(node, "size"),
                                        .mtime_s = manifest_time_ns(sw_json_text(node, "mtime")) /
                                                   SW_NS_PER_S });
}

static int read_lines(struct listing *l, struct restic *restic, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf pending = SW_BUF_INIT;
    char data[16384];
    ssize_t n;

    while ((n = restic_read(restic, data, sizeof(data), err)) > 0) {
        const char *end;

        sw_buf_add(&pending, data, (size_t)n);
        while ((end = memchr(sw_buf_str(&pending), '\n', pending.len)) != NULL) {
            const size_t len = (size_t)(end - sw_buf_str(&pending)) + 1;

            if (!add_line(l, sw_buf_str(&pending), len))
                return 0;
            sw_buf_consume(&pending, len);
        }
    }
    return n < 0 ? err->code : restic_finish(restic, NULL, err);
}

static int list_directory(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                          const char *path, Swarm__V1__BackupFiles **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *full = sw_asprintf("%s%s%s", entry->file, *path != '\0' ? "/" : "", path);
    SW_CLEANUP(restic_free_ptr) struct restic *restic = NULL;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupFiles *list = pb_new(&swarm__v1__backup_files__descriptor);

    if (restic_start(&restic, op,
                     RESTIC_ARGS("ls", "--no-lock", "--json", "--quiet",
                                 op->request->recursive ? "--recursive" : "--recursive=false",
                                 entry->snapshot, full),
                     err) < 0 ||
        read_lines(&(struct listing){ .root = entry->file, .list = list }, restic, err) < 0)
        return err->code;
    *out = sw_steal(list);
    return 0;
}

static void add_warnings(Swarm__V1__BackupFiles *list, size_t n, char *const *texts)
{
    for (size_t i = 0; i < n; i++) {
        char *text = sw_strdup(texts[i]);

        sw_text_repair(text);
        pb_add(&list->n_warnings, &list->warnings, text);
    }
}

static bool is_of_project(const Swarm__V1__ManifestEntry *entry)
{
    return entry != NULL &&
           label_list_get(entry->n_labels, entry->labels, SW_LABEL_PROJECT_PATH) != NULL;
}

static int list_path(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *path,
                     Swarm__V1__BackupFiles **out, struct sw_err *err)
{
    return manifest_has_files(entry)
               ? list_directory(op, entry, path, out, err)
               : list_files_of_tar(op, entry, path, op->request->recursive, out, err);
}

char *list_files_resolve(const Swarm__V1__ManifestEntry *entry, const char *path)
{
    static const char *const top[] = { "", SW_PROJECT_ROOT, SW_PROJECT_RECORDS, "kept" };
    SW_CLEANUP(sw_free_ptr) char *first = sw_strndup(path, strcspn(path, "/"));
    bool is_in_mount = is_of_project(entry);

    for (size_t i = 0; i < SW_ARRAY_LEN(top); i++)
        is_in_mount &= strcmp(first, top[i]) != 0;
    return sw_asprintf("%s%s", is_in_mount ? SW_PROJECT_ROOT "/" : "", path);
}

static bool is_at_or_below(const char *path, const char *directory)
{
    const size_t n = strlen(directory);

    return strncmp(path, directory, n) == 0 && (path[n] == '\0' || path[n] == '/');
}

int list_files_check_path(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                          const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *resolved = list_files_resolve(entry, path);
    /* The rest of the path is ignored below "files", where the other meaning would replace data. */
    SW_CLEANUP(sw_free_ptr)
    char *other = sw_asprintf(SW_PROJECT_ROOT "/%s",
                              is_at_or_below(path, SW_PROJECT_ROOT) ? SW_PROJECT_ROOT : path);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupFiles *list = NULL;
    const bool is_root = strcmp(path, SW_PROJECT_ROOT) == 0;

    if (!is_of_project(entry) || *path == '\0' || strcmp(resolved, path) != 0 ||
        is_at_or_below(path, other))
        return 0;
    /* The mount may have got such a directory since the backup. */
    if (!is_root) {
        if (list_path(op, entry, other, &list, err) < 0)
            return err->code;
        assert(list != NULL);
        if (list->n_files == 0)
            return 0;
    }
    return sw_err_set(
        err, SW_E_INVALID,
        "the path %s is ambiguous, because it may be relative to volume %s or to its mount; "
        "for the one in the mount, use " SW_PROJECT_ROOT "/%s%s",
        path, entry->name, path, is_root ? "; to restore the whole mount, leave out --path" : "");
}

int list_files(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *m = NULL;
    SW_CLEANUP(sw_free_ptr) char *given = NULL;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const Swarm__V1__ManifestEntry *entry = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupFiles *list = NULL;

    if (backup_path_clean(op->request->file, &given, err) < 0 || choose_manifest(op, &m, err) < 0 ||
        find_entry(m, op->request->volume, &entry, err) < 0)
        return err->code;
    path = list_files_resolve(entry, given);
    if (list_path(op, entry, path, &list, err) < 0)
        return err->code;
    assert(list != NULL);
    if (*path != '\0' && list->n_files == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "volume %s has no %s in backup %s", entry->name,
                          path, m->id);
    list->has_backup = true;
    pb_set_string(&list->id, m->id);
    pb_set_string(&list->node, entry->hostname);
    pb_set_string(&list->saved_at, entry->captured_at);
    add_warnings(list, m->n_doubts, m->doubts);
    add_warnings(list, m->n_notes, m->notes);
    *result = codec_write(&backup_files_codec, list);
    return 0;
}
