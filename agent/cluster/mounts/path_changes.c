/* SPDX-License-Identifier: Apache-2.0
 *
 *   idle --a task is about to start: take the checksum--> in use --it differs, or is unknown--> changed
 *     ^------all tasks have ended, and it is the same-------'
 *
 * A task starts only when "in use" is on the disk. "Changed" need not be, because the next process would
 * find the difference again. */
#include "agent/cluster/mounts/path_changes.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/service/backup_mount.h"
#include "common/rules/service/container_path.h"
#include "proto/pb.h"

#define FILE_BYTES_MAX   ((size_t)64 << 20)
#define MOUNT_POINTS_MAX 64 /* the creation of a further one counts as a change */

/* ---- one path -------------------------------------------------------------------------------- */

static void mark_modified(struct path_record *p)
{
    p->version = ++p->owner->version;
}

static bool is_same_path(const Swarm__V1__HostPathRecord *a, const Swarm__V1__HostPathRecord *b)
{
    return strcmp(a->service, b->service) == 0 && sw_container_path_equal(a->path, b->path);
}

void path_changes_set_changed(struct path_record *p)
{
    struct path_record *other;

    if (p->record->changed)
        return;
    for (size_t it = 0; (other = sw_map_next(&p->owner->paths, &it)) != NULL;) {
        if (is_same_path(other->record, p->record)) {
            other->record->changed = true;
            mark_modified(other);
        }
    }
}

void path_changes_note_start(struct path_record *p, uint64_t task, uint64_t token)
{
    p->record->last_use = ++p->owner->starts;
    if (token != 0 && token != p->record->token) {
        p->record->token = token;
        mark_modified(p);
    }
    if (task > p->record->last_task) {
        p->record->last_task = task;
        if (!p->record->changed)
            mark_modified(p);
    }
}

bool path_changes_allow_start(const struct path_record *p)
{
    return (p->record->changed || p->record->in_use) && p->version <= p->owner->written;
}

void path_changes_note_run(struct path_record *p, uint64_t task, bool running)
{
    if (task > p->record->last_task || (running && !p->record->in_use))
        path_changes_set_changed(p);
}

void path_changes_note_mount_point(struct path_record *p, const char *path)
{
    Swarm__V1__HostPathRecord *r = p->record;

    if (r->changed || r->n_mount_points >= MOUNT_POINTS_MAX ||
        !sw_container_path_contains(r->target, path) || sw_container_path_equal(r->target, path))
        return;
    for (size_t i = 0; i < r->n_mount_points; i++) {
        if (strcmp(r->mount_points[i], path) == 0)
            return;
    }
    pb_add(&r->n_mount_points, &r->mount_points, sw_strdup(path));
    mark_modified(p);
}

void path_changes_note_checksum(struct path_record *p, const struct mount_probe *probe, bool idle)
{
    Swarm__V1__HostPathRecord *r = p->record;

    if (!probe->has_checksum || (r->in_use && probe->checksum != r->checksum)) {
        path_changes_set_changed(p);
    } else if (r->in_use == idle) {
        r->in_use = !idle;
        r->checksum = probe->checksum;
        mark_modified(p);
    }
}

/* ---- the table ------------------------------------------------------------------------------- */

static char *key_of(const char *service, const char *target, const char *path)
{
    return sw_asprintf("%s\n%s\n%s", service, target, path);
}

/* @record: owned */
static struct path_record *add_path(struct path_changes *c, const char *key,
                                    Swarm__V1__HostPathRecord *record)
{
    struct path_record *p = sw_malloc(sizeof(*p));

    *p = (struct path_record){ .owner = c, .key = sw_strdup(key), .record = record };
    sw_strmap_set(&c->paths, p->key, p);
    return p;
}

static void remove_path(struct path_record *p)
{
    (void)sw_strmap_del(&p->owner->paths, p->key);
    p->owner->version++;
    pb_free(p->record);
    sw_free(p->key);
    sw_free(p);
}

static Swarm__V1__HostPathRecord *new_record(const struct path_changes *c, const char *service,
                                             const char *target, const char *path)
{
    Swarm__V1__HostPathRecord *r = pb_new(&swarm__v1__host_path_record__descriptor);
    const struct path_record *other;

    pb_set_string(&r->service, service);
    pb_set_string(&r->target, target);
    pb_set_string(&r->path, path);
    for (size_t it = 0; (other = sw_map_next(&c->paths, &it)) != NULL;)
        r->changed |= other->record->changed && is_same_path(other->record, r);
    return r;
}

struct place *path_changes_add_place(struct path_changes *c, struct sw_map *places,
                                     const char *service, const char *target, const char *path,
                                     const char *volume)
{
    SW_CLEANUP(sw_free_ptr) char *key = key_of(service, target, path);
    struct place *p = sw_strmap_get(places, key);

    if (p != NULL)
        return p;
    p = place_add(places, PLACE_HOST_PATH, key, path, volume[0] != '\0' ? volume : NULL);
    p->service = sw_strdup(service);
    p->target = sw_strdup(target);
    p->backup_name = sw_backup_bind_name(path);
    p->changes = sw_strmap_get(&c->paths, key);
    if (p->changes == NULL) {
        p->changes = add_path(c, key, new_record(c, service, target, path));
        pb_set_string(&p->changes->record->volume, volume);
    }
    return p;
}

