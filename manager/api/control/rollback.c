/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/rollback.h"

#include "manager/view/each.h"
#include "manager/view/rollout.h"
#include "proto/pb.h"

int rollback_check_removal(const struct view *v, const struct view_object *o, struct sw_err *err)
{
    view_each_service(s, v)
    {
        if (rollout_needs(s, o->key))
            return sw_err_set(err, SW_E_CONFLICT,
                              "%s '%s' is in use by service %s, whose update has not finished and "
                              "may be rolled back",
                              view_kind_name(o->kind), view_annotations(o->kind, o->msg)->name,
                              s->s->spec->annotations->name);
    }
    return 0;
}

void rollback_restore_revisions(const struct view *v, const Swarm__V1__Service *s,
                                Swarm__V1__TaskSpec *t)
{
    for (size_t i = 0; i < revision_refs(t); i++) {
        struct revision_ref ref = revision_ref_at(t, i);

        if (rollout_can_restore(v, s, ref))
            continue;
        pb_free(*ref.revision);
        *ref.revision = pb_new(&swarm__v1__revision__descriptor);
        (*ref.revision)->number = revision_held(view_object(v, ref.key));
    }
}
