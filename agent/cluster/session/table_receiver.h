/* SPDX-License-Identifier: Apache-2.0
 * table_receiver.h - check the leader's table updates and pass them on. Pure.
 *
 * It keeps no contents, only the version and digests of each table, which let the next session
 * resume it. The data plane's peers arrive as members of networks, so it also counts in how many
 * networks each peer is, and turns that into one set of peers. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_TABLE_RECEIVER_H
#define SWARM_AGENT_CLUSTER_SESSION_TABLE_RECEIVER_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "swarm/v1/dispatcher.pb-c.h"

/* Where the tables go. Each may be NULL. All arguments are borrowed. The owner must keep what it
 * has been given until session_start() is called again. */
struct table_sink {
    /** on_network() - a change of a network's table, or a piece of a copy. Return: 0; < 0 if it was
     * not applied, in which case the next call for this network begins a complete copy. */
    int (*on_network)(void *arg, const Swarm__V1__NetworkTableDiff *diff);
    /** on_keys() - likewise for the epochs and peers of the data plane. */
    int (*on_keys)(void *arg, const Swarm__V1__DataPlaneKeysDiff *diff);
    /** on_node_list() - likewise for the node list: `complete`, `more`, `listed` and `unlisted`. */
    int (*on_node_list)(void *arg, const Swarm__V1__TableUpdate *update);
    /** on_synced() - once per session: the node takes part in these networks and in no other. */
    void (*on_synced)(void *arg, const uint64_t *networks, size_t n);
};

struct table_receiver {
    struct table_sink sink;
    void *arg;
    struct sw_list tables;
    struct sw_map by_key;
    struct sw_map peers; /* node -> the number of tables that have it */
    enum { KEYS_NONE, KEYS_COPYING, KEYS_LIVE } keys;
    uint64_t keys_version;
    bool any_failed;
};

/** table_receiver_init() - @sink is copied; @arg is passed to it. */
void table_receiver_init(struct table_receiver *r, const struct table_sink *sink, void *arg);
/** table_receiver_reset() - forget all tables and free all memory. */
void table_receiver_reset(struct table_receiver *r);

/** table_receiver_open() - a session begins: add the tables that can be resumed to @request. */
void table_receiver_open(struct table_receiver *r, Swarm__V1__SessionRequest *request);
/** table_receiver_take() - handle the `tables`, `networks_gone`, `synced` and `epochs` of @down.
 * Return: 0; SW_E_PROTOCOL or the error of on_keys(). The receiver has then been reset,
 * and the session must end. */
[[nodiscard]] int table_receiver_take(struct table_receiver *r, const Swarm__V1__SessionDown *down,
                                      struct sw_err *err);
/** table_receiver_is_current() - true if the sink has every update that was received. */
bool table_receiver_is_current(const struct table_receiver *r);
/** table_receiver_next_resend() - find a table that failed and should now be requested again.
 * Return: false if there is none. */
bool table_receiver_next_resend(struct table_receiver *r, uint64_t *key);
/** table_receiver_tick() - call it with each heartbeat. A table that fails repeatedly waits for a
 * growing number of these. */
void table_receiver_tick(struct table_receiver *r);

#endif
