/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/ca/cert_status.h"

#include <string.h>

#include "common/base/array.h"
#include "common/rpc/node_list.h"
#include "manager/leader/rotation.h"
#include "manager/view/node_index.h"
#include "proto/pb.h"

static const Swarm__V1__RootCa *root_ca(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL ? c->root_ca : NULL;
}

Swarm__V1__NodeCertificate *cert_status_record(const struct sw_cert *cert)
{
    Swarm__V1__NodeCertificate *c = pb_new(&swarm__v1__node_certificate__descriptor);

    c->serial = cert->serial;
    c->not_before_ns = (uint64_t)cert->not_before_ns;
    c->not_after_ns = (uint64_t)cert->not_after_ns;
    pb_set_bytes(&c->public_key, cert->public_key, SW_KEY_BYTES);
    pb_set_bytes(&c->static_key, cert->static_key, SW_KEY_BYTES);
    pb_set_bytes(&c->issuer_key, cert->issuer, SW_SHA256_BYTES);
    return c;
}

/* The result borrows from @n. */
Swarm__V1__NodeListEntry cert_status_entry(const Swarm__V1__Node *n)
{
    Swarm__V1__NodeListEntry e = SWARM__V1__NODE_LIST_ENTRY__INIT;

    e.node_id = n->meta->id;
    if (n->certificate != NULL) {
        e.ended_serial = n->certificate->ended_serial;
        e.min_serial = n->certificate->min_serial;
        if (e.ended_serial != 0)
            e.static_key = n->certificate->static_key;
    }
    return e;
}

/* The store learns of a retirement before the handshake code does, and this check also covers
 * connections that are already open. */
static bool is_retired(const Swarm__V1__RootCa *ca, const struct sw_rpc_peer *peer)
{
    uint8_t current[SW_SHA256_BYTES];
    struct sw_root root;

    if (ca == NULL || ca->succession.len == 0)
        return false;
    sw_sha256(ca->root_record.data, ca->root_record.len, current);
    return sw_succession_retired(ca->succession, current, peer->issuer, &root);
}

int cert_status_verify(const struct view *v, const Swarm__V1__Node *n, struct sw_rpc_peer *peer,
                       struct sw_err *err)
{
    const Swarm__V1__NodeCertificate *c = n->certificate;
    const Swarm__V1__NodeListEntry e = cert_status_entry(n);

    if (sw_node_list_verify_entry(&e, peer, err) < 0)
        return err->code;
    if (is_retired(root_ca(v), peer))
        peer->retired = peer->outdated = true;
    if (peer->retired && (c == NULL || (!sw_node_list_holds(peer, &c->static_key) &&
                                        !sw_node_list_holds(peer, &c->next_static_key))))
        return sw_err_set(
            err, SW_E_PERMISSION,
            "the root that issued this certificate was replaced, and its key is unknown");
    /* A node that was demoted while offline is a worker, although its certificate does not say so
     * yet. */
    if (n->role != SWARM__V1__NODE_ROLE__MANAGER) {
        peer->role = SW_ROLE_WORKER;
        peer->kind = SW_RPC_WORKER;
    }
    return 0;
}

void cert_status_note_use(const struct view *v, Swarm__V1__NodeCertificate *c,
                          const struct sw_rpc_peer *peer)
{
    const Swarm__V1__RootCa *ca = root_ca(v);

    c->serial = SW_MAX(c->serial, peer->serial);
    if (!sw_node_list_holds(peer, &c->static_key)) {
        c->ended_serial = c->serial;
        pb_set_bytes(&c->static_key, peer->static_key, SW_KEY_BYTES);
        pb_set_bytes(&c->next_static_key, NULL, 0);
    }
    pb_set_bytes(&c->issuer_key, peer->issuer, SW_SHA256_BYTES);
    c->rotate = c->rotate && ca != NULL && rotation_is_behind(ca, c);
}

bool cert_status_must_renew(const struct view *v, const Swarm__V1__Node *n)
{
    const Swarm__V1__RootCa *ca = root_ca(v);

    return ca != NULL && rotation_is_behind(ca, n->certificate) &&
           (n->certificate->rotate || ca->next_record.len == 0);
}

static void add_bytes(size_t *n, ProtobufCBinaryData **list, const ProtobufCBinaryData *bytes)
{
    sw_array_grow(*list, *n, 1);
    (*list)[*n] = (ProtobufCBinaryData){ 0 };
    pb_set_bytes(&(*list)[(*n)++], bytes->data, bytes->len);
}

Swarm__V1__NodeList *cert_status_node_list(const struct view *v, bool managers)
{
    Swarm__V1__NodeList *r = pb_new(&swarm__v1__node_list__descriptor);
    const Swarm__V1__Cluster *c = view_cluster(v);

    sw_list_each(l, managers ? view_managers(v) : view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = managers ? sw_list_entry(l, struct view_node, of_managers)->n
                                            : sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__NodeListEntry e = cert_status_entry(n);

        if (!managers || n->role == SWARM__V1__NODE_ROLE__MANAGER)
            pb_add(&r->n_nodes, &r->nodes, pb_clone(&e));
    }
    for (size_t i = 0; c != NULL && i < c->n_removed_nodes; i++)
        add_bytes(&r->n_removed, &r->removed, &c->removed_nodes[i]->node_id);
    return r;
}

void cert_status_roots(const struct view *v, size_t *n, ProtobufCBinaryData **roots,
                       ProtobufCBinaryData *succession)
{
    const Swarm__V1__RootCa *ca = root_ca(v);

    if (ca == NULL)
        return;
    add_bytes(n, roots, &ca->root_record);
    if (ca->next_record.len > 0)
        add_bytes(n, roots, &ca->next_record);
    pb_set_bytes(succession, ca->succession.data, ca->succession.len);
}
