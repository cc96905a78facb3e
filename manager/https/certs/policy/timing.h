/* SPDX-License-Identifier: Apache-2.0
 * timing.h - when to renew, when to try again, and the rate limits of CAs. Pure.
 *
 * The limits stay below those of Let's Encrypt: 5 failed validations for a name in an hour, 5
 * certificates for a name in a week, and 300 orders in 3 hours. Times are wall clock milliseconds. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_POLICY_TIMING_H
#define SWARM_MANAGER_HTTPS_CERTS_POLICY_TIMING_H

#include <stdbool.h>

#include "swarm/v1/certificate.pb-c.h"

#define CERT_SECOND_MS INT64_C(1000)
#define CERT_MINUTE_MS (60 * CERT_SECOND_MS)
#define CERT_HOUR_MS   (60 * CERT_MINUTE_MS)
#define CERT_DAY_MS    (24 * CERT_HOUR_MS)

#define CERT_HISTORY_MAX 4 /* failed validations in an hour, and issuances in a week */

/** cert_renewal_ms() - when r->issued, which must exist, is to be renewed. */
int64_t cert_renewal_ms(const Swarm__V1__TlsName *r);
/** cert_sharing_end_ms() - when the hosts that share the wildcard certificate @p stop relying on its
 * renewal. It is later than cert_renewal_ms(). */
int64_t cert_sharing_end_ms(const Swarm__V1__TlsKeyPair *p);

/** cert_retry_after_ms() - the delay that the server in @reply asked for, at most a week. */
int64_t cert_retry_after_ms(const Swarm__V1__AcmeReply *reply);
/** cert_backoff_add() - count the failure @reply in *@b, which is created if it is NULL. */
void cert_backoff_add(Swarm__V1__TlsBackoff **b, const Swarm__V1__AcmeReply *reply, int64_t now_ms);
/** cert_backoff_end_ms() - when the next attempt may be made; 0 if @b is NULL. */
int64_t cert_backoff_end_ms(const Swarm__V1__TlsBackoff *b);
/** cert_backoff_is_lasting() - true if @b, which may be NULL, is more than an outage of a few seconds. */
bool cert_backoff_is_lasting(const Swarm__V1__TlsBackoff *b);

/** cert_history_add() - append @now_ms to a repeated field, and keep the last CERT_HISTORY_MAX. */
void cert_history_add(size_t *n, int64_t **times, int64_t now_ms);
/** cert_order_allowed_ms() - from when the CA's limits allow a request for @r. */
int64_t cert_order_allowed_ms(const Swarm__V1__TlsName *r);
/** cert_manual_renewal_allowed_ms() - from when a renewal by hand leaves one for an emergency. */
int64_t cert_manual_renewal_allowed_ms(const Swarm__V1__TlsName *r);
/** cert_unchecked_validation_ms() - from when the CA may be asked although our own check fails. */
int64_t cert_unchecked_validation_ms(const Swarm__V1__TlsName *r);

/** cert_budget_limit() - correct a budget that was spent while a clock was ahead. */
void cert_budget_limit(Swarm__V1__TlsIssuers *s, int64_t now_ms);
/** cert_budget_allowed_ms() - from when the account may create another order. */
int64_t cert_budget_allowed_ms(const Swarm__V1__TlsIssuers *s);
/** cert_budget_spend() - count one order. */
void cert_budget_spend(Swarm__V1__TlsIssuers *s, int64_t now_ms);

#endif
