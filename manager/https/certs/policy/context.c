/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/https/certs/settings.h"
#include "manager/view/resource/holds.h"
#include "proto/pb.h"

void cert_context_load(struct cert_context *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;

    cert_context_fini(c);
    c->settings = cert_settings_load(c->view);
    if (c->settings->url[0] == '\0')
        pb_set_string(&c->settings->url, cert_directory(c->settings));
    if (cert_dns_token(c->view, c->settings, &c->dns_token, &c->dns_error) == 0)
        sw_buf_puts(&all, c->dns_token);
    if (pb_pack(c->settings, &all) < 0)
        sw_out_of_memory();
    c->settings_hash = sw_hash_bytes(sw_buf_str(&all), all.len);
    c->held = holds_is_held(c->view, HOLD_CERTIFICATES);
}

void cert_context_fini(struct cert_context *c)
{
    pb_free(sw_steal(c->settings));
    sw_free(sw_steal(c->dns_token));
}

bool cert_is_due(struct cert_context *c, int64_t at_ms)
{
    if (at_ms > c->now_ms && (c->due_ms == 0 || at_ms < c->due_ms))
        c->due_ms = at_ms;
    return at_ms <= c->now_ms;
}

bool cert_is_exposed(const struct cert_context *c, const Swarm__V1__TlsKeyPair *p)
{
    return p->generation < cert_issuers(c->view)->generation;
}

/* swarm-acme parses what servers send, so each step gets only the secrets that it needs. */
Swarm__V1__AcmeRequest *cert_request_new(const struct cert_context *c,
                                         Swarm__V1__AcmeRequest__Step step, const char *name)
{
    const Swarm__V1__TlsIssuers *issuers = cert_issuers(c->view);
    Swarm__V1__AcmeRequest *q = pb_new(&swarm__v1__acme_request__descriptor);
    bool as_account = step == CERT_STEP(REGISTER) || step == CERT_STEP(CREATE_ORDER) ||
                      step == CERT_STEP(COMPLETE_ORDER);

    q->step = step;
    q->generation = issuers->generation;
    pb_set_string(&q->name, name);
    if (as_account && issuers->account != NULL)
        q->account = pb_clone(issuers->account);
    if (as_account || step == CERT_STEP(RENEWAL_INFO) || step == CERT_STEP(REVOKE)) {
        q->settings = pb_clone(c->settings);
        if (step != CERT_STEP(REGISTER))
            pb_set_bytes(&q->settings->eab_key, NULL, 0);
    }
    if (step == CERT_STEP(PRESENT) || step == CERT_STEP(CLEANUP))
        pb_set_string(&q->dns_token, c->dns_token);
    return q;
}
