/* SPDX-License-Identifier: Apache-2.0
 * name.c - what one name needs next: a new certificate, a revocation, the removal of a TXT record, or
 * the CA's renewal information. */
#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/https/certs/chain.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/https/certs/reply.h"
#include "manager/https/certs/settings.h"
#include "proto/pb.h"

#define REPLACED_MAX     8
#define CLEANUP_ATTEMPTS 10                   /* a leftover TXT record does no harm */
#define REVOKE_DELAY_MS  (5 * CERT_SECOND_MS) /* for the proxies to get the replacement */
#define ORDER_MAX_AGE_MS (7 * CERT_DAY_MS)
#define INFO_POLL_MS     (6 * CERT_HOUR_MS) /* RFC 9773, 4.3.3 */
#define DEFECT_RETRY_MS  (2 * CERT_DAY_MS)  /* the longest backoff: each attempt is an issuance */

/* Return: element @i of a repeated message field, which is removed from it. */
static void *take_at(size_t *n, void *array, size_t i)
{
    void **items = array;
    void *item = items[i];

    memmove(items + i, items + i + 1, (--*n - i) * sizeof(*items));
    return item;
}

/* Return: the index of the next certificate to revoke; r->n_replaced if there is none. */
static size_t first_exposed(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    size_t i = 0;

    while (i < r->n_replaced && !cert_is_exposed(c, r->replaced[i]))
        i++;
    return i;
}

/* @pair is owned. */
static void keep_for_revocation(Swarm__V1__TlsName *r, Swarm__V1__TlsKeyPair *pair)
{
    pb_add(&r->n_replaced, &r->replaced, pair);
    if (r->n_replaced > REPLACED_MAX)
        pb_free(take_at(&r->n_replaced, r->replaced, 0));
}

void cert_name_retire(Swarm__V1__TlsName *r)
{
    /* A wildcard certificate is revoked by the wildcard's own record. */
    if (r->issued != NULL && r->issued->directory[0] != '\0' && r->issued->wildcard[0] == '\0')
        keep_for_revocation(r, sw_steal(r->issued));
    pb_free(sw_steal(r->issued));
    pb_free(sw_steal(r->renewal_info));
}

static void forget_failures(Swarm__V1__TlsName *r)
{
    pb_free(sw_steal(r->backoff));
    pb_set_string(&r->check_error, "");
}

/* From COMPLETE on, the CA may have issued the certificate, unless it has reported a failure. */
static bool may_be_issued(const Swarm__V1__AcmeOrder *o)
{
    return o != NULL && o->stage == CERT_STAGE(COMPLETE) && !o->challenge_failed;
}

static void cancel_order(Swarm__V1__TlsName *r)
{
    if (!may_be_issued(r->order))
        cert_order_end(r);
}

/* After a trial with another CA, such as a staging server, the earlier certificate is served again. */
static void reinstate(const struct cert_context *c, Swarm__V1__TlsName *r)
{
    if (r->issued == NULL || strcmp(r->issued->directory, r->directory) == 0)
        return;
    for (size_t i = r->n_replaced; i-- > 0;) {
        if (strcmp(r->replaced[i]->directory, r->directory) == 0 &&
            r->replaced[i]->defect[0] == '\0' && r->replaced[i]->not_after_ms > c->now_ms &&
            !cert_is_exposed(c, r->replaced[i])) {
            Swarm__V1__TlsKeyPair *pair = take_at(&r->n_replaced, r->replaced, i);

            cert_name_retire(r);
            r->issued = pair;
            return;
        }
    }
}

/* A clock that was ahead leaves times that would delay the work, and from the cluster's CA a
 * certificate that is not valid yet. */
static void correct_future_times(const struct cert_context *c, Swarm__V1__TlsName *r)
{
    if (r->issued != NULL && !cert_is_temporary(r) &&
        r->issued->stored_ms > c->now_ms + CERT_HOUR_MS) {
        r->issued->stored_ms = c->now_ms;
        r->renew |= r->issued->not_before_ms > c->now_ms;
        pb_free(sw_steal(r->renewal_info));
    }
    if (r->backoff != NULL &&
        r->backoff->retry_ms > SW_MAX(r->retry_after_ms, c->now_ms + DEFECT_RETRY_MS))
        r->backoff->retry_ms = c->now_ms + CERT_HOUR_MS;
}

static const char *directory_for(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    return cert_uses_acme(c->settings, r->name) ? c->settings->url : "";
}

