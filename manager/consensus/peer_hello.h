/* SPDX-License-Identifier: Apache-2.0
 * peer_hello.h - private to peer.c: the first message of each stream, and its answer. It has the
 * stream's kind, and the ids of the sender and of the member it is meant for. Pure. */
#ifndef SWARM_MANAGER_CONSENSUS_PEER_HELLO_H
#define SWARM_MANAGER_CONSENSUS_PEER_HELLO_H

#include <stddef.h>
#include <stdint.h>

#define HELLO_MAIN  'M'
#define HELLO_BULK  'B'
#define HELLO_BYTES 17

void peer_hello_write(uint8_t out[HELLO_BYTES], char kind, uint64_t from, uint64_t to);
/** peer_hello_read() - Return: the kind; 0 when it is none. */
char peer_hello_read(const uint8_t *bytes, size_t len, uint64_t *from, uint64_t *to);

#endif
