/* SPDX-License-Identifier: Apache-2.0
 * copies.c - see copies.h. Claims are checked and applied by the real agent/volume/claim.c. */
#include "tests/sim/system/volume/copies.h"

#include <inttypes.h>
#include <string.h>

#include "agent/volume/claim.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/node_mounts.h"
#include "proto/data_mount.h"
#include "proto/pb.h"
#include "tests/sim/system/volume/check.h"
#include "tests/sim/system/volume/moves.h"

struct copy *copies;

static struct copy *find(const struct node *n, const char *name, enum copy_state state)
{
    struct copy *c = copies;

    while (c != NULL && (c->node != n || c->state != state || strcmp(c->volume->name, name) != 0))
        c = c->next;
    return c;
}

struct copy *copy_find(const struct node *n, const char *name)
{
    return find(n, name, COPY_LISTED);
}

struct copy *copy_find_anonymous(const struct node *n, const char *name)
{
    return find(n, name, COPY_ANONYMOUS);
}

struct copy *copy_find_image(const char *name)
{
    return find(nullptr, name, COPY_HIDDEN);
}

static void send_description(void *arg)
{
    const struct node *n = arg;

    if (n->session != NULL)
        session_describe(n->session);
}

/* The leader may get a task's status before or after the list of volumes. */
void copies_report_later(const struct node *n)
{
    if (n->agent != NULL)
        (void)sim_post(n->agent, sim_spread(SIM_MS(1), SIM_S(1)), send_description,
                       n->agent->owner);
}

struct copy *copy_new(const struct node *n, struct data_volume *v,
                      const Swarm__V1__VolumeClaim *claim)
{
    struct copy *c = sim_alloc(sizeof(*c));

    *c = (struct copy){ .next = copies, .node = n, .volume = v, .state = COPY_HIDDEN };
    copies = c;
    if (v->name[0] != '/') {
        c->identity = pb_new(&swarm__v1__volume_identity__descriptor);
        c->identity->id = claim != NULL && claim->id != 0 ? claim->id : 1 + sim_below(UINT32_MAX);
    }
    return c;
}

struct copy *copy_clone(const struct copy *c, const struct node *n)
{
    struct copy *clone = copy_new(n, c->volume, NULL);

    pb_free(clone->identity);
    clone->identity = c->identity != nullptr ? pb_clone(c->identity) : nullptr;
    clone->writes = c->writes;
    clone->found_written = c->writes != 0;
    return clone;
}

void copy_install(struct copy *c)
{
    sim_note("volume %s is created on %s with the id %" PRIx64, c->volume->name, c->node->host.name,
             c->identity != NULL ? c->identity->id : 0);
    for (struct copy *old = copies; old != NULL; old = old->next) {
        if (old->node == c->node && old->volume == c->volume)
            old->moved_to = NULL;
    }
    c->state = COPY_LISTED;
    copies_report_later(c->node);
}

void copy_delete(struct copy *c, const char *target)
{
    sim_note("volume %s is deleted on %s", c->volume->name, c->node->host.name);
    if (containers_mount(c->node->containers, c->volume->name))
        sim_fail("V3: %s deletes volume %s, which is in use", c->node->host.name, c->volume->name);
    c->state = COPY_DELETED;
    c->moved_to = target != NULL ? sw_strdup(target) : NULL;
    c->removal = target != NULL ? 0 : c->identity->id;
    volume_check_deletion(c);
    copies_report_later(c->node);
}

