/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/trust/ca/caller.h"
#include "common/rules/node/release.h"

#include "tests/lib/test_crypto.h"
#include "tests/lib/test_rpc_pair.h"

/* ---- a proposer that does as it is told, in place of manager/leader/proposer.c --------------- */

struct fake_proposer fake;

uint64_t proposer_keys(const struct proposer *p)
{
    (void)p;
    return view_next_key(fake.m->view);
}

static void fill(void *arg, void *out, size_t n)
{
    (void)arg;
    memset(out, 7, n);
}

const struct txn_random *proposer_random(void)
{
    static const struct txn_random r = { fill, NULL };

    return &r;
}

int proposer_propose_all(struct proposer *p, struct txn *x, proposer_done *done, void *arg,
                         struct sw_err *err)
{
    (void)p;
    (void)err;
    fake.asked++;
    fake.done = done;
    fake.arg = arg;
    if (fake.fail == 0)
        model_commit(fake.m, x);
    else
        txn_free(x);
    return 0;
}

/* ---- a manager and one caller ---------------------------------------------------------------- */

static bool is_leader(void *arg)
{
    return ((struct fixture *)arg)->leads;
}

static void managers(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out)
{
    Swarm__V1__ManagerPeer *p = pb_new(&swarm__v1__manager_peer__descriptor);

    (void)arg;
    assert_int_equal(pb_set_string(&p->addr, "10.0.0.1:2377"), 0);
    pb_add(n, out, p);
}

static int forward(void *arg, uint32_t method, const ProtobufCMessage *msg,
                   void (*done)(const uint8_t *bytes, size_t len, const struct sw_err *err,
                                void *done_arg),
                   void *done_arg, struct sw_err *err)
{
    struct fixture *f = arg;

    (void)msg;
    (void)done;
    (void)done_arg;
    f->forwarded = method;
    return sw_err_set(err, SW_E_NO_LEADER, "nobody leads");
}

/* To be changed in place. */
Swarm__V1__Cluster *cluster_of(struct fixture *f)
{
    const Swarm__V1__Cluster *c = view_cluster(f->m.view);

    if (c == NULL)
        abort();
    return (Swarm__V1__Cluster *)(uintptr_t)c;
}

int setup(void **state)
{
    static struct fixture f;
    struct ca_options o = { .is_leader = is_leader, .managers = managers, .forward = forward };
    Swarm__V1__Cluster *c;
    Swarm__V1__RootCa *r = pb_new(&swarm__v1__root_ca__descriptor);
    struct sw_id cluster;
    uint8_t secret[SW_TOKEN_SECRET_BYTES];

    memset(&f, 0, sizeof(f));
    memset(&fake, 0, sizeof(fake));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 1);
    fake.m = &f.m;
    f.leads = true;
    c = (Swarm__V1__Cluster *)(uintptr_t)view_cluster(f.m.view); /* as bootstrap makes it */
    memcpy(cluster.b, c->meta->id.data, SW_ID_BYTES);
    assert_int_equal(sw_root_key_make(&f.root, &cluster, sw_now_ns(), &f.err), 0);
    assert_int_equal(pb_set_bytes(&r->root_record, f.root.root.record, f.root.root.record_len), 0);
    assert_int_equal(pb_set_bytes(&r->root_key, f.root.key.secret, sizeof(f.root.key.secret)), 0);
    memset(secret, 0x11, sizeof(secret));
    assert_int_equal(pb_set_bytes(&r->worker_token_secret, secret, sizeof(secret)), 0);
    memset(secret, 0x22, sizeof(secret));
    assert_int_equal(pb_set_bytes(&r->manager_token_secret, secret, sizeof(secret)), 0);
    c->root_ca = r;
    o.view = f.m.view;
    o.arg = &f;
    f.ca = ca_new(&o);
    sw_sign_key_make(&f.sign);
    sw_dh_key_make(&f.dh);
    assert_int_equal(sw_cert_request_make(&f.sign, &f.dh, f.request, &f.request_len, &f.err), 0);
    *state = &f;
    return 0;
}

void hang_up(struct fixture *f)
{
    for (int i = 0; i < 2; i++) {
        sw_rpc_conn_close(f->conn[i]);
        f->conn[i] = NULL;
    }
}

void turn(struct fixture *f)
{
    for (int i = 0; i < 20; i++)
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
}

void commit(struct fixture *f)
{
    struct sw_err err = { .code = fake.fail };
    proposer_done *done = fake.done;

    if (fake.fail != 0)
        (void)sw_err_set(&err, fake.fail, "not written");
    fake.done = NULL;
    if (done != NULL)
        done(fake.arg, 1, &err);
    turn(f);
}

int teardown(void **state)
{
    struct fixture *f = *state;

    hang_up(f);
    turn(f);
    pb_free(f->reply);
    ca_free(f->ca);
    model_fini(&f->m);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    return uv_loop_close(&f->loop);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct fixture *f = arg;

    (void)err;
    for (int i = 0; i < 2; i++) {
        if (f->conn[i] == conn)
            f->conn[i] = NULL;
    }
}

