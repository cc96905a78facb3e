/* SPDX-License-Identifier: Apache-2.0
 * kill_member.h - a member as a process of its own, which test_kill.c asks and kills. */
#ifndef SWARM_TESTS_CONSENSUS_KILL_MEMBER_H
#define SWARM_TESTS_CONSENSUS_KILL_MEMBER_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "manager/state/consensus/consensus.h"
#include "sock.h"

#define MEMBERS 3
#define ID_MAX  (4u * 1024 * 1024)

#define SNAPSHOT_ENTRIES 1500
#define TRAILING_ENTRIES 300

enum { SAY_ACK = 1, SAY_FAIL, SAY_LEADS, SAY_STATE, SAY_FATAL, SAY_CONF };
enum { ASK_WRITE = 1, ASK_STATE, ASK_ADD, ASK_TRANSFER };

struct say { /* fixed size, one write(2) */
    uint32_t kind;
    uint32_t id;
    uint64_t hash;
    uint64_t count;
    uint64_t snapshots;
    uint64_t restores;
    uint64_t index;
    uint64_t voters;
};

struct ask {
    uint32_t kind;
    uint32_t id;
    uint32_t len;
};

struct ids { /* the state machine: which ids were written, and in what order */
    uint64_t hash;
    uint64_t count;
    uint8_t seen[ID_MAX / 8];
};

struct member {
    uv_loop_t loop;
    struct sock sock;
    struct consensus *c;
    struct ids *ids;
    struct ids *frozen;
    struct consensus_piece piece;
    uint64_t snapshots, restores;
    int fd;
    uv_poll_t poll;
    struct ask part;
    size_t part_len;
};

extern struct member *me; /* of this process */

/* The state machine; test_kill.c opens a dead member's directory with it. */
int ids_apply(void *arg, uint64_t index, const uint8_t *data, size_t len);
int ids_snapshot(void *arg, struct consensus_snapshot *out, struct sw_err *err);
int ids_restore(void *arg, uint64_t index, const uint8_t *data, size_t len, struct sw_err *err);

/** member_main() - never returns. @fd: a socket; requests come in, struct say goes out. */
void member_main(const char *dir, uint32_t id, bool bootstrap, int fd) __attribute__((noreturn));

#endif
