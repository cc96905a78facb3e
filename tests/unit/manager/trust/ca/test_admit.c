/* SPDX-License-Identifier: Apache-2.0
 * Who gets a certificate, of which role and for how long: join, renewal, withdrawal, tokens. */
#include "tests/unit/manager/trust/ca/caller.h"

#include "common/crypto/machine_proof.h"
#include "common/rules/node/release.h"
#include "tests/lib/test_crypto.h"

#define HOUR_NS (3600ll * SW_NS_PER_S)

/* ---- join ------------------------------------------------------------------------------------ */

static void each_token_admits_its_role(void **state)
{
    struct fixture *f = *state;

    joined(f, SW_ROLE_WORKER);
    assert_int_equal(f->cert.role, SW_ROLE_WORKER);
    assert_int_equal(f->reply->role, SWARM__V1__NODE_ROLE__WORKER);
    assert_int_equal(stored(f)->role, SWARM__V1__NODE_ROLE__WORKER);
    joined(f, SW_ROLE_MANAGER);
    assert_int_equal(f->cert.role, SW_ROLE_MANAGER);
    assert_int_equal(stored(f)->role, SWARM__V1__NODE_ROLE__MANAGER);
    assert_int_equal(f->reply->n_roots, 1);
    assert_string_equal(f->reply->managers[0]->addr, "10.0.0.1:2377");
}

static void what_was_issued_is_what_is_stored(void **state)
{
    struct fixture *f = *state;
    const Swarm__V1__Node *n;

    joined(f, SW_ROLE_WORKER);
    n = stored(f);
    assert_int_equal(f->cert.serial, 1);
    assert_int_equal(n->certificate->serial, 1);
    assert_memory_equal(f->cert.public_key, f->sign.public_key, SW_KEY_BYTES);
    assert_memory_equal(n->certificate->public_key.data, f->sign.public_key, SW_KEY_BYTES);
    assert_memory_equal(n->certificate->static_key.data, f->dh.public_key, SW_KEY_BYTES);
    assert_memory_equal(n->certificate->issuer_key.data, f->root.root.digest, SW_SHA256_BYTES);
    assert_int_equal(n->certificate->not_after_ns, f->cert.not_after_ns);
    assert_string_equal(n->status->addr, "10.0.0.9:1234");
}

static void a_wrong_secret_admits_nobody(void **state)
{
    static const char *const wrong[] = { "", "1", "0000000000000000000000000",
                                         "zzzzzzzzzzzzzzzzzzzzzzzzz",
                                         "00000000000000000000000000000" };
    struct fixture *f = *state;

    for (size_t i = 0; i < SW_ARRAY_LEN(wrong); i++) {
        dial(f, NULL, SW_ROLE_NONE);
        ask_join(f, wrong[i]);
        assert_null(f->conn[1]); /* closed */
        assert_int_equal(f->answers, 1);
        assert_int_equal(f->err.code, SW_E_INVALID);
    }
    assert_int_equal(fake.asked, 0);
}

static void a_request_signed_by_another_key_admits_nobody(void **state)
{
    struct fixture *f = *state;

    f->request[f->request_len - 1] ^= 1;
    dial(f, NULL, SW_ROLE_NONE);
    ask_join(f, secret_of(f, SW_ROLE_WORKER));
    assert_int_equal(f->answers, 1);
    assert_int_not_equal(f->err.code, 0);
    assert_int_equal(fake.asked, 0);
}

static void proof_of_a_machine_for_another_node_admits_nobody(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__MachineProof *proof = sw_machine_proof_new(&f->sign, f->dh.public_key);
    Swarm__V1__JoinRequest req = SWARM__V1__JOIN_REQUEST__INIT;
    Swarm__V1__NodeDescription description = SWARM__V1__NODE_DESCRIPTION__INIT;

    description.release = SW_RELEASE;
    req.description = &description;
    req.token_secret = (char *)(uintptr_t)secret_of(f, SW_ROLE_WORKER);
    req.request = (ProtobufCBinaryData){ f->request_len, f->request };
    req.machine = proof;
    dial(f, nullptr, SW_ROLE_NONE);
    call(f, SWARM__V1__METHOD__METHOD_JOIN, &req.base);
    assert_int_equal(f->err.code, SW_E_PERMISSION);
    assert_int_equal(fake.asked, 0);
}

