/* SPDX-License-Identifier: Apache-2.0
 * Which certificates are accepted after key renewals, root rotations and node removals. */
#include "manager/leader/rotation.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/view/node/removal.h"
#include "tests/unit/manager/trust/ca/caller.h"

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static struct sw_rpc_peer peer_of(const struct sw_cert *c)
{
    struct sw_rpc_peer p = {
        .kind = SW_BIT(c->role), .role = c->role, .node_id = c->node_id, .serial = c->serial
    };

    memcpy(p.static_key, c->static_key, SW_KEY_BYTES);
    memcpy(p.issuer, c->issuer, SW_SHA256_BYTES);
    return p;
}

static int verdict(struct fixture *f, const struct sw_cert *c)
{
    struct sw_rpc_peer p = peer_of(c);

    return ca_verify(f->m.view, &p, &f->err);
}

/* Return: the stored node, which the tests modify in place. */
static Swarm__V1__Node *node_of(struct fixture *f, const struct sw_cert *c)
{
    const struct view_node *n = view_node_by_id(f->m.view, c->node_id.b);

    if (n == NULL)
        abort();
    return (Swarm__V1__Node *)(uintptr_t)n->n;
}

/* Records a use of the certificate, as opening a session does. */
static void use(struct fixture *f, const struct sw_cert *c)
{
    struct sw_rpc_peer p = peer_of(c);

    cert_status_note_use(f->m.view, node_of(f, c)->certificate, &p);
}

static struct sw_cert renewed(struct fixture *f, const struct sw_cert *with)
{
    Swarm__V1__RenewRequest req = SWARM__V1__RENEW_REQUEST__INIT;
    uint8_t fresh[SW_CERT_REQUEST_MAX];
    struct sw_sign_key sign;
    struct sw_dh_key dh;

    sw_sign_key_make(&sign);
    sw_dh_key_make(&dh);
    req.request = (ProtobufCBinaryData){ f->request_len, f->request };
    req.fresh.data = fresh;
    assert_int_equal(sw_cert_request_make(&sign, &dh, fresh, &req.fresh.len, &f->err), 0);
    f->cert = *with;
    dial(f, &with->node_id, with->role);
    call(f, SWARM__V1__METHOD__METHOD_RENEW, &req.base);
    answered(f);
    return f->cert;
}

static struct sw_cert member(struct fixture *f, enum sw_role role, Swarm__V1__NodeState state)
{
    joined(f, role);
    model_node_state(&f->m, stored(f)->meta->key, state);
    if (role == SW_ROLE_MANAGER)
        node_of(f, &f->cert)->manager = pb_new(&swarm__v1__manager_status__descriptor);
    return f->cert;
}

static void step(struct fixture *f)
{
    for (int i = 0; i < 3; i++) {
        struct txn *x = model_begin(&f->m);

        assert_int_equal(rotation_step(f->m.view, sw_now_ns(), proposer_random(), x, &f->err), 0);
        model_commit(&f->m, x);
    }
}

static void rotate(struct fixture *f)
{
    cluster_of(f)->spec->force_rotate++;
    step(f);
}

static void first_use_of_a_new_key_revokes_all_others(void **state)
{
    struct fixture *f = *state;
    struct sw_cert first = member(f, SW_ROLE_WORKER, NODE_STATE(READY));
    struct sw_cert own = renewed(f, &first);
    struct sw_cert copys = renewed(f, &first);

    assert_memory_not_equal(own.static_key, first.static_key, SW_KEY_BYTES);
    assert_int_equal(verdict(f, &first), 0); /* the reply may have been lost */
    use(f, &own);
    assert_int_equal(verdict(f, &own), 0);
    assert_int_equal(verdict(f, &first), SW_E_PERMISSION);
    assert_int_equal(verdict(f, &copys), SW_E_PERMISSION);
    (void)renewed(f, &first); /* over a connection that was opened earlier */
    assert_int_equal(f->err.code, SW_E_PERMISSION);
    assert_int_equal(renewed(f, &own).serial, 4);
}

static void restored_store_accepts_later_certificates(void **state)
{
    struct fixture *f = *state;
    struct sw_cert later = member(f, SW_ROLE_WORKER, NODE_STATE(READY));

    later.serial = 9;
    later.static_key[0] ^= 1;
    assert_int_equal(renewed(f, &later).serial, 10);
}

