/* SPDX-License-Identifier: Apache-2.0
 * drbd.h - a model of one volume's copies under DRBD 8.4, as agent/storage/replication configures it.
 * README.md lists what it assumes. The structs have no padding, so that they can be hashed. */
#ifndef SWARM_TESTS_SIM_REPLICATION_DRBD_H
#define SWARM_TESTS_SIM_REPLICATION_DRBD_H

#include "agent/storage/replication/decision/decision.h"
#include "tests/sim/replication/uuids.h"

#define DRBD_NODES 3
#define DRBD_DISKS (DRBD_NODES + 1) /* the last one is a snapshot of another */

/* A write can hide a fault, because it marks its block or makes it equal. So the task writes each block at
 * other times. */
enum drbd_block {
    BLOCK_ONCE,   /* with the first write of each generation */
    BLOCK_PAIRED, /* while both disks are up to date */
    BLOCK_ALWAYS,
    DRBD_BLOCKS
};

/* The contents of a block: a version and flags. The other versions are older ones that two disks share. */
enum {
    VERSION_UNIQUE = 0, /* outdated or empty, and unlike the block of any other disk */
    VERSION_LATEST = 1, /* of the last acknowledged write */
    VERSION_MASK = 0x1f,
    CONTENTS_UNACKNOWLEDGED = 0x20, /* a later write was interrupted */
    CONTENTS_CORRUPT = 0x40,
    CONTENTS_DETECTED = 0x80, /* a comparison has read the corrupt block */
};

enum {
    CONFIG_DISCONNECT = 1,
    CONFIG_ACCEPT_OUTDATED = 2,
    CONFIG_HOLD_STANDBY = 4,
    CONFIG_PROVEN = 8,
    CONFIG_DOUBTED = 16,
    CONFIG_COMPARE = 32,
    CONFIG_KEEP_IMAGE = 64,
};

struct packed_config { /* a ReplicaConfig */
    uint32_t epoch, pairing, recreate;
    uint32_t min_paired, min_closed, basis, verify, keep;
    uint8_t state, primary, standby, flags;
    uint8_t primary_kib, standby_kib; /* `ended` is min_closed if they are set */
    uint8_t unused[2];
};

struct drbd_files { /* what survives a power failure */
    struct packed_config accepted;
    uint32_t created, paired, closed, kept;
    struct uuids uuids;
    uint16_t size_mib; /* 0: there is no image */
    uint8_t node;      /* ReplicaOrder.node of @accepted */
    uint8_t disk;      /* enum replica_disk; never UP_TO_DATE */
    uint8_t blocks[DRBD_BLOCKS];
    uint8_t bitmap;   /* one bit for each block, whichever node is the peer */
    uint8_t position; /* on the connection of @paired; only the order of two positions is real */
    bool was_primary; /* it was not demoted, so the next attach applies its activity log */
    bool crashed;     /* that has happened, and it has not been in sync with a peer since */
    bool peer_outdated;
    bool formatted;
    uint8_t closed_position;
    uint8_t unused[2];
};

enum drbd_resync { RESYNC_NONE, RESYNC_SOURCE, RESYNC_AWAITS_UUID, RESYNC_TARGET };

struct drbd_kernel {
    uint32_t connection; /* also stands for the shared secret */
    uint32_t verify, examined;
    uint8_t peer; /* an index */
    uint8_t link, disk, peer_disk, resync;
    bool up, primary, suspended, sealed, discard, verifying, mounted, in_use;
    bool broken;         /* the connection has failed, and this side has not noticed yet */
    bool new_generation; /* nothing was written in it yet */
    bool lacks_keys;     /* after a rollback: the overlay works only once it has had a session */
};

struct drbd {
    struct drbd_files files[DRBD_DISKS];
    struct drbd_kernel kernel[DRBD_DISKS];
    bool has_data;    /* a write was acknowledged */
    bool may_lose;    /* a loss of acknowledged writes is excused */
    bool refused;     /* the last handshake has failed */
    bool with_memory; /* snapshots include it. The positions of rule 18 are modeled only then. */
};

/** config_pack(), config_unpack() - convert a configuration. Fields that are not in effect are dropped. */
struct packed_config config_pack(const Swarm__V1__ReplicaConfig *c);
Swarm__V1__ReplicaConfig config_unpack(const struct packed_config *p);

/** drbd_facts() - what the node with the index @n observes. */
struct replica_facts drbd_facts(const struct drbd *d, int n);
/** drbd_report() - set the fields of @r that describe the copy of @n. Its status must be set. */
void drbd_report(const struct drbd *d, int n, Swarm__V1__ReplicaReport *r);
/** drbd_run() - carry out @step for @order (NULL: none), whose other node has the index @peer. A step
 * that DRBD would refuse, or that would block, changes nothing. */
void drbd_run(struct drbd *d, int n, const struct replica_decision *step,
              const Swarm__V1__ReplicaOrder *order, int peer);
/** drbd_progress() - let the kernel of @n notice a failure, connect, resynchronize a block, or compare
 * the copies. Return: false if it has nothing to do. */
bool drbd_progress(struct drbd *d, int n);

/** drbd_break_link(), drbd_fail_disk(), drbd_cut_power() - the faults of the node with the index @n. */
void drbd_break_link(struct drbd *d, int n);
void drbd_fail_disk(struct drbd *d, int n);
void drbd_cut_power(struct drbd *d, int n);
/** drbd_snapshot() - copy the disk of @n, as a power cut would leave it, to files[DRBD_NODES]. */
void drbd_snapshot(struct drbd *d, int n);
/** drbd_set_back() - cut the power of @n, and move the snapshot to its disk and its memory. */
void drbd_set_back(struct drbd *d, int n);

/** drbd_is_connected() - true if @n has a connection that works. */
bool drbd_is_connected(const struct drbd *d, int n);
/** drbd_is_complete() - true if the disk of @n is consistent and has every acknowledged write. */
bool drbd_is_complete(const struct drbd *d, int n);
/** drbd_differing() - one bit for each block in which two disks differ, apart from the flags @ignored. */
unsigned drbd_differing(const struct drbd *d, int a, int b, unsigned ignored);
/** drbd_accept_loss() - from now on, only the writes that the disk of @n has count as acknowledged. */
void drbd_accept_loss(struct drbd *d, int n);

/** drbd_write() - every task writes and syncs. @copies: set to the number of disks that got the write.
 * Return: the guarantee that is violated now, or NULL. */
const char *drbd_write(struct drbd *d, int *copies);

#endif