static int by_last_use(const void *x, const void *y)
{
    const uint64_t a = (*(struct path_record *const *)x)->record->last_use;
    const uint64_t b = (*(struct path_record *const *)y)->record->last_use;

    return a < b ? -1 : a > b;
}

void path_changes_trim(struct path_changes *c, const struct sw_map *places)
{
    SW_CLEANUP(sw_free_ptr)
    struct path_record **unused = sw_calloc(c->paths.len + 1, sizeof(struct path_record *));
    struct path_record *p;
    size_t n = 0;

    for (size_t it = 0; (p = sw_map_next(&c->paths, &it)) != NULL;) {
        const struct place *place = sw_strmap_get(places, p->key);

        if (place != NULL && !place->former)
            continue;
        if (p->record->in_use) /* its last comparison has not ended */
            path_changes_set_changed(p);
        if (p->record->changed)
            unused[n++] = p;
        else
            remove_path(p);
    }
    if (n <= PATH_CHANGES_FORMER_MAX)
        return;
    qsort(unused, n, sizeof(struct path_record *), by_last_use);
    for (size_t i = n, tokens = 0; i-- > 0;) {
        p = unused[i];
        if (p->record->token != 0 && ++tokens > PATH_CHANGES_FORMER_MAX) {
            p->record->token = 0;
            mark_modified(p);
        }
        if (n - i > PATH_CHANGES_UNUSED_MAX && sw_strmap_get(places, p->key) == NULL)
            remove_path(p);
    }
}

/* ---- the file -------------------------------------------------------------------------------- */

struct write_request { /* belongs to the thread */
    char *file;
    struct sw_buf bytes;
};

static int run_write(void *data, struct sw_err *err)
{
    const struct write_request *w = data;

    return sw_file_write(w->file, w->bytes.data, w->bytes.len, 0600, err);
}

static void free_write(void *data)
{
    struct write_request *w = data;

    sw_buf_fini(&w->bytes);
    sw_free(w->file);
    sw_free(w);
}

/* After a failure, tasks start nevertheless. The next process then finds a task whose start it has not seen. */
static void on_written(void *arg, void *data, const struct sw_err *err)
{
    struct path_changes *c = arg;

    (void)data;
    if (err != NULL && !c->failed)
        log_warn("cannot record which bind mounts were changed: %s", err->msg);
    c->failed = err != NULL;
    c->written = c->writing;
    c->write_work = NULL;
    if (c->version != c->written)
        path_changes_save(c);
}

void path_changes_save(struct path_changes *c)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HostPathRecords *all = NULL;
    struct sw_work_ops ops = {
        .work = run_write, .done = on_written, .free = free_write, .arg = c, .what = "write a file"
    };
    const struct path_record *p;
    struct write_request *w;
    struct sw_err ignored;

    if (c->write_work != NULL || (c->version == c->written && !c->failed))
        return;
    all = pb_new(&swarm__v1__host_path_records__descriptor);
    all->starts = c->starts;
    for (size_t it = 0; (p = sw_map_next(&c->paths, &it)) != NULL;)
        pb_add(&all->n_records, &all->records, pb_clone(p->record));
    ops.data = w = sw_malloc(sizeof(*w));
    *w = (struct write_request){ sw_strdup(c->file), SW_BUF_INIT };
    c->writing = c->version;
    if (pb_pack(all, &w->bytes) < 0 || sw_work_start(&c->write_work, c->loop, &ops, &ignored) < 0)
        free_write(w);
}

void path_changes_init(struct path_changes *c, struct uv_loop_s *loop, const char *state_dir,
                       struct sw_map *places)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HostPathRecords *all = NULL;
    struct sw_err ignored;

    *c = (struct path_changes){ .loop = loop, .file = sw_asprintf("%s/host-paths.pb", state_dir) };
    if (sw_file_read(c->file, FILE_BYTES_MAX, &bytes, &ignored) != 0 ||
        pb_unpack(&swarm__v1__host_path_records__descriptor, bytes.data, bytes.len, &all,
                  &ignored) < 0)
        return;
    c->starts = all->starts;
    for (size_t i = 0; i < all->n_records; i++) {
        const Swarm__V1__HostPathRecord *r = all->records[i];
        SW_CLEANUP(sw_free_ptr) char *key = key_of(r->service, r->target, r->path);

        if (r->service[0] == '\0' || r->path[0] != '/' || sw_strmap_get(&c->paths, key) != NULL)
            continue;
        (void)add_path(c, key, pb_clone(r));
        /* The worker may have lost its task in a power failure, or have deleted it. */
        if (r->changed ? r->token != 0 : r->in_use)
            path_changes_add_place(c, places, r->service, r->target, r->path, r->volume)->former =
                r->changed;
    }
}

void path_changes_fini(struct path_changes *c)
{
    struct path_record *p;

    sw_work_abandon(c->write_work);
    for (size_t it = 0; (p = sw_map_next(&c->paths, &it)) != NULL;)
        remove_path(p);
    sw_map_fini(&c->paths);
    sw_free(c->file);
}
