/* SPDX-License-Identifier: Apache-2.0
 * summary.h - the state of a certificate as users see it. Pure. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_SUMMARY_H
#define SWARM_MANAGER_HTTPS_CERTS_SUMMARY_H

#include <jansson.h>

#include "common/base/time.h"
#include "manager/https/certs/records.h"

#define CERT_PROBLEM_MAX 1024

struct cert_summary {
    /* Borrowed from the view. NULL if there is none yet or only a temporary one, which browsers reject. */
    const Swarm__V1__TlsKeyPair *pair;
    /* "added", "removed", "acme", "cluster" or "default"; without a pair, "temporary" or "" */
    const char *source;
    const char
        *state; /* "pending", "valid", "defective", "renewing", "expired", "held" or "unused" */
    char problem[CERT_PROBLEM_MAX]; /* what is wrong and what to do; "" if nothing */
    int64_t since_ms;               /* of the problem */
    int64_t due_ms;                 /* when the problem changes by itself; 0 for never */
};

struct cert_time_text {
    char s[SW_RFC3339_MAX];
};

/** cert_time_text() - @ms in the format of RFC 3339, in whole seconds. */
struct cert_time_text cert_time_text(int64_t ms);

/** cert_summary_of_record() - fill @out for the record @r. */
void cert_summary_of_record(const struct view *v, const Swarm__V1__TlsName *r, int64_t now_ms,
                            struct cert_summary *out);
/** cert_summary_of_host() - fill @out for the certificate of a route's @host. */
void cert_summary_of_host(const struct view *v, const char *host, int64_t now_ms,
                          struct cert_summary *out);
/** cert_record_json() - an element of GET /certificates, which has no key. Release it with
 * json_decref(). */
json_t *cert_record_json(const struct view *v, const Swarm__V1__TlsName *r, int64_t now_ms);

#endif