/* Corrected settings are tried at once, but the limits of the same CA still apply. */
static void follow_settings(const struct cert_context *c, Swarm__V1__TlsName *r)
{
    const char *directory = directory_for(c, r);

    if (r->settings_hash != c->settings_hash) {
        r->settings_hash = c->settings_hash;
        r->dns_rejected = false;
        forget_failures(r);
        cancel_order(r);
    }
    if (strcmp(r->directory, directory) != 0) {
        pb_set_string(&r->directory, directory);
        r->retry_after_ms = 0;
        r->n_failed_validations_ms = r->n_issuances_ms = 0;
        cert_order_end(r);
        reinstate(c, r);
    }
}

/* True if r->issued could serve a route that comes back. */
static bool is_worth_keeping(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    if (r->issued->removed_ms != 0 && cert_added_for_host(c->view, r->name) != NULL)
        return false;
    return !cert_is_temporary(r) && !cert_is_exposed(c, r->issued) &&
           !cert_is_due(c, r->issued->not_after_ms);
}

static void drop_obsolete(struct cert_context *c, Swarm__V1__TlsName *r)
{
    /* The backoff after a defective certificate presumes that the present one can stay. */
    if (r->backoff != NULL && r->backoff->after_defect && r->issued != NULL &&
        (cert_is_exposed(c, r->issued) || r->issued->withdrawn))
        forget_failures(r);
    if (r->order != NULL && r->order->generation < cert_issuers(c->view)->generation)
        cancel_order(r);
    if (r->order != NULL && cert_is_due(c, r->order->stage_ms + ORDER_MAX_AGE_MS))
        cert_order_end(r);
    if (!r->in_use && r->issued != NULL && !is_worth_keeping(c, r))
        cert_name_retire(r);
    for (size_t i = r->n_replaced; i-- > 0;) {
        if (cert_is_due(c, r->replaced[i]->not_after_ms))
            pb_free(take_at(&r->n_replaced, r->replaced, i));
    }
    if (first_exposed(c, r) == r->n_replaced)
        pb_free(sw_steal(r->revoke_backoff));
    for (size_t i = r->n_stale_txt; i-- > 0;) {
        /* A CA may give a new order the challenge of one that was abandoned. */
        if (strcmp(r->stale_txt[i]->provider, c->settings->dns) != 0 ||
            (r->order != NULL && pb_equal(r->stale_txt[i], r->order->txt)))
            pb_free(take_at(&r->n_stale_txt, r->stale_txt, i));
    }
}

/* When ACME is switched off, its certificates are served until they are due, since browsers trust them. */
static bool has_other_issuer(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsKeyPair *ca = cert_issuers(c->view)->ca;

    if (r->issued->removed_ms != 0)
        return true;
    if (r->directory[0] != '\0')
        return strcmp(r->issued->directory, r->directory) != 0;
    return r->issued->directory[0] == '\0' && ca != NULL &&
           strcmp(r->issued->ca_fingerprint, ca->fingerprint) != 0;
}

static int64_t renewal_ms(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsName *wildcard = cert_wildcard_record(c->view, r->name);

    if (r->issued->wildcard[0] != '\0' && wildcard != NULL && wildcard->in_use)
        return cert_sharing_end_ms(r->issued);
    return cert_renewal_ms(r);
}

static bool needs_certificate(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    return r->in_use && (r->issued == NULL || r->renew || cert_is_exposed(c, r->issued) ||
                         has_other_issuer(c, r) || cert_is_due(c, renewal_ms(c, r)));
}

static void copy_certificate(struct cert_context *c, Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsKeyPair *source =
        r->in_use ? cert_copy_source(c, r, needs_certificate(c, r)) : NULL;

    if (source == NULL)
        return;
    cert_name_retire(r);
    r->issued = cert_copy_new(c, r, source);
    r->renew = false;
}

/* An expired certificate by ACME stays. It shows clients the true cause, and the leader's clock may be
 * wrong. */
static bool needs_temporary(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    if (!r->in_use || r->directory[0] == '\0')
        return false;
    if (r->issued == NULL || cert_is_temporary(r))
        return cert_signed_is_due(c, r->issued);
    return r->issued->removed_ms != 0 &&
           (r->issued->withdrawn || cert_is_due(c, r->issued->not_after_ms));
}

