/* SPDX-License-Identifier: Apache-2.0
 * name.c - what one name needs next: a new certificate, a revocation, the removal of a TXT record, or
 * the CA's renewal information. */
#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/https/certs/settings.h"
#include "proto/pb.h"

#define REPLACED_MAX     8
#define CLEANUP_ATTEMPTS 10                   /* a leftover TXT record does no harm */
#define REVOKE_DELAY_MS  (5 * CERT_SECOND_MS) /* for the proxies to get the replacement */
#define ORDER_MAX_AGE_MS (7 * CERT_DAY_MS)
#define INFO_POLL_MS     (6 * CERT_HOUR_MS) /* RFC 9773, 4.3.3 */

/* Return: element @i of a repeated message field, which is removed from it. */
static void *take_at(size_t *n, void *array, size_t i)
{
    void **items = array;
    void *item = items[i];

    memmove(items + i, items + i + 1, (--*n - i) * sizeof(*items));
    return item;
}

static bool is_exposed(const struct cert_context *c, const Swarm__V1__TlsKeyPair *p)
{
    return p->generation < cert_issuers(c->view)->generation;
}

/* Return: the index of the next certificate to revoke; r->n_replaced if there is none. */
static size_t first_exposed(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    size_t i = 0;

    while (i < r->n_replaced && !is_exposed(c, r->replaced[i]))
        i++;
    return i;
}

void cert_name_retire(Swarm__V1__TlsName *r)
{
    if (r->issued != NULL && r->issued->directory[0] != '\0')
        pb_add(&r->n_replaced, &r->replaced, sw_steal(r->issued));
    if (r->n_replaced > REPLACED_MAX)
        pb_free(take_at(&r->n_replaced, r->replaced, 0));
    pb_free(sw_steal(r->issued));
    pb_free(sw_steal(r->renewal_info));
}

static void forget_failures(Swarm__V1__TlsName *r)
{
    pb_free(sw_steal(r->backoff));
    pb_set_string(&r->check_error, "");
}

/* From COMPLETE on, the CA may have issued the certificate, so that order is always finished. */
static void cancel_order(Swarm__V1__TlsName *r)
{
    if (r->order != NULL && r->order->stage != CERT_STAGE(COMPLETE))
        cert_order_end(r);
}

