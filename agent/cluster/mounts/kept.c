/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/kept.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/cluster/mounts/scanner.h"
#include "agent/volume/local.h"
#include "common/base/fd.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define RECORD           "kept.pb" /* beside "_data" */
#define RECORD_BYTES_MAX 16384

static char *beside(const char *data, const char *name)
{
    return sw_asprintf("%.*s/%s", (int)(strrchr(data, '/') - data), data, name);
}

/* ---- records --------------------------------------------------------------------------------- */

static void load(struct sw_map *places, struct volumes *volumes, const struct local_volume *v)
{
    SW_CLEANUP(sw_free_ptr) char *path = beside(v->path, RECORD);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__KeptVolume *record = NULL;
    struct sw_err ignored;
    struct place *p;

    if (sw_file_read(path, RECORD_BYTES_MAX, &bytes, &ignored) != 0 ||
        pb_unpack(&swarm__v1__kept_volume__descriptor, bytes.data, bytes.len, &record, &ignored) <
            0 ||
        record->service[0] == '\0' || record->created_ns <= 0 || record->ended_ns <= 0)
        return;
    p = place_add(places, PLACE_ANONYMOUS, v->base.name, v->path, v->base.name);
    pb_free(p->mount);
    p->mount = sw_steal(record);
    p->kept = true;
    local_volume_set_kept(volumes, p->volume, true);
}

void kept_load(struct sw_map *places, struct volumes *volumes)
{
    for (size_t i = 0; i < local_volumes_count(volumes); i++) {
        if (local_volume_is_anonymous(local_volumes_at(volumes, i)))
            load(places, volumes, local_volumes_at(volumes, i));
    }
}

/* If this is lost, as on a full disk, the next process finds an ordinary anonymous volume. */
static void write_record(const struct place *p)
{
    SW_CLEANUP(sw_free_ptr) char *path = beside(p->path, RECORD);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr)
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);

    if (fd < 0 || pb_pack(p->mount, &bytes) < 0 || sw_write_all(fd, bytes.data, bytes.len) < 0)
        log_warn("cannot record the service of a kept volume volume=%s", p->volume);
}

static bool is_known_empty(const struct place *p)
{
    struct mount_probe first = { .path = p->path, .max_entries = 16 };

    if (p->examined)
        return p->content == MOUNT_CONTENT(EMPTY);
    mount_probe_directory(&first);
    return first.content == MOUNT_CONTENT(EMPTY);
}

static void rename_place(struct sw_map *places, struct place *p, const char *name)
{
    log_warn("anonymous volume was kept under another name volume=%s name=%s service=%s", p->volume,
             name, p->mount->service);
    (void)sw_strmap_del(places, p->key);
    sw_free(p->key);
    sw_free(p->volume);
    p->key = sw_strdup(name);
    p->volume = sw_strdup(name);
    sw_strmap_set(places, p->key, p);
}

int kept_take(struct sw_map *places, struct place *p, struct volumes *volumes, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = beside(p->path, "");
    char name[VOLUME_RANDOM_BYTES];
    const struct local_volume *v;
    struct sw_err failure;
    int r;

    /* The directory is gone if a container with --volumes-from has inherited it. */
    if (p->kept || (access(dir, F_OK) < 0 && errno == ENOENT) || is_known_empty(p))
        return 0;
    write_record(p);
    r = volume_take(volumes, p->volume, dir, &failure);
    if (r == -EEXIST) {
        r = volume_take(volumes, volume_random_name(name), dir, &failure);
        if (r == 0)
            rename_place(places, p, name);
    }
    if (r < 0)
        return sw_err_set(err, r, "cannot keep the anonymous volume %.12s of service %s: %s",
                          p->volume, p->mount->service, failure.msg);
    v = local_volume_find(volumes, p->volume);
    if (v == NULL)
        return 0;
    sw_free(p->path);
    p->path = sw_strdup(v->path);
    p->kept = true;
    local_volume_set_kept(volumes, p->volume, true);
    if (!p->examined)
        scanner_forget(p); /* its thread has the former path */
    return 0;
}

void kept_give_up(struct place *p, struct volumes *volumes)
{
    SW_CLEANUP(sw_free_ptr) char *path = beside(p->path, RECORD);

    (void)unlink(path);
    p->kept = false;
    local_volume_set_kept(volumes, p->volume, false);
}