static Swarm__V1__AcmeRequest *sign_temporary(struct cert_context *c, Swarm__V1__TlsName *r)
{
    if (needs_temporary(c, r))
        return cert_sign_request(c, r->name, r->temporary_backoff);
    pb_free(sw_steal(r->temporary_backoff));
    return NULL;
}

static Swarm__V1__AcmeRequest *sign(struct cert_context *c, const Swarm__V1__TlsName *r,
                                    const char **obstacle)
{
    const Swarm__V1__TlsIssuers *issuers = cert_issuers(c->view);

    if (issuers->ca_backoff != NULL)
        *obstacle = issuers->ca_backoff->error;
    return cert_sign_request(c, r->name, r->backoff);
}

static Swarm__V1__AcmeRequest *obtain(struct cert_context *c, Swarm__V1__TlsName *r)
{
    bool needed = needs_certificate(c, r);
    Swarm__V1__AcmeRequest *q = NULL;
    const char *obstacle = "";

    if (!needed)
        cancel_order(r);
    if (!needed && r->order == NULL)
        forget_failures(r);
    else if (r->directory[0] != '\0')
        q = cert_order_decide(c, r, &obstacle);
    else
        q = sign(c, r, &obstacle);
    if (r->obstacle[0] == '\0' && obstacle[0] != '\0')
        r->obstacle_ms = c->now_ms;
    pb_set_string(&r->obstacle, obstacle);
    return q;
}

static Swarm__V1__AcmeRequest *request_revocation(struct cert_context *c,
                                                  const Swarm__V1__TlsName *r)
{
    size_t i = first_exposed(c, r);
    Swarm__V1__AcmeRequest *q;
    int64_t copies_ms;

    if (i == r->n_replaced || !cert_is_due(c, cert_backoff_end_ms(r->revoke_backoff)) ||
        (r->issued != NULL && !cert_is_due(c, r->issued->stored_ms + REVOKE_DELAY_MS)))
        return NULL;
    copies_ms = cert_copies_end_ms(c->view, r->name, r->replaced[i]);
    if (copies_ms == INT64_MAX || !cert_is_due(c, copies_ms + REVOKE_DELAY_MS))
        return NULL;
    q = cert_request_new(c, CERT_STEP(REVOKE), r->name);
    q->pair = pb_clone(r->replaced[i]);
    if (strcmp(q->pair->directory, q->settings->url) != 0) {
        pb_set_string(&q->settings->url, q->pair->directory);
        pb_set_string(&q->settings->ca, "");
    }
    return q;
}

static Swarm__V1__AcmeRequest *clean_up(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    Swarm__V1__AcmeRequest *q;

    if (r->n_stale_txt == 0 || c->dns_token == NULL ||
        cert_order_blocks_txt(c, r, r->stale_txt[0]->name, CERT_STEP(CLEANUP)) ||
        !cert_is_due(c, cert_backoff_end_ms(r->cleanup_backoff)))
        return NULL;
    q = cert_request_new(c, CERT_STEP(CLEANUP), r->name);
    q->txt = pb_clone(r->stale_txt[0]);
    return q;
}

static Swarm__V1__AcmeRequest *ask_renewal_info(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    Swarm__V1__AcmeRequest *q;

    if (!r->in_use || r->directory[0] == '\0' || needs_certificate(c, r) ||
        r->issued->renewal_id[0] == '\0' ||
        (r->renewal_info != NULL && !cert_is_due(c, r->renewal_info->poll_ms)))
        return NULL;
    q = cert_request_new(c, CERT_STEP(RENEWAL_INFO), r->name);
    q->pair = pb_new(&swarm__v1__tls_key_pair__descriptor);
    pb_set_string(&q->pair->renewal_id, r->issued->renewal_id);
    return q;
}

static Swarm__V1__AcmeRequest *decide(struct cert_context *c, Swarm__V1__TlsName *r)
{
    Swarm__V1__AcmeRequest *q, *cleanup;

    follow_settings(c, r);
    correct_future_times(c, r);
    drop_obsolete(c, r);
    copy_certificate(c, r);
    q = sign_temporary(c, r);
    if (q != NULL)
        return q;
    q = obtain(c, r);
    /* A hook that keeps one value for a name would otherwise delete the new one. */
    if (q != NULL && q->step == CERT_STEP(PRESENT) && (cleanup = clean_up(c, r)) != NULL) {
        pb_free(q);
        return cleanup;
    }
    if (q != NULL || c->held)
        return q;
    q = request_revocation(c, r);
    if (q == NULL)
        q = clean_up(c, r);
    return q != NULL ? q : ask_renewal_info(c, r);
}

