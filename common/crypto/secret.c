/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/secret.h"

#include <assert.h>
#include <stdckdint.h>
#include <string.h>

#include <sodium.h>

/* The length stands before the bytes, so that free knows what to wipe. */
struct header {
    _Alignas(16) size_t n;
};

int sw_crypto_init(struct sw_err *err)
{
    if (sodium_init() < 0)
        return sw_err_set(err, SW_E_INTERNAL, "the machine gives no random numbers");
    return 0;
}

void *sw_secret_alloc(size_t n)
{
    struct header *h;
    size_t total;

    if (ckd_add(&total, n, sizeof(*h)))
        return NULL;
    h = sw_try_calloc(1, total);
    if (h == NULL)
        return NULL;
    h->n = n;
    return h + 1;
}

void sw_secret_free(void *p)
{
    struct header *h;

    if (p == NULL)
        return;
    h = (struct header *)p - 1;
    sodium_memzero(h + 1, h->n);
    sw_free(h);
}

void sw_secret_free_ptr(void *pp)
{
    void *p;

    memcpy(&p, pp, sizeof(p));
    sw_secret_free(p);
}

void sw_wipe(void *p, size_t n)
{
    sodium_memzero(p, n);
}

bool sw_secret_equal(const void *a, const void *b, size_t n)
{
    return sodium_memcmp(a, b, n) == 0;
}

void sw_secret_buf_fini(struct sw_buf *b)
{
    if (b->data != NULL)
        sodium_memzero(b->data, b->cap);
    sw_buf_fini(b);
}
