/* SPDX-License-Identifier: Apache-2.0
 * policy.h - the decisions about one record. Pure, and private to manager/https/certs.
 *
 * A *_decide() function brings a copy of a record up to date and returns its next step, for pb_free(),
 * or NULL. That step may run only if the copy has not changed, so that it depends on committed state
 * alone. A *_apply() function enters a step's reply into the record from which the step was derived. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_POLICY_POLICY_H
#define SWARM_MANAGER_HTTPS_CERTS_POLICY_POLICY_H

#include "manager/https/certs/policy/timing.h"
#include "manager/view/view.h"

#define CERT_STEP(x)    SWARM__V1__ACME_REQUEST__STEP__##x
#define CERT_OUTCOME(x) SWARM__V1__ACME_REPLY__OUTCOME__##x
#define CERT_STAGE(x)   SWARM__V1__ACME_ORDER__STAGE__##x

struct cert_context {
    const struct view *view;
    Swarm__V1__AcmeSettings *settings; /* its url is cert_directory() */
    char *dns_token;                   /* NULL if it is needed but missing */
    struct sw_err dns_error;           /* why it is missing */
    uint64_t settings_hash;            /* includes the token */
    bool held;                         /* no request may leave the cluster */

    int64_t now_ms;
    Swarm__V1__TlsIssuers *next_issuers; /* a copy, which is committed together with the records */
    int64_t due_ms;                      /* when to decide about the record again; 0 for never */
    unsigned new_orders;               /* of hosts below a wildcard, which are not committed yet */
    char obstacle[4 * SW_ERR_MSG_MAX]; /* for cert_awaits_wildcard() */
};

/** cert_context_load() - read the settings and the hold from c->view. */
void cert_context_load(struct cert_context *c);
/** cert_context_fini() - release what that has allocated. */
void cert_context_fini(struct cert_context *c);
/** cert_is_due() - true if @at_ms has been reached. Otherwise it is noted in c->due_ms. */
bool cert_is_due(struct cert_context *c, int64_t at_ms);
/** cert_is_exposed() - true if a node that was removed by force may have the key of @p. */
bool cert_is_exposed(const struct cert_context *c, const Swarm__V1__TlsKeyPair *p);
/** cert_request_new() - a request for @step, with the settings and the account if it needs them. */
Swarm__V1__AcmeRequest *cert_request_new(const struct cert_context *c,
                                         Swarm__V1__AcmeRequest__Step step, const char *name);

/** cert_issuers_decide(), cert_issuers_apply() - the cluster's CA, the default certificate and the
 * account, in c->next_issuers. */
Swarm__V1__AcmeRequest *cert_issuers_decide(struct cert_context *c);
void cert_issuers_apply(struct cert_context *c, const Swarm__V1__AcmeRequest *q,
                        const Swarm__V1__AcmeReply *reply);
/** cert_account_require() - true if the account can be used. Otherwise it will be registered. */
bool cert_account_require(struct cert_context *c);

/** cert_name_decide(), cert_name_apply() - the record of a name, whose in_use the caller has set. */
Swarm__V1__AcmeRequest *cert_name_decide(struct cert_context *c, Swarm__V1__TlsName *r);
void cert_name_apply(struct cert_context *c, Swarm__V1__TlsName *r, const Swarm__V1__AcmeRequest *q,
                     const Swarm__V1__AcmeReply *reply);
/** cert_name_is_empty() - true if @r can be deleted. */
bool cert_name_is_empty(struct cert_context *c, const Swarm__V1__TlsName *r);
/** cert_name_retire() - stop serving r->issued, if there is one. */
void cert_name_retire(Swarm__V1__TlsName *r);

/** cert_copy_source() - the wildcard or removed certificate that is to replace r->issued now, borrowed
 * from the view; otherwise NULL. @needed tells whether @r would otherwise get a new certificate. */
const Swarm__V1__TlsKeyPair *cert_copy_source(struct cert_context *c, const Swarm__V1__TlsName *r,
                                              bool needed);
/** cert_copy_new() - a copy of that certificate, for pb_free(). */
Swarm__V1__TlsKeyPair *cert_copy_new(const struct cert_context *c, const Swarm__V1__TlsName *r,
                                     const Swarm__V1__TlsKeyPair *source);
/** cert_needs_removed() - true if @host, which a route needs, has not yet copied its removed
 * certificate or decided against it. */
bool cert_needs_removed(struct cert_context *c, const char *host);
/** cert_awaits_wildcard() - true if @r need not order a certificate, because a wildcard that covers it
 * is expected to get one. If that fails, @obstacle is set to its error, borrowed until the next call. */
bool cert_awaits_wildcard(struct cert_context *c, const Swarm__V1__TlsName *r,
                          const char **obstacle);
/** cert_copies_end_ms() - when the last host below the wildcard @name got another certificate than @p;
 * 0 if there is no such host; INT64_MAX if one still serves @p. */
int64_t cert_copies_end_ms(const struct view *v, const char *name, const Swarm__V1__TlsKeyPair *p);

/** cert_sign_request() - a request for a certificate for @name from the cluster's CA.
 * Return: release with pb_free(); NULL if the CA does not exist yet, or until @backoff, which may
 * be NULL, has ended. That time is then noted in c->due_ms. */
Swarm__V1__AcmeRequest *cert_sign_request(struct cert_context *c, const char *name,
                                          const Swarm__V1__TlsBackoff *backoff);
/** cert_signed_new() - the certificate in @reply to that request, for pb_free(). */
Swarm__V1__TlsKeyPair *cert_signed_new(const struct cert_context *c,
                                       const Swarm__V1__AcmeRequest *q,
                                       const Swarm__V1__AcmeReply *reply);
/** cert_signed_is_due() - true if the temporary or default certificate @p is NULL or must be replaced. */
bool cert_signed_is_due(struct cert_context *c, Swarm__V1__TlsKeyPair *p);

/** cert_order_decide() - begin or continue an order. @obstacle is set to a borrowed text if that is not
 * possible. */
Swarm__V1__AcmeRequest *cert_order_decide(struct cert_context *c, Swarm__V1__TlsName *r,
                                          const char **obstacle);
/** cert_order_apply() - for every reply to such a step, except the one with the certificate. */
void cert_order_apply(struct cert_context *c, Swarm__V1__TlsName *r,
                      const Swarm__V1__AcmeRequest *q, const Swarm__V1__AcmeReply *reply);
/** cert_order_end() - forget the order, if there is one, and schedule the removal of its TXT record. */
void cert_order_end(Swarm__V1__TlsName *r);
/** cert_order_blocks_txt() - true if @r uses the TXT record @name, so that @step, PRESENT or CLEANUP, must
 * not run for another value yet. */
bool cert_order_blocks_txt(const struct cert_context *c, const Swarm__V1__TlsName *r,
                           const char *name, Swarm__V1__AcmeRequest__Step step);

#endif
