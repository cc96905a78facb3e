/* SPDX-License-Identifier: Apache-2.0
 * machine.h - what the leader and the node agent must say alike about machines. Pure. */
#ifndef SWARM_PROTO_MACHINE_H
#define SWARM_PROTO_MACHINE_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/dispatcher.pb-c.h"

/** machine_new() - the strings are copied, cut to 64 bytes and reduced to printable ASCII. Release
 * the result with pb_free(). */
Swarm__V1__Machine *machine_new(const char *boot_id, const char *peer_addr, const char *hostname);
/** machine_unpack() - machine_new() from a peer's message. Return: NULL if it is malformed. */
Swarm__V1__Machine *machine_unpack(const uint8_t *bytes, size_t len);
/** machine_equal() - compare boot IDs and addresses. If @a and @b differ and were valid at the same
 * time, they are two machines. */
bool machine_equal(const Swarm__V1__Machine *a, const Swarm__V1__Machine *b);
/** machine_duplicate_error() - the error for a machine that is refused in favour of @first.
 * @manager: the refused machine has a manager's state. Return: SW_E_PERMISSION. */
[[nodiscard]] int machine_duplicate_error(const Swarm__V1__Machine *first, bool manager,
                                          struct sw_err *err);
/** machine_clone_error() - the error for a join by a copy of the running machine @first. Return: SW_E_PERMISSION. */
[[nodiscard]] int machine_clone_error(const Swarm__V1__Machine *first, struct sw_err *err);
/** machine_undecided_error() - likewise if @first may still be running. The joiner asks again. Return: SW_E_SEQUENCE. */
[[nodiscard]] int machine_undecided_error(const Swarm__V1__Machine *first, struct sw_err *err);

/** machine_of_key() - the number by which records name the machine with this Ed25519 public key; 0 if @key is empty. */
uint64_t machine_of_key(ProtobufCBinaryData key);

#endif
