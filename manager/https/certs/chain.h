/* SPDX-License-Identifier: Apache-2.0
 * chain.h - what the leader does about a chain in which swarm-acme has found a defect. Pure. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_CHAIN_H
#define SWARM_MANAGER_HTTPS_CERTS_CHAIN_H

#include <stdbool.h>

#include "swarm/v1/certificate.pb-c.h"

/** cert_complete_chain() - if @p lacks its issuer, append the intermediates of @previous, which may be
 * NULL. That must be unexpired, without a defect, and signed with the same key.
 * Return: true if @p has changed. */
bool cert_complete_chain(Swarm__V1__TlsKeyPair *p, const Swarm__V1__TlsKeyPair *previous,
                         int64_t now_ms);
/** cert_added_defect_advice() - what to do about the defect of the added certificate @p; static. */
const char *cert_added_defect_advice(const Swarm__V1__TlsKeyPair *p);

#endif
