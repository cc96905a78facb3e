/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/ca/ca.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/machine_proof.h"
#include "common/crypto/secret.h"
#include "common/log/log.h"
#include "common/rpc/node_list.h"
#include "manager/leader/rotation.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/trust/ca/subnet_check.h"
#include "manager/trust/machine/machine.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "manager/view/node/release.h"
#include "manager/view/node/removal.h"
#include "manager/view/node_index.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

struct ca {
    struct ca_options o;
};

struct ca *ca_new(const struct ca_options *o)
{
    struct ca *ca = sw_calloc(1, sizeof(*ca));

    ca->o = *o;
    return ca;
}

void ca_free(struct ca *ca)
{
    sw_free(ca);
}

/* ---- one request under way ------------------------------------------------------------------- */

/* A certificate that goes out once the store has it. The stream may vanish meanwhile. */
struct grant {
    struct ca *ca;
    struct sw_rpc_stream *stream; /* NULL: the caller went away */
    struct sw_cert cert;
    struct sw_id node_id;
    uint64_t node_key;                /* of a new node */
    Swarm__V1__RenewRequest *renewal; /* NULL: a join */
    struct sw_rpc_peer peer;          /* the node that is renewing */
    unsigned tries;
};

#define RENEW_TRIES 8 /* the node is changed by others, too: status, addresses */

static void grant_free(struct grant *g)
{
    pb_free(g->renewal);
    sw_free(g);
}

static int renew(struct grant *g, struct sw_err *err);

static void grant_on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct grant *g = arg;

    (void)s;
    (void)err;
    g->stream = NULL;
}

static const struct sw_rpc_stream_cb grant_cb = { NULL, NULL, NULL, grant_on_close };

/* The answer goes out later and would call back into what is freed now. */
static void detach(struct sw_rpc_stream *s)
{
    sw_rpc_stream_set_cb(s, NULL, NULL);
}

/* Return: the state of a request on @s; release it with grant_free(). */
static struct grant *grant_new(struct ca *ca, struct sw_rpc_stream *s)
{
    struct grant *g = sw_malloc(sizeof(*g));

    *g = (struct grant){ .ca = ca, .stream = s, .peer = *sw_rpc_stream_peer(s) };
    g->node_id = g->peer.node_id; /* admit() gives a joining node its own */
    return g;
}

static void refuse(struct sw_rpc_stream *s, const struct sw_err *err)
{
    log_info("certificate request refused peer=%s: %s", sw_rpc_stream_peer(s)->address, err->msg);
    sw_rpc_stream_fail(s, err);
}

/* A wrong token closes the connection, so that each connection allows one guess. */
static void refuse_joiner(struct sw_rpc_stream *s, const struct sw_err *err)
{
    if (err->code != SW_E_INVALID || sw_rpc_stream_peer(s)->kind != SW_RPC_ANONYMOUS) {
        refuse(s, err);
        return;
    }
    log_info("join refused peer=%s: %s", sw_rpc_stream_peer(s)->address, err->msg);
    sw_rpc_token_failed(sw_rpc_stream_conn(s), err);
}

