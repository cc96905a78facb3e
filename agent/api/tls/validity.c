/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/validity.h"

#include <time.h>

/* Return: 0 if @t is malformed. */
static int64_t seconds_of(const ASN1_TIME *t)
{
    struct tm tm;

    return ASN1_TIME_to_tm(t, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

static void keep_earliest(struct tls_validity *v, const X509 *certificate)
{
    const struct tls_validity other = { seconds_of(X509_get0_notBefore(certificate)),
                                        seconds_of(X509_get0_notAfter(certificate)) };

    if (other.not_after_s != 0 && (v->not_after_s == 0 || other.not_after_s < v->not_after_s))
        *v = other;
}

struct tls_validity tls_validity_of_list(const struct stack_st_X509 *list)
{
    struct tls_validity v = { 0 };

    for (int i = 0; i < sk_X509_num(list); i++)
        keep_earliest(&v, sk_X509_value(list, i));
    return v;
}

struct tls_validity tls_validity_of_server(SSL_CTX *ctx)
{
    struct stack_st_X509 *intermediates = NULL;
    struct tls_validity v;

    (void)SSL_CTX_get0_chain_certs(ctx, &intermediates);
    v = tls_validity_of_list(intermediates);
    keep_earliest(&v, SSL_CTX_get0_certificate(ctx));
    return v;
}

struct tls_validity tls_validity_of_cas(SSL_CTX *ctx)
{
    struct stack_st_X509 *cas = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
    const struct tls_validity v = tls_validity_of_list(cas);

    sk_X509_pop_free(cas, X509_free);
    return v;
}
