/* SPDX-License-Identifier: Apache-2.0
 * data.c - which files of a volume hold the data of tasks, and the permission to replace one. The README has
 * the rules. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"

#define HEAD_BYTES           8000        /* Git looks as far for a zero byte */
#define PERMISSION_S         (24 * 3600) /* in case the deploy fails before a task starts */
#define PERMISSION_BYTES_MAX 4096
#define FOUND                1

const char *const project_journal_suffixes[] = { "-wal", "-shm", "-journal", ".wal", NULL };

static bool is_journal(const char *path)
{
    for (const char *const *s = project_journal_suffixes; *s != NULL; s++) {
        if (strlen(path) > strlen(*s) && strcmp(path + strlen(path) - strlen(*s), *s) == 0)
            return true;
    }
    return false;
}

static bool is_binary(const struct project_file *f)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf head = SW_BUF_INIT;
    const int r = S_ISREG(f->st.st_mode) ? project_file_read(f, HEAD_BYTES, &head) : 0;

    return (r < 0 && r != -EFBIG) || memchr(sw_buf_str(&head), 0, head.len) != NULL;
}

static bool is_written(const struct project_volume *v, const struct project_file *f,
                       const char *path)
{
    const Swarm__V1__ProjectEntry *base = sw_strmap_get(&v->by_path, path);

    return S_ISREG(f->st.st_mode) && (base == NULL || !project_file_matches(f, base));
}

static int find_database(void *volume, int dir, const char *name)
{
    const struct project_volume *v = volume;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s%s", v->searched, name);
    PROJECT_FILE(f);

    if (sw_project_is_asset(name) || project_file_open(&f, dir, name) < 0)
        return 0;
    return (is_journal(name) || is_binary(&f)) && is_written(v, &f, path) ? FOUND : 0;
}

static bool is_beside_database(struct project_volume *v, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_strndup(path, (size_t)(basename(path) - path));
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (v->searched == NULL || strcmp(v->searched, dir) != 0) {
        fd = project_open_dir(v->root, dir);
        sw_free(v->searched);
        v->searched = sw_steal(dir);
        v->has_database = fd >= 0 && copy_tree_each(fd, find_database, v) != 0;
    }
    return v->has_database;
}

bool project_holds_data(struct project_volume *v, const char *path, const struct project_item *next)
{
    const Swarm__V1__ProjectEntry *base = project_manifest_entry(v, path);
    bool binary, written;
    PROJECT_FILE(f);

    if (project_file_open(&f, v->root, path) < 0)
        return false; /* the update fails there too */
    if (next != NULL &&
        (project_same_content(base, next->entry) || project_file_matches(&f, next->entry)))
        return false;
    if (!S_ISREG(f.st.st_mode)) /* a database would apply the journal of another machine */
        return f.st.st_mode == 0 && next != NULL && is_journal(path) && is_beside_database(v, path);
    binary = is_binary(&f) || (next != NULL && next->is_binary);
    written = is_written(v, &f, path);
    return (binary && written) ||
           ((binary || written) && !sw_project_is_asset(path) && is_beside_database(v, path));
}

char *project_permission_name(const char *path)
{
    return sw_asprintf(SW_PROJECT_RECORDS "/replace-%" PRIx64, sw_hash_bytes(path, strlen(path)));
}

/* The file has one for each permitted archive, since several mounts may have the path. */
struct permission {
    uint8_t archive[SW_SHA256_BYTES];
    int64_t given_s;
};

/* Appends those that have not expired to @valid. */
static void read_permissions(int root, const char *name, struct sw_buf *valid)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    struct permission p;
    PROJECT_FILE(f);

    if (project_file_open(&f, root, name) < 0 || !S_ISREG(f.st.st_mode) ||
        project_file_read(&f, PERMISSION_BYTES_MAX, &all) < 0)
        return;
    for (size_t at = 0; at + sizeof(p) <= all.len; at += sizeof(p)) {
        memcpy(&p, sw_buf_str(&all) + at, sizeof(p));
        if (p.given_s > time(NULL) - PERMISSION_S)
            sw_buf_add(valid, &p, sizeof(p));
    }
}

bool project_may_replace(const struct project_volume *v, const char *path,
                         const struct sw_buf *archive)
{
    SW_CLEANUP(sw_free_ptr) char *name = project_permission_name(path);
    SW_CLEANUP(sw_buf_fini) struct sw_buf valid = SW_BUF_INIT;
    uint8_t digest[SW_SHA256_BYTES];

    read_permissions(v->root, name, &valid);
    if (valid.len == 0 || !project_archive_digest(archive, digest))
        return false;
    return memmem(valid.data, valid.len, digest, sizeof(digest)) != NULL;
}

int project_permit_replacing(const char *volume, const char *path,
                             const uint8_t archive[SW_SHA256_BYTES], struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = project_permission_name(path);
    SW_CLEANUP(sw_buf_fini) struct sw_buf valid = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int root = open(volume, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr)
    int records = root < 0 ? -errno : project_open_dir(root, SW_PROJECT_RECORDS);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct permission p = { .given_s = time(NULL) };
    int r;

    if (records < 0)
        return sw_err_errno(err, -records, "open the volume");
    read_permissions(root, name, &valid);
    if (valid.len + sizeof(p) >= PERMISSION_BYTES_MAX)
        sw_buf_fini(&valid);
    memcpy(p.archive, archive, sizeof(p.archive));
    sw_buf_add(&valid, &p, sizeof(p));
    (void)unlinkat(records, basename(name), 0);
    fd = openat(records, basename(name), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    r = fd < 0 ? -errno : sw_write_all(fd, valid.data, valid.len);
    if (r == 0 && (fsync(fd) < 0 || fsync(records) < 0))
        r = -errno;
    return r < 0 ? sw_err_errno(err, -r, "write to the volume") : 0;
}
