/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/unbind.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/predefined.h"
#include "proto/pb.h"

#define SHORT_ID_CHARS 12

/* A short name such as "db" can be the beginning of the ID of an unrelated network. */
const struct view_object *stack_find_network(const struct view *v, const char *target)
{
    const struct sw_predefined *own = sw_predefined_find(target);
    struct view_object *o = view_by_name(v, VIEW_NETWORK, own != NULL ? own->name : target);
    struct sw_err ignored;

    if (o == NULL && strlen(target) >= SHORT_ID_CHARS)
        (void)view_find(v, VIEW_NETWORK, target, &o, &ignored);
    return o;
}

void stack_unbind(const struct view *v, Swarm__V1__ServiceSpec *spec)
{
    Swarm__V1__TaskSpec *t = spec->task;

    t->force_update = 0;
    for (size_t i = 0; i < t->n_networks; i++) {
        const struct view_object *o = stack_find_network(v, t->networks[i]->target);

        t->networks[i]->network = 0;
        if (o != NULL)
            pb_set_string(&t->networks[i]->target, view_annotations(VIEW_NETWORK, o->msg)->name);
    }
    for (size_t i = 0; i < t->container->n_secrets; i++) {
        Swarm__V1__SecretReference *r = t->container->secrets[i];

        pb_set_string(&r->id, "");
        pb_free(sw_steal(r->revision));
        r->key = 0;
    }
    for (size_t i = 0; i < t->container->n_configs; i++) {
        Swarm__V1__ConfigReference *r = t->container->configs[i];

        pb_set_string(&r->id, "");
        pb_free(sw_steal(r->revision));
        r->key = 0;
    }
}
