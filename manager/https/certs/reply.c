/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/reply.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/rules/route.h"
#include "common/rules/shown_text.h"
#include "common/rules/tls/acme.h"
#include "common/rules/tls/pem.h"
#include "manager/https/certs/policy/policy.h"
#include "proto/pb.h"

static void set_shown(char **field, const char *s)
{
    char text[SW_ERR_MSG_MAX];

    (void)snprintf(text, sizeof(text), "%s", s);
    sw_shown_text(text, sizeof(text));
    pb_set_string(field, text);
}

Swarm__V1__AcmeReply *cert_reply_failed(const char *error)
{
    Swarm__V1__AcmeReply *reply = pb_new(&swarm__v1__acme_reply__descriptor);

    set_shown(&reply->error, error[0] != '\0' ? error : "the step failed");
    return reply;
}

/* A blank line would end an upload to HAProxy, which would then run the rest as commands. */
static bool is_canonical_pem(const char *text, const char *label)
{
    SW_CLEANUP(sw_pem_fini) struct sw_pem p = { .rest = text };
    SW_CLEANUP(sw_buf_fini) struct sw_buf again = SW_BUF_INIT;
    struct sw_err err;

    while (sw_pem_next(&p, &err) == 0)
        sw_pem_write(&again, label, &p.der);
    return again.len > 0 && strcmp(sw_buf_str(&again), text) == 0;
}

static bool is_time(int64_t ms)
{
    return ms > 0 && ms < INT64_MAX / SW_NS_PER_MS;
}

static bool is_pair(const Swarm__V1__TlsKeyPair *p)
{
    if (p == NULL)
        return false;
    for (size_t i = 0; i < p->n_names; i++) {
        if (!sw_route_is_host(p->names[i]))
            return false;
    }
    return is_canonical_pem(p->chain, "CERTIFICATE") && is_canonical_pem(p->key, "PRIVATE KEY") &&
           is_time(p->not_before_ms) && is_time(p->not_after_ms) &&
           sw_acme_is_token(p->fingerprint);
}

static bool is_order(const Swarm__V1__AcmeOrder *o)
{
    size_t n;

    if (o == NULL || o->url[0] == '\0' || !is_canonical_pem(o->key, "PRIVATE KEY") ||
        (o->txt != NULL &&
         (!sw_acme_is_record_name(o->txt->name) || !sw_acme_is_token(o->txt->value))))
        return false;
    n = strlen(o->token);
    return n == 0 ||
           (sw_acme_is_token(o->token) && strncmp(o->key_authorization, o->token, n) == 0 &&
            o->key_authorization[n] == '.' && sw_acme_is_token(o->key_authorization + n + 1));
}

static bool has_result(Swarm__V1__AcmeRequest__Step step, const Swarm__V1__AcmeReply *r)
{
    if (step == CERT_STEP(CREATE_KEY))
        return is_canonical_pem(r->key, "PRIVATE KEY");
    if (step == CERT_STEP(REGISTER))
        return r->account_url[0] != '\0';
    if (step == CERT_STEP(CREATE_ORDER))
        return is_order(r->order);
    if (step == CERT_STEP(CREATE_CA))
        return is_pair(r->pair);
    if (step == CERT_STEP(SIGN) || step == CERT_STEP(IMPORT) || step == CERT_STEP(COMPLETE_ORDER))
        return is_pair(r->pair) && r->pair->n_names > 0;
    return r->renewal_info == NULL ||
           (is_time(r->renewal_info->start_ms) && is_time(r->renewal_info->end_ms));
}

Swarm__V1__AcmeReply *cert_reply_decode(Swarm__V1__AcmeRequest__Step step, const uint8_t *bytes,
                                        size_t len)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeReply *reply = NULL;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__acme_reply__descriptor, bytes, len, &reply, &err) < 0 ||
        (reply->outcome == CERT_OUTCOME(OK) && !has_result(step, reply)))
        return cert_reply_failed("swarm-acme sent an invalid reply");
    if (reply->outcome != CERT_OUTCOME(OK)) {
        Swarm__V1__AcmeReply *failure = cert_reply_failed(reply->error);

        failure->outcome = reply->outcome;
        failure->retry_after_s = reply->retry_after_s;
        failure->challenge_failed = reply->challenge_failed;
        failure->expired = reply->expired;
        return failure;
    }
    pb_set_string(&reply->error, "");
    if (reply->pair != NULL) {
        set_shown(&reply->pair->issuer_name, reply->pair->issuer_name);
        set_shown(&reply->pair->defect, reply->pair->defect);
        set_shown(&reply->pair->warning, reply->pair->warning);
        pb_set_string(&reply->pair->wildcard, ""); /* only the leader sets these */
        reply->pair->removed_ms = 0;
        reply->pair->withdrawn = false;
    }
    return sw_steal(reply);
}