/* ---- deleting -------------------------------------------------------------------------------- */

static int compare_paths(const struct place *a, const struct place *b)
{
    const int order = strcmp(a->mount->service_id, b->mount->service_id);

    return order != 0 ? order : strcmp(a->mount->target, b->mount->target);
}

static int by_path_and_value(const void *x, const void *y)
{
    const struct place *a = *(struct place *const *)x;
    const struct place *b = *(struct place *const *)y;
    const int order = compare_paths(a, b);

    return order != 0 ? order : place_compare_value(a, b);
}

/* Return: the kept volumes, terminated by NULL; release the array with sw_free(). */
static struct place **sorted(const struct sw_map *places)
{
    struct place **v = sw_calloc(places->len + 1, sizeof(struct place *));
    struct place *p;
    size_t n = 0;

    for (size_t it = 0; (p = sw_map_next(places, &it)) != NULL;) {
        if (p->kept)
            v[n++] = p;
    }
    qsort(v, n, sizeof(struct place *), by_path_and_value);
    return v;
}

static bool is_released(const struct place *p, const Swarm__V1__ServicePaths *released)
{
    for (size_t i = 0; released != NULL && i < released->n_paths; i++) {
        if (strcmp(released->paths[i]->service_id, p->mount->service_id) == 0 &&
            strcmp(released->paths[i]->target, p->mount->target) == 0)
            return true;
    }
    return false;
}

/* @why is logged, unless it is NULL. */
static void delete_volume(struct sw_map *places, struct volumes *volumes, struct place *p,
                          const char *why)
{
    struct sw_err in_use;

    if (local_volume_remove(volumes, p->volume, true, &in_use) < 0)
        return;
    if (why != NULL)
        log_info("deleted the anonymous volume of a former task volume=%s service=%s: %s",
                 p->volume, p->mount->service, why);
    scanner_forget(p);
    place_remove(places, p);
}

/* @v has the @n volumes of one service and path, the most valuable first. */
static void trim_path(struct sw_map *places, struct volumes *volumes, struct place **v, size_t n)
{
    size_t newest = n;

    for (size_t i = 0; i < n; i++) {
        if (!v[i]->examined)
            return;
        if (v[i]->content != MOUNT_CONTENT(EMPTY) &&
            (newest == n || v[i]->mount->ended_ns > v[newest]->mount->ended_ns))
            newest = i;
    }
    for (size_t i = 0; i < n; i++) {
        if (v[i]->content == MOUNT_CONTENT(EMPTY))
            delete_volume(places, volumes, v[i], NULL);
        else if (i >= PLACES_LONGEST_USED && i != newest)
            delete_volume(places, volumes, v[i], "others were used longer or later");
    }
}

void kept_trim(struct sw_map *places, struct volumes *volumes,
               const Swarm__V1__ServicePaths *released)
{
    SW_CLEANUP(sw_free_ptr) struct place **v = sorted(places);

    for (size_t i = 0, end; v[i] != NULL; i = end) {
        for (end = i + 1; v[end] != NULL && compare_paths(v[i], v[end]) == 0;)
            end++;
        if (!is_released(v[i], released)) {
            trim_path(places, volumes, v + i, end - i);
            continue;
        }
        for (; i < end; i++)
            delete_volume(places, volumes, v[i],
                          "the service was removed or has declared it disposable");
    }
}

Swarm__V1__ServicePaths *kept_paths(const struct sw_map *places)
{
    Swarm__V1__ServicePaths *list = pb_new(&swarm__v1__service_paths__descriptor);
    SW_CLEANUP(sw_free_ptr) struct place **v = sorted(places);

    for (size_t i = 0; v[i] != NULL; i++) {
        Swarm__V1__ServicePath *path;

        if (i == 0 || compare_paths(v[i - 1], v[i]) != 0) {
            path = pb_new(&swarm__v1__service_path__descriptor);
            pb_set_string(&path->service_id, v[i]->mount->service_id);
            pb_set_string(&path->target, v[i]->mount->target);
            pb_add(&list->n_paths, &list->paths, path);
        }
        path = list->paths[list->n_paths - 1];
        if (v[i]->mount->created_ns > path->created_ns)
            path->created_ns = v[i]->mount->created_ns;
    }
    return list;
}
