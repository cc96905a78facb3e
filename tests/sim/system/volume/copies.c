/* SPDX-License-Identifier: Apache-2.0
 * copies.c - see copies.h. Claims and stamps are compared by the real agent/volume/claim.c. */
#include "tests/sim/system/volume/copies.h"

#include <string.h>

#include "agent/volume/claim.h"
#include "proto/pb.h"
#include "tests/sim/system/volume/moves.h"

struct copy *copies;

static struct copy *newest(const struct node *n, const char *name)
{
    struct copy *c = copies;

    while (c != NULL && (c->node != n || strcmp(c->name, name) != 0))
        c = c->next;
    return c;
}

struct copy *copy_find(const struct node *n, const char *name)
{
    struct copy *c = newest(n, name);

    return c != NULL && c->deleted_ns == 0 ? c : NULL;
}

static void send_description(void *arg)
{
    const struct node *n = arg;

    if (n->session != NULL)
        session_describe(n->session);
}

/* The leader may get a task's status before or after the list of volumes. */
static void report_later(const struct node *n)
{
    (void)sim_post(n->agent, sim_spread(SIM_MS(1), SIM_S(1)), send_description, n->agent->owner);
}

struct copy *copy_clone(const struct copy *c)
{
    struct copy *clone = sim_alloc(sizeof(*clone));

    *clone = *c;
    clone->identity = pb_clone(c->identity);
    return clone;
}

void copy_install(struct copy *c, const struct node *n)
{
    const struct view_node *object = node_object(n);

    sim_note("volume %s is created with the id %llx", c->name, (unsigned long long)c->identity->id);
    c->node = n;
    c->node_key = object != NULL ? object->o->key : 0;
    c->next = copies;
    copies = c;
    report_later(n);
}

void copy_delete(struct copy *c, const char *target, int64_t ordered_ns)
{
    sim_note("volume %s is deleted", c->name);
    c->deleted_ns = sim.now_ns;
    c->ordered_ns = ordered_ns;
    c->moved_to = target != NULL ? sw_strdup(target) : NULL;
    report_later(c->node);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(Swarm__V1__NodeVolume *const *)a)->name,
                  (*(Swarm__V1__NodeVolume *const *)b)->name);
}

void copies_describe(const struct node *n, Swarm__V1__NodeDescription *d)
{
    for (const struct copy *c = copies; c != NULL; c = c->next) {
        Swarm__V1__NodeVolume *v;

        if (c->node != n || c->deleted_ns != 0)
            continue;
        v = pb_new(&swarm__v1__node_volume__descriptor);
        pb_set_string(&v->name, c->name);
        v->identity = pb_clone(c->identity);
        pb_add(&d->n_volumes, &d->volumes, v);
    }
    if (d->n_volumes > 1)
        qsort(d->volumes, d->n_volumes, sizeof(void *), compare_names);
}

int copies_provide(const struct node *n, const Swarm__V1__ContainerSpec *spec, struct sw_err *err)
{
    for (size_t i = 0; i < spec->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->mounts[i];
        struct copy *c;

        if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->n_volume_driver_opts > 0 ||
            (cluster.plan.mounts && m->source[0] == '\0') ||
            strcmp(m->volume_driver, VOLUME_PLUGIN) == 0)
            continue;
        if (moves_reserve(n, m->source))
            return sw_err_set(err, SW_E_CONFLICT, "volume %s is being moved", m->source);
        if (copy_find(n, m->source) != NULL)
            continue;
        c = sim_alloc(sizeof(*c));
        c->name = sw_strdup(m->source);
        c->identity = pb_new(&swarm__v1__volume_identity__descriptor);
        c->identity->id = 1 + sim_below(UINT32_MAX);
        copy_install(c, n);
    }
    return 0;
}

int copies_check_not_moved(void *node, const char *name, struct sw_err *err)
{
    const struct copy *c = newest(node, name);

    return c != NULL && c->deleted_ns != 0 && c->moved_to != NULL
               ? volume_claim_refuse_moved(name, c->moved_to, err)
               : 0;
}

int copies_check_claim(void *node, const Swarm__V1__VolumeClaim *claim, struct sw_err *err)
{
    const struct copy *c = newest(node, claim->name);
    struct volume_found found = { .exists = c != NULL && c->deleted_ns == 0 };

    if (found.exists)
        found.identity = c->identity;
    else if (c != NULL)
        found.moved_to = c->moved_to;
    return volume_claim_check(claim, &found, err);
}

void copies_store_claim(void *node, const Swarm__V1__VolumeClaim *claim)
{
    struct copy *c = copy_find(node, claim->name);

    if (c != NULL && volume_claim_apply(claim, c->identity))
        report_later(node);
}
