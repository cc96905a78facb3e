/* SPDX-License-Identifier: Apache-2.0
 * wait.h - the rules for waiting on a change of a service, beyond those for its tasks in verdict.h. Pure.
 *
 * The client applies them to a single service, and the leader to the services of a stack. Neither sends a
 * request to a route. They rely on the proxies, which connect to the tasks and report if they cannot. */
#ifndef SWARM_COMMON_RULES_SERVICE_WAIT_H
#define SWARM_COMMON_RULES_SERVICE_WAIT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"

#define SW_WAIT_REMOVED_TEXT "the service has been removed"
#define SW_WAIT_STOPPED_TEXT "the service is stopped, so nothing runs until \"service start\""
#define SW_WAIT_MAY_END_TEXT "a task has failed" /* while it may yet be replaced */

/* These append a text to @out. Their other arguments are "" if unknown. */
void sw_wait_describe_rollback(const char *cause, struct sw_buf *out);
void sw_wait_describe_later_change(const char *author, struct sw_buf *out);
void sw_wait_describe_pause(const char *message, const char *failure, struct sw_buf *out);
void sw_wait_describe_schedule(const char *next_run, struct sw_buf *out);

struct sw_wait_route { /* an element of GET /routes; the texts are borrowed, and "" if absent */
    const char *name, *label, *cause, *problem;
    bool is_redirect;
    bool lacks_certificate; /* it needs one, and has none that is valid */
};

struct sw_wait_routes {                       /* set the first members and zero the rest */
    bool is_scaled_to_zero, awaits_promotion; /* the service */
    bool only_others_changed; /* the request has changed other services, but not this one */
    bool
        judges_answers; /* the caller does, so a route with the cause "answers" is only not counted */
    bool has_settled;   /* a failure would be known by now; always after SW_ROUTE_SETTLE_NS */
    const char *updating_proxy; /* the hostname of one that has not confirmed the routes, or NULL */

    /* private */
    size_t n, unproven;
    struct sw_wait_route failing; /* its cause is NULL if there is none */
};

enum sw_wait_result {
    SW_ROUTES_READY,
    SW_ROUTES_PENDING,
    SW_ROUTES_REFUSED, /* a failure if it lasts for SW_ROUTE_SETTLE_NS */
    SW_ROUTES_INVALID, /* a failure at once */
};

/** sw_wait_routes_add() - the texts of @route are borrowed until sw_wait_routes_finish(). */
void sw_wait_routes_add(struct sw_wait_routes *w, const struct sw_wait_route *route);
/** sw_wait_routes_finish() - append the reason for the result to @out. */
enum sw_wait_result sw_wait_routes_finish(const struct sw_wait_routes *w, struct sw_buf *out);

#endif
