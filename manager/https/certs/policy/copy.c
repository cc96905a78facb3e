/* SPDX-License-Identifier: Apache-2.0
 * copy.c - when a host uses a certificate that was not issued for it: that of a wildcard, or an added one
 * that the user has removed.
 *
 * The host's record gets a copy. Nothing that later happens to the source can thus leave the host without
 * a certificate. */
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/https/certs/settings.h"
#include "proto/pb.h"

#define WILDCARD_WAIT_MS CERT_HOUR_MS /* for the user to correct the DNS settings */
/* First certificates of the hosts below a failing wildcard. Let's Encrypt allows 50 for a domain, and
 * the wildcard needs one of them. */
#define FALLBACKS_PER_WEEK 20

static bool has_same(const Swarm__V1__TlsName *r, const Swarm__V1__TlsKeyPair *p)
{
    return r->issued != NULL && strcmp(r->issued->fingerprint, p->fingerprint) == 0;
}

static bool has_valid(struct cert_context *c, const Swarm__V1__TlsName *r)
{
    return r->issued != NULL && !cert_is_temporary(r) && !cert_is_due(c, r->issued->not_after_ms);
}

/* What the host has got since the removal was meant to replace it. */
static bool wants_removed(struct cert_context *c, const Swarm__V1__TlsName *r,
                          const Swarm__V1__TlsKeyPair *p)
{
    if (p == NULL || has_same(r, p))
        return false;
    if (r->issued == NULL)
        return true;
    return r->issued->stored_ms <= p->removed_ms && p->not_after_ms > c->now_ms &&
           (!has_valid(c, r) || r->issued->removed_ms != 0 ||
            (r->directory[0] != '\0' && strcmp(r->issued->directory, r->directory) != 0));
}

/* True if the certificate of @wildcard is as good as a new one for @r. */
static bool is_current(struct cert_context *c, const Swarm__V1__TlsName *r,
                       const Swarm__V1__TlsName *wildcard)
{
    const Swarm__V1__TlsKeyPair *p = wildcard->issued;

    return p != NULL && r->directory[0] != '\0' && strcmp(p->directory, r->directory) == 0 &&
           !cert_is_exposed(c, p) &&
           !cert_is_due(c, wildcard->in_use ? cert_sharing_end_ms(p) : cert_renewal_ms(wildcard));
}

static bool wants_wildcard(struct cert_context *c, const Swarm__V1__TlsName *r,
                           const Swarm__V1__TlsName *wildcard, bool needed)
{
    const Swarm__V1__TlsKeyPair *p = wildcard != NULL ? wildcard->issued : NULL;

    if (p == NULL || has_same(r, p) || cert_is_from_cluster_ca(p) || p->withdrawn ||
        (p->defect[0] != '\0' && has_valid(c, r)))
        return false;
    if (is_current(c, r, wildcard))
        return wildcard->in_use || (needed && !r->renew);
    /* The wildcard's route has served the host so far, which a temporary certificate would end. */
    return wildcard->in_use && !has_valid(c, r) && p->not_after_ms > c->now_ms &&
           (p->removed_ms == 0 || wants_removed(c, r, p));
}

const Swarm__V1__TlsKeyPair *cert_copy_source(struct cert_context *c, const Swarm__V1__TlsName *r,
                                              bool needed)
{
    const Swarm__V1__TlsName *wildcard = cert_wildcard_record(c->view, r->name);
    const Swarm__V1__TlsKeyPair *removed = cert_removed_for_host(c->view, r->name);

    if (wants_wildcard(c, r, wildcard, needed))
        return wildcard->issued;
    return wants_removed(c, r, removed) ? removed : NULL;
}

Swarm__V1__TlsKeyPair *cert_copy_new(const struct cert_context *c, const Swarm__V1__TlsName *r,
                                     const Swarm__V1__TlsKeyPair *source)
{
    Swarm__V1__TlsKeyPair *p = pb_clone(source);

    p->stored_ms = SW_MAX(c->now_ms, p->removed_ms + 1);
    p->withdrawn = false; /* that applies to one name */
    if (p->removed_ms == 0) {
        pb_set_string(&p->wildcard, cert_wildcard_record(c->view, r->name)->name);
        pb_set_string(&p->renewal_id, ""); /* an order for the host does not replace it */
    }
    return p;
}

