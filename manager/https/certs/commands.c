/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/commands.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/settings.h"
#include "manager/https/certs/summary.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"

#define CLOCK_SKEW_MS (5 * CERT_MINUTE_MS)

int cert_add(const struct view *v, const Swarm__V1__TlsKeyPair *pair, int64_t now_ms, struct txn *x,
             struct sw_err *err)
{
    if (pair->not_after_ms <= now_ms)
        return sw_err_set(err, SW_E_INVALID, "the certificate expired at %s",
                          cert_time_text(pair->not_after_ms).s);
    if (pair->not_before_ms > now_ms + CLOCK_SKEW_MS)
        return sw_err_set(err, SW_E_INVALID, "the certificate is not valid before %s",
                          cert_time_text(pair->not_before_ms).s);
    for (size_t i = 0; i < pair->n_names; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *r = cert_record_copy(v, pair->names[i]);

        pb_free(r->added);
        r->added = pb_clone(pair);
        r->added->generation = cert_issuers(v)->generation;
        r->added->stored_ms = now_ms;
        cert_record_put(v, x, r);
    }
    return 0;
}

static void remove_added(const struct view *v, const Swarm__V1__TlsKeyPair *pair, int64_t now_ms,
                         struct txn *x)
{
    for (size_t i = 0; i < pair->n_names; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *r = cert_record_copy(v, pair->names[i]);

        if (!cert_has_added(r) || strcmp(r->added->fingerprint, pair->fingerprint) != 0)
            continue;
        r->added->removed_ms = now_ms;
        if (view_cluster(v)->https != NULL)
            cert_record_put(v, x, r);
        else /* there is no planner to delete it */
            cert_record_delete(v, x, r->name);
    }
}

static int not_found(const char *name, struct sw_err *err)
{
    return sw_err_set(err, SW_E_NOT_FOUND, "no such certificate: %.253s", name);
}

int cert_remove(const struct view *v, const char *name, int64_t now_ms, struct txn *x,
                struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *r = cert_record_copy(v, name);

    if (!cert_record_is_listed(r))
        return not_found(name, err);
    if (cert_has_added(r)) {
        remove_added(v, r->added, now_ms, x);
        return 0;
    }
    if (cert_serves_removed(r)) {
        r->added->withdrawn = true;
        cert_record_put(v, x, r);
        return 0;
    }
    /* Otherwise the wildcard of a domain that was given up would be a problem as long as "*" exists. */
    if (r->any_host && (r->backoff != NULL || r->obstacle[0] != '\0'))
        r->in_use = r->any_host = false;
    if (r->in_use && r->issued != NULL && r->issued->removed_ms != 0) {
        r->issued->withdrawn = true;
        cert_record_put(v, x, r);
        return 0;
    }
    if (r->in_use)
        return sw_err_set(err, SW_E_CONFLICT,
                          "a route uses the certificate of %s: remove the route, or replace the "
                          "certificate with 'swarm cert renew'",
                          name);
    cert_name_retire(r);
    cert_record_put(v, x, r);
    return 0;
}

static int check_limits(const struct view *v, const Swarm__V1__TlsName *r, int64_t now_ms,
                        struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeSettings *settings = cert_settings_load(v);
    int64_t allowed_ms = cert_order_allowed_ms(r);

    if (settings->ca[0] == '\0' && r->backoff == NULL)
        allowed_ms = SW_MAX(allowed_ms, cert_manual_renewal_allowed_ms(r));
    if (allowed_ms <= now_ms)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the CA's rate limits allow the next request for %s at %s", r->name,
                      cert_time_text(allowed_ms).s);
}

static void end_backoff(Swarm__V1__TlsBackoff *b, int64_t now_ms)
{
    if (b != NULL)
        b->retry_ms = SW_MIN(b->retry_ms, now_ms);
}

int cert_renew(const struct view *v, const char *name, int64_t now_ms, struct txn *x,
               struct sw_err *err)
{
    const Swarm__V1__TlsName *wildcard = cert_renewed_with(v, cert_record(v, name));
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TlsName *r = cert_record_copy(v, wildcard != NULL ? wildcard->name : name);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsIssuers *issuers = pb_clone(cert_issuers(v));

    if (cert_added_for_host(v, name) != NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%.253s has an added certificate: replace it with 'swarm cert add'",
                          name);
    if (!cert_record_is_listed(r))
        return not_found(name, err);
    if (!r->in_use)
        return sw_err_set(err, SW_E_PRECONDITION, "no route uses %s", name);
    if (check_limits(v, r, now_ms, err) < 0)
        return err->code;
    r->renew = r->ignore_check = true;
    end_backoff(r->backoff, now_ms);
    end_backoff(r->temporary_backoff, now_ms);
    if (r->order != NULL)
        r->order->poll_ms = 0;
    cert_record_put(v, x, r);
    if (issuers->account_backoff != NULL || issuers->ca_backoff != NULL) {
        end_backoff(issuers->account_backoff, now_ms);
        end_backoff(issuers->ca_backoff, now_ms);
        cert_issuers_put(v, x, issuers);
    }
    return 0;
}

int cert_rotate_ca(const struct view *v, struct txn *x, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsIssuers *issuers = pb_clone(cert_issuers(v));

    if (https_settings(v) == NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "HTTPS is not enabled: run 'swarm https enable'");
    pb_free(sw_steal(issuers->ca));
    pb_free(sw_steal(issuers->ca_backoff));
    cert_issuers_put(v, x, issuers);
    return 0;
}
