/* SPDX-License-Identifier: Apache-2.0
 * listeners.h - keeps the routing mesh from taking the addresses of the host's own listeners.
 *
 * reservations.h decides who gets an address. This file finds the sockets, fills the nftables
 * sets "listeners" and saves the reservations. Sockets are listed when a port is first published, and
 * periodically only while there is a reservation.
 *
 * The functions block. Call them from a job, in the node's namespace. Failures to list the sockets
 * or to save the file are logged. */
#ifndef SWARM_AGENT_NET_LISTENERS_LISTENERS_H
#define SWARM_AGENT_NET_LISTENERS_LISTENERS_H

#include "agent/net/listeners/reservations.h"
#include "agent/net/model/table.h"

struct kern;
struct inside_delta;

struct listeners {
    struct bindings reservations;
    uint64_t version;            /* counts the changes of @reservations */
    uint64_t network;            /* the ingress network whose changes are followed; 0: none yet */
    struct bindings saved_ports; /* published before swarmd started; kept until the first table */
    struct bindings boot_ports;  /* first published before @boot_end_s */
    int64_t boot_end_s; /* monotonic time until which the host's servers may still be starting */
    int64_t scan_ns;    /* how long it last took to list the sockets */
    bool has_file;
    bool damaged_file;
    bool unsaved;
    bool save_failed;
    bool stale_sets;
};

/** listeners_load() - read the saved reservations. */
void listeners_load(struct kern *k);
void listeners_fini(struct listeners *l); /* leaves the file and the sets in place */
/** listeners_add_saved() - record that the ports of @s (borrowed) were published before swarmd
 * started, so that they stay with the service. Call it before the first job. */
void listeners_add_saved(struct listeners *l, const Swarm__V1__NetworkService *s);

/** listeners_follow() - update the reservations for the change @d of the ingress network, before its
 * rules are changed. */
void listeners_follow(struct kern *k, const struct inside_delta *d);
void listeners_clear(struct kern *k); /* call when the ingress network is removed */
/** listeners_rules() - append the commands that update the sets. @rebuilt: the sets are new. */
void listeners_rules(struct kern *k, bool rebuilt, struct sw_buf *b);

/** listeners_interval_ms() - the time between two calls of listeners_check(); 0 if none is needed. */
uint64_t listeners_interval_ms(const struct listeners *l);
/** listeners_check() - follow the listeners that have stopped or started again. @now_s is the
 * monotonic clock. Return: 0, or the error of nftables; kern_repair() then rebuilds the rules. */
[[nodiscard]] int listeners_check(struct kern *k, int64_t now_s, struct sw_err *err);

#endif
