/* SPDX-License-Identifier: Apache-2.0
 * successor.c - a new service that takes over data of a removed one must not lose the data of that one.
 *
 * Say that a deploy removes db, which has data:/db, and adds pg with the same volume. Then pg is the successor of db, and
 * losses.c compares it with the claims of db. It may as well be another program that needs just this volume, so only these
 * losses count: the successor returns to data that db has left, has a volume that it has taken over at another path, lacks
 * a mount that db had inside one of its own, or lacks data that a decision has given to the name db.
 *
 * In a renamed project, the service with the same name is the successor, and all of its losses count. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/container_path.h"
#include "manager/storage/check/losses.h"
#include "manager/storage/claims/alias.h"
#include "manager/volume/rename.h"

struct succession {
    struct losses *all;
    const Swarm__V1__StackClaims *from;
    const char *stack; /* that has @from, if it is another one */
};

/* Return: the name that @service of the stack @from has in the stack @to, for sw_free(). */
static char *name_in(const char *to, const char *from, const char *service)
{
    const char *part = from != nullptr && to != nullptr ? claims_own_part(from, service) : nullptr;

    return part != nullptr ? sw_asprintf("%s%s", to, part) : sw_strdup(service);
}

/* True if the service of the claim @c in t->from is not in the deploy, and is removed or has left the file. */
static bool departs(const struct succession *t, const Swarm__V1__StackClaim *c)
{
    const struct data_deploy *d = t->all->k->deploy;
    SW_CLEANUP(sw_free_ptr) char *name = name_in(t->all->stack, t->stack, c->service);
    const struct view_service *s = view_service_by_name(d->view, name);

    return c->state != CLAIM_STATE(LEFT) && sw_strmap_get(&t->all->services, name) == nullptr &&
           (s == nullptr || rename_is_dropped(d->view, d->dropped, s->o->key));
}

/* True if the service of the claim @place in the deploy is new. One that returns after "stack rm" is not. */
static bool arrives(const struct succession *t, const Swarm__V1__StackClaim *place)
{
    const struct check_service *s = sw_strmap_get(&t->all->services, place->service);
    SW_CLEANUP(sw_free_ptr) char *name = name_in(t->stack, t->all->stack, place->service);

    for (size_t i = 0; s->stored == nullptr && i < t->from->n_claims; i++) {
        if (t->from->claims[i]->state != CLAIM_STATE(LEFT) &&
            strcmp(t->from->claims[i]->service, name) == 0)
            return false;
    }
    return s->stored == nullptr && s->is_examined;
}

static bool is_same_place(const Swarm__V1__StackClaim *a, const Swarm__V1__StackClaim *b)
{
    return strcmp(a->source, b->source) == 0 && sw_container_path_equal(a->target, b->target);
}

/* True if a service that departs has the source of @place at the same path. */
static bool continues_any(const struct succession *t, const Swarm__V1__StackClaim *place)
{
    for (size_t i = 0; i < t->from->n_claims; i++) {
        if (is_same_place(t->from->claims[i], place) && departs(t, t->from->claims[i]))
            return true;
    }
    return false;
}

/* What a new service has in common with one that departs. The first that applies to any counts. */
enum link : uint8_t { LINK_SAME_PATH, LINK_OTHER_PATH, LINK_LEFT, LINK_DECIDED, LINKS };

/* True if the source of @c belongs to the name of its service, even though others may mount it: "stack claim" has given it to
 * that service and path, or has given others its slot volume. */
static bool is_decided(const struct succession *t, const Swarm__V1__StackClaim *c)
{
    for (size_t i = 0; c->state != CLAIM_STATE(LEFT) && i < t->from->n_aliases; i++) {
        const Swarm__V1__StackAlias *a = t->from->aliases[i];

        if (strcmp(a->source, c->source) == 0 &&
            (c->mount == nullptr || (strcmp(a->service, c->service) == 0 &&
                                     sw_container_path_equal(a->target, c->target))))
            return true;
    }
    return false;
}

/* Data that loses its last mount while @place is empty is left to left_behind.c, which offers each place only once. */
static bool lacks_decision(const struct succession *t, const Swarm__V1__StackClaim *c,
                           const Swarm__V1__StackClaim *place)
{
    bool is_shared;

    /* Docker's client may have yet to send the service of @c. */
    if (t->all->k->deploy->scope != DATA_DEPLOY_WHOLE ||
        !sw_container_path_contains(place->target, c->target) || !is_decided(t, c))
        return false;
    is_shared = claims_have_source(t->all->next, c->source);
    for (size_t i = 0; i < t->from->n_claims; i++) {
        const Swarm__V1__StackClaim *other = t->from->claims[i];

        is_shared |= other->state == CLAIM_STATE(MOUNTED) &&
                     strcmp(other->source, c->source) == 0 && !departs(t, other);
    }
    return is_shared || losses_has_files(t->all, place, 1);
}

static bool is_linked(const struct succession *t, const Swarm__V1__StackClaim *c,
                      const Swarm__V1__StackClaim *place, enum link link)
{
    if (link == LINK_DECIDED ? !lacks_decision(t, c, place)
                             : strcmp(place->source, c->source) != 0 ||
                                   (c->state == CLAIM_STATE(LEFT)) != (link == LINK_LEFT) ||
                                   is_same_place(c, place) == (link == LINK_OTHER_PATH))
        return false;
    return arrives(t, place) && (link == LINK_SAME_PATH || !continues_any(t, place));
}

