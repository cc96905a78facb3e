/* SPDX-License-Identifier: Apache-2.0
 * decision.h - the next step for one copy of a replicated volume. Pure.
 *
 * The caller observes, decides, runs the step, and observes again. An observation must begin after
 * the previous step has ended. File system steps are the exception: they block while DRBD is
 * suspended, so the caller continues beside them, with replica_facts.busy set. A step that fails is
 * retried after a delay, which must not hold up a different step. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DECISION_DECISION_H
#define SWARM_AGENT_STORAGE_REPLICATION_DECISION_DECISION_H

#include <stdbool.h>
#include <stdint.h>

#include "swarm/v1/replication.pb-c.h"

enum replica_disk {
    REPLICA_DISK_NONE, /* Diskless or Failed; of the peer also DUnknown */
    REPLICA_DISK_INCONSISTENT,
    REPLICA_DISK_OUTDATED,
    REPLICA_DISK_CONSISTENT,
    REPLICA_DISK_UP_TO_DATE,
};

enum replica_link {
    REPLICA_STANDALONE, /* no connection is configured */
    REPLICA_CONNECTING, /* any state between the other two */
    REPLICA_CONNECTED,  /* including a resynchronization */
};

struct replica_facts {
    /* Stored durably with the copy. All are 0 after REPLICA_DELETE. */
    uint64_t accepted;     /* the epoch of the stored order */
    uint64_t promoted_ns;  /* of the stored order */
    uint64_t confirmed_ns; /* likewise */
    uint64_t created;      /* the epoch in which REPLICA_CREATE finished */
    uint64_t paired;       /* see REPLICA_CONNECT */
    uint64_t closed;       /* the value of @paired at the last REPLICA_CLOSE or REPLICA_EXAMINE */
    uint64_t closed_kib;   /* the position at which it was closed */
    uint64_t kept;  /* the ReplicaConfig.keep of the last REPLICA_KEEP; 0 after REPLICA_DISCARD */
    bool formatted; /* REPLICA_FORMAT has finished */
    uint64_t copied_out; /* the ReplicaOrder.to_local for which REPLICA_COPY_OUT has finished */

    /* Stored in /run, and cleared before REPLICA_UP. */
    uint64_t connection; /* see REPLICA_CONNECT */
    bool sealed;         /* REPLICA_SEAL has finished for that connection */
    uint64_t verify;     /* the ReplicaConfig.verify that REPLICA_VERIFY has begun on it */
    uint64_t examined;   /* the epoch in which REPLICA_EXAMINE has finished */

    /* Observed. */
    uint64_t image_bytes; /* 0 if a file is missing or REPLICA_CREATE has not finished */
    bool up;              /* the DRBD resource exists */
    bool primary;
    bool suspended;
    enum replica_link link;
    enum replica_disk disk;
    enum replica_disk peer_disk;
    bool verifying; /* DRBD is comparing the copies */
    bool mounted;
    bool fs_error;              /* since it was mounted */
    uint64_t file_system_bytes; /* if mounted: the device size that it was made or resized for */
    bool in_use;                /* something uses the mount, or with from_local the local volume */
    bool busy;                  /* a file system step is running */
};

enum replica_step {
    REPLICA_WAIT,
    REPLICA_ACCEPT, /* store the order durably */
    REPLICA_CREATE, /* also clears `paired`, `closed` and `formatted` */
    REPLICA_UP, /* first grow the image to ReplicaOrder.size_bytes, or at least to usable_bytes */
    REPLICA_OUTDATE,
    /* First store the decision's @paired and @connection and clear `sealed` and `verify`, then connect. */
    REPLICA_CONNECT,
    REPLICA_SKIP_SYNC,
    REPLICA_SEAL,       /* replace the secret, so that no other connection can follow this one */
    REPLICA_DISCONNECT, /* with --force */
    REPLICA_CLOSE,      /* store `paired` as `closed` */
    REPLICA_EXAMINE,    /* the same, and read DRBD's generation identifiers */
    REPLICA_VERIFY, /* begin to compare all blocks; those that differ are marked in both bitmaps */
    REPLICA_STOP_VERIFY, /* first clear `verify` */
    REPLICA_KEEP,        /* copy the marked blocks to a file */
    REPLICA_DISCARD,     /* delete those files */
    REPLICA_RESUME,
    REPLICA_PROMOTE,
    REPLICA_DEMOTE,
    REPLICA_ABANDON, /* kill all users first; then disconnect, detach, resume, unmount and down */
    REPLICA_DOWN,
    REPLICA_GROW_IMAGE, /* to ReplicaOrder.size_bytes */
    REPLICA_DELETE,     /* the files and the stored order */

    /* File system steps. */
    REPLICA_FORMAT, /* with from_local, also copy the files in and sync them */
    REPLICA_MOUNT,
    REPLICA_REMOUNT, /* update the options of a mount of 1.7.0; not from replica_decide() */
    REPLICA_UNMOUNT,
    REPLICA_RESIZE,   /* the device and the file system, to ReplicaOrder.usable_bytes */
    REPLICA_COPY_OUT, /* into a new local volume */
    REPLICA_STEPS
};

struct replica_decision {
    enum replica_step step;
    bool force;          /* REPLICA_PROMOTE: --force; REPLICA_RESIZE: without the peer */
    bool discard;        /* REPLICA_CONNECT: --discard-my-data */
    bool checksums;      /* REPLICA_CONNECT: a resynchronization sends only blocks that differ */
    bool keep_image;     /* REPLICA_CREATE: replace only the metadata */
    uint64_t paired;     /* REPLICA_CONNECT */
    uint64_t connection; /* REPLICA_CONNECT */
    /* To be reported together with the stored order that the facts were taken from. */
    Swarm__V1__ReplicaReport__Status status;
    bool usable; /* a container may start to use the mount */
};

/**
 * replica_decide() - what to do next with one copy
 * @order: the latest one that this process has received, with a config. NULL takes the copy down:
 *         the leader has no order for it, the node has left the swarm, or the machine shuts down.
 *         Until the first session, pass the stored order with `hold` set.
 */
struct replica_decision replica_decide(const Swarm__V1__ReplicaOrder *order,
                                       const struct replica_facts *f);

#endif
