/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/certs/exposure.h"

#include "common/base/alloc.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"

static bool may_have_keys(const struct view *v, const Swarm__V1__TlsIssuers *s,
                          const Swarm__V1__Node *n)
{
    /* A manager has the keys in its store even while HTTPS is disabled. */
    if (https_node_qualifies(n) && (https_settings(v) != NULL || n->manager != NULL))
        return true;
    for (size_t i = 0; i < s->n_key_holders; i++) {
        if (s->key_holders[i] == n->meta->key)
            return true;
    }
    return false;
}

bool cert_update_key_holders(const struct view *v, Swarm__V1__TlsIssuers *s)
{
    uint64_t *keys = sw_calloc(view_count(v, VIEW_NODE) + 1, sizeof(*keys));
    bool changed = false;
    size_t n = 0;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (!may_have_keys(v, s, o->msg))
            continue;
        changed |= n >= s->n_key_holders || s->key_holders[n] != o->key;
        keys[n++] = o->key;
    }
    changed |= n != s->n_key_holders;
    sw_free(s->key_holders);
    s->key_holders = keys;
    s->n_key_holders = n;
    return changed;
}

void cert_node_removed_by_force(const struct view *v, const Swarm__V1__Node *n, int64_t now_ms,
                                struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsIssuers *s = pb_clone(cert_issuers(v));

    if (!may_have_keys(v, s, n))
        return;
    s->generation++;
    s->generation_ms = now_ms;
    cert_issuers_put(v, x, s);
}
