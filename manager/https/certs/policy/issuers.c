/* SPDX-License-Identifier: Apache-2.0
 * issuers.c - create the cluster's CA and the default certificate, and register the ACME account.
 *
 * No request goes to a CA until a name needs the account. A key is committed before the CA sees it. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/route.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"

#define DEFAULT_NAME SW_PROXY_SERVICE ".invalid" /* of no host (RFC 6761, 6.4) */

static bool needs_key(const Swarm__V1__TlsIssuers *s)
{
    return s->account->key[0] == '\0' ||
           (s->account->generation < s->generation && s->account->next_key[0] == '\0');
}

static bool is_registered(const struct cert_context *c, const Swarm__V1__TlsIssuers *s)
{
    const Swarm__V1__AcmeAccount *a = s->account;

    return a != NULL && !needs_key(s) && a->next_key[0] == '\0' && a->url[0] != '\0' &&
           strcmp(a->directory, c->settings->url) == 0 && strcmp(a->email, c->settings->email) == 0;
}

bool cert_account_require(struct cert_context *c)
{
    Swarm__V1__TlsIssuers *s = c->next_issuers;

    if (s->account == NULL) {
        s->account = pb_new(&swarm__v1__acme_account__descriptor);
        pb_set_string(&s->account->directory, c->settings->url);
    }
    return is_registered(c, cert_issuers(c->view));
}

Swarm__V1__AcmeRequest *cert_issuers_decide(struct cert_context *c)
{
    Swarm__V1__TlsIssuers *s = c->next_issuers;
    Swarm__V1__AcmeRequest *q;

    if (https_settings(c->view) == NULL)
        return NULL;
    if (s->settings_hash != c->settings_hash) {
        s->settings_hash = c->settings_hash;
        pb_free(sw_steal(s->account_backoff));
    }
    if (s->account != NULL && strcmp(s->account->directory, c->settings->url) != 0) {
        pb_free(sw_steal(s->account));
        s->order_budget_ms = 0;
    }
    /* Clients must be given a new root by hand, so it is never replaced automatically. */
    if (s->ca == NULL && cert_is_due(c, cert_backoff_end_ms(s->ca_backoff)))
        return cert_request_new(c, CERT_STEP(CREATE_CA),
                                view_object(c->view, view_cluster(c->view)->meta->key)->id);
    if (cert_signed_is_due(c, s->default_pair) &&
        (q = cert_sign_request(c, DEFAULT_NAME, s->default_backoff)) != NULL)
        return q;
    if (s->account == NULL || c->held || is_registered(c, s) ||
        !cert_is_due(c, cert_backoff_end_ms(s->account_backoff)))
        return NULL;
    return cert_request_new(c, needs_key(s) ? CERT_STEP(CREATE_KEY) : CERT_STEP(REGISTER), "");
}

static void apply_to_account(struct cert_context *c, const Swarm__V1__AcmeRequest *q,
                             const Swarm__V1__AcmeReply *reply)
{
    Swarm__V1__TlsIssuers *s = c->next_issuers;
    Swarm__V1__AcmeAccount *a = s->account;

    if (reply->outcome != CERT_OUTCOME(OK)) {
        cert_backoff_add(&s->account_backoff, reply, c->now_ms);
        if (reply->outcome == CERT_OUTCOME(ACCOUNT_INVALID))
            pb_free(sw_steal(s->account));
    } else if (q->step == CERT_STEP(CREATE_KEY)) {
        pb_set_string(a->key[0] == '\0' ? &a->key : &a->next_key, reply->key);
        a->generation = q->generation;
    } else {
        if (a->next_key[0] != '\0')
            pb_set_string(&a->key, a->next_key);
        pb_set_string(&a->next_key, "");
        pb_set_string(&a->url, reply->account_url);
        pb_set_string(&a->email, q->settings->email);
        pb_free(sw_steal(s->account_backoff));
    }
}

static void apply_to_default(struct cert_context *c, const Swarm__V1__AcmeRequest *q,
                             const Swarm__V1__AcmeReply *reply)
{
    Swarm__V1__TlsIssuers *s = c->next_issuers;

    if (reply->outcome != CERT_OUTCOME(OK)) {
        cert_backoff_add(&s->default_backoff, reply, c->now_ms);
        return;
    }
    pb_free(s->default_pair);
    s->default_pair = cert_signed_new(c, q, reply);
    pb_free(sw_steal(s->default_backoff));
}

void cert_issuers_apply(struct cert_context *c, const Swarm__V1__AcmeRequest *q,
                        const Swarm__V1__AcmeReply *reply)
{
    Swarm__V1__TlsIssuers *s = c->next_issuers;

    if (q->step == CERT_STEP(SIGN)) {
        apply_to_default(c, q, reply);
    } else if (q->step != CERT_STEP(CREATE_CA)) {
        apply_to_account(c, q, reply);
    } else if (reply->outcome != CERT_OUTCOME(OK)) {
        cert_backoff_add(&s->ca_backoff, reply, c->now_ms);
    } else {
        s->ca = pb_clone(reply->pair);
        s->ca_exposed_ms = 0;
        pb_free(sw_steal(s->ca_backoff));
    }
}
