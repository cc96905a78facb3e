/* SPDX-License-Identifier: Apache-2.0
 * renew.c - renew the node's certificate before or after it expires, and follow root CA rotations.
 *
 * The request normally goes through the session. A node that was off until its certificate expired
 * cannot open a session, so it calls the managers directly, and they recognize it as a member
 * (manager/daemon/manager_members.h). The same applies to a certificate that is not valid yet
 * because the issuer's clock was ahead. The wall clock can be set at any time, so it is polled.
 *
 * Each renewal certifies new keys, and their first use revokes the old ones
 * (manager/trust/ca/cert_status.h). They must therefore be on disk before they are used. A node that
 * cannot write to its disk keeps its old keys. */
#include <string.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/net/netd/netd_client.h"
#include "common/base/time.h"
#include "common/io/backoff.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define PROBLEM_KIND "node-certificate"

#define CHECK_MS   20000
#define RETRY_MS   5000
#define REFUSED_MS 60000
#define ASK_MS     10000
#define ROUND_MS   1000

void renew_set_identity(struct member *m, struct sw_identity *id)
{
    sw_identity_unref(m->identity);
    m->identity = id;
    if (m->fetcher != NULL && id != NULL)
        image_fetcher_set_identity(m->fetcher, id);
    if (m->peers != NULL && id != NULL)
        sw_rpc_server_set_identity(m->peers, id);
}

void renew_check(void *arg)
{
    struct member *m = arg;
    int64_t now = sw_now_ns();

    m->renew_paused = false;
    if (m->identity == NULL)
        return;
    if (now >= m->renew_at_ns || !sw_cert_is_current(&m->identity->cert, now))
        renew_now(m);
    else
        sw_timer_start(&m->renew,
                       (uint64_t)SW_MIN((m->renew_at_ns - now) / SW_NS_PER_MS + 1, CHECK_MS));
}

void renew_schedule(struct member *m)
{
    m->renew_at_ns = sw_cert_renew_at(&m->identity->cert, sw_random_unit());
    if (!sw_cert_is_current(&m->identity->cert, sw_now_ns()))
        log_warn("the certificate of this node is not valid now: requesting a new one");
    sw_timer_start(&m->renew, 0);
}

static int follow(const struct member *m, const struct sw_trust_offer *offer, struct sw_trust *out,
                  struct sw_err *err)
{
    return sw_trust_follow(out, m->identity->roots, m->identity->n_roots, offer, err);
}

static bool has_same_trust(const struct sw_identity *id, const struct sw_trust *t)
{
    return id->n_roots == t->n_roots && id->succession.len == t->succession.len &&
           memcmp(id->roots[0].digest, t->roots[0].digest, SW_SHA256_BYTES) == 0 &&
           memcmp(id->succession.bytes, t->succession.bytes, t->succession.len) == 0;
}

void renew_update_roots(struct member *m, const Swarm__V1__SessionInfo *i)
{
    const struct sw_trust_offer offer = { i->n_roots, i->roots, i->succession };
    struct sw_identity *id = NULL;
    struct sw_trust trust;
    struct sw_err err;

    /* If the offered roots did not issue the current certificate, they are adopted with the next
     * one. */
    if (follow(m, &offer, &trust, &err) < 0 || has_same_trust(m->identity, &trust) ||
        sw_identity_certify(&id, m->identity, &m->identity->cert, &trust, &err) < 0)
        return;
    log_info("trusted roots changed count=%zu", trust.n_roots);
    renew_set_identity(m, id);
    if (member_files_save(&m->files, id, m->node, &err) < 0)
        log_error("%s", err.msg);
    manager_process_set_identity(m->manager);
    session_describe(m->session);
}

/* The sender of the reply need not be trusted: the certificate must be signed by a root that
 * descends from one that this node already trusts. */
static int install_certificate(struct member *m, const Swarm__V1__JoinReply *r, struct sw_err *err)
{
    SW_CLEANUP(sw_identity_unref_ptr) struct sw_identity *id = NULL;
    const struct sw_trust_offer offer = { r->n_roots, r->roots, r->succession };
    const uint64_t made_under = m->files.made_under;
    struct sw_trust trust;
    struct sw_cert cert;
    struct sw_err disk;
    bool fresh;

    if (sw_cert_decode(&cert, r->certificate.data, r->certificate.len, err) < 0 ||
        sw_cert_check_time(&cert, sw_now_ns(), err) < 0 || follow(m, &offer, &trust, err) < 0)
        return err->code;
    fresh = m->fresh != NULL && memcmp(cert.static_key, m->fresh->dh.public_key, SW_KEY_BYTES) == 0;
    if (sw_identity_certify(&id, fresh ? m->fresh : m->identity, &cert, &trust, err) < 0)
        return err->code;
    m->keeps_keys = false;
    if (fresh)
        m->files.made_under = m->files.lock;
    if (member_files_save(&m->files, id, m->node, &disk) < 0) {
        m->files.made_under = made_under;
        m->keeps_keys = fresh;
        if (fresh)
            return sw_err_set(err, disk.code, "%s", disk.msg);
        log_error("%s", disk.msg);
    }
    renew_set_identity(m, sw_steal(id));
    return 0;
}

