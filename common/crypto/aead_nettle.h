/* SPDX-License-Identifier: Apache-2.0
 * aead_nettle.h - AES-256-GCM from Nettle, for arm64. Private to common/crypto.
 *
 * libsodium 1.0.18 has AES-GCM only on x86-64. OpenSSL has it, but keeps each key in a context on
 * its own heap that every packet modifies, whereas our keys are in locked memory and are shared
 * between threads. Nettle works on the caller's memory and makes no system calls. */
#ifndef SWARM_COMMON_CRYPTO_AEAD_NETTLE_H
#define SWARM_COMMON_CRYPTO_AEAD_NETTLE_H

#include "common/crypto/aead.h"

/** aead_nettle_gcm() - Return: the provider, static; NULL unless this is an arm64 processor with
 * the AES and PMULL instructions. */
const struct sw_aead *aead_nettle_gcm(void);

#endif
