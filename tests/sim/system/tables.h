/* SPDX-License-Identifier: Apache-2.0
 * tables.h - what a node has been told about networks, keys and other nodes.
 *
 * A change is applied to the real replica of agent/net, and then read from that as it would be for
 * swarm-netd. Each entry is kept as a line of text, so that a table can be compared with one that was derived
 * from the store, and a difference can be printed. The rules for applying a change are those in
 * network.proto, and a change that breaks them fails the run. */
#ifndef SWARM_TESTS_SIM_SYSTEM_TABLES_H
#define SWARM_TESTS_SIM_SYSTEM_TABLES_H

#include <stdbool.h>

#include "agent/net/model/replica.h"
#include "common/base/map.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct table {
    struct replica *replica;
    uint64_t key, version;
    struct sw_map entries;
    struct sw_map copy; /* the pieces of an unfinished complete copy */
    bool copying;
};

struct tables {             /* zero-initialized: empty */
    struct sw_map networks; /* struct table by key */
    struct table keys;
    struct table node_list;
};

void tables_clear(struct tables *t);
void tables_apply_network(struct tables *t, const Swarm__V1__NetworkTableDiff *diff);
void tables_remove_network(struct tables *t, uint64_t key);
void tables_retain_networks(struct tables *t, const uint64_t *keys, size_t n);
void tables_apply_keys(struct tables *t, const Swarm__V1__DataPlaneKeysDiff *diff);
void tables_apply_node_list(struct tables *t, const Swarm__V1__TableUpdate *update);
/** tables_task_is_serving() - whether some network lists the task as serving. */
bool tables_task_is_serving(const struct tables *t, uint64_t task);

/* Each of these adds or replaces one entry in @entries. */
void entries_put_settings(struct sw_map *entries, const Swarm__V1__NetworkTable *settings);
void entries_put_endpoint(struct sw_map *entries, const Swarm__V1__NetworkEndpoint *e);
void entries_put_service(struct sw_map *entries, const Swarm__V1__NetworkService *s);
void entries_put_node(struct sw_map *entries, const Swarm__V1__NetworkNode *n);
void entries_put_epochs(struct sw_map *entries, const Swarm__V1__DataPlaneKeys *keys);
void entries_put_peer(struct sw_map *entries, const Swarm__V1__DataPeer *p);
void entries_put_listed(struct sw_map *entries, const Swarm__V1__NodeListEntry *e);
void entries_clear(struct sw_map *entries);
/** entries_compare() - fail the run if they differ. @what starts the message. */
void entries_compare(const struct sw_map *actual, const struct sw_map *expected, const char *what);

#endif