/* True if the CA may have issued a certificate for the order of @r, and the account can still fetch it. */
static bool must_finish_order(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__AcmeAccount *account = cert_issuers(c->view)->account;

    return may_be_issued(r->order) && r->order->stage_ms > c->now_ms - ORDER_MAX_AGE_MS &&
           strcmp(r->directory, directory_for(c, r)) == 0 &&
           (account == NULL || strcmp(account->url, r->order->account_url) == 0);
}

/* Invariant 4. */
static void assert_only_exposed_key_is_revoked(const struct cert_context *c,
                                               const Swarm__V1__TlsName *r,
                                               const Swarm__V1__AcmeRequest *q)
{
    bool is_replaced = false;

    if (q == NULL || q->step != CERT_STEP(REVOKE))
        return;
    for (size_t i = 0; i < r->n_replaced; i++)
        is_replaced |= pb_equal(q->pair, r->replaced[i]);
    assert(is_replaced && q->pair->generation < cert_issuers(c->view)->generation);
}

Swarm__V1__AcmeRequest *cert_name_decide(struct cert_context *c, Swarm__V1__TlsName *r)
{
    const bool must_finish = must_finish_order(c, r);
    const bool must_serve = r->in_use && r->issued != NULL;
    Swarm__V1__AcmeRequest *q = decide(c, r);

    assert(!must_finish || must_finish_order(c, r)); /* invariant 2 */
    assert(!must_serve || r->issued != NULL); /* invariant 4: it is served until it is replaced */
    assert_only_exposed_key_is_revoked(c, r, q);
    return q;
}

/* Removing a route and adding it again must not reset the count of failed validations. */
bool cert_name_is_empty(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    size_t n = r->n_failed_validations_ms;

    return !cert_record_is_listed(r) && r->added == NULL && r->order == NULL &&
           r->n_replaced == 0 && r->n_stale_txt == 0 && cert_is_due(c, r->retry_after_ms) &&
           (n == 0 || cert_is_due(c, r->failed_validations_ms[n - 1] + CERT_HOUR_MS));
}

/* ---- replies --------------------------------------------------------------------------------- */

/* @pair is owned. */
static void set_issued(Swarm__V1__TlsName *r, Swarm__V1__TlsKeyPair *pair)
{
    cert_name_retire(r);
    r->issued = pair;
    r->renew = r->ignore_check = false;
    forget_failures(r);
    cert_order_end(r);
}

/* A temporary certificate leaves the order and its failures alone. */
static void on_signed(const struct cert_context *c, Swarm__V1__TlsName *r,
                      const Swarm__V1__AcmeRequest *q, const Swarm__V1__AcmeReply *reply)
{
    const bool temporary = r->directory[0] != '\0';

    if (reply->outcome != CERT_OUTCOME(OK)) {
        cert_backoff_add(temporary ? &r->temporary_backoff : &r->backoff, reply, c->now_ms);
    } else if (temporary) {
        cert_name_retire(r);
        r->issued = cert_signed_new(c, q, reply);
    } else {
        set_issued(r, cert_signed_new(c, q, reply));
    }
}

/* Return: until when r->issued is better than a new certificate with a defect; 0 if it is not. */
static int64_t refuses_defect_until_ms(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsKeyPair *p = r->issued;

    if (p == NULL || r->renew || cert_is_temporary(r) || cert_is_exposed(c, p) || p->withdrawn ||
        p->defect[0] != '\0')
        return 0;
    return p->not_after_ms - SW_MIN((p->not_after_ms - p->not_before_ms) / 8, CERT_DAY_MS);
}

/* @pair is owned. */
static void refuse_defective(const struct cert_context *c, Swarm__V1__TlsName *r,
                             Swarm__V1__TlsKeyPair *pair)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeReply *failure = cert_reply_failed("");

    sw_free(failure->error);
    failure->error =
        sw_asprintf("clients may reject the CA's new certificate: %s; correct the CA or "
                    "add its root to --acme-ca. 'swarm cert renew' accepts the next "
                    "certificate even with a defect",
                    pair->defect);
    forget_failures(r);
    cert_backoff_add(&r->backoff, failure, c->now_ms);
    r->backoff->retry_ms = SW_MIN(c->now_ms + DEFECT_RETRY_MS, refuses_defect_until_ms(c, r));
    r->backoff->after_defect = true;
    keep_for_revocation(r, pair);
    cert_order_end(r);
}

