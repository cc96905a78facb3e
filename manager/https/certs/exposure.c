/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/exposure.h"

#include "common/base/alloc.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"

typedef bool node_test(const struct view *v, const Swarm__V1__TlsIssuers *s,
                       const Swarm__V1__Node *n);

static bool is_listed(const uint64_t *keys, size_t n_keys, const Swarm__V1__Node *n)
{
    for (size_t i = 0; i < n_keys; i++) {
        if (keys[i] == n->meta->key)
            return true;
    }
    return false;
}

/* A manager has all keys in its store, even while HTTPS is disabled. */
static bool may_have_ca(const struct view *v, const Swarm__V1__TlsIssuers *s,
                        const Swarm__V1__Node *n)
{
    return (view_cluster(v)->https != NULL && n->role == SWARM__V1__NODE_ROLE__MANAGER) ||
           is_listed(s->ca_holders, s->n_ca_holders, n);
}

static bool may_have_keys(const struct view *v, const Swarm__V1__TlsIssuers *s,
                          const Swarm__V1__Node *n)
{
    return (https_settings(v) != NULL && https_node_qualifies(n)) || may_have_ca(v, s, n) ||
           is_listed(s->key_holders, s->n_key_holders, n);
}

/* Return: true if the list has changed. */
static bool update_list(const struct view *v, const Swarm__V1__TlsIssuers *s, node_test *test,
                        uint64_t **list, size_t *n_list)
{
    uint64_t *keys = sw_calloc(view_count(v, VIEW_NODE) + 1, sizeof(*keys));
    bool changed = false;
    size_t n = 0;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (!test(v, s, o->msg))
            continue;
        changed |= n >= *n_list || (*list)[n] != o->key;
        keys[n++] = o->key;
    }
    changed |= n != *n_list;
    sw_free(*list);
    *list = keys;
    *n_list = n;
    return changed;
}

bool cert_update_key_holders(const struct view *v, Swarm__V1__TlsIssuers *s)
{
    bool changed = update_list(v, s, may_have_ca, &s->ca_holders, &s->n_ca_holders);

    return update_list(v, s, may_have_keys, &s->key_holders, &s->n_key_holders) || changed;
}

void cert_node_removed_by_force(const struct view *v, const Swarm__V1__Node *n, int64_t now_ms,
                                struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsIssuers *s = pb_clone(cert_issuers(v));

    if (view_cluster(v) == NULL || !may_have_keys(v, s, n))
        return;
    s->generation++;
    s->generation_ms = now_ms;
    if (may_have_ca(v, s, n))
        s->ca_exposed_ms = now_ms;
    cert_issuers_put(v, x, s);
}
