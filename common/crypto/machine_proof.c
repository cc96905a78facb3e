/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/machine_proof.h"

#include "common/base/alloc.h"
#include "proto/pb.h"

static constexpr char PURPOSE[] = "swarm/v1 machine";

Swarm__V1__MachineProof *sw_machine_proof_new(const struct sw_sign_key *machine,
                                              const uint8_t node_key[SW_KEY_BYTES])
{
    Swarm__V1__MachineProof *proof = pb_new(&swarm__v1__machine_proof__descriptor);
    uint8_t signature[SW_SIGNATURE_BYTES];

    if (sw_sign(machine, PURPOSE, node_key, SW_KEY_BYTES, signature) < 0)
        sw_out_of_memory();
    pb_set_bytes(&proof->key, machine->public_key, SW_KEY_BYTES);
    pb_set_bytes(&proof->signature, signature, sizeof(signature));
    return proof;
}

bool sw_machine_proof_is_valid(const Swarm__V1__MachineProof *proof,
                               const uint8_t node_key[SW_KEY_BYTES])
{
    return proof != nullptr && proof->key.len == SW_KEY_BYTES &&
           proof->signature.len == SW_SIGNATURE_BYTES &&
           sw_sign_verify(proof->key.data, PURPOSE, node_key, SW_KEY_BYTES,
                          proof->signature.data) == 0;
}
