/* SPDX-License-Identifier: Apache-2.0
 * replica.h - this node's copy of a network table, or of the data plane's peers and keys.
 *
 * A replica takes differences and pieces of complete copies (network.proto) and stores each entry
 * in its protobuf encoding. For each of its readers it records which entries have really changed,
 * and hands them out as a difference. Several changes of one entry are merged, and a complete copy
 * that equals the stored state produces nothing to read.
 *
 * A reader begins with a complete copy. It gets one again after replica_rewind() and whenever the
 * settings change, so only the first piece of a complete copy ever contains settings.
 *
 * Does no I/O. One thread at a time for each replica. */
#ifndef SWARM_AGENT_NET_MODEL_REPLICA_H
#define SWARM_AGENT_NET_MODEL_REPLICA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "swarm/v1/network.pb-c.h"

struct replica; /* opaque */

enum replica_reader { REPLICA_KERNEL, REPLICA_NETD, REPLICA_DISK, REPLICA_READERS };

/* The lists of entries. The peers of the data plane are in REPLICA_NODES. */
enum replica_list { REPLICA_SERVICES, REPLICA_NODES, REPLICA_ENDPOINTS, REPLICA_LISTS };

/** replica_new_table(), replica_new_keys() - an empty replica that waits for a complete copy. */
struct replica *replica_new_table(uint64_t key);
struct replica *replica_new_keys(void);
void replica_free(struct replica *r); /* NULL is allowed; wipes the secrets of the epochs */
SW_DEFINE_CLEANUP(replica_free, struct replica *);

/**
 * replica_apply_table() - apply a difference, or add a piece to a complete copy
 * @d: borrowed for the call
 *
 * A failure leaves the content as it was and discards an unfinished copy.
 *
 * Return: 0; SW_E_CONFLICT if @d does not follow from the stored version, or changes a subnet
 * outside of a complete copy; SW_E_INVALID (see table_check_diff()).
 */
[[nodiscard]] int replica_apply_table(struct replica *r, const Swarm__V1__NetworkTableDiff *d,
                                      struct sw_err *err);
/** replica_apply_keys() - the same for a replica from replica_new_keys(). */
[[nodiscard]] int replica_apply_keys(struct replica *r, const Swarm__V1__DataPlaneKeysDiff *d,
                                     struct sw_err *err);

/** replica_settings() - the NetworkTable or DataPlaneKeys without its entries. Borrowed until the
 * next change. Return: NULL until the first complete copy is finished. */
void *replica_settings(const struct replica *r);
/** replica_count() - the number of entries in @list, in constant time. */
size_t replica_count(const struct replica *r, enum replica_list list);
/** replica_endpoint() - Return: the endpoint with @task_id, to be released with pb_free(); NULL if
 * there is none. */
Swarm__V1__NetworkEndpoint *replica_endpoint(const struct replica *r, const char *task_id);
/** replica_peer() - for a replica from replica_new_keys(). Return: the peer with the key @node, to
 * be released with pb_free(); NULL if there is none. */
Swarm__V1__DataPeer *replica_peer(const struct replica *r, uint64_t node);
/** replica_each() - call @visit for each entry of @list, in no particular order. The message is
 * borrowed for the call. */
void replica_each(const struct replica *r, enum replica_list list,
                  void (*visit)(void *arg, const void *entry), void *arg);
/** replica_encode() - append the whole NetworkTable or DataPlaneKeys to @out. There must be
 * settings. Return: 0 or -ENOMEM. */
[[nodiscard]] int replica_encode(const struct replica *r, struct sw_buf *out);

/** replica_has_unread() - whether replica_read() has something for @reader. */
bool replica_has_unread(const struct replica *r, enum replica_reader reader);
/** replica_is_rewound() - whether the next replica_read() begins a complete copy. */
bool replica_is_rewound(const struct replica *r, enum replica_reader reader);
/**
 * replica_read() - append an encoded NetworkTableDiff or DataPlaneKeysDiff to @out
 * @max: the most entries to take; the others remain unread
 *
 * Call only if replica_has_unread(). Return: 0; -ENOMEM, after which the reader is rewound.
 */
[[nodiscard]] int replica_read(struct replica *r, enum replica_reader reader, size_t max,
                               struct sw_buf *out);
/** replica_skip() - mark everything as read, for a reader that used replica_encode(). */
void replica_skip(struct replica *r, enum replica_reader reader);
/** replica_rewind() - let @reader begin again with a complete copy. Until it reads, no changes are
 * recorded for it. */
void replica_rewind(struct replica *r, enum replica_reader reader);

#endif
