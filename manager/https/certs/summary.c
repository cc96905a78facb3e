/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/summary.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"
#include "manager/https/certs/chain.h"
#include "manager/https/certs/policy/timing.h"
#include "manager/view/resource/holds.h"

#define ADDED_WARNING_MS (14 * CERT_DAY_MS)
#define CA_WARNING_MS    (90 * CERT_DAY_MS)

struct cert_time_text cert_time_text(int64_t ms)
{
    struct cert_time_text t;

    sw_rfc3339(ms / 1000 * SW_NS_PER_S, t.s);
    return t;
}

__attribute__((format(printf, 3, 4))) static void
set_problem(struct cert_summary *s, int64_t since_ms, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(s->problem, sizeof(s->problem), fmt, ap);
    va_end(ap);
    sw_text_repair(s->problem);
    s->since_ms = since_ms;
}

static bool is_reached(struct cert_summary *s, int64_t at_ms, int64_t now_ms)
{
    if (at_ms > now_ms && (s->due_ms == 0 || at_ms < s->due_ms))
        s->due_ms = at_ms;
    return at_ms <= now_ms;
}

/* Without ACME, "cert rm" would leave a public site with a certificate that browsers reject. */
static const char *replacement_advice(const Swarm__V1__TlsName *r)
{
    if (r->any_host)
        return "after you have given each host a route, because none is issued for the route '*'";
    return r->directory[0] != '\0' ? "to have one issued" : "to use the cluster's own CA";
}

static void check_added(const Swarm__V1__TlsIssuers *issuers, const Swarm__V1__TlsName *r,
                        int64_t now_ms, struct cert_summary *s)
{
    const Swarm__V1__TlsKeyPair *p = s->pair;
    int64_t warning_ms =
        p->not_after_ms - SW_MIN((p->not_after_ms - p->not_before_ms) / 4, ADDED_WARNING_MS);

    if (p->generation < issuers->generation)
        set_problem(s, issuers->generation_ms,
                    "a node that was removed by force may have the key of the added certificate: "
                    "revoke it, and run 'swarm cert add' with a new one");
    else if (p->defect[0] != '\0')
        set_problem(s, p->stored_ms, "clients may reject the added certificate: %s; %s", p->defect,
                    cert_added_defect_advice(p));
    else if (is_reached(s, warning_ms, now_ms))
        set_problem(s, warning_ms,
                    "the added certificate %s at %s: replace it with 'swarm cert add', or run "
                    "'swarm cert rm' %s",
                    is_reached(s, p->not_after_ms, now_ms) ? "expired" : "expires",
                    cert_time_text(p->not_after_ms).s, replacement_advice(r));
}

static void check_removed(const Swarm__V1__TlsName *r, int64_t now_ms, struct cert_summary *s)
{
    set_problem(
        s, s->pair->removed_ms,
        "the route '*' still uses the removed certificate, which %s at %s: add a route for %s "
        "to have it replaced, or run 'swarm cert rm' again to use the default certificate",
        is_reached(s, s->pair->not_after_ms, now_ms) ? "expired" : "expires",
        cert_time_text(s->pair->not_after_ms).s, r->name);
}

static void check_cluster_ca(const Swarm__V1__TlsIssuers *issuers, int64_t now_ms,
                             struct cert_summary *s)
{
    int64_t warning_ms = issuers->ca->not_after_ms - CA_WARNING_MS;

    if (issuers->ca_exposed_ms != 0)
        set_problem(s, issuers->ca_exposed_ms,
                    "a manager that was removed by force has the key of the cluster's CA: run "
                    "'swarm cert ca --rotate', and give the clients the new root");
    else if (is_reached(s, warning_ms, now_ms))
        set_problem(s, warning_ms,
                    "the cluster's CA is valid only until %s: run 'swarm cert ca --rotate'",
                    cert_time_text(issuers->ca->not_after_ms).s);
}

static const char *failure_prefix(const struct cert_summary *s, bool valid)
{
    if (!valid)
        return "no valid certificate";
    return s->pair->removed_ms != 0 ? "the removed certificate is served until it is replaced"
                                    : "the certificate cannot be renewed";
}

static void check_issued(const Swarm__V1__TlsIssuers *issuers, const Swarm__V1__TlsName *r,
                         int64_t now_ms, struct cert_summary *s)
{
    bool valid = s->pair != NULL && !is_reached(s, s->pair->not_after_ms, now_ms);
    const char *http_error = r->order != NULL ? r->order->http_error : "";
    const char *prefix = failure_prefix(s, valid);

    if (r->obstacle[0] != '\0')
        set_problem(s, r->obstacle_ms, "%s: %s", prefix, r->obstacle);
    /* While the certificate is valid, nobody has to act on an outage of a few seconds. */
    else if (r->backoff != NULL && (!valid || cert_backoff_is_lasting(r->backoff)))
        set_problem(s, r->backoff->since_ms, "%s: %s%s%s", prefix,
                    r->check_error[0] != '\0' ? r->check_error : r->backoff->error,
                    http_error[0] != '\0' ? CERT_HTTP_FAILS_TOO : "", http_error);
    else if (!valid && s->pair != NULL)
        set_problem(s, s->pair->not_after_ms, "the certificate has expired, and is being renewed");
    else if (valid && s->pair->defect[0] != '\0' && s->pair->removed_ms == 0)
        set_problem(s, s->pair->stored_ms,
                    "clients may reject the CA's certificate: %s; correct the CA or add its root "
                    "to --acme-ca, and run 'swarm cert renew'",
                    s->pair->defect);
    else if (valid && cert_is_from_cluster_ca(s->pair) && issuers->ca != NULL)
        check_cluster_ca(issuers, now_ms, s);
}

