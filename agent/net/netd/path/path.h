/* SPDX-License-Identifier: Apache-2.0
 * path.h - finds and watches the route to one peer. Pure: the time and the messages are arguments.
 *
 * How it works. A peer starts with the plain route to its advertised address, so the first packet
 * waits for nothing. A *check* probes the route in use. A *search* probes every candidate: the
 * advertised address, the source of the peer's probes, the address at which a relay sees the peer,
 * and some relays. An acknowledgement returns the way its probe came, so it proves both directions.
 *
 *   UNKNOWN, UP --check fails--> LOST --search fails--> DOWN (searches again, with back-off)
 *   any state --a probe is acknowledged--> UP
 *
 * While UP on another route than the plain one, searches look for a preferred one. A search makes
 * the peer search too, and the two sets of probes create a mapping in both NATs.
 *
 * Invariants:
 * 1. The route changes only when a probe on the new route is acknowledged with its random nonce. A
 *    message from a new address merely adds a candidate.
 * 2. A working route is replaced only by one whose way is preferred (enum path_way).
 * 3. A search that a peer has caused never causes another. */
#ifndef SWARM_AGENT_NET_NETD_PATH_PATH_H
#define SWARM_AGENT_NET_NETD_PATH_PATH_H

#include "agent/net/netd/path/message.h"
#include "agent/net/netd/path/mtu.h"

#define PATH_STEP_MS      100 /* between calls of path_step() */
#define PATH_PING_PROBES  10u
#define PATH_RELAYS_TRIED 3u /* of this node's choice, at a time */

enum path_state { PATH_UNKNOWN, PATH_UP, PATH_LOST, PATH_DOWN, PATH_STATES };

struct path_route {
    enum path_way way;
    struct path_addr addr; /* unless relayed */
    uint64_t relay;        /* node key, if relayed */
};

struct path_candidate {
    struct path_route route;
    uint64_t nonce; /* 0: there is no candidate */
};

enum {
    PATH_ADVERTISED,
    PATH_ADVERTISED_DATA_PORT,
    PATH_SOURCE,
    PATH_REPORTED,
    PATH_PEERS_RELAY,
    PATH_OWN_RELAYS,
    PATH_CANDIDATES = PATH_OWN_RELAYS + PATH_RELAYS_TRIED
};

struct path { /* the owner may read the fields */
    uint64_t node;
    enum path_state state;
    struct path_candidate current;
    struct path_candidate candidates[PATH_CANDIDATES];
    struct path_mtu mtu;
    struct path_addr observed; /* where the peer sees this node, if the way is PATH_DATA_PORT */
    bool peer_behind_nat;
    bool invited;           /* the peer has caused the search */
    unsigned check_round;   /* the next round, from 1; 0: there is no check */
    unsigned search_round;  /* likewise */
    size_t next_relay;      /* position in path_env.relays */
    uint32_t rtt_us;        /* smoothed */
    uint64_t acks;          /* received so far */
    int64_t round_ms;       /* when the next round is due */
    int64_t confirmed_ms;   /* the last acknowledgement on the route in use */
    int64_t failed_ms;      /* when the state last became PATH_LOST */
    int64_t direct_ms;      /* when a probe last arrived without a relay */
    int64_t searched_ms;    /* when the last search ended */
    int64_t search_wait_ms; /* from then to the next one */
    struct {
        unsigned left, sent, received;
        uint64_t nonce;
        uint64_t rtt_sum_us;
        bool stopping; /* the last answer had PATH_F_STOPPING */
    } ping;
};

struct path_env {
    int64_t now_us; /* monotonic */
    bool eager;     /* there are few peers, so even idle ones are probed once */
    bool behind_nat;
    bool stopping;          /* acknowledgements have PATH_F_STOPPING */
    uint16_t max_size;      /* the largest packet that is of use, in bytes */
    const uint64_t *relays; /* peers with a direct route, the best first */
    size_t n_relays;
    /** send() - seal @m and send it to @node. @size: bytes to pad the packet to, or 0. */
    void (*send)(void *ctx, uint64_t node, const struct path_route *route, const struct path_msg *m,
                 size_t size);
    uint64_t (*random)(void *ctx); /* unpredictable for peers */
    void *ctx;
};

struct path_traffic { /* since the last call of path_need() */
    bool sent;        /* data was sent to the peer */
    bool heard;       /* data or a heartbeat has arrived from it */
    bool overdue;     /* its heartbeats are late, or none has ever arrived */
};

enum path_need { PATH_NEEDS_NOTHING, PATH_NEEDS_ROUTINE, PATH_NEEDS_URGENT };

/** path_init() - start anew, with the plain route to @advertised. */
void path_init(struct path *p, uint64_t node, struct path_addr advertised);

/** path_need() - whether the peer should be probed; ask once a second. It is urgent if traffic is
 * waiting. The owner calls path_start() for as many peers as it can afford. */
enum path_need path_need(const struct path *p, const struct path_env *env, struct path_traffic t);
/** path_start() - begin a check, or a search if one is due. */
void path_start(struct path *p, const struct path_env *env);
/** path_ping() - clear @p->ping and send PATH_PING_PROBES probes, one with each path_step(). */
void path_ping(struct path *p, const struct path_env *env);

/** path_is_busy() - whether path_step() has to be called. */
bool path_is_busy(const struct path *p);
/** path_step() - send the probes that are due. Call it every PATH_STEP_MS while @p is busy. */
void path_step(struct path *p, const struct path_env *env);
/** path_receive() - handle a message that is authentic and not a replay.
 * @from: the source address of its packet. @size: the bytes of that packet. */
void path_receive(struct path *p, const struct path_env *env, const struct path_msg *m,
                  struct path_addr from, size_t size);

static inline struct path_addr path_advertised(const struct path *p)
{
    return p->candidates[PATH_ADVERTISED].route.addr;
}

/** path_route_equal() - whether both describe the same route. */
bool path_route_equal(const struct path_route *a, const struct path_route *b);

#endif
