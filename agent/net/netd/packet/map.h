/* SPDX-License-Identifier: Apache-2.0
 * map.h - a persistent hash trie from 64-bit keys to 64-bit values.
 *
 * vtep_map_share() makes a copy in constant time. A later change of one copy duplicates only the
 * nodes on the path to that entry, so workers can read a published copy without locks while the
 * control thread changes its own. Only the control thread shares, changes and releases maps.
 *
 * A key may have several values. A zeroed struct is an empty map. Does no I/O. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_MAP_H
#define SWARM_AGENT_NET_NETD_PACKET_MAP_H

#include <stddef.h>
#include <stdint.h>

struct vtep_map {
    struct vtep_map_node *root; /* private */
};

/** vtep_map_share() - Return: a copy of @m; release it with vtep_map_clear(). */
struct vtep_map vtep_map_share(const struct vtep_map *m);
void vtep_map_clear(struct vtep_map *m);

/** vtep_map_add() - add @value, which is not 0, to the values of @key. Return: 0; -ENOMEM, with the
 * content unchanged. */
[[nodiscard]] int vtep_map_add(struct vtep_map *m, uint64_t key, uint64_t value);
/** vtep_map_remove() - remove one occurrence of @value from the values of @key, if there is one.
 * Return: 0; -ENOMEM, with the content unchanged. */
[[nodiscard]] int vtep_map_remove(struct vtep_map *m, uint64_t key, uint64_t value);

/** vtep_map_next() - iterate over the values of @key, the latest first. *@it is 0 at the start.
 * Return: 0 at the end. */
uint64_t vtep_map_next(const struct vtep_map *m, uint64_t key, size_t *it);
/** vtep_map_each() - call @visit with every value of every key. */
void vtep_map_each(const struct vtep_map *m, void (*visit)(void *arg, uint64_t value), void *arg);

#endif
