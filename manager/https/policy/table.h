/* SPDX-License-Identifier: Apache-2.0
 * table.h - decide which label gets each route, and derive what the proxies need. Pure.
 *
 * A claim is one route label of one service. The claims with the same host and path compete, and one
 * of them is the owner. The work for a change is proportional to the routes that it concerns. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_TABLE_H
#define SWARM_MANAGER_HTTPS_POLICY_TABLE_H

#include "manager/https/policy/proxy_state.h"
#include "manager/view/view.h"

struct route_table; /* opaque */

struct route_claim {
    char *label;                  /* its key */
    Swarm__V1__HttpsRoute *route; /* the host is "" if it is invalid */
    char *error;                  /* why the proxies get the route as blocked; or NULL */
    const char *cause;            /* of @error, as in RouteStatus; static */
    uint64_t other_stack_owner;   /* these two as in RouteStatus */
    uint64_t spec_version;

    /* private */
    struct route_entry *entry; /* NULL without a host */
    struct sw_list of_entry;
    char *stack; /* or NULL */
    bool stored_owner;
    bool restricts_access;
    bool is_valid;    /* if so, @error follows from the other routes */
    bool is_excluded; /* by rule 7 */
};

struct route_table_options { /* all borrowed */
    const struct view *view;
    struct proxy_state *out;
    /** want_certificate() - @host has got its first, or lost its last route that needs one. */
    void (*want_certificate)(void *arg, const char *host, bool wanted);
    /** status_changed() - Service.routes of @service may be out of date. */
    void (*status_changed)(void *arg, uint64_t service);
    void *arg;
};

/** route_table_new() - a table that has yet to read the view. @o is copied. */
struct route_table *route_table_new(const struct route_table_options *o);
/** route_table_free() - it calls no callback and leaves the proxy state as it is. NULL is legal. */
void route_table_free(struct route_table *t);

/** route_table_note() - look at one applied change. Return: true if it concerns the proxies. */
bool route_table_note(struct route_table *t, const struct view_change *c);
/** route_table_work() - do a bounded part of the pending work. Return: true if more remains. Until
 * then, the proxy state is incomplete and must not be sent. */
bool route_table_work(struct route_table *t);

/** route_table_claims() - the claims of @service in the order of route_label_next(), borrowed until
 * the next route_table_work(). Return: their number. */
size_t route_table_claims(const struct route_table *t, uint64_t service,
                          struct route_claim *const **out);
/** route_claim_owner() - the claim that has the route of @c, which may be @c; NULL if none has. */
const struct route_claim *route_claim_owner(const struct route_claim *c);
/** route_table_owner() - likewise for the route whose host and path are @name, which may be any text. */
const struct route_claim *route_table_owner(const struct route_table *t, const char *name);
/** route_table_backends() - the number of distinct combinations of service, port and protocol. */
size_t route_table_backends(const struct route_table *t);

#endif
