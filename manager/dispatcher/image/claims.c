/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/claims.h"

#include <string.h>

#include "proto/pb.h"

typedef Swarm__V1__ImageClaim claim;

Swarm__V1__ImageName *claims_new(const char *name)
{
    Swarm__V1__ImageName *r = pb_new(&swarm__v1__image_name__descriptor);

    pb_set_string(&r->name, name);
    return r;
}

bool claims_is_orphaned(const struct view *v, const claim *c)
{
    const struct view_node *n = view_node(v, c->node);

    return n == NULL || n->n->role != SWARM__V1__NODE_ROLE__MANAGER;
}

static claim *claim_of(const Swarm__V1__ImageName *row, uint64_t node)
{
    for (size_t i = 0; i < row->n_claims; i++) {
        if (row->claims[i]->node == node)
            return row->claims[i];
    }
    return NULL;
}

bool claims_differ(const Swarm__V1__ImageName *row, const struct claimant *who,
                   const Swarm__V1__GivenName *has)
{
    const claim *c = claim_of(row, who->node);

    if (c == NULL || has == NULL)
        return c != NULL || has != NULL;
    return strcmp(c->engine, who->engine) != 0 || strcmp(c->digest, has->digest) != 0 ||
           (has->exact && has->given_ns != c->given_ns);
}

/* Removes the claim @own, which may be NULL, and with @left also all orphaned claims. */
static void drop(const struct view *v, Swarm__V1__ImageName *row, const claim *own, bool left)
{
    size_t kept = 0;

    for (size_t i = 0; i < row->n_claims; i++) {
        if (row->claims[i] == own || (left && claims_is_orphaned(v, row->claims[i])))
            pb_free(row->claims[i]);
        else
            row->claims[kept++] = row->claims[i];
    }
    row->n_claims = kept;
}

static claim *insert(Swarm__V1__ImageName *row, size_t at, const char *digest)
{
    claim *c = pb_new(&swarm__v1__image_claim__descriptor);

    pb_set_string(&c->digest, digest);
    pb_add(&row->n_claims, &row->claims, c);
    memmove(&row->claims[at + 1], &row->claims[at], (row->n_claims - 1 - at) * sizeof(claim *));
    row->claims[at] = c;
    return c;
}

static size_t place_of(const Swarm__V1__ImageName *row, const struct claimant *who,
                       const Swarm__V1__GivenName *has)
{
    size_t at = 0;

    if (who->live && has->given_ns != 0)
        return 0;
    while (at < row->n_claims && row->claims[at]->given_ns >= has->given_ns)
        at++;
    return at;
}

void claims_take(const struct view *v, Swarm__V1__ImageName *row, const struct claimant *who,
                 const Swarm__V1__GivenName *has)
{
    claim *c = claim_of(row, who->node);
    size_t at;

    if (!claims_differ(row, who, has))
        return;
    if (c != NULL &&
        /* lost with its machine rather than removed, so orphan it */
        strcmp(c->engine, who->engine) != 0) {
        c->node = 0;
        c = NULL;
    }
    drop(v, row, c, c != NULL && has == NULL);
    if (has == NULL)
        return;
    at = place_of(row, who, has);
    drop(v, row, NULL, at == 0);
    c = insert(row, at, has->digest);
    c->node = who->node;
    c->given_ns = has->given_ns;
    pb_set_string(&c->engine, who->engine);
}

void claims_leave(Swarm__V1__ImageName *row, const char *digest)
{
    for (size_t i = 0; i < row->n_claims; i++) {
        if (strcmp(row->claims[i]->digest, digest) == 0)
            return;
    }
    (void)insert(row, row->n_claims, digest);
}
