/* SPDX-License-Identifier: Apache-2.0
 * machine_proof.h - a machine signs the key of its node, and so shows which machine that node is.
 *
 * The proof is of no use without the node's secret key, so it needs no nonce. Any thread. */
#ifndef SWARM_COMMON_CRYPTO_MACHINE_PROOF_H
#define SWARM_COMMON_CRYPTO_MACHINE_PROOF_H

#include "common/crypto/keys.h"
#include "swarm/v1/dispatcher.pb-c.h"

/** sw_machine_proof_new() - @node_key is the node's Ed25519 public key. Release the result with pb_free(). */
Swarm__V1__MachineProof *sw_machine_proof_new(const struct sw_sign_key *machine,
                                              const uint8_t node_key[SW_KEY_BYTES]);
/** sw_machine_proof_is_valid() - true if @proof, which is untrusted and may be NULL, was made for @node_key.
 * Its key then has SW_KEY_BYTES. */
bool sw_machine_proof_is_valid(const Swarm__V1__MachineProof *proof,
                               const uint8_t node_key[SW_KEY_BYTES]);

#endif