bool cert_needs_removed(struct cert_context *c, const char *host)
{
    const Swarm__V1__TlsName *r = cert_record(c->view, host);

    return r == NULL || !r->in_use || wants_removed(c, r, cert_removed_for_host(c->view, host));
}

/* An order whose validation has failed may last for days, and is not counted. */
static bool has_fallbacks_left(const struct cert_context *c, const char *wildcard)
{
    unsigned n = c->new_orders;

    for (const Swarm__V1__TlsName *r = NULL;
         n < FALLBACKS_PER_WEEK && (r = cert_record_next(c->view, r)) != NULL;) {
        if (r->name[0] == '*' || !cert_name_covers(wildcard, r->name))
            continue;
        if (r->n_issuances_ms > 0)
            n += r->issuances_ms[0] > c->now_ms - 7 * CERT_DAY_MS;
        else
            n += r->order != NULL && r->n_failed_validations_ms == 0;
    }
    return n < FALLBACKS_PER_WEEK;
}

/* True if @r may order its own certificate, since @wildcard has been failing from @since_ms on. The rate
 * limits delay only a first certificate, so that none expires because of them. */
static bool may_fall_back(struct cert_context *c, const Swarm__V1__TlsName *r,
                          const Swarm__V1__TlsName *wildcard, int64_t since_ms)
{
    if (r->renew)
        return true;
    if (since_ms <= c->now_ms && !cert_is_due(c, since_ms + WILDCARD_WAIT_MS))
        return false;
    if (r->order != NULL || (r->issued != NULL && !cert_is_temporary(r)))
        return true;
    /* The wildcard's own attempt comes first when its rate limit ends. */
    if (!cert_is_due(c, wildcard->retry_after_ms) ||
        !cert_is_due(c, wildcard->retry_after_ms + 10 * CERT_MINUTE_MS))
        return false;
    if (c->settings->ca[0] != '\0' || has_fallbacks_left(c, wildcard->name))
        return true;
    (void)cert_is_due(c, c->now_ms + CERT_HOUR_MS);
    return false;
}

bool cert_awaits_wildcard(struct cert_context *c, const Swarm__V1__TlsName *r,
                          const char **obstacle)
{
    const Swarm__V1__TlsName *wildcard = cert_wildcard_record(c->view, r->name);
    const Swarm__V1__TlsBackoff *backoff;

    if (wildcard == NULL || !wildcard->in_use || c->settings->dns[0] == '\0' ||
        !cert_uses_acme(c->settings, wildcard->name) || is_current(c, r, wildcard))
        return false;
    backoff = wildcard->backoff;
    /* The wildcard's record may not have followed a change of the settings yet. */
    if (wildcard->settings_hash != c->settings_hash ||
        (!cert_backoff_is_lasting(backoff) && wildcard->obstacle[0] == '\0'))
        return true;
    if (may_fall_back(c, r, wildcard, backoff != NULL ? backoff->since_ms : wildcard->obstacle_ms))
        return false;
    (void)snprintf(c->obstacle, sizeof(c->obstacle),
                   "waiting for the certificate of %.253s, which fails: %.600s; 'swarm cert renew' "
                   "orders one for this host alone",
                   wildcard->name, backoff != NULL ? backoff->error : wildcard->obstacle);
    sw_text_repair(c->obstacle);
    *obstacle = c->obstacle;
    return true;
}

int64_t cert_copies_end_ms(const struct view *v, const char *name, const Swarm__V1__TlsKeyPair *p)
{
    int64_t end_ms = 0;

    if (name[0] != '*')
        return 0;
    for (const Swarm__V1__TlsName *r = NULL; (r = cert_record_next(v, r)) != NULL;) {
        if (!r->in_use || r->issued == NULL || !cert_name_covers(name, r->name))
            continue;
        if (has_same(r, p))
            return INT64_MAX;
        end_ms = SW_MAX(end_ms, r->issued->stored_ms);
    }
    return end_ms;
}
