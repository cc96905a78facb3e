/* SPDX-License-Identifier: Apache-2.0
 * planner.h - keep the certificates of the names that routes use up to date. Pure.
 *
 * A planner exists for one term of leadership, and holds nothing that the next leader needs. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_PLANNER_H
#define SWARM_MANAGER_HTTPS_CERTS_PLANNER_H

#include "manager/https/certs/records.h"

#define CERT_LOCAL_JOBS   2 /* steps without network access never wait for the others */
#define CERT_NETWORK_JOBS 6
#define CERT_JOBS         (CERT_LOCAL_JOBS + CERT_NETWORK_JOBS)

struct cert_planner; /* opaque */

struct cert_planner_options {
    const struct view *view; /* borrowed */
    int64_t now_ms;
    /** start() - run a step, and call cert_planner_finish() for it, at once or later.
     * @job:      less than CERT_JOBS
     * @request:  borrowed until cert_planner_finish()
     * @failures: how often the work has failed so far */
    void (*start)(void *arg, unsigned job, const Swarm__V1__AcmeRequest *request,
                  uint32_t failures);
    void *arg;
};

/** cert_planner_new() - @o is copied. Release the result with cert_planner_free(). */
struct cert_planner *cert_planner_new(const struct cert_planner_options *o);
/** cert_planner_free() - the caller cancels the running steps. NULL is legal. */
void cert_planner_free(struct cert_planner *p);

/** cert_planner_want() - whether a route needs a certificate for @host. A name that is not mentioned in
 * the planner's first seconds is not needed. SW_ROUTE_ANY_HOST gets no certificate, but keeps the added
 * ones and the wildcards by ACME in use. */
void cert_planner_want(struct cert_planner *p, const char *host, bool wanted);
/** cert_planner_note() - look at an applied change. Return: true if cert_planner_run() is needed. */
bool cert_planner_note(struct cert_planner *p, const struct view_change *c);
/** cert_planner_finish() - @reply, which is owned, comes from reply.h. cert_planner_run() is needed. */
void cert_planner_finish(struct cert_planner *p, unsigned job, Swarm__V1__AcmeReply *reply);

/**
 * cert_planner_run() - do a bounded amount of work: add changes to @x, and start steps
 *
 * If @x gets changes, call it again when they have been committed or refused, and not before.
 * Return: when to call it again otherwise; 0 for never.
 */
int64_t cert_planner_run(struct cert_planner *p, int64_t now_ms, struct txn *x);

#endif
