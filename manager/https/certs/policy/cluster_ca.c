/* SPDX-License-Identifier: Apache-2.0
 * cluster_ca.c - certificates that the cluster's own CA signs. */
#include <string.h>

#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "proto/pb.h"

Swarm__V1__AcmeRequest *cert_sign_request(struct cert_context *c, const char *name,
                                          const Swarm__V1__TlsBackoff *backoff)
{
    const Swarm__V1__TlsKeyPair *ca = cert_issuers(c->view)->ca;
    const int64_t retry_ms = cert_backoff_end_ms(backoff);
    Swarm__V1__AcmeRequest *q;

    /* A longer delay is from a clock that was ahead. */
    if (ca == NULL || (retry_ms <= c->now_ms + CERT_DAY_MS && !cert_is_due(c, retry_ms)))
        return NULL;
    q = cert_request_new(c, CERT_STEP(SIGN), name);
    q->pair = pb_clone(ca);
    return q;
}

Swarm__V1__TlsKeyPair *cert_signed_new(const struct cert_context *c,
                                       const Swarm__V1__AcmeRequest *q,
                                       const Swarm__V1__AcmeReply *reply)
{
    Swarm__V1__TlsKeyPair *p = pb_clone(reply->pair);

    p->stored_ms = c->now_ms;
    p->generation = q->generation;
    pb_set_string(&p->directory, "");
    pb_set_string(&p->ca_fingerprint, q->pair->fingerprint);
    return p;
}

bool cert_signed_is_due(struct cert_context *c, Swarm__V1__TlsKeyPair *p)
{
    const Swarm__V1__TlsKeyPair *ca = cert_issuers(c->view)->ca;
    Swarm__V1__TlsName holder = SWARM__V1__TLS_NAME__INIT;

    holder.issued = p;
    return p == NULL || cert_is_exposed(c, p) ||
           (ca != NULL && strcmp(p->ca_fingerprint, ca->fingerprint) != 0) ||
           p->stored_ms > c->now_ms + CERT_HOUR_MS || cert_is_due(c, cert_renewal_ms(&holder));
}
