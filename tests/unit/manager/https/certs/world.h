/* SPDX-License-Identifier: Apache-2.0
 * world.h - the planner on a model store, with a CA that has the rate limits of Let's Encrypt.
 *
 * A step takes effect at the CA when it starts, and its reply arrives later, so a leader change loses
 * replies but not effects. A test fails as soon as a limit or an invariant is violated. */
#ifndef SWARM_TESTS_UNIT_MANAGER_HTTPS_CERTS_WORLD_H
#define SWARM_TESTS_UNIT_MANAGER_HTTPS_CERTS_WORLD_H

#include "manager/https/certs/planner.h"
#include "manager/https/certs/policy/policy.h"
#include "tests/sim/model.h"

#define SITES_MAX  320
#define ORDERS_MAX 4096

struct site {
    char name[32];
    bool wanted;
    bool check_fails, validation_fails;
    bool no_zone;       /* the DNS provider refuses its records */
    bool txt_invisible; /* the provider accepts them, but is not the zone's name server */
    bool txt_unchecked; /* the CA sees its records, but the cluster does not, as with split DNS */
    bool unreachable;   /* the CA cannot connect to port 80 */
    bool stays_open;    /* a failed challenge stays pending */
    bool has_certificate;
    int64_t trusted_until_ms; /* the expiry of what it serves; 0 if browsers reject that */
    unsigned polls;
    unsigned orders, issued, failed;
    int64_t failed_ms[5];
};

struct order {
    struct site *site;
    int64_t created_ms, issued_ms;
    uint64_t generation;
    bool invalid, by_http, has_txt, stored, revoked;
};

struct world {
    struct model m;
    struct view_observer observer;
    struct cert_planner *planner;
    int64_t now_ms, due_ms;
    struct {
        Swarm__V1__AcmeReply *reply;
        int64_t at_ms;
    } jobs[CERT_JOBS];

    unsigned fault_percent; /* for leader changes, refused commits and lost responses */
    int64_t lifetime_ms;
    int64_t window_ms[2];   /* the renewal window, from the issuance; zeros for none */
    uint32_t retry_after_s; /* not 0: orders are refused */
    bool ca_down;
    int64_t order_lifetime_ms; /* 0 for no limit */
    bool ca_is_slow;           /* orders stay pending, with a Retry-After of a day */
    const char *defect;        /* of the next certificates, or NULL */

    struct site sites[SITES_MAX];
    struct order orders[ORDERS_MAX];
    size_t n_orders;
    unsigned network_steps, serial;
};

/** world_new() - HTTPS is enabled with a public CA, and no site is wanted. */
struct world *world_new(uint64_t seed);
void world_free(struct world *w);
void world_configure(struct world *w, const char *url, const char *dns);
void world_want(struct world *w, size_t site, bool wanted);
void world_hold(struct world *w, bool held);
void world_new_leader(struct world *w);
/** world_remove_node() - add a node, which may get keys for a while, and remove it by force. */
void world_remove_node(struct world *w, bool had_keys);
/** world_renew() - "cert renew". Return: its result. */
int world_renew(struct world *w, size_t site);
void world_advance(struct world *w, int64_t ms);

#endif
