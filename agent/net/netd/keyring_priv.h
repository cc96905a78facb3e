/* SPDX-License-Identifier: Apache-2.0
 * keyring_priv.h - what keyring.c, pair.c and prober.c share. */
#ifndef SWARM_AGENT_NET_NETD_KEYRING_PRIV_H
#define SWARM_AGENT_NET_NETD_KEYRING_PRIV_H

#include "agent/net/netd/keyring.h"
#include "agent/net/netd/liveness.h"
#include "agent/net/netd/path/path.h"
#include "common/base/id.h"
#include "common/base/map.h"

struct epoch {
    uint64_t number;
    struct sw_dh_key *key; /* a slot of keymem */
    uint8_t *secret;       /* from the managers, in a slot of keymem; NULL: they do not list it */
    int64_t drop_at_ms;    /* 0: not to be dropped */
};

struct pair { /* secret: from sw_secret_alloc() */
    struct sw_list link;
    struct netd_garbage garbage;
    bool live; /* in the tables */
    uint64_t epoch;
    struct sw_id self_id, peer_id; /* all that went into the keys: */
    uint8_t peer_key[SW_KEY_BYTES];
    uint8_t epoch_secret[SW_KEY_BYTES];
    uint8_t root[SW_KEY_BYTES];
    const struct sw_aead *aead;
    struct vtep_echo echo;
    unsigned n_rx;
    struct vtep_rx_sa *rx[VTEP_WORKERS];
    struct vtep_rx_sa *rx_control; /* NULL if its allocation has failed */
    unsigned n_tx;
    struct vtep_tx_sa tx[]; /* one per own worker, then one for the control thread */
};

struct verified { /* a start key whose signature was found good */
    uint64_t epoch;
    uint32_t suites;
    uint8_t start_key[SW_KEY_BYTES];
    uint8_t signer[SW_KEY_BYTES];
    uint8_t id[SW_ID_BYTES];
};

struct peer_probing {                /* what prober.c remembers of a peer */
    uint64_t tx_packets, rx_packets; /* its counters at the last tick */
    int64_t heard_ms;                /* when rx_packets last grew; 0: never */
    int64_t down_ms;                 /* when the managers last considered it down */
    struct path_route route;         /* as published */
    uint16_t limit;
    uint16_t logged_size;
    bool unreachable; /* probes find no route, even if its heartbeats arrive */
};

#define NETD_PEER_NAME_MAX 65 /* a hostname and its NUL */

struct peer {
    struct sw_list link;
    struct netd_garbage garbage;
    uint64_t node;
    char name[NETD_PEER_NAME_MAX]; /* see netd_keyring_name() */
    struct sw_list changed;        /* in netd_keyring.changed */
    struct published *published;   /* what the workers' maps have of it; NULL: nothing */
    uint64_t copy;                 /* the last complete copy that listed it */
    bool present;
    bool mute;  /* has no usable key, and that was told */
    bool ready; /* the managers do not consider it down */
    struct path path;
    struct sw_list busy; /* in netd_keyring.busy */
    struct peer_probing probing;
    struct netd_liveness liveness;
    struct pair *send; /* borrowed from pairs; NULL: nothing in common */
    struct sw_list pairs;
    size_t n_verified;
    struct verified verified[NETD_EPOCHS_MAX];
    unsigned n_count;
    struct vtep_peer_count count[];
};

struct netd_keyring {
    unsigned workers;
    struct netd_keyring_hooks hooks;
    uint64_t self;
    struct sw_id self_id;
    uint64_t send_epoch;
    int64_t liveness_ms; /* time of the last liveness check */
    bool rolled_back;    /* see netd_keyring_check_rollback() */
    size_t n_pairs;
    size_t n_epochs;
    struct epoch epochs[NETD_EPOCHS_MAX]; /* ascending */
    struct sw_list peers;
    struct sw_map by_node;
    size_t n_present;
    uint64_t copy;                    /* counts the complete copies */
    bool copying;                     /* the latest is unfinished */
    struct sw_list changed;           /* peers that are out of date in the maps */
    struct sw_list busy;              /* peers that are being probed */
    struct vtep_map peer_map, rx_map; /* as in struct vtep_table */
};

/** netd_peer_reset_path() - forget what probes have found, and send to @advertised. */
void netd_peer_reset_path(struct peer *p, struct path_addr advertised);
/** netd_peer_update() - address, keys and pairs of one peer.
 * @why: filled when it ends without a sending path. Return: 0, -ENOMEM. */
[[nodiscard]] int netd_peer_update(struct netd_keyring *k, struct peer *p,
                                   const Swarm__V1__DataPeer *d, char *why, size_t why_size);
void netd_peer_drop_epoch(struct netd_keyring *k, struct peer *p, uint64_t epoch);
/** netd_peer_retire() - remove @p, which has no pairs and is not in the maps. */
void netd_peer_retire(struct netd_keyring *k, struct peer *p);

/** netd_peer_changed() - let the next netd_keyring_fill() update @p in the maps. */
void netd_peer_changed(struct netd_keyring *k, struct peer *p);
/** netd_keyring_unpublish() - empty the maps and mark every peer as changed. */
void netd_keyring_unpublish(struct netd_keyring *k);

/** netd_epoch_find() - Return: the epoch with @number, or NULL. */
struct epoch *netd_epoch_find(struct netd_keyring *k, uint64_t number);

#endif
