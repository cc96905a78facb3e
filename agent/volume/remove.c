/* SPDX-License-Identifier: Apache-2.0
 * remove.c - remove a volume. Its directory is renamed atomically and emptied in the background.
 *
 * If some container's record is unreadable, removal is refused, because that container might use
 * the volume. The containers of ended tasks never run again, so they do not prevent it. */
#include <assert.h>
#include <string.h>

#include "agent/volume/replicated.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/syncer.h"
#include "common/io/trash.h"
#include "common/rules/service/project_volume.h"

int volume_discard(struct volumes *all, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", all->dir, name);
    const int r = sw_trash_put(all->trash, path);

    if (r < 0)
        return sw_err_errno(err, -r, "remove '%s'", path);
    sw_syncer_add(all->o.syncer, all->dir);
    return 0;
}

struct users {
    const struct volumes_options *o;
    struct sw_buf *ids;
    const char *except;
};

static void add_id(void *arg, const char *id)
{
    const struct users *u = arg;

    if (strcmp(id, u->except) == 0)
        return;
    if (u->o->has_ended == NULL || !u->o->has_ended(u->o->arg, id))
        sw_buf_printf(u->ids, "%s%s", u->ids->len > 0 ? ", " : "", id);
}

int volume_check_unused(const struct volumes *all, const char *name, const char *except,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ids = SW_BUF_INIT;
    struct users users = { &all->o, &ids, except };

    if (!all->o.users(all->o.arg, name, add_id, &users))
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume may be in use by a container whose record is unreadable");
    if (ids.len > 0)
        return sw_err_set(err, SW_E_CONFLICT, "volume is in use - [%s]", sw_buf_str(&ids));
    return 0;
}

enum removal { REMOVAL_BY_USER, REMOVAL_UNWRITTEN, REMOVAL_CONVERTED };

static int remove_unchecked(struct volumes *all, const struct local_volume *v, enum removal why,
                            struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(v->base.name);
    SW_CLEANUP(sw_free_ptr) char *elsewhere = own_disk_find_kept(all, v);
    const uint64_t id = v->identity != NULL ? v->identity->id : 0;

    /* Invariants 4 and 6. The containers of a converted volume go on with the replicated one. */
    assert(why == REMOVAL_CONVERTED || volume_check_unused(all, name, "", err) == 0);
    assert(why == REMOVAL_CONVERTED || volume_check_not_moving(all, name, err) == 0);
    if (volume_discard(all, name, err) < 0)
        return sw_err_wrap(err, "remove %s", name);
    if (elsewhere != NULL)
        own_disk_remove_kept(elsewhere);
    volume_emit(all, "destroy", name, "driver", "local");
    volume_forget(all, name);
    if (why != REMOVAL_CONVERTED && id != 0)
        volume_removed_add(all, why == REMOVAL_UNWRITTEN ? SW_REMOVED_UNWRITTEN(id) : id);
    volumes_notify(all);
    return 0;
}

int local_volume_remove(struct volumes *all, const char *name, bool force, struct sw_err *err)
{
    const struct local_volume *v = local_volume_find(all, name);

    if (v == NULL)
        return force ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "get %s: no such volume", name);
    if (volume_check_not_moving(all, name, err) < 0 || volume_check_unused(all, name, "", err) < 0)
        return sw_err_wrap(err, "remove %s", name);
    return remove_unchecked(all, v, REMOVAL_BY_USER, err);
}

bool local_volume_is_removable(const struct volumes *all, const char *name)
{
    struct sw_err ignored;

    return volume_check_not_moving(all, name, &ignored) == 0 &&
           volume_check_unused(all, name, "", &ignored) == 0;
}

void local_volume_remove_unwritten(struct volumes *all, const struct local_volume *v)
{
    struct sw_err ignored;

    if (local_volume_is_removable(all, v->base.name))
        (void)remove_unchecked(all, v, REMOVAL_UNWRITTEN, &ignored);
}

int volume_remove_converted(struct volumes *all, const char *name, struct sw_err *err)
{
    const struct local_volume *v = local_volume_find(all, name);

    return v != NULL ? remove_unchecked(all, v, REMOVAL_CONVERTED, err) : 0;
}