static size_t count_must_renew(struct fixture *f, const struct sw_cert *certs, size_t n)
{
    size_t count = 0;

    for (size_t i = 0; i < n; i++)
        count += cert_status_must_renew(f->m.view, node_of(f, &certs[i]));
    return count;
}

static void thirty_nodes_renew_at_a_time(void **state)
{
    struct fixture *f = *state;
    struct sw_cert certs[35];

    for (size_t i = 0; i < 35; i++)
        certs[i] = member(f, SW_ROLE_WORKER, NODE_STATE(READY));
    assert_int_equal(count_must_renew(f, certs, 35), 0);
    rotate(f);
    for (size_t i = 0; i < 35; i++) {
        assert_int_equal(count_must_renew(f, certs, 35), i < 5 ? 30 : 35 - i);
        certs[i] = renewed(f, &certs[i]);
        step(f);
        assert_true(rotation_is_on(cluster_of(f))); /* issued, but not yet used */
        use(f, &certs[i]);
        step(f);
    }
    assert_false(rotation_is_on(cluster_of(f)));
    assert_memory_not_equal(cluster_of(f)->root_ca->root_key.data, f->root.key.secret, 64);
}

static void managers_renew_one_by_one_and_are_waited_for(void **state)
{
    struct fixture *f = *state;
    struct sw_cert certs[3];

    for (size_t i = 0; i < 3; i++)
        certs[i] = member(f, SW_ROLE_MANAGER, i < 2 ? NODE_STATE(READY) : NODE_STATE(DOWN));
    rotate(f);
    for (size_t i = 0; i < 3; i++) {
        assert_true(rotation_is_on(cluster_of(f)));
        assert_int_equal(count_must_renew(f, certs, 3), i < 2);
        certs[i] = renewed(f, &certs[i]);
        use(f, &certs[i]);
        step(f);
    }
    assert_false(rotation_is_on(cluster_of(f)));
}

static void under_a_retired_root_only_a_known_key_renews(void **state)
{
    struct fixture *f = *state;
    struct sw_cert away = member(f, SW_ROLE_WORKER, NODE_STATE(DOWN));
    struct sw_rpc_peer peer = peer_of(&away);
    struct sw_cert other = away;

    other.serial = 100;
    other.static_key[0] ^= 1;
    rotate(f);
    assert_false(rotation_is_on(cluster_of(f)));
    assert_int_equal(verdict(f, &other), SW_E_PERMISSION);
    assert_int_equal(ca_verify(f->m.view, &peer, &f->err), 0);
    assert_true(peer.outdated);
    other = renewed(f, &away);
    assert_memory_not_equal(other.issuer, away.issuer, SW_SHA256_BYTES);
}

static void revoke_at(struct fixture *f, enum sw_role role, int64_t now_ns)
{
    struct txn *x;

    joined(f, role);
    x = model_begin(&f->m);
    node_remove(x, f->m.view, stored_node(f), now_ns);
    model_commit(&f->m, x);
}

static void removed_managers_are_listed_until_their_certificates_expire(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeList *node_list = NULL;
    struct fixture *f = *state;

    revoke_at(f, SW_ROLE_WORKER, sw_now_ns());
    revoke_at(f, SW_ROLE_MANAGER, sw_now_ns());
    revoke_at(f, SW_ROLE_MANAGER, sw_now_ns() + SW_CERT_EXPIRY_NS);
    assert_int_equal(cluster_of(f)->n_removed_nodes, 2);
    revoke_at(f, SW_ROLE_MANAGER, sw_now_ns() + 2 * SW_CERT_EXPIRY_NS);
    assert_int_equal(cluster_of(f)->n_removed_nodes, 1);
    /* Nodes without a store learn of the removal through this list. */
    node_list = cert_status_node_list(f->m.view, false);
    assert_int_equal(node_list->n_removed, 1);
    assert_memory_equal(node_list->removed[0].data, f->cert.node_id.b, SW_ID_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(first_use_of_a_new_key_revokes_all_others),
        T(restored_store_accepts_later_certificates),
        T(thirty_nodes_renew_at_a_time),
        T(managers_renew_one_by_one_and_are_waited_for),
        T(under_a_retired_root_only_a_known_key_renews),
        T(removed_managers_are_listed_until_their_certificates_expire),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
