/* SPDX-License-Identifier: Apache-2.0
 * balancer.h - round-robin load balancing in nftables. Does no I/O.
 *
 * A frontend is a VIP or a published port. Its backends occupy the slots 0 to n-1 of a map, so a
 * change of one backend changes a few map elements, however many frontends there are. A balancer
 * remembers what it has put into the kernel, and appends the commands for each change to a buffer.
 * If that transaction fails, the caller must start again with balancer_start().
 *
 * The chain "balance" applies DNAT to a packet for a frontend, and returns for any other. The set
 * "refused" has the keys of the frontends without a backend.
 *
 * For a frontend in the set "waiting", the chain drops each SYN instead. That leaves no conntrack entry,
 * so the client's retransmission is balanced anew. The kernel removes the element after
 * its time, also if swarmd is stopped. */
#ifndef SWARM_AGENT_NET_MODEL_BALANCER_H
#define SWARM_AGENT_NET_MODEL_BALANCER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/ip.h"
#include "common/base/list.h"
#include "common/base/map.h"

/* This many unused round-robin chains are kept for reuse. */
#define BALANCER_SPARE_PICKERS 16

/* The nftables syntax of one balancer. */
struct balancer_spec {
    const char *table;        /* "ip swarm" */
    const char *key_type;     /* "ipv4_addr . inet_proto . inet_service" */
    const char *keys[2];      /* expressions of that type, tried in order; the second may be NULL */
    const char *backend_type; /* "ipv4_addr . inet_service" */
    const char *dnat;         /* the statement up to its map: "dnat ip to" */
};

/* All members are private. A zeroed balancer may be passed to balancer_start() and
 * balancer_fini(). */
struct balancer {
    const struct balancer_spec *spec;
    uint32_t seed;
    struct sw_map frontends; /* key -> struct frontend */
    struct sw_list retired;
    struct sw_map pickers; /* the set of IDs of the round-robin chains that exist */
    uint32_t next_picker;
    struct {
        uint32_t id;
        size_t backends;
    } spare[BALANCER_SPARE_PICKERS]; /* oldest first */
    size_t n_spare;
};

struct balancer_backends {
    const uint32_t *addrs; /* ascending */
    size_t n;
    struct sw_prefix subnet6; /* if it is set, the backends are sw_ip6_embed() of @addrs */
    uint16_t port;            /* 0: the backend type has no port */
    /* Unless it is 0, @n is 0 and new TCP connections are to wait. The time begins when this value changes. */
    uint32_t wait_s;
};

/** balancer_start() - forget all frontends, and append the objects of an empty balancer to @out
 * @spec: borrowed for the life of the balancer; its table must exist and not contain them yet
 * @seed: any number; decides which backend a new frontend uses first */
void balancer_start(struct balancer *b, const struct balancer_spec *spec, uint32_t seed,
                    struct sw_buf *out);
void balancer_fini(struct balancer *b);
bool balancer_is_empty(const struct balancer *b); /* true if it has no frontend */
/** balancer_is_picker_chain() - whether @name is that of a chain that chooses among backends. */
bool balancer_is_picker_chain(const char *name);

/** balancer_set() - add the frontend @key, or change its backends. @key is copied; it is a value of
 * the key type in nftables syntax. */
void balancer_set(struct balancer *b, const char *key, const struct balancer_backends *backends,
                  struct sw_buf *out);
/** balancer_retire() - let the next balancer_sweep() remove the frontend @key, unless it is set
 * before that. An unknown key is ignored. */
void balancer_retire(struct balancer *b, const char *key);
void balancer_sweep(struct balancer *b, struct sw_buf *out);

#endif