static void on_granted(void *arg, uint64_t index, const struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__JoinReply *reply = NULL;
    struct grant *g = arg;
    struct sw_rpc_stream *s = g->stream;
    struct sw_err again = *err;
    char id[SW_ID_CHARS + 1];

    (void)index;
    if (err->code == SW_E_SEQUENCE && g->renewal != NULL && ++g->tries < RENEW_TRIES) {
        if (renew(g, &again) == 0)
            return;
        err = &again;
    }
    /* Another join has bound the machine first. The joiner asks again, and is then compared with that node. */
    if (err->code == SW_E_CONFLICT && g->renewal == NULL) {
        again.code = SW_E_SEQUENCE;
        err = &again;
    }
    sw_id_format(&g->node_id, id);
    if (s == NULL) {
        log_info("node=%s went away before it had its certificate", id);
    } else if (err->code != 0) {
        refuse(s, err);
    } else {
        const Swarm__V1__Cluster *c = view_cluster(g->ca->o.view);

        reply = pb_new(&swarm__v1__join_reply__descriptor);
        reply->node_key = g->node_key;
        reply->role = g->cert.role == SW_ROLE_MANAGER ? SWARM__V1__NODE_ROLE__MANAGER
                                                      : SWARM__V1__NODE_ROLE__WORKER;
        pb_set_bytes(&reply->certificate, g->cert.bytes, g->cert.len);
        pb_set_bytes(&reply->node_id, g->node_id.b, sizeof(g->node_id.b));
        pb_set_bytes(&reply->cluster_id, c->meta->id.data, c->meta->id.len);
        cert_status_roots(g->ca->o.view, &reply->n_roots, &reply->roots, &reply->succession);
        reply->data_path_port = c->data_path_port;
        g->ca->o.managers(g->ca->o.arg, &reply->n_managers, &reply->managers);
        log_info("certificate issued node=%s role=%s serial=%llu", id, sw_role_name(g->cert.role),
                 (unsigned long long)g->cert.serial);
        detach(s);
        sw_rpc_reply_msg(s, &reply->base);
    }
    grant_free(g);
}

static int issue(struct ca *ca, struct grant *g, const ProtobufCBinaryData *request,
                 enum sw_role role, uint64_t serial, struct sw_err *err)
{
    const Swarm__V1__Cluster *c = view_cluster(ca->o.view);
    struct sw_cert_request req;
    struct sw_cert_grant grant;
    struct sw_root_key root;
    int r;

    if (c == NULL || c->root_ca == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the cluster is not ready yet");
    r = sw_cert_request_decode(&req, request->data, request->len, err);
    if (r == 0)
        r = rotation_issuer_key(c->root_ca, &root, err);
    if (r < 0)
        return r;
    memset(&grant, 0, sizeof(grant));
    grant.node_id = g->node_id;
    grant.role = role;
    grant.serial = serial;
    grant.now_ns = sw_now_ns();
    grant.expiry_ns = c->spec != NULL ? c->spec->node_cert_expiry_ns : 0;
    r = sw_cert_issue(&g->cert, &root, &req, &grant, err);
    sw_wipe(&root, sizeof(root));
    return r;
}

/* ---- join ------------------------------------------------------------------------------------ */

static enum sw_role role_of_token(const struct ca *ca, const char *text)
{
    const Swarm__V1__Cluster *c = view_cluster(ca->o.view);
    uint8_t secret[SW_TOKEN_SECRET_BYTES];
    bool worker;
    bool manager;

