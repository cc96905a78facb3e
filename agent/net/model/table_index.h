/* SPDX-License-Identifier: Apache-2.0
 * table_index.h - the entries of one network, indexed so that a change visits only what it affects.
 *
 * A change is reported as two struct table, the state before and after it. Both list only the
 * addresses and services that the change could affect, so comparing them gives the same commands as
 * comparing two complete tables would.
 *
 * Entries may arrive in any order and may conflict for a while. If several services have the same
 * VIP or published port, the one with the highest key gets it. If an address is in use on several
 * other nodes, frames go to the node with the highest key.
 *
 * Does no I/O. One thread at a time for each index. */
#ifndef SWARM_AGENT_NET_MODEL_TABLE_INDEX_H
#define SWARM_AGENT_NET_MODEL_TABLE_INDEX_H

#include "agent/net/model/table.h"
#include "common/base/map.h"

struct table_index; /* opaque */

/* The lists that table_index_view() fills in. */
#define TABLE_REMOTES  1u /* remotes, residents and addrs */
#define TABLE_NODES    2u
#define TABLE_SERVICES 4u /* services and silent */
#define TABLE_ALL      (TABLE_REMOTES | TABLE_NODES | TABLE_SERVICES)

/**
 * table_index_new() - index a complete copy
 * @out:      returned; release with table_index_free()
 * @d:        borrowed for the call; a complete copy in one piece
 * @node_key: this node, whose endpoints are not remotes
 * @silent:   borrowed for the life of the index; its keys are the unreachable nodes. May be NULL.
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int table_index_new(struct table_index **out, const Swarm__V1__NetworkTableDiff *d,
                                  uint64_t node_key, const struct sw_map *silent,
                                  struct sw_err *err);
void table_index_free(struct table_index *x); /* NULL is allowed */
SW_DEFINE_CLEANUP(table_index_free, struct table_index *);

/**
 * table_index_change() - apply a difference that has been checked and contains no settings
 * @old, @new: returned; release with table_free()
 */
void table_index_change(struct table_index *x, const Swarm__V1__NetworkTableDiff *d,
                        struct table **old, struct table **new);
/** table_index_silence() - like table_index_change(), after @nodes were added to the set of
 * unreachable nodes or removed from it. Sets @old and @new to NULL if no service is affected. */
void table_index_silence(struct table_index *x, const uint64_t *nodes, size_t n, struct table **old,
                         struct table **new);

/** table_index_view() - the current state, with all entries of the TABLE_* lists in @lists.
 * Return: a table to release with table_free(). */
struct table *table_index_view(const struct table_index *x, unsigned lists);
/** table_index_nodes_view() - likewise, with the addresses of the @n @nodes and their endpoints. */
struct table *table_index_nodes_view(const struct table_index *x, const uint64_t *nodes, size_t n);
/** table_index_publishes() - find a service that publishes @port of the IPPROTO_* @proto on the
 * address @host. An unspecified @host stands for any address of its family, and NULL for any
 * address. Return: the service's key; 0 if there is none. */
uint64_t table_index_publishes(const struct table_index *x, uint8_t proto, uint16_t port,
                               const struct sw_ip *host);

#endif