static void an_unknown_availability_is_refused(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__JoinRequest req = SWARM__V1__JOIN_REQUEST__INIT;
    Swarm__V1__NodeDescription description = SWARM__V1__NODE_DESCRIPTION__INIT;

    description.release = SW_RELEASE;
    req.description = &description;
    req.token_secret = (char *)(uintptr_t)secret_of(f, SW_ROLE_WORKER);
    req.request = (ProtobufCBinaryData){ f->request_len, f->request };
    req.availability = (Swarm__V1__NodeAvailability)3;
    dial(f, NULL, SW_ROLE_NONE);
    call(f, SWARM__V1__METHOD__METHOD_JOIN, &req.base);
    assert_int_equal(f->answers, 1);
    assert_int_equal(f->err.code, SW_E_PROTOCOL);
    assert_int_equal(fake.asked, 0);
}

static void no_certificate_leaves_before_the_node_is_stored(void **state)
{
    struct fixture *f = *state;

    dial(f, NULL, SW_ROLE_NONE);
    ask_join(f, secret_of(f, SW_ROLE_WORKER));
    assert_int_equal(f->answers, 0);
    fake.fail = SW_E_UNAVAILABLE;
    commit(f);
    assert_int_equal(f->answers, 1);
    assert_int_equal(f->err.code, SW_E_UNAVAILABLE);
    assert_null(f->reply);
}

static void a_caller_may_go_away_while_it_is_admitted(void **state)
{
    struct fixture *f = *state;

    dial(f, NULL, SW_ROLE_NONE);
    ask_join(f, secret_of(f, SW_ROLE_WORKER));
    hang_up(f);
    turn(f);
    commit(f);
}

static void who_does_not_lead_passes_a_join_on(void **state)
{
    struct fixture *f = *state;
    struct sw_id id;

    f->leads = false;
    dial(f, NULL, SW_ROLE_NONE);
    ask_join(f, secret_of(f, SW_ROLE_WORKER));
    assert_int_equal(f->forwarded, SWARM__V1__METHOD__METHOD_JOIN_FORWARD);
    assert_int_equal(f->err.code, SW_E_NO_LEADER);
    sw_id_random(&id);
    dial(f, &id, SW_ROLE_WORKER);
    ask_renewal(f);
    assert_int_equal(f->err.code, SW_E_NO_LEADER);
    assert_int_equal(fake.asked, 0);
}

/* ---- validity -------------------------------------------------------------------------------- */

static void a_certificate_is_good_from_an_hour_ago_for_ninety_days(void **state)
{
    struct fixture *f = *state;
    int64_t now = sw_now_ns();

    joined(f, SW_ROLE_WORKER);
    assert_int_equal(verify_at(f, now), 0);
    assert_int_equal(verify_at(f, now - HOUR_NS / 2), 0); /* a clock that lags */
    assert_int_equal(verify_at(f, now + 89 * 24 * HOUR_NS), 0);
    assert_int_equal(verify_at(f, now + 91 * 24 * HOUR_NS), SW_E_PERMISSION);
    assert_non_null(strstr(f->err.msg, "has expired"));
    assert_int_equal(verify_at(f, now - 2 * HOUR_NS), SW_E_PERMISSION);
    assert_non_null(strstr(f->err.msg, "is not yet valid"));
}

static void the_cluster_says_how_long(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Cluster *c = cluster_of(f);
    int64_t now = sw_now_ns();

    c->spec->node_cert_expiry_ns = 2 * HOUR_NS;
    joined(f, SW_ROLE_WORKER);
    assert_int_equal(verify_at(f, now + HOUR_NS), 0);
    assert_int_equal(verify_at(f, now + 3 * HOUR_NS), SW_E_PERMISSION);
}

static void another_root_did_not_issue_it(void **state)
{
    struct fixture *f = *state;
    struct sw_root_key other;

    joined(f, SW_ROLE_WORKER);
    assert_int_equal(
        sw_root_key_make(&other, &f->root.root.cluster_id, sw_now_ns() + HOUR_NS, &f->err), 0);
    assert_int_not_equal(test_cert_verify(&f->cert, &other.root, 1, sw_now_ns(), &f->err), 0);
}

/* ---- renewal --------------------------------------------------------------------------------- */