    if (c == NULL || c->root_ca == NULL || strlen(text) != SW_ID_CHARS ||
        !sw_base36_parse(text, SW_ID_CHARS, secret, sizeof(secret)) ||
        c->root_ca->worker_token_secret.len != sizeof(secret) ||
        c->root_ca->manager_token_secret.len != sizeof(secret))
        return SW_ROLE_NONE;
    worker = sw_token_secret_equal(secret, c->root_ca->worker_token_secret.data);
    manager = sw_token_secret_equal(secret, c->root_ca->manager_token_secret.data);
    sw_wipe(secret, sizeof(secret));
    return manager ? SW_ROLE_MANAGER : (worker ? SW_ROLE_WORKER : SW_ROLE_NONE);
}

static Swarm__V1__Node *new_node(const struct grant *g, const Swarm__V1__JoinRequest *req,
                                 const char *addr)
{
    Swarm__V1__Node *n = pb_new(&swarm__v1__node__descriptor);

    n->meta = pb_new(&swarm__v1__meta__descriptor);
    n->spec = pb_new(&swarm__v1__node_spec__descriptor);
    n->status = pb_new(&swarm__v1__node_status__descriptor);
    if (req->description != NULL)
        n->description = pb_clone(req->description);
    n->certificate = cert_status_record(&g->cert);
    pb_set_bytes(&n->meta->id, g->node_id.b, sizeof(g->node_id.b));
    pb_set_string(&n->status->addr, addr);
    n->role = g->cert.role == SW_ROLE_MANAGER ? SWARM__V1__NODE_ROLE__MANAGER
                                              : SWARM__V1__NODE_ROLE__WORKER;
    n->spec->desired_role = n->role;
    n->spec->availability = req->availability;
    n->spec_base = 1;
    n->join_made_ns = req->made_ns;
    if (req->machine != NULL)
        pb_set_bytes(&n->machine_key, req->machine->key.data, req->machine->key.len);
    return n;
}

static int admit(struct ca *ca, struct grant *g, const Swarm__V1__JoinRequest *req,
                 const char *addr, struct sw_err *err)
{
    const struct machine_join how = { ca->o.view, sw_now_ns(), req->is_copy, ca->o.observe,
                                      ca->o.arg };
    enum sw_role role = role_of_token(ca, req->token_secret);
    struct txn *x;
    int r;

    if (role == SW_ROLE_NONE)
        return sw_err_set(err, SW_E_INVALID,
                          "rpc error: code = InvalidArgument desc = A valid join token is "
                          "necessary to join this cluster");
    /* The API uses the stored value as an index. */
    if ((unsigned)req->availability > SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN)
        return sw_err_set(err, SW_E_PROTOCOL, "unknown availability %d", (int)req->availability);
    if (description_fit(req->description, err) < 0 ||
        release_admit(ca->o.view, req->description, err) < 0 ||
        subnet_check(ca->o.view, req->description, err) < 0)
        return err->code;
    sw_id_random(&g->node_id);
    r = issue(ca, g, &req->request, role, 1, err);
    if (r < 0)
        return r;
    if (req->machine != NULL && !sw_machine_proof_is_valid(req->machine, g->cert.public_key))
        return sw_err_set(err, SW_E_PERMISSION, "the machine has not proved its identity");
    x = txn_new(proposer_keys(ca->o.proposer), how.now_ns, proposer_random());
    if (machine_join(&how, new_node(g, req, addr), x, &g->node_key, err) < 0) {
        txn_free(x);
        return err->code;
    }
    return proposer_propose_all(ca->o.proposer, x, on_granted, g, err);
}

static void join(struct ca *ca, struct sw_rpc_stream *s, const Swarm__V1__JoinRequest *req,
                 const char *addr)
{
    struct grant *g = grant_new(ca, s);
    struct sw_err err;

    if (admit(ca, g, req, addr, &err) == 0) {
        sw_rpc_stream_set_cb(s, &grant_cb, g);
        return;
    }
    refuse_joiner(s, &err);
    sw_free(g);
}

/* A follower has the leader's answer. */
static void relay_done(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct grant *r = arg;

    if (r->stream != NULL) {
        if (err == NULL) {
            detach(r->stream);
            sw_rpc_reply(r->stream, bytes, len);
        } else {
            refuse_joiner(r->stream, err);
        }
    }
    sw_free(r);
}

static void relay(struct ca *ca, struct sw_rpc_stream *s, Swarm__V1__JoinRequest *req)
{
    Swarm__V1__JoinForward fwd = SWARM__V1__JOIN_FORWARD__INIT;
    struct grant *r = grant_new(ca, s);
    struct sw_err err;

    fwd.request = req;
    fwd.peer_addr = (char *)(uintptr_t)sw_rpc_stream_peer(s)->address;
    if (ca->o.forward(ca->o.arg, SWARM__V1__METHOD__METHOD_JOIN_FORWARD, &fwd.base, relay_done, r,
                      &err) == 0) {
        sw_rpc_stream_set_cb(s, &grant_cb, r);
        return;
    }
    sw_free(r);
    refuse(s, &err);
}

void ca_on_join(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__JoinRequest *req = NULL;
    struct ca *ca = arg;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__join_request__descriptor, bytes, len, &req, &err) < 0)
        refuse(s, &err);
    else if (ca->o.is_leader(ca->o.arg))
        join(ca, s, req, sw_rpc_stream_peer(s)->address);
    else
        relay(ca, s, req);
}