int renew_sign_data_key(void *arg, Swarm__V1__NodeDataKey *key)
{
    const struct sw_identity *id = ((struct member *)arg)->identity;
    uint8_t msg[NETD_KEY_MSG_BYTES];

    netd_key_message(&id->cert.node_id, key->epoch, key->start_key.data, key->suites, msg);
    return sw_sign(&id->sign, NETD_KEY_DOMAIN, msg, sizeof(msg), key->signature.data);
}

/* A renewal is first tried long before, so most failures need nobody. */
static void note_failure(const struct sw_cert *cert, const struct sw_err *err)
{
    char until[SW_RFC3339_MAX];

    if (sw_now_ns() < cert->not_after_ns - (cert->not_after_ns - cert->not_before_ns) / 10)
        return;
    sw_rfc3339(cert->not_after_ns / SW_NS_PER_S * SW_NS_PER_S, until);
    problem_set(PROBLEM_KIND, 0, PROBLEM_WARNING,
                "the node's certificate is valid until %s and cannot be renewed: %s", until,
                err->msg);
}

static void on_renewed(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__JoinReply *r = NULL;
    struct member *m = arg;
    struct sw_err local = { 0 };

    m->renewing = false;
    if (m->state != MEMBER_IN)
        return;
    if (err != NULL)
        local = *err;
    else if (pb_unpack(&swarm__v1__join_reply__descriptor, bytes, len, &r, &local) == 0)
        (void)install_certificate(m, r, &local);
    sw_identity_unref(sw_steal(m->fresh));
    m->renew_paused = local.code != 0 && r != NULL;
    if (local.code != 0) {
        log_warn("certificate not renewed: %s", local.msg);
        note_failure(&m->identity->cert, &local);
        if (!sw_cert_is_current(&m->identity->cert, sw_now_ns()))
            m->trouble = local;
        /* A certificate that this node rejects, for example because of clock skew, has cost an
         * entry in the Raft log, so the retry comes later. */
        sw_timer_start(&m->renew, r != NULL && !m->keeps_keys ? REFUSED_MS : RETRY_MS);
        return;
    }
    log_info("certificate renewed role=%s serial=%llu", sw_role_name(m->identity->cert.role),
             (unsigned long long)m->identity->cert.serial);
    problem_clear(PROBLEM_KIND, 0);
    manager_process_set_identity(m->manager);
    m->renew_at_ns = sw_cert_renew_at(&m->identity->cert, sw_random_unit());
    /* not at once: with clock skew it may already be due again */
    sw_timer_start(&m->renew, CHECK_MS);
    promote_apply_role(m);
    if (session_sign_keys(m->session, renew_sign_data_key, m) < 0)
        log_error("no memory for the data plane's keys");
    session_renew(m->session); /* reconnect with the new certificate */
}

static void on_asked(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    ((struct member *)arg)->renewal = NULL;
    on_renewed(bytes, len, err, arg);
}

/* Renew without a session. This accepts managers whose own certificates have expired, which is safe
 * because install_certificate() verifies the reply against the trusted roots. */
static int ask_managers(struct member *m, const ProtobufCMessage *req, struct sw_err *err)
{
    struct ask_options o = { .loop = m->o.loop,
                             .identity = m->identity,
                             .node = &m->node,
                             .method = SWARM__V1__METHOD__METHOD_RENEW,
                             .msg = req,
                             .allow_outdated = true,
                             .limit_ms = ASK_MS,
                             .round_ms = ROUND_MS,
                             .done = on_asked,
                             .arg = m };

    return ask_start(&m->renewal, &o, err);
}

/* Write a certificate request for new keys to @out->data, which has SW_CERT_REQUEST_MAX bytes. */
static int make_fresh_request(struct member *m, ProtobufCBinaryData *out, struct sw_err *err)
{
    if (m->fresh == NULL && sw_identity_new(&m->fresh, err) < 0)
        return err->code;
    return sw_cert_request_make(&m->fresh->sign, &m->fresh->dh, out->data, &out->len, err);
}

void renew_now(struct member *m)
{
    Swarm__V1__RenewRequest req = SWARM__V1__RENEW_REQUEST__INIT;
    uint8_t wish[SW_CERT_REQUEST_MAX];
    uint8_t fresh[SW_CERT_REQUEST_MAX];
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_RENEW,
                                .deadline_ms = ASK_MS,
                                .msg = &req.base,
                                .done = on_renewed,
                                .arg = m };
    struct sw_err err;
    int r;

    if (m->state != MEMBER_IN || m->renewing || m->renew_paused)
        return;
    m->renew_at_ns = 0; /* stays due until a renewal succeeds */
    req.fresh.data = fresh;
    req.request.data = wish;
    r = sw_cert_request_make(&m->identity->sign, &m->identity->dh, wish, &req.request.len, &err);
    if (r == 0 && !m->keeps_keys)
        r = make_fresh_request(m, &req.fresh, &err);
    if (r == 0)
        r = session_is_up(m->session) ? session_call(m->session, &call, &err)
                                      : ask_managers(m, &req.base, &err);
    m->renewing = r == 0;
    if (r < 0)
        sw_timer_start(&m->renew, RETRY_MS);
}

void renew_stop(struct member *m)
{
    problem_clear(PROBLEM_KIND, 0);
    sw_timer_stop(&m->renew);
    sw_identity_unref(sw_steal(m->fresh));
    if (m->renewal != NULL) {
        ask_cancel(m->renewal);
        m->renewal = NULL;
        m->renewing = false;
    }
}
