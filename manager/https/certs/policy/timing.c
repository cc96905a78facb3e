/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/policy/timing.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "proto/pb.h"

#define SHORT_LIVED_MS (10 * CERT_DAY_MS)
#define WEEK_MS        (7 * CERT_DAY_MS)

/* Let's Encrypt pauses a name after about 1,000 consecutive failed validations. */
#define MANY_FAILURES 48

/* A token bucket that allows at most 100 + 180 orders in any 3 hours. */
#define BUDGET_BURST       100
#define BUDGET_INTERVAL_MS CERT_MINUTE_MS

int64_t cert_renewal_ms(const Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsKeyPair *p = r->issued;
    const Swarm__V1__AcmeRenewalInfo *info = r->renewal_info;
    int64_t lifetime_ms = p->not_after_ms - p->not_before_ms;
    int64_t at_ms = p->not_after_ms - lifetime_ms / (lifetime_ms < SHORT_LIVED_MS ? 2 : 3);
    /* A window can end after the certificate does. */
    int64_t end_ms = info != NULL ? SW_MIN(info->end_ms, p->not_after_ms - lifetime_ms / 6) : 0;
    /* A wrong clock, or a window that is always in the past, must not cause a loop of orders. */
    int64_t min_age_ms = SW_MAX(SW_MIN(lifetime_ms / 10, CERT_HOUR_MS), 5 * CERT_SECOND_MS);

    if (info != NULL && info->start_ms < end_ms) { /* every leader picks the same random point */
        uint64_t random = sw_hash_bytes(p->fingerprint, strlen(p->fingerprint));

        at_ms = info->start_ms + (int64_t)(random % (uint64_t)(end_ms - info->start_ms));
    }
    return SW_MAX(at_ms, p->stored_ms + min_age_ms);
}

int64_t cert_sharing_end_ms(const Swarm__V1__TlsKeyPair *p)
{
    return p->not_after_ms - (p->not_after_ms - p->not_before_ms) / 8;
}

int64_t cert_retry_after_ms(const Swarm__V1__AcmeReply *reply)
{
    return SW_MIN(reply->retry_after_s * CERT_SECOND_MS, WEEK_MS);
}

static int64_t longest_delay_ms(const Swarm__V1__TlsBackoff *b)
{
    return b != NULL && b->failures >= MANY_FAILURES ? 12 * CERT_HOUR_MS : CERT_HOUR_MS;
}

static int64_t delay_ms(const Swarm__V1__TlsBackoff *b, const Swarm__V1__AcmeReply *reply)
{
    bool temporary = reply->outcome == SWARM__V1__ACME_REPLY__OUTCOME__FAILED ||
                     reply->outcome == SWARM__V1__ACME_REPLY__OUTCOME__ACCOUNT_INVALID;
    int64_t longest_ms = temporary ? CERT_HOUR_MS : longest_delay_ms(b);
    int64_t ms = temporary ? 2 * CERT_SECOND_MS : CERT_MINUTE_MS;

    if (reply->outcome == SWARM__V1__ACME_REPLY__OUTCOME__RATE_LIMITED && reply->retry_after_s == 0)
        return longest_ms;
    for (uint32_t i = 1; i < b->failures && ms < longest_ms; i++)
        ms *= 3;
    return SW_MAX(SW_MIN(ms, longest_ms), cert_retry_after_ms(reply));
}

void cert_backoff_add(Swarm__V1__TlsBackoff **b, const Swarm__V1__AcmeReply *reply, int64_t now_ms)
{
    if (*b == NULL) {
        *b = pb_new(&swarm__v1__tls_backoff__descriptor);
        (*b)->since_ms = now_ms;
    }
    (*b)->failures++;
    (*b)->retry_ms = now_ms + delay_ms(*b, reply);
    pb_set_string(&(*b)->error, reply->error);
}

int64_t cert_backoff_end_ms(const Swarm__V1__TlsBackoff *b)
{
    return b != NULL ? b->retry_ms : 0;
}

bool cert_backoff_is_lasting(const Swarm__V1__TlsBackoff *b)
{
    return b != NULL && b->retry_ms - b->since_ms >= CERT_MINUTE_MS;
}

void cert_history_add(size_t *n, int64_t **times, int64_t now_ms)
{
    if (*n >= CERT_HISTORY_MAX)
        memmove(*times, *times + 1, --*n * sizeof(**times));
    sw_array_grow(*times, *n, 1);
    (*times)[(*n)++] = now_ms;
}

int64_t cert_order_allowed_ms(const Swarm__V1__TlsName *r)
{
    if (r->n_failed_validations_ms < CERT_HISTORY_MAX)
        return r->retry_after_ms;
    return SW_MAX(r->retry_after_ms, r->failed_validations_ms[0] + CERT_HOUR_MS);
}

int64_t cert_manual_renewal_allowed_ms(const Swarm__V1__TlsName *r)
{
    return r->n_issuances_ms < CERT_HISTORY_MAX ? 0 : r->issuances_ms[0] + WEEK_MS;
}

int64_t cert_unchecked_validation_ms(const Swarm__V1__TlsName *r)
{
    if (r->ignore_check || r->backoff == NULL || r->n_failed_validations_ms == 0)
        return 0;
    return r->failed_validations_ms[r->n_failed_validations_ms - 1] + longest_delay_ms(r->backoff);
}

void cert_budget_limit(Swarm__V1__TlsIssuers *s, int64_t now_ms)
{
    s->order_budget_ms = SW_MIN(s->order_budget_ms, now_ms + BUDGET_BURST * BUDGET_INTERVAL_MS);
}

int64_t cert_budget_allowed_ms(const Swarm__V1__TlsIssuers *s)
{
    return s->order_budget_ms - (BUDGET_BURST - 1) * BUDGET_INTERVAL_MS;
}

void cert_budget_spend(Swarm__V1__TlsIssuers *s, int64_t now_ms)
{
    s->order_budget_ms = SW_MAX(s->order_budget_ms, now_ms) + BUDGET_INTERVAL_MS;
}