void ca_on_join_forward(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__JoinForward *fwd = NULL;
    struct ca *ca = arg;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__join_forward__descriptor, bytes, len, &fwd, &err) < 0) {
        refuse(s, &err);
    } else if (!ca->o.is_leader(ca->o.arg) || fwd->request == NULL) {
        (void)sw_err_set(&err, SW_E_NO_LEADER, "this manager does not lead");
        refuse(s, &err);
    } else {
        join(ca, s, fwd->request, fwd->peer_addr);
    }
}

/* ---- renewal --------------------------------------------------------------------------------- */

static int renew_node(struct grant *g, struct txn *x, struct view_node *node, struct sw_err *err)
{
    const ProtobufCBinaryData *wish =
        g->renewal->fresh.len > 0 ? &g->renewal->fresh : &g->renewal->request;
    Swarm__V1__Node *n = txn_edit_node(x, node);
    Swarm__V1__NodeCertificate *c = n->certificate;
    enum sw_role role;
    int r;

    if (c == NULL)
        return sw_err_set(err, SW_E_INTERNAL, "the node has no certificate to renew");
    cert_status_note_use(g->ca->o.view, c, &g->peer);
    role = n->role == SWARM__V1__NODE_ROLE__MANAGER ? SW_ROLE_MANAGER : SW_ROLE_WORKER;
    r = issue(g->ca, g, wish, role, c->serial + 1, err);
    if (r < 0)
        return r;
    c->serial = g->cert.serial;
    c->not_before_ns = (uint64_t)g->cert.not_before_ns;
    /* A revocation must outlast every certificate issued, even if the cluster's expiry period was
     * shortened. */
    c->not_after_ns = SW_MAX(c->not_after_ns, (uint64_t)g->cert.not_after_ns);
    pb_set_bytes(&c->next_static_key, g->cert.static_key, SW_KEY_BYTES);
    return 0;
}

/* Checks the node's current state, because the caller's key may have been revoked since it
 * connected. */
static int renew(struct grant *g, struct sw_err *err)
{
    struct ca *ca = g->ca;
    struct view_node *n = view_node_by_id(ca->o.view, g->node_id.b);
    struct txn *x;

    if (n == NULL)
        return sw_err_set(err, SW_E_PERMISSION, "this node was removed from the swarm");
    if (cert_status_verify(ca->o.view, n->n, &g->peer, err) < 0)
        return err->code;
    g->node_key = n->o->key;
    x = txn_new(proposer_keys(ca->o.proposer), sw_now_ns(), proposer_random());
    if (renew_node(g, x, n, err) < 0) {
        txn_free(x);
        return err->code;
    }
    return proposer_propose_all(ca->o.proposer, x, on_granted, g, err);
}

void ca_on_renew(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct ca *ca = arg;
    struct grant *g = grant_new(ca, s);
    struct sw_err err;
    int r;

    if (!ca->o.is_leader(ca->o.arg))
        r = sw_err_set(&err, SW_E_NO_LEADER, "this manager does not lead");
    else
        r = pb_unpack(&swarm__v1__renew_request__descriptor, bytes, len, &g->renewal, &err);
    if (r == 0 && renew(g, &err) == 0) {
        sw_rpc_stream_set_cb(s, &grant_cb, g);
        return;
    }
    refuse(s, &err);
    grant_free(g);
}

/* ---- a node that leaves or could not join ---------------------------------------------------- */

static void on_withdrawn(void *arg, uint64_t index, const struct sw_err *err)
{
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct grant *g = arg;

    (void)index;
    if (g->stream != NULL && err->code != 0)
        refuse(g->stream, err);
    if (g->stream != NULL && err->code == 0) {
        detach(g->stream);
        sw_rpc_reply_msg(g->stream, &empty.base);
    }
    sw_free(g);
}

static bool is_wanted_as_manager(const struct view_node *n)
{
    return n->n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER;
}

static bool has_other_manager(const struct view *v, const struct view_node *n)
{
    view_each_manager(other, v)
    {
        if (other != n && other->n->manager != nullptr && is_wanted_as_manager(other))
            return true;
    }
    return false;
}

/* As in Docker, the record stays until "node rm", or until the machine joins again. A manager is demoted, so that
 * manager/leader/roles.c removes it from Raft while it still votes. */