/* After a trial with another CA, such as a staging server, the earlier certificate is served again. */
static void reinstate(const struct cert_context *c, Swarm__V1__TlsName *r)
{
    if (r->issued == NULL || strcmp(r->issued->directory, r->directory) == 0)
        return;
    for (size_t i = r->n_replaced; i-- > 0;) {
        if (strcmp(r->replaced[i]->directory, r->directory) == 0 &&
            !is_exposed(c, r->replaced[i])) {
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
    if (r->issued != NULL && r->issued->stored_ms > c->now_ms + CERT_HOUR_MS) {
        r->issued->stored_ms = c->now_ms;
        r->renew |= r->issued->not_before_ms > c->now_ms;
        pb_free(sw_steal(r->renewal_info));
    }
    if (r->backoff != NULL &&
        r->backoff->retry_ms > SW_MAX(r->retry_after_ms, c->now_ms + CERT_DAY_MS))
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

static void drop_obsolete(struct cert_context *c, Swarm__V1__TlsName *r)
{
    if (r->order != NULL && r->order->generation < cert_issuers(c->view)->generation)
        cancel_order(r);
    if (r->order != NULL && cert_is_due(c, r->order->stage_ms + ORDER_MAX_AGE_MS))
        cert_order_end(r);
    if (!r->in_use && r->issued != NULL &&
        (is_exposed(c, r->issued) || cert_is_due(c, r->issued->not_after_ms)))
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

    if (r->directory[0] != '\0')
        return strcmp(r->issued->directory, r->directory) != 0;
    return r->issued->directory[0] == '\0' && ca != NULL &&
           strcmp(r->issued->ca_fingerprint, ca->fingerprint) != 0;
}

static bool needs_certificate(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    return r->in_use && (r->issued == NULL || r->renew || is_exposed(c, r->issued) ||
                         has_other_issuer(c, r) || cert_is_due(c, cert_renewal_ms(r)));
}

static Swarm__V1__AcmeRequest *sign(struct cert_context *c, const Swarm__V1__TlsName *r,
                                    const char **obstacle)
{
    const Swarm__V1__TlsIssuers *issuers = cert_issuers(c->view);
    Swarm__V1__AcmeRequest *q;

    if (issuers->ca_backoff != NULL)
        *obstacle = issuers->ca_backoff->error;
    if (issuers->ca == NULL || !cert_is_due(c, cert_backoff_end_ms(r->backoff)))
        return NULL;
    q = cert_request_new(c, CERT_STEP(SIGN), r->name);
    q->pair = pb_clone(issuers->ca);
    return q;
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

static Swarm__V1__AcmeRequest *revoke(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    size_t i = first_exposed(c, r);
    Swarm__V1__AcmeRequest *q;

    if (i == r->n_replaced || !cert_is_due(c, cert_backoff_end_ms(r->revoke_backoff)) ||
        (r->issued != NULL && !cert_is_due(c, r->issued->stored_ms + REVOKE_DELAY_MS)))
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
    Swarm__V1__AcmeRequest *q;

    follow_settings(c, r);
    correct_future_times(c, r);
    drop_obsolete(c, r);
    q = obtain(c, r);
    if (q != NULL || c->held)
        return q;
    q = revoke(c, r);
    if (q == NULL)
        q = clean_up(c, r);
    return q != NULL ? q : ask_renewal_info(c, r);
}

/* True if the CA may have issued a certificate for the order of @r, and the account can still fetch it. */
static bool must_finish_order(const struct cert_context *c, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__AcmeAccount *account = cert_issuers(c->view)->account;

    return r->order != NULL && r->order->stage == CERT_STAGE(COMPLETE) &&
           r->order->stage_ms > c->now_ms - ORDER_MAX_AGE_MS &&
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

    return !cert_record_is_listed(r) && r->order == NULL && r->n_replaced == 0 &&
           r->n_stale_txt == 0 && cert_is_due(c, r->retry_after_ms) &&
           (n == 0 || cert_is_due(c, r->failed_validations_ms[n - 1] + CERT_HOUR_MS));
}

/* ---- replies --------------------------------------------------------------------------------- */

static void on_issued(const struct cert_context *c, Swarm__V1__TlsName *r,
                      const Swarm__V1__AcmeRequest *q, const Swarm__V1__TlsKeyPair *pair)
{
    cert_name_retire(r);
    r->issued = pb_clone(pair);
    r->issued->stored_ms = c->now_ms;
    r->issued->generation = q->order != NULL ? q->order->generation : q->generation;
    pb_set_string(&r->issued->directory, r->directory);
    if (q->step == CERT_STEP(SIGN))
        pb_set_string(&r->issued->ca_fingerprint, q->pair->fingerprint);
    else
        cert_history_add(&r->n_issuances_ms, &r->issuances_ms, c->now_ms);
    r->renew = r->ignore_check = false;
    forget_failures(r);
    cert_order_end(r);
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
    if (reply->outcome == CERT_OUTCOME(OK) &&
        (q->step == CERT_STEP(SIGN) || q->step == CERT_STEP(COMPLETE_ORDER)))
        on_issued(c, r, q, reply->pair);
    else if (q->step == CERT_STEP(SIGN))
        cert_backoff_add(&r->backoff, reply, c->now_ms);
    else if (q->step == CERT_STEP(REVOKE))
        on_revoked(c, r, q, reply);
    else if (q->step == CERT_STEP(CLEANUP))
        on_cleaned_up(c, r, reply);
    else if (q->step == CERT_STEP(RENEWAL_INFO))
        on_renewal_info(c, r, reply);
    else
        cert_order_apply(c, r, q, reply);
}
