/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/disk/places.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/map.h"

static void add_place(struct disk_places *p, enum disk_place_kind kind, char *path,
                      const char *volume)
{
    if ((p->n & (p->n - 1)) == 0) /* the capacity is a power of two */
        sw_array_grow(p->v, p->n, SW_MAX(p->n, (size_t)1));
    p->v[p->n++] = (struct disk_place){ .kind = kind, .path = path, .volume = sw_strdup(volume) };
}

struct disk_places *disk_places_new(const char *state_dir)
{
    static const char *const below[DISK_PLACE_VOLUME] = {
        [DISK_PLACE_STATE] = "",           [DISK_PLACE_CONTAINERS] = "/containers",
        [DISK_PLACE_IMAGES] = "/image",    [DISK_PLACE_BUILD] = "/build",
        [DISK_PLACE_MANAGER] = "/manager", [DISK_PLACE_REPLICATED] = "/replicated",
        [DISK_PLACE_PLUGINS] = "/plugins", [DISK_PLACE_BACKUP] = "/snapshot",
        [DISK_PLACE_VOLUMES] = "/volumes",
    };
    struct disk_places *p = sw_calloc(1, sizeof(*p));

    for (enum disk_place_kind k = 0; k < DISK_PLACE_VOLUME; k++)
        add_place(p, k, sw_asprintf("%s%s", state_dir, below[k]), NULL);
    return p;
}

void disk_places_free(struct disk_places *p)
{
    if (p == NULL)
        return;
    for (size_t i = 0; i < p->n; i++) {
        sw_free(p->v[i].path);
        sw_free(p->v[i].volume);
    }
    for (size_t i = 0; i < p->n_mounts; i++)
        sw_free(p->mounts[i].mount_point);
    sw_free(p->v);
    sw_free(p);
}

void disk_places_add_volume(struct disk_places *p, const char *name, const char *path)
{
    add_place(p, DISK_PLACE_VOLUME, sw_strdup(path), name);
}

struct disk_places *disk_places_on(const struct disk_places *p, const char *mount_point)
{
    struct disk_places *part = sw_calloc(1, sizeof(*part));

    for (size_t i = 0; i < p->n; i++) {
        const struct disk_place *place = &p->v[i];

        if (place->mount != NULL && strcmp(place->mount->mount_point, mount_point) == 0)
            add_place(part, place->kind, sw_strdup(place->path), place->volume);
    }
    return part;
}

/* mountinfo has blanks and backslashes as three octal digits, such as "\040". */
static char *unescape(const char *field)
{
    char *text = sw_strndup(field, strcspn(field, " "));
    char *to = text;

    for (const char *from = text; *from != '\0'; from++) {
        if (from[0] == '\\' && strspn(from + 1, "01234567") >= 3) {
            *to++ = (char)((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0'));
            from += 3;
        } else {
            *to++ = *from;
        }
    }
    *to = '\0';
    return text;
}

/* Return: the mount point, or NULL. Unlike st_dev, @device is the same for all subvolumes of a Btrfs.
 * Source: proc_pid_mountinfo(5). */
static char *read_mount(uint64_t mount_id, dev_t *device)
{
    FILE *mounts = fopen("/proc/self/mountinfo", "re");
    char *mount_point = NULL;
    char *line = NULL;
    size_t size = 0;

    if (mounts == NULL)
        return NULL;
    while (mount_point == NULL && getline(&line, &size, mounts) > 0) {
        unsigned major_number, minor_number;
        uint64_t id;
        int at = 0;

        if (sscanf(line, "%" SCNu64 " %*s %u:%u %*s %n", &id, &major_number, &minor_number, &at) !=
                3 ||
            id != mount_id || at == 0)
            continue;
        mount_point = unescape(line + at);
        *device = makedev(major_number, minor_number);
    }
    free(line);
    (void)fclose(mounts);
    return mount_point;
}

/* @mount_point: owned; NULL if it is not known. Return: NULL if there is no room. */
static struct disk_mount *add_mount(struct disk_places *p, const char *path, char *mount_point,
                                    dev_t device)
{
    SW_CLEANUP(sw_free_ptr) char *name = mount_point != NULL ? mount_point : sw_strdup(path);

    for (size_t i = 0; i < p->n_mounts; i++) {
        if ((device != 0 && p->mounts[i].device == device) ||
            strcmp(p->mounts[i].mount_point, name) == 0)
            return &p->mounts[i];
    }
    if (p->n_mounts == DISK_MOUNTS_MAX) {
        p->left_out = path;
        return NULL;
    }
    p->mounts[p->n_mounts] =
        (struct disk_mount){ .mount_point = sw_steal(name), .path = path, .device = device };
    return &p->mounts[p->n_mounts++];
}

static struct disk_mount *locate(struct disk_places *p, const char *path, struct sw_map *by_id)
{
    struct disk_mount *mount;
    char *mount_point;
    struct statx x;
    dev_t device;

    if (statx(AT_FDCWD, path, AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, STATX_MNT_ID, &x) < 0)
        return errno == ENOENT || errno == ENOTDIR ? NULL : add_mount(p, path, NULL, 0);
    device = makedev(x.stx_dev_major, x.stx_dev_minor);
    if ((x.stx_mask & STATX_MNT_ID) == 0) /* before Linux 5.8 */
        return add_mount(p, path, NULL, device);
    mount = sw_map_get(by_id, x.stx_mnt_id);
    if (mount != NULL)
        return mount;
    mount_point = read_mount(x.stx_mnt_id, &device);
    mount = add_mount(p, path, mount_point, device);
    if (mount != NULL)
        sw_map_set(by_id, x.stx_mnt_id, mount);
    return mount;
}

void disk_places_locate(struct disk_places *p)
{
    struct sw_map by_id;

    sw_map_init(&by_id);
    for (size_t i = 0; i < p->n; i++) {
        struct disk_place *place = &p->v[i];
        struct disk_mount *mount;

        atomic_store(&p->current, i);
        place->mount = mount = locate(p, place->path, &by_id);
        if (mount != NULL && place->kind <= DISK_PLACE_CONTAINERS)
            mount->holds_state = true;
    }
    sw_map_fini(&by_id);
}
