/* SPDX-License-Identifier: Apache-2.0
 * chain.h - put certificates in order, and find what clients would reject in the result.
 *
 * The managers cannot know which roots the clients have. A missing issuer is therefore a defect only
 * if the leaf itself tells clients where to download it, as those of public CAs do. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_CHAIN_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_CHAIN_H

#include "agent/https/acme/helper/x509.h"

/** chain_build() - move the certificate of @key, and then its issuers up to but without the root, from
 * @all to @chain. Nothing is moved if no certificate has that key. */
void chain_build(STACK_OF(X509) * all, EVP_PKEY *key, STACK_OF(X509) * chain);

/** chain_check() - set the defect, the warning and lacks_issuer of @pair. It may read the system's
 * roots, which blocks.
 * @rest: what chain_build() has left of the input */
void chain_check(STACK_OF(X509) * chain, STACK_OF(X509) * rest, Swarm__V1__TlsKeyPair *pair);

#endif