/* @p is the summary's pair. */
static const char *state_of(const struct view *v, const Swarm__V1__TlsName *r,
                            const Swarm__V1__TlsKeyPair *p, int64_t now_ms)
{
    const bool added = cert_has_added(r) || cert_serves_removed(r);

    if (!added && !r->in_use)
        return "unused";
    if (p != NULL && p->not_after_ms <= now_ms)
        return "expired";
    if (!added && r->obstacle[0] != '\0' && holds_is_held(v, HOLD_CERTIFICATES))
        return "held";
    if (p == NULL)
        return "pending";
    if (!added && (r->renew || r->order != NULL || r->backoff != NULL || p->removed_ms != 0))
        return "renewing";
    return p->defect[0] != '\0' ? "defective" : "valid";
}

static const char *source_of(const Swarm__V1__TlsName *r)
{
    if (cert_has_added(r))
        return "added";
    if (cert_serves_removed(r))
        return "removed";
    if (r->issued == NULL)
        return "";
    if (cert_is_from_cluster_ca(r->issued))
        return cert_is_temporary(r) ? "temporary" : "cluster";
    return r->issued->removed_ms != 0 ? "removed" : "acme";
}

void cert_summary_of_record(const struct view *v, const Swarm__V1__TlsName *r, int64_t now_ms,
                            struct cert_summary *out)
{
    const Swarm__V1__TlsKeyPair *issued = cert_is_temporary(r) ? NULL : r->issued;
    const bool added = cert_has_added(r);
    const bool removed = cert_serves_removed(r);
    const Swarm__V1__TlsKeyPair *p = added || removed ? r->added : issued;

    *out = (struct cert_summary){ .pair = p,
                                  .source = source_of(r),
                                  .state = state_of(v, r, p, now_ms) };
    if (added)
        check_added(cert_issuers(v), r, now_ms, out);
    else if (removed)
        check_removed(r, now_ms, out);
    else if (r->in_use)
        check_issued(cert_issuers(v), r, now_ms, out);
    if (out->problem[0] == '\0' && cert_backoff_is_lasting(r->revoke_backoff))
        set_problem(out, r->revoke_backoff->since_ms,
                    "an earlier certificate, whose key a removed node has, cannot be revoked: %s",
                    r->revoke_backoff->error);
}

void cert_summary_of_host(const struct view *v, const char *host, int64_t now_ms,
                          struct cert_summary *out)
{
    const Swarm__V1__TlsKeyPair *default_pair = cert_issuers(v)->default_pair;
    const Swarm__V1__TlsName *r = cert_added_for_host(v, host);

    if (r == NULL)
        r = cert_record(v, host);
    if (strcmp(host, SW_ROUTE_ANY_HOST) == 0 && default_pair != NULL)
        *out = (struct cert_summary){ .pair = default_pair, .source = "default", .state = "valid" };
    else if (cert_record_is_listed(r))
        cert_summary_of_record(v, r, now_ms, out);
    else
        *out = (struct cert_summary){ .source = "", .state = "pending" };
}

static void set_text(json_t *o, const char *member, const char *s)
{
    if (s[0] != '\0')
        (void)json_object_set_new(o, member, json_string(s));
}

json_t *cert_record_json(const struct view *v, const Swarm__V1__TlsName *r, int64_t now_ms)
{
    int64_t retry_ms = SW_MAX(cert_backoff_end_ms(r->backoff), cert_order_allowed_ms(r));
    const Swarm__V1__TlsName *wildcard = cert_renewed_with(v, r);
    json_t *j = json_object();
    struct cert_summary s;

    cert_summary_of_record(v, r, now_ms, &s);
    set_text(j, "Name", r->name);
    set_text(j, "State", s.state);
    set_text(j, "Source", s.source);
    if (s.pair != NULL) {
        set_text(j, "Issuer", s.pair->issuer_name);
        set_text(j, "Fingerprint", s.pair->fingerprint);
        set_text(j, "NotBefore", cert_time_text(s.pair->not_before_ms).s);
        set_text(j, "NotAfter", cert_time_text(s.pair->not_after_ms).s);
        set_text(j, "Wildcard", s.pair->wildcard);
    }
    if (wildcard != NULL && wildcard->issued != NULL && !cert_is_temporary(wildcard))
        set_text(j, "RenewAt", cert_time_text(cert_renewal_ms(wildcard)).s);
    else if (r->in_use && r->issued != NULL && s.pair != NULL && s.pair->removed_ms == 0)
        set_text(j, "RenewAt", cert_time_text(cert_renewal_ms(r)).s);
    if (r->in_use && retry_ms > now_ms)
        set_text(j, "NextAttemptAt", cert_time_text(retry_ms).s);
    if (r->backoff != NULL) {
        (void)json_object_set_new(j, "Failures", json_integer(r->backoff->failures));
        set_text(j, "LastError", r->backoff->error);
    }
    set_text(j, "Problem", s.problem);
    return j;
}