static int note_leave(struct ca *ca, struct grant *g, const struct view_node *n, struct sw_err *err)
{
    const struct view *v = ca->o.view;
    Swarm__V1__Node *copy;
    struct txn *x;

    if (is_wanted_as_manager(n) && !has_other_manager(v, n))
        return sw_err_set(err, SW_E_PRECONDITION, "the node is the last manager");
    log_info("node has left node=%s", n->o->id);
    x = txn_new(proposer_keys(ca->o.proposer), sw_now_ns(), proposer_random());
    copy = txn_edit_node(x, n);
    copy->status->reason = NODE_REASON(LEFT);
    pb_set_string(&copy->status->message, "has left the swarm");
    if (is_wanted_as_manager(n)) {
        copy->spec->desired_role = SWARM__V1__NODE_ROLE__WORKER;
        copy->spec_base = n->n->meta->version;
        /* Every demotion writes the cluster, so that the second of two at once is repeated and counts again. */
        (void)txn_edit(x, view_object(v, view_cluster(v)->meta->key));
    }
    return proposer_propose_all(ca->o.proposer, x, on_withdrawn, g, err);
}

static int withdraw(struct ca *ca, struct grant *g, struct sw_err *err)
{
    const struct view_node *n = view_node_by_id(ca->o.view, g->node_id.b);
    struct txn *x;

    if (!ca->o.is_leader(ca->o.arg))
        return sw_err_set(err, SW_E_NO_LEADER, "this manager does not lead");
    if (n == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "the node is not a member");
    if (!node_was_never_here(n->n))
        return note_leave(ca, g, n, err);
    log_info("node=%s could not finish joining: its record goes", n->o->id);
    x = txn_new(proposer_keys(ca->o.proposer), sw_now_ns(), proposer_random());
    node_remove(x, ca->o.view, n, sw_now_ns());
    return proposer_propose_all(ca->o.proposer, x, on_withdrawn, g, err);
}

void ca_on_leave(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct grant *g = grant_new(arg, s);
    struct sw_err err;

    (void)bytes;
    (void)len;
    if (withdraw(arg, g, &err) == 0) {
        sw_rpc_stream_set_cb(s, &grant_cb, g);
        return;
    }
    sw_free(g);
    refuse(s, &err);
}

/* ---- checks ---------------------------------------------------------------------------------- */

int ca_verify(const struct view *view, struct sw_rpc_peer *peer, struct sw_err *err)
{
    const struct view_node *n;

    if (peer->kind == SW_RPC_ANONYMOUS)
        return 0;
    if (view_cluster(view) == NULL)
        return peer->role == SW_ROLE_MANAGER && !peer->outdated
                   ? 0
                   : sw_err_set(err, SW_E_UNAVAILABLE, "this manager is still joining");
    n = view_node_by_id(view, peer->node_id.b);
    if (n == NULL)
        return sw_node_list_not_member(peer, err);
    return cert_status_verify(view, n->n, peer, err);
}

int ca_token(const struct view *view, enum sw_role role, char out[SW_TOKEN_CHARS + 1],
             struct sw_err *err)
{
    const Swarm__V1__Cluster *c = view_cluster(view);
    const ProtobufCBinaryData *secret;
    struct sw_token token;
    struct sw_root root;
    int r;

    if (c == NULL || c->root_ca == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the cluster is not ready yet");
    r = sw_root_decode(&root, c->root_ca->root_record.data, c->root_ca->root_record.len, err);
    if (r < 0)
        return r;
    secret = role == SW_ROLE_MANAGER ? &c->root_ca->manager_token_secret
                                     : &c->root_ca->worker_token_secret;
    if (secret->len != SW_TOKEN_SECRET_BYTES)
        return sw_err_set(err, SW_E_CORRUPT, "the cluster's join token is damaged");
    memcpy(token.digest, root.digest, sizeof(token.digest));
    memcpy(token.secret, secret->data, sizeof(token.secret));
    sw_token_format(&token, out);
    sw_wipe(&token, sizeof(token));
    return 0;
}
