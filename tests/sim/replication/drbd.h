/* SPDX-License-Identifier: Apache-2.0
 * drbd.h - a model of one volume's copies under DRBD 8.4, as agent/replication configures it.
 * README.md lists what it assumes. The structs have no padding, so that they can be hashed. */
#ifndef SWARM_TESTS_SIM_REPLICATION_DRBD_H
#define SWARM_TESTS_SIM_REPLICATION_DRBD_H

#include "agent/replication/decision/decision.h"

#define DRBD_NODES 3

struct packed_config { /* a ReplicaConfig */
    uint32_t epoch, pairing, recreate;
    uint32_t min_paired, min_closed, basis, verify, keep;
    uint8_t state, primary, standby, flags;
};

struct drbd_files { /* what survives a power failure */
    struct packed_config accepted;
    uint32_t created, paired, closed, kept;
    uint16_t size_mib; /* 0: there is no image */
    uint8_t node;      /* ReplicaOrder.node of @accepted */
    uint8_t disk;      /* enum replica_disk, after the next attach */
    uint8_t ahead_of;  /* bits: the nodes that lack a generation identifier of this one */
    bool was_primary;  /* it was not demoted, so its activity log must be resynchronized */
    bool formatted;
    bool complete; /* known only to the model: it has every acknowledged write */
};

struct drbd_kernel {
    uint32_t connection; /* also stands for the shared secret */
    uint32_t verify, examined;
    uint8_t peer; /* an index */
    uint8_t link, disk, peer_disk;
    bool up, primary, suspended, sealed, discard, mounted, in_use;
    bool broken; /* the connection has failed, and this side has not noticed yet */
};

struct drbd {
    struct drbd_files files[DRBD_NODES];
    struct drbd_kernel kernel[DRBD_NODES];
    uint32_t has_data; /* a write was acknowledged */
};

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
/** drbd_progress() - let the kernel of @n notice a failure, connect, or finish a resynchronization.
 * Return: false if it has nothing to do. */
bool drbd_progress(struct drbd *d, int n);

void drbd_break_link(struct drbd *d, int n);
void drbd_fail_disk(struct drbd *d, int n);
void drbd_cut_power(struct drbd *d, int n);

/** drbd_write() - every task writes and syncs. @copies: set to the number of disks that got the write.
 * Return: the guarantee that is violated now, or NULL. */
const char *drbd_write(struct drbd *d, int *copies);

#endif
