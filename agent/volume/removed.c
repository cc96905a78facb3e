/* SPDX-License-Identifier: Apache-2.0
 * removed.c - the ids of the last volumes that a user has removed.
 *
 * With them, the leader tells a removal from a loss. The file is an array of little-endian ids, padded
 * with zeros to one sector. It is overwritten in place, which usually works on a full disk. If an id is
 * not stored, the leader takes the volume for lost, which is the safe error. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/syncer.h"
#include "common/log/log.h"
#include "common/rules/service/project_volume.h"

#define REMOVED_FILE ".removed"

void volume_removed_load(struct volumes *all)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" REMOVED_FILE, all->dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    uint64_t ids[DESCRIPTION_REMOVED_VOLUMES_MAX];

    if (fd < 0 || read(fd, ids, sizeof(ids)) != (ssize_t)sizeof(ids))
        return;
    for (size_t i = 0; i < DESCRIPTION_REMOVED_VOLUMES_MAX && ids[i] != 0; i++)
        all->removed[all->n_removed++] = le64toh(ids[i]);
}

static void store(const struct volumes *all)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" REMOVED_FILE, all->dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    uint64_t ids[DESCRIPTION_REMOVED_VOLUMES_MAX] = { 0 };
    int r;

    for (size_t i = 0; i < all->n_removed; i++)
        ids[i] = htole64(all->removed[i]);
    r = fd < 0 ? -errno : sw_write_all(fd, ids, sizeof(ids));
    if (r < 0) {
        log_warn("cannot save the list of removed volumes: %s", strerror(-r));
        return;
    }
    sw_syncer_add(all->o.syncer, path);
    sw_syncer_add(all->o.syncer, all->dir);
}

static void delete_at(struct volumes *all, size_t i)
{
    all->n_removed--;
    memmove(&all->removed[i], &all->removed[i + 1], (all->n_removed - i) * sizeof(all->removed[0]));
}

void volume_removed_add(struct volumes *all, uint64_t id)
{
    /* A directory that was copied to another name has the id of the original. */
    for (size_t i = 0; i < local_volumes_count(all); i++) {
        const struct local_volume *v = local_volumes_at(all, i);

        if (v->identity != NULL && v->identity->id == id)
            return;
    }
    if (all->n_removed == DESCRIPTION_REMOVED_VOLUMES_MAX)
        delete_at(all, 0);
    all->removed[all->n_removed++] = id;
    store(all);
}

void volume_removed_drop(struct volumes *all, uint64_t id)
{
    const size_t before = all->n_removed;

    for (size_t i = before; i-- > 0;) {
        if (all->removed[i] == id || all->removed[i] == SW_REMOVED_UNWRITTEN(id))
            delete_at(all, i);
    }
    if (all->n_removed != before)
        store(all);
}