/* Connects as @node, or anonymously if it is NULL. The connection presents f->cert. */
void dial(struct fixture *f, const struct sw_id *node, enum sw_role role)
{
    static struct sw_rpc_method table[4];
    const struct sw_rpc_method rows[4] = {
        { SWARM__V1__METHOD__METHOD_JOIN, "join", SW_RPC_ANONYMOUS, SW_BIT(SW_RPC_JOIN), NULL,
          ca_on_join, f->ca },
        { SWARM__V1__METHOD__METHOD_JOIN_FORWARD, "join-forward", SW_RPC_MANAGER, 0, NULL,
          ca_on_join_forward, f->ca },
        { SWARM__V1__METHOD__METHOD_RENEW, "renew", SW_RPC_MEMBER, 0, NULL, ca_on_renew, f->ca },
        { SWARM__V1__METHOD__METHOD_LEAVE, "leave", SW_RPC_MEMBER, 0, NULL, ca_on_leave, f->ca },
    };
    struct test_rpc_end client = { .on_down = on_down, .arg = f };
    struct test_rpc_end server = { .methods = table, .n_methods = 4, .on_down = on_down, .arg = f };

    memcpy(table, rows, sizeof(table));
    client.sees.purpose = server.sees.purpose = node == NULL ? SW_RPC_JOIN : SW_RPC_NODE;
    client.sees.kind = SW_RPC_MANAGER;
    server.sees.kind = node == NULL ? SW_RPC_ANONYMOUS : SW_BIT(role);
    server.sees.role = node == NULL ? SW_ROLE_NONE : role;
    (void)strcpy(server.sees.address, "10.0.0.9:1234");
    if (node != NULL)
        server.sees.node_id = *node;
    server.sees.serial = f->cert.serial;
    memcpy(server.sees.static_key, f->cert.static_key, SW_KEY_BYTES);
    memcpy(server.sees.issuer, f->cert.issuer, SW_SHA256_BYTES);
    hang_up(f);
    turn(f);
    test_rpc_pair(&f->loop, &client, &server, f->conn);
    turn(f);
}

static void on_answer(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct fixture *f = arg;

    f->answers++;
    f->err.code = 0;
    pb_free(f->reply);
    f->reply = NULL;
    if (err != NULL)
        f->err = *err;
    else if (len > 0)
        assert_int_equal(
            pb_unpack(&swarm__v1__join_reply__descriptor, bytes, len, &f->reply, &f->err), 0);
}

void call(struct fixture *f, uint32_t method, const ProtobufCMessage *msg)
{
    struct sw_rpc_call c = { .method = method, .msg = msg, .done = on_answer, .arg = f };

    f->answers = 0;
    assert_int_equal(sw_rpc_call(f->conn[0], &c, &f->err), 0);
    turn(f);
}

/* Ends with the answer in f->err, f->reply, f->cert. */
void answered(struct fixture *f)
{
    commit(f);
    assert_int_equal(f->answers, 1);
    if (f->err.code == 0 && f->reply != NULL)
        assert_int_equal(sw_cert_decode(&f->cert, f->reply->certificate.data,
                                        f->reply->certificate.len, &f->err),
                         0);
}

void ask_join(struct fixture *f, const char *secret)
{
    Swarm__V1__JoinRequest req = SWARM__V1__JOIN_REQUEST__INIT;
    Swarm__V1__NodeDescription description = SWARM__V1__NODE_DESCRIPTION__INIT;

    description.release = SW_RELEASE;
    req.description = &description;
    req.token_secret = (char *)(uintptr_t)secret;
    req.request.data = f->request;
    req.request.len = f->request_len;
    call(f, SWARM__V1__METHOD__METHOD_JOIN, &req.base);
}

/* The last part of the token that ca_token() gives out for @role. */
const char *secret_of(struct fixture *f, enum sw_role role)
{
    static char text[SW_TOKEN_CHARS + 1];
    struct sw_token token;

    assert_int_equal(ca_token(f->m.view, role, text, &f->err), 0);
    assert_int_equal(sw_token_parse(text, &token, &f->err), 0);
    assert_true(sw_token_is_for(&token, &f->root.root));
    return strrchr(text, '-') + 1;
}

void joined(struct fixture *f, enum sw_role role)
{
    dial(f, NULL, SW_ROLE_NONE);
    ask_join(f, secret_of(f, role));
    answered(f);
    assert_int_equal(f->err.code, 0);
    assert_non_null(f->reply);
}

void ask_renewal(struct fixture *f)
{
    Swarm__V1__RenewRequest req = SWARM__V1__RENEW_REQUEST__INIT;

    req.request.data = f->request;
    req.request.len = f->request_len;
    call(f, SWARM__V1__METHOD__METHOD_RENEW, &req.base);
    answered(f);
}

bool is_stored(struct fixture *f)
{
    return view_node_by_id(f->m.view, f->cert.node_id.b) != NULL;
}

struct view_node *stored_node(struct fixture *f)
{
    struct view_node *n = view_node_by_id(f->m.view, f->cert.node_id.b);

    if (n == NULL)
        abort();
    return n;
}

const Swarm__V1__Node *stored(struct fixture *f)
{
    return stored_node(f)->n;
}

int verify_at(struct fixture *f, int64_t now_ns)
{
    return test_cert_verify(&f->cert, &f->root.root, 1, now_ns, &f->err);
}
