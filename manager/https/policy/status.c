/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/status.h"

#include <string.h>

#include "common/base/text.h"
#include "manager/https/certs/summary.h"
#include "manager/https/policy/answers.h"
#include "proto/pb.h"

#define PROBLEM_BYTES  900   /* of one route */
#define PROBLEMS_BYTES 32768 /* of one service, which must fit into a log entry */

static void describe_failure(const Swarm__V1__HttpsBackendFailure *f, struct sw_buf *out)
{
    if (f->cause == SWARM__V1__HTTPS_BACKEND_FAILURE__CAUSE__REFUSED)
        sw_buf_printf(out,
                      "nothing listens on port %u of the tasks: set the route's option port, and "
                      "let the program listen on 0.0.0.0 instead of 127.0.0.1",
                      f->port);
    else
        sw_buf_printf(out,
                      "connections from a proxy to port %u of the tasks time out: check the "
                      "overlay network with \"swarm doctor\"",
                      f->port);
}

static void describe_conflict(const struct route_claim *c, const struct route_claim *owner,
                              struct sw_buf *out)
{
    if (owner->route->service == c->route->service)
        sw_buf_printf(out, "the label %.80s has the same host and path: remove one of the two",
                      owner->label);
    else
        sw_buf_printf(out, "the service %s already has this route: remove it from one of the two",
                      owner->route->service_name);
}

static void describe_certificate(const struct route_status_input *in, const char *host,
                                 Swarm__V1__RouteStatus *status, struct sw_buf *out)
{
    struct cert_summary cert;

    cert_summary_of_host(in->view, host, in->now_ms, &cert);
    pb_set_string(&status->issuer, cert.source);
    status->expires_s = cert.pair != NULL ? cert.pair->not_after_ms / 1000 : 0;
    sw_buf_puts(out, cert.problem);
    if (cert.due_ms > in->now_ms)
        *in->due_ms = SW_MIN(*in->due_ms, cert.due_ms);
}

/* Return: the cause, or "". */
static const char *describe_answer(const struct view_service *s, const char *name,
                                   struct sw_buf *out)
{
    const uint32_t status = route_answers_failure(s, name);

    if (status == 0)
        return "";
    sw_buf_printf(out, "a request for it gets the status %u: see \"swarm service logs %s\"", status,
                  s->s->spec->annotations->name);
    return ROUTE_ANSWERS_CAUSE;
}

/* The first cause is the one that a client meets first. Return: it, or "". */
static const char *diagnose(const struct route_status_input *in, const struct route_claim *c,
                            const Swarm__V1__RouteStatus *stored, Swarm__V1__RouteStatus *status,
                            struct sw_buf *out)
{
    const Swarm__V1__HttpsRoute *r = c->route;
    const Swarm__V1__HttpsBackendFailure *failure =
        backend_failures_get(in->failures, r->service, r->port);
    const char *outcome = route_outcomes_problem(in->outcomes, status->name);

    if (c->error != NULL) {
        sw_buf_puts(out, c->error);
        return c->cause;
    }
    if (!status->owner) {
        describe_conflict(c, route_claim_owner(c), out);
        return "conflict";
    }
    if (r->http != SWARM__V1__HTTPS_ROUTE__HTTP__ONLY)
        describe_certificate(in, r->host, status, out);
    if (out->len > 0)
        return "certificate";
    if (failure != NULL && r->redirect[0] == '\0')
        describe_failure(failure, out);
    else if (in->awaits_reports && stored != NULL && strcmp(stored->cause, "port") == 0)
        sw_buf_puts(out, stored->problem);
    if (out->len > 0)
        return "port";
    if (outcome == NULL)
        return describe_answer(view_service(in->view, r->service), status->name, out);
    sw_buf_puts(out, outcome);
    return ROUTE_OUTCOMES_CAUSE;
}

static Swarm__V1__RouteStatus *status_of(const struct route_status_input *in,
                                         const struct route_claim *c,
                                         const Swarm__V1__RouteStatus *stored, size_t *bytes)
{
    Swarm__V1__RouteStatus *status = pb_new(&swarm__v1__route_status__descriptor);
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;

    pb_set_string(&status->label, c->label);
    status->name = sw_asprintf("%s%s", c->route->host, c->route->path);
    status->owner = route_claim_owner(c) == c;
    status->other_stack_owner = c->other_stack_owner;
    status->spec_version = c->other_stack_owner != 0 ? c->spec_version : 0;
    pb_set_string(&status->cause, diagnose(in, c, stored, status, &problem));
    if (problem.len == 0)
        return status;
    *bytes += problem.len;
    status->problem = *bytes <= PROBLEMS_BYTES
                          ? sw_strndup(sw_buf_str(&problem), PROBLEM_BYTES)
                          : sw_asprintf("%s (too many problems to describe)", status->cause);
    sw_text_repair(status->problem);
    status->since_ms = stored != NULL && stored->since_ms != 0 ? stored->since_ms : in->now_ms;
    return status;
}

static void swap_routes(Swarm__V1__Service *a, Swarm__V1__Service *b)
{
    Swarm__V1__RouteStatus **routes = a->routes;
    size_t n = a->n_routes;

    a->routes = b->routes;
    a->n_routes = b->n_routes;
    b->routes = routes;
    b->n_routes = n;
}

void route_status_update(const struct route_status_input *in, const struct view_service *s,
                         struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *next = pb_new(&swarm__v1__service__descriptor);
    SW_CLEANUP(sw_map_fini) struct sw_map stored = { 0 };
    struct route_claim *const *claims;
    size_t n = route_table_claims(in->table, s->o->key, &claims);
    bool same = n == s->s->n_routes;
    size_t bytes = 0;

    for (size_t i = 0; i < s->s->n_routes; i++)
        sw_strmap_set(&stored, s->s->routes[i]->label, s->s->routes[i]);
    for (size_t i = 0; i < n; i++) {
        pb_add(&next->n_routes, &next->routes,
               status_of(in, claims[i], sw_strmap_get(&stored, claims[i]->label), &bytes));
        same = same && pb_equal(next->routes[i], s->s->routes[i]);
    }
    if (!same)
        swap_routes(txn_edit_service(x, s), next);
}
