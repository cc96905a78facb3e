/* SPDX-License-Identifier: Apache-2.0
 * sharing.c - directories to which a second service begins to write. */
#include "common/base/alloc.h"
#include "common/rules/service/volume.h"
#include "manager/storage/check/parts.h"
#include "manager/volume/rename.h"
#include "manager/volume/shared_mount.h"
#include "proto/data_mount.h"

/* Only the files of a server are the same on all nodes. */
static bool can_meet(const struct data_change *c, const Swarm__V1__ServiceSpec *other,
                     const Swarm__V1__Mount *m)
{
    if (data_mount_kind(m) == DATA_MOUNT_EXTERNAL)
        return true;
    sw_list_each(l, view_list(c->view, VIEW_NODE))
    {
        const Swarm__V1__Node *node = sw_list_entry(l, struct view_object, link)->msg;

        if (check_allows(c->next, node) && check_allows(other, node))
            return true;
    }
    return false;
}

static void warn(const struct data_change *c, const struct view_service *other,
                 const Swarm__V1__Mount *m, struct data_answer *a)
{
    SW_CLEANUP(sw_free_ptr) char *place = shared_mount_describe(m);

    (void)check_warn(
        a, sw_asprintf("services %s and %s both write to %s, which destroys the data of a "
                       "database. If they share it on purpose, mount it read-only or set the "
                       "service label " SW_LABEL_MOUNT "%s=shared",
                       c->next->annotations->name, other->s->spec->annotations->name, place,
                       m->target));
}

static void check_released(const struct data_change *c, struct data_answer *a)
{
    const struct view_service *s = NULL;

    while ((s = rename_next_released(c->view, c->service, c->next, c->now_ns, s)) != NULL) {
        const Swarm__V1__Mount *m = shared_mount_find(c->next, s->s->spec);

        if (m != NULL)
            warn(c, s, m, a);
    }
}

/* @next: the service as it would be stored. */
static void check_mount(const struct data_change *c, const Swarm__V1__Service *next,
                        const Swarm__V1__Mount *m, struct data_answer *a)
{
    sw_list_each(l, view_list(c->view, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));

        if (s == c->service || !shared_mount_is_written_by(s->s->spec, m) ||
            rename_position(next, s->o->key) < next->n_renamed_from)
            continue;
        if ((c->prunes && rename_is_dropped(c->view, c->dropped, s->o->key)) ||
            !can_meet(c, s->s->spec, m))
            continue;
        warn(c, s, m, a);
        return;
    }
}

void check_sharing(const struct data_change *c, struct data_answer *a)
{
    const Swarm__V1__ContainerSpec *container = c->next->task->container;
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    Swarm__V1__Service next = SWARM__V1__SERVICE__INIT;
    Swarm__V1__ServiceSpec spec = *c->next;
    const bool was_held = c->service != NULL && rename_holds(c->view, c->service->s, &why);

    sw_buf_clear(&why);
    next.spec = &spec;
    if (c->service == NULL)
        rename_begin(c->view, &next, c->dropped, c->now_ns);
    else
        rename_continue(c->view, &next, c->service->s, c->dropped);
    if (!c->prunes && rename_holds(c->view, &next, &why))
        (void)check_warn(a,
                         sw_asprintf("service %s is %s", spec.annotations->name, sw_buf_str(&why)));
    for (size_t i = 0; i < container->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        const Swarm__V1__Mount *m = container->mounts[i];

        if (shared_mount_needs_one_writer(c->next, m) &&
            (c->service == NULL || was_held || !shared_mount_is_written_by(c->service->s->spec, m)))
            check_mount(c, &next, m, a);
    }
    if (c->service != NULL && !c->rollback)
        check_released(c, a);
    sw_free(next.renamed_from);
}