bool copy_is_reported(const struct copy *c)
{
    const struct view_node *o = node_object(c->node);
    const Swarm__V1__NodeVolume *listed = local_volume_on(o, c->volume->name);
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0; o != NULL && (m = node_mount_or_former_at(o->n, i)) != NULL; i++) {
        if (strcmp(m->host_path, c->volume->name) == 0 && m->content == MOUNT_CONTENT(HAS_DATA))
            return true;
    }
    return listed != NULL && listed->content == MOUNT_CONTENT(HAS_DATA) &&
           pb_equal(listed->identity, c->identity);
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

        if (c->node == n && c->removal != 0) {
            d->removed_volumes =
                sw_realloc(d->removed_volumes, (d->n_removed_volumes + 1) * sizeof(uint64_t));
            d->removed_volumes[d->n_removed_volumes++] = c->removal;
        }
        if (c->node != n || c->state != COPY_LISTED || c->identity == NULL)
            continue;
        v = pb_new(&swarm__v1__node_volume__descriptor);
        pb_set_string(&v->name, c->volume->name);
        v->identity = pb_clone(c->identity);
        v->content = c->found_written ? MOUNT_CONTENT(HAS_DATA) : MOUNT_CONTENT(EMPTY);
        pb_add(&d->n_volumes, &d->volumes, v);
    }
    if (d->n_volumes > 1)
        qsort(d->volumes, d->n_volumes, sizeof(void *), compare_names);
}

const Swarm__V1__VolumeClaim *copies_claim_of(const struct volume_claims *claims, const char *name)
{
    for (size_t i = 0; i < claims->n; i++) {
        if (strcmp(claims->v[i]->name, name) == 0)
            return claims->v[i];
    }
    return NULL;
}

int copies_provide(const struct node *n, const Swarm__V1__ContainerSpec *spec,
                   const struct volume_claims *claims, struct sw_err *err)
{
    for (size_t i = 0; i < spec->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->mounts[i];
        const char *name =
            data_mount_kind(m) == DATA_MOUNT_NAMED ? m->source : data_mount_host_path(m);
        struct copy *c;

        if (name == NULL)
            continue;
        if (moves_reserve(n, name))
            return sw_err_set(err, SW_E_CONFLICT, "volume %s is being moved", name);
        c = copy_find(n, name);
        if (c == NULL) {
            c = copy_new(n, history_volume(name), copies_claim_of(claims, name));
            if (c->identity != NULL)
                c->identity->for_reader = m->read_only;
            copy_install(c);
        } else if (c->identity != NULL && c->identity->for_reader && !m->read_only) {
            c->identity->for_reader = false;
            copies_report_later(n);
        }
    }
    return 0;
}

static const char *moved_to(const struct node *n, const char *name)
{
    for (const struct copy *c = copies; c != NULL; c = c->next) {
        if (c->node == n && c->moved_to != NULL && strcmp(c->volume->name, name) == 0)
            return c->moved_to;
    }
    return NULL;
}

int copies_check_not_moved(void *node, const char *name, struct sw_err *err)
{
    return moved_to(node, name) != NULL ? volume_claim_refuse_moved(name, moved_to(node, name), err)
                                        : 0;
}

int copies_check_claim(void *node, const Swarm__V1__VolumeClaim *claim, struct sw_err *err)
{
    const struct copy *c = copy_find(node, claim->name);
    const struct volume_found found = { .exists = c != NULL,
                                        .empty = c != NULL && c->writes == 0,
                                        .identity = c != NULL ? c->identity : NULL,
                                        .moved_to = moved_to(node, claim->name) };

    return volume_claim_check(claim, &found, err);
}

void copies_store_claim(void *node, const Swarm__V1__VolumeClaim *claim)
{
    struct copy *c = copy_find(node, claim->name);

    if (c == NULL)
        c = copy_find_anonymous(node, claim->name);
    if (c != NULL && c->identity != NULL && volume_claim_apply(claim, c->identity))
        copies_report_later(node);
    if (c != NULL && c->identity == NULL && claim->token != 0 && claim->token != c->token) {
        c->token = claim->token;
        copies_report_later(node);
    }
}

int copies_await_token(void *node, const char *name, struct sw_err *err)
{
    (void)node;
    (void)name;
    (void)err;
    return sim_chance(50);
}
