/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/slot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h> /* renameat2(2) */
#include <unistd.h>

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/io/syncer.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* Linux compares the mounts before it looks for the file. Device numbers would not show a bind mount. */
bool volumes_can_take_from(const struct volumes *all, const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/.absent", dir);
    SW_CLEANUP(sw_free_ptr) char *to = sw_asprintf("%s/.absent", all->dir);

    return renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0 || errno != EXDEV;
}

static void load_with(struct volumes *all, const char *name, Swarm__V1__VolumeRecord *record)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s/" VOLUME_RECORD, all->dir, name);
    struct local_volume *v;
    struct sw_err err;

    volumes_mark_unsynced(all);
    (void)volume_write_message(path, record, &err);
    if (volume_load(all, name, &err) < 0) {
        log_warn("volume was moved but could not be loaded volume=%s: %s", name, err.msg);
        return;
    }
    v = local_volume_get(all, name);
    if (!v->recorded) /* the disk is full, so the identity is saved later */
        volume_identity_replace(all, v, sw_steal(record->identity));
    volume_emit(all, "create", name, "driver", "local");
    volumes_notify(all);
}

/* The record is written after the rename. Until then, the mtime of @dir is the time of its creation. */
int volume_take_named(struct volumes *all, const char *name, const char *dir,
                      const Swarm__V1__VolumeRecord *record, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("%s/%s", all->dir, name);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *copy = pb_clone(record);

    if (sw_name_volume(name, err) < 0 || volume_check_not_reserved(all, name, err) < 0 ||
        volume_check_not_of_plugin(all, name, err) < 0 ||
        volume_check_not_replicated(all, name, err) < 0)
        return err->code;
    if (renameat2(AT_FDCWD, dir, AT_FDCWD, target, RENAME_NOREPLACE) < 0)
        return sw_err_errno(err, errno, "move it to '%s'", target);
    sw_syncer_add(all->o.syncer, all->dir);
    copy->created_ns = sw_now_ns();
    if (copy->identity == NULL)
        copy->identity = pb_new(&swarm__v1__volume_identity__descriptor);
    if (copy->identity->id == 0)
        copy->identity->id = volume_random_id();
    load_with(all, name, copy);
    return 0;
}

int volume_set_aside(struct volumes *all, const char *name, const char *aside, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", all->dir, name);
    Swarm__V1__VolumeRecord record = *local_volume_find(all, name)->record;

    record.identity = NULL;
    if (volume_check_not_moving(all, name, err) < 0 ||
        volume_take_named(all, aside, dir, &record, err) < 0)
        return err->code;
    volume_emit(all, "destroy", name, "driver", "local");
    volume_forget(all, name);
    return 0;
}
