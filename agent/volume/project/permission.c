/* SPDX-License-Identifier: Apache-2.0
 * permission.c - the permission to replace a file that tasks have changed. See rule 10 of the README. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"

#define PERMISSION_S         (24 * 3600) /* in case the deploy fails before a task starts */
#define PERMISSION_BYTES_MAX 4096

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
                         const uint8_t archive[SW_SHA256_BYTES])
{
    SW_CLEANUP(sw_free_ptr) char *name = project_permission_name(path);
    SW_CLEANUP(sw_buf_fini) struct sw_buf valid = SW_BUF_INIT;

    read_permissions(v->root, name, &valid);
    return valid.len > 0 && memmem(valid.data, valid.len, archive, SW_SHA256_BYTES) != nullptr;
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
