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
};

/** cert_context_load() - read the settings and the hold from c->view. */
void cert_context_load(struct cert_context *c);
/** cert_context_fini() - release what that has allocated. */
void cert_context_fini(struct cert_context *c);
/** cert_is_due() - true if @at_ms has been reached. Otherwise it is noted in c->due_ms. */
bool cert_is_due(struct cert_context *c, int64_t at_ms);
/** cert_request_new() - a request for @step, with the settings and the account if it needs them. */
Swarm__V1__AcmeRequest *cert_request_new(const struct cert_context *c,
                                         Swarm__V1__AcmeRequest__Step step, const char *name);

/** cert_issuers_decide(), cert_issuers_apply() - the cluster's CA and the account, in c->next_issuers. */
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

/** cert_order_decide() - begin or continue an order. @obstacle is set to a borrowed text if that is not
 * possible. */
Swarm__V1__AcmeRequest *cert_order_decide(struct cert_context *c, Swarm__V1__TlsName *r,
                                          const char **obstacle);
/** cert_order_apply() - for every reply to such a step, except the one with the certificate. */
void cert_order_apply(struct cert_context *c, Swarm__V1__TlsName *r,
                      const Swarm__V1__AcmeRequest *q, const Swarm__V1__AcmeReply *reply);
/** cert_order_end() - forget the order, if there is one, and schedule the removal of its TXT record. */
void cert_order_end(Swarm__V1__TlsName *r);

#endif