static void a_renewal_keeps_the_node_and_counts_up(void **state)
{
    struct fixture *f = *state;
    struct sw_id id;

    joined(f, SW_ROLE_WORKER);
    id = f->cert.node_id;
    dial(f, &id, SW_ROLE_WORKER);
    ask_renewal(f);
    assert_int_equal(f->err.code, 0);
    assert_true(sw_id_equal(&f->cert.node_id, &id));
    assert_int_equal(f->cert.serial, 2);
    assert_int_equal(stored(f)->certificate->serial, 2);
    assert_int_equal(verify_at(f, sw_now_ns()), 0);
}

/* Its status, say: no reason to leave a promoted node without its new certificate. */
static void a_node_that_changes_meanwhile_gets_its_renewal(void **state)
{
    Swarm__V1__RenewRequest req = SWARM__V1__RENEW_REQUEST__INIT;
    struct fixture *f = *state;
    struct sw_err lost;

    joined(f, SW_ROLE_WORKER);
    dial(f, &f->cert.node_id, SW_ROLE_WORKER);
    req.request.data = f->request;
    req.request.len = f->request_len;
    fake.fail = SW_E_SEQUENCE;
    call(f, SWARM__V1__METHOD__METHOD_RENEW, &req.base);
    fake.fail = 0;
    (void)sw_err_set(&lost, SW_E_SEQUENCE, "update out of sequence");
    fake.done(fake.arg, 0, &lost);
    answered(f);
    assert_int_equal(f->err.code, 0);
    assert_int_equal(f->cert.serial, 2);
    assert_int_equal(stored(f)->certificate->serial, 2);
}

static void set_role(struct fixture *f, Swarm__V1__NodeRole role, uint64_t min_serial)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Node *n = txn_edit_node(x, stored_node(f));
    if (n == NULL)
        abort();

    n->role = role;
    n->certificate->min_serial = min_serial;
    model_commit(&f->m, x);
}

/* The store's word counts, not the old certificate's. */
static void a_renewal_gives_the_role_of_the_store(void **state)
{
    struct fixture *f = *state;
    struct sw_rpc_peer peer = { .kind = SW_RPC_MANAGER, .role = SW_ROLE_MANAGER };

    joined(f, SW_ROLE_MANAGER);
    set_role(f, SWARM__V1__NODE_ROLE__WORKER, f->cert.serial + 1);
    dial(f, &f->cert.node_id, SW_ROLE_WORKER);
    ask_renewal(f);
    assert_int_equal(f->cert.role, SW_ROLE_WORKER);
    set_role(f, SWARM__V1__NODE_ROLE__MANAGER, f->cert.serial);
    ask_renewal(f);
    assert_int_equal(f->cert.role, SW_ROLE_MANAGER);
    peer.node_id = f->cert.node_id;
    peer.serial = f->cert.serial;
    assert_int_equal(ca_verify(f->m.view, &peer, &f->err), 0);
    assert_int_equal(peer.kind, SW_RPC_MANAGER); /* the new serial is past the withdrawn ones */
}

static void a_removed_node_gets_no_other(void **state)
{
    struct fixture *f = *state;

    joined(f, SW_ROLE_WORKER);
    model_delete(&f->m, stored(f)->meta->key);
    dial(f, &f->cert.node_id, SW_ROLE_WORKER);
    ask_renewal(f);
    assert_int_equal(f->err.code, SW_E_PERMISSION);
    assert_int_equal(fake.asked, 1); /* the join */
}

/* ---- withdrawal ------------------------------------------------------------------------------ */

static void one_that_never_took_part_may_withdraw(void **state)
{
    Swarm__V1__LeaveRequest req = SWARM__V1__LEAVE_REQUEST__INIT;
    struct fixture *f = *state;

    joined(f, SW_ROLE_WORKER);
    dial(f, &f->cert.node_id, SW_ROLE_WORKER);
    call(f, SWARM__V1__METHOD__METHOD_LEAVE, &req.base);
    commit(f);
    assert_int_equal(f->answers, 1);
    assert_int_equal(f->err.code, 0);
    assert_false(is_stored(f));
}

