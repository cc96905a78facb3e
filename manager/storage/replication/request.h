/* SPDX-License-Identifier: Apache-2.0
 * request.h - what users ask of replicated volumes. Pure. */
#ifndef SWARM_MANAGER_STORAGE_REPLICATION_REQUEST_H
#define SWARM_MANAGER_STORAGE_REPLICATION_REQUEST_H

#include "manager/storage/replication/replicator.h"
#include "manager/view/txn.h"

enum replicator_action {
    REPLICATOR_CREATE, /* an existing volume is left as it is */
    REPLICATOR_REMOVE,
    REPLICATOR_RESIZE,
    REPLICATOR_MOVE,
    REPLICATOR_PROMOTE,
    REPLICATOR_FROM_LOCAL, /* each of these two cancels the other one while that is in progress */
    REPLICATOR_TO_LOCAL,
    REPLICATOR_VERIFY,
    REPLICATOR_DISCARD, /* the blocks that repairs have overwritten */
    REPLICATOR_REPAIR,  /* the file system */
};

struct replicator_request {
    enum replicator_action action;
    Swarm__V1__Annotations *volume; /* its name, and the labels of a new one */
    uint64_t size_bytes;            /* 0: it is chosen, and the volume grows */
    uint64_t data_bytes;            /* FROM_LOCAL: the size of the files; 0: unknown */
    uint64_t node;                  /* PROMOTE, MOVE; 0 cancels a move */
};

/** replicator_request() - check @q and add its changes of the records to @x. For a conversion, the caller
 * must change the mounts of the services in the same transaction.
 * Return: 0; SW_E_INVALID; SW_E_NOT_FOUND; SW_E_CONFLICT; SW_E_PRECONDITION; SW_E_UNAVAILABLE. */
[[nodiscard]] int replicator_request(struct replicator *r, const struct replicator_request *q,
                                     struct txn *x, struct sw_err *err);
/** replicator_request_warn() - add the warnings about disk space for @q to @out. */
void replicator_request_warn(struct replicator *r, const struct replicator_request *q,
                             struct sw_strs *out);

#endif
