/* SPDX-License-Identifier: Apache-2.0
 * manifest.c - the record of what the project has put into a volume. It is not trusted, because a volume can be
 * imported, or mounted without a subpath. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/volume/project/priv.h"
#include "common/base/fd.h"
#include "common/rules/service/container_path.h"
#include "proto/pb.h"

#define MANIFEST_NEW       "manifest.new"
#define MANIFEST_BYTES_MAX ((size_t)64 << 20)

#define LOCK_POLL_MS 10
#define LOCK_WAIT_MS 120000

static bool are_valid(Swarm__V1__ProjectEntry *const *entries, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (!sw_project_path_is_valid(entries[i]->path, PROJECT_DEPTH_MAX) ||
            entries[i]->size > SW_PROJECT_BYTES_MAX)
            return false;
    }
    return true;
}

Swarm__V1__ProjectManifest *project_manifest_decode(const uint8_t *data, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ProjectManifest *m = NULL;
    struct sw_err ignored;

    if (pb_unpack(&swarm__v1__project_manifest__descriptor, data, len, &m, &ignored) < 0 ||
        !are_valid(m->entries, m->n_entries) || !are_valid(m->pending, m->n_pending))
        return NULL;
    return sw_steal(m);
}

Swarm__V1__ProjectEntry *project_manifest_entry(struct project_volume *v, const char *path)
{
    Swarm__V1__ProjectEntry *e = sw_strmap_get(&v->by_path, path);

    if (e == NULL) {
        e = pb_new(&swarm__v1__project_entry__descriptor);
        pb_set_string(&e->path, path);
        pb_add(&v->manifest->n_entries, &v->manifest->entries, e);
        sw_strmap_set(&v->by_path, e->path, e);
    }
    return e;
}

void project_manifest_set(struct project_volume *v, const Swarm__V1__ProjectEntry *e)
{
    Swarm__V1__ProjectEntry *to = project_manifest_entry(v, e->path);

    to->mode = e->mode;
    to->size = e->size;
    pb_set_bytes(&to->sha256, e->sha256.data, e->sha256.len);
    to->archives = e->archives;
    to->provisional = e->provisional;
    to->uid = e->uid;
    to->untracked = e->untracked;
}

bool project_same_content(const Swarm__V1__ProjectEntry *a, const Swarm__V1__ProjectEntry *b)
{
    return (a->mode & S_IFMT) == (b->mode & S_IFMT) && a->sha256.len == b->sha256.len &&
           (a->sha256.len == 0 || memcmp(a->sha256.data, b->sha256.data, a->sha256.len) == 0);
}

bool project_manifest_has_mount_point(const struct project_volume *v, const char *path)
{
    for (size_t i = 0; i < v->manifest->n_mount_points; i++) {
        if (sw_container_path_contains(path, v->manifest->mount_points[i]))
            return true;
    }
    return false;
}

/* What an interrupted update has done must not look like the change of a task. */
static int recover_entry(struct project_volume *v, const Swarm__V1__ProjectEntry *pending)
{
    Swarm__V1__ProjectEntry *e = project_manifest_entry(v, pending->path);
    PROJECT_FILE(f);
    const int r = project_file_open(&f, v->root, pending->path);

    if (r < 0)
        return r;
    if (f.st.st_mode == 0)
        e->mode = 0;
    else if (project_same_content(e, pending) ? f.st.st_mode == pending->mode
                                              : project_file_matches(&f, pending))
        project_manifest_set(v, pending);
    return 0;
}

static int load(struct project_volume *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    Swarm__V1__ProjectManifest *m;
    PROJECT_FILE(f);
    int r = project_file_open(&f, v->root, SW_PROJECT_RECORDS "/" PROJECT_MANIFEST);

    if (r == 0 && S_ISREG(f.st.st_mode))
        r = project_file_read(&f, MANIFEST_BYTES_MAX, &bytes);
    if (r < 0)
        return r;
    m = bytes.len > 0 ? project_manifest_decode(bytes.data, bytes.len) : NULL;
    if (m == NULL)
        m = pb_new(&swarm__v1__project_manifest__descriptor);
    v->manifest = m;
    for (size_t i = 0; i < m->n_entries; i++)
        sw_strmap_set(&v->by_path, m->entries[i]->path, m->entries[i]);
    v->was_interrupted = m->n_pending > 0;
    while (r == 0 && m->n_pending > 0) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ProjectEntry *pending = m->pending[--m->n_pending];

        r = recover_entry(v, pending);
    }
    return r;
}

int project_volume_open(struct project_volume *v, const char *path, int lock)
{
    *v = (struct project_volume){ .root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) };
    if (v->root < 0)
        return -errno;
    for (unsigned ms = 0; flock(v->root, lock | LOCK_NB) < 0; ms += LOCK_POLL_MS) {
        if (errno != EWOULDBLOCK)
            return -errno;
        if (ms >= LOCK_WAIT_MS)
            return -EBUSY;
        (void)usleep(LOCK_POLL_MS * 1000);
    }
    return load(v);
}

void project_volume_close(struct project_volume *v)
{
    if (v->root >= 0) /* a child process may have inherited the descriptor */
        (void)flock(v->root, LOCK_UN);
    sw_close_ptr(&v->root);
    sw_map_fini(&v->by_path);
    pb_free(v->manifest);
    sw_free(v->not_imported);
    project_forget_journals(v);
}

int project_volume_find(const struct project_volume *v, const char *path, struct project_file *f)
{
    SW_CLEANUP(sw_free_ptr)
    char *moved = v->not_imported != nullptr
                      ? sw_asprintf("%s%s", v->not_imported, path + strlen(SW_PROJECT_ROOT))
                      : nullptr;

    return project_file_open(f, v->root, moved != nullptr ? moved : path);
}

int project_manifest_save(const struct project_volume *v, int records)
{
    Swarm__V1__ProjectManifest m = *v->manifest;
    SW_CLEANUP(sw_free_ptr) void *present = sw_calloc(m.n_entries + 1, sizeof(void *));
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    m.entries = present;
    m.n_entries = 0;
    for (size_t i = 0; i < v->manifest->n_entries; i++) {
        if (v->manifest->entries[i]->mode != 0)
            m.entries[m.n_entries++] = v->manifest->entries[i];
    }
    if (pb_pack(&m, &bytes) < 0)
        return -ENOMEM;
    if (bytes.len > MANIFEST_BYTES_MAX)
        return -EFBIG;
    (void)unlinkat(records, MANIFEST_NEW, 0);
    fd = openat(records, MANIFEST_NEW, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    r = fd < 0 ? -errno : sw_write_all(fd, bytes.data, bytes.len);
    if (r == 0 &&
        (fsync(fd) < 0 || renameat2(records, MANIFEST_NEW, records, PROJECT_MANIFEST, 0) < 0 ||
         fsync(records) < 0))
        return -errno;
    return r;
}
