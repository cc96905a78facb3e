/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/certificates.h"

#include <string.h>

#include "manager/https/certs/summary.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

/* Each host gets an entry of its own, even if it shares a wildcard certificate. A new host then
 * changes nothing for the others. */
Swarm__V1__HttpsCertificate *route_certificate(const struct view *v, const char *host)
{
    const Swarm__V1__TlsKeyPair *pair = cert_for_host(v, host);
    Swarm__V1__HttpsCertificate *c;

    if (pair == NULL)
        return NULL;
    c = pb_new(&swarm__v1__https_certificate__descriptor);
    pb_set_string(&c->name, host);
    /* Nodes that know no default certificate ignore an entry without hosts. */
    if (strcmp(host, SW_ROUTE_ANY_HOST) != 0)
        pb_add(&c->n_hosts, &c->hosts, sw_strdup(host));
    pb_set_string(&c->chain, pair->chain);
    pb_set_string(&c->key, pair->key);
    return c;
}

bool route_certificate_serves_any_host(const struct view *v, const char *name)
{
    const Swarm__V1__TlsName *r = cert_record(v, name);

    return r != NULL && (r->added != NULL || cert_is_wildcard_for_any_host(r));
}

static const Swarm__V1__AcmeOrder *order_of(const struct view *v, const Swarm__V1__Resource *r)
{
    const Swarm__V1__TlsName *record = resource_payload(v, r, &swarm__v1__tls_name__descriptor);

    return record != NULL ? record->order : NULL;
}

static void add_challenge(const struct view *v, const char *host, struct proxy_state *out)
{
    const Swarm__V1__AcmeOrder *order = cert_challenge_for_host(v, host);
    Swarm__V1__HttpsChallenge *c;

    if (order == NULL)
        return;
    c = pb_new(&swarm__v1__https_challenge__descriptor);
    pb_set_string(&c->token, order->token);
    pb_set_string(&c->key_authorization, order->key_authorization);
    proxy_state_set(out, PROXY_CHALLENGE, order->token, c);
}

/* That record also changes with every order, which concerns no other host. */
static bool changes_all_problems(const struct view *v, const struct view_change *c)
{
    const Swarm__V1__TlsIssuers *before, *after;

    if (!cert_issuers_changed(c))
        return holds_changed(c);
    before = resource_payload(v, c->before, &swarm__v1__tls_issuers__descriptor);
    after = cert_issuers(v);
    return before == NULL || before->generation != after->generation ||
           !pb_equal(before->default_pair, after->default_pair) ||
           !pb_equal(before->ca_backoff, after->ca_backoff) ||
           !pb_equal(before->account_backoff, after->account_backoff);
}

const char *route_certificates_note(const struct view *v, const struct view_change *c,
                                    struct proxy_state *out)
{
    const char *name = cert_changed_name(c);
    const Swarm__V1__AcmeOrder *old;

    if (name == NULL)
        return changes_all_problems(v, c) ? "*" : NULL;
    old = order_of(v, c->before);
    if (old != NULL)
        proxy_state_set(out, PROXY_CHALLENGE, old->token, NULL);
    add_challenge(v, name, out);
    return name;
}

bool route_challenges_load(const struct view *v, uint64_t *after, struct proxy_state *out)
{
    const Swarm__V1__Resource *r = resource_after(v, RESOURCE_CERTIFICATE, *after);

    if (r == NULL)
        return false;
    *after = r->meta->key;
    add_challenge(v, r->name, out);
    return true;
}