static void record_of_a_node_that_has_left_stays_and_says_so(void **state)
{
    Swarm__V1__LeaveRequest req = SWARM__V1__LEAVE_REQUEST__INIT;
    struct fixture *f = *state;
    Swarm__V1__Node *n;
    struct txn *x;

    joined(f, SW_ROLE_WORKER);
    x = model_begin(&f->m);
    n = txn_edit_node(x, stored_node(f));
    if (n == NULL)
        abort();
    n->status->since_ns = 1;
    model_commit(&f->m, x);
    dial(f, &f->cert.node_id, SW_ROLE_WORKER);
    call(f, SWARM__V1__METHOD__METHOD_LEAVE, &req.base);
    commit(f);
    assert_int_equal(f->answers, 1);
    assert_int_equal(f->err.code, 0);
    assert_true(is_stored(f));
    assert_string_equal(stored_node(f)->n->status->message, "has left the swarm");
}

static void join_as_raft_member(struct fixture *f, uint64_t raft_id)
{
    Swarm__V1__Node *n;
    struct txn *x;

    joined(f, SW_ROLE_MANAGER);
    x = model_begin(&f->m);
    n = txn_edit_node(x, stored_node(f));
    n->status->since_ns = 1;
    n->manager = pb_new(&swarm__v1__manager_status__descriptor);
    n->manager->raft_id = raft_id;
    model_commit(&f->m, x);
}

static void manager_that_leaves_is_demoted_unless_it_is_the_last(void **state)
{
    Swarm__V1__LeaveRequest req = SWARM__V1__LEAVE_REQUEST__INIT;
    struct fixture *f = *state;
    struct sw_id first;

    join_as_raft_member(f, 1);
    first = f->cert.node_id;
    join_as_raft_member(f, 2);
    dial(f, &f->cert.node_id, SW_ROLE_MANAGER);
    call(f, SWARM__V1__METHOD__METHOD_LEAVE, &req.base);
    commit(f);
    assert_int_equal(f->err.code, 0);
    assert_int_equal(stored_node(f)->n->spec->desired_role, SWARM__V1__NODE_ROLE__WORKER);

    f->cert.node_id = first;
    dial(f, &first, SW_ROLE_MANAGER);
    call(f, SWARM__V1__METHOD__METHOD_LEAVE, &req.base);
    assert_int_equal(f->err.code, SW_E_PRECONDITION);
    assert_int_equal(stored_node(f)->n->spec->desired_role, SWARM__V1__NODE_ROLE__MANAGER);
}

/* ---- tokens ---------------------------------------------------------------------------------- */

static void there_is_no_token_before_there_is_a_cluster(void **state)
{
    struct fixture *f = *state;
    struct view *empty = view_new();
    char text[SW_TOKEN_CHARS + 1];

    assert_int_equal(ca_token(empty, SW_ROLE_WORKER, text, &f->err), SW_E_UNAVAILABLE);
    view_free(empty);
}

static void a_rotated_token_admits_nobody(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Cluster *c = cluster_of(f);
    char old[SW_ID_CHARS + 1];

    (void)strcpy(old, secret_of(f, SW_ROLE_WORKER));
    c->root_ca->worker_token_secret.data[3] ^= 1;
    dial(f, NULL, SW_ROLE_NONE);
    ask_join(f, old);
    assert_int_equal(f->err.code, SW_E_INVALID);
    dial(f, NULL, SW_ROLE_NONE);
    ask_join(f, secret_of(f, SW_ROLE_WORKER));
    answered(f);
    assert_int_equal(f->err.code, 0);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(each_token_admits_its_role),
        T(what_was_issued_is_what_is_stored),
        T(a_wrong_secret_admits_nobody),
        T(a_request_signed_by_another_key_admits_nobody),
        T(proof_of_a_machine_for_another_node_admits_nobody),
        T(an_unknown_availability_is_refused),
        T(no_certificate_leaves_before_the_node_is_stored),
        T(a_caller_may_go_away_while_it_is_admitted),
        T(who_does_not_lead_passes_a_join_on),
        T(a_certificate_is_good_from_an_hour_ago_for_ninety_days),
        T(the_cluster_says_how_long),
        T(another_root_did_not_issue_it),
        T(a_renewal_keeps_the_node_and_counts_up),
        T(a_node_that_changes_meanwhile_gets_its_renewal),
        T(a_renewal_gives_the_role_of_the_store),
        T(a_removed_node_gets_no_other),
        T(one_that_never_took_part_may_withdraw),
        T(record_of_a_node_that_has_left_stays_and_says_so),
        T(manager_that_leaves_is_demoted_unless_it_is_the_last),
        T(there_is_no_token_before_there_is_a_cluster),
        T(a_rotated_token_admits_nobody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
