/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/chain.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/tls/acme.h"
#include "proto/pb.h"

/* The manager parses no ASN.1, but a renewal ID begins with the authority key identifier and a dot. */
static bool has_same_issuer(const Swarm__V1__TlsKeyPair *a, const Swarm__V1__TlsKeyPair *b)
{
    size_t n = strcspn(a->renewal_id, ".");

    return n > 0 && strncmp(a->renewal_id, b->renewal_id, n + 1) == 0;
}

bool cert_complete_chain(Swarm__V1__TlsKeyPair *p, const Swarm__V1__TlsKeyPair *previous,
                         int64_t now_ms)
{
    SW_CLEANUP(sw_free_ptr) char *chain = NULL;
    const char *intermediates;

    if (!p->lacks_issuer || previous == NULL || previous->defect[0] != '\0' ||
        previous->not_after_ms <= now_ms || !has_same_issuer(p, previous))
        return false;
    intermediates = strstr(previous->chain, "\n-----BEGIN ");
    if (intermediates == NULL)
        return false;
    chain = sw_asprintf("%s%s", p->chain, intermediates + 1);
    if (strlen(chain) + strlen(p->key) > SW_ACME_PAIR_MAX_BYTES)
        return false;
    pb_set_string(&p->chain, chain);
    pb_set_string(&p->defect, "");
    pb_set_string(&p->warning, "");
    p->lacks_issuer = false;
    return true;
}

const char *cert_added_defect_advice(const Swarm__V1__TlsKeyPair *p)
{
    return p->lacks_issuer ? "run 'swarm cert add' with the full chain, or with the root if that "
                             "has issued it directly"
                           : "replace it with 'swarm cert add'";
}