static void on_issued(struct cert_context *c, Swarm__V1__TlsName *r,
                      const Swarm__V1__AcmeRequest *q, const Swarm__V1__TlsKeyPair *received)
{
    Swarm__V1__TlsKeyPair *pair;

    cert_history_add(&r->n_issuances_ms, &r->issuances_ms, c->now_ms);
    if (received->not_after_ms <= c->now_ms && r->issued != NULL && !cert_is_temporary(r) &&
        r->issued->not_after_ms > c->now_ms) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__AcmeReply *refusal =
            cert_reply_failed("the CA sent a certificate that has expired: check the clocks");

        refusal->outcome = CERT_OUTCOME(REFUSED);
        cert_order_apply(c, r, q, refusal);
        return;
    }
    pair = pb_clone(received);
    pair->stored_ms = c->now_ms;
    pair->generation = q->order->generation;
    pb_set_string(&pair->directory, r->directory);
    (void)cert_complete_chain(pair, r->issued, c->now_ms);
    if (r->order->txt != NULL)
        r->dns_rejected = false;
    if (pair->defect[0] != '\0' && refuses_defect_until_ms(c, r) > c->now_ms)
        refuse_defective(c, r, pair);
    else
        set_issued(r, pair);
}

static void on_revoked(const struct cert_context *c, Swarm__V1__TlsName *r,
                       const Swarm__V1__AcmeRequest *q, const Swarm__V1__AcmeReply *reply)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsKeyPair *pair = NULL;
    size_t i = 0;

    while (strcmp(r->replaced[i]->fingerprint, q->pair->fingerprint) != 0)
        i++;
    pair = take_at(&r->n_replaced, r->replaced, i);
    if (reply->outcome == CERT_OUTCOME(OK))
        return;
    pb_add(&r->n_replaced, &r->replaced, sw_steal(pair)); /* the others are tried first */
    cert_backoff_add(&r->revoke_backoff, reply, c->now_ms);
}

static void on_cleaned_up(const struct cert_context *c, Swarm__V1__TlsName *r,
                          const Swarm__V1__AcmeReply *reply)
{
    if (reply->outcome != CERT_OUTCOME(OK)) {
        cert_backoff_add(&r->cleanup_backoff, reply, c->now_ms);
        if (r->cleanup_backoff->failures < CLEANUP_ATTEMPTS)
            return;
    }
    pb_free(take_at(&r->n_stale_txt, r->stale_txt, 0));
    pb_free(sw_steal(r->cleanup_backoff));
}

/* A failure keeps the previous window. It is no problem, since there is a rule without a window. */
static void on_renewal_info(const struct cert_context *c, Swarm__V1__TlsName *r,
                            const Swarm__V1__AcmeReply *reply)
{
    int64_t delay_ms = reply->retry_after_s > 0 ? cert_retry_after_ms(reply) : INFO_POLL_MS;

    if (r->renewal_info == NULL)
        r->renewal_info = pb_new(&swarm__v1__acme_renewal_info__descriptor);
    if (reply->renewal_info != NULL) {
        r->renewal_info->start_ms = reply->renewal_info->start_ms;
        r->renewal_info->end_ms = reply->renewal_info->end_ms;
    }
    r->renewal_info->poll_ms = c->now_ms + SW_MAX(SW_MIN(delay_ms, CERT_DAY_MS), CERT_MINUTE_MS);
}

void cert_name_apply(struct cert_context *c, Swarm__V1__TlsName *r, const Swarm__V1__AcmeRequest *q,
                     const Swarm__V1__AcmeReply *reply)
{
    if (q->step == CERT_STEP(SIGN))
        on_signed(c, r, q, reply);
    else if (q->step == CERT_STEP(COMPLETE_ORDER) && reply->outcome == CERT_OUTCOME(OK))
        on_issued(c, r, q, reply->pair);
    else if (q->step == CERT_STEP(REVOKE))
        on_revoked(c, r, q, reply);
    else if (q->step == CERT_STEP(CLEANUP))
        on_cleaned_up(c, r, reply);
    else if (q->step == CERT_STEP(RENEWAL_INFO))
        on_renewal_info(c, r, reply);
    else
        cert_order_apply(c, r, q, reply);
}