static void find_successors(const struct succession *t, const char *former, struct sw_strs *out)
{
    const Swarm__V1__StackClaims *next = t->all->next;

    for (enum link link = 0; link < LINKS && out->n == 0; link++) {
        for (size_t i = 0; i < t->from->n_claims; i++) {
            const Swarm__V1__StackClaim *c = t->from->claims[i];

            for (size_t k = 0; k < next->n_claims && strcmp(c->service, former) == 0; k++) {
                if (is_linked(t, c, next->claims[k], link))
                    sw_strs_insert(out, next->claims[k]->service);
            }
        }
    }
}

/* True if @successor gets data at a path at which @former has left it. */
static bool returns(const struct succession *t, const char *former, const char *successor)
{
    const Swarm__V1__StackClaims *next = t->all->next;

    for (size_t i = 0; i < next->n_claims; i++) {
        const Swarm__V1__StackClaim *place = next->claims[i];

        if (strcmp(place->service, successor) == 0 &&
            claims_find_at(t->from, former, place->target, place->source, CLAIM_STATE(LEFT)) !=
                nullptr)
            return true;
    }
    return false;
}

/* True if the source of @c passes to @successor. Another web server for the files that an application writes has
 * taken over nothing, because the application stays. Only a whole deploy shows which services stay. */
static bool takes_over(const struct succession *t, const Swarm__V1__StackClaim *c,
                       const char *successor)
{
    const struct data_deploy *d = t->all->k->deploy;
    const Swarm__V1__StackClaims *next = t->all->next;

    if (d->scope != DATA_DEPLOY_WHOLE || (c->state == CLAIM_STATE(MOUNTED) && !d->prunes) ||
        claims_find(next, successor, c->source, CLAIM_STATE(MOUNTED)) == nullptr)
        return false;
    for (size_t i = 0; i < next->n_claims; i++) {
        const Swarm__V1__StackClaim *place = next->claims[i];

        if (strcmp(place->source, c->source) == 0 && strcmp(place->service, successor) != 0 &&
            (!arrives(t, place) || is_same_place(c, place)))
            return false;
    }
    return true;
}

/* True if what @successor writes at the path of @c would go to one of its mounts above that. */
static bool has_place_above(const struct succession *t, const Swarm__V1__StackClaim *c,
                            const char *successor)
{
    const Swarm__V1__StackClaims *next = t->all->next;

    for (size_t i = 0; i < next->n_claims; i++) {
        if (strcmp(next->claims[i]->service, successor) == 0 &&
            sw_container_path_contains(next->claims[i]->target, c->target))
            return losses_claim_at(next, successor, c->target) == nullptr;
    }
    return false;
}

/* @stays: they have the same name, apart from that of the stack. */
static void check_successor(const struct succession *t, const char *former, const char *successor,
                            bool stays)
{
    const bool counts = stays || returns(t, former, successor);
    struct losses found = *t->all;

    found.now = (Swarm__V1__StackClaims *)(uintptr_t)t->from;
    found.v = nullptr;
    for (size_t i = 0; i < t->from->n_claims; i++) {
        const Swarm__V1__StackClaim *c = t->from->claims[i];

        if (c->state == CLAIM_STATE(LEFT) || strcmp(c->service, former) != 0 ||
            (t->stack != nullptr && losses_is_declined(t->all, c->source)))
            continue;
        found.n = 0;
        losses_check_claim(&found, sw_strmap_get(&t->all->services, successor), c);
        if (found.n == 0 || !(counts || found.v->kind == LOSS_OLDER || is_decided(t, c) ||
                              takes_over(t, c, successor) || has_place_above(t, c, successor)))
            continue;
        found.v->stack = t->stack;
        found.v->is_certain = stays;
        found.v->is_of_successor = true;
        losses_add(t->all, *found.v);
    }
    sw_free(found.v);
}

void losses_check_successors(struct losses *all, const Swarm__V1__StackClaims *from,
                             const char *stack)
{
    const struct succession t = { all, from, stack };
    SW_CLEANUP(sw_strs_fini) struct sw_strs departing = {};
    SW_CLEANUP(sw_strs_fini) struct sw_strs staying = {};

    for (size_t i = 0; i < from->n_claims; i++) {
        if (departs(&t, from->claims[i]))
            sw_strs_insert(&departing, from->claims[i]->service);
        else if (stack != nullptr && from->claims[i]->state != CLAIM_STATE(LEFT))
            sw_strs_insert(&staying, from->claims[i]->service);
    }
    for (size_t i = 0; i < staying.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = name_in(all->stack, stack, staying.v[i]);

        if (sw_strmap_get(&all->services, name) != nullptr)
            check_successor(&t, staying.v[i], name, true);
    }
    for (size_t i = 0; i < departing.n; i++) {
        SW_CLEANUP(sw_strs_fini) struct sw_strs successors = {};

        find_successors(&t, departing.v[i], &successors);
        for (size_t k = 0; k < successors.n; k++)
            check_successor(&t, departing.v[i], successors.v[k], false);
    }
}
